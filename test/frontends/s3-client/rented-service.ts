/** An S3 service in memory with the bucket `safe`. It checks signatures, and has the habits that a test gives it. */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { gunzipSync, gzipSync } from "node:zlib";
import { RequestSigner } from "aws4";
import { md5, refuse } from "../s3/mock-bucket.ts";

export const KEYS = { accessKey: "key", secretKey: "secret", region: "us-east-1" };

export interface Habits {
  /** Where it accepts the bucket. By default, it ignores the host name. */
  readonly style?: "host" | "both";
  /** The error code for a bucket in the path. */
  readonly pathRefusal?: string;
  readonly basePath?: string;
  readonly version2?: "ignored" | "refused";
  readonly nextMarker?: "none" | "raw";
  readonly encoding?: "refused" | "unsaid" | "only said" | "breaks the marker";
  /** How it gives away that it has unpacked a gzip object. */
  readonly unpacks?: "length" | "weak ETag" | "Google's header" | "nothing";
  readonly compresses?: "if accepted" | "always";
  readonly etagOf?: (bytes: Buffer, isListing: boolean) => string;
  readonly headers?: Record<string, string>;
  readonly createRefusal?: (body: string) => string | undefined;
}

export async function rentedService(habits: Habits = {}, files: Record<string, string | Buffer> = {}) {
  const objects = new Map(Object.entries(files).map(([key, content]) => [key, Buffer.from(content)]));
  const state = { objects, hasBucket: true, asked: [] as string[] };
  const etagOf = habits.etagOf ?? md5;

  function list(query: URLSearchParams, response: ServerResponse) {
    const { version2, encoding, nextMarker } = habits;
    const wantsEncoding = query.has("encoding-type");
    if (version2 === "refused" && query.has("list-type")) return refuse(response, 501, "NotImplemented");
    if (encoding === "refused" && wantsEncoding) return refuse(response, 400, "InvalidArgument");
    const isVersion2 = version2 === undefined && query.has("list-type");
    const after =
      encoding === "breaks the marker" && wantsEncoding ? "" : query.get(isVersion2 ? "continuation-token" : "marker");
    const keys = [...objects.keys()].sort().filter((key) => key.startsWith(query.get("prefix") ?? "") && key > (after ?? ""));
    const spelled = (key: string) => (wantsEncoding && encoding !== "only said" ? encodeURIComponent(key) : key);
    const rows = keys.slice(0, 2).map((key) => {
      const bytes = objects.get(key);
      return `<Contents><Key>${spelled(key)}</Key><Size>${bytes.length}</Size><ETag>"${etagOf(bytes, true)}"</ETag>
        <LastModified>${new Date().toISOString()}</LastModified></Contents>`;
    });
    const marker = nextMarker === "none" ? "" : `<NextMarker>${nextMarker ? keys[1] : spelled(keys[1])}</NextMarker>`;
    const next = isVersion2 ? `<NextContinuationToken>${keys[1]}</NextContinuationToken>` : marker;
    const said = wantsEncoding && encoding !== "unsaid" ? "<EncodingType>url</EncodingType>" : "";
    const ending = `<IsTruncated>${keys.length > 2}</IsTruncated>${keys.length > 2 ? next : ""}`;
    response.end(`<ListBucketResult><Name>safe</Name>${said}${ending}${rows.join("")}</ListBucketResult>`);
  }

  function get(key: string, acceptsGzip: boolean, response: ServerResponse) {
    const { unpacks, compresses } = habits;
    const bytes = objects.get(key);
    if (bytes === undefined) return refuse(response, 404, "NoSuchKey");
    const etag = `"${etagOf(bytes, false)}"`;
    const send = (body: Buffer, headers: object) => response.writeHead(200, { etag, ...habits.headers, ...headers }).end(body);
    if (key.endsWith(".js") && unpacks !== undefined && !acceptsGzip) {
      const signs = {
        length: { "content-length": gunzipSync(bytes).length },
        "weak ETag": { etag: `W/${etag}` },
        "Google's header": { "x-goog-stored-content-encoding": "gzip", etag: `"${"0".repeat(32)}"` },
      };
      return send(gunzipSync(bytes), signs[unpacks]);
    }
    if (key.endsWith(".js")) return send(bytes, { "content-length": bytes.length, "content-encoding": "gzip" });
    if (compresses === "always" || (compresses && acceptsGzip)) return send(gzipSync(bytes), { "content-encoding": "gzip" });
    send(bytes, { "content-length": bytes.length });
  }

  function create(body: string, response: ServerResponse) {
    const code = habits.createRefusal?.(body);
    state.hasBucket = code !== "InvalidLocationConstraint";
    return code === undefined ? response.end() : refuse(response, 400, code);
  }

  function serve(request: IncomingMessage, key: string, query: URLSearchParams, body: Buffer, response: ServerResponse) {
    if (request.method === "PUT" && key === "") return create(body.toString(), response);
    if (!state.hasBucket) return refuse(response, 404, "NoSuchBucket");
    if (key === "")
      return query.has("prefix") || query.has("list-type") ? list(query, response) : refuse(response, 400, "NotImplemented");
    if (request.method === "GET") return get(key, /gzip/.test(request.headers["accept-encoding"] ?? ""), response);
    if (request.method === "PUT") objects.set(key, body);
    else objects.delete(key);
    response.end();
  }

  const server = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    const { basePath = "", style, pathRefusal = "SecondLevelDomainForbidden" } = habits;
    const [path, search] = request.url.split("?");
    const isInHost = style !== undefined && request.headers.host.startsWith("safe.");
    state.asked.push(`${request.method} ${request.headers.host.replace(/:\d+$/, "")}${path}`);
    if (!isSigned(request)) return refuse(response, 403, "SignatureDoesNotMatch");
    if (!path.startsWith(`${basePath}/`)) return response.writeHead(404).end("{}");
    const [, bucket, key] = /^\/([^/]*)\/?(.*)$/.exec((isInHost ? "/safe" : "") + path.slice(basePath.length));
    if (bucket === "")
      return response.end(
        "<ListAllMyBucketsResult><Buckets><Bucket><Name>safe</Name></Bucket></Buckets></ListAllMyBucketsResult>",
      );
    if (style === "host" && !isInHost) return refuse(response, 403, pathRefusal);
    if (bucket !== "safe") return refuse(response, 404, "NoSuchBucket");
    serve(request, decodeURIComponent(key), new URLSearchParams(search), body, response);
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const close = () => server.close().closeAllConnections();
  return Object.assign(state, { origin: `http://localhost:${server.address().port}`, [Symbol.dispose]: close });
}

/** As at Google Cloud Storage, a signature that covers Accept-Encoding is wrong. */
function isSigned({ method, url, headers }: IncomingMessage): boolean {
  const [, region, names = ""] = /\/([^/]+)\/s3\/aws4_request, SignedHeaders=([^,]*)/.exec(headers.authorization ?? "") ?? [];
  const covered = Object.fromEntries(names.split(";").map((name) => [name, headers[name]]));
  const signer = new RequestSigner(
    { method, path: url, service: "s3", region, headers: covered, doNotModifyHeaders: true },
    { accessKeyId: KEYS.accessKey, secretAccessKey: KEYS.secretKey },
  );
  // Otherwise it signs with the present time, which may be in the next second.
  signer.datetime = String(headers["x-amz-date"]);
  return signer.sign().headers.Authorization === headers.authorization && !names.includes("accept-encoding");
}
