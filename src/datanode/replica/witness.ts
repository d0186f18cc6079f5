/**
 * What this DataNode reports about its disk, and what it remembers about the disks of others (P33, P34). Each session begins with
 * the incarnations of both disks, and every batch carries the sender's commit count. So a DataNode that knew a disk before
 * refuses a copy or an older state of it.
 *
 * A session also begins with both nodes' records of the other disks. If those contradict each other, the nodes are on different
 * sides of a fork, and refuse the session. Otherwise the higher ballots of one side would overwrite the writes of the other.
 *
 * A refused disk serves again only after a restore (P39). In a secure cluster, one compromised DataNode could stop all the others
 * this way. So there a refusal needs a proof that the refused DataNode itself signed earlier (access/signed-count.ts).
 */
import { type CountKey, countIn, isSignedCount, signedCount } from "../../core/access/signed-count.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { contradict } from "../../core/cluster/map/fork.ts";
import {
  areIncarnations,
  formatDiskRefusal,
  heardOf,
  isId,
  lineageErrorIn,
  validateLineage,
} from "../../core/cluster/map/lineage.ts";
import { nodeOf } from "../../core/cluster/map/map.ts";
import type { NodeStore, NodeWrites } from "../../core/datanode-ports.ts";
import type { DiskWitness, Runtime } from "../../core/ports.ts";
import type { ClusterMap, HeardDisk, Hello, Run } from "../../core/wire/generated/messages.ts";

/**
 * The minimum interval between commits that also store the records of other disks. Each of those writes one more database page.
 * It is short, because a crash loses what was heard since, and that may be the only evidence of a rollback.
 */
const STORE_EVERY_MS = 10;
/** If no commit has carried the records for this long, they get a commit of their own. */
const OWN_COMMIT_AFTER_MS = 1_000;
/** How many incarnations of a refused disk are recorded. Other DataNodes know one of the last, if the disk has served. */
const REFUSED_RUNS_MAX = 4;
/** How many incarnations a record lists. Two records can be compared as long as they have one in common. */
const HEARD_RUNS_MAX = 8;

/**
 * Begins an incarnation of the disk (P33). The incarnation is durable before any other process hears of it.
 * @throws QdfsError DISK_REFUSED if the disk was refused for a reason that no restore can end
 */
export function beginIncarnation(store: NodeStore, id: string): readonly Run[] {
  const { refused } = store.diskState;
  if (refused !== undefined && lineageErrorIn(refused) === undefined) throw new QdfsError("DISK_REFUSED", refused);
  store.addIncarnation(id, store.commits);
  return store.diskState.incarnations;
}

export interface WitnessOptions {
  readonly map: () => ClusterMap;
  /** The key that signs this disk's commit count. Undefined in a cluster without authentication. */
  readonly key: CountKey | undefined;
  /** Called when another DataNode refuses this disk for a valid reason. */
  readonly onRefused: (error: QdfsError) => void;
}

export class Witness implements DiskWitness {
  readonly #runtime: Runtime;
  readonly #store: NodeStore;
  readonly #self: NodeNumber;
  readonly #options: WitnessOptions;
  readonly #heard = new Map<NodeNumber, { -readonly [Key in keyof HeardDisk]: HeardDisk[Key] }>();
  /** The DataNodes that have refused our disk without a proof. */
  readonly #unproved = new Set<NodeNumber>();
  /** The DataNodes that were logged as being on the other side of a fork. */
  readonly #forked = new Set<NodeNumber>();
  #isServing = false;
  #keptMs = Number.NEGATIVE_INFINITY;
  #signed: string | undefined;
  #signedCommits = Number.NEGATIVE_INFINITY;
  #signedMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Runtime, store: NodeStore, self: NodeNumber, options: WitnessOptions) {
    this.#runtime = runtime;
    this.#store = store;
    this.#self = self;
    this.#options = options;
    for (const heard of store.diskState.heard) this.#heard.set(heard.node, { ...heard });
  }

  /** Call this when the node begins to serve. From then on, the other DataNodes record this incarnation of its disk (P33). */
  serve(): void {
    this.#isServing = true;
  }

  /** Call this when the disk is refused, so that no further DataNode records this incarnation. */
  withdraw(): void {
    this.#isServing = false;
  }

  commits(): number {
    return this.#isServing ? this.#store.commits : 0;
  }

  /** This node's record of another DataNode's disk: its last known incarnation and commit count. */
  about(node: NodeNumber): HeardDisk | undefined {
    return this.#heard.get(node);
  }

  /** The records of the other disks, for other DataNodes and the doctor to compare. */
  report(): readonly HeardDisk[] {
    return this.#records().map((record) => ({ ...record, signed: undefined }));
  }

  signedCommits(): string | undefined {
    const { key, map } = this.#options;
    if (key === undefined || !this.#isServing) return undefined;
    const { commits, diskState } = this.#store;
    const nowMs = this.#runtime.clock.monotonicMs();
    const incarnation = diskState.incarnations.at(-1)?.id;
    if (incarnation === undefined || commits <= this.#signedCommits || nowMs - this.#signedMs < key.everyMs) return this.#signed;
    this.#signed = signedCount({ run: incarnation, commits, restoredBy: map().restoredBy ?? "" }, key);
    this.#signedCommits = commits;
    this.#signedMs = nowMs;
    return this.#signed;
  }

  met({ node, runs = [], diskId = "", heard: records = [] }: Hello): QdfsError | undefined {
    const latest = runs.at(-1);
    if (node === 0 || latest === undefined) return undefined;
    if (!areIncarnations(runs) || !isId(diskId))
      return new QdfsError("BAD_REQUEST", `${nodeName(node)} has sent an invalid description of its disk`);
    const known = this.#heard.get(node);
    const isSame = known?.diskId === diskId || !known?.diskId || diskId === ""; // an old record does not name the disk
    const heard = isSame ? known : undefined; // the map decides between two disks
    const member = nodeOf(this.#options.map(), node);
    const problem = validateLineage(heard, runs) ?? validateLineage(heardOf(member.run), runs);
    if (heard !== undefined && validateLineage(heard, runs) !== undefined) {
      const ids = runs.map(({ id }) => id);
      const at = ids.indexOf(heard.run);
      // If the list lacks the recorded incarnation, all but its last one may be from before the rollback.
      heard.refusedRuns = at < 0 ? [latest.id] : ids.slice(at + 1).slice(-REFUSED_RUNS_MAX);
    }
    if (problem === undefined) return this.#validateSide(node, records);
    return new QdfsError("DISK_REFUSED", formatDiskRefusal(this.#options.map(), node, problem), { proof: heard?.signed });
  }

  /** Refuses a peer on the other side of a fork. This needs no proof, because a peer that lies cuts off only itself. */
  #validateSide(peer: NodeNumber, records: readonly HeardDisk[]): QdfsError | undefined {
    const disputed = this.#records().find((own) => records.some((other) => contradict(own, other)));
    if (disputed === undefined) return undefined;
    const why = `the cluster's history has forked: ${nodeName(this.#self)} and ${nodeName(peer)} have served with different states of the disk of ${nodeName(disputed.node)}, so they exchange no data. Do not empty any directory. Run \`qdfs doctor\``;
    if (!this.#forked.has(peer)) this.#runtime.log.warn(why);
    this.#forked.add(peer);
    return new QdfsError("NODE_UNREACHABLE", why);
  }

  heard({ node, runs = [], diskId = "" }: Hello, commits: number, signed?: string): void {
    const latest = runs.at(-1);
    if (node === 0 || latest === undefined) return;
    const known = this.#heard.get(node);
    const last = known?.diskId === diskId ? known : undefined;
    if (last?.run !== latest.id) {
      // A session of an earlier incarnation may still be open. Its count says nothing about the latest incarnation.
      const isEarlier = last
        ? validateLineage(last, runs) !== undefined
        : known && nodeOf(this.#options.map(), node).diskId !== diskId;
      if (isEarlier) return;
      this.#heard.set(node, {
        node,
        diskId,
        run: latest.id,
        runs: runs.slice(-HEARD_RUNS_MAX),
        commits,
        signed: signed && isSignedCount(signed) ? signed : undefined,
      });
      return;
    }
    if (signed && isSignedCount(signed)) last.signed = signed;
    last.runs ??= runs.slice(-HEARD_RUNS_MAX); // old records lack them
    last.commits = Math.max(last.commits, commits);
    last.refusedRuns = undefined; // the recorded incarnation still runs, so the refused one was a copy
  }

  refused(by: NodeNumber, error: QdfsError, at?: string): void {
    const { key, map, onRefused } = this.#options;
    // Sessions to former addresses end after a while. Until then, an old copy of the whole cluster may answer there.
    if (at !== undefined && !map().nodes.some(({ number, grpc }) => number === by && grpc === at)) return;
    if (key === undefined) {
      onRefused(error);
      return;
    }
    const proof = countIn(error.details.proof, key.isSigned);
    // After a snapshot was restored, all disks lack what they have signed since it was taken.
    const isCurrent = proof !== undefined && proof.restoredBy === (map().restoredBy ?? "");
    const problem = isCurrent ? validateLineage(proof, this.#store.diskState.incarnations) : undefined;
    if (problem !== undefined) {
      onRefused(new QdfsError("DISK_REFUSED", formatDiskRefusal(map(), this.#self, problem)));
      return;
    }
    if (this.#unproved.has(by)) return;
    this.#unproved.add(by);
    this.#runtime.log.warn(`${nodeName(by)} refuses this disk, but cannot prove that it is right`, { why: error.message });
  }

  /** Forgets the records of all other disks, because the cluster's disks were restored from a snapshot. */
  forget(): void {
    this.#heard.clear();
    this.#keptMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * The records of other disks, for the next commit to store. Undefined until STORE_EVERY_MS have passed. A commit with accepts
   * gets unchanged records, too, because the store saves its chosen marks with them.
   */
  pendingWrites(hasAccepts: boolean): Partial<NodeWrites> | undefined {
    const nowMs = this.#runtime.clock.monotonicMs();
    if (this.#heard.size === 0 || nowMs - this.#keptMs < STORE_EVERY_MS) return undefined;
    const writes = hasAccepts ? this.#writes() : this.unstored();
    if (writes !== undefined) this.#keptMs = nowMs;
    return writes;
  }

  /** Whether the records need a commit of their own, because no other commit has stored them in time. */
  get isStoreDue(): boolean {
    return this.#runtime.clock.monotonicMs() - this.#keptMs >= OWN_COMMIT_AFTER_MS && this.unstored() !== undefined;
  }

  /** The records of other disks, if they differ from those on disk. Storing them does not raise the commit count. */
  unstored(): Partial<NodeWrites> | undefined {
    const [heard, stored] = [this.#records(), this.#store.diskState.heard];
    const isStored = heard.length === stored.length && heard.every((record, at) => isSameRecord(record, stored[at]));
    return isStored ? undefined : this.#writes();
  }

  #writes(): Partial<NodeWrites> {
    return { heard: this.#records().map((record) => ({ ...record })) };
  }

  #records(): readonly HeardDisk[] {
    const members = new Set(this.#options.map().nodes.map(({ number }) => number));
    return [...this.#heard.values()].filter(({ node }) => members.has(node));
  }
}

function isSameRecord(a: HeardDisk, b: HeardDisk | undefined): boolean {
  return a.run === b?.run && a.commits === b.commits && a.signed === b.signed && a.refusedRuns?.at(-1) === b.refusedRuns?.at(-1);
}
