/**
 * The two phases of CASPaxos (Rystsov 2018) with flexible quorums (Howard 2016). They return what they learn about ballots,
 * and the coordinator decides what comes next.
 */
import { NO_BYTES } from "../base/bytes.ts";
import { detailsOf } from "../base/error-details.ts";
import { assert, type ErrorCode, isDefinite, messageOf, QdfsError } from "../base/errors.ts";
import type { NodeNumber, Path } from "../base/ids.ts";
import { isStaleMapError } from "../cluster/map/stale.ts";
import { LAST_ANSWERS_MS, PREPARE_HEDGE_MS, QUORUM_TIMEOUT_MS } from "../limits.ts";
import type { Cancel, Timers } from "../ports.ts";
import { readableHead } from "../wire/codec.ts";
import type { Accept, AnswerBody, Ballot, Configuration, Promised, RequestBody } from "../wire/generated/messages.ts";
import { QuorumSelector } from "./asking.ts";
import { ABSENT, highestBallot, isAbsent } from "./ballot.ts";
import { mayBeErased } from "./erased.ts";
import { newestIn } from "./newest.ts";
import { diskCode, fullCode, reaches, readNeed, Tally, type Vote, writeNeed } from "./quorum.ts";

/** How the proposer reaches the replicas. Calls reject as Session.call does. */
export interface Replicas {
  call(node: NodeNumber, configuration: number, body: RequestBody, timeoutMs: number): Promise<AnswerBody>;
  /** Sorts the nodes best first, beginning with the proposer's own replica. */
  inOrder(nodes: readonly NodeNumber[]): NodeNumber[];
  /** Returns the hedging policy. Called once for each prepare. */
  hedging(): HedgingPolicy;
}

export interface HedgingPolicy {
  /** The hedging delay: after this long without a promise from a replica, one more replica may be asked. */
  readonly afterMs: number;
  /** Whether another replica may be asked in place of the `late` ones, which have not answered for `waitedMs`. */
  mayReplace(late: readonly NodeNumber[], waitedMs: number): boolean;
}

export type PrepareOutcome =
  | {
      readonly kind: "promised";
      /** The highest accepted ballot that the R promises showed, and the value accepted at it. */
      readonly accepted: Ballot;
      readonly head: Uint8Array;
      /** P6: a holder has marked it as chosen, W answers hold exactly this ballot, or the file is absent. */
      readonly knownChosen: boolean;
      readonly holders: ReadonlySet<NodeNumber>;
      readonly forgotten: number;
      /** The file may have been erased between two of the promises. Ask a holder again (mayBeErased). */
      readonly inDoubt: boolean;
      readonly promises: ReadonlyMap<NodeNumber, Promised>;
    }
  | { readonly kind: "refused"; readonly floor: Ballot };

export type ProposalOutcome =
  /** W replicas of each set hold the value on disk, so it is chosen. */
  | { readonly kind: "chosen"; readonly acks: number }
  /**
   * Replicas have promised a higher ballot. With `mayHaveTaken`, a replica may have accepted the value, so it may be chosen after
   * all. Phase 1 will show it.
   */
  | { readonly kind: "refused"; readonly floor: Ballot; readonly mayHaveTaken: boolean }
  /** Too few replicas answered. The value may still become chosen. */
  | { readonly kind: "undecided"; readonly error: QdfsError }
  /** No replica accepted the value, and none can any more. It will never be chosen. */
  | { readonly kind: "failed"; readonly error: QdfsError };

export interface Round {
  readonly path: Path;
  readonly configuration: Configuration;
  readonly ballot: Ballot;
  /** The counter of the ballot to promise along with the accept (P7). */
  readonly next?: number;
  readonly replicas: readonly NodeNumber[];
  /** Called when a full replica is asked to accept from its reserve (P6). Without this function, none is asked. */
  readonly onReserveUse?: ((node: NodeNumber) => void) | undefined;
}

/**
 * Phase 1: collects R promises of every set for `ballot`. It asks R replicas, and one more whenever one fails, or is late and may
 * be replaced.
 * @throws QdfsError QUORUM_UNAVAILABLE with the counts; nothing was proposed
 */
export function prepare(round: Round, replicas: Replicas, timers: Timers): Promise<PrepareOutcome> {
  assert(round.ballot.configuration === round.configuration.number, "a ballot is prepared in its own configuration (P5)");
  return new Preparing(round, replicas, timers).run();
}

class Preparing {
  readonly #round: Round;
  readonly #replicas: Replicas;
  readonly #timers: Timers;
  readonly #hedging: HedgingPolicy;
  readonly #tally: Tally;
  readonly #asking: QuorumSelector;
  readonly #promises = new Map<NodeNumber, Promised>();
  readonly #result = Promise.withResolvers<PrepareOutcome>();
  #isDone = false;
  #waitedMs = 0;
  #cancelTimer: Cancel | undefined;

  constructor(round: Round, replicas: Replicas, timers: Timers) {
    this.#round = round;
    this.#replicas = replicas;
    this.#timers = timers;
    this.#hedging = replicas.hedging();
    this.#tally = new Tally(round.configuration, readNeed);
    const order = replicas.inOrder(round.replicas);
    this.#asking = new QuorumSelector(round.configuration, order, this.#tally, (node) => this.#ask(node));
  }

  run(): Promise<PrepareOutcome> {
    this.#asking.askEnough();
    this.#hedge(this.#hedging.afterMs);
    return this.#result.promise;
  }

  #ask(node: NodeNumber): void {
    const { path, ballot, configuration } = this.#round;
    this.#replicas.call(node, configuration.number, { prepare: { path, ballot } }, QUORUM_TIMEOUT_MS).then(
      (answer) => this.#answered(node, answer),
      (error) => this.#failed(node, error),
    );
  }

  #answered(node: NodeNumber, answer: AnswerBody): void {
    if (this.#isDone) return;
    if (answer.refused) {
      this.#finish();
      this.#result.resolve({ kind: "refused", floor: answer.refused.floor });
    } else if (answer.promised) {
      this.#tally.yes(node);
      this.#promises.set(node, answer.promised);
      if (this.#tally.vote() !== "won") return;
      this.#finish();
      this.#result.resolve(evaluate(this.#round.configuration, this.#promises));
    } else this.#failed(node, new QdfsError("BAD_REQUEST", "unexpected answer to a prepare"));
  }

  #failed(node: NodeNumber, error: unknown): void {
    if (this.#isDone) return;
    if (mustSurface(error)) {
      this.#finish();
      this.#result.reject(error);
      return;
    }
    this.#tally.no(node, messageOf(error), diskCode(error));
    if (this.#tally.vote() === "lost") this.#giveUp();
    else {
      this.#asking.askNext();
      this.#asking.askEnough();
    }
  }

  /** The vote is lost. Waits briefly for the last answers, so that the error has complete counts. */
  #giveUp(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#timers.after(LAST_ANSWERS_MS, () => {
      this.#finish();
      this.#result.reject(this.#tally.unavailable("write"));
    });
  }

  #finish(): void {
    this.#isDone = true;
    this.#cancelTimer?.();
  }

  /** Asks one more replica after some time, if those that are late may be replaced. */
  #hedge(delayMs: number): void {
    if (!this.#asking.hasMore) return;
    this.#cancelTimer = this.#timers.after(delayMs, () => {
      this.#waitedMs += delayMs;
      if (this.#hedging.mayReplace(this.#asking.late(this.#promises), this.#waitedMs)) this.#asking.askNext();
      this.#hedge(PREPARE_HEDGE_MS);
    });
  }
}

/** True for errors that asking more replicas cannot fix: a bug, a wrong cluster, or a map that is older than the others'. */
function mustSurface(error: unknown): boolean {
  return !(error instanceof QdfsError) || isStaleMapError(error) || error.code === "WRONG_CLUSTER";
}

function evaluate(configuration: Configuration, promises: ReadonlyMap<NodeNumber, Promised>): PrepareOutcome {
  const { ballot: accepted, holders, isMarked, forgottenByAbsent } = newestIn(promises, (promised) => promised);
  const forgotten = Math.max(0, ...[...promises.values()].map((promised) => promised.forgotten));
  const heads = [...holders].flatMap((node) => promises.get(node)?.head ?? []);
  const head = heads.length === 0 ? NO_BYTES : heads.reduce(intactOf);
  // A ballot of another configuration is not counted. W of this configuration's sets say nothing about it: it may have been
  // accepted by W of only one of two sets.
  const knownChosen = isMarked || (accepted.configuration === configuration.number && reaches(configuration, writeNeed, holders));
  const inDoubt = !isAbsent(accepted) && forgottenByAbsent > 0 && isInDoubt(head, forgottenByAbsent);
  return { kind: "promised", accepted, head, knownChosen, holders, forgotten, inDoubt, promises };
}

/** Whether the file may have been erased during this round. Also true if the head cannot be decoded. */
function isInDoubt(bytes: Uint8Array, forgotten: number): boolean {
  const head = readableHead(bytes);
  return head === undefined || mayBeErased(head, forgotten);
}

/** One ballot has one value (I3). If the bytes of two replicas differ, one is damaged. Returns the one that can be decoded. */
function intactOf(a: Uint8Array, b: Uint8Array): Uint8Array {
  return Buffer.compare(a, b) === 0 || readableHead(a) !== undefined ? a : b;
}

/** `acks` replicas, the `holders`, hold the value, and `open` have not answered yet. */
export type OnAccept = (acks: number, chosen: boolean, open: number, holders: ReadonlySet<NodeNumber>) => void;

/**
 * Phase 1 folded into the accept (P24, folded.ts). `self` has promised the ballot, and knows that the value it accepted at `base`
 * is chosen.
 */
export interface FoldedPrepare {
  readonly self: NodeNumber;
  readonly base: Ballot;
  /** The base's `forgotten`. */
  readonly forgotten: number;
  /**
   * How long `self` waits for further replicas after the first has accepted. They may be enough, and then nobody has to wait for
   * our own disk. 0: not at all.
   */
  readonly waitMs: number;
  readonly timers: Timers;
}

/**
 * Phase 2: sends the value to every replica. Resolves when W of every set hold it, or when that has become impossible. `onAccept`
 * is called whenever a replica has answered or failed, also after the value is chosen. With `timers`, a proposal that one replica
 * has refused waits only QUORUM_TIMEOUT_MS for the others, because a higher ballot may succeed without a hung disk.
 */
export function propose(
  round: Round,
  value: Pick<Accept, "head" | "content" | "random" | "inline" | "combined">,
  replicas: Replicas,
  onAccept: OnAccept,
  folding?: FoldedPrepare,
  timers?: Timers,
): Promise<ProposalOutcome> {
  const { path, ballot, next } = round;
  assert(!next || next > ballot.counter, "the next ballot is above the proposed one (P7)");
  assert(folding === undefined || round.replicas.includes(folding.self), "only a replica skips phase 1 (P24)");
  return new Proposing(round, { path, ballot, next, ...value }, replicas, onAccept, folding, timers).run();
}

class Proposing {
  readonly #round: Round;
  readonly #accept: Accept;
  readonly #replicas: Replicas;
  readonly #onAccept: OnAccept;
  readonly #folding: FoldedPrepare | undefined;
  readonly #tally: Tally;
  readonly #done = Promise.withResolvers<ProposalOutcome>();
  /** The highest ballot that a replica has promised to others. */
  #floor: Ballot = ABSENT;
  /** True if a replica may have accepted the value without confirming it. */
  #isUnclear = false;
  /** Replicas that have neither answered nor failed. */
  #open: number;
  /** Our own replica, until it is asked. It must not be the first to accept (P24). */
  #own: NodeNumber | undefined;
  #cancelWait: Cancel | undefined;
  readonly #timers: Timers | undefined;
  #cancelGivingUp: Cancel | undefined;
  /** The accepts that full replicas have refused, but would take from their reserves. */
  readonly #refusedForRoom: { readonly node: NodeNumber; readonly accept: Accept }[] = [];

  constructor(
    round: Round,
    accept: Accept,
    replicas: Replicas,
    onAccept: OnAccept,
    folding: FoldedPrepare | undefined,
    timers?: Timers,
  ) {
    this.#timers = timers;
    this.#round = round;
    this.#accept = accept;
    this.#replicas = replicas;
    this.#onAccept = onAccept;
    this.#folding = folding;
    this.#tally = new Tally(round.configuration, writeNeed);
    this.#open = round.replicas.length;
    this.#own = folding?.self;
  }

  run(): Promise<ProposalOutcome> {
    const { replicas, ballot } = this.#round;
    const accept = this.#accept;
    const folding = this.#folding;
    const first = folding === undefined ? accept : { ...accept, base: folding.base, forgotten: folding.forgotten };
    // Send to the others first. Their accepts leave before the fsync of our own replica begins, so the fsyncs run in parallel.
    for (const node of replicas) if (node !== ballot.node) this.#send(node, first);
    if (folding === undefined && replicas.includes(ballot.node)) this.#send(ballot.node, accept);
    return this.#done.promise;
  }

  #send(node: NodeNumber, accept: Accept): void {
    this.#replicas
      .call(node, this.#round.configuration.number, { accept }, QUORUM_TIMEOUT_MS)
      .then(
        (answer) => this.#answered(node, answer),
        (error) => this.#failed(node, accept, error),
      )
      .then(() => this.#count())
      .catch(this.#done.reject);
  }

  #answered(node: NodeNumber, answer: AnswerBody): void {
    if (answer.accepted) {
      this.#tally.yes(node);
      this.#open -= 1;
    } else if (answer.refused) {
      this.#floor = highestBallot(this.#floor, answer.refused.floor);
      this.#refused(node, "has promised a higher ballot");
    } else {
      this.#isUnclear = true;
      this.#refused(node, "unexpected answer to an accept");
    }
  }

  #failed(node: NodeNumber, accept: Accept, error: unknown): void {
    if (!(error instanceof QdfsError)) throw error;
    if (detailsOf(error, "STORAGE_FULL").hasReserve && !accept.useReserve) this.#refusedForRoom.push({ node, accept });
    this.#isUnclear ||= !isDefinite(error.code);
    this.#refused(node, messageOf(error), diskCode(error));
  }

  #refused(node: NodeNumber, cause: string, code?: ErrorCode): void {
    this.#tally.no(node, cause, code);
    this.#open -= 1;
    if (this.#own === undefined || this.#open > 1 || this.#tally.count > 0) return;
    this.#tally.skip(this.#own, "was not asked, because no other replica accepted");
    this.#own = undefined;
    this.#open = 0;
  }

  #count(): void {
    assert(this.#open >= 0, "each accept is answered at most once");
    const vote = this.#tally.vote();
    this.#onAccept(this.#tally.count, vote === "won", this.#open, this.#tally.voters);
    this.#proceed(vote);
  }

  #proceed(vote: Vote): void {
    const proposed = this.#outcome(vote);
    if (proposed?.kind === "undecided" && fullCode(proposed.error) && this.#resendToReserves()) return;
    if (proposed !== undefined) this.#cancelGivingUp?.();
    else if (!isAbsent(this.#floor)) this.#cancelGivingUp ??= this.#timers?.after(QUORUM_TIMEOUT_MS, () => this.#proceed("lost"));
    if (proposed !== undefined) this.#done.resolve(proposed);
    if (proposed === undefined || proposed.kind === "chosen") this.#askOwnInTime(vote);
    else {
      this.#cancelWait?.();
      this.#own = undefined;
    }
  }

  /**
   * Asks the full replicas once more, because a file whose newest value cannot be settled can be neither read nor deleted (P6).
   * Their acceptors have not seen the first accept, so for the protocol it only arrives late. Returns whether any was asked.
   */
  #resendToReserves(): boolean {
    const { onReserveUse } = this.#round;
    if (onReserveUse === undefined || this.#tally.count === 0) return false;
    for (const { node, accept } of this.#refusedForRoom.splice(0)) {
      onReserveUse(node);
      this.#open += 1;
      this.#send(node, { ...accept, useReserve: true });
    }
    return this.#open > 0;
  }

  /** The result of phase 2, or undefined while it is still open. */
  #outcome(vote: Vote): ProposalOutcome | undefined {
    if (vote === "won") return { kind: "chosen", acks: this.#tally.count };
    if (vote === "pending") return undefined;
    const mayHaveTaken = this.#isUnclear || this.#tally.count > 0;
    if (!isAbsent(this.#floor)) return { kind: "refused", floor: this.#floor, mayHaveTaken: mayHaveTaken || this.#open > 0 };
    if (this.#open > 0) return undefined; // wait for the last answers: if no replica accepted, the failure is certain
    if (mayHaveTaken) return { kind: "undecided", error: this.#tally.unavailable("write") };
    return { kind: "failed", error: this.#tally.unavailable("write") };
  }

  /** Once another replica has accepted, our own may accept too. That is delayed briefly if the others may form a quorum alone. */
  #askOwnInTime(vote: Vote): void {
    if (this.#own === undefined || this.#folding === undefined || this.#tally.count === 0) return;
    const { waitMs, timers } = this.#folding;
    if (vote === "pending" && this.#open > 1 && waitMs > 0) this.#cancelWait ??= timers.after(waitMs, () => this.#askOwn());
    else this.#askOwn(); // before the next change of the file begins
  }

  #askOwn(): void {
    this.#cancelWait?.();
    const node = this.#own;
    this.#own = undefined;
    if (node !== undefined) this.#send(node, this.#accept);
  }
}
