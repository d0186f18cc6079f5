import software.amazon.awssdk.services.s3.S3AsyncClient;

/** The client of the AWS SDK for Java 2 that is built on the Common Runtime. It always transfers large objects in parts. */
public class Sdk2Crt extends Sdk2Async {
  private static final S3AsyncClient CRT = S3AsyncClient.crtBuilder().endpointOverride(ADDRESS).build();

  public Sdk2Crt() {
    super(CRT, CRT);
  }
}
