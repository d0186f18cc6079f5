/** An HTTP endpoint that receives event notifications. The gateway's operator configures its URL. */

import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { Histogram } from "../../../core/base/metrics/histogram.ts";
import type { Runtime } from "../../../core/ports.ts";

export type RecordFormat = "minio" | "aws";

export interface WebhookOptions {
  /** Letters, digits, "-" and "_". Clients name it in their rules. */
  readonly name: string;
  readonly url: string;
  /** Sent with each notification, so that the receiver knows who sent it. */
  readonly token?: string | undefined;
  /** The word before the token in the Authorization header. Default: Bearer. */
  readonly scheme?: string | undefined;
  /** Only for a webhook from MinIO's variables: the format that the operator asks for, or the one that the cluster has stored. */
  readonly format?: RecordFormat | "stored";
}

const ANSWER_MS = 15_000;
/** How many notifications are sent at a time. */
const IN_FLIGHT_MAX = 16;
/** At most this much of an answer is read. Its content does not matter, but reading it lets the connection be reused. */
const ANSWER_BYTES_MAX = 64 * 1024;
/** These statuses describe the receiver or a proxy in front of it. Any other failure may concern only one notification. */
const UNAVAILABLE: readonly number[] = [408, 429, 502, 503, 504];

export class Webhook {
  readonly name: string;
  /** How long notifications took to be accepted, or to fail. */
  readonly times = { done: new Histogram(), failed: new Histogram() };
  /** How often changes may have been missed. */
  gaps = 0;
  readonly #options: WebhookOptions;
  readonly #runtime: Pick<Runtime, "clock" | "timers">;
  readonly #slots = new Semaphore(IN_FLIGHT_MAX);

  constructor(options: WebhookOptions, runtime: Pick<Runtime, "clock" | "timers">) {
    this.name = options.name;
    this.#options = options;
    this.#runtime = runtime;
  }

  /**
   * Resolves with undefined when the receiver has accepted the notification, and with the HTTP status if it has refused it.
   * @throws QdfsError NODE_UNREACHABLE: the receiver is down or overloaded
   */
  async notify(notification: string): Promise<number | undefined> {
    await this.#slots.wait();
    const { clock } = this.#runtime;
    const beganMs = clock.monotonicMs();
    let outcome: keyof Webhook["times"] = "failed";
    try {
      const refusal = await this.#post(notification);
      if (refusal === undefined) outcome = "done";
      return refusal;
    } finally {
      this.times[outcome].observe(clock.monotonicMs() - beganMs);
      this.#slots.give();
    }
  }

  async #post(body: string): Promise<number | undefined> {
    const { url, token, scheme = "Bearer" } = this.#options;
    const headers = { "content-type": "application/json", ...(token !== undefined && { authorization: `${scheme} ${token}` }) };
    const late = new AbortController();
    const cancel = this.#runtime.timers.after(ANSWER_MS, () => late.abort());
    try {
      // A redirection could lead to a server that the operator has not allowed.
      const answer = await fetch(url, { method: "POST", headers, body, redirect: "manual", signal: late.signal });
      let readBytes = 0;
      for await (const piece of answer.body ?? []) {
        readBytes += piece.length;
        if (readBytes > ANSWER_BYTES_MAX) break;
      }
      if (UNAVAILABLE.includes(answer.status))
        throw new QdfsError("NODE_UNREACHABLE", `the webhook answered with status ${answer.status}`);
      return answer.ok ? undefined : answer.status;
    } catch (error) {
      if (isOperatingFailure(error)) throw error;
      const why = late.signal.aborted ? `there was no answer within ${ANSWER_MS / 1_000} s` : messageOf(error);
      throw new QdfsError("NODE_UNREACHABLE", `the webhook cannot be reached: ${why}`);
    } finally {
      cancel();
    }
  }
}
