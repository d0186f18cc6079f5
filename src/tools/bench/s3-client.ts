/** Any S3 service, through the client of `qdfs bench --s3 --unsigned-payload`. */
import { sign } from "aws4";
import { realRuntime } from "../../adapters/runtime/runtime.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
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

export interface S3Client extends Required<Client> {
  /** The `HOST:PORT` of the first endpoint, for other S3 clients. */
  readonly address: string;
  putInParts(key: string, content: Uint8Array, partBytes: number): Promise<void>;
  remove(key: string): Promise<unknown>;
  /** Resolves with the number of keys in one page of a listing, and with the token for the next page. */
  listPage(query: Readonly<Record<string, string>>): Promise<{ readonly count: number; readonly next: string | undefined }>;
}

/** The requests go to the addresses in turn. With `caBundle`, they use HTTPS, and trust the certificates in that file. */
export function s3ClientOf(addresses: readonly string[], bucket: string = BUCKET, caBundle?: string): S3Client {
  const endpoints = addresses.map((address) => endpointOf(address, caBundle));
  const runtime = realRuntime("quiet");
  const service = new RemoteService({ ...ACCESS, endpoints, caBundle, bucket, prefix: PREFIX, runtime, timeoutMs: REQUEST_MS });
  const target = new S3Target(service, { unsignedPayload: true });
  return {
    address: addresses[0] ?? "",
    releasesContents: target.releasesContents,
    put: (key, content) => target.put(PREFIX + key, content),
    putInParts: (key, content, partBytes) => putInParts(service, PREFIX + key, content, partBytes),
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

async function putInParts(service: RemoteService, key: string, content: Uint8Array, partBytes: number): Promise<void> {
  const send = async (request: Omit<S3Request, "key">): Promise<S3Response> => {
    const response = await service.send(0, { ...request, key, unsignedPayload: true });
    // The completion of an upload can fail after its status has been sent.
    if (response.status !== 200 || response.body.includes("<Error")) throw failureOfResponse(response, key);
    return response;
  };
  const created = await send({ method: "POST", query: { uploads: "" } });
  const uploadId = /<UploadId>([^<]+)/.exec(created.body.toString())?.[1] ?? "";
  const parts = Array<string>(Math.ceil(content.length / partBytes));
  await forEachConcurrently(parts.keys(), PARTS_IN_FLIGHT, async (index) => {
    const [partNumber, body] = [String(index + 1), content.subarray(index * partBytes, (index + 1) * partBytes)];
    const { headers } = await send({ method: "PUT", query: { partNumber, uploadId }, body });
    parts[index] = `<Part><PartNumber>${partNumber}</PartNumber><ETag>${headers.etag}</ETag></Part>`;
  });
  const body = Buffer.from(`<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);
  await send({ method: "POST", query: { uploadId }, body });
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
