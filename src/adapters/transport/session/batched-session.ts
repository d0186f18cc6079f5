/**
 * The client side of a session, over any wire. It matches answers with calls, and connects again when the connection is lost.
 * No request is sent before a connection is open. So if it fails earlier, we know that nothing was sent.
 *
 *     new ──► connecting ◄──► open
 *                ▲ │           │          Every phase can go to `closed`, which is final.
 *                │ ▼           │
 *               pausing ◄──────┘
 */

import { backoffMs } from "../../../core/base/concurrency/backoff.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../../core/base/ids.ts";
import { formatDuration } from "../../../core/base/units.ts";
import { formatOtherLevel, otherLevelIn, ownLevelOf } from "../../../core/cluster/levels/store-level.ts";
import {
  BATCH_BYTES_MAX,
  MESSAGE_BYTES_MAX,
  RECONNECT_BASE_MS,
  RECONNECT_MAX_MS,
  SESSION_BUFFER_BYTES_MAX,
} from "../../../core/limits.ts";
import type { Cancel, Session, SessionState } from "../../../core/ports.ts";
import { errorOf } from "../../../core/wire/failure.ts";
import type { Answer, AnswerBody, Chosen, Request, RequestBody } from "../../../core/wire/generated/messages.ts";
import { requestSizeBytes } from "./batch-size.ts";
import { SessionConnection, type SessionOptions } from "./connection.ts";
import { SessionOutbox } from "./outbox.ts";
import { type PendingCall, PendingCalls } from "./pending-calls.ts";
import { SessionWatch } from "./watch.ts";

/** Requests in flight on one session. Further ones fail with OVERLOADED at the sender. */
export const SESSION_IN_FLIGHT_MAX = 65_536;
/** A session is silent if a request is unanswered and nothing has arrived for this long. Others are then asked first. */
export const SILENT_MS = 200;
/** A request that waits for the disk of a live server may take this much longer than its time limit. */
export const SLOW_DISK_GRACE_MS = 8_500;
/** A session stops dialing an address after this many failures in a row (about 45 s) if no request needed it meanwhile. */
const UNUSED_DIALS_MAX = 60;
/** The weight of the latest answer in the smoothed latency. */
const LATENCY_WEIGHT = 1 / 8;

/** If a phase has a `failure`, calls fail with it at once. After a pause, `connecting` keeps the last failure. */
type Phase =
  | { readonly name: "new"; readonly failure?: undefined }
  | { readonly name: "connecting"; readonly failure: QdfsError | undefined; readonly connection: SessionConnection }
  | { readonly name: "open"; readonly failure?: undefined; readonly connection: SessionConnection; readonly sinceMs: number }
  | { readonly name: "pausing"; readonly failure: QdfsError; readonly cancel: Cancel }
  | { readonly name: "closed"; readonly failure: QdfsError };

export class BatchedSession implements Session {
  readonly address: string;
  latencyMs = 0;
  /** Set on every use. If a session cannot connect and is no longer used, it closes itself. */
  used = true;
  readonly #node: NodeNumber | undefined;
  readonly #options: SessionOptions;
  readonly #onClose: () => void;
  readonly #pending = new PendingCalls();
  readonly #outbox: SessionOutbox;
  readonly #watch: SessionWatch;
  #phase: Phase = { name: "new" };
  /** The number of reconnect backoffs since the last stable connection. Each is longer than the one before. */
  #pauses = 0;
  #unusedDials = 0;

  /** `node` is the node that must answer at this address. Undefined means that any may. */
  constructor(address: string, node: NodeNumber | undefined, options: SessionOptions, onClose: () => void) {
    this.address = address;
    this.#node = node;
    this.#options = options;
    this.#onClose = onClose;
    this.#outbox = new SessionOutbox(options.runtime.timers);
    this.#watch = new SessionWatch(options.runtime, this.#pending, {
      timedOut: (call) => this.#timedOut(call),
      ping: () => this.#outbox.ping(),
      stalled: () => this.#stalled(),
    });
  }

  get state(): SessionState {
    if (this.#phase.name === "open") return this.#watch.waitsLonger(SILENT_MS) ? "silent" : "ready";
    return this.#phase.failure === undefined ? "connecting" : "unreachable";
  }

  get inFlight(): number {
    return this.#pending.size;
  }

  call(configuration: number, body: RequestBody, timeoutMs: number): Promise<AnswerBody> {
    const sizeBytes = requestSizeBytes(body);
    const refusal = this.#phase.failure ?? this.#exceededLimit(sizeBytes);
    if (refusal !== undefined) return Promise.reject(refusal);
    if (this.#phase.name === "new") this.#connect();
    const request: Request = { ...body, configuration, id: this.#pending.nextId() };
    const calledAtMs = this.#nowMs();
    return new Promise((resolve, reject) => {
      const deadlineMs = calledAtMs + timeoutMs;
      const longPollMs = body.changes?.waitMs ?? 0;
      const graceMs = body.accept || body.prepare || body.share || body.confirm?.from ? SLOW_DISK_GRACE_MS : 0;
      const call = { request, sizeBytes, calledAtMs, deadlineMs, graceMs, longPollMs, resolve, reject, sent: false, done: false };
      this.#pending.add(call);
      this.#watch.expect(call);
      this.#outbox.add(call);
    });
  }

  hint(chosen: Chosen, isUrgent = false): void {
    this.#outbox.hint(chosen, isUrgent);
  }

  close(): void {
    if (this.#phase.name === "closed") return;
    const closed = this.#error("NODE_UNREACHABLE", "the session was closed");
    this.#disconnect(closed.message);
    this.#rejectUnsent(closed);
    this.#phase = { name: "closed", failure: this.#phase.failure ?? closed };
    this.#onClose();
  }

  #exceededLimit(sizeBytes: number): QdfsError | undefined {
    if (this.#pending.size >= SESSION_IN_FLIGHT_MAX) return this.#error("OVERLOADED", "too many requests in flight");
    if (sizeBytes > MESSAGE_BYTES_MAX - BATCH_BYTES_MAX)
      return this.#error("BAD_REQUEST", `the request is too large: ${sizeBytes} bytes`);
    if (this.#outbox.sizeBytes + sizeBytes <= SESSION_BUFFER_BYTES_MAX) return undefined;
    return this.#error("OVERLOADED", "too many bytes are waiting to be sent");
  }

  #received(answers: readonly Answer[]): void {
    const nowMs = this.#watch.heard();
    for (const answer of answers) {
      const call = this.#pending.take(answer.id);
      if (call === undefined) continue;
      if (call.longPollMs === 0) this.#measured(nowMs - call.calledAtMs);
      if (answer.failure) call.reject(errorOf(answer.failure));
      else call.resolve(answer);
    }
  }

  #measured(latencyMs: number): void {
    this.latencyMs = this.latencyMs === 0 ? latencyMs : this.latencyMs + (latencyMs - this.latencyMs) * LATENCY_WEIGHT;
  }

  #timedOut(call: PendingCall): QdfsError {
    const waited = formatDuration((call.graceMs > 0 ? this.#nowMs() : call.deadlineMs) - call.calledAtMs);
    if (call.sent) return this.#error("NODE_SILENT", `timed out after ${waited}`);
    return this.#error("NODE_UNREACHABLE", `not connected after ${waited}`);
  }

  #connect(): void {
    const connection: SessionConnection = new SessionConnection(this.address, this.#node, this.#options, {
      opened: () => {
        this.#phase = { name: "open", connection, sinceMs: this.#nowMs() };
        this.#outbox.attach(connection);
      },
      received: (answers) => this.#received(answers),
      drained: () => this.#outbox.flush(),
      ended: (cause) => this.#ended(cause, connection.server),
    });
    this.#phase = { name: "connecting", connection, failure: this.#phase.failure };
  }

  /** The connection was lost. If it had worked for a while, we reconnect at once, otherwise after a pause. */
  #ended(cause: QdfsError, server: NodeNumber): void {
    if (this.#phase.name === "open") this.#options.runtime.rest.end("a session has ended");
    const hasWorked = this.#phase.name === "open" && this.#nowMs() - this.#phase.sinceMs > RECONNECT_MAX_MS;
    this.#disconnect(cause.message);
    if (hasWorked) {
      this.#pauses = 0;
      this.#connect();
      return;
    }
    const otherLevel = otherLevelIn(cause);
    if (otherLevel !== undefined) this.#noteOtherLevel(otherLevel);
    const isRefusal = cause.code === "WRONG_CLUSTER" || cause.code === "ACCESS_DENIED" || otherLevel !== undefined;
    this.#pause(isRefusal ? cause : this.#error("NODE_UNREACHABLE", cause.message));
    if (cause.code === "DISK_REFUSED") this.#options.disks?.refused(server, cause, this.address); // this may close the session
  }

  /** Logs the first of a series of refusals. */
  #noteOtherLevel(server: number): void {
    if (otherLevelIn(this.#phase.failure) === server) return;
    const { runtime } = this.#options;
    const name = this.#node === undefined ? "a DataNode" : nodeName(this.#node);
    runtime.log.warn(`${name} at ${this.address} ${formatOtherLevel({ server, caller: ownLevelOf(runtime) })}`);
  }

  /** The peer hangs or is cut off. We keep trying to reconnect, but no call should wait for it. */
  #stalled(): void {
    if (this.#phase.name === "closed") return;
    this.#options.runtime.rest.end("a session has stalled");
    this.#disconnect("stopped answering");
    this.#pause(this.#error("NODE_UNREACHABLE", "stopped answering"));
  }

  #pause(failure: QdfsError): void {
    const { random, timers } = this.#options.runtime;
    this.#rejectUnsent(failure);
    const delayMs = backoffMs(random, RECONNECT_BASE_MS, this.#pauses, RECONNECT_MAX_MS);
    this.#pauses += 1;
    this.#phase = { name: "pausing", failure, cancel: timers.after(delayMs, () => this.#connectIfUsed(failure)) };
  }

  #connectIfUsed(failure: QdfsError): void {
    this.#unusedDials = this.used ? 0 : this.#unusedDials + 1;
    this.used = false;
    // The server logs each refusal. A client whose token was revoked should not fill that log.
    const dialsMax = failure.code === "ACCESS_DENIED" ? 1 : UNUSED_DIALS_MAX;
    if (this.#unusedDials < dialsMax) this.#connect();
    else this.close();
  }

  /** Ends the current phase; the caller begins the next one. Calls that were sent fail, but they may have had an effect. */
  #disconnect(why: string): void {
    const phase = this.#phase;
    if (phase.name === "pausing") phase.cancel();
    if (phase.name === "connecting" || phase.name === "open") phase.connection.close();
    if (phase.name !== "open") return;
    this.#outbox.detach();
    this.#pending.rejectAll(this.#error("NODE_SILENT", why), "sent");
  }

  /** After `#disconnect`, only calls that were never sent are left. */
  #rejectUnsent(failure: QdfsError): void {
    this.#pending.rejectAll(failure, "all");
    this.#outbox.clear();
  }

  #nowMs(): number {
    return this.#options.runtime.clock.monotonicMs();
  }

  #error(code: "NODE_SILENT" | "NODE_UNREACHABLE" | "OVERLOADED" | "BAD_REQUEST", message: string): QdfsError {
    return new QdfsError(code, message, { address: this.address });
  }
}
