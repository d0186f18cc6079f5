/** How this node reaches the replicas of a configuration: itself by a function call, the others over their sessions. */
import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { durations } from "../../core/base/metrics/exposition.ts";
import { Histogram } from "../../core/base/metrics/histogram.ts";
import { nodeOf } from "../../core/cluster/map/map.ts";
import { PREPARE_HEDGE_MS, QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Clock, Runtime, Session, SessionDialer } from "../../core/ports.ts";
import type { HedgingPolicy, Replicas } from "../../core/register/proposer.ts";
import { isAway } from "../../core/routing/away.ts";
import { ReplicaChoice } from "../../core/routing/replica-choice.ts";
import { SmoothedTime } from "../../core/routing/smoothed.ts";
import { errorOf } from "../../core/wire/failure.ts";
import type { AnswerBody, Chosen, PeerTimes, RequestBody } from "../../core/wire/generated/messages.ts";
import type { AdoptedMap } from "./adopted-map.ts";

/** This node's own replica, called without a session or serialisation. */
export interface OwnReplica {
  submit(body: RequestBody & { readonly configuration: number }, reply: (answer: AnswerBody) => void): void;
  chosen(hint: Chosen): void;
}

export interface ReportedLoads {
  /** Operations in progress at a node, as last reported. */
  waitingAt(node: NodeNumber): number;
}

/** Minimum time between two measured accepts to one replica. There are too many to measure all. */
const MEASURE_ACCEPT_EVERY_MS = 100;

/** An answer proves for this long that a replica works. Under load, a measured accept renews that proof in time. */
const ANSWER_COUNTS_MS = 2.5 * MEASURE_ACCEPT_EVERY_MS;

/** Another replica counts as fast if its latency is within this factor of the local one, which has no network round trip. */
const QUICK_FACTOR = 4;

/** The latency statistics of one replica. The smoothed values reflect its most recent answers. */
interface Times {
  readonly lookUp: SmoothedTime;
  readonly accept: SmoothedTime;
  readonly lookUps: Histogram;
  readonly accepts: Histogram;
  acceptMeasuredAtMs: number;
  /** When a measured request was last answered. */
  answeredAtMs: number;
}

export class Peers {
  readonly #maps: AdoptedMap;
  readonly #own: OwnReplica;
  readonly #dialer: SessionDialer;
  readonly #clock: Clock;
  readonly #loads: ReportedLoads;
  readonly #choice: ReplicaChoice;
  readonly #times = new Map<NodeNumber, Times>();

  constructor(
    maps: AdoptedMap,
    own: OwnReplica,
    dialer: SessionDialer,
    { clock, random }: Pick<Runtime, "clock" | "random">,
    loads: ReportedLoads,
  ) {
    this.#maps = maps;
    this.#own = own;
    this.#dialer = dialer;
    this.#clock = clock;
    this.#loads = loads;
    this.#choice = new ReplicaChoice(clock, random, PREPARE_HEDGE_MS);
  }

  get self(): NodeNumber {
    return this.#maps.self;
  }

  session(node: NodeNumber): Session {
    return this.#dialer.session(nodeOf(this.#maps.map, node).grpc, node);
  }

  /** Sends a request to a replica, which may be the local one. Rejects if the replica fails or does not answer in time. */
  call(node: NodeNumber, configuration: number, body: RequestBody, timeoutMs: number): Promise<AnswerBody> {
    const called =
      node === this.self ? this.#callSelf(configuration, body) : this.session(node).call(configuration, body, timeoutMs);
    if (body.accept) this.#measureAccept(node, called);
    else if (node !== this.self && (body.prepare || body.sequence)) this.#measureLookUp(node, called);
    return called;
  }

  /** A view of the replicas whose requests carry this `traceparent`. It is undefined or empty if the operation is not traced. */
  within(trace: string | undefined): Replicas {
    if (!trace) return this;
    return {
      call: (node, configuration, body, timeoutMs) => this.call(node, configuration, { ...body, trace }, timeoutMs),
      inOrder: (nodes) => this.inOrder(nodes),
      hedging: () => this.hedging(),
    };
  }

  hint(node: NodeNumber, chosen: Chosen, isUrgent = false): void {
    if (node === this.self) this.#own.chosen(chosen);
    else this.session(node).hint(chosen, isUrgent);
  }

  /** Whether the node is known not to answer now: it refuses connections, or requests have gone unanswered for too long. */
  doubtful(node: NodeNumber): boolean {
    return node !== this.self && isAway(this.session(node));
  }

  /** Whether these nodes usually answer an accept about as fast as our own replica. */
  areQuick(nodes: readonly NodeNumber[]): boolean {
    const mostMs = QUICK_FACTOR * this.#of(this.self).accept.meanMs;
    return nodes.every((node) => !this.doubtful(node) && this.#of(node).accept.meanMs <= mostMs);
  }

  /** Whether the node is connected and answers, as far as we know. */
  ready(node: NodeNumber): boolean {
    return node === this.self || this.session(node).state === "ready";
  }

  /** As `ready`, but the node must have answered a moment ago. An idle session does not notice that a machine has lost power. */
  hasJustAnswered(node: NodeNumber): boolean {
    return node === this.self || (this.ready(node) && this.#clock.monotonicMs() - this.#of(node).answeredAtMs < ANSWER_COUNTS_MS);
  }

  /** Asks whether the node answers now. Returns the reason if it does not. */
  async probe(node: NodeNumber, timeoutMs: number): Promise<string | undefined> {
    try {
      await this.call(node, 0, { sequence: {} }, timeoutMs);
      return undefined;
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      return error.message;
    }
  }

  /**
   * This node first, then the others by expected answer time (routing/replica-choice.ts). Unstable nodes come after these, and
   * doubtful ones last.
   */
  inOrder(nodes: readonly NodeNumber[]): NodeNumber[] {
    const candidates = nodes.map((node) => {
      if (node === this.self) return { node, rank: 0, waiting: 0 };
      const waiting = Math.max(this.session(node).inFlight, this.#loads.waitingAt(node));
      const isHeldBack = nodeOf(this.#maps.map, node).held ?? false;
      return { node, rank: this.doubtful(node) ? 3 : isHeldBack ? 2 : 1, waiting };
    });
    return this.#choice.order(candidates);
  }

  /**
   * The policy for hedged requests: another replica is asked when one takes longer than nearly all answers do. The local replica
   * only waits for the local disk, so it is hedged only if that disk stalls.
   */
  hedging(): HedgingPolicy {
    this.#choice.began();
    const gone = (node: NodeNumber, waitedMs: number) =>
      node === this.self ? waitedMs >= PREPARE_HEDGE_MS : waitedMs >= QUORUM_TIMEOUT_MS || this.doubtful(node);
    const mayReplace = (late: readonly NodeNumber[], waitedMs: number): boolean => {
      for (const node of late) if (node !== this.self) this.#choice.overdue(node, waitedMs);
      return late.some((node) => gone(node, waitedMs)) || this.#choice.mayHedge();
    };
    return { afterMs: this.#choice.hedgeMs, mayReplace };
  }

  /** Measured answer times of the replicas, including this node's own. */
  times(): PeerTimes[] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#times].map(([number, { lookUp, accept }]) => ({
      number,
      lookUpMs: lookUp.meanMs,
      acceptMs: accept.meanMs,
      lookUpDeviationMs: lookUp.deviationMs,
      acceptDeviationMs: accept.deviationMs,
      ...(lookUp.isOldAt(nowMs) && { isLookUpOld: true }),
      ...(accept.isOldAt(nowMs) && { isAcceptOld: true }),
    }));
  }

  metrics(): string {
    const series = [...this.#times].flatMap(([number, { lookUps, accepts }]) => [
      [`peer="${nodeName(number)}",kind="look-up"`, lookUps] as const,
      [`peer="${nodeName(number)}",kind="accept"`, accepts] as const,
    ]);
    return durations(
      "qdfs_peer_round_trip_seconds",
      "Sampled response times of the replicas, including this DataNode. For a write (accept), they include the disk flush.",
      series,
    );
  }

  #callSelf(configuration: number, body: RequestBody): Promise<AnswerBody> {
    return new Promise((resolve, reject) => {
      this.#own.submit({ ...body, configuration }, (answer) => {
        if (answer.failure) reject(errorOf(answer.failure));
        else resolve(answer);
      });
    });
  }

  #measureLookUp(node: NodeNumber, called: Promise<AnswerBody>): void {
    this.#whenAnswered(called, (tookMs, nowMs) => {
      const times = this.#of(node);
      times.answeredAtMs = nowMs;
      times.lookUp.observe(tookMs, nowMs);
      times.lookUps.observe(tookMs);
      this.#choice.answered(node, tookMs);
    });
  }

  #measureAccept(node: NodeNumber, called: Promise<AnswerBody>): void {
    const times = this.#of(node);
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - times.acceptMeasuredAtMs < MEASURE_ACCEPT_EVERY_MS) return;
    times.acceptMeasuredAtMs = nowMs;
    this.#whenAnswered(called, (tookMs, endedAtMs) => {
      times.answeredAtMs = endedAtMs;
      times.accept.observe(tookMs, endedAtMs);
      times.accepts.observe(tookMs);
      if (node !== this.self) this.#choice.measured(node, tookMs);
    });
  }

  /**
   * Measures a successful call. A refusal is not measured, because it is quicker than the real work. Errors are handled by the
   * caller.
   */
  #whenAnswered(called: Promise<AnswerBody>, observe: (tookMs: number, nowMs: number) => void): void {
    const startedMs = this.#clock.monotonicMs();
    called.then(
      ({ refused }) => {
        const nowMs = this.#clock.monotonicMs();
        if (!refused) observe(nowMs - startedMs, nowMs);
      },
      () => {},
    );
  }

  #of(node: NodeNumber): Times {
    let times = this.#times.get(node);
    if (times === undefined) {
      times = {
        lookUp: new SmoothedTime(),
        accept: new SmoothedTime(),
        lookUps: new Histogram(),
        accepts: new Histogram(),
        acceptMeasuredAtMs: Number.NEGATIVE_INFINITY,
        answeredAtMs: Number.NEGATIVE_INFINITY,
      };
      this.#times.set(node, times);
    }
    return times;
  }
}
