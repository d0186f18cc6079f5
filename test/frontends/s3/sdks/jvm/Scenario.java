import java.io.*;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.*;
import java.util.concurrent.*;

/** Runs the steps of ../client.ts. The arguments are the class of a Client, and the steps that it lacks. */
public class Scenario {
  private static final String KEY = "folder/a b+\u00fc.txt";
  private static final byte[] SMALL = "0123456789".getBytes();
  private static final Client.Metadata METADATA = new Client.Metadata("image/png", Map.of("color", "blue"));

  private interface Step extends Callable<Void> {
    void run() throws Exception;

    default Void call() throws Exception {
      run();
      return null;
    }
  }

  public static void main(String[] arguments) throws Exception {
    if (Client.ENDPOINT.startsWith("https:")) trust(System.getenv("S3_CA_FILE"));
    var steps = steps((Client) Class.forName(arguments[0]).getConstructor().newInstance());
    steps.keySet().removeAll(List.of(arguments));
    steps.forEach((name, step) -> {
      try {
        // An asynchronous client may wait forever after an answer that it does not expect.
        Executors.newSingleThreadExecutor().submit(step).get(2, TimeUnit.MINUTES);
        System.out.println("ok " + name);
      } catch (Exception failure) {
        System.out.println("fail " + name + ": " + failure.toString().replace('\n', ' '));
      }
    });
    // The idle threads of some SDKs would keep the process alive.
    System.exit(0);
  }

  private static Map<String, Step> steps(Client s3) throws Exception {
    var file = Path.of(System.getenv("S3_LARGE_FILE"));
    var large = Files.readAllBytes(file);
    var steps = new LinkedHashMap<String, Step>();
    steps.put("create-bucket", () -> {
      s3.createBucket();
      expect(s3.bucketExists(), true);
    });
    steps.put("put", () -> s3.put(KEY, SMALL, METADATA));
    steps.put("get", () -> expectSmallObject(s3, KEY));
    steps.put("range", () -> expect(s3.getRange(KEY, 2, 5), "2345".getBytes()));
    steps.put("stream", () -> {
      var content = Arrays.copyOf(large, 1_500_000);
      s3.putStream("stream", new ByteArrayInputStream(content), content.length);
      expect(s3.get("stream", null), content);
    });
    steps.put("multipart", () -> {
      var etag = s3.putParts("large", file);
      if (etag == null || !etag.matches("\"?[0-9a-f]{32}-\\d+\"?")) throw new AssertionError("the ETag is " + etag);
      expect(s3.get("large", null), large);
    });
    steps.put("copy", () -> {
      s3.copy(KEY, "copy");
      expectSmallObject(s3, "copy");
      s3.copy("large", "large-copy");
      expect(s3.get("large-copy", null), large);
    });
    steps.put("presigned-get", () -> {
      var response = send(s3.presignGet(KEY, "text/csv"), null);
      expect(response.getInputStream().readAllBytes(), SMALL);
      expect(response.getContentType(), s3.canOverrideResponses() ? "text/csv" : METADATA.type());
    });
    steps.put("presigned-put", () -> {
      send(s3.presignPut("presigned", METADATA), SMALL);
      expectSmallObject(s3, "presigned");
    });
    steps.put("list", () -> {
      var keys = List.of("list/a", "list/b c", "list/d&e", "list/f+g", "list/\u00fc");
      for (var key : keys) s3.put(key, new byte[0], METADATA);
      expect(s3.list("list/", 2), keys);
      expect(s3.get("list/a", null), new byte[0]);
    });
    steps.put("tags", () -> expect(s3.tag(KEY, "stage", "in review"), Map.of("stage", "in review")));
    steps.put("versions", () -> {
      s3.enableVersioning();
      for (var text : List.of("old", "new")) s3.put("versioned", text.getBytes(), METADATA);
      var versions = s3.versions("versioned");
      expect(versions.size(), 2);
      expect(s3.get("versioned", versions.get(1)), "old".getBytes());
    });
    steps.put("bulk-delete", () -> {
      s3.deleteAll();
      expect(s3.list("", 1000), List.of());
    });
    steps.put("delete-bucket", () -> {
      s3.deleteBucket();
      expect(s3.bucketExists(), false);
    });
    return steps;
  }

  static void expect(Object actual, Object expected) {
    if (Objects.deepEquals(actual, expected)) return;
    throw new AssertionError(actual instanceof byte[] ? "the content differs" : "got " + actual + " instead of " + expected);
  }

  private static void expectSmallObject(Client s3, String key) throws Exception {
    expect(s3.get(key, null), SMALL);
    expect(s3.head(key), METADATA);
  }

  /** Uses a presigned URL without the SDK: with PUT if there is a body, and otherwise with GET. */
  private static HttpURLConnection send(Client.Link link, byte[] body) throws Exception {
    var http = (HttpURLConnection) URI.create(link.url().toString()).toURL().openConnection();
    link.headers().forEach(http::setRequestProperty);
    if (body != null) {
      http.setRequestMethod("PUT");
      http.setDoOutput(true);
      http.getOutputStream().write(body);
    }
    if (http.getResponseCode() != 200) throw new AssertionError(new String(http.getErrorStream().readAllBytes()));
    return http;
  }

  /** Makes the JVM trust a certificate, so that no SDK needs a setting for it. */
  private static void trust(String file) throws Exception {
    var store = KeyStore.getInstance("JKS");
    store.load(null, null);
    try (var input = new FileInputStream(file); var output = new FileOutputStream("trusted.jks")) {
      store.setCertificateEntry("server", CertificateFactory.getInstance("X.509").generateCertificate(input));
      store.store(output, new char[0]);
    }
    System.setProperty("javax.net.ssl.trustStore", "trusted.jks");
  }
}
