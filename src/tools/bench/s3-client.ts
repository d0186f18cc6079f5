/** Any S3 service, through the client of the runtime. */
import { sign } from "aws4";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import { type Client, eventually } from "./store.ts";

export const BUCKET = "bench";
/** The credentials used for all stores. Garage accepts only keys of this form. */
export const ACCESS = { accessKey: `GK${"0".repeat(24)}`, secretKey: "1".repeat(64), region: "us-east-1" } as const;
const CREDENTIALS = { accessKeyId: ACCESS.accessKey, secretAccessKey: ACCESS.secretKey };

export const PART_BYTES: number = 16 * 2 ** 20;
export const PARTS_IN_FLIGHT = 4;

export interface S3Client extends Client {
  /** The service's `HOST:PORT`, for other S3 clients. */
  readonly address: string;
  putInParts(key: string, content: Uint8Array): Promise<unknown>;
  /** Reads an object without keeping it. Resolves with its size. */
  stream(key: string): Promise<number>;
}

/** Resolves when the service at `HOST:PORT` has created the bucket and accepted an object. */
export async function openS3(address: string): Promise<S3Client> {
  const client = new Bun.S3Client({ endpoint: `http://${address}`, ...CREDENTIALS, region: ACCESS.region, bucket: BUCKET });
  await eventually(() => createBucket(address));
  await eventually(() => client.write("first", "x"));
  return {
    address,
    put: (key, content) => client.write(key, content),
    get: (key) => client.file(key).arrayBuffer(),
    putInParts: async (key, content) => {
      const writer = client.file(key).writer({ partSize: PART_BYTES, queueSize: PARTS_IN_FLIGHT, retry: 0 });
      for (let at = 0; at < content.length; at += PART_BYTES) await writer.write(content.subarray(at, at + PART_BYTES));
      await writer.end();
    },
    stream: async (key) => {
      let sizeBytes = 0;
      for await (const piece of client.file(key).stream()) {
        sizeBytes += piece.length;
        freeBytes(piece);
      }
      return sizeBytes;
    },
  };
}

/** A presigned URL. `target` is a key in the bucket, and may have a query. */
export function signedUrl(host: string, method: string, target: string): string {
  const request = { service: "s3", region: ACCESS.region, method, host, path: `/${BUCKET}/${target}`, signQuery: true };
  return `http://${host}${sign(request, CREDENTIALS).path}`;
}

/** The runtime's client cannot create buckets. */
async function createBucket(host: string): Promise<void> {
  const { headers } = sign({ service: "s3", region: ACCESS.region, method: "PUT", host, path: `/${BUCKET}` }, CREDENTIALS);
  const answer = await fetch(`http://${host}/${BUCKET}`, { method: "PUT", headers });
  const text = await answer.text();
  if (answer.ok || text.includes("BucketAlreadyOwnedByYou")) return;
  throw new Error(`${host} did not create a bucket: ${answer.status} ${text.slice(0, 300)}`);
}
