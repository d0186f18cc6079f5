/** A webhook or a queue that receives notifications. The gateway's operator defines it, and senders/ knows how to reach it. */

import { assert, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { Histogram } from "../../../core/base/metrics/histogram.ts";
import { redactSecrets } from "../../../core/base/redact.ts";
import { targetId } from "../../../core/bucket-settings/notification-rules.ts";
import type { Runtime } from "../../../core/ports.ts";
import { Connection } from "./connection.ts";
import { type Pace, RequestWindow } from "./request-window.ts";
import { KINDS } from "./senders/kinds.ts";
import type { Message, Refusal, TargetKind } from "./senders/sender.ts";

export type RecordFormat = "minio" | "aws";

export interface TargetOptions {
  /** Letters, digits, "-" and "_". Clients name it in their rules, together with the kind. */
  readonly name: string;
  readonly kind: string;
  /** What the kind has read. */
  readonly settings: unknown;
  /** These texts are removed from errors. */
  readonly secrets?: readonly string[];
  /** Only for a webhook from MinIO's variables: the format that the operator asks for, or the one that the cluster has stored. */
  readonly format?: RecordFormat | "stored";
  /** How long the receiver may take for an answer. The default is a minute. */
  readonly timeoutMs?: number | undefined;
}

const TIMEOUT_MS_DEFAULT = 60_000;
/** An answer counts as quick if it takes less than this share of the timeout. */
const QUICK_SHARE = 0.25;
/** Each waiting notification is retried on its own. While a broker is away, they cause only one connection in this time. */
const REOPEN_MS = 500;

export function kindOf({ kind }: Pick<TargetOptions, "kind">): TargetKind {
  const found = KINDS.find(({ name }) => name === kind);
  assert(found !== undefined, "targets are read by their kinds");
  return found;
}

export class Target {
  /** See `targetId`. */
  readonly id: string;
  /** How long notifications took to be accepted, or to fail. */
  readonly times = { done: new Histogram(), failed: new Histogram() };
  /** How often changes may have been missed. */
  gaps = 0;
  readonly #options: TargetOptions;
  readonly #kind: TargetKind;
  readonly #timeoutMs: number;
  readonly #runtime: Pick<Runtime, "clock" | "timers">;
  readonly #window: RequestWindow;
  #connection: Connection | undefined;
  /** When the connection began to open. Undefined as soon as it is open. */
  #triedMs: number | undefined;
  #recovery = new AbortController();
  #isClosed = false;

  constructor(options: TargetOptions, runtime: Pick<Runtime, "clock" | "timers">, kind: TargetKind = kindOf(options)) {
    this.id = targetId(options);
    this.#options = options;
    this.#kind = kind;
    this.#timeoutMs = options.timeoutMs ?? TIMEOUT_MS_DEFAULT;
    this.#runtime = runtime;
    this.#window = new RequestWindow(kind.inFlightMax, kind.isConnectionless ?? false);
  }

  get inFlightMax(): number {
    return this.#kind.inFlightMax;
  }

  /** Is aborted when the target can be reached again after an outage, so that notifications need not wait for their retries. */
  get recovery(): AbortSignal {
    return this.#recovery.signal;
  }

  /**
   * Resolves with undefined when the receiver has accepted the message. Once `ended` is aborted, a message that still waits for
   * its turn is not sent, because another gateway may have sent newer ones by then.
   * @throws QdfsError NODE_UNREACHABLE: the receiver is down or overloaded
   */
  async notify(message: Message, ended?: AbortSignal): Promise<Refusal | undefined> {
    await this.#window.enter();
    const { clock, timers } = this.#runtime;
    const beganMs = clock.monotonicMs();
    const late = new AbortController();
    let connection: Connection | undefined;
    const giveUp = (why: unknown): void => void (this.#kind.isConnectionless || connection?.close(why));
    const cancel = timers.after(this.#timeoutMs, () => {
      const advice = "if it needs longer, raise QDFS_WEBHOOK_TIMEOUT";
      late.abort(new Error(`it did not answer within ${this.#timeoutMs / 1_000} s; ${advice}`));
      giveUp(late.signal.reason);
    });
    let outcome: "done" | "failed" = "failed";
    try {
      ended?.throwIfAborted();
      connection = this.#currentConnection();
      const refusal = await connection.send(message, late.signal, ended);
      if (refusal !== undefined) return { ...refusal, reason: this.#withoutSecrets(refusal.reason) };
      outcome = "done";
      return undefined;
    } catch (error) {
      if (error !== ended?.reason || !ended?.aborted) giveUp(error);
      const why = this.#withoutSecrets(messageOf(late.signal.aborted ? late.signal.reason : error));
      throw new QdfsError("NODE_UNREACHABLE", `${this.#kind.describe(this.#options.settings)} is unavailable: ${why}`);
    } finally {
      cancel();
      const tookMs = clock.monotonicMs() - beganMs;
      const pace: Pace = tookMs < this.#timeoutMs * QUICK_SHARE ? "quick" : "slow";
      this.#window.leave(late.signal.aborted && outcome === "failed" ? "timed out" : pace);
      this.times[outcome].observe(tookMs);
      // A `fetch` outlives its connection, and must not arrive after a newer message.
      if (outcome === "failed") late.abort();
    }
  }

  /** Drops the connection, with the messages that still wait in it. A later message opens a new one. */
  disconnect(): void {
    this.#connection?.close(new Error("this gateway does not notify it any more"));
  }

  /** Drops the connection. Pending and later messages fail. */
  close(): void {
    this.#isClosed = true;
    this.#connection?.close(new Error("the gateway is stopping"));
  }

  /** Returns the closed connection, with its error, while it is too early for another one. */
  #currentConnection(): Connection {
    if (this.#isClosed) throw new Error("the gateway is stopping");
    const nowMs = this.#runtime.clock.monotonicMs();
    const triedMs = this.#triedMs;
    if (this.#connection !== undefined && (!this.#connection.isClosed || nowMs - (triedMs ?? -Infinity) < REOPEN_MS))
      return this.#connection;
    this.#triedMs = nowMs;
    this.#connection = new Connection(async (own) => {
      const sender = await this.#kind.open(this.#options.settings, {
        ...own,
        runtime: this.#runtime,
        timeoutMs: this.#timeoutMs,
      });
      if (own.signal.aborted) return sender;
      this.#triedMs = undefined;
      if (triedMs !== undefined) this.#recover();
      return sender;
    });
    return this.#connection;
  }

  #recover(): void {
    const waiting = this.#recovery;
    this.#recovery = new AbortController();
    waiting.abort();
  }

  #withoutSecrets(text: string): string {
    const { secrets = [] } = this.#options;
    return redactSecrets(secrets.reduce((rest, secret) => rest.replaceAll(secret, "…"), text));
  }
}
