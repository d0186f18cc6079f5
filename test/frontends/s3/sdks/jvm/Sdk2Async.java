import static java.util.stream.Collectors.toMap;
import static software.amazon.awssdk.core.async.AsyncResponseTransformer.toBytes;

import java.io.InputStream;
import java.nio.file.Path;
import java.util.*;
import java.util.concurrent.Executors;
import software.amazon.awssdk.core.async.AsyncRequestBody;
import software.amazon.awssdk.services.s3.S3AsyncClient;
import software.amazon.awssdk.services.s3.model.*;

/** The asynchronous client of the AWS SDK for Java 2. */
public class Sdk2Async extends Sdk2Requests {
  private final S3AsyncClient s3;
  /** This client splits uploads into parts, and downloads an object part by part. */
  private final S3AsyncClient multipart;

  public Sdk2Async() {
    this(S3AsyncClient.builder().endpointOverride(ADDRESS).build(),
        S3AsyncClient.builder().endpointOverride(ADDRESS).multipartEnabled(true).build());
  }

  Sdk2Async(S3AsyncClient s3, S3AsyncClient multipart) {
    this.s3 = s3;
    this.multipart = multipart;
  }

  public void createBucket() {
    s3.createBucket(r -> r.bucket(BUCKET)).join();
    s3.headBucket(r -> r.bucket(BUCKET)).join();
  }

  public boolean bucketExists() {
    return s3.listBuckets().join().buckets().stream().anyMatch(bucket -> bucket.name().equals(BUCKET));
  }

  public void put(String key, byte[] content, Metadata metadata) {
    s3.putObject(putRequest(key, metadata), AsyncRequestBody.fromBytes(content)).join();
  }

  public void putStream(String key, InputStream content, long sizeBytes) {
    var body = AsyncRequestBody.fromInputStream(content, sizeBytes, Executors.newSingleThreadExecutor());
    s3.putObject(r -> r.bucket(BUCKET).key(key), body).join();
  }

  public String putParts(String key, Path file) {
    return multipart.putObject(r -> r.bucket(BUCKET).key(key), file).join().eTag();
  }

  public byte[] get(String key, String version) {
    var request = GetObjectRequest.builder().bucket(BUCKET).key(key).versionId(version).build();
    var content = s3.getObject(request, toBytes()).join().asByteArray();
    // The multipart client often hangs on an empty object, on MinIO too, although the default client reads the same answer.
    if (content.length > 0) Scenario.expect(multipart.getObject(request, toBytes()).join().asByteArray(), content);
    return content;
  }

  public byte[] getRange(String key, long first, long last) {
    return s3.getObject(r -> r.bucket(BUCKET).key(key).range("bytes=" + first + "-" + last), toBytes()).join().asByteArray();
  }

  public Metadata head(String key) {
    var head = s3.headObject(r -> r.bucket(BUCKET).key(key)).join();
    return new Metadata(head.contentType(), head.metadata());
  }

  public void copy(String from, String to) {
    multipart.copyObject(copyRequest(from, to, head(from))).join();
  }

  public List<String> list(String prefix, int pageSize) {
    var keys = new ArrayList<String>();
    var pages = s3.listObjectsV2Paginator(r -> r.bucket(BUCKET).prefix(prefix).maxKeys(pageSize));
    pages.contents().subscribe(object -> keys.add(object.key())).join();
    return keys;
  }

  public Map<String, String> tag(String key, String name, String value) {
    var tag = Tag.builder().key(name).value(value).build();
    s3.putObjectTagging(r -> r.bucket(BUCKET).key(key).tagging(t -> t.tagSet(tag))).join();
    return s3.getObjectTagging(r -> r.bucket(BUCKET).key(key)).join().tagSet().stream().collect(toMap(Tag::key, Tag::value));
  }

  public void enableVersioning() {
    s3.putBucketVersioning(r -> r.bucket(BUCKET).versioningConfiguration(c -> c.status("Enabled"))).join();
  }

  public List<String> versions(String key) {
    var listing = s3.listObjectVersions(r -> r.bucket(BUCKET).prefix(key)).join();
    return listing.versions().stream().map(ObjectVersion::versionId).toList();
  }

  public void deleteAll() {
    s3.deleteObjects(deleteRequest(s3.listObjectVersions(r -> r.bucket(BUCKET)).join())).join();
  }

  public void deleteBucket() {
    s3.deleteBucket(r -> r.bucket(BUCKET)).join();
  }
}
