import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import software.amazon.awssdk.services.s3.S3Client;

/** Stores the directory in the first argument with the AWS SDK for Java 2, and downloads the bucket into the second. */
public class Tree {
  public static void main(String[] arguments) throws Exception {
    var source = Path.of(arguments[0]);
    var bucket = System.getenv("S3_BUCKET");
    try (var s3 = S3Client.builder().endpointOverride(URI.create(System.getenv("S3_ENDPOINT"))).build()) {
      s3.createBucket(r -> r.bucket(bucket));
      for (var file : Files.walk(source).filter(Files::isRegularFile).toList())
        s3.putObject(r -> r.bucket(bucket).key(source.relativize(file).toString()), file);
      for (var object : s3.listObjectsV2Paginator(r -> r.bucket(bucket)).contents()) {
        var file = Path.of(arguments[1], object.key());
        Files.createDirectories(file.getParent());
        s3.getObject(r -> r.bucket(bucket).key(object.key()), file);
      }
    }
  }
}
