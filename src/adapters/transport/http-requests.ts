/** What our HTTP clients share: a time limit for each request, no proxy, and descriptions of failures. */

import { messageOf } from "../../core/base/errors.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import type { FetchRequest, TlsOptions } from "./fetch-options.ts";
import { resolveUrl } from "./peer-addresses.ts";

/** A timer that fires this late shows that the process itself lacks CPU time. */
const LATE_TIMER_MS = 100;

/** Sets a new time limit for the rest of a request. */
export type SetRequestTimeout = (ms: number) => void;

/** Tracks the HTTP requests that one client has in flight. */
export class HttpRequests {
  readonly #runtime: Runtime;
  readonly #underWay = new Set<AbortController>();
  #closed = false;
  readonly #renewalsMax: number;

  /** If this process was held up, the server may not be at fault. A time limit then begins again, up to `renewalsMax` times. */
  constructor(runtime: Runtime, renewalsMax = 0) {
    this.#renewalsMax = renewalsMax;
    this.#runtime = runtime;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Ends all requests. */
  close(): void {
    this.#closed = true;
    for (const abort of this.#underWay) abort.abort();
  }

  /**
   * Runs `run`, whose signal fires after `limitMs`, when `unwanted` fires, and on `close`.
   * @throws HttpTimeout; what `run` throws
   */
  async run<T>(
    limitMs: number,
    run: (signal: AbortSignal, within: SetRequestTimeout) => Promise<T>,
    unwanted?: AbortSignal,
  ): Promise<T> {
    const abort = new AbortController();
    const end = (): void => abort.abort();
    let timedOutAfterMs = 0;
    let renewals = 0;
    const { clock, timers } = this.#runtime;
    const limit = (ms: number): Cancel => {
      const dueMs = clock.monotonicMs() + ms;
      return timers.after(ms, () => {
        if (renewals < this.#renewalsMax && clock.monotonicMs() - dueMs > LATE_TIMER_MS) {
          renewals += 1;
          cancel = limit(ms);
          return;
        }
        timedOutAfterMs = ms;
        end();
      });
    };
    let cancel = limit(limitMs);
    unwanted?.addEventListener("abort", end);
    if (unwanted?.aborted || this.#closed) end();
    this.#underWay.add(abort);
    try {
      return await run(abort.signal, (ms) => {
        cancel();
        cancel = limit(ms);
      });
    } catch (error) {
      throw timedOutAfterMs > 0 ? new HttpTimeout(timedOutAfterMs) : error;
    } finally {
      cancel();
      unwanted?.removeEventListener("abort", end);
      this.#underWay.delete(abort);
    }
  }
}

export class HttpTimeout extends Error {
  readonly afterMs: number;

  constructor(afterMs: number) {
    super("timed out");
    this.afterMs = afterMs;
  }
}

/** As fetch, with TLS options also on Node.js. Follows no redirects, and ignores the proxy of the environment. */
export async function fetchFrom(url: string, asked: FetchRequest, tls?: TlsOptions): Promise<Response> {
  if (tls === undefined || typeof Bun !== "undefined") {
    const resolved = await resolveUrl(url);
    const headers = { ...resolved.headers, ...asked.headers };
    return await fetch(resolved.url, { ...asked, headers, tls, redirect: "error", proxy: false });
  }
  const { fetchOnNode } = await import("./node-fetch.ts");
  return await fetchOnNode(url, asked, tls);
}

/**
 * Sends a POST, and once more if its connection is lost (P81). A server may close an idle connection just as it is used again,
 * and fetch then repeats only the other methods. The receiver must tolerate a duplicate.
 */
export async function postAgainIfLost(send: () => Promise<Response>): Promise<Response> {
  return await send().catch((error: unknown) => {
    if (httpFailure(error).code !== "ECONNRESET") throw error;
    // The first error says that the request may have arrived.
    return send().catch(() => Promise.reject(error));
  });
}

/** With these errors there was no connection, so nothing was sent. */
const NOT_SENT: ReadonlySet<string> = new Set([
  "ECONNREFUSED",
  "ENOTFOUND",
  "EAI_AGAIN",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "FailedToOpenSocket",
]);
/** Error codes of a failed TLS handshake, after which nothing has been sent either. */
const NOT_TRUSTED = /^(?:ERR_TLS_|ERR_SSL_|CERT_|SELF_SIGNED_|DEPTH_ZERO_|UNABLE_TO_|EPROTO$)/;
const ERROR_MESSAGES: Readonly<Record<string, string>> = { ECONNREFUSED: "connection refused", ECONNRESET: "connection lost" };

export interface HttpFailure {
  /** The system's or the runtime's code; "" if there is none. */
  readonly code: string;
  readonly reason: string;
  /** False if it is certain that nothing was sent. */
  readonly sent: boolean;
  /** The server turned out to be a different one, or did not prove its identity. */
  readonly isUntrusted?: boolean;
}

/** What an error of fetch, or of a socket, means. */
export function httpFailure(error: unknown): HttpFailure {
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error; // what Node's fetch hides there
  const code = cause instanceof Error && "code" in cause ? String(cause.code) : "";
  if (NOT_TRUSTED.test(code)) return { code, reason: `${UNTRUSTED} (${code})`, sent: false, isUntrusted: true };
  return { code, reason: ERROR_MESSAGES[code] ?? messageOf(cause), sent: !NOT_SENT.has(code) };
}

export const UNTRUSTED = "its certificate is not the expected one";
