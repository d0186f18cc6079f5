/**
 * A poll socket is a WebSocket for the control calls that processes repeat all the time, such as heartbeats. It has no headers,
 * and carries only the bytes that differ from the previous call. The roles always get whole messages, and the previous messages
 * end with the socket, so failovers and restarts need no care.
 *
 * Like an HTTP connection, it carries one call at a time. A request is a byte that selects the call, and a delta. The answer is a
 * delta, or an error as text. Whenever the socket is busy, closed or refused, the call goes over HTTP.
 */

import { unlessAborted } from "../../../core/base/concurrency/abort.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { CONNECT_MS } from "../../../core/limits.ts";
import type { Cancel, Runtime } from "../../../core/ports.ts";
import { DELTA_BASE_BYTES_MAX, Deltas } from "../../../core/wire/delta.ts";
import { pathOf } from "../control-methods.ts";
import type { HttpRequests } from "../http-requests.ts";
import { withLevel } from "../level-path.ts";
import type { Link } from "../links.ts";
import { resolveUrl } from "../peer-addresses.ts";
import { parseError } from "./errors.ts";

export const POLL_TARGET: string = withLevel("/poll");
/** These calls must be safe to repeat. Their positions are sent. */
export const POLLED_PATHS: readonly string[] = (["heartbeat", "lead", "vote", "watch", "getMap", "signingKeys"] as const).map(
  pathOf,
);
/** Larger requests go over HTTP, which limits how many are received at a time. */
export const POLL_REQUEST_BYTES_MAX = DELTA_BASE_BYTES_MAX;
/** A socket is opened after this many answers over HTTP, so that short commands need none. */
export const CALLS_BEFORE_OPENING = 3;
/** The same after a refusal, as from a server that has too many of these sockets. */
const CALLS_AFTER_REFUSAL = 200;
/** An unused socket is closed, because it takes a slot at the server, and keeps this process alive. */
export const POLL_IDLE_MS = 40_000;

interface Opened {
  readonly socket: WebSocket;
  readonly requests: Deltas;
  readonly answers: Deltas;
  /** Set during a call. It gets the answer, or undefined if the socket has closed. */
  receive?: ((data: unknown) => void) | undefined;
}

/** The client's end. */
export class PollSocket {
  readonly #runtime: Pick<Runtime, "timers" | "rest">;
  readonly #requests: HttpRequests;
  #opened: Opened | undefined;
  #callsLeft = CALLS_BEFORE_OPENING;
  #cancelIdle: Cancel = () => {};

  constructor(runtime: Pick<Runtime, "timers" | "rest">, requests: HttpRequests) {
    this.#runtime = runtime;
    this.#requests = requests;
  }

  /** Counts an answer over HTTP, and opens the socket in the background when it is due. Node.js has no suitable WebSocket. */
  noteAnswer(path: string, link: Link, headers: Readonly<Record<string, string>>): void {
    if (typeof Bun === "undefined" || !POLLED_PATHS.includes(path)) return;
    this.#callsLeft -= 1;
    if (this.#callsLeft !== 0) return;
    this.#requests
      .run(CONNECT_MS, (signal) => this.#open(link, headers, signal))
      .catch(() => {
        this.#callsLeft = CALLS_AFTER_REFUSAL;
      });
  }

  /** Returns undefined if the call has to go over HTTP. @throws QdfsError from the server; the signal's reason */
  async call(path: string, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array | undefined> {
    const [opened, index] = [this.#opened, POLLED_PATHS.indexOf(path)];
    if (opened === undefined || opened.receive || index < 0 || request.length > POLL_REQUEST_BYTES_MAX) return undefined;
    const answered = new Promise<unknown>((resolve) => {
      opened.receive = resolve;
    });
    this.#noteUse();
    opened.socket.send(Buffer.concat([Uint8Array.of(index), opened.requests.encode(path, request)]));
    let data: unknown;
    try {
      data = await unlessAborted(answered, signal);
      if (data instanceof ArrayBuffer) return opened.answers.decode(path, Buffer.from(data));
    } catch (error) {
      this.#end(opened); // a late answer would be taken for that of the next call
      throw error;
    } finally {
      opened.receive = undefined;
    }
    const refusal = typeof data === "string" ? parseError(data) : undefined;
    if (refusal !== undefined) throw refusal;
    return undefined;
  }

  close(): void {
    if (this.#opened !== undefined) this.#end(this.#opened);
  }

  #noteUse(): void {
    this.#cancelIdle();
    this.#cancelIdle = this.#runtime.timers.after(POLL_IDLE_MS, () => this.close());
  }

  #end(opened: Opened): void {
    if (this.#opened !== opened) return;
    this.#opened = undefined;
    this.#callsLeft = CALLS_BEFORE_OPENING;
    this.#cancelIdle();
    opened.socket.terminate();
    opened.receive?.(undefined);
  }

  async #open({ origin, headers, tls }: Link, more: Readonly<Record<string, string>>, signal: AbortSignal): Promise<void> {
    const { url, headers: named } = await resolveUrl(`${origin.replace("http", "ws")}${POLL_TARGET}`);
    signal.throwIfAborted();
    const socket = new WebSocket(url, { headers: { ...named, ...headers, ...more }, tls });
    const opened: Opened = { socket, requests: new Deltas(), answers: new Deltas() };
    socket.binaryType = "arraybuffer";
    socket.onmessage = ({ data }: MessageEvent<unknown>) => (opened.receive ? opened.receive(data) : this.#end(opened));
    signal.addEventListener("abort", () => socket.terminate());
    const connecting = new Promise<void>((resolve, reject) => {
      socket.onclose = () => {
        if (this.#opened === opened) this.#runtime.rest.end("a server has closed its poll socket");
        this.#end(opened);
        reject(new QdfsError("CLUSTER_UNREACHABLE", "the server has closed the poll socket"));
      };
      socket.onopen = () => {
        this.#opened = opened;
        this.#noteUse();
        resolve();
      };
    });
    await unlessAborted(connecting, signal);
  }
}
