/**
 * Which read and write quorum suits a load: the pure decision behind `--quorum adaptive`. The controller in
 * supernode/rebalancing/quorum-controller.ts decides when a change begins.
 *
 * **Candidates.** All W and R with R + W = N + 1 (a larger sum costs more and gains nothing), and the majorities.
 * * An acknowledged put always has at least ADAPTIVE_COPIES_MIN copies. Only an operator may choose less durability
 *   (`write-optimized`).
 * * Neither W nor R may exceed the number of replicas that are up, in the replica set that has the fewest.
 * * W = N or R = N is entered only after every replica was up for ADAPTIVE_CALM_MS. There, one absent replica stops all
 *   writes or all reads. The cluster also cannot leave this setting, because N - min(R, W) + 1 replicas of the old
 *   configuration, here all of them, must adopt the joint one (P16).
 *
 * **Cost of an operation.** The time that it waits for replicas, from the times that DataNodes measure of each other,
 * plus a little for each request of a read. Answer times vary, so the k-th of n answers comes earlier or later than its
 * mean: by H(n) - H(n-k) - 1 standard deviations for exponential times, where H is the harmonic number, and by about as
 * much for others.
 * * A read asks the R fastest replicas and waits until the last of them has looked the file up.
 * * A write first travels to the coordinator. The coordinator has its promises by itself if R = 1, and gets them with the
 *   accepts if R = 2 (P24). Otherwise it waits for R - 1 look-ups first. Then the accepts go to all N replicas, and the
 *   W-th answer counts. If R = 2, the coordinator's own accept begins only after another replica's (P24).
 *
 * The measurements of clients are not known here. A client is assumed to be as far from the DataNodes as they are from
 * each other.
 */
import type { NodeNumber } from "../../base/ids.ts";

import type { PeerTimes } from "../../wire/generated/messages.ts";
import { majority } from "./quorum-spec.ts";

/** Time between two moves or attempts. A move settles and copies every file, so it needs time to pay off. */
export const ADAPTIVE_DWELL_MS = 60_000;
/** A setting that needs every replica may be entered after all of them were up for this long. */
export const ADAPTIVE_CALM_MS = 300_000;

/** Copies that every acknowledged put has, whatever the load (or N, if that is less). */
export const ADAPTIVE_COPIES_MIN = 2;

export interface QuorumSize {
  readonly w: number;
  readonly r: number;
}

export interface Load {
  readonly readsPerSec: number;
  readonly writesPerSec: number;
}

/** What DataNode `by` has measured of replica `of`, which may be itself; undefined: nothing. */
export type TimesSeen = (by: NodeNumber, of: NodeNumber) => PeerTimes | undefined;

/** Standard deviations per mean deviation, for exponential times: e / 2. */
const STANDARD_DEVIATIONS = Math.E / 2;
/** CPU time of one request of a read, client and DataNode together, on the machines where it was measured. */
const REQUEST_MS = 0.025;

/**
 * The settings that may be chosen; empty if not even a majority is up. `present`: replicas that are up, in the set that
 * has the fewest. `calm`: no replica was away lately. `copiesMin`: copies that an acknowledged put must have.
 */
export function safeQuorums(
  n: number,
  present: number,
  calm: boolean,
  copiesMin: number = ADAPTIVE_COPIES_MIN,
): readonly QuorumSize[] {
  const minimal = Array.from({ length: n }, (_, i) => ({ w: n - i, r: i + 1 }));
  const { w: middle } = majority(n);
  const candidates = minimal.some(({ w, r }) => w === middle && r === middle) ? minimal : [majority(n), ...minimal];
  return candidates.filter(({ w, r }) => {
    if (w > present || r > present || w < Math.min(n, copiesMin)) return false;
    return calm || Math.max(w, r) < n || (w === middle && r === middle);
  });
}

/**
 * Expected duration of one operation of this load, ms, with files spread evenly over the replica sets and their
 * coordinators. `sets`: the nodes of each replica set that are up. Undefined if nothing is measured, or if a set cannot
 * serve that quorum.
 */
export function costMs(
  quorum: QuorumSize,
  load: Load,
  sets: readonly (readonly NodeNumber[])[],
  seen: TimesSeen,
): number | undefined {
  let sumMs = 0;
  let count = 0;
  for (const set of sets) {
    if (set.length < Math.max(quorum.w, quorum.r)) return undefined;
    for (const coordinator of set) {
      const ms = operationMs(quorum, load, coordinator, set, seen);
      if (ms === undefined) continue; // it has measured no accept, so it coordinates nothing
      sumMs += ms;
      count += 1;
    }
  }
  return count === 0 ? undefined : sumMs / count;
}

/** A mean time and its mean deviation. */
interface Time {
  readonly ms: number;
  readonly deviationMs: number;
}

/** The expected latency of one operation with this coordinator; undefined if the coordinator lacks a needed measurement. */
function operationMs(
  { w, r }: QuorumSize,
  { readsPerSec, writesPerSec }: Load,
  coordinator: NodeNumber,
  set: readonly NodeNumber[],
  seen: TimesSeen,
): number | undefined {
  const others = set.filter((node) => node !== coordinator).map((node) => seen(coordinator, node));
  const lookUps = ascending(others.map(lookUpOf));
  if (lookUps.length < others.length) return undefined;
  const readsShare = readsPerSec / (readsPerSec + writesPerSec);
  // Clients are not near any node: assume that the coordinator is as far from the client as a typical other replica.
  const typical = lookUps[Math.floor((lookUps.length - 1) / 2)] ?? { ms: 0, deviationMs: 0 };
  const readMs = lastOf(ascending([...lookUps, typical]), r) + r * REQUEST_MS;
  if (readsShare === 1) return readMs;
  const own = acceptOf(seen(coordinator, coordinator));
  const accepts = ascending(others.map(acceptOf));
  if (own.ms === 0 || accepts.length < others.length) return undefined;
  const promisesMs = r > 2 ? lastOf(lookUps, r - 1) : 0;
  const afterMs = r === 2 && accepts.length > 0 ? kthOf(accepts, 1) : 0;
  const all = ascending([...accepts, { ...own, ms: own.ms + afterMs }]);
  const writeMs = typical.ms + promisesMs + kthOf(all, w);
  return readsShare * readMs + (1 - readsShare) * writeMs;
}

function lookUpOf(times: PeerTimes | undefined): Time {
  return { ms: times?.lookUpMs ?? 0, deviationMs: times?.lookUpDeviationMs ?? 0 };
}

function acceptOf(times: PeerTimes | undefined): Time {
  return { ms: times?.acceptMs ?? 0, deviationMs: times?.acceptDeviationMs ?? 0 };
}

/** The measured times, shortest first. */
function ascending(times: readonly Time[]): Time[] {
  return times.filter(({ ms }) => ms > 0).sort((a, b) => a.ms - b.ms);
}

/** When the last of the `k` fastest replicas answers, if only these are asked. */
function lastOf(times: readonly Time[], k: number): number {
  return later(times[k - 1], harmonic(k) - 1);
}

/** When the k-th answer comes, if all replicas are asked. */
function kthOf(times: readonly Time[], k: number): number {
  const n = times.length;
  return later(times[k - 1], harmonic(n) - harmonic(n - k) - 1);
}

function later(time: Time | undefined, deviations: number): number {
  if (time === undefined) return 0;
  return Math.max(0, time.ms + deviations * STANDARD_DEVIATIONS * time.deviationMs);
}

function harmonic(k: number): number {
  let sum = 0;
  for (let i = 1; i <= k; i += 1) sum += 1 / i;
  return sum;
}
