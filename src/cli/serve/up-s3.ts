/** The S3 endpoint of `qdfs up`. In a secure cluster, it needs a token for the gateway and an access key for everything. */

import { tokenIn } from "../../access/token.ts";
import { QdfsError } from "../../base/errors.ts";
import { backoff, deadline, retry } from "../../base/retry.ts";
import { andList } from "../../base/text.ts";
import { BucketError } from "../../buckets/bucket-error.ts";
import { type AccessKey, OPEN_KEYS_ENDED, readOpenKeys } from "../../buckets/open-keys.ts";
import type { Caller } from "../../buckets/policy/decide.ts";
import type { Client } from "../../client/connect.ts";
import { ROOT_ACCOUNT } from "../../cluster/accounts.ts";
import { author } from "../../local/author.ts";
import type { Runtime } from "../../ports.ts";
import type { S3Options, S3Server } from "../../s3/serve.ts";
import type { WantedBucket } from "../flags/bucket-flag.ts";
import { drawnPair, newToken } from "../locations/new-token.ts";
import type { GroupOptions } from "./gateway-group.ts";
import { REGION_DEFAULT } from "./s3-access.ts";

const ALL = { prefixes: ["/"], untilMs: 0 } as const;
const LISTING_WAIT_MS = 30_000;

export interface UpS3Options extends Partial<Omit<S3Options, "port" | "addresses" | "runtime">> {
  readonly buckets?: readonly WantedBucket[];
  /** The default is one gateway. */
  readonly group?: GroupOptions;
  /** Tells the operator what the start has changed about keys and policies. */
  readonly notice?: (text: string) => void;
}

/**
 * Starts the S3 gateway. The buckets are created first, so a client that waits for the port finds them. @param address the
 * cluster's address, or its administrator's token if it is secure @throws QdfsError as serveS3
 */
export async function serveUpS3(runtime: Runtime, address: string, port: number, options: UpS3Options = {}): Promise<S3Server> {
  const [{ serveGateways }, { connect }] = await Promise.all([import("./gateway-group.ts"), import("../../client/connect.ts")]);
  const { buckets = [], key, group, notice = () => {}, ...rest } = options;
  const common = { host: "127.0.0.1", region: REGION_DEFAULT, ...rest, port, isWholeCluster: true, runtime };
  const admin = tokenIn([address]);
  const client = await connect({ addresses: [address], runtime });
  try {
    if (admin === undefined) {
      await makeBuckets(client, runtime, buckets);
      if (key !== undefined && rest.keyUse === "replacing") await inheritOpenPolicies(client, runtime, key, notice);
      return await serveGateways({ ...common, addresses: [address], key }, group);
    }
    const { token, accessKey, secretKey } = await prepareAccounts(client, runtime, address, key ?? drawnPair(admin.seed), notice);
    await makeBuckets(client, runtime, buckets);
    return { ...(await serveGateways({ ...common, addresses: [token] }, group)), accessKey, secretKey };
  } finally {
    await client.close();
  }
}

type Notice = NonNullable<UpS3Options["notice"]>;

/** Stores the access key as `serveUpS3` does, for work that needs it before the gateway starts. */
export async function storeUpKey(client: Client, runtime: Runtime, address: string, options: UpS3Options): Promise<void> {
  const { key, keyUse, notice = () => {} } = options;
  const admin = tokenIn([address]);
  if (admin !== undefined) return void (await prepareAccounts(client, runtime, address, key ?? drawnPair(admin.seed), notice));
  if (key !== undefined && keyUse === "replacing") await inheritOpenPolicies(client, runtime, key, notice);
  await (await import("../../s3/gateway/open-keys.ts")).openKeys(client, runtime, key, keyUse);
}

/**
 * Makes the accounts of a secure cluster for the gateway, the access key and the users. If `key` is derived from the
 * administrator's seed, it is the same after the next start.
 */
async function prepareAccounts(client: Client, runtime: Runtime, address: string, key: AccessKey, notice: Notice) {
  const { token } = await newToken(client, [address], { ...ALL, name: "gateway-of-up", role: "gateway" });
  const { accessKey, secretKey } = await putAccount(client, runtime, token, key, notice);
  await (await import("./up-users.ts")).prepareUsers(client, runtime, notice);
  return { token, accessKey, secretKey };
}

/** Transfers bucket policies to the new key before it revokes the old ones, so that a start which fails can be repeated. */
async function inheritOpenPolicies(client: Client, runtime: Runtime, { accessKey }: AccessKey, notice: Notice): Promise<void> {
  const former = ((await readOpenKeys(client)) ?? []).filter((key) => !key.isAdded && key.accessKey !== accessKey);
  if (former.length === 0) return;
  const { handOverPolicies } = await import("../../buckets/policy/authors.ts");
  const isFormer = (author: Caller) => former.some((key) => key.accessKey === author.name);
  noteInherited(await handOverPolicies(client, runtime, isFormer, { name: accessKey, accessKey }), notice);
}

/** Stores the access key of a secure cluster. It takes over the policies of the key that it replaces. */
export async function putAccount(client: Client, runtime: Runtime, gatewayToken: string, key: AccessKey, notice: Notice) {
  const [{ S3Keys }, { formatLapsed, handOverPolicies, lapsedPolicies }, { isAuthor }, { connect }] = await Promise.all([
    import("../../buckets/s3-keys.ts"),
    import("../../buckets/policy/authors.ts"),
    import("../../buckets/policy/policies.ts"),
    import("../../client/connect.ts"),
  ]);
  const keys = new S3Keys(client, runtime);
  const former = (await keys.list()).find(({ name }) => name === ROOT_ACCOUNT);
  if (former?.policies && former.accessKey !== key.accessKey) {
    const gateway = await connect({ addresses: [gatewayToken], runtime });
    const asAccount = gateway.onBehalfOf(ROOT_ACCOUNT);
    try {
      const isFormer = (author: Caller) => isAuthor(author, former, true);
      noteInherited(
        await handOverPolicies(asAccount, runtime, isFormer, { name: ROOT_ACCOUNT, accessKey: key.accessKey }),
        notice,
      );
    } finally {
      await Promise.all([asAccount.close(), gateway.close()]);
    }
  }
  // With `signatureV2`, gateways know the secret. They need it for the encrypted bodies of `mc admin`.
  const stored = await keys.put({ ...ALL, name: ROOT_ACCOUNT, role: "writer", policies: true, signatureV2: true }, key);
  // If a cluster has files at its first secure start, it has been running without authentication.
  if (former === undefined && (await client.names("/", { limit: 1 })).entries.length > 0) {
    notice(OPEN_KEYS_ENDED);
    for (const lapsed of (await lapsedPolicies(client, runtime)) ?? []) notice(formatLapsed(lapsed));
  }
  return stored;
}

function noteInherited(buckets: readonly string[], notice: Notice): void {
  if (buckets.length > 0) notice(`the new access key takes over the bucket policies of ${andList(buckets)}; they stay in force`);
}

/** A new bucket needs a complete listing, which a cluster may lack just after its start. @throws QdfsError CLUSTER_WAITING */
export async function makeBuckets(client: Client, runtime: Runtime, wanted: readonly WantedBucket[]): Promise<void> {
  const { Buckets } = await import("../../buckets/buckets.ts");
  const buckets = new Buckets(client, runtime);
  for (const { name, publicRead } of wanted) {
    const exhausted = () => new QdfsError("CLUSTER_WAITING", `the bucket ${name} cannot be created until all DataNodes respond`);
    const limit = deadline(runtime.clock, LISTING_WAIT_MS);
    try {
      await retry({ limit, on: isUnavailable, between: backoff(runtime, 50, 1_000), exhausted }, () =>
        buckets.create(name, author()),
      );
    } catch (error) {
      if (!(error instanceof BucketError) || error.code !== "BucketAlreadyOwnedByYou") throw error;
    }
    if (publicRead !== undefined && (await buckets.require(name)).publicRead !== publicRead)
      await buckets.setPublicRead(name, publicRead, author());
  }
}

function isUnavailable(error: unknown): boolean {
  return error instanceof BucketError && error.code === "ServiceUnavailable";
}
