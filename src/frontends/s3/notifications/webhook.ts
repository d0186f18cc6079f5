/** An HTTP endpoint that receives event notifications. The gateway's operator configures its URL. */

import { messageOf, QdfsError } from "../../../core/base/errors.ts";
import { Histogram } from "../../../core/base/metrics/histogram.ts";
import type { Runtime } from "../../../core/ports.ts";
import { fetchWithinOrigin, REPEATING_REDIRECTS } from "../../iam/fetch-within-origin.ts";
import { type Pace, RequestWindow } from "./request-window.ts";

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
  /** How long the receiver may take for an answer. The default is a minute. */
  readonly timeoutMs?: number | undefined;
}

const TIMEOUT_MS_DEFAULT = 60_000;
/** An answer counts as quick if it takes less than this share of the timeout. */
const QUICK_SHARE = 0.25;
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
  readonly #window = new RequestWindow();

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
    await this.#window.enter();
    const { clock, timers } = this.#runtime;
    const { timeoutMs = TIMEOUT_MS_DEFAULT } = this.#options;
    const beganMs = clock.monotonicMs();
    const late = new AbortController();
    const cancel = timers.after(timeoutMs, () => late.abort());
    const answer = await this.#post(notification, late.signal).catch((error: unknown) =>
      late.signal.aborted
        ? `did not answer within ${timeoutMs / 1_000} s; if it needs longer, raise QDFS_WEBHOOK_TIMEOUT`
        : `cannot be reached: ${messageOf(error)}`,
    );
    cancel();
    const tookMs = clock.monotonicMs() - beganMs;
    const pace: Pace = tookMs < timeoutMs * QUICK_SHARE ? "quick" : "slow";
    this.#window.leave(late.signal.aborted && typeof answer === "string" ? "timed out" : pace);
    this.times[typeof answer !== "string" && answer.ok ? "done" : "failed"].observe(tookMs);
    if (typeof answer === "string") throw new QdfsError("NODE_UNREACHABLE", `the webhook ${answer}`);
    if (UNAVAILABLE.includes(answer.status))
      throw new QdfsError("NODE_UNREACHABLE", `the webhook answered with status ${answer.status}`);
    return answer.ok ? undefined : answer.status;
  }

  async #post(body: string, signal: AbortSignal): Promise<Response> {
    const { url, token, scheme = "Bearer" } = this.#options;
    const headers = { "content-type": "application/json", ...(token !== undefined && { authorization: `${scheme} ${token}` }) };
    const answer = await fetchWithinOrigin(url, { method: "POST", headers, body, signal }, REPEATING_REDIRECTS);
    // The status is the receiver's verdict, even if the body after it is cut off or never ends.
    await skipBody(answer).catch(() => {});
    return answer;
  }
}

async function skipBody({ body }: Response): Promise<void> {
  let readBytes = 0;
  for await (const piece of body ?? []) {
    readBytes += piece.length;
    if (readBytes > ANSWER_BYTES_MAX) break;
  }
}
