/** Makes an open cluster refuse callers without a token. All its servers must be on loopback, and each step can be repeated. */

import { HttpControlDialer } from "../../adapters/transport/http/control.ts";
import { type Client, connect } from "../../client/connect.ts";
import { deadline, retry } from "../../core/base/concurrency/retry.ts";
import { codeOf, ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { CLUSTER_START_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { type ClusterMap, LeaveStep, SecurityMode } from "../../core/wire/generated/messages.ts";

const POLL_MS = 100;

export interface Patience {
  readonly runtime: Runtime;
  readonly isStopped: () => boolean;
}

export interface Closing extends Patience {
  /** HOST:PORT of the SuperNode and then of the DataNodes, which have all started with keys. */
  readonly addresses: readonly string[];
  /** Copies the S3 keys and users of the open cluster. Only `anonymous` can read those keys. */
  readonly carryOver: (admin: Client, anonymous: Client) => Promise<void>;
}

/** Resolves when every server refuses callers without a token. @throws QdfsError WRONG_STATE: another DataNode has no keys */
export async function closeCluster(admin: Client, closing: Closing): Promise<void> {
  const { addresses, carryOver, runtime } = closing;
  if (admin.map.security?.mode !== SecurityMode.SECURE) {
    // Without partitions, as when the first start was interrupted, nothing is stored, and nothing can be read.
    if (admin.map.partitions.length > 0)
      await patiently(closing, async () => {
        const anonymous = await connect({ addresses: addresses.slice(0, 1), runtime, cacheDir: null });
        await carryOver(admin, anonymous).finally(() => anonymous.close());
      });
    // This is refused until each DataNode has sent a heartbeat with its new keys.
    await patiently(closing, () => admin.setSecurity(SecurityMode.SECURE), "WRONG_STATE");
  }
  for (const address of addresses) await patiently(closing, () => requireSecure(runtime, address));
}

/** A server starts with its stored map, so it must have the secure one before it listens on the network. */
async function requireSecure(runtime: Runtime, address: string): Promise<void> {
  const connection = new HttpControlDialer(runtime).connect(address);
  try {
    await connection.getMap();
  } catch (error) {
    if (codeOf(error) === "ACCESS_DENIED") return;
    throw error;
  } finally {
    connection.close();
  }
  throw new QdfsError("CLUSTER_WAITING", `the server at ${address} still accepts callers without a token`);
}

/** Repeats the work after a temporary failure, or one with the code `alsoOn`, for as long as a cluster may take to start. */
export function patiently({ runtime, isStopped }: Patience, work: () => Promise<void>, alsoOn?: string): Promise<void> {
  const on = (error: unknown): boolean =>
    !isStopped() && error instanceof QdfsError && (error.retry !== "never" || error.code === alsoOn);
  return retry({ limit: deadline(runtime.clock, CLUSTER_START_MS), on, between: () => Bun.sleep(POLL_MS) }, work);
}

/**
 * Admits DataNodes that wait because their address has changed since the machine was restarted (P35). They must have run on this
 * machine, and with only its SuperNodes: the lock on a DataNode's directory then shows that its old process has ended.
 */
export async function vouchFor(client: Client, nodes: ClusterMap["nodes"]): Promise<void> {
  for (const { number } of nodes)
    await client.leave({ node: number, step: LeaveStep.VOUCH, dryRun: false, acceptLoss: false }).catch(ignoreFailure);
}
