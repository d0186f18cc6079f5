import io.minio.*;
import io.minio.messages.DeleteRequest;
import io.minio.messages.VersioningConfiguration;
import java.util.HashMap;

/** The calls that are particular to minio-java 9. */
public class Minio9 extends Minio {
  GetPresignedObjectUrlArgs.Builder urlFor(String method) {
    return GetPresignedObjectUrlArgs.builder().method(Http.Method.valueOf(method));
  }

  public Metadata head(String key) throws Exception {
    var head = s3.statObject(StatObjectArgs.builder().bucket(BUCKET).object(key).build());
    var user = new HashMap<String, String>();
    for (var entry : head.userMetadata()) user.put(entry.getKey().toLowerCase(), entry.getValue());
    return new Metadata(head.contentType(), user);
  }

  public void copy(String from, String to) throws Exception {
    s3.copyObject(copyTo(to, head(from)).source(SourceObject.builder().bucket(BUCKET).object(from).build()).build());
    var acl = s3.getObjectAcl(GetObjectAclArgs.builder().bucket(BUCKET).object(to).build()).accessControlList();
    Scenario.expect(acl.grants().get(0).permission().name(), "FULL_CONTROL");
  }

  public void enableVersioning() throws Exception {
    var enabled = new VersioningConfiguration(VersioningConfiguration.Status.ENABLED, null, null, null);
    s3.setBucketVersioning(SetBucketVersioningArgs.builder().bucket(BUCKET).config(enabled).build());
  }

  public void deleteAll() throws Exception {
    var versions = items(ListObjectsArgs.builder().includeVersions(true)).stream();
    var objects = versions.map(item -> new DeleteRequest.Object(item.objectName(), item.versionId())).toList();
    for (var failure : s3.removeObjects(RemoveObjectsArgs.builder().bucket(BUCKET).objects(objects).build()))
      throw new AssertionError(failure.get().message());
  }
}
