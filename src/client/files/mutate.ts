/**
 * Carries out one change. It is sent to a coordinator and, after a failure or silence, to the next one. All attempts have the
 * same operation id, so the change is applied at most once (P12, P13). If the outcome is unknown, the client says so.
 */

import { backoffMs } from "../../core/base/concurrency/backoff.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import {
  assert,
  codeOf,
  ERRORS,
  type ErrorCode,
  isDefinite,
  isFault,
  messageOf,
  QdfsError,
  withDetails,
} from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { typedName } from "../../core/base/path.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatDuration } from "../../core/base/units.ts";
import { nodeOf, replicasOf } from "../../core/cluster/map/map.ts";
import { HEDGE_MS, QUORUM_TIMEOUT_MS, RETRY_BASE_MS, RETRY_MAX_MS, UNAVAILABLE_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { HeardCounter } from "../../core/register/heard-counter.ts";
import { Tally, writeNeed } from "../../core/register/quorum.ts";
import { EventQueue } from "../../core/routing/event-queue.ts";
import type {
  Configuration,
  Mutate,
  Mutated,
  OperationId,
  Outcome,
  Precondition,
  Version,
} from "../../core/wire/generated/messages.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { Peers } from "../cluster/peers.ts";
import type { Router } from "../cluster/router.ts";
import type { RuleWarning } from "../types.ts";
import { Attempts } from "./attempts.ts";
import { alreadyExists, notArrived, versionDiffers } from "./preconditions.ts";

/** Replaces HEDGE_MS while the coordinator still answers other requests, since it may have a queue of writes to this file. */
export const BUSY_HEDGE_MS = 1_000;
/** A coordinator gets that time once more for this many extents of a new version, because it has to confirm each (P21). */
const EXTENTS_PER_BUSY_HEDGE = 1_000;

/** Extra time for the last attempt, so that its coordinator can reach its own timeout and report the outcome. */
const LAST_ATTEMPT_MS = 2 * QUORUM_TIMEOUT_MS;

export interface Mutation {
  readonly path: Path;
  /** The caller can store the content again, so a chunk that all its stores lack is not waited for. */
  readonly canResend?: boolean | undefined;
  /**
   * The change only prepares the user's operation, and is harmless if it takes effect after it was given up. The error then
   * names the cause instead of OUTCOME_UNKNOWN, because the user's file is certainly unchanged.
   */
  readonly isPreparatory?: boolean;
  readonly change: Pick<
    Mutate,
    | "put"
    | "remove"
    | "restore"
    | "copy"
    | "amend"
    | "discard"
    | "attributes"
    | "claim"
    | "lease"
    | "fence"
    | "originalAtMs"
    | "leftOut"
  >;
  readonly precondition?: Precondition;
  /** How many extents the source of a copy has. The coordinator is given time to confirm them. */
  readonly copiedExtents?: number;
  /** How many replicas must acknowledge the change. 0 means the policy's W. */
  readonly ack: number;
  readonly budgetMs: number;
  readonly signal?: AbortSignal;
}

export interface MutationDone {
  /** The number of the new version. */
  readonly version: number;
  /** The new version itself. Undefined if the change made none, or if a later attempt found that it is not kept any more. */
  readonly made: Version | undefined;
  /** The id of the operation. */
  readonly operationId: string;
  readonly stamp: number;
  readonly acks: number;
  /** False only for an early answer that may not last (P9). */
  readonly chosen: boolean;
  readonly coordinator: NodeNumber;
  readonly configuration: Configuration;
}

export interface MutatePorts {
  readonly holder: MapHolder;
  readonly peers: Peers;
  readonly router: Router;
  readonly counter: HeardCounter;
  readonly runtime: Runtime;
  readonly fence?: Fence | undefined;
  readonly guard?: WriteGuard | undefined;
  /** Collects the guard's warnings for one call of the client. */
  readonly warnings?: RuleWarning[] | undefined;
}

/** Applies the rules of buckets to a client's changes. Each method refuses with a QdfsError. */
export interface WriteGuard {
  /** Sends the change, perhaps with a lock added, and appends the rules that it has bypassed to `warnings`. */
  change(
    mutation: Mutation,
    send: (mutation: Mutation) => Promise<MutationDone>,
    warnings?: RuleWarning[],
  ): Promise<MutationDone>;
  /** Refuses a large put before its bytes are sent. */
  beforeUpload(path: Path, sizeBytes: number, budgetMs: number): Promise<void>;
  /** Refuses a move that would otherwise stop halfway. */
  beforeDirectoryMove(from: Path, to: Path): Promise<void>;
}

/**
 * Names the leases on which a change of this file depends (P51). Undefined: none.
 * @throws QdfsError if the change must not be made
 */
export type Fence = (path: Path) => Promise<readonly string[]> | undefined;

/**
 * @throws QdfsError ALREADY_EXISTS, VERSION_DIFFERS, NOT_FOUND: refused, never applied; OUTCOME_UNKNOWN. Any other code means
 * that nothing was done and nothing will be, unless the change `isPreparatory`.
 */
export function mutate(ports: MutatePorts, mutation: Mutation): Promise<MutationDone> {
  const { guard, holder, warnings } = ports;
  if (guard === undefined || mutation.change.lease) return sendFenced(ports, mutation);
  const guarded = (): Promise<MutationDone> => guard.change(mutation, (admitted) => sendFenced(ports, admitted), warnings);
  // If the cluster still lacks DataNodes, the guard and the change must not each wait for them.
  return holder.map.partitions.length > 0 ? guarded() : holder.configurationOf(mutation.path).then(guarded);
}

function sendFenced(ports: MutatePorts, mutation: Mutation): Promise<MutationDone> {
  const fence = mutation.change.lease ? undefined : ports.fence?.(mutation.path);
  if (fence === undefined) return new Mutating(ports, mutation).run();
  return fence.then((ids) => new Mutating(ports, { ...mutation, change: { ...mutation.change, fence: ids } }).run());
}

type Ending =
  | { readonly kind: "answered"; readonly mutated: Mutated }
  | { readonly kind: "failed"; readonly error: unknown }
  | { readonly kind: "aborted" };
type Event = { readonly node: NodeNumber; readonly attempt: number } & Ending;

class Mutating {
  readonly #ports: MutatePorts;
  readonly #mutation: Mutation;
  readonly #events: EventQueue<Event>;
  readonly #startedMs: number;
  readonly #attempts = new Attempts();
  readonly #pendingAt = new Set<NodeNumber>();
  readonly #tries = new Map<NodeNumber, number>();
  readonly #causes = new Map<NodeNumber, string>();
  /** The replicas whose latest answer was STORAGE_FULL, and which are not about to free any space. */
  readonly #expectingNoRoom = new Set<NodeNumber>();
  /** When the latest attempt was sent. */
  #sentMs = 0;
  #operation: OperationId;
  #configuration: Configuration | undefined;
  /** Too few replicas are available: a coordinator said so, or all of them failed. */
  #lacking = false;
  /** A DataNode has told us that our counter was too high. */
  #isCorrected = false;
  /** The refusal of a first attempt. Another attempt may still contradict it. */
  #refusal: QdfsError | undefined;
  /** The most informative definite failure so far. */
  #failure: QdfsError | undefined;
  /** A failure that no further attempt can mend. */
  #hopeless: QdfsError | undefined;

  constructor(ports: MutatePorts, mutation: Mutation) {
    this.#ports = ports;
    this.#mutation = mutation;
    this.#events = new EventQueue(ports.runtime.timers);
    this.#startedMs = ports.runtime.clock.monotonicMs();
    this.#operation = this.#newOperation();
  }

  async run(): Promise<MutationDone> {
    const { signal } = this.#mutation;
    const onAbort = () => this.#events.push({ node: 0, attempt: 0, kind: "aborted" });
    signal?.addEventListener("abort", onAbort);
    try {
      const done = await this.#loop();
      this.#ports.holder.noteWrite();
      return done;
    } catch (error) {
      const code = codeOf(error);
      throw code !== undefined && isFault(code) ? withDetails(error, { operation: this.#operation.random }) : error;
    } finally {
      signal?.removeEventListener("abort", onAbort);
    }
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: this retry loop handles each kind of event
  async #loop(): Promise<MutationDone> {
    if (this.#mutation.signal?.aborted) throw this.#ended("INTERRUPTED", "interrupted");
    let waitMs = await this.#send();
    for (;;) {
      const leftMs = this.#leftMs();
      if (leftMs <= 0) throw this.#ended("DEADLINE", `no result within ${formatDuration(this.#mutation.budgetMs)}`);
      const event = await this.#events.next(Math.min(waitMs, leftMs));
      if (event === undefined) {
        const isOver = this.#attempts.pending === 0 || this.#elapsedMs() >= this.#giveUpMs();
        if (this.#isRetryTimeOver() && isOver) throw this.#ended("NODE_SILENT", "too few replicas answer");
        if (this.#isBusy()) {
          waitMs = HEDGE_MS;
          continue;
        }
        // No answer yet: ask the next replica. If all were asked already, wait longer.
        if (this.#leftMs() > 0)
          waitMs = this.#isRetryTimeOver() ? this.#untilGivingUp() : Math.max(await this.#send(), waitMs * 2);
        continue;
      }
      if (event.kind === "aborted") throw this.#ended("INTERRUPTED", "interrupted");
      this.#pendingAt.delete(event.node);
      if (event.kind === "failed") {
        waitMs = await this.#onFailure(event.node, event.error);
        if (this.#hopeless !== undefined) return await this.#awaitLastAnswers(this.#hopeless);
        continue;
      }
      const done = this.#onAnswer(event.node, event.attempt, event.mutated);
      if (done !== undefined) return done;
      waitMs = this.#attempts.pending > 0 ? HEDGE_MS : await this.#send();
    }
  }

  /**
   * True while the coordinators that we asked still answer other requests. The operation is then waiting behind other writers of
   * its file. A second coordinator would compete with the first and slow all writers down, until the head's list of recent
   * operations no longer has this one (P12).
   */
  #isBusy(): boolean {
    const { peers, runtime } = this.#ports;
    const extents = this.#mutation.change.put?.version.extents.length ?? this.#mutation.copiedExtents ?? 0;
    const busyMs = BUSY_HEDGE_MS * (1 + Math.floor(extents / EXTENTS_PER_BUSY_HEDGE));
    if (runtime.clock.monotonicMs() - this.#sentMs >= busyMs) return false;
    return this.#pendingAt.size > 0 && [...this.#pendingAt].every((node) => peers.session(node).state === "ready");
  }

  #leftMs(): number {
    return this.#mutation.budgetMs - this.#elapsedMs();
  }

  /** Whether the retry timeout has passed while replicas are unavailable. Replicas that are only slow do not trigger it. */
  #isRetryTimeOver(): boolean {
    return this.#lacking && this.#elapsedMs() >= this.#retryTimeoutMs();
  }

  /** The retry timeout. It is capped after STORAGE_FULL, because room for a small write comes soon or not at all. */
  #retryTimeoutMs(): number {
    const { retryTimeoutMs } = this.#ports.holder;
    return this.#failure?.code === "STORAGE_FULL" ? Math.min(retryTimeoutMs, UNAVAILABLE_TIMEOUT_MS) : retryTimeoutMs;
  }

  #giveUpMs(): number {
    return this.#retryTimeoutMs() + LAST_ATTEMPT_MS;
  }

  #untilGivingUp(): number {
    return Math.max(1, this.#giveUpMs() - this.#elapsedMs());
  }

  #elapsedMs(): number {
    return this.#ports.runtime.clock.monotonicMs() - this.#startedMs;
  }

  /**
   * Advances the counter, so that each operation of a burst has its own stamp. With equal stamps they would push each other out
   * of the head's list (P12).
   */
  #newOperation(): OperationId {
    const { counter, runtime } = this.#ports;
    counter.observe(counter.current() + 1);
    return { stamp: counter.current(), random: runtime.random.hex(16) };
  }

  /** Sends an attempt to the best replica that has none in progress, if there is one. Returns how long to wait for an event. */
  async #send(): Promise<number> {
    const { peers, router } = this.#ports;
    const configuration = await this.#newestConfiguration();
    this.#configuration = configuration;
    const tries = (node: NodeNumber) => this.#tries.get(node) ?? 0;
    let chosen: NodeNumber | undefined;
    for (const node of router.writeOrder(replicasOf(configuration))) {
      if (this.#pendingAt.has(node)) continue;
      if (chosen === undefined || tries(node) < tries(chosen)) chosen = node;
    }
    if (chosen === undefined) return HEDGE_MS;
    const node = chosen;
    const attempt = this.#attempts.begin();
    this.#tries.set(node, tries(node) + 1);
    this.#pendingAt.add(node);
    this.#sentMs = this.#ports.runtime.clock.monotonicMs();
    const leftMs = Math.max(1, Math.ceil(this.#leftMs()));
    peers.call(node, configuration, { mutate: this.#message(attempt, leftMs) }, leftMs).then(
      ({ mutated }) =>
        this.#events.push(
          mutated
            ? { node, attempt, kind: "answered", mutated }
            : { node, attempt, kind: "failed", error: new QdfsError("NODE_SILENT", "unexpected answer") },
        ),
      (error: unknown) => this.#events.push({ node, attempt, kind: "failed", error }),
    );
    return Math.max(HEDGE_MS, 4 * peers.session(node).latencyMs);
  }

  #message(attempt: number, budgetMs: number): Mutate {
    const { path, change, precondition, ack } = this.#mutation;
    return { path, operation: this.#operation, attempt, budgetMs, ack, precondition: precondition ?? null, ...change };
  }

  /** Returns the result if the operation has ended. @throws QdfsError the refusal if it is final */
  #onAnswer(node: NodeNumber, attempt: number, mutated: Mutated): MutationDone | undefined {
    this.#attempts.endedDefinitely();
    const { outcome } = mutated;
    if (outcome.refusal === "") {
      const configuration = this.#configuration;
      assert(configuration !== undefined, "an attempt that is answered was sent");
      const { random, stamp } = this.#operation;
      return {
        version: outcome.version,
        made: mutated.version ?? undefined,
        operationId: random,
        stamp,
        acks: mutated.acks,
        chosen: mutated.chosen,
        coordinator: node,
        configuration,
      };
    }
    const refusal = refusalError(this.#mutation, outcome);
    if (this.#attempts.refusalIsFinal(attempt)) throw refusal;
    this.#refusal = refusal;
    return undefined;
  }

  /** Records a failure, then goes on or gives up. Returns how long to wait for an event. @throws QdfsError */
  async #onFailure(node: NodeNumber, thrown: unknown): Promise<number> {
    const error = this.#noteFailure(node, thrown);
    const { code } = error;
    if (!isDefinite(code)) {
      // The file's head no longer records this operation, so no further attempt can learn its outcome (P12).
      if (error.details.forgotten === true && this.#attempts.pending === 0)
        throw withDetails(this.#unknown("the file has had too many changes since"), { forgotten: true });
      return await this.#next(code, node);
    }
    if (code === "STALE_STAMP" && this.#attempts.nothingDone) {
      const { counter } = error.details;
      if (typeof counter === "number") {
        if (this.#isCorrected) return await this.#next(code, node); // two DataNodes disagree, but not for long
        this.#isCorrected = true;
        this.#ports.counter.correct(counter);
      }
      this.#operation = this.#newOperation();
      return await this.#send();
    }
    if (this.#refusal !== undefined && this.#attempts.nothingDone) throw this.#refusal;
    if (this.#needsResending(error)) throw error;
    if (isInformative(code)) this.#failure = error;
    if (ERRORS[code].retry !== "never" || code === "WRONG_CLUSTER") return await this.#next(code, node);
    this.#hopeless = error;
    return 0;
  }

  /** Gives the attempts in progress a moment to end, because the outcome is then known. @throws QdfsError */
  async #awaitLastAnswers({ code, message }: QdfsError): Promise<MutationDone> {
    const endMs = Math.min(this.#elapsedMs() + LAST_ATTEMPT_MS, this.#mutation.budgetMs);
    while (this.#attempts.pending > 0) {
      const event = await this.#events.next(Math.max(0, endMs - this.#elapsedMs()));
      if (event === undefined || event.kind === "aborted") break;
      this.#pendingAt.delete(event.node);
      if (event.kind === "failed") this.#noteFailure(event.node, event.error);
      const done = event.kind === "answered" ? this.#onAnswer(event.node, event.attempt, event.mutated) : undefined;
      if (done !== undefined) return done;
    }
    throw this.#ended(code, message);
  }

  #needsResending({ details }: QdfsError): boolean {
    return this.#mutation.canResend === true && details.isLost === true && this.#attempts.nothingDone;
  }

  /** Ends the node's attempt, and returns its failure. @throws the error if it is a bug */
  #noteFailure(node: NodeNumber, error: unknown): QdfsError {
    if (!(error instanceof QdfsError)) throw error;
    if (isDefinite(error.code)) this.#attempts.endedDefinitely();
    else this.#attempts.endedOpen();
    this.#causes.set(node, messageOf(error));
    if (detailsOf(error, "STORAGE_FULL").expectsRoom === false) this.#expectingNoRoom.add(node);
    else this.#expectingNoRoom.delete(node);
    return error;
  }

  /** After a failure, asks another replica at once, or backs off if all have failed. Gives up after the retry timeout. */
  async #next(code: ErrorCode, node: NodeNumber): Promise<number> {
    const { holder, router, runtime } = this.#ports;
    if (code === "CONFIGURATION_STALE") await holder.refresh(nodeOf(holder.map, node).grpc);
    else if (code === "NODE_UNREACHABLE" || code === "NODE_SILENT") void holder.refresh();
    const configuration = await this.#newestConfiguration();
    const replicas = router.writeOrder(replicasOf(configuration));
    if (this.#attempts.nothingDone && replicas.every((replica) => this.#expectingNoRoom.has(replica)))
      throw this.#ended(code, "there is no room");
    const free = replicas.filter((replica) => !this.#pendingAt.has(replica));
    if (free.some((replica) => !this.#tries.has(replica))) return await this.#send();
    // Replicas that refuse an outdated configuration are available, and have not been asked with the new one yet.
    const wasOutdated = code === "CONFIGURATION_STALE" && configuration.number > (this.#configuration?.number ?? 0);
    const busy = code === "CONFLICT" || code === "OVERLOADED" || wasOutdated;
    this.#lacking ||= !busy && (isInformative(code) || this.#attempts.pending === 0);
    if (!busy && this.#isRetryTimeOver()) {
      if (this.#attempts.pending === 0) throw this.#ended(code, "no replica could carry it out");
      return this.#untilGivingUp(); // an attempt in progress may still answer, and then the outcome is known
    }
    const tries = Math.min(...free.map((replica) => this.#tries.get(replica) ?? 0));
    return backoffMs(runtime.random, RETRY_BASE_MS, tries, RETRY_MAX_MS);
  }

  /** The error for an operation that we give up: a definite failure if nothing was done, otherwise OUTCOME_UNKNOWN. */
  #ended(code: ErrorCode, why: string): QdfsError {
    const { path, isPreparatory } = this.#mutation;
    if (!this.#attempts.nothingDone && !isPreparatory) return this.#unknown(why);
    if (code === "INTERRUPTED" || this.#causes.size === 0) return new QdfsError(code, `${path}: ${why}; nothing was done`);
    if (this.#failure !== undefined) return new QdfsError(this.#failure.code, this.#failure.message, this.#failure.details);
    return this.#tally().unavailable(`write of ${path}`);
  }

  #unknown(why: string): QdfsError {
    const { path } = this.#mutation;
    const byCause = Map.groupBy([...this.#causes], ([, cause]) => cause);
    const causes = [...byCause].map(([cause, some]) => `${some.map(([node]) => nodeName(node)).join(", ")}: ${cause}`);
    for (const node of this.#pendingAt) causes.push(`${nodeName(node)}: no answer yet`);
    const id = this.#operation.random;
    return new QdfsError(
      "OUTCOME_UNKNOWN",
      `cannot tell whether ${path} was changed: ${why} (${causes.join("; ")}). Check with "${shellCommand`qdfs stat ${typedName(path)}`}": it was changed if a version was created by operation ${id}`,
      { attempts: this.#attempts.sent, causes },
    );
  }

  /** An upgrade or a revocation can shut this client out between two attempts, when the first may have had an effect. */
  #newestConfiguration(): Promise<Configuration> {
    const { path, isPreparatory } = this.#mutation;
    const asking = this.#ports.holder.configurationOf(path);
    if (this.#attempts.nothingDone || isPreparatory) return asking;
    return asking.catch((error: unknown) => {
      throw error instanceof QdfsError ? this.#unknown(error.message) : error;
    });
  }

  #tally(): Tally {
    const tally = new Tally(this.#configuration ?? { number: 0, sets: [] }, writeNeed);
    for (const [node, cause] of this.#causes) tally.no(node, cause);
    return tally;
  }
}

/** Codes that say more than that one server could not help. */
function isInformative(code: ErrorCode): boolean {
  return code !== "NODE_UNREACHABLE" && code !== "SHUTTING_DOWN" && code !== "CONFIGURATION_STALE" && code !== "WRONG_CLUSTER";
}

export function leaseGone(path: Path): QdfsError {
  return new QdfsError("WRONG_STATE", `this mount has lost its locks on ${path}`, { path, lease: "gone" });
}

function refusalError({ path, precondition, change }: Mutation, { refusal, version }: Outcome): QdfsError {
  if (change.lease && refusal !== "WRONG_STATE") {
    const [lease, why] = refusal === "CONFLICT" ? ["blocked", "is locked by another mount"] : ["full", "has too many locks"];
    return new QdfsError("CONFLICT", `${path} ${why}`, { path, lease });
  }
  switch (refusal) {
    case "WRONG_STATE":
      return change.lease || change.fence?.length ? leaseGone(path) : notArrived(path);
    case "ACCESS_DENIED":
      if (change.discard?.takesBack)
        return new QdfsError(refusal, `an editor may discard only what it has just written to ${path}`, { path });
      return new QdfsError(refusal, `the bucket of ${path} keeps its past, and this token cannot move its window`, {
        path,
        hint: "delete the version with a token for the whole bucket",
      });
    case "ALREADY_EXISTS":
      return alreadyExists(path, version);
    case "VERSION_DIFFERS":
      if (change.amend || change.discard) {
        const wanted = (change.amend ?? change.discard)?.version;
        return new QdfsError(refusal, `version ${wanted} of ${path} is not kept any more`, { path, version, expected: wanted });
      }
      return versionDiffers(path, version, precondition?.version);
    case "NOT_FOUND": {
      if (change.restore) return new QdfsError(refusal, `${path} has no version ${change.restore.version} to restore`, { path });
      if (change.discard) return new QdfsError(refusal, `version ${change.discard.version} of ${path} is not kept`, { path });
      return new QdfsError(refusal, `${path} does not exist`, { path });
    }
    case "CONFLICT":
      return new QdfsError(refusal, `somebody else is moving ${path}`, { path, claimed: true });
    case "NOT_ALLOWED":
      return new QdfsError(refusal, `version ${(change.amend ?? change.discard)?.version ?? version} of ${path} is locked`, {
        path,
      });
    case "BAD_USAGE": {
      if (change.attributes) return new QdfsError(refusal, `${path} would have too much metadata`, { path, metadata: true });
      const problem = change.discard
        ? "too many gaps between its old versions: delete them in order, from the oldest or from the newest"
        : "too many headers";
      return new QdfsError(refusal, `${path} would have ${problem}`, { path });
    }
    default:
      return new QdfsError("BUG", `the change of ${path} was refused with an unknown code: ${refusal}`);
  }
}
