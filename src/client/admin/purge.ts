/** Leads all DataNodes through the steps of a purge (datanode/garbage/expiry/purge.ts), and adds up what they report. */

import { ADMINS, requireRole } from "../../core/access/table.ts";
import { retry } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { codeOf, hasCode, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { nodeOf, replicasOf } from "../../core/cluster/map/map.ts";
import { dateAtMs, doubtMs } from "../../core/cluster/time/steps.ts";
import { CLOCK_AGREEMENT_MS, RETRY_MAX_MS } from "../../core/limits.ts";
import { type PurgeReply, type PurgeRequest, PurgeStep } from "../../core/wire/generated/messages.ts";
import { NOTHING_PURGED, type PurgeCounts, type PurgeScope } from "../../core/wire/purge.ts";
import type { ReadPorts } from "../files/read.ts";
import { clocks } from "./examine.ts";

/** Keep-alive interval for a DataNode that has finished a step, so that it does not abandon the purge while others work. */
const KEEP_ALIVE_MS = 2_000;
const TRIES_MAX = 3;
/** A move changes a partition twice, so one of these passes usually finds it at rest. */
const PASSES_MAX = 4;

export interface PurgeOptions extends Partial<Omit<PurgeScope, "prefix" | "beforeMs">> {
  /** Only what was deleted, replaced or begun at least this long ago. */
  readonly olderMs?: number | undefined;
  /** Only what was deleted, replaced or begun by this time. */
  readonly untilMs?: number | undefined;
  /** Leaves the tombstones to retention. Erasing one gives a gap to every watcher that is behind, whatever it watches. */
  readonly keepsTombstones?: boolean;
  /** Awaited before anything is deleted. Only what was deleted, replaced or begun by this time will be purged. */
  readonly onCutOff?: (beforeMs: number) => Promise<void>;
  readonly onProgress?: (counts: PurgeCounts) => void;
  /** Called repeatedly while a long wipe is all that is left. With `noWait`, the purge does not wait for the wipe. */
  readonly onWiping?: () => void;
}

export interface PurgeOutcome extends PurgeCounts {
  /** Directories of buckets that were left alone, because they have versioning or --keep. */
  readonly skipped: readonly Path[];
  /** Present if too many buckets were left alone to name them all. */
  readonly hasMoreSkipped?: true;
  /** DataNodes that did not take part to the end. */
  readonly absent: readonly { readonly node: string; readonly why: string }[];
  /** DataNodes whose databases may still have the content of purged small files. */
  readonly unwiped?: PurgeOutcome["absent"];
  /** Why some tombstones wait, and why some files could not be purged. */
  readonly causes: readonly string[];
  /** Partitions that no pass found at rest. Some of their files may have been missed. */
  readonly movingPartitions: number;
}

type Pass = Omit<PurgeOutcome, "movingPartitions">;

/** Permanently deletes the selected data below `prefix`. Only ACCESS_DENIED and WRONG_STATE are thrown. */
export async function purge(ports: ReadPorts, prefix: Path, options: PurgeOptions): Promise<PurgeOutcome> {
  const { holder } = ports;
  const { olderMs = 0, trash = false, versions = false, uploads = false, versioned = [], dryRun = false } = options;
  await holder.refresh();
  requireRole("purge", ADMINS, holder.grant);
  const { slowestMs, fastestMs, passedMs, steps } = await clocks(ports);
  if (olderMs > 0 && slowestMs - passedMs - doubtMs(steps) > CLOCK_AGREEMENT_MS)
    throw new QdfsError("WRONG_STATE", "nothing can be purged by its age while the cluster time is in doubt. See `qdfs doctor`");
  const newestMs = Math.max(fastestMs, steps.setbacks.at(-1)?.toMs ?? 0);
  const beforeMs = Math.max(
    0,
    Math.min(olderMs === 0 ? newestMs : dateAtMs(steps, passedMs - olderMs), options.untilMs ?? Infinity),
  );
  await options.onCutOff?.(beforeMs);
  const scope = {
    prefix,
    beforeMs,
    trash,
    versions,
    uploads,
    versioned,
    dryRun,
    ...(options.strayFiles && { strayFiles: true }),
    ...(options.noWait && { noWait: true }),
  };
  const plan = Object.values(PurgeStep).filter((step) => !options.keepsTombstones || step !== PurgeStep.TOMBSTONES);

  // Each file is purged by its first replica. If that changes during a pass, both DataNodes may leave the file to the other.
  let moving = [...holder.map.partitions.keys()];
  let earlier = NOTHING_PURGED;
  for (let passes = 1; ; passes += 1) {
    const before = holder.map.partitions;
    const pass = await purgeOnce(ports, scope, plan, (counts, isWiping) => {
      options.onProgress?.(continued(earlier, counts));
      if (isWiping) options.onWiping?.();
    });
    const purged = { ...pass, ...continued(earlier, pass) };
    if (dryRun || pass.absent.length > 0) return { ...purged, movingPartitions: 0 };
    // Without a fresh map, it is unknown whether any partition was at rest.
    if (await holder.refreshAnew()) moving = moving.filter((at) => holder.map.partitions[at]?.number !== before[at]?.number);
    if (moving.length === 0 || passes === PASSES_MAX) return { ...purged, movingPartitions: moving.length };
    earlier = purged;
  }
}

/** What was deleted adds up over the passes. Only the latest pass says what is left. */
function continued(earlier: PurgeCounts, latest: PurgeCounts): PurgeCounts {
  const { lockedVersions, unfinishedBytes, waitingTombstones, failures } = latest;
  const sum = sumOf([earlier, latest]);
  // A file whose tombstone has waited is counted again.
  const trashFiles = Math.max(latest.trashFiles, sum.trashFiles - earlier.waitingTombstones);
  return { ...sum, trashFiles, lockedVersions, unfinishedBytes, waitingTombstones, failures };
}

async function purgeOnce(
  ports: ReadPorts,
  scope: PurgeScope,
  steps: readonly PurgeStep[],
  onProgress: (counts: PurgeCounts, isWiping: boolean) => void,
): Promise<Pass> {
  const { holder, runtime } = ports;
  const id = runtime.random.hex(16);
  const nodes = [...new Set(holder.map.partitions.flatMap(replicasOf))].sort((a, b) => a - b);
  const replies = new Map<NodeNumber, PurgeReply>();
  const absent = new Map<NodeNumber, string>();
  for (const step of steps) {
    const needsOldNames = scope.prefix !== "/" && [...replies.values()].some(({ mayHaveOldNames }) => mayHaveOldNames);
    if (step === PurgeStep.OLD_NAMES && !needsOldNames) continue;
    const request = { ...scope, id, step, absent: [...absent.keys()] };
    const working = new Set(nodes.filter((node) => !absent.has(node)));
    const { promise: allDone, resolve } = withResolver();
    const follow = async (node: NodeNumber): Promise<void> => {
      do {
        const reply = await ask(ports, node, request);
        if (typeof reply === "string") absent.set(node, reply);
        else replies.set(node, reply);
        onProgress(sumOf([...replies.values()]), step === PurgeStep.WIPE && replies.get(node)?.done === false);
        if (typeof reply === "string" || reply.done) working.delete(node);
        if (working.size === 0) resolve();
        if (absent.has(node) || (step === steps.at(-1) && !working.has(node))) return;
        if (!working.has(node)) await withTimeout(runtime.timers, KEEP_ALIVE_MS, allDone);
      } while (working.size > 0);
    };
    await Promise.all([...working].map(follow));
  }
  const all = [...replies.values()];
  const unwiped = [...replies].flatMap(([node, { unwiped: why }]) => (why ? [{ node: nodeName(node), why }] : []));
  return {
    ...sumOf(all),
    skipped: [...new Set(all.flatMap(({ skipped }) => skipped))].sort(),
    ...(all.some(({ hasMoreSkipped }) => hasMoreSkipped) && { hasMoreSkipped: true }),
    absent: [...absent].map(([node, why]) => ({ node: nodeName(node), why })),
    ...(unwiped.length > 0 && { unwiped }),
    causes: [...new Set(all.flatMap(({ causes }) => causes))],
  };
}

function withResolver(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}

/** Sends one purge request to a DataNode. Returns the reply, or a string that says why there is none. */
async function ask({ holder, runtime }: ReadPorts, node: NodeNumber, request: PurgeRequest): Promise<PurgeReply | string> {
  // The BEGIN step is not retried, because all other DataNodes would have to wait for one that is down.
  const limit = request.step === PurgeStep.BEGIN ? 1 : TRIES_MAX;
  try {
    return await retry({ limit, on: hasCode("CLUSTER_UNREACHABLE"), between: () => sleep(runtime.timers, RETRY_MAX_MS) }, () =>
      holder.server(nodeOf(holder.map, node).grpc).purge(request),
    );
  } catch (error) {
    const code = codeOf(error);
    if (code === undefined || code === "ACCESS_DENIED") throw error;
    return messageOf(error);
  }
}

function sumOf(replies: readonly PurgeCounts[]): PurgeCounts {
  const sum = (name: keyof PurgeCounts): number => replies.reduce((total, reply) => total + reply[name], 0);
  return {
    trashFiles: sum("trashFiles"),
    trashBytes: sum("trashBytes"),
    oldVersions: sum("oldVersions"),
    oldVersionBytes: sum("oldVersionBytes"),
    movedBytes: sum("movedBytes"),
    abortedUploads: sum("abortedUploads"),
    lockedVersions: sum("lockedVersions"),
    freedBytes: sum("freedBytes"),
    unfinishedBytes: sum("unfinishedBytes"),
    waitingTombstones: sum("waitingTombstones"),
    failures: sum("failures"),
  };
}
