/** Runs `qdfs server` on one directory, with a bucket and an S3 client that never retries. */
import { S3 } from "@aws-sdk/client-s3";
import { builtBinary } from "../support/harness.ts";
import { launch } from "../support/qdfs-server.ts";

export const BUCKET = "objects";

export async function startServer(directory: string, flags: readonly string[] = [], binary = builtBinary()) {
  const server = await launch(directory, ["--bucket", BUCKET, ...flags], binary);
  const { supernode } = await server.ready;
  const credentials = { accessKeyId: server.accessKey, secretAccessKey: server.secretKey };
  const s3 = new S3({ endpoint: server.endpoint, region: "us-east-1", forcePathStyle: true, credentials, maxAttempts: 1 });
  const env = { HOME: `${directory}/.qdfs/home`, QDFS_SUPERNODE: supernode };
  const text = (...args: string[]): Promise<string> => new Response(Bun.spawn([builtBinary(), ...args], { env }).stdout).text();
  return { ...server, s3, text, json: async (...args: string[]) => JSON.parse(await text(...args, "--json")) };
}
