import io.minio.*;
import io.minio.messages.Item;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.*;

/** The calls that are the same in minio-java 8 and 9. The client is given no region, so it asks the server. */
abstract class Minio implements Client {
  final MinioClient s3 = MinioClient.builder().endpoint(ENDPOINT).credentials(ACCESS_KEY, SECRET_KEY).build();

  abstract GetPresignedObjectUrlArgs.Builder urlFor(String method);

  public void createBucket() throws Exception {
    s3.makeBucket(MakeBucketArgs.builder().bucket(BUCKET).build());
  }

  public boolean bucketExists() throws Exception {
    return s3.bucketExists(BucketExistsArgs.builder().bucket(BUCKET).build());
  }

  public void put(String key, byte[] content, Metadata metadata) throws Exception {
    s3.putObject(PutObjectArgs.builder().bucket(BUCKET).object(key).contentType(metadata.type()).userMetadata(metadata.user())
        .stream(new ByteArrayInputStream(content), (long) content.length, -1L).build());
  }

  public void putStream(String key, InputStream content, long sizeBytes) throws Exception {
    s3.putObject(PutObjectArgs.builder().bucket(BUCKET).object(key).stream(content, -1L, 5L << 20).build());
  }

  public String putParts(String key, Path file) throws Exception {
    return s3.uploadObject(UploadObjectArgs.builder().bucket(BUCKET).object(key).filename(file.toString()).build()).etag();
  }

  public byte[] get(String key, String version) throws Exception {
    return s3.getObject(GetObjectArgs.builder().bucket(BUCKET).object(key).versionId(version).build()).readAllBytes();
  }

  public byte[] getRange(String key, long first, long last) throws Exception {
    var range = GetObjectArgs.builder().bucket(BUCKET).object(key).offset(first).length(last - first + 1);
    return s3.getObject(range.build()).readAllBytes();
  }

  CopyObjectArgs.Builder copyTo(String key, Metadata metadata) {
    return CopyObjectArgs.builder().bucket(BUCKET).object(key).metadataDirective(Directive.REPLACE)
        .headers(Map.of("Content-Type", metadata.type())).userMetadata(metadata.user());
  }

  public Link presignGet(String key, String responseType) throws Exception {
    return new Link(presign("GET", key, Map.of("response-content-type", responseType)), Map.of());
  }

  public Link presignPut(String key, Metadata metadata) throws Exception {
    // The SDK's documentation adds this parameter to upload URLs, too.
    var query = new HashMap<>(Map.of("response-content-type", "application/json"));
    metadata.user().forEach((name, value) -> query.put("x-amz-meta-" + name, value));
    return new Link(presign("PUT", key, query), Map.of("Content-Type", metadata.type()));
  }

  private String presign(String method, String key, Map<String, String> query) throws Exception {
    return s3.getPresignedObjectUrl(urlFor(method).bucket(BUCKET).object(key).extraQueryParams(query).build());
  }

  List<Item> items(ListObjectsArgs.Builder listing) throws Exception {
    var items = new ArrayList<Item>();
    for (var result : s3.listObjects(listing.bucket(BUCKET).recursive(true).build())) items.add(result.get());
    return items;
  }

  public List<String> list(String prefix, int pageSize) throws Exception {
    return items(ListObjectsArgs.builder().prefix(prefix).maxKeys(pageSize)).stream().map(Item::objectName).toList();
  }

  public Map<String, String> tag(String key, String name, String value) throws Exception {
    s3.setObjectTags(SetObjectTagsArgs.builder().bucket(BUCKET).object(key).tags(Map.of(name, value)).build());
    return s3.getObjectTags(GetObjectTagsArgs.builder().bucket(BUCKET).object(key).build()).get();
  }

  public List<String> versions(String key) throws Exception {
    return items(ListObjectsArgs.builder().prefix(key).includeVersions(true)).stream().map(Item::versionId).toList();
  }

  public void deleteBucket() throws Exception {
    s3.removeBucket(RemoveBucketArgs.builder().bucket(BUCKET).build());
  }
}
