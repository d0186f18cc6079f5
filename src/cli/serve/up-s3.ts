/** The S3 endpoint of `qdfs up`. In a secure cluster, it needs a token for the gateway and an access key for everything. */
import { tokenIn } from "../../access/token.ts";
import type { Runtime } from "../../ports.ts";
import type { S3Server } from "../../s3/serve.ts";
import type { WebhookOptions } from "../../s3/webhooks/webhook.ts";
import { drawnPair, newS3Key, newToken } from "../places/new-token.ts";
import { givenKey, REGION_DEFAULT } from "./s3-access.ts";

const ALL = { prefixes: ["/"], untilMs: 0 } as const;

/** `address`: the cluster's address, or its administrator's token if it is secure. @throws QdfsError as serveS3 */
export async function serveUpS3(
  runtime: Runtime,
  address: string,
  port: number,
  webhooks: readonly WebhookOptions[] = [],
): Promise<S3Server> {
  const { serveS3 } = await import("../../s3/serve.ts");
  const common = { host: "127.0.0.1", port, region: REGION_DEFAULT, webhooks, runtime };
  const admin = tokenIn([address]);
  if (admin === undefined) return await serveS3({ ...common, addresses: [address], key: givenKey() });
  const { connect } = await import("../../client/connect.ts");
  const client = await connect({ addresses: [address], runtime });
  try {
    // Clients can keep using their access key after the next start, because the same seed yields the same one.
    const wanted = { ...ALL, name: "s3-of-up", role: "writer" } as const;
    const { accessKey, secretKey } = await newS3Key(client, wanted, givenKey() ?? drawnPair(admin.seed));
    const { token } = await newToken(client, [address], { ...ALL, name: "gateway-of-up", role: "gateway" });
    return { ...(await serveS3({ ...common, addresses: [token] })), accessKey, secretKey };
  } finally {
    await client.close();
  }
}
