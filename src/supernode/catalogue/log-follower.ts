/**
 * Follows the change log of one DataNode: asks for the entries after the last one read, and passes the answers to the
 * catalogue. The node answers as soon as there is something new. While no listing waits, it is asked at most every
 * FOLLOW_PAUSE_MS, so that a loaded cluster sends a few large batches instead of many small ones. For a watcher, the pause
 * is shorter (watched-pause.ts).
 */

import { exponentialMs } from "../../core/base/concurrency/backoff.ts";
import { Pauses } from "../../core/base/concurrency/sleep.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { formatOtherLevel, otherLevelIn, ownLevelOf } from "../../core/cluster/levels/store-level.ts";
import { isAnotherIncarnation } from "../../core/cluster/map/lineage.ts";
import { CHANGES_MAX, CHANGES_WAIT_MS, QUORUM_TIMEOUT_MS, RECONNECT_BASE_MS, RECONNECT_MAX_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Node, NodeHealth } from "../../core/wire/generated/messages.ts";
import type { Nodes } from "../membership/nodes.ts";
import type { Catalogue } from "./catalogue.ts";
import { watchedPauseMs } from "./watched-pause.ts";

/** Only a leader can tell this. An incarnation that a standby does not know may be the next one of its leader. */
export const FOLLOWS_COPY =
  "it follows another SuperNode, which has a copy of this one's directory. Use that one, or create a new one with --recover-from";

/** Pause between two reads of a change log while no listing waits. A few large batches are cheap. */
const FOLLOW_PAUSE_MS = 80;

/** Error codes which mean that no server, or the wrong server, answers at the DataNode's address. */
const NOT_REACHED: ReadonlySet<string> = new Set(["NODE_UNREACHABLE", "NODE_SILENT", "WRONG_CLUSTER", "ACCESS_DENIED"]);

export interface UnreachedLog {
  readonly sinceMs: number;
  readonly why: string;
}

/** A DataNode has refused a request because it has another store level (P45). */
export interface OtherLevel {
  /** When it last did so, monotonic. */
  readonly seenMs: number;
  /** What to upgrade. Undefined if the latest request has ended in another way. */
  readonly words: string | undefined;
}

/** A DataNode that is running answers at least this often, even if one request is lost. */
const ANSWERS_MS = 2 * (CHANGES_WAIT_MS + QUORUM_TIMEOUT_MS);

/** What the requests for its change log show about a DataNode. Every SuperNode knows this, whether it leads or not. */
export interface NodeReachability {
  readonly answers: boolean;
  /** The health that the DataNode reported in its last answer. */
  readonly health: NodeHealth | undefined;
}

export class LogFollower {
  readonly #number: NodeNumber;
  readonly #runtime: Runtime;
  readonly #nodes: Nodes;
  readonly #catalogue: Catalogue;
  /** True while a listing waits for the logs. */
  readonly #hurried: () => boolean;
  readonly #heard: (generation: number, incarnation: string) => void;
  readonly #isWatched: () => boolean;
  /** The number of changes in the last answer. */
  #batchSize = 0;
  #stopped = false;
  #failures = 0;
  /** True if an answer was processed since the start or since the last failure. */
  #inTouch = false;
  /** The alarm text if the DataNode's disk was rolled back to an older state. Kept until this process ends. */
  #rollback = "";
  /** Why the catalogue could not store what was read. */
  #untaken = "";
  /** Set if the node follows another SuperNode that has not replaced this one (generation-guard.ts), as text. */
  elsewhere = "";
  /** Since when requests fail although the node is up (monotonic), and why the last one did. */
  unreached: UnreachedLog | undefined;
  otherLevel: OtherLevel | undefined;
  readonly #pauses: Pauses;
  /** When the node last answered, monotonic. Negative infinity if a later request did not reach it. */
  #answeredMs: number;
  #health: NodeHealth | undefined;

  /** `heard` is called with the generation and incarnation that the node follows. */
  constructor(
    number: NodeNumber,
    runtime: Runtime,
    nodes: Nodes,
    catalogue: Catalogue,
    hurried: () => boolean,
    heard: (generation: number, incarnation: string) => void,
    isWatched: () => boolean,
  ) {
    this.#isWatched = isWatched;
    this.#number = number;
    this.#runtime = runtime;
    this.#pauses = new Pauses(runtime.timers);
    this.#nodes = nodes;
    this.#catalogue = catalogue;
    this.#hurried = hurried;
    this.#heard = heard;
    this.#answeredMs = runtime.clock.monotonicMs();
  }

  get reachability(): NodeReachability {
    const silentMs = this.#runtime.rest.silenceSince(this.#answeredMs, CHANGES_WAIT_MS);
    return { answers: silentMs < ANSWERS_MS, health: this.#health };
  }

  /** The alarm text for a problem with this change log, or empty if there is none. */
  get alarm(): string {
    return this.#untaken || this.#rollback;
  }

  /** Runs until `stop`. Rejects only on a bug. */
  async run(): Promise<void> {
    while (!this.#stopped) {
      try {
        const next = await this.#poll();
        this.#failures = 0;
        this.unreached = undefined;
        this.otherLevel = undefined;
        if (next === "later") await this.#pause(FOLLOW_PAUSE_MS);
        else if (next === "new" && !this.#hurried()) await this.#pause(this.#pauseMs);
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        this.#failed(error);
        await this.#pause(exponentialMs(RECONNECT_BASE_MS, this.#failures, RECONNECT_MAX_MS));
      }
    }
  }

  get #pauseMs(): number {
    const isAwaited = this.#batchSize > 0 && this.#isWatched();
    return isAwaited ? watchedPauseMs(this.#batchSize) : FOLLOW_PAUSE_MS;
  }

  stop(): void {
    this.#stopped = true;
    this.wake();
  }

  /** Ends a pause, because a listing waits or the node is back. */
  wake(): void {
    this.#pauses.end();
  }

  /**
   * Sends one request. Returns when to send the next one: `now` if there is more to read or the wait brought nothing,
   * `new` if all was read, `later` if the catalogue is full.
   */
  async #poll(): Promise<"now" | "new" | "later"> {
    const node = this.#nodes.node(this.#number);
    if (node === undefined) throw new QdfsError("NODE_UNREACHABLE", `${nodeName(this.#number)} is not a member`);
    if (this.#catalogue.isFull(node.diskId)) return "later"; // wait until some changes are listed
    const log = this.#catalogue.log(node.diskId);
    const after = log.through;
    // The first request is answered at once, because a listing needs to know how far the log reaches.
    const waitMs = this.#inTouch ? Math.max(CHANGES_WAIT_MS, this.#runtime.rest.periodMs) : 0;
    const body = { changes: { after, limit: CHANGES_MAX, waitMs, heads: true } };
    const askedMs = this.#runtime.clock.monotonicMs();
    const { changes } = await this.#nodes.call(this.#number, 0, body, waitMs + QUORUM_TIMEOUT_MS);
    if (this.#stopped) return "later";
    if (!changes)
      throw new QdfsError("BAD_REQUEST", `${nodeName(this.#number)} sent an unexpected answer to a request for changes`);
    this.#checkDisk(node, changes.diskId);
    this.#answeredMs = this.#runtime.clock.monotonicMs();
    this.#health = changes.health ?? undefined;
    this.#noteGeneration(changes.generation, changes.life ?? "");
    if (this.#stopped) return "later";
    if (log !== this.#catalogue.log(node.diskId)) return "now"; // the catalogue has begun anew
    if (changes.current < after) {
      this.#rolledBack(node, changes.current, after);
      return "now";
    }
    this.#catalogue.take(this.#number, changes);
    this.#batchSize = changes.changes.length;
    // A long log is listed page by page, because one transaction for all that can be pending would block this server for seconds.
    if (this.#hurried() || changes.through < changes.current) this.#catalogue.commit();
    this.#inTouch = true;
    this.#untaken = "";
    const isIdle = changes.current === after && this.#answeredMs - askedMs >= FOLLOW_PAUSE_MS;
    return isIdle || changes.through < changes.current ? "now" : "new";
  }

  #noteGeneration(generation: number, incarnation: string): void {
    this.#heard(generation, incarnation);
    const map = this.#nodes.map();
    if (generation > map.generation) {
      this.elsewhere = `it follows generation ${generation} of another SuperNode, and refuses the maps of this one. Stop this SuperNode, and complete the recovery of the other one`;
    } else if (generation === map.generation && isAnotherIncarnation(map, incarnation)) {
      this.elsewhere = FOLLOWS_COPY;
    } else this.elsewhere = "";
  }

  /** A node with another disk is not this member (I2), and its log says nothing about the member. */
  #checkDisk(node: Node, diskId: string): void {
    if (diskId === node.diskId) return;
    throw new QdfsError("NODE_UNREACHABLE", `the DataNode at ${node.grpc} has a different disk from ${nodeName(node.number)}`);
  }

  /** Sequence numbers never repeat (P19), so the disk has lost acknowledged writes. Reads its log again and raises an alarm. */
  #rolledBack(node: Node, current: number, after: number): void {
    this.#rollback = `the change log ends at ${current} but was read up to ${after} before: was its disk restored from a copy?`;
    this.#runtime.log.warn(`${nodeName(node.number)}: ${this.#rollback}`);
    this.#catalogue.log(node.diskId).restart();
  }

  #failed(error: unknown): void {
    this.#runtime.rest.use("a change log cannot be read");
    this.#failures += 1;
    this.#noteLevel(otherLevelIn(error));
    const code = codeOf(error);
    if (code === "STORAGE_FULL" || code === "DATA_DIR_UNUSABLE")
      this.#untaken = `its changes could not be listed: ${messageOf(error)}`;
    if (NOT_REACHED.has(code ?? "")) this.#answeredMs = Number.NEGATIVE_INFINITY;
    const isUnreached = this.#nodes.isUp(this.#number) && NOT_REACHED.has(code ?? "");
    const sinceMs = this.unreached?.sinceMs ?? this.#runtime.clock.monotonicMs();
    this.unreached = isUnreached ? { sinceMs, why: messageOf(error) } : undefined;
    if (this.#inTouch) {
      this.#runtime.log.info(`could not read the change log of ${nodeName(this.#number)}`, { error: messageOf(error) });
    }
    this.#inTouch = false;
  }

  #noteLevel(server: number | undefined): void {
    if (server === undefined) this.otherLevel &&= { ...this.otherLevel, words: undefined };
    else {
      const words = formatOtherLevel({ server, caller: ownLevelOf(this.#runtime) });
      this.otherLevel = { seenMs: this.#runtime.clock.monotonicMs(), words };
    }
  }

  async #pause(ms: number): Promise<void> {
    if (!this.#stopped) await this.#pauses.for(ms);
  }
}
