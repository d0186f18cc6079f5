/**
 * The fast read (P11): ask R replicas, one for the content and the others for their ballots. It takes one round trip and writes
 * nothing. Let m be the highest ballot in the answers. The read returns m if a holder of exactly m knows it is chosen, if N-R+1
 * answers hold exactly m, or if all R replicas say that the file is absent. Otherwise it asks more replicas. If that does not
 * decide it, a coordinator settles the file and the read waits for the result. If the file may have been erased between two
 * answers, a holder of m is asked again (mayBeErased).
 *
 * Why this is linearizable (I4). Whatever was chosen or returned before the read began is held, or extended, by W or by N-R+1
 * replicas. Any R replicas include one of these, so m is at least as new. m will not be lost: it is chosen, or it is on N-R+1
 * replicas, which meet the R promises of every later phase 1, so later values extend it. "Absent" needs only R answers: the
 * lowest ballot is known to be chosen, and the R answers would have shown anything that was chosen before. Ballots from before
 * the previous configuration are not counted (isCountable).
 *
 * While fewer than W replicas are left, nothing can be settled. A read that accepts doubt then returns m (P73).
 */
import { assert, codeOf, isOperatingFailure, messageOf, QdfsError } from "../base/errors.ts";
import type { NodeNumber, Path } from "../base/ids.ts";
import { isStaleMapError } from "../cluster/map/stale.ts";
import { LAST_ANSWERS_MS, QUORUM_TIMEOUT_MS, READ_HEDGE_MS } from "../limits.ts";
import type { Cancel, Clock, Timers } from "../ports.ts";
import { headCodec } from "../wire/codec.ts";
import type { AnswerBody, Ballot, Configuration, Head, Held, RequestBody, Settled } from "../wire/generated/messages.ts";
import { Want } from "../wire/generated/messages.ts";
import { QuorumSelector } from "./asking.ts";
import { isAbsent } from "./ballot.ts";
import { mayBeErased, stillHolds } from "./erased.ts";
import { type NewestBallot, newestIn } from "./newest.ts";
import { canOnlyRead, decisiveNeed, reaches, readNeed, Tally } from "./quorum.ts";

export interface SentShard {
  readonly node: NodeNumber;
  readonly bytes: Uint8Array;
}

export interface RegisterRead {
  readonly ballot: Ballot;
  /** Undefined if the file is absent: never written, or erased. A deleted file has a head whose version is a tombstone. */
  readonly head: Head | undefined;
  /** The requested inline bytes, if the replica that was asked for content holds them. Not verified yet. */
  readonly content: Uint8Array | undefined;
  /** The shards that other replicas with the same ballot have sent (P77). Not verified yet. */
  readonly shards?: readonly SentShard[];
  /** The replica that the head and the content come from. */
  readonly node: NodeNumber;
  readonly asked: readonly NodeNumber[];
  /** Whether a coordinator had to settle the file. */
  readonly settled: boolean;
  /** Replicas that answered with an older value or none, although there is a newer one. */
  readonly behind: readonly NodeNumber[];
}

/** Timing that reads share with each other (routing/replica-choice.ts). */
export interface ReadPace {
  /** The hedging delay: after this long without an answer from a replica, one more replica may be asked. */
  readonly hedgeMs: number;
  /** Whether to hedge for the `late` replicas: one of them shows no sign of life, or the hedging budget is not used up. */
  mayReplace(late: readonly NodeNumber[]): boolean;
  answered(node: NodeNumber, tookMs: number): void;
  overdue(node: NodeNumber, tookMs: number): void;
}

export interface RegisterReadRequest {
  readonly path: Path;
  readonly configuration: Configuration;
  readonly want: "head" | "content";
  /** With `content`: the version to read; 0 is the current one. */
  readonly version: number;
  /** Whether the rows may be thin, so that the replicas that are asked for their ballots should add their shards (P77). */
  readonly asksForShards?: boolean;
  /** Every replica of the configuration, best first. */
  readonly order: readonly NodeNumber[];
  readonly pace: ReadPace;
  call(node: NodeNumber, body: RequestBody, timeoutMs: number): Promise<AnswerBody>;
  /** Called for replicas that have another configuration. */
  stale(node: NodeNumber): void;
  /** Has a coordinator settle the file. The head in its answer is known to be chosen. */
  settle(budgetMs: number): Promise<Settled>;
  /** Set if the read may return a value in doubt (P73). `isAway` says whether a replica is known not to answer now. */
  readonly doubt?: { isAway(node: NodeNumber): boolean } | undefined;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly budgetMs: number;
}

/**
 * @throws QdfsError QUORUM_UNAVAILABLE with the counts; CONFIGURATION_STALE from a replica with a newer map; anything that
 * `settle` throws
 */
export function readRegister(request: RegisterReadRequest): Promise<RegisterRead> {
  return new Promise((resolve, reject) => new Reading(request, resolve, reject).begin());
}

interface Answered {
  readonly held: Held;
  /** Undefined if only the ballot was asked for, or if the file is absent. */
  readonly head: Head | undefined;
}

class Reading {
  readonly #request: RegisterReadRequest;
  readonly #resolve: (read: RegisterRead) => void;
  readonly #reject: (error: unknown) => void;
  readonly #answers = new Map<NodeNumber, Answered>();
  readonly #askedAtMs = new Map<NodeNumber, number>();
  readonly #tally: Tally;
  readonly #asking: QuorumSelector;
  /** What a read of the whole value asks for. */
  readonly #wanted: Want;
  readonly #startedMs: number;
  #cancelHedge: Cancel | undefined;
  /** Whether a quorum was asked. */
  #hasBegun = false;
  #fetching = false;
  #done = false;

  constructor(request: RegisterReadRequest, resolve: (read: RegisterRead) => void, reject: (error: unknown) => void) {
    this.#request = request;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#wanted = request.want === "content" ? Want.CONTENT : Want.HEAD;
    this.#tally = new Tally(request.configuration, readNeed);
    this.#asking = new QuorumSelector(request.configuration, request.order, this.#tally, (node) => this.#ask(node));
    this.#startedMs = request.clock.monotonicMs();
  }

  begin(): void {
    this.#asking.askEnough();
    this.#hasBegun = true;
    this.#armHedge(this.#request.pace.hedgeMs);
  }

  #leftMs(nowMs = this.#request.clock.monotonicMs()): number {
    return Math.max(1, this.#request.budgetMs - (nowMs - this.#startedMs));
  }

  /**
   * At first, one replica is asked for the value, and the others for their ballots. Each later one is asked for the value, too,
   * because the first one may be the slow one.
   */
  #ask(node: NodeNumber): void {
    const { path, version, clock, asksForShards } = this.#request;
    const ofOthers = asksForShards ? Want.SHARD : Want.BALLOT;
    const want = this.#hasBegun || this.#askedAtMs.size === 0 ? this.#wanted : ofOthers;
    const nowMs = clock.monotonicMs();
    this.#askedAtMs.set(node, nowMs);
    this.#request.call(node, { read: { path, want, version } }, Math.min(this.#leftMs(nowMs), QUORUM_TIMEOUT_MS)).then(
      (answer) => {
        this.#request.pace.answered(node, clock.monotonicMs() - nowMs); // also if the answer comes too late for this read
        this.#answer(node, want, answer);
      },
      (error) => this.#failed(node, error),
    );
  }

  /** Time since the node was asked. */
  #waitedMs(node: NodeNumber): number {
    const nowMs = this.#request.clock.monotonicMs();
    return nowMs - (this.#askedAtMs.get(node) ?? nowMs);
  }

  #armHedge(delayMs: number): void {
    this.#cancelHedge = this.#request.timers.after(delayMs, () => this.#hedge());
  }

  /**
   * The late replicas take longer than nearly all answers do. Ask one more. If all have been asked and R have answered, settle.
   */
  #hedge(): void {
    if (this.#done) return;
    if (this.#mayReturnInDoubt()) this.#decide(); // the late replicas count as away by now
    if (this.#done) return;
    const { pace } = this.#request;
    const late = this.#asking.late(this.#answers);
    for (const node of late) pace.overdue(node, this.#waitedMs(node));
    const undecided = this.#tally.vote() === "won" && !this.#fetching;
    const canGoOn = this.#asking.hasMore || undecided;
    if (canGoOn && pace.mayReplace(late) && this.#asking.askNext() === undefined) {
      this.#finish();
      this.#settle();
      return;
    }
    this.#armHedge(READ_HEDGE_MS);
  }

  #finish(): void {
    this.#done = true;
    this.#cancelHedge?.();
  }

  #failed(node: NodeNumber, error: unknown): void {
    if (this.#done) return;
    if (codeOf(error) === "CONFIGURATION_STALE") this.#request.stale(node);
    if (isStaleMapError(error) || !(error instanceof QdfsError)) {
      this.#finish();
      this.#reject(error);
      return;
    }
    this.#tally.no(node, messageOf(error), codeOf(error));
    if (this.#tally.vote() === "lost") {
      // Wait briefly for the last answers, so that the error has complete counts.
      this.#cancelHedge?.();
      this.#cancelHedge = this.#request.timers.after(LAST_ANSWERS_MS, () => {
        this.#finish();
        this.#reject(this.#tally.unavailable("read"));
      });
      return;
    }
    this.#asking.askNext();
    this.#asking.askEnough();
    this.#decide();
  }

  #answer(node: NodeNumber, want: Want, answer: AnswerBody): void {
    if (this.#done) return;
    try {
      this.#answers.set(node, answered(want, answer));
    } catch (error) {
      this.#failed(node, error);
      return;
    }
    this.#tally.yes(node);
    this.#decide();
  }

  #decide(): void {
    if (this.#tally.vote() !== "won") return;
    const newest = newestIn(this.#answers, ({ held }) => held);
    const isKnown = decidesRead(newest, this.#request.configuration);
    if (isKnown) this.#deliver(newest);
    else if (this.#mayReturnInDoubt()) this.#deliver(newest);
    else if (this.#allOthersFailed()) this.#widenOrSettle();
  }

  /** Whether the caller accepts doubt, and all replicas that are left have answered, but are too few for a settle. */
  #mayReturnInDoubt(): boolean {
    const { configuration, doubt, order } = this.#request;
    if (doubt === undefined || !canOnlyRead(configuration, this.#tally.voters)) return false;
    return order.every((node) => this.#answers.has(node) || this.#tally.failed(node) || doubt.isAway(node));
  }

  /** All answers are in, but undecided. Ask more replicas, or settle if there are none left. */
  #widenOrSettle(): void {
    if (this.#asking.askNext() !== undefined) return;
    this.#finish();
    this.#settle();
  }

  #allOthersFailed(): boolean {
    return this.#asking.asked.every((node) => this.#answers.has(node) || this.#tally.failed(node));
  }

  #deliver({ ballot, holders, forgottenByAbsent }: NewestBallot): void {
    if (isAbsent(ballot)) {
      const [node] = holders;
      assert(node !== undefined, "an absent file has a holder of the absent ballot");
      this.#finish();
      this.#resolve({ ballot, head: undefined, content: undefined, node, asked: this.#asking.asked, settled: false, behind: [] });
      return;
    }
    let best: { node: NodeNumber; held: Held; head: Head } | undefined;
    for (const node of holders) {
      const { held, head } = this.#answers.get(node) ?? {};
      if (held === undefined || head === undefined) continue;
      if (best === undefined || (held.contentHeld && !best.held.contentHeld)) best = { node, held, head };
    }
    if (best === undefined) {
      this.#fetchHead(holders);
      return;
    }
    this.#finish();
    const { node, held, head } = best;
    const content = held.contentHeld ? held.content : undefined;
    const behind = [...this.#answers.keys()].filter((each) => !holders.has(each));
    const shards: SentShard[] = [];
    for (const [other, answer] of this.#answers)
      if (other !== node && answer.held.contentHeld && holders.has(other))
        shards.push({ node: other, bytes: answer.held.content });
    const read = { ballot, head, content, shards, node, asked: this.#asking.asked, settled: false, behind };
    if (behind.length > 0 && mayBeErased(head, forgottenByAbsent)) this.#resolveIfHeld(read);
    else this.#resolve(read);
  }

  /** Asks the holder again. Unless it confirms that it still holds the value, settle. */
  #resolveIfHeld(read: RegisterRead): void {
    const timeoutMs = Math.min(this.#leftMs(), QUORUM_TIMEOUT_MS);
    stillHolds(this.#request.path, read.ballot, (body) => this.#request.call(read.node, body, timeoutMs))
      .catch((error: unknown) => {
        if (!isOperatingFailure(error)) throw error;
        return false;
      })
      .then((isHeld) => (isHeld ? this.#resolve(read) : this.#settle()))
      .catch(this.#reject);
  }

  /**
   * The replica that was asked for the head was behind, so ask a holder of m. Its answer may be newer than m by now, and is then
   * judged anew. If it fails, or its head is damaged, settle.
   */
  #fetchHead(holders: ReadonlySet<NodeNumber>): void {
    const [node] = holders;
    if (this.#fetching || node === undefined) return;
    this.#fetching = true;
    const want = this.#wanted;
    const body = { read: { path: this.#request.path, want, version: this.#request.version } };
    const fetched = this.#request.call(node, body, Math.min(this.#leftMs(), 4 * READ_HEDGE_MS));
    fetched
      .then((answer) => answered(want, answer))
      .then(
        (answer) => {
          this.#fetching = false;
          if (this.#done) return;
          this.#answers.set(node, answer);
          this.#decide();
        },
        () => {
          this.#fetching = false;
          if (this.#done) return;
          this.#finish();
          this.#settle();
        },
      );
  }

  #settle(): void {
    this.#request
      .settle(this.#leftMs())
      .then(({ ballot, head }) =>
        this.#resolve({
          ballot,
          head: isAbsent(ballot) ? undefined : decodeHeld(head),
          content: undefined,
          node: ballot.node,
          asked: this.#asking.asked,
          settled: true,
          behind: [],
        }),
      )
      .catch(this.#reject);
  }
}

/** Whether a read may return the newest value that R answers show. */
export function decidesRead(newest: NewestBallot, configuration: Configuration): boolean {
  const { ballot, holders } = newest;
  return newest.isMarked || (isCountable(ballot, configuration) && reaches(configuration, decisiveNeed, holders));
}

/**
 * Whether N-R+1 holders of this ballot decide a read. They do if the phase 1 of every higher ballot met one of them. This is true
 * for ballots of this configuration. It is also true for the configuration before: one of the two is joint and contains the
 * other's set, so those phases 1 met R replicas of a set that is still in force.
 *
 * An older ballot may have a higher one beside it whose phase 1 needed fewer promises. Example: of five replicas with W=4 and
 * R=2, two hold m, and the fifth holds b, which is above m, after promises of the third and fourth. Now W=2 and R=4 are in force.
 * Four answers can show m twice, which is N-R+1, while later answers show b.
 */
function isCountable(ballot: Ballot, { number }: Configuration): boolean {
  return ballot.configuration + 1 >= number;
}

/** Decodes a replica's answer to a read. @throws QdfsError: the answer is useless and counts as a failure */
function answered(want: Want, { held }: AnswerBody): Answered {
  if (!held) throw new QdfsError("BAD_REQUEST", "unexpected answer to a read");
  if (want === Want.BALLOT || want === Want.SHARD || isAbsent(held.ballot)) return { held, head: undefined };
  return { held, head: decodeHeld(held.head) };
}

/** @throws QdfsError CORRUPT */
export function decodeHeld(head: Uint8Array): Head {
  try {
    return headCodec.decode(head);
  } catch (error) {
    throw new QdfsError("CORRUPT", `holds a damaged head: ${messageOf(error)}`);
  }
}
