/**
 * Sends requests that only a SuperNode can answer: listings, usage, status, commands. Tries the known addresses, skipping
 * DataNodes. If the cluster has several SuperNodes, it does not wait for a silent one, and begins with the one that answered
 * last.
 */

import { otherCluster } from "../../core/access/token.ts";
import { backoffMs } from "../../core/base/concurrency/backoff.ts";
import { detailsOf, isUntrustedServer } from "../../core/base/error-details.ts";
import { codeOf, type ErrorCode, messageOf, QdfsError } from "../../core/base/errors.ts";
import { QUORUM_TIMEOUT_MS, RETRY_BASE_MS, RETRY_MAX_MS } from "../../core/limits.ts";
import type { Runtime, SuperNodeApi } from "../../core/ports.ts";
import { type HedgedAnswer, HedgedRequest, SUPERNODE_HEDGE_MS } from "../../core/routing/hedged-request.ts";
import type { ControlServers } from "./control-servers.ts";
import type { MapHolder } from "./map-holder.ts";

/** How long a client that has the map looks for a SuperNode. A live one answers a listing within LISTING_WAIT_MS. */
export const REACH_SUPERNODE_MS = 4_300;
/** How long a client retries while the SuperNodes report that there is no leader. A failover may need several elections. */
export const LEADERLESS_MS = 10_000;
/** The longest pause between two rounds over several SuperNodes. */
const TAKE_OVER_RETRY_MS = 200;
/** After an incomplete listing, the other SuperNodes have this long to give a complete one. */
const SECOND_OPINION_MS = 1_000;

/** Errors that mean "not a SuperNode, or not one that is serving": try the next address. */
const TRY_NEXT_ADDRESS: ReadonlySet<ErrorCode> = new Set([
  "CLUSTER_UNREACHABLE",
  "CLUSTER_WAITING",
  "CONFIGURATION_STALE",
  "NOT_ALLOWED",
  "SHUTTING_DOWN",
  "SUPERSEDED",
  "WRONG_CLUSTER",
]);

/** Errors of a server that is starting, or that is going to start again. */
const STARTING: ReadonlySet<ErrorCode> = new Set(["CLUSTER_WAITING", "SHUTTING_DOWN"]);
/** The errors that a SuperNode returns during a leader failover. */
const LEADERLESS: ReadonlySet<ErrorCode> = new Set(["SUPERSEDED", "CONFIGURATION_STALE"]);

/**
 * Whether CLUSTER_WAITING is a final answer. A running SuperNode includes `need` when it refuses for lack of DataNodes, whereas
 * one that is still starting does not.
 */
function isDecision(error: unknown): boolean {
  return detailsOf(error, "CLUSTER_WAITING").need !== undefined;
}

type Ask<Answer> = (server: SuperNodeApi) => Promise<Answer>;

interface CallTimes {
  /** The timeout for reaching a SuperNode. The default depends on why none answers. */
  readonly reachMs?: number | undefined;
  /** For a slow call: how long to wait for an answer before also asking another SuperNode. */
  readonly hedgeMs?: number;
}

export interface CallOptions<Answer> extends CallTimes {
  /** Whether another SuperNode may have a better answer. This one may be cut off from some DataNodes. */
  readonly isIncomplete?: (answer: Answer) => boolean;
}

interface CallProgress {
  readonly beganMs: number;
  readonly failures: Failures;
  /** The time that the call allows for a sleeping disk. It is 0 until the usual time has run out. */
  readonly spinUpMs: number;
}

/** The time limits of one round over all addresses. The two functions take the failures until then into account. */
interface RoundLimits {
  /** Whether the cluster has several SuperNodes. */
  readonly isSeveral: boolean;
  /** How long to wait for one server before also asking the next. */
  readonly hedgeMs: number;
  /** The longest pause before the next round. */
  readonly pauseMaxMs: number;
  /** When the call fails at the latest. */
  deadlineMs(): number;
  /** When the call fails if all servers have refused. That is earlier if none of them is about to serve. */
  retryUntilMs(): number;
}

export class SuperNodes {
  readonly #holder: MapHolder;
  readonly #servers: ControlServers;
  readonly #runtime: Runtime;
  readonly #absentMs: number;
  /** The address that answered last. */
  #preferred: string | undefined;

  /** `absentMs`: how long to try again while no SuperNode runs, because one may be about to start. */
  constructor(holder: MapHolder, servers: ControlServers, runtime: Runtime, absentMs = REACH_SUPERNODE_MS) {
    this.#holder = holder;
    this.#servers = servers;
    this.#runtime = runtime;
    this.#absentMs = absentMs;
  }

  /** Returns an instance whose calls stick to one SuperNode, independently of other calls. It starts with the leader. */
  pinned(): SuperNodes {
    const pinned = new SuperNodes(this.#holder, this.#servers, this.#runtime, this.#absentMs);
    pinned.#preferred = this.#holder.map.supernodes[0];
    return pinned;
  }

  /**
   * The first answer. Tries all addresses again and again, because a SuperNode may just be starting or taking over. Only for
   * requests that may safely be repeated.
   * @throws QdfsError CLUSTER_UNREACHABLE if no SuperNode answers in time; ACCESS_DENIED if one has other keys than our cluster;
   * or the error that a SuperNode answered
   */
  async call<Answer>(ask: Ask<Answer>, options: CallOptions<Answer> = {}): Promise<Answer> {
    const { clock } = this.#runtime;
    const { reachMs, isIncomplete } = options;
    const failures = new Failures();
    const progress = { beganMs: clock.monotonicMs(), failures, spinUpMs: 0 };
    const late = new Set<string>();
    const hedged = new HedgedRequest({
      runtime: this.#runtime,
      ask: (address) => this.#watched(address, ask(this.#servers.at(address)), late),
      onFailure: (error, address) => failures.add(error, address),
    });
    for (let tries = 0; ; tries += 1) {
      this.#holder.requireKnownLevel();
      const limits = this.#limitsOf(options, progress);
      let answered = await hedged.round(this.#addresses(), limits.hedgeMs, limits.deadlineMs());
      if (answered === undefined) {
        const { isLast, lateAnswer } = this.#waitAfterRound(hedged, limits, tries);
        answered = await lateAnswer;
        if (answered === undefined && !isLast) continue;
      }
      if (answered === undefined) {
        if (reachMs !== undefined || !this.#mayBeSpinningUp(late, progress)) throw failures.error(hedged.open, limits.isSeveral);
        progress.spinUpMs = this.#holder.spinUpMs;
        continue;
      }
      if (limits.isSeveral && isIncomplete?.(answered.answer)) {
        const untilMs = Math.min(limits.deadlineMs(), clock.monotonicMs() + SECOND_OPINION_MS);
        answered = (await this.#complete(hedged, answered.address, isIncomplete, untilMs)) ?? answered;
      }
      this.#preferred = answered.address;
      return answered.answer;
    }
  }

  /** Waits for the open requests, until the next round is due or the call has run out of time. */
  #waitAfterRound<Answer>(
    hedged: HedgedRequest<Answer>,
    limits: RoundLimits,
    tries: number,
  ): { readonly isLast: boolean; readonly lateAnswer: Promise<HedgedAnswer<Answer> | undefined> } {
    const { clock, random } = this.#runtime;
    const isWaiting = hedged.open.size > 0;
    const endMs = isWaiting ? limits.deadlineMs() : limits.retryUntilMs();
    const isLast = clock.monotonicMs() + RETRY_MAX_MS > endMs;
    // The DataNodes may know of a SuperNode that was recovered elsewhere, has joined, or has taken over.
    if (!isLast || isWaiting) void this.#holder.refresh();
    if (isLast) return { isLast, lateAnswer: hedged.wait(endMs) };
    const pauseMs = backoffMs(random, RETRY_BASE_MS, tries, limits.pauseMaxMs);
    return { isLast, lateAnswer: hedged.wait(clock.monotonicMs() + pauseMs, () => true) };
  }

  /** Each round has its own limits, because the map may name other SuperNodes by then. */
  #limitsOf({ reachMs, hedgeMs: wantedHedgeMs }: CallTimes, { beganMs, failures, spinUpMs }: CallProgress): RoundLimits {
    const others = this.#holder.map.supernodes.length - 1;
    const isSeveral = others > 0;
    const hedgeMs = isSeveral ? Math.min(wantedHedgeMs ?? SUPERNODE_HEDGE_MS, (reachMs ?? Infinity) / 2) : Infinity;
    const usualMs = Math.max(REACH_SUPERNODE_MS, this.#absentMs, spinUpMs) + (isSeveral ? others * hedgeMs : 0);
    const isFailingOver = (): boolean => isSeveral && failures.isLeaderless;
    const deadlineMs = (): number => beganMs + (reachMs ?? Math.max(usualMs, isFailingOver() ? LEADERLESS_MS : 0));
    const retryUntilMs = (): number => {
      const isExpected = failures.isStarting || isFailingOver() || spinUpMs > 0;
      return isExpected ? deadlineMs() : Math.min(deadlineMs(), beganMs + this.#absentMs);
    };
    return { isSeveral, hedgeMs, pauseMaxMs: isSeveral ? TAKE_OVER_RETRY_MS : RETRY_MAX_MS, deadlineMs, retryUntilMs };
  }

  /** Whether a late server is alive and may be waiting for its disk, which the call has not allowed for yet. */
  #mayBeSpinningUp(late: ReadonlySet<string>, { spinUpMs }: CallProgress): boolean {
    return [...late].some((address) => !this.#holder.isDead(address)) && this.#holder.spinUpMs > spinUpMs;
  }

  /** While disks may be asleep, adds a server whose answer is overdue to `late`, and has it checked. */
  #watched<Answer>(address: string, answer: Promise<Answer>, late: Set<string>): Promise<Answer> {
    if (this.#holder.spinUpMs === 0) return answer;
    const cancel = this.#runtime.timers.after(QUORUM_TIMEOUT_MS, () => {
      late.add(address);
      this.#holder.suspect(address);
    });
    return answer.finally(cancel);
  }

  /** Asks the other SuperNodes for an answer that is complete. */
  async #complete<Answer>(
    hedged: HedgedRequest<Answer>,
    asked: string,
    isIncomplete: (answer: Answer) => boolean,
    untilMs: number,
  ): Promise<HedgedAnswer<Answer> | undefined> {
    const left = new Set(this.#holder.map.supernodes.filter((address) => address !== asked && !hedged.open.has(address)));
    for (;;) {
      const answered = (await hedged.round([...left], 0, untilMs)) ?? (await hedged.wait(untilMs));
      if (answered === undefined || !isIncomplete(answered.answer)) return answered;
      left.delete(answered.address);
    }
  }

  /** Every server that may be a SuperNode, the most promising first. */
  #addresses(): readonly string[] {
    const all = this.#holder.superNodeAddresses();
    const { supernodes } = this.#holder.map;
    if (supernodes.length <= 1) return all;
    const { firstHeard } = this.#holder;
    const first = this.#preferred ?? supernodes.find((address) => address === firstHeard);
    return [...all.filter((address) => address === first), ...all.filter((address) => address !== first)];
  }
}

/** The last failure at each address. */
class Failures {
  readonly #errors = new Map<string, QdfsError>();

  /** Records a failure. Rethrows the error if asking another server cannot help. */
  add(error: unknown, address: string): void {
    if (!(error instanceof QdfsError) || !TRY_NEXT_ADDRESS.has(error.code) || isDecision(error)) throw error;
    this.#errors.set(address, error);
  }

  get isStarting(): boolean {
    return [...this.#errors.values()].some(({ code }) => STARTING.has(code));
  }

  get isLeaderless(): boolean {
    return [...this.#errors.values()].some(({ code }) => LEADERLESS.has(code));
  }

  /** Builds the final error. `silent` lists the servers that have not answered the last request. */
  error(silent: ReadonlySet<string>, isSeveral: boolean): QdfsError {
    const failed = [...this.#errors].filter(([address]) => !silent.has(address));
    const [untrusted] = failed.findLast(([, error]) => isUntrustedServer(error)) ?? [];
    if (untrusted !== undefined) return otherCluster(untrusted);
    const said = failed.map(([address, error]) =>
      codeOf(error) === "NOT_ALLOWED" ? `${address} is a DataNode` : messageOf(error),
    );
    const causes = [...new Set(said), ...[...silent].map((address) => `${address} does not answer`)];
    const message =
      isSeveral && this.isLeaderless
        ? `no SuperNode leads (${causes.join("; ")}). Changes of the cluster need most of them, reads and writes do not`
        : `no SuperNode answers (${causes.join("; ")}). Listings and status need one, reads and writes do not`;
    return new QdfsError("CLUSTER_UNREACHABLE", message, { causes });
  }
}
