/**
 * Catching up: a replica that was away asks each peer what has changed since it last asked, and fetches what it missed. A
 * value that the peer knows to be chosen is learned as it is. Any other value is settled, which also writes it here. This runs at
 * the start, when a peer comes back, after this process was suspended, and occasionally when there is little load.
 *
 * A DataNode that has moved catches up in the same way before its first vote (`enter`, P35).
 *
 * Earlier versions of the fetched files are checked afterwards. If a peer's log ends before the last entry that was read, its
 * disk was rolled back, and the whole log is read again. The cost grows with the missed writes, not with the files: about 800
 * bytes between DataNodes for a write of 100 bytes (catch-up-cost.test.ts).
 */

import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { LineLimit } from "../../core/base/line-limit.ts";
import { isBucket, isRegisterName } from "../../core/base/register-name.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { isReplica, nodeOf, partitionOf } from "../../core/cluster/map/map.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import type { NodeStore } from "../../core/datanode-ports.ts";
import { CATCH_UP_BATCH, CATCH_UP_GRACE_MS, CONTROL_CALL_MS, RECONNECT_BASE_MS, SUSPECTED_FILES_MAX } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { compareBallots, isAbsent } from "../../core/register/ballot.ts";
import { reachesIn, readNeed } from "../../core/register/quorum.ts";
import { mapCodec } from "../../core/wire/codec.ts";
import type { Change, ReplicaSet } from "../../core/wire/generated/messages.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { Reconciler } from "../reconciler/reconciler.ts";
import type { Replica } from "../replica/replica.ts";
import type { Freshness } from "./freshness.ts";

/** Files that a DataNode fetches from one peer at a time to catch up, and the same while clients are active. */
const CATCH_UP_IN_FLIGHT = 64;
const CATCH_UP_BUSY_IN_FLIGHT = 16;
/** A slow peer makes a whole batch of files fail, so only one warning about them is logged in this period. */
const WARNED_MS = 60_000;

export class CatchUp {
  readonly #runtime: Runtime;
  readonly #store: NodeStore;
  readonly #maps: AdoptedMap;
  readonly #peers: Peers;
  readonly #replica: Replica;
  readonly #reconciler: Reconciler;
  readonly #freshness: Freshness;
  /** Called for each file whose current value was fetched. Its earlier versions are left to file-repair.ts. */
  readonly #onFetched: (path: Path) => Promise<void>;
  readonly #running = new Map<NodeNumber, Promise<boolean>>();
  readonly #behind = new Map<NodeNumber, number>();
  /** Peers whose change log could not be read in the last attempt. */
  readonly #failed = new Set<NodeNumber>();
  readonly #worker: Worker;
  readonly #warnings = new LineLimit(1, WARNED_MS);
  /** Whether this node has moved and does not vote yet (P35). */
  #isEntering = false;
  /** Files that were fetched before the first vote. Their earlier versions are fetched once this node serves. */
  readonly #takenEntering: Path[] = [];
  /** How many entries of the peers' change logs this process has passed, including those about files of other nodes. */
  followedCount = 0;
  /** Called when a peer's log shows new settings of a bucket, which this node does not store. */
  onOtherSettings: () => void = () => undefined;

  constructor(parts: {
    runtime: Runtime;
    store: NodeStore;
    maps: AdoptedMap;
    peers: Peers;
    replica: Replica;
    reconciler: Reconciler;
    freshness: Freshness;
    workers: Workers;
    onFetched: (path: Path) => Promise<void>;
  }) {
    this.#runtime = parts.runtime;
    this.#store = parts.store;
    this.#maps = parts.maps;
    this.#peers = parts.peers;
    this.#replica = parts.replica;
    this.#reconciler = parts.reconciler;
    this.#freshness = parts.freshness;
    this.#onFetched = parts.onFetched;
    this.#worker = parts.workers.add({ name: "catch-up", unit: "changes", remaining: () => this.behind });
  }

  /** Known changes at the peers that are still to be checked; 0 when no run is under way. */
  get behind(): number {
    let sum = 0;
    for (const count of this.#behind.values()) sum += count;
    return sum;
  }

  get isStopped(): boolean {
    return this.#worker.isStopped;
  }

  /** Whether the last run with that peer failed: the connection seemed to be up, but was not. */
  hasFailed(peer: NodeNumber): boolean {
    return this.#failed.has(peer);
  }

  /**
   * Catches up with every peer. Resolves when each log was read to the end that it had at the start, or the peer did not answer.
   */
  async all(): Promise<void> {
    for (const path of this.#takenEntering.splice(0)) await this.#onFetched(path);
    const others = this.#maps.map.nodes.filter(({ number }) => number !== this.#maps.self);
    await Promise.all(others.map(({ number }) => this.with(number)));
  }

  /**
   * A DataNode that has moved copies what the others hold before it votes (P35). Its disk may be a copy, and lack what the
   * old process has accepted since. If a value is not known to be chosen, the others settle it without counting this node.
   *
   * This ends early when a newer map says that an operator has vouched for the end of the old process.
   */
  async enter(): Promise<void> {
    this.#isEntering = true;
    this.#reconciler.mayUseHeadroom = true;
    const followed = new Set<NodeNumber>([this.#maps.self]);
    const warnMs = this.#runtime.clock.monotonicMs() + CONTROL_CALL_MS;
    let hasWarned = false;
    while (!this.#worker.isStopped && this.#mustCopy(followed)) {
      if (!hasWarned && this.#runtime.clock.monotonicMs() > warnMs) {
        this.#runtime.log.warn("not serving yet", { why: this.#formatEntering(followed) });
        hasWarned = true;
      }
      const follow = async (number: NodeNumber): Promise<void> => {
        if ((await this.#hasAdopted(number)) && !followed.has(number) && (await this.with(number))) followed.add(number);
      };
      const others = this.#maps.map.nodes.filter(({ number }) => number !== this.#maps.self);
      await Promise.all(others.map(({ number }) => follow(number)));
      await sleep(this.#runtime.timers, RECONNECT_BASE_MS);
    }
    this.#isEntering = false;
    this.#reconciler.mayUseHeadroom = false;
  }

  #mustCopy(followed: ReadonlySet<NodeNumber>): boolean {
    const { map, self } = this.#maps;
    return Boolean(nodeOf(map, self).entering) && !distinctSets(map).every((set) => this.#showsAll(set, followed));
  }

  #formatEntering(followed: ReadonlySet<NodeNumber>): string {
    const { map, self } = this.#maps;
    const left = map.nodes.flatMap(({ number }) => (followed.has(number) ? [] : [nodeName(number)])).join(", ");
    const name = nodeName(self);
    return `${name} has moved. Before it serves, it copies what the others hold (still to do: ${left}). If this does not finish, make sure that the old process of ${name} has stopped permanently, then run: ${shellCommand`qdfs admit ${name}`}`;
  }

  /**
   * Whether the change logs of R other replicas of the set were read. `followed` contains this node, whose old votes do not count
   * (P35), so one more is needed.
   */
  #showsAll(set: ReplicaSet, followed: ReadonlySet<NodeNumber>): boolean {
    if (!set.nodes.includes(this.#maps.self)) return true;
    return reachesIn(set, (each) => 1 + readNeed(each), followed);
  }

  /** Whether the peer has adopted this node's map. From then on it refuses the configuration numbers of the old process (P5). */
  async #hasAdopted(peer: NodeNumber): Promise<boolean> {
    const { map } = this.#maps;
    const { generation, version } = map;
    try {
      const answer = await this.#peers.call(
        peer,
        0,
        { map: { generation, version, map: mapCodec.encode(map) } },
        CONTROL_CALL_MS,
      );
      if (answer.map && answer.map.map.length > 0) await this.#maps.take(answer.map.map, peer);
      return answer.map?.generation === generation && answer.map.version >= version;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return false;
    }
  }

  /**
   * Catches up with one peer. True if the end of its log was reached. After a failure, the next run continues from the stored
   * cursor.
   */
  with(peer: NodeNumber): Promise<boolean> {
    const running = this.#running.get(peer);
    if (running !== undefined) return running;
    const run = this.#follow(peer)
      .then((reachedEnd) => {
        this.#failed.delete(peer);
        return reachedEnd;
      })
      .catch((error) => {
        this.#worker.recordOrThrow(error);
        this.#failed.add(peer);
        this.#runtime.log.debug("catching up was interrupted", { peer, why: messageOf(error) });
        return false;
      })
      .finally(() => {
        this.#running.delete(peer);
        this.#behind.delete(peer);
      });
    this.#running.set(peer, run);
    this.#worker.track(run.catch(() => undefined)); // the caller handles a rejection
    return run;
  }

  async #follow(peer: NodeNumber): Promise<boolean> {
    // No migration follows the first assignment, so writes that were passed over now would stay missing, and later look lost.
    if (this.#maps.map.partitions.length === 0) return false;
    const { diskId } = nodeOf(this.#maps.map, peer);
    let after = this.#store.cursor(diskId);
    let end: number | undefined;
    // A file that could not be fetched holds back the stored cursor, but not the other files. The next run tries it again.
    let taken = Number.POSITIVE_INFINITY;
    while (!this.#worker.isStopped) {
      const request = { changes: { after, limit: CATCH_UP_BATCH, waitMs: 0, heads: false } };
      const askedMs = this.#runtime.clock.monotonicMs();
      const { changes } = await this.#peers.call(peer, 0, request, CONTROL_CALL_MS);
      if (!changes || changes.diskId !== diskId) return false;
      if (changes.current < after) {
        // Sequence numbers never repeat (P19). So that disk was put back to an earlier state, and may now use the same numbers
        // again. The next run reads its log from the beginning. It begins soon, but not at once: the peer may do this for ever.
        await this.#replica.write({ cursors: [{ diskId, sequence: 0 }] });
        const why = "a peer's change log has gone back to an earlier state, and will be read again from the beginning";
        this.#runtime.log.warn(why, { peer });
        throw new QdfsError("BAD_REQUEST", why);
      }
      end ??= changes.current;
      this.#behind.set(peer, Math.max(0, end - after));
      // A node without partitions, such as a new one, has missed nothing in the whole log. A migration will bring its share.
      const through = this.#hasPartitions() ? changes.through : changes.current;
      taken = Math.min(taken, await this.#takeAll(peer, changes.changes));
      if (this.#worker.isStopped) return false;
      this.#worker.advance(changes.changes.length);
      const sequence = Math.min(through, taken);
      if (sequence > this.#store.cursor(diskId)) await this.#replica.write({ cursors: [{ diskId, sequence }] });
      this.followedCount += Math.max(0, through - after);
      const isStuck = through <= after;
      after = through;
      // An answer that ends before the log does may have skipped a file that was written again in the meantime.
      const reachedEnd = after >= changes.current && taken === Number.POSITIVE_INFINITY;
      if (reachedEnd) this.#freshness.caughtUp(peer, askedMs);
      if (after >= end || isStuck) return reachedEnd;
    }
    return false;
  }

  #hasPartitions(): boolean {
    const { map, self } = this.#maps;
    return map.partitions.some((configuration) => isReplica(configuration, self));
  }

  /** The sequence number before the first file that could not be fetched. Infinity if all were. */
  async #takeAll(peer: NodeNumber, changes: readonly Change[]): Promise<number> {
    if (this.#isEntering) await this.#dropErased(changes);
    if (changes.some(({ path }) => isBucket(path) && this.#maps.numberOf(path) === undefined)) this.onOtherSettings();
    const missed = changes.filter((change) => this.#missed(change));
    if (missed.some(({ chosen }) => !chosen)) {
      // A value that is being written now will be here, or be known to be chosen, in a moment.
      await sleep(this.#runtime.timers, CATCH_UP_GRACE_MS);
    }
    let taken = Number.POSITIVE_INFINITY;
    await forEachConcurrently(missed, this.#worker.hasClients ? CATCH_UP_BUSY_IN_FLIGHT : CATCH_UP_IN_FLIGHT, async (change) => {
      if (this.#worker.isStopped || !this.#missed(change)) return;
      try {
        await this.#take(peer, change.path);
      } catch (error) {
        this.#worker.recordOrThrow(error);
        const { clock, log } = this.#runtime;
        // An alarm reports the lack of space.
        const warning = codeOf(error) === "STORAGE_FULL" ? undefined : this.#warnings.next(clock.monotonicMs());
        log[warning ? "warn" : "debug"]("a file could not be fetched yet", {
          path: change.path,
          why: messageOf(error),
          ...warning,
        });
        taken = Math.min(taken, change.sequence - 1);
      }
    });
    return taken;
  }

  /** Drops files that the others have erased (P14). The old process did so, too, but this disk may be a copy from before. */
  async #dropErased(changes: readonly Change[]): Promise<void> {
    const isHeld = ({ path, ballot, erased }: Change): boolean => {
      const held = this.#replica.accepted(path).ballot;
      return erased === true && !isAbsent(held) && compareBallots(held, ballot) <= 0;
    };
    if (!changes.some(isHeld)) return;
    await this.#replica.write(() => ({ dropped: changes.filter(isHeld).map(({ path }) => path) }));
  }

  #missed({ path, ballot, erased }: Change): boolean {
    if (erased) return false; // then it was erased here, too, or nothing older can be accepted here (P14)
    if (!isRegisterName(path)) return false; // the peer's row is damaged: no register can have this name
    const configuration = this.#maps.map.partitions[partitionOf(this.#maps.map, path)];
    if (configuration === undefined || !isReplica(configuration, this.#maps.self)) return false;
    try {
      return compareBallots(ballot, this.#replica.accepted(path).ballot) > 0;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return true; // the row here cannot be read; taking the file over will report that
    }
  }

  async #take(peer: NodeNumber, path: Path): Promise<void> {
    await this.#reconciler.takeFrom(peer, path, this.#isEntering ? peer : this.#maps.self);
    if (!this.#isEntering) await this.#onFetched(path);
    else if (this.#takenEntering.length < SUSPECTED_FILES_MAX) this.#takenEntering.push(path);
  }
}
