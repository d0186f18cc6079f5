/**
 * `qdfs storage set auto`: gives a running store the quorum, the code and the SuperNodes of a new one. Each of its two steps is a
 * single change of the map, which the cluster then carries out by itself. A second run takes the step that is missing.
 */
import type { Client } from "../../client/client.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatMany, formatSize } from "../../core/base/units.ts";
import { whyCodeDoesNotFit } from "../../core/cluster/capacity/domains.ts";
import {
  automaticWish,
  failuresOf,
  findIndispensable,
  type ProtectionWish,
  planProtection,
} from "../../core/cluster/capacity/protection.ts";
import { formatNoSpare } from "../../core/cluster/capacity/protection-advice.ts";
import { estimateLayout, purgingByMoves } from "../../core/cluster/capacity/room.ts";
import { purgingWarning, requireRoomForLayout } from "../../core/cluster/capacity/room-verdict.ts";
import { schemeOf, withStorage } from "../../core/cluster/capacity/storage-plan.ts";
import type { ObservedMap } from "../../core/cluster/health/health.ts";
import { placeable } from "../../core/cluster/map/standing.ts";
import { mayFail, superNodesOf } from "../../core/cluster/map/supernodes.ts";
import { withStanding } from "../../core/cluster/membership/leave.ts";
import { currentQuorum } from "../../core/cluster/quorum/quorum-in-force.ts";
import { isOwnersQuorum } from "../../core/cluster/quorum/quorum-source.ts";
import { formatQuorum, formatQuorumSpec, numbersOf, type QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { isListed } from "../../core/doctor/launch.ts";
import { stepToSuperNodes } from "../../core/doctor/protection.ts";
import { type BestProtection, bestProtection } from "../../core/views/best-protection.ts";
import { formatStoragePlan } from "../../core/views/storage.ts";
import {
  type ClusterMap,
  type SetStorageReply,
  type SetStorageRequest,
  Standing,
  type StatusReply,
} from "../../core/wire/generated/messages.ts";
import type { Output } from "../output/output.ts";
import { newestMap } from "./newest-map.ts";
import { checkRoomForStorage } from "./room-check.ts";
import { setStorage, withDirectShards } from "./storage.ts";

export interface AutomaticLayout extends BestProtection {
  readonly map: ObservedMap;
  readonly storage: SetStorageRequest;
  /** Its `risk` says why the change needs --accept-risk. */
  readonly reply: SetStorageReply;
  /** What the owner should know before the change. */
  readonly lines: readonly string[];
  /** The same for programs. */
  readonly fields: object;
}

export interface LayoutWish {
  /** The DataNodes that are about to leave. */
  readonly without: (map: ClusterMap) => readonly NodeNumber[];
  /** Adds the flags of the command to a code. */
  readonly requestFor: (code: BestProtection["code"]) => SetStorageRequest;
}

/** Changes nothing. @throws QdfsError STORAGE_FULL: the result would not fit; or like bestProtection and Client.setStorage */
export async function planAutomaticLayout(client: Client, output: Output, wish: LayoutWish): Promise<AutomaticLayout> {
  const status = await client.status({ eventual: true });
  const map: ObservedMap = { ...(await client.examine(0, 1)).map, ...(await newestMap(client, status)) };
  const leaving = wish.without(map);
  const staying = { ...map, nodes: leaving.reduce((next, number) => withStanding(next, number, Standing.DRAINING), map).nodes };
  // Parity that is the default for all disks is not the owner's choice, so it may fall when some of them leave.
  const best = chooseFor(staying, status, automaticWish(map));
  const storage = await withDirectShards(client, wish.requestFor(best.code));
  const withQuorum = { ...map, policy: { ...map.policy, ...best.quorum } };
  const target = withStorage(withQuorum, storage);

  // The leader would judge the code by the quorum in force, so it is only asked about a code that fits that one, too.
  const asked = fitsNow(map, storage) ? storage : { k: map.storage?.k ?? 0, m: map.storage?.m ?? 0, acceptRisk: true };
  const answer = await client.setStorage({ ...asked, dryRun: true });
  const estimate = estimateLayout(map, target, status, answer);
  requireRoomForLayout(estimate.shortages);
  await checkRoomForStorage(client, output, asked);
  const purging = best.quorum.n > map.policy.n ? purgingWarning(purgingByMoves(map, withQuorum, status.nodes)) : undefined;
  if (purging !== undefined) output.warning(purging.words, purging.details);

  const failures = { from: failuresOf(map.policy, map.storage), to: failuresOf(best.quorum, best.code) };
  // The loss of a machine comes before that of a further disk.
  const isIntended = leaving.length > 0 || findIndispensable(placeable(map), map.policy) !== undefined;
  const isWeaker = failures.to < failures.from && !isIntended;
  const risk = isWeaker ? `fewer disks could fail than now${best.obstacle ? `, because ${best.obstacle}` : ""}` : "";
  const reply = { ...answer, after: schemeOf(target), risk };
  const { usedBytes, neededBytes } = estimate;
  const lines = [
    ...formatStoragePlan(reply, best.quorum.n),
    ...[formatNoSpare(target) ?? []].flat(),
    formatQuorumChange(staying, best.quorum),
    `everything can then be read without any ${formatMany(failures.to, "disk")}${failures.to === failures.from ? ", as it can now" : ` instead of ${failures.from}`}`,
    `all disks together then hold about ${formatSize(neededBytes)} instead of ${formatSize(usedBytes)}, once the old copies are dropped`,
    ...formatSuperNodes(staying, best),
  ];
  const quorum = { from: numbersOf(map.policy), to: numbersOf(best.quorum), isChosen: isOwnersQuorum(map) };
  const superNodes = { from: superNodesOf(map).length, to: wantedSuperNodes(staying, best) };
  return { ...best, map, storage, reply, lines, fields: { quorum, failures, superNodes, usedBytes, neededBytes } };
}

/** @throws QdfsError WRONG_STATE: a risk is not accepted; or like Client.setStorage and Client.setQuorum */
export async function applyAutomaticLayout(client: Client, layout: AutomaticLayout): Promise<void> {
  const { map, quorum, storage, superNodes, reply } = layout;
  if (reply.risk !== "" && !storage.acceptRisk)
    throw new QdfsError("WRONG_STATE", `${reply.risk}. Use --accept-risk to continue`);
  const steps = [
    // Until the second step, the code may have more parity than the quorum can use.
    () => setStorage(client, { ...storage, acceptRisk: true }, () => {}),
    () => client.setQuorum({ ...quorum, automatic: !isOwnersQuorum(map), supernodes: superNodes, dryRun: false }),
  ];
  // A higher W may rule out the old code, and a lower one may be needed for the new code.
  for (const step of fitsNow(map, storage) ? steps : steps.toReversed()) await step();
}

/** @throws QdfsError CLUSTER_WAITING: the owner's quorum needs more DataNodes; or like bestProtection */
function chooseFor(map: ObservedMap, status: StatusReply, wish: ProtectionWish): BestProtection {
  const [count, needed] = [placeable(map).length, wish.quorum?.n ?? 1];
  if (count >= needed) return bestProtection(map, status, wish);
  const why = `the quorum ${formatQuorum(map.policy)} needs ${formatMany(needed, "DataNode")}, and only ${count} would stay`;
  throw new QdfsError("CLUSTER_WAITING", `${why}. Nothing was changed`, { hint: "first lower it with `qdfs quorum set`" });
}

function fitsNow(map: ClusterMap, code: SetStorageRequest): boolean {
  return code.k === 0 || whyCodeDoesNotFit(map, code) === undefined;
}

function formatQuorumChange(map: ObservedMap, quorum: QuorumSpec): string {
  const [from, to] = [formatQuorum(currentQuorum(map)), formatQuorum(quorum)];
  if (!isOwnersQuorum(map)) return from === to ? `the quorum stays ${from}` : `the quorum changes from ${from} to ${to}`;
  const usual = planProtection(placeable(map), { failures: automaticWish(map).failures }).quorum;
  const command = shellCommand`qdfs quorum set ${formatQuorumSpec(usual)}`;
  const advice =
    usual.n - usual.r > quorum.n - quorum.r ? `. If each DataNode has its own disk, more may fail after: ${command}` : "";
  return `the quorum stays ${formatQuorum(map.policy)}, because it was chosen${advice}`;
}

/** A store with three copies has the number that its owner has started, and the doctor says whether more would help. */
function wantedSuperNodes(map: ObservedMap, { quorum, superNodes }: BestProtection): number {
  return Math.max(superNodesOf(map).length, quorum.n > 3 ? superNodes : 0);
}

function formatSuperNodes(map: ObservedMap, best: BestProtection): readonly string[] {
  const [count, wanted] = [superNodesOf(map).length, wantedSuperNodes(map, best)];
  if (count === wanted) return [];
  const [forListings, forRepairs] = [Math.min(best.failures, count - 1), mayFail(map, () => true)];
  const how = isListed(map) ? "`qdfs server` adds them within a minute or two if it can. Otherwise" : "to add them";
  return [
    `that needs ${wanted} SuperNodes. With ${count}, listings survive the loss of ${formatMany(forListings, "disk")}, and repairs of ${forRepairs}`,
    `${how}, run: ${stepToSuperNodes(map, wanted)}`,
  ];
}
