import java.io.InputStream;
import java.nio.file.Path;
import java.util.*;
import org.jclouds.ContextBuilder;
import org.jclouds.blobstore.BlobStore;
import org.jclouds.blobstore.BlobStoreContext;
import org.jclouds.blobstore.domain.Blob;
import org.jclouds.blobstore.options.*;
import org.jclouds.http.HttpRequest;

/** The portable BlobStore of jclouds, through its API `s3`. It has neither tags nor versions. */
public class Jclouds implements Client {
  private final BlobStoreContext context =
      ContextBuilder.newBuilder("s3").endpoint(ENDPOINT).credentials(ACCESS_KEY, SECRET_KEY).buildView(BlobStoreContext.class);
  private final BlobStore store = context.getBlobStore();

  public void createBucket() {
    store.createContainerInLocation(null, BUCKET);
  }

  public boolean bucketExists() {
    return store.containerExists(BUCKET);
  }

  private Blob blob(String key, byte[] content, Metadata metadata) {
    return store.blobBuilder(key).userMetadata(metadata.user()).payload(content).contentType(metadata.type()).build();
  }

  public void put(String key, byte[] content, Metadata metadata) {
    store.putBlob(BUCKET, blob(key, content, metadata));
  }

  public void putStream(String key, InputStream content, long sizeBytes) {
    store.putBlob(BUCKET, store.blobBuilder(key).payload(content).contentLength(sizeBytes).build());
  }

  public String putParts(String key, Path file) {
    return store.putBlob(BUCKET, store.blobBuilder(key).payload(file.toFile()).build(), PutOptions.Builder.multipart());
  }

  public byte[] get(String key, String version) throws Exception {
    return store.getBlob(BUCKET, key).getPayload().openStream().readAllBytes();
  }

  public byte[] getRange(String key, long first, long last) throws Exception {
    return store.getBlob(BUCKET, key, GetOptions.Builder.range(first, last)).getPayload().openStream().readAllBytes();
  }

  public Metadata head(String key) {
    var head = store.blobMetadata(BUCKET, key);
    return new Metadata(head.getContentMetadata().getContentType(), head.getUserMetadata());
  }

  public void copy(String from, String to) {
    var head = store.blobMetadata(BUCKET, from);
    var options = CopyOptions.builder().contentMetadata(head.getContentMetadata()).userMetadata(head.getUserMetadata());
    store.copyBlob(BUCKET, from, BUCKET, to, options.build());
  }

  public boolean canOverrideResponses() {
    return false;
  }

  public Link presignGet(String key, String responseType) {
    return link(context.getSigner().signGetBlob(BUCKET, key, 3600));
  }

  public Link presignPut(String key, Metadata metadata) {
    var link = link(context.getSigner().signPutBlob(BUCKET, blob(key, new byte[0], metadata), 3600));
    link.headers().put("Content-Type", metadata.type());
    return link;
  }

  private static Link link(HttpRequest request) {
    var headers = new HashMap<String, String>();
    request.getHeaders().forEach(headers::put);
    return new Link(request.getEndpoint(), headers);
  }

  public List<String> list(String prefix, int pageSize) {
    var keys = new ArrayList<String>();
    var options = ListContainerOptions.Builder.prefix(prefix).recursive().maxResults(pageSize);
    while (true) {
      var page = store.list(BUCKET, options);
      for (var object : page) keys.add(object.getName());
      if (page.getNextMarker() == null) return keys;
      options.afterMarker(page.getNextMarker());
    }
  }

  public void deleteAll() {
    store.removeBlobs(BUCKET, list("", 1000));
  }

  public void deleteBucket() {
    store.deleteContainerIfEmpty(BUCKET);
  }
}
