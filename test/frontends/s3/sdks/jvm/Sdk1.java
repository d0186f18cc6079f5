import static java.util.stream.Collectors.toMap;

import com.amazonaws.HttpMethod;
import com.amazonaws.client.builder.AwsClientBuilder.EndpointConfiguration;
import com.amazonaws.services.s3.AmazonS3;
import com.amazonaws.services.s3.AmazonS3ClientBuilder;
import com.amazonaws.services.s3.iterable.S3Objects;
import com.amazonaws.services.s3.model.*;
import com.amazonaws.services.s3.transfer.TransferManagerBuilder;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.*;

/** The AWS SDK for Java 1. */
public class Sdk1 implements Client {
  private final AmazonS3 s3 =
      AmazonS3ClientBuilder.standard().withEndpointConfiguration(new EndpointConfiguration(ENDPOINT, REGION)).build();

  public void createBucket() {
    s3.createBucket(BUCKET);
  }

  public boolean bucketExists() {
    return s3.doesBucketExistV2(BUCKET);
  }

  public void put(String key, byte[] content, Metadata metadata) {
    var headers = new ObjectMetadata();
    headers.setContentLength(content.length);
    headers.setContentType(metadata.type());
    headers.setUserMetadata(metadata.user());
    s3.putObject(BUCKET, key, new ByteArrayInputStream(content), headers);
  }

  public void putStream(String key, InputStream content, long sizeBytes) {
    s3.putObject(BUCKET, key, content, new ObjectMetadata());
  }

  public String putParts(String key, Path file) throws Exception {
    var transfers = TransferManagerBuilder.standard().withS3Client(s3).build();
    return transfers.upload(BUCKET, key, file.toFile()).waitForUploadResult().getETag();
  }

  public byte[] get(String key, String version) throws Exception {
    return s3.getObject(new GetObjectRequest(BUCKET, key, version)).getObjectContent().readAllBytes();
  }

  public byte[] getRange(String key, long first, long last) throws Exception {
    return s3.getObject(new GetObjectRequest(BUCKET, key).withRange(first, last)).getObjectContent().readAllBytes();
  }

  public Metadata head(String key) {
    var head = s3.getObjectMetadata(BUCKET, key);
    return new Metadata(head.getContentType(), head.getUserMetadata());
  }

  public void copy(String from, String to) {
    s3.copyObject(new CopyObjectRequest(BUCKET, from, BUCKET, to)
        .withNewObjectMetadata(s3.getObjectMetadata(BUCKET, from)).withAccessControlList(s3.getObjectAcl(BUCKET, from)));
    // Programs also copy by uploading a download, with all the headers of its response.
    var download = s3.getObject(BUCKET, to);
    s3.putObject(BUCKET, to, download.getObjectContent(), download.getObjectMetadata());
  }

  public Link presignGet(String key, String responseType) {
    var overrides = new ResponseHeaderOverrides().withContentType(responseType);
    var request = new GeneratePresignedUrlRequest(BUCKET, key).withResponseHeaders(overrides);
    return new Link(s3.generatePresignedUrl(request), Map.of());
  }

  public Link presignPut(String key, Metadata metadata) {
    var request = new GeneratePresignedUrlRequest(BUCKET, key, HttpMethod.PUT).withContentType(metadata.type());
    metadata.user().forEach((name, value) -> request.addRequestParameter("x-amz-meta-" + name, value));
    return new Link(s3.generatePresignedUrl(request), Map.of("Content-Type", metadata.type()));
  }

  public List<String> list(String prefix, int pageSize) {
    var keys = new ArrayList<String>();
    for (var object : S3Objects.withPrefix(s3, BUCKET, prefix).withBatchSize(pageSize)) keys.add(object.getKey());
    return keys;
  }

  public Map<String, String> tag(String key, String name, String value) {
    s3.setObjectTagging(new SetObjectTaggingRequest(BUCKET, key, new ObjectTagging(List.of(new Tag(name, value)))));
    var tags = s3.getObjectTagging(new GetObjectTaggingRequest(BUCKET, key)).getTagSet();
    return tags.stream().collect(toMap(Tag::getKey, Tag::getValue));
  }

  public void enableVersioning() {
    var enabled = new BucketVersioningConfiguration("Enabled");
    s3.setBucketVersioningConfiguration(new SetBucketVersioningConfigurationRequest(BUCKET, enabled));
  }

  public List<String> versions(String key) {
    return s3.listVersions(BUCKET, key).getVersionSummaries().stream().map(S3VersionSummary::getVersionId).toList();
  }

  public void deleteAll() {
    var versions = s3.listVersions(BUCKET, "").getVersionSummaries().stream();
    var keys = versions.map(v -> new DeleteObjectsRequest.KeyVersion(v.getKey(), v.getVersionId())).toList();
    s3.deleteObjects(new DeleteObjectsRequest(BUCKET).withKeys(keys));
  }

  public void deleteBucket() {
    s3.deleteBucket(BUCKET);
  }
}
