/** Any S3 service, through the client of `qdfs bench --s3 --unsigned-payload`. */
import { createHash } from "node:crypto";
import { dirname } from "node:path";
import { sign } from "aws4";
import { realRuntime } from "../../adapters/runtime/runtime.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { Connection } from "../../frontends/s3-client/connection.ts";
import { S3Target } from "../../verify/bench/s3-target.ts";
import { failureOfResponse, RemoteService } from "../../verify/s3/remote-service.ts";
import type { S3Request, S3Response } from "../../verify/s3/service.ts";
import { type Client, eventually } from "./store.ts";

export const BUCKET = "bench";
/** The credentials used for all stores. Garage accepts only keys of this form. */
export const ACCESS = { accessKey: `GK${"0".repeat(24)}`, secretKey: "1".repeat(64), region: "us-east-1" } as const;
const CREDENTIALS = { accessKeyId: ACCESS.accessKey, secretAccessKey: ACCESS.secretKey };
export const ROOT_KEY = { MINIO_ROOT_USER: ACCESS.accessKey, MINIO_ROOT_PASSWORD: ACCESS.secretKey } as const;
/** The keys of all objects begin with this. */
export const PREFIX = "load/";
/** The object that `openS3` stores. */
export const FIRST_KEY = "first";
const PARTS_IN_FLIGHT = 10;
const REQUEST_MS = 60_000;

export const WEBHOOK_RULE: string =
  "<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::APP:webhook</Queue>" +
  "<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>";

/** Defines the target of WEBHOOK_RULE in both stores. */
export function webhookVariables(url: string): Readonly<Record<string, string>> {
  return { MINIO_NOTIFY_WEBHOOK_ENABLE_APP: "on", MINIO_NOTIFY_WEBHOOK_ENDPOINT_APP: url };
}

export function tlsFlags(caBundle: string | undefined): readonly string[] {
  return caBundle === undefined ? [] : ["--certs-dir", dirname(caBundle)];
}

/** A body that is a string gets a Content-MD5. */
type Contents = Pick<S3Request, "headers" | "onDiscarded"> & { readonly body?: string | Uint8Array };
type Answer = Pick<S3Response, "headers"> & { readonly text: string };

export interface S3Client extends Required<Client> {
  /** The `HOST:PORT` of the first endpoint, for other S3 clients. */
  readonly address: string;
  putInParts(key: string, content: Uint8Array, partBytes: number): Promise<void>;
  remove(key: string): Promise<unknown>;
  /** Sends any request to the first endpoint, and rejects if it fails. `path` is encoded, and includes the query. */
  send(method: string, path: string, contents?: Contents): Promise<Answer>;
  /** Resolves with the number of keys in one page of a listing, and with the token for the next page. */
  listPage(query: Readonly<Record<string, string>>): Promise<{ readonly count: number; readonly next: string | undefined }>;
}

/** The requests go to the addresses in turn. With `caBundle`, they use HTTPS, and trust the certificates in that file. */
export function s3ClientOf(addresses: readonly string[], bucket: string = BUCKET, caBundle?: string): S3Client {
  const endpoints = addresses.map((address) => endpointOf(address, caBundle));
  const runtime = realRuntime("quiet");
  const service = new RemoteService({ ...ACCESS, endpoints, caBundle, bucket, prefix: PREFIX, runtime, timeoutMs: REQUEST_MS });
  const target = new S3Target(service, { unsignedPayload: true });
  const connection = new Connection({ ...ACCESS, endpoint: endpointOf(addresses[0] ?? "", caBundle), caBundle, runtime });
  const send: S3Client["send"] = async (method, path, { body, ...rest } = {}) => {
    const isText = typeof body === "string";
    const headers = { ...rest.headers, ...(isText && { "content-md5": createHash("md5").update(body).digest("base64") }) };
    const request = { ...rest, method, path, headers, body: isText ? Buffer.from(body) : body, unsignedPayload: true };
    const response = await connection.exchange(request, REQUEST_MS);
    // The completion of an upload and DeleteObjects report failures after their status. The content of a range is no text.
    const text = response.status === 206 ? "" : response.body.toString();
    if (response.status >= 300 || text.includes("<Error")) throw failureOfResponse(response, `${method} ${path}`);
    return { headers: response.headers, text };
  };
  return {
    send,
    address: addresses[0] ?? "",
    releasesContents: target.releasesContents,
    put: (key, content) => target.put(PREFIX + key, content),
    putInParts: (key, content, partBytes) => putInParts(send, `/${bucket}/${PREFIX}${key}`, content, partBytes),
    remove: (key) => target.remove(PREFIX + key),
    get: (key) => target.get(PREFIX + key),
    download: (key) => target.download(PREFIX + key),
    listPage: async (query) => {
      const response = await service.send(0, { method: "GET", key: "", query: { "list-type": "2", ...query } });
      if (response.status !== 200) throw failureOfResponse(response, "the listing");
      // Parsing all the XML would add the client's time to the server's.
      const text = response.body.toString();
      return { count: Number(/<KeyCount>(\d+)/.exec(text)?.[1]), next: /<NextContinuationToken>([^<]+)/.exec(text)?.[1] };
    },
  };
}

function endpointOf(address: string, caBundle: string | undefined): URL {
  return new URL(`${caBundle === undefined ? "http" : "https"}://${address}`);
}

async function putInParts(send: S3Client["send"], path: string, content: Uint8Array, partBytes: number): Promise<void> {
  const uploadId = /<UploadId>([^<]+)/.exec((await send("POST", `${path}?uploads=`)).text)?.[1];
  const parts = Array<string>(Math.ceil(content.length / partBytes));
  await forEachConcurrently(parts.keys(), PARTS_IN_FLIGHT, async (index) => {
    const body = content.subarray(index * partBytes, (index + 1) * partBytes);
    const { headers } = await send("PUT", `${path}?partNumber=${index + 1}&uploadId=${uploadId}`, { body });
    parts[index] = `<Part><PartNumber>${index + 1}</PartNumber><ETag>${headers.etag}</ETag></Part>`;
  });
  const body = `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`;
  await send("POST", `${path}?uploadId=${uploadId}`, { body });
}

/** Resolves when the service at `HOST:PORT` has created the bucket and accepted an object. */
export async function openS3(address: string, caBundle?: string): Promise<S3Client> {
  const client = s3ClientOf([address], BUCKET, caBundle);
  await eventually(() => createBucket(address, caBundle));
  await eventually(() => client.put(FIRST_KEY, new Uint8Array(1)));
  return client;
}

/** A presigned URL. `target` is a key in the bucket, and may have a query. */
export function signedUrl(host: string, method: string, target: string): string {
  const request = { service: "s3", region: ACCESS.region, method, host, path: `/${BUCKET}/${target}`, signQuery: true };
  return `http://${host}${sign(request, CREDENTIALS).path}`;
}

async function createBucket(host: string, caBundle: string | undefined): Promise<void> {
  const { headers } = sign({ service: "s3", region: ACCESS.region, method: "PUT", host, path: `/${BUCKET}` }, CREDENTIALS);
  const tls = caBundle === undefined ? {} : { ca: Bun.file(caBundle) };
  const answer = await fetch(new URL(BUCKET, endpointOf(host, caBundle)), { method: "PUT", headers, tls });
  const text = await answer.text();
  if (answer.ok || text.includes("BucketAlreadyOwnedByYou")) return;
  throw new Error(`${host} did not create a bucket: ${answer.status} ${text.slice(0, 300)}`);
}
