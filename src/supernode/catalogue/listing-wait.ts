/**
 * How a listing waits until it is complete (P20). It asks all DataNodes at once how far their change logs reach (the
 * mark). The listing may begin when, for every replica set, N-W+1 replicas have answered and everything up to their marks
 * is listed, superseded or settled.
 *
 * Why this shows every put that returned before the listing began: W replicas of each set had committed the put, and they answer
 * here later than that. N-W+1 replicas of a set meet every W of it. So one of the logs that were read to their mark had the put's
 * ballot, or a higher one of the same file, at or below its mark. That entry, or the one that has replaced it in the log since,
 * is resolved. So the catalogue holds this ballot or a higher one, and the chosen heads form one chain (I3).
 *
 * Listings that arrive before a round begins share that round, because the argument only needs the questions to be asked
 * later than the listings arrive. Only one round asks at a time. Listings that arrive meanwhile share the next one.
 *
 * While a replica is away, a change may be impossible to settle, as with W=N. The argument holds for each file by itself, so a
 * listing then waits only for the paths that it could show. It shows those that are in doubt with their newest value (P73).
 *
 * One of several SuperNodes may have an old map, and the files may have moved on. So it also asks each replica for a newer map,
 * and begins again if the sets differ (P30).
 */

import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { followNeed } from "../../core/cluster/map/generation.ts";
import { isAnotherIncarnation } from "../../core/cluster/map/lineage.ts";
import { isNewerMap } from "../../core/cluster/map/map.ts";
import { distinctSets, haveSameSets } from "../../core/cluster/map/replica-sets.ts";
import { hasSeveral } from "../../core/cluster/map/supernodes.ts";

import type { Cancel, Runtime } from "../../core/ports.ts";
import { chosenNeed, type QuorumRule } from "../../core/register/quorum.ts";
import type { ClusterMap, ReplicaSet, SequenceAt } from "../../core/wire/generated/messages.ts";
import type { Nodes } from "../membership/nodes.ts";
import type { Catalogue } from "./catalogue.ts";

/** How long a listing waits for the change logs before it reports what may be missing. */
export const LISTING_WAIT_MS = 3_000;
/** If a DataNode has not reported the current sequence of its log after this long, a listing treats it as unreachable. */
export const LISTING_ANSWER_MS = 1_000;

/**
 * Number of logs needed from a set. They meet every W of it. They also meet every group of followers with which another
 * SuperNode may change anything (P17). So a SuperNode that was replaced without knowing it never calls a listing
 * complete. Example: N=5, W=5, R=2. The one DataNode that does not follow the new SuperNode answers the old one, while
 * the others write where the new map says.
 */
const logNeed: QuorumRule = (set) => Math.max(chosenNeed(set), set.nodes.length - followNeed(set) + 1);

/**
 * Like `logNeed`, with several SuperNodes. The logs also intersect the barrier of every change of replicas (P16), so at least one
 * of the DataNodes knows of the change.
 */
const memberLogNeed: QuorumRule = (set) => Math.max(logNeed(set), Math.min(set.r, set.w));

/** Adopts a newer map that a DataNode has sent, unless the map comes from a rival SuperNode. */
type Learn = (map: ClusterMap) => void;

/** Whether a change of this path could change the result of a listing. */
export type ListingScope = (path: Path) => boolean;

/** A listing that waits. Without a scope, it waits for all paths. */
interface Waiter {
  readonly scope: ListingScope | undefined;
  readonly resolve: (missing: string) => void;
}

export class ListingWait {
  readonly #runtime: Runtime;
  readonly #catalogue: Catalogue;
  readonly #nodes: Nodes;
  readonly #learn: Learn;
  #onWait: () => void = () => undefined;
  #asking: Round | undefined;
  /** The listings that share the next round, and its result. */
  #next: { readonly waiters: Set<Waiter>; readonly missing: Promise<string> } | undefined;
  #waiting = 0;

  constructor(runtime: Runtime, catalogue: Catalogue, nodes: Nodes, learn: Learn) {
    this.#runtime = runtime;
    this.#catalogue = catalogue;
    this.#nodes = nodes;
    this.#learn = learn;
  }

  /** `run` is called when a listing begins to wait, and may be called again while it waits. */
  onWait(run: () => void): void {
    this.#onWait = run;
  }

  /** True while a listing waits. */
  get hurried(): boolean {
    return this.#waiting > 0;
  }

  /**
   * Resolves when the catalogue shows every put that returned before this call. The result is "", or says what may be missing.
   */
  untilComplete(scope?: ListingScope): Promise<string> {
    const waiters = this.#next?.waiters ?? new Set<Waiter>();
    this.#next ??= { waiters, missing: this.#begin(waiters) };
    const { missing } = this.#next;
    return new Promise((resolve, reject) => {
      waiters.add({ scope, resolve });
      missing.then(resolve, reject);
    });
  }

  async #begin(waiters: Set<Waiter>): Promise<string> {
    // Calls in the same event-loop tick, or while another round is still querying the DataNodes, share this round.
    await this.#asking?.asked;
    await new Promise<void>((resolve) => this.#runtime.timers.soon(resolve));
    this.#next = undefined;
    const { clock } = this.#runtime;
    const endMs = clock.monotonicMs() + LISTING_WAIT_MS;
    for (let leftMs = LISTING_WAIT_MS; leftMs > 0; leftMs = endMs - clock.monotonicMs()) {
      const missing = await this.#run(new Round(this.#runtime, this.#catalogue, this.#nodes, this.#learn, waiters), leftMs);
      if (missing !== undefined) return missing;
    }
    return "the replicas have changed again and again: recent writes may be missing";
  }

  async #run(round: Round, waitMs: number): Promise<string | undefined> {
    this.#asking = round;
    this.#waiting += 1;
    this.#onWait();
    // If the only DataNode has just come back, its follower may have failed once more, and no other log can stand in for it.
    if (this.#nodes.map().nodes.length === 1) void round.asked.then(() => this.hurried && this.#onWait());
    try {
      return await round.run(waitMs);
    } finally {
      this.#waiting -= 1;
      if (this.#asking === round) this.#asking = undefined;
    }
  }
}

class Round {
  /** Resolves when enough nodes have answered, or no more answers can come. */
  readonly asked: Promise<void>;
  readonly #runtime: Runtime;
  readonly #catalogue: Catalogue;
  readonly #nodes: Nodes;
  readonly #learn: Learn;
  readonly #waiters: Set<Waiter>;
  readonly #map: ClusterMap;
  readonly #catalogueId: string;
  readonly #sets: readonly ReplicaSet[];
  readonly #need: QuorumRule;
  readonly #marks = new Map<NodeNumber, SequenceAt>();
  /**
   * For each node, how far its log had been read when it first reached the mark. A log lists each file once, so the entry of
   * a put below the mark may have been replaced by one between the mark and this position. That one must be resolved, too.
   */
  readonly #throughs = new Map<NodeNumber, number>();
  readonly #open = new Set<NodeNumber>();
  #hasSilentNode = false;
  #endAsking: () => void = () => undefined;
  #finish: (missing: string | undefined) => void = () => undefined;
  #isFinished = false;

  constructor(runtime: Runtime, catalogue: Catalogue, nodes: Nodes, learn: Learn, waiters: Set<Waiter>) {
    this.#waiters = waiters;
    this.#runtime = runtime;
    this.#catalogue = catalogue;
    this.#nodes = nodes;
    this.#learn = learn;
    this.#map = nodes.map();
    this.#catalogueId = catalogue.id;
    this.#sets = distinctSets(this.#map);
    this.#need = hasSeveral(this.#map) ? memberLogNeed : logNeed;
    this.asked = new Promise((resolve) => {
      this.#endAsking = resolve;
    });
  }

  /** Resolves with a description of what the listing may lack, or with undefined if the round must be restarted. */
  async run(waitMs: number): Promise<string | undefined> {
    let cancel: Cancel = () => undefined;
    let unwatch: () => void = () => undefined;
    const missing = await new Promise<string | undefined>((resolve) => {
      this.#finish = (result) => {
        this.#isFinished = true;
        resolve(result);
      };
      cancel = this.#runtime.timers.after(waitMs, () => this.#finish(this.#missing()));
      unwatch = this.#catalogue.watch(() => this.#check());
      for (const number of new Set(this.#sets.flatMap((set) => set.nodes))) void this.#ask(number);
      this.#check();
    });
    cancel();
    unwatch();
    this.#endAsking();
    return missing;
  }

  async #ask(number: NodeNumber): Promise<void> {
    this.#open.add(number);
    try {
      const { sequence } = await this.#nodes.callStarting(number, { sequence: {} }, LISTING_ANSWER_MS);
      const counts = !hasSeveral(this.#map) || (await this.#sharesSets(number));
      if (counts && sequence && this.#isOurs(number, sequence)) this.#marks.set(number, sequence);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#hasSilentNode = true;
      this.#runtime.log.debug(`${nodeName(number)} did not report how far its change log reaches`, { error: messageOf(error) });
    }
    this.#open.delete(number);
    this.#check();
  }

  /** Adopts the node's map if it is newer. If the new map has different replica sets, this round ends. */
  async #sharesSets(number: NodeNumber): Promise<boolean> {
    const newer = await this.#nodes.newerMap(number, LISTING_ANSWER_MS);
    if (newer !== undefined) this.#learn(newer);
    const map = this.#nodes.map();
    if (newer !== undefined && isNewerMap(newer, map)) return false;
    if (map === this.#map || haveSameSets(this.#map, map)) return true;
    this.#finish(undefined);
    return false;
  }

  /** False for a node that follows another SuperNode. It may lack writes that went where the other SuperNode's maps say. */
  #isOurs(number: NodeNumber, { diskId, generation, life = "" }: SequenceAt): boolean {
    const map = this.#nodes.map();
    if (diskId !== this.#nodes.node(number)?.diskId || generation > map.generation) return false;
    return generation < map.generation || !isAnotherIncarnation(map, life);
  }

  #check(): void {
    if (this.#catalogue.id !== this.#catalogueId) this.#finish(undefined);
    const answered = (number: NodeNumber) => this.#marks.has(number);
    if (this.#open.size === 0 || this.#reached(answered)) this.#endAsking();
    if (this.#reached((number) => this.#takenIn(number))) this.#finish("");
    // No further answers can come, and there are too few. So wait only for the logs of the nodes that answered.
    const hopeless = this.#open.size === 0 && !this.#reached(answered);
    if (hopeless && [...this.#marks.keys()].every((number) => this.#takenIn(number))) this.#finish(this.#missing());
    if (this.#hasSilentNode && !this.#isFinished && this.#reached(answered)) this.#releaseUnaffected();
  }

  /** Lets the listings begin that could show none of the unresolved paths. */
  #releaseUnaffected(): void {
    for (const waiter of this.#waiters) {
      const complete = [...this.#marks.keys()].filter((number) => this.#takenIn(number, waiter.scope));
      if (!this.#reached((number) => complete.includes(number))) continue;
      this.#waiters.delete(waiter);
      waiter.resolve("");
    }
    if (this.#waiters.size === 0) this.#finish("");
  }

  #takenIn(number: NodeNumber, scope?: ListingScope): boolean {
    const mark = this.#marks.get(number);
    if (mark === undefined) return false;
    const { covered, resolved } = this.#catalogue.log(mark.diskId);
    const through = this.#throughs.get(number) ?? (covered >= mark.current ? covered : undefined);
    if (through === undefined) return false;
    this.#throughs.set(number, through);
    return resolved >= through || (scope !== undefined && this.#catalogue.hasResolved(mark.diskId, through, scope));
  }

  /** True if the log was read to its mark. Some of it may not be listed yet. */
  #isCovered(number: NodeNumber): boolean {
    const mark = this.#marks.get(number);
    return mark !== undefined && this.#catalogue.log(mark.diskId).covered >= mark.current;
  }

  #reached(counts: (number: NodeNumber) => boolean): boolean {
    return this.#sets.every((set) => set.nodes.filter(counts).length >= this.#need(set));
  }

  /** What a listing may lack if it is made now, as text. */
  #missing(): string {
    const short = this.#sets.filter((set) => set.nodes.filter((number) => this.#takenIn(number)).length < this.#need(set));
    const numbers = [...new Set(short.flatMap((set) => set.nodes))].sort((a, b) => a - b);
    const silent = numbers.filter((number) => !this.#marks.has(number));
    const heard = numbers.filter((number) => this.#marks.has(number));
    const unread = heard.filter((number) => !this.#isCovered(number));
    const waiting = heard.some((number) => this.#isCovered(number) && !this.#takenIn(number));
    const parts = [formatMissingNodes(silent), formatUnread(unread), waiting ? this.#formatUnsettled() : ""];
    return parts.filter((part) => part !== "").join("; ");
  }

  #formatUnsettled(): string {
    const paths = this.#catalogue.pendingPaths(3);
    const others = this.#catalogue.pendingFiles - paths.length;
    const shown = others > 0 ? `${paths.join(", ")} and ${others} more` : andList(paths);
    return `not settled in time, so newer versions may be missing: ${shown || "recent writes"}`;
  }
}

function formatMissingNodes(silent: readonly NodeNumber[]): string {
  if (silent.length === 0) return "";
  const names = andList(silent.map(nodeName));
  return silent.length === 1
    ? `${names} does not answer: writes that only it has may be missing`
    : `${names} do not answer: writes that only they have may be missing`;
}

function formatUnread(numbers: readonly NodeNumber[]): string {
  if (numbers.length === 0) return "";
  const logs = numbers.length === 1 ? "the change log" : "the change logs";
  return `${logs} of ${andList(numbers.map(nodeName))} could not be read to the end in time: recent writes may be missing`;
}
