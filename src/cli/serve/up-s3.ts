/** The S3 endpoint of `qdfs up`. In a secure cluster, it needs a token for the gateway and an access key for everything. */

import { tokenIn } from "../../access/token.ts";
import { BucketError } from "../../buckets/bucket-error.ts";
import type { Client } from "../../client/connect.ts";
import type { Runtime } from "../../ports.ts";
import type { S3Options, S3Server } from "../../s3/serve.ts";
import { author } from "../base-command.ts";
import type { WantedBucket } from "../flags/bucket-flag.ts";
import { drawnPair, newToken } from "../locations/new-token.ts";
import { REGION_DEFAULT } from "./s3-access.ts";

const ALL = { prefixes: ["/"], untilMs: 0 } as const;

export interface UpS3Options extends Partial<Omit<S3Options, "port" | "addresses" | "runtime">> {
  readonly buckets?: readonly WantedBucket[];
}

/**
 * The buckets exist before the gateway listens, so whoever has waited for it finds them.
 * @param address the cluster's address, or its administrator's token if it is secure
 * @throws QdfsError as serveS3
 */
export async function serveUpS3(runtime: Runtime, address: string, port: number, options: UpS3Options = {}): Promise<S3Server> {
  const [{ serveS3 }, { connect }] = await Promise.all([import("../../s3/serve.ts"), import("../../client/connect.ts")]);
  const { buckets = [], key, ...rest } = options;
  const common = { host: "127.0.0.1", region: REGION_DEFAULT, ...rest, port, isWholeCluster: true, runtime };
  const admin = tokenIn([address]);
  const client = await connect({ addresses: [address], runtime });
  try {
    await makeBuckets(client, runtime, buckets);
    if (admin === undefined) return await serveS3({ ...common, addresses: [address], key });
    // Clients can keep using their access key after the next start, because the same seed yields the same one.
    const wanted = { ...ALL, name: "s3-of-up", role: "writer", policies: true } as const;
    const { S3Keys } = await import("../../buckets/s3-keys.ts");
    const { accessKey, secretKey } = await new S3Keys(client, runtime).put(wanted, key ?? drawnPair(admin.seed));
    const { token } = await newToken(client, [address], { ...ALL, name: "gateway-of-up", role: "gateway" });
    return { ...(await serveS3({ ...common, addresses: [token] })), accessKey, secretKey };
  } finally {
    await client.close();
  }
}

async function makeBuckets(client: Client, runtime: Runtime, wanted: readonly WantedBucket[]): Promise<void> {
  const { Buckets } = await import("../../buckets/buckets.ts");
  const buckets = new Buckets(client, runtime);
  for (const { name, publicRead } of wanted) {
    try {
      await buckets.create(name, author());
    } catch (error) {
      if (!(error instanceof BucketError) || error.code !== "BucketAlreadyOwnedByYou") throw error;
    }
    if (publicRead !== undefined && (await buckets.require(name)).publicRead !== publicRead)
      await buckets.setPublicRead(name, publicRead, author());
  }
}
