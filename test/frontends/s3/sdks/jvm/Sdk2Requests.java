import java.net.URI;
import java.time.Duration;
import java.util.HashMap;
import software.amazon.awssdk.awscore.presigner.PresignedRequest;
import software.amazon.awssdk.services.s3.model.*;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;

/** The requests and the presigner that all clients of the AWS SDK for Java 2 share. */
abstract class Sdk2Requests implements Client {
  static final URI ADDRESS = URI.create(ENDPOINT);
  private static final Duration VALID = Duration.ofHours(1);
  private final S3Presigner presigner = S3Presigner.builder().endpointOverride(ADDRESS).build();

  static PutObjectRequest putRequest(String key, Metadata metadata) {
    return PutObjectRequest.builder().bucket(BUCKET).key(key).contentType(metadata.type()).metadata(metadata.user()).build();
  }

  static CopyObjectRequest copyRequest(String from, String to, Metadata metadata) {
    return CopyObjectRequest.builder().sourceBucket(BUCKET).sourceKey(from).destinationBucket(BUCKET).destinationKey(to)
        .metadataDirective("REPLACE").contentType(metadata.type()).metadata(metadata.user()).build();
  }

  static DeleteObjectsRequest deleteRequest(ListObjectVersionsResponse listing) {
    var objects = listing.versions().stream().map(v -> ObjectIdentifier.builder().key(v.key()).versionId(v.versionId()).build());
    return DeleteObjectsRequest.builder().bucket(BUCKET).delete(d -> d.objects(objects.toList())).build();
  }

  public Link presignGet(String key, String responseType) {
    var request = GetObjectRequest.builder().bucket(BUCKET).key(key).responseContentType(responseType).build();
    return link(presigner.presignGetObject(p -> p.signatureDuration(VALID).getObjectRequest(request)));
  }

  public Link presignPut(String key, Metadata metadata) {
    return link(presigner.presignPutObject(p -> p.signatureDuration(VALID).putObjectRequest(putRequest(key, metadata))));
  }

  private static Link link(PresignedRequest request) {
    var headers = new HashMap<String, String>();
    request.signedHeaders().forEach((name, values) -> headers.put(name, values.get(0)));
    return new Link(request.url(), headers);
  }
}
