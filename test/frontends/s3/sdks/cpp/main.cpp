// Runs the steps of ../client.ts with the AWS SDK for C++. It takes its keys and region from the environment.
#include <aws/core/Aws.h>
#include <aws/core/http/HttpClient.h>
#include <aws/core/utils/threading/Executor.h>
#include <aws/s3/S3Client.h>
#include <aws/s3/model/CopyObjectRequest.h>
#include <aws/s3/model/CreateBucketRequest.h>
#include <aws/s3/model/DeleteBucketRequest.h>
#include <aws/s3/model/DeleteObjectsRequest.h>
#include <aws/s3/model/GetObjectTaggingRequest.h>
#include <aws/s3/model/HeadObjectRequest.h>
#include <aws/s3/model/ListObjectVersionsRequest.h>
#include <aws/s3/model/ListObjectsV2Request.h>
#include <aws/s3/model/PutBucketVersioningRequest.h>
#include <aws/s3/model/PutObjectTaggingRequest.h>
#include <aws/transfer/TransferManager.h>

#include <fstream>
#include <iostream>

using namespace Aws::S3::Model;
using Aws::String;
using Aws::Http::HttpMethod;

#define EXPECT(condition) if (!(condition)) throw std::runtime_error("expected " #condition)

const String BUCKET = getenv("S3_BUCKET"), LARGE_FILE = getenv("S3_LARGE_FILE"), KEY = "folder/a b+ü.txt", SMALL = "0123456789";

template <class Outcome> auto must(Outcome outcome) {
  if (!outcome.IsSuccess())
    throw std::runtime_error(outcome.GetError().GetExceptionName() + " " + outcome.GetError().GetMessage());
  return outcome.GetResultWithOwnership();
}

template <class Request> Request about(const String& key) { return Request().WithBucket(BUCKET).WithKey(key); }

template <class Step> void step(const char* name, Step run) {
  try {
    run();
    std::cout << "ok " << name << std::endl;
  } catch (const std::exception& failure) {
    std::cout << "fail " << name << ": " << failure.what() << std::endl;
  }
}

String read(const std::istream& input) { return (Aws::StringStream() << input.rdbuf()).str(); }

auto streamOf(const String& content) { return std::make_shared<Aws::StringStream>(content); }

void finish(std::shared_ptr<Aws::Transfer::TransferHandle> transfer) {
  transfer->WaitUntilFinished();
  if (transfer->GetStatus() != Aws::Transfer::TransferStatus::COMPLETED)
    throw std::runtime_error(transfer->GetLastError().GetMessage());
  EXPECT(transfer->IsMultipart());
}

void run() {
  Aws::S3::S3ClientConfiguration settings;
  settings.endpointOverride = getenv("S3_ENDPOINT");
  if (getenv("S3_CA_FILE")) settings.caFile = getenv("S3_CA_FILE");
  auto s3 = std::make_shared<Aws::S3::S3Client>(settings);
  auto put = [&](const String& key, std::shared_ptr<Aws::IOStream> body) {
    auto request = about<PutObjectRequest>(key).AddMetadata("color", "blue");
    request.SetContentType("image/png");
    request.SetBody(body);
    must(s3->PutObject(request));
  };
  auto get = [&](const GetObjectRequest& request) { return read(must(s3->GetObject(request)).GetBody()); };
  auto expectSmallObject = [&](const String& key) {
    auto object = must(s3->GetObject(about<GetObjectRequest>(key)));
    EXPECT(read(object.GetBody()) == SMALL);
    EXPECT(object.GetContentType() == "image/png" && object.GetMetadata().at("color") == "blue");
  };
  // The presigner of this SDK takes headers, but no overrides for the response.
  auto sendPresigned = [&](HttpMethod method, const String& key, Aws::Http::HeaderValueCollection headers) {
    auto url = s3->GeneratePresignedUrl(BUCKET, key, method, headers);
    auto request = Aws::Http::CreateHttpRequest(url, method, Aws::Utils::Stream::DefaultResponseStreamFactoryMethod);
    for (auto& [name, value] : headers) request->SetHeaderValue(name, value);
    if (method == HttpMethod::HTTP_PUT) request->AddContentBody(streamOf(SMALL));
    return read(Aws::Http::CreateHttpClient(settings)->MakeRequest(request)->GetResponseBody());
  };
  auto versions = [&](const String& prefix) {
    return must(s3->ListObjectVersions(ListObjectVersionsRequest().WithBucket(BUCKET).WithPrefix(prefix))).GetVersions();
  };
  const String large = read(std::ifstream(LARGE_FILE));

  step("create-bucket", [&] { must(s3->CreateBucket(CreateBucketRequest().WithBucket(BUCKET))); });
  step("put", [&] { put(KEY, streamOf(SMALL)); });
  step("get", [&] { expectSmallObject(KEY); });
  step("range", [&] { EXPECT(get(about<GetObjectRequest>(KEY).WithRange("bytes=2-5")) == "2345"); });
  step("stream", [&] {
    put("stream", std::make_shared<std::fstream>(LARGE_FILE, std::ios::in));
    EXPECT(get(about<GetObjectRequest>("stream")) == large);
  });
  step("multipart", [&] {
    Aws::Utils::Threading::PooledThreadExecutor threads(4);
    Aws::Transfer::TransferManagerConfiguration configuration(&threads);
    configuration.s3Client = s3;
    auto transfers = Aws::Transfer::TransferManager::Create(configuration);
    finish(transfers->UploadFile(LARGE_FILE, BUCKET, "large", "image/png", {}));
    finish(transfers->DownloadFile(BUCKET, "large", "download"));
    EXPECT(read(std::ifstream("download")) == large);
  });
  step("copy", [&] {
    auto head = must(s3->HeadObject(about<HeadObjectRequest>(KEY)));
    auto copy = about<CopyObjectRequest>("copy").WithCopySource(BUCKET + "/" + KEY);
    copy.SetMetadataDirective(MetadataDirective::REPLACE);
    must(s3->CopyObject(copy.WithContentType(head.GetContentType()).WithMetadata(head.GetMetadata())));
    expectSmallObject("copy");
  });
  // The HTTP client of the SDK would encode a URL a second time, so this key has no special characters.
  step("presigned-get", [&] { EXPECT(sendPresigned(HttpMethod::HTTP_GET, "copy", {{"range", "bytes=2-5"}}) == "2345"); });
  step("presigned-put", [&] {
    sendPresigned(HttpMethod::HTTP_PUT, "presigned",
                  {{"content-length", "10"}, {"content-type", "image/png"}, {"x-amz-meta-color", "blue"}});
    expectSmallObject("presigned");
  });
  step("list", [&] {
    std::vector<String> keys{"list/a", "list/b c", "list/d&e", "list/f+g", "list/ü"}, listed;
    for (auto& key : keys) put(key, streamOf(""));
    for (auto request = ListObjectsV2Request().WithBucket(BUCKET).WithPrefix("list/").WithMaxKeys(2);;) {
      auto page = must(s3->ListObjectsV2(request));
      for (auto& object : page.GetContents()) listed.push_back(object.GetKey());
      if (!page.GetIsTruncated()) break;
      request.SetContinuationToken(page.GetNextContinuationToken());
    }
    EXPECT(listed == keys);
  });
  step("tags", [&] {
    auto tagging = Tagging().AddTagSet(Tag().WithKey("stage").WithValue("in review"));
    must(s3->PutObjectTagging(about<PutObjectTaggingRequest>(KEY).WithTagging(tagging)));
    EXPECT(must(s3->GetObjectTagging(about<GetObjectTaggingRequest>(KEY))).GetTagSet().at(0).GetValue() == "in review");
  });
  step("versions", [&] {
    auto enabled = VersioningConfiguration().WithStatus(BucketVersioningStatus::Enabled);
    must(s3->PutBucketVersioning(PutBucketVersioningRequest().WithBucket(BUCKET).WithVersioningConfiguration(enabled)));
    for (auto content : {"old", "new"}) put("versioned", streamOf(content));
    EXPECT(get(about<GetObjectRequest>("versioned").WithVersionId(versions("versioned").at(1).GetVersionId())) == "old");
  });
  step("bulk-delete", [&] {
    Delete all;
    for (auto& each : versions("")) all.AddObjects(ObjectIdentifier().WithKey(each.GetKey()).WithVersionId(each.GetVersionId()));
    must(s3->DeleteObjects(DeleteObjectsRequest().WithBucket(BUCKET).WithDelete(all)));
    EXPECT(versions("").empty());
  });
  step("delete-bucket", [&] { must(s3->DeleteBucket(DeleteBucketRequest().WithBucket(BUCKET))); });
}

int main() {
  Aws::SDKOptions options;
  Aws::InitAPI(options);
  run();
  Aws::ShutdownAPI(options);
}
