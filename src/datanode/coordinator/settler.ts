/**
 * Settles files (P11), on this node or through another replica. To settle a file is to make sure that W replicas hold its current
 * value. The coordinator also uses this to read other files, such as a bucket's settings, while it changes one.
 */
import { isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { configurationOf, partitionOf, replicasOf } from "../../core/cluster/map/map.ts";
import { KIB, OPERATION_BUDGET_MS, QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { isAbsent } from "../../core/register/ballot.ts";
import { absentHead } from "../../core/register/head.ts";
import type { NextPromise } from "../../core/register/next-promise.ts";
import { decodeHeld } from "../../core/register/reader.ts";
import { headCodec } from "../../core/wire/codec.ts";
import { type Head, type Settled, Want } from "../../core/wire/generated/messages.ts";
import { TimeSlice } from "../../core/workers/time-slice.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import { Attempt } from "./attempt.ts";
import type { WaitingChange } from "./combined-changes.ts";
import type { FileQueues } from "./file-queue.ts";
import type { Promises, Rounds, Try } from "./rounds.ts";

/** A head of this size takes about a millisecond to decode. */
const SMALL_HEAD_BYTES = 32 * KIB;

export class Settler {
  readonly #runtime: Runtime;
  readonly #maps: AdoptedMap;
  readonly #peers: Peers;
  readonly #queues: FileQueues<NextPromise, WaitingChange>;
  readonly #rounds: Rounds;
  readonly #slice: TimeSlice;
  /** For each file, the settle that is queued but has not begun. Concurrent readers of the file share it (P11). */
  readonly #settles = new Map<Path, Promise<Settled>>();

  constructor(runtime: Runtime, maps: AdoptedMap, peers: Peers, queues: FileQueues<NextPromise, WaitingChange>, rounds: Rounds) {
    this.#runtime = runtime;
    this.#maps = maps;
    this.#peers = peers;
    this.#queues = queues;
    this.#rounds = rounds;
    this.#slice = new TimeSlice(runtime);
  }

  /** Makes the file's current value chosen and returns it (P11). @throws as Coordinator.mutate, but never OUTCOME_UNKNOWN */
  settle(path: Path, budgetMs: number, trace?: string): Promise<Settled> {
    const waiting = this.#settles.get(path);
    if (waiting !== undefined) return waiting;
    const attempt = new Attempt(this.#runtime, path, budgetMs, trace);
    let begun = false; // true at once if the queue of the file is empty
    const settled = this.#queues.run(path, () => {
      begun = true;
      this.#settles.delete(path); // later readers need a new settle, which sees later writes
      return this.#rounds.untilDone(attempt, async (at) => {
        const prepared = await this.#rounds.prepare(attempt, at);
        if (prepared === "retry") return "retry";
        if (prepared.knownChosen) return { ballot: prepared.accepted, head: prepared.head };
        return await this.#proposeAgain(attempt, at, prepared);
      });
    });
    if (begun) return settled;
    this.#settles.set(path, settled);
    // The settle fails without beginning if the queue is full, and must then be forgotten here.
    settled.catch(() => this.#settles.get(path) === settled && this.#settles.delete(path));
    return settled;
  }

  /**
   * As `settle`, but the value is accepted at a new ballot even if it is known to be chosen. For an absent file, a head without
   * versions is accepted (P22). After that, a proposal whose phase 1 ended earlier can no longer become chosen, unless the
   * returned head shows it.
   */
  settleAnew(path: Path, budgetMs: number, trace?: string): Promise<Settled> {
    const attempt = new Attempt(this.#runtime, path, budgetMs, trace);
    return this.#queues.run(path, () =>
      this.#rounds.untilDone(attempt, async (at) => {
        const prepared = await this.#rounds.prepare(attempt, at, { willPropose: true });
        if (prepared === "retry") return "retry";
        return await this.#proposeAgain(attempt, at, prepared);
      }),
    );
  }

  /**
   * Returns the head as it was proposed. Its encoding may differ from the one that phase 1 showed, and a replica that learns the
   * result must store the same bytes as those that accepted it (I3).
   */
  async #proposeAgain(attempt: Attempt, at: Try, prepared: Promises): Promise<Settled | "retry"> {
    const head = headCodec.encode(this.#rounds.headFound(attempt.path, prepared.accepted, prepared));
    const outcome = await this.#rounds.settle(attempt, at, prepared);
    return outcome === "chosen" ? { ballot: at.ballot, head } : "retry";
  }

  /**
   * Settles the file, on this node or through another replica, and returns its head. The head of an absent file has no version.
   * `elsewhereMs` is the timeout for each other replica.
   * @throws QdfsError if no replica could settle it now
   */
  async settledHead(path: Path, how: "settle" | "settleAnew", elsewhereMs = OPERATION_BUDGET_MS): Promise<Head> {
    const [maps, peers] = [this.#maps, this.#peers];
    if (maps.numberOf(path) !== undefined) return await this.#headOf(await this[how](path, OPERATION_BUDGET_MS));
    const configuration = configurationOf(maps.map, partitionOf(maps.map, path));
    const settle = { path, budgetMs: elsewhereMs, anew: how === "settleAnew" };
    let failure: unknown = new QdfsError("QUORUM_UNAVAILABLE", `no replica of ${path} could settle it`);
    for (const node of peers.inOrder(replicasOf(configuration))) {
      try {
        const { settled } = await peers.call(node, configuration.number, { settle }, elsewhereMs);
        if (settled) return await this.#headOf(settled);
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        failure = error;
      }
    }
    throw failure;
  }

  /** Many settles can end at once, so large heads are decoded in turns. */
  #headOf({ head }: Settled): Head | Promise<Head> {
    if (head.length > SMALL_HEAD_BYTES) return this.#slice.run(() => decodeHeld(head));
    return head.length === 0 ? absentHead(0) : decodeHeld(head);
  }
}

/** Reads a file's head from any replica, the fastest first. The head may be stale. Undefined if no replica answers. */
export async function anyHead(
  { maps, peers }: { readonly maps: AdoptedMap; readonly peers: Peers },
  path: Path,
): Promise<Head | undefined> {
  const configuration = configurationOf(maps.map, partitionOf(maps.map, path));
  for (const node of peers.inOrder(replicasOf(configuration))) {
    try {
      const read = { path, want: Want.HEAD, version: 0 };
      const { held } = await peers.call(node, configuration.number, { read }, QUORUM_TIMEOUT_MS);
      if (held) return isAbsent(held.ballot) ? absentHead(0) : decodeHeld(held.head);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
    }
  }
  return undefined;
}
