import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** What Scenario asks of an SDK. Each method makes the calls that a user of that SDK would make. */
public interface Client {
  String ENDPOINT = System.getenv("S3_ENDPOINT");
  String ACCESS_KEY = System.getenv("S3_ACCESS_KEY");
  String SECRET_KEY = System.getenv("S3_SECRET_KEY");
  String REGION = System.getenv("S3_REGION");
  String BUCKET = System.getenv("S3_BUCKET");

  record Metadata(String type, Map<String, String> user) {}

  /** A presigned URL, and the headers that the SDK tells its user to send with it. */
  record Link(Object url, Map<String, String> headers) {}

  void createBucket() throws Exception;

  boolean bucketExists() throws Exception;

  void put(String key, byte[] content, Metadata metadata) throws Exception;

  void putStream(String key, InputStream content, long sizeBytes) throws Exception;

  /** Uploads a file in parts, and returns its ETag. */
  String putParts(String key, Path file) throws Exception;

  /** Reads the newest version if `version` is null. */
  byte[] get(String key, String version) throws Exception;

  byte[] getRange(String key, long first, long last) throws Exception;

  Metadata head(String key) throws Exception;

  /** Reads the metadata of an object, and passes it to a copy as its replacement metadata. */
  void copy(String from, String to) throws Exception;

  /** Whether the SDK can put the type of the response into a presigned URL. */
  default boolean canOverrideResponses() {
    return true;
  }

  Link presignGet(String key, String responseType) throws Exception;

  Link presignPut(String key, Metadata metadata) throws Exception;

  /** Returns the keys of all pages. */
  List<String> list(String prefix, int pageSize) throws Exception;

  /** Sets the tags of an object, and reads them back. */
  default Map<String, String> tag(String key, String name, String value) throws Exception {
    throw new UnsupportedOperationException();
  }

  default void enableVersioning() throws Exception {
    throw new UnsupportedOperationException();
  }

  /** Returns the IDs of an object's versions, newest first. */
  default List<String> versions(String key) throws Exception {
    throw new UnsupportedOperationException();
  }

  /** Lists all versions in the bucket, and deletes them with one request. */
  void deleteAll() throws Exception;

  void deleteBucket() throws Exception;
}
