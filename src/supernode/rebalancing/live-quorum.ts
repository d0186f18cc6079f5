/**
 * Changes the quorum of a running cluster. Only the policy in the map is stored: the quorum that every partition is to
 * have. The rebalancer moves each partition there through a joint configuration (P10, P16), whichever servers fail
 * meanwhile. After a restart, the SuperNode finds in the map what is left to do. A second change replaces the first one:
 * partitions that are joint are taken back or completed, and then go on to the new quorum.
 *
 * An operator's choice stays until the next one. If a change cannot begin yet because a replica is down, it waits, and
 * the status says why. The cluster's own changes are taken back if a replica that they need fails, or if nothing has
 * moved for QUORUM_CHANGE_TIMEOUT_MS.
 */

import { sleep } from "../../core/base/concurrency/sleep.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { requireCodeFits } from "../../core/cluster/capacity/storage-plan.ts";
import { mustCopy } from "../../core/cluster/map/must-copy.ts";
import { mustVerify } from "../../core/cluster/map/must-verify.ts";
import { joiningIn, movesOf, withChangesEnded } from "../../core/cluster/map/rebalance-plan.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { placeable } from "../../core/cluster/map/standing.ts";
import { SUPERNODES_MAX } from "../../core/cluster/map/supernodes.ts";
import type { QuorumSize } from "../../core/cluster/quorum/adaptive-quorum.ts";
import { isInForce } from "../../core/cluster/quorum/quorum-in-force.ts";
import { ADAPTIVE, checkedQuorum, formatQuorum, type QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { REBALANCE_LOOK_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { CatalogueTotals, QuorumChangeEnd, QuorumChanger } from "../../core/supernode-ports.ts";
import type { Rebalance, SetQuorumReply, SetQuorumRequest } from "../../core/wire/generated/messages.ts";
import { type ClusterMap, NodeState, type Policy, QuorumSource } from "../../core/wire/generated/messages.ts";
import type { MapInForce } from "../membership/map-in-force.ts";
import { typicalMs } from "./rebalance-rates.ts";

/** An automatic quorum change is rolled back if it makes no progress for this long. */
const QUORUM_CHANGE_TIMEOUT_MS = 30_000;

export interface LiveQuorumParts {
  readonly runtime: Runtime;
  readonly maps: MapInForce;
  /** Totals by partition. */
  readonly totals: () => ReadonlyMap<number, CatalogueTotals>;
  readonly partitionBytes: () => number;
  /** The progress of the rebalancer. */
  readonly progress: () => Rebalance | null;
}

export class LiveQuorum implements QuorumChanger {
  readonly #parts: LiveQuorumParts;
  #stopped = false;

  constructor(parts: LiveQuorumParts) {
    this.#parts = parts;
  }

  stop(): void {
    this.#stopped = true;
  }

  /**
   * Sets the quorum that an operator has chosen; durable when it resolves. With `dryRun`, only reports the consequences.
   * @throws QdfsError BAD_QUORUM: R + W is too small; CLUSTER_WAITING: there are fewer DataNodes than n; STORAGE_FULL
   */
  async set(request: SetQuorumRequest): Promise<SetQuorumReply> {
    const { maps, totals, partitionBytes } = this.#parts;
    const asked = checkedQuorum({ n: request.n, w: request.w, r: request.r, name: request.name || "custom" });
    const supernodes = Math.min(request.supernodes ?? 0, SUPERNODES_MAX);
    const { reply } = await maps.change((map) => {
      requireNodes(map, asked.n);
      const before = map.policy;
      const goesOn = asked.name === ADAPTIVE && before.name === ADAPTIVE && asked.n === before.n;
      const source = request.automatic ? QuorumSource.AUTOMATIC : QuorumSource.OWNER;
      const marked = { ...map, policy: { ...before, source, ...(supernodes > 0 && { supernodes }) } };
      const next = withQuorum(marked, goesOn ? { ...asked, w: before.w, r: before.r } : asked);
      requireCodeFits(map, [next], `with ${formatQuorum(asked)}`);
      const reply = { before, after: next.policy, ...planOf(next, totals(), partitionBytes()) };
      return { map: request.dryRun ? map : next, reply };
    });
    return reply;
  }

  /** Carries out a change that the cluster itself has decided on. If it fails, the previous quorum is restored. */
  async change(to: QuorumSize): Promise<QuorumChangeEnd> {
    try {
      return await this.#carryOut(to);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return { kind: "failed", why: messageOf(error) };
    }
  }

  /** @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE, SHUTTING_DOWN: the policy is as it was, or is still the new one */
  async #carryOut({ w, r }: QuorumSize): Promise<QuorumChangeEnd> {
    const { maps, runtime } = this.#parts;
    const { before, to } = await maps.change((map) => {
      const before = quorumBefore(map);
      const to = { ...before, w, r };
      return { map: withQuorum(map, to), before, to };
    });
    let step = "";
    let movedMs = runtime.clock.monotonicMs();
    while (!isInForce(maps.map)) {
      await sleep(runtime.timers, REBALANCE_LOOK_MS);
      if (this.#stopped) return { kind: "failed", why: "the SuperNode is stopping" };
      if (!isSame(to, maps.map.policy)) return { kind: "failed", why: "another quorum was requested meanwhile" };
      const now = stepOf(this.#parts.progress());
      if (now !== step) movedMs = runtime.clock.monotonicMs();
      step = now;
      const stands = runtime.clock.monotonicMs() - movedMs >= QUORUM_CHANGE_TIMEOUT_MS;
      const servable = isServable(maps.map, to);
      // If the previous quorum cannot be served either, going back does not help. Continue as soon as possible.
      if ((servable && !stands) || !isServable(maps.map, before)) continue;
      const why = servable ? "it made no progress" : "too few replicas are up for it";
      await maps.change((map) => ({ map: isSame(to, map.policy) ? withQuorum(map, before) : map }));
      return { kind: "failed", why: `${why}; going back to ${formatQuorum(before)}` };
    }
    return { kind: "done" };
  }
}

/** The map with this quorum as the target for every partition. Partitions that are not assigned yet will begin with it. */
function withQuorum(map: ClusterMap, { n, w, r, name }: QuorumSpec): ClusterMap {
  return { ...map, policy: { ...map.policy, n, w, r, name } };
}

function isSame(a: QuorumSpec, b: QuorumSpec): boolean {
  return a.n === b.n && a.w === b.w && a.r === b.r && a.name === b.name;
}

/**
 * The quorum before a change: the policy's, or, while a change is in progress, the one that differs from it in some partitions.
 */
function quorumBefore({ policy, partitions }: ClusterMap): QuorumSpec {
  const { n, w, r, name } = policy;
  const sets = partitions.flatMap((configuration) => configuration.sets).filter(({ nodes }) => nodes.length === n);
  const other = sets.find((set) => set.w !== w || set.r !== r);
  return other === undefined ? { n, w, r, name } : { n, w: other.w, r: other.r, name };
}

/** @throws QdfsError CLUSTER_WAITING, with the numbers. Before partitions are assigned, the cluster waits for n nodes anyway. */
function requireNodes(map: ClusterMap, n: number): void {
  const nodes = placeable(map).length;
  if (map.partitions.length === 0 || nodes >= n) return;
  const more = n - nodes;
  throw new QdfsError(
    "CLUSTER_WAITING",
    `n = ${n} replicas need ${n} DataNodes, and the cluster has ${nodes}: ${more} more must join first; nothing was changed`,
    { need: n, got: nodes },
  );
}

/** What has to change to give every partition the policy's quorum, on the replicas that placement wants. */
export function planOf(
  map: ClusterMap,
  totals: ReadonlyMap<number, CatalogueTotals>,
  partitionBytes: number,
): Omit<SetQuorumReply, "before" | "after"> {
  let [partitions, placements, files, verified] = [0, 0, 0, 0];
  const targets = new Map(movesOf(withChangesEnded(map)).map(({ partition, to }) => [partition, to]));
  for (const [partition, { sets }] of map.partitions.entries()) {
    // A partition that is changing now still has to get from its old set to the target.
    const [from, to] = [sets[0], targets.get(partition) ?? sets[1]];
    if (from === undefined || to === undefined) continue;
    partitions += 1;
    const change = { number: 0, sets: [from, to] };
    const verifies = mustVerify(map, change);
    placements += joiningIn(change).length;
    if (verifies) verified += 1;
    if (verifies || mustCopy(from, to)) files += totals.get(partition)?.files ?? 0;
  }
  const sizeBytes = Math.round(placements * partitionBytes);
  // The copies of a partition are on different disks, so reading them all takes about as long as reading one.
  const aboutMs = typicalMs({ partitions, files, sizeBytes: sizeBytes + verified * partitionBytes });
  return { partitions, placements, files, sizeBytes, aboutMs };
}

/** A fingerprint of the rebalancer's progress: the string changes whenever something has moved. */
function stepOf(progress: Rebalance | null): string {
  if (progress === null) return "";
  const { moving, waiting, moved, files, chunks } = progress;
  return [moving, waiting, moved, files, chunks].join();
}

/** True if enough nodes are up in every replica set for this quorum. */
function isServable(map: ClusterMap, { w, r }: Pick<Policy, "w" | "r">): boolean {
  const away = new Set(map.nodes.filter(({ state }) => state === NodeState.DOWN).map(({ number }) => number));
  return distinctSets(map).every(({ nodes }) => nodes.filter((node) => !away.has(node)).length >= Math.max(w, r));
}
