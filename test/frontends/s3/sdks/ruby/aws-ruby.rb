gem "aws-sdk-s3", ENV["SDK_VERSION"]
require "aws-sdk-s3"
require "net/http"

SMALL = "0123456789"
LARGE = File.binread(ENV["S3_LARGE_FILE"])

def step(name)
  yield
  puts "ok #{name}"
rescue => error
  puts "fail #{name}: #{error.inspect}"
end

def same(found, expected)
  raise "#{found.inspect[0, 200]} is not #{expected.inspect[0, 200]}" unless found == expected
end

def fetch(method, url, *content)
  uri = URI(url)
  Net::HTTP.start(uri.host, uri.port, use_ssl: uri.scheme == "https") do |http|
    http.send_request(method, uri.request_uri, *content)
  end
end

def read(object, **options) = object.get(options).body.read.b

s3 = Aws::S3::Client.new(endpoint: ENV["S3_ENDPOINT"])
bucket = Aws::S3::Bucket.new(ENV["S3_BUCKET"], client: s3)
small, stream, large, copy, presigned = ["small/a b+ü.txt", "stream", "large", "copy", "presigned"].map { bucket.object(_1) }
metadata = { "colour" => "red" }

step("create-bucket") { bucket.create }
step("put") { small.put(body: SMALL, content_type: "text/csv", metadata:) }
step("get") { same read(small), SMALL }
step("range") { same read(small, range: "bytes=2-4"), "234" }
step("stream") do
  File.open(ENV["S3_LARGE_FILE"], "rb") { stream.put(body: _1) }
  same read(stream), LARGE
end
step("multipart") do
  large.upload_stream { _1.binmode << LARGE }
  large.download_file("download")
  same [large.etag.include?("-"), File.binread("download")], [true, LARGE]
end
step("copy") do
  copy.copy_from(small, metadata_directive: "REPLACE", content_type: small.content_type, metadata: small.metadata)
  same [read(copy), copy.content_type, copy.metadata], [SMALL, "text/csv", metadata]
end
step("presigned-get") do
  answer = fetch("GET", small.presigned_url(:get, response_content_type: "text/x-other"))
  same [answer.body, answer["content-type"]], [SMALL, "text/x-other"]
end
step("presigned-put") do
  url = presigned.presigned_url(:put, content_type: "text/csv", acl: "private", metadata:)
  same fetch("PUT", url, SMALL, { "content-type" => "text/csv" }).body, ""
  same [read(presigned), presigned.metadata], [SMALL, metadata]
end
step("list") do
  keys = (0..4).map { "pages/#{_1} +ü" }
  keys.each { bucket.object(_1).put }
  pages = s3.list_objects_v2(bucket: bucket.name, prefix: "pages/", max_keys: 2)
  same pages.map { _1.contents.map(&:key) }, keys.each_slice(2).to_a
end
step("tags") do
  tag_set = [{ key: "team", value: "a b" }]
  s3.put_object_tagging(bucket: bucket.name, key: small.key, tagging: { tag_set: })
  same s3.get_object_tagging(bucket: bucket.name, key: small.key).tag_set.map(&:to_h), tag_set
end
step("versions") do
  bucket.versioning.enable
  %w[old new].each { bucket.object("versioned").put(body: _1) }
  same bucket.object_versions(prefix: "versioned").map { read(_1) }, %w[new old]
end
step("bulk-delete") { bucket.clear! }
step("delete-bucket") { bucket.delete }
