import io.minio.*;
import io.minio.http.Method;
import io.minio.messages.DeleteObject;
import io.minio.messages.VersioningConfiguration;

/** The calls that are particular to minio-java 8. */
public class Minio8 extends Minio {
  GetPresignedObjectUrlArgs.Builder urlFor(String method) {
    return GetPresignedObjectUrlArgs.builder().method(Method.valueOf(method));
  }

  public Metadata head(String key) throws Exception {
    var head = s3.statObject(StatObjectArgs.builder().bucket(BUCKET).object(key).build());
    return new Metadata(head.contentType(), head.userMetadata());
  }

  public void copy(String from, String to) throws Exception {
    s3.copyObject(copyTo(to, head(from)).source(CopySource.builder().bucket(BUCKET).object(from).build()).build());
  }

  public void enableVersioning() throws Exception {
    var enabled = new VersioningConfiguration(VersioningConfiguration.Status.ENABLED, null);
    s3.setBucketVersioning(SetBucketVersioningArgs.builder().bucket(BUCKET).config(enabled).build());
  }

  public void deleteAll() throws Exception {
    var versions = items(ListObjectsArgs.builder().includeVersions(true)).stream();
    var objects = versions.map(item -> new DeleteObject(item.objectName(), item.versionId())).toList();
    for (var failure : s3.removeObjects(RemoveObjectsArgs.builder().bucket(BUCKET).objects(objects).build()))
      throw new AssertionError(failure.get().message());
  }
}
