/**
 * Answers on the S3 port until the gateway can start, so that clients retry, and a liveness probe does not restart the machine.
 */
import { LIVE } from "../../s3/health.ts";
import { type CertificateFiles, readCertificate } from "../../transport/certificate-files.ts";
import { listenFailure } from "../../transport/listen-failure.ts";

const UNAVAILABLE =
  '<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>ServiceUnavailable</Code>' +
  "<Message>The cluster is starting. The log of this server says what it waits for.</Message></Error>";

/** Returns the function that frees the port. @throws QdfsError ADDRESS_IN_USE, BAD_USAGE, LOCAL_FILE */
export function serveWaitingS3(host: string, port: number, files: CertificateFiles | undefined): () => Promise<void> {
  const tls = files && readCertificate(files);
  const answer = ({ url }: Request): Response => {
    if (LIVE.includes(URL.parse(url)?.pathname.replace(/\/$/, "") ?? ""))
      return new Response("ok\n", { headers: { "cache-control": "no-store", connection: "close" } });
    const headers = { "content-type": "application/xml", "retry-after": "1", "cache-control": "no-store", connection: "close" };
    return new Response(UNAVAILABLE, { status: 503, headers });
  };
  try {
    // An upload of any size must get the 503, which clients retry, and not a 413. Its body is never read.
    const maxRequestBodySize = Number.MAX_SAFE_INTEGER;
    const server = Bun.serve({
      hostname: host,
      port,
      tls,
      development: false,
      reusePort: false,
      maxRequestBodySize,
      fetch: answer,
    });
    return () => server.stop(true);
  } catch (error) {
    throw listenFailure(error, host, port, "S3 port");
  }
}
