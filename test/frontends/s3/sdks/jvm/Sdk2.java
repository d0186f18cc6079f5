import static java.util.stream.Collectors.toMap;

import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.*;

/** The synchronous client of the AWS SDK for Java 2. It takes its keys and region from the environment. */
public class Sdk2 extends Sdk2Requests {
  private final S3Client s3 = S3Client.builder().endpointOverride(ADDRESS).build();

  public void createBucket() {
    s3.createBucket(r -> r.bucket(BUCKET));
    s3.headBucket(r -> r.bucket(BUCKET));
  }

  public boolean bucketExists() {
    return s3.listBuckets().buckets().stream().anyMatch(bucket -> bucket.name().equals(BUCKET));
  }

  public void put(String key, byte[] content, Metadata metadata) {
    s3.putObject(putRequest(key, metadata), RequestBody.fromBytes(content));
  }

  public void putStream(String key, InputStream content, long sizeBytes) {
    s3.putObject(r -> r.bucket(BUCKET).key(key), RequestBody.fromInputStream(content, sizeBytes));
  }

  public String putParts(String key, Path file) throws Exception {
    var id = s3.createMultipartUpload(r -> r.bucket(BUCKET).key(key)).uploadId();
    var parts = new ArrayList<CompletedPart>();
    try (var input = Files.newInputStream(file)) {
      while (input.available() > 0) {
        int number = parts.size() + 1;
        var body = RequestBody.fromBytes(input.readNBytes(8 << 20));
        var etag = s3.uploadPart(r -> r.bucket(BUCKET).key(key).uploadId(id).partNumber(number), body).eTag();
        parts.add(CompletedPart.builder().partNumber(number).eTag(etag).build());
      }
    }
    return s3.completeMultipartUpload(r -> r.bucket(BUCKET).key(key).uploadId(id).multipartUpload(u -> u.parts(parts))).eTag();
  }

  public byte[] get(String key, String version) {
    return s3.getObjectAsBytes(r -> r.bucket(BUCKET).key(key).versionId(version)).asByteArray();
  }

  public byte[] getRange(String key, long first, long last) {
    return s3.getObjectAsBytes(r -> r.bucket(BUCKET).key(key).range("bytes=" + first + "-" + last)).asByteArray();
  }

  public Metadata head(String key) {
    var head = s3.headObject(r -> r.bucket(BUCKET).key(key));
    return new Metadata(head.contentType(), head.metadata());
  }

  public void copy(String from, String to) {
    s3.copyObject(copyRequest(from, to, head(from)));
  }

  public List<String> list(String prefix, int pageSize) {
    var pages = s3.listObjectsV2Paginator(r -> r.bucket(BUCKET).prefix(prefix).maxKeys(pageSize));
    return pages.contents().stream().map(S3Object::key).toList();
  }

  public Map<String, String> tag(String key, String name, String value) {
    s3.putObjectTagging(r -> r.bucket(BUCKET).key(key).tagging(t -> t.tagSet(Tag.builder().key(name).value(value).build())));
    return s3.getObjectTagging(r -> r.bucket(BUCKET).key(key)).tagSet().stream().collect(toMap(Tag::key, Tag::value));
  }

  public void enableVersioning() {
    s3.putBucketVersioning(r -> r.bucket(BUCKET).versioningConfiguration(c -> c.status("Enabled")));
  }

  public List<String> versions(String key) {
    return s3.listObjectVersions(r -> r.bucket(BUCKET).prefix(key)).versions().stream().map(ObjectVersion::versionId).toList();
  }

  public void deleteAll() {
    s3.deleteObjects(deleteRequest(s3.listObjectVersions(r -> r.bucket(BUCKET))));
  }

  public void deleteBucket() {
    s3.deleteBucket(r -> r.bucket(BUCKET));
  }
}
