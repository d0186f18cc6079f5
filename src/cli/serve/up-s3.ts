/** One attempt to provision the cluster of `qdfs server` or `qdfs up`, and to start its S3 gateway. front.ts repeats it. */

import { type Client, connect } from "../../client/connect.ts";
import { tokenIn } from "../../core/access/token.ts";
import { ROOT_ACCOUNT } from "../../core/cluster/accounts.ts";
import type { Runtime } from "../../core/ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import type { PendingKey } from "../../frontends/iam/access-keys.ts";
import { type AccessKey, isSameKey, readOpenKeys } from "../../frontends/iam/keys/open-keys.ts";
import type { S3Options, S3Server } from "../../frontends/s3/serve.ts";
import { NO_LOG } from "../../host/provisioning/provision.ts";
import { readRootKey } from "../../host/provisioning/root-key.ts";
import { type ListMember, provisionStart } from "../../host/provisioning/server-start.ts";
import type { StartLog } from "../../host/provisioning/start-record.ts";
import type { PostponeBucket, WantedBucket } from "../../host/provisioning/wanted-buckets.ts";
import { ensureGatewayAccount } from "../../host/supervisor/machines/machine-accounts.ts";
import { administratorOf } from "../administration/administrator.ts";
import { type GroupOptions, serveGateways } from "./gateway-group.ts";
import { REGION_DEFAULT } from "./s3-access.ts";

export interface UpS3Options extends Partial<Omit<S3Options, "port" | "addresses" | "runtime">> {
  readonly buckets?: readonly WantedBucket[] | undefined;
  /** The default is one gateway. */
  readonly group?: GroupOptions;
  /** Tells the operator what the start has changed about buckets, keys and policies. */
  readonly startLog?: StartLog;
  readonly member?: ListMember | undefined;
  readonly postponeBucket?: PostponeBucket;
  /** Whether S3 starts although this failure has kept a changed root key from being stored. */
  readonly postponeKey?: (error: unknown) => boolean;
  /** Learns what the cluster has before anything is provisioned, so that a failure can be explained. */
  readonly onFound?: (found: Found) => void;
  /** Called when the buckets and the root key are stored or postponed, before the gateway takes its port. */
  readonly onProvisioned?: (provisioned: Provisioned, admin: Client) => Promise<void>;
}

export interface Found {
  readonly map: ClusterMap;
  readonly rootKey: AccessKey | undefined;
}

export interface Provisioned {
  /** The gateway's token, or the address of an open cluster. */
  readonly gatewayAddress: string;
  readonly rootKey: AccessKey | undefined;
  /** Set if `rootKey` is not stored yet. */
  readonly pendingKey: PendingKey | undefined;
}

/**
 * Starts the S3 gateway. The buckets are created first, so a client that waits for the port finds them.
 * @param address the cluster's address, or its administrator's token if it is secure
 * @throws QdfsError as provisionS3 and serveS3
 */
export async function serveUpS3(runtime: Runtime, address: string, port: number, options: UpS3Options = {}): Promise<S3Server> {
  // The further gateways get the settings as JSON, so nothing else may be among them.
  const {
    buckets = [],
    key,
    startLog,
    member,
    postponeBucket,
    postponeKey,
    onFound,
    onProvisioned,
    group,
    ...settings
  } = options;
  const provisioned = await provisionS3(runtime, address, { ...options, buckets });
  const defaults = { host: "127.0.0.1", region: REGION_DEFAULT, isWholeCluster: true };
  const gateway = await serveGateways(
    { ...defaults, ...settings, port, addresses: [provisioned.gatewayAddress], pendingKey: provisioned.pendingKey, runtime },
    group,
  );
  return { ...gateway, ...provisioned.rootKey };
}

/** Stores the gateway's account, the root key, and the buckets if there are any. @throws QdfsError as provisionStart */
export async function provisionS3(runtime: Runtime, address: string, options: UpS3Options): Promise<Provisioned> {
  const { key, buckets, startLog, member, postponeBucket, postponeKey, onFound, onProvisioned } = options;
  const token = tokenIn([address]);
  const client = await connect({ addresses: [address], runtime, cacheDir: null });
  try {
    const gatewayAddress = token ? await ensureGatewayAccount(client, token, member?.name) : address;
    const storedKey = token ? await readRootKeyAt(runtime, gatewayAddress) : (await readOpenKeys(client))?.at(-1);
    onFound?.({ map: client.map, rootKey: storedKey });
    const provisionWith = (rootKey: AccessKey | undefined): Promise<AccessKey | undefined> =>
      provisionStart(administratorOf(client, [address], runtime), {
        buckets,
        // A new cluster, which has no root key yet, has nothing to serve without its buckets.
        postponeBucket: storedKey && postponeBucket,
        rootKey,
        storedKey,
        seed: token?.seed,
        member,
        log: startLog ?? NO_LOG,
      });
    let pendingKey: PendingKey | undefined;
    const inForce = await provisionWith(key).catch(async (error: unknown) => {
      // The gateways of other machines would go on accepting the previous key, and an open cluster can have several root keys.
      const canReplace = token !== undefined && member?.isAlone !== false;
      if (!canReplace || !key || !storedKey || isSameKey(key, storedKey) || !postponeKey?.(error)) throw error;
      if ((await client.accounts()).some(({ name, s3 }) => s3?.accessKey === key.accessKey && name !== ROOT_ACCOUNT)) throw error;
      await provisionWith(undefined);
      pendingKey = { previous: storedKey, next: key };
      return key;
    });
    const rootKey = inForce && { accessKey: inForce.accessKey, secretKey: inForce.secretKey };
    await onProvisioned?.({ gatewayAddress, rootKey, pendingKey }, client);
    return { gatewayAddress, rootKey, pendingKey };
  } finally {
    await client.close();
  }
}

async function readRootKeyAt(runtime: Runtime, gatewayToken: string): Promise<AccessKey | undefined> {
  const gateway = await connect({ addresses: [gatewayToken], runtime, cacheDir: null });
  return await readRootKey(gateway).finally(() => gateway.close());
}
