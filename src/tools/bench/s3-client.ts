/** Any S3 service, through the client of the runtime. */
import { sign } from "aws4";
import { type Client, eventually } from "./store.ts";

const BUCKET = "bench";
/** For all stores. Garage takes only keys of this form. */
export const ACCESS = { accessKey: `GK${"0".repeat(24)}`, secretKey: "1".repeat(64), region: "us-east-1" } as const;
const CREDENTIALS = { accessKeyId: ACCESS.accessKey, secretAccessKey: ACCESS.secretKey };

/** Resolves when the service at `HOST:PORT` has created the bucket and accepted an object. */
export async function openS3(address: string): Promise<Client> {
  const client = new Bun.S3Client({ endpoint: `http://${address}`, ...CREDENTIALS, region: ACCESS.region, bucket: BUCKET });
  await eventually(() => createBucket(address));
  await eventually(() => client.write("first", "x"));
  return { put: (key, content) => client.write(key, content), get: (key) => client.file(key).arrayBuffer() };
}

/** The runtime's client cannot create buckets. */
async function createBucket(host: string): Promise<void> {
  const { headers } = sign({ service: "s3", region: ACCESS.region, method: "PUT", host, path: `/${BUCKET}` }, CREDENTIALS);
  const answer = await fetch(`http://${host}/${BUCKET}`, { method: "PUT", headers });
  const text = await answer.text();
  if (answer.ok || text.includes("BucketAlreadyOwnedByYou")) return;
  throw new Error(`${host} did not create a bucket: ${answer.status} ${text.slice(0, 300)}`);
}
