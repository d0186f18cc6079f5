/**
 * Counting replicas. Every count must be reached in each replica set of the configuration, never over their union (P10). A joint
 * configuration has two sets. A vote is pending, won or lost.
 */
import { assert, codeOf, type ErrorCode, QdfsError } from "../base/errors.ts";
import { type NodeNumber, nodeName } from "../base/ids.ts";
import type { Configuration, ReplicaSet } from "../wire/generated/messages.ts";

/** How many of a set's replicas a count needs. */
export type QuorumRule = (set: ReplicaSet) => number;

/** Phase 1 and reads: R. */
export const readNeed: QuorumRule = (set) => set.r;
/** Phase 2, chunk copies: W. */
export const writeNeed: QuorumRule = (set) => set.w;
/** N-R+1: this many holders of one ballot meet every later phase 1 (P11). */
export const decisiveNeed: QuorumRule = (set) => set.nodes.length - set.r + 1;

/**
 * R: this many replicas meet every W, and every N-R+1 that decided a read (P11). Together they show everything that was chosen or
 * returned by a read. If R + W > N + 1, a read can return values that were never chosen (P16).
 */
export const scanNeed: QuorumRule = (set) => set.r;
/** N-W+1: this many replicas meet every W, so together they show everything that was chosen (P20). */
export const chosenNeed: QuorumRule = (set) => set.nodes.length - set.w + 1;
/** N-min(R,W)+1: once this many replicas have adopted a newer configuration, no quorum of the older one can form (P16). */
export const barrierNeed: QuorumRule = (set) => set.nodes.length - Math.min(set.r, set.w) + 1;

/**
 * Whether R replicas are too few to decide a read by their number, as with two of four. If only they are left, they can serve
 * nothing but the values that they have marked as chosen (P74).
 */
export function readsNeedMarks({ n, r }: { readonly n: number; readonly r: number }): boolean {
  return r < n - r + 1;
}

/** Whether these replicas are enough to read, but too few to settle a value (P73). */
export function canOnlyRead(configuration: Configuration, replicas: ReadonlySet<NodeNumber>): boolean {
  return reaches(configuration, readNeed, replicas) && !reaches(configuration, writeNeed, replicas);
}

/** The time since which enough replicas have been up to date. `sinceMs`: that time for one replica; undefined: it is behind. */
export function upToDateSince(
  set: ReplicaSet,
  need: QuorumRule,
  sinceMs: (node: NodeNumber) => number | undefined,
): number | undefined {
  const times = set.nodes.flatMap((node) => sinceMs(node) ?? []).sort((a, b) => b - a);
  return times[need(set) - 1];
}

/** The highest need of any set. */
export function mostNeeded({ sets }: Configuration, need: QuorumRule): number {
  let most = 0;
  for (const set of sets) most = Math.max(most, need(set));
  return most;
}

export type Vote = "pending" | "won" | "lost";

/** The code for `Tally.no` between DataNodes, where only a full disk changes the error of a lost vote. */
export function fullCode(error: unknown): ErrorCode | undefined {
  return codeOf(error) === "STORAGE_FULL" ? "STORAGE_FULL" : undefined;
}

/** As `fullCode`, but damage is reported too, because trying again does not help then. */
export function diskCode(error: unknown): ErrorCode | undefined {
  const code = codeOf(error);
  return isDamageCode(code) ? code : fullCode(error);
}

function isDamageCode(code: ErrorCode | undefined): boolean {
  return code === "CORRUPT" || code === "DATA_DIR_UNUSABLE";
}

export class Tally {
  readonly #sets: readonly ReplicaSet[];
  readonly #need: QuorumRule;
  readonly #yes = new Set<NodeNumber>();
  readonly #no = new Map<NodeNumber, string>();
  /** The nodes in `#no` that answered ACCESS_DENIED. */
  readonly #denying = new Set<NodeNumber>();
  /** The nodes that have answered that their disks are damaged. */
  #damaged: Set<NodeNumber> | undefined;
  /** The nodes in `#no` whose disks are full. */
  readonly #full = new Set<NodeNumber>();
  /** The node in `#no` that was never asked. */
  #skipped: NodeNumber | undefined;

  constructor(configuration: Configuration, need: QuorumRule) {
    this.#sets = configuration.sets;
    this.#need = need;
  }

  yes(node: NodeNumber): void {
    this.#yes.add(node);
    this.#no.delete(node);
  }

  /** `cause` goes into the error message. `code`: the error code, if any. A later yes of the same node counts. */
  no(node: NodeNumber, cause: string, code?: ErrorCode): void {
    if (this.#yes.has(node)) return;
    this.#no.set(node, cause);
    if (code === "ACCESS_DENIED") this.#denying.add(node);
    if (code === "STORAGE_FULL") this.#full.add(node);
    if (isDamageCode(code)) this.#damaged = (this.#damaged ?? new Set<NodeNumber>()).add(node);
  }

  /** Counts a node that is not asked as a no. It is not blamed for a lost vote. */
  skip(node: NodeNumber, cause: string): void {
    assert(this.#skipped === undefined && !this.#yes.has(node), "at most one node is skipped, and it has not voted");
    this.no(node, cause);
    this.#skipped = node;
  }

  get count(): number {
    return this.#yes.size;
  }

  /** The nodes that have voted yes so far. */
  get voters(): ReadonlySet<NodeNumber> {
    return this.#yes;
  }

  has(node: NodeNumber): boolean {
    return this.#yes.has(node);
  }

  failed(node: NodeNumber): boolean {
    return this.#no.has(node);
  }

  vote(): Vote {
    let won = true;
    for (const set of this.#sets) {
      const need = this.#need(set);
      let yes = 0;
      let open = 0;
      for (const node of set.nodes) {
        if (this.#yes.has(node)) yes += 1;
        else if (!this.#no.has(node)) open += 1;
      }
      if (yes + open < need) return "lost";
      if (yes < need) won = false;
    }
    return won ? "won" : "pending";
  }

  /** An ACCESS_DENIED error if the nodes that deny access alone make the quorum impossible; otherwise undefined. */
  #denial(): QdfsError | undefined {
    for (const set of this.#sets) {
      const denying = set.nodes.filter((node) => this.#denying.has(node) && !this.#yes.has(node));
      const [first] = denying;
      if (first !== undefined && set.nodes.length - denying.length < this.#need(set))
        return new QdfsError("ACCESS_DENIED", this.#no.get(first) ?? "");
    }
    return undefined;
  }

  /** The nodes that have refused for lack of room, if the count could be reached with them. Otherwise none. */
  #fullNodes(): readonly NodeNumber[] {
    const full = [...this.#full].filter((node) => !this.#yes.has(node));
    const isWilling = (node: NodeNumber): boolean => full.includes(node) || node === this.#skipped || !this.#no.has(node);
    return this.#sets.every((set) => set.nodes.filter(isWilling).length >= this.#need(set)) ? full : [];
  }

  /**
   * The error for a missed quorum, with the counts of the set that falls shortest: `write needs 2 of 3, got 1 (dn-2: …; dn-3:
   * …)`. It is ACCESS_DENIED if denied access is the cause, and STORAGE_FULL, naming the DataNodes, if full disks are.
   */
  unavailable(what: string): QdfsError {
    const denial = this.#denial();
    if (denial !== undefined) return denial;
    let worst: { need: number; of: number; got: number; causes: string[]; isOpen: boolean } | undefined;
    for (const set of this.#sets) {
      const got = set.nodes.filter((node) => this.#yes.has(node)).length;
      const need = this.#need(set);
      const causes = set.nodes
        .filter((node) => !this.#yes.has(node))
        .map((node) => `${nodeName(node)}: ${this.#no.get(node) ?? "no answer yet"}`);
      const isOpen = set.nodes.some((node) => !this.#yes.has(node) && !this.#no.has(node));
      if (worst === undefined || need - got > worst.need - worst.got) worst = { need, of: set.nodes.length, got, causes, isOpen };
    }
    const { need, of, got, causes, isOpen } = worst ?? { need: 0, of: 0, got: 0, causes: [], isOpen: false };
    const counts = `${what} needs ${need} of ${of}, got ${got}${isOpen ? " so far" : ""} (${causes.join("; ")})`;
    const details = { need, of, got, causes, ...(isOpen && { isOpen }), ...(this.#damaged && { hasDamage: true }) };
    const full = this.#fullNodes()
      .toSorted((a, b) => a - b)
      .map(nodeName);
    const damage = this.#damaged ? `data on ${[...this.#damaged].map(nodeName).join(", ")} is damaged or unreadable: ` : "";
    if (full.length === 0) return new QdfsError("QUORUM_UNAVAILABLE", damage + counts, details);
    const which = full.length === 1 ? `the disk of ${full[0]} is full` : `the disks of ${full.join(", ")} are full`;
    return new QdfsError("STORAGE_FULL", `${which}: ${counts}`, { ...details, full });
  }
}

/** Whether the nodes in `holders` reach `need` in every set. */
export function reaches(configuration: Configuration, need: QuorumRule, holders: ReadonlySet<NodeNumber>): boolean {
  for (const set of configuration.sets) if (!reachesIn(set, need, holders)) return false;
  return true;
}

/** Whether the nodes in `holders` reach `need` in this set. */
export function reachesIn(set: ReplicaSet, need: QuorumRule, holders: ReadonlySet<NodeNumber>): boolean {
  let held = 0;
  for (const node of set.nodes) if (holders.has(node)) held += 1;
  return held >= need(set);
}
