/** Logs the first 501 of each kind. Many programs hide the server's message, so the owner could not otherwise find the cause. */

import type { Runtime } from "../../../core/ports.ts";
import { type S3Request, withHeadersOfUrl } from "../../s3-protocol/request.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { operationOf } from "./operations.ts";

/** Anybody can invent kinds. After this many, the log pauses for an hour, and then begins anew. */
const KINDS_MAX = 100;
const PAUSE_MS = 3_600_000;
const TEXT_CHARS_MAX = 200;

const shortened = (text: string): string => text.slice(0, TEXT_CHARS_MAX).toWellFormed();
/** If a client encodes a whole query once too often, its values and its signature become a part of a parameter's name. */
const withoutValues = (message: string): string => message.replace(/([=%]).*/s, "$1...");

export class RefusalLog {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #kinds = new Set<string>();
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Pick<Runtime, "clock" | "log">) {
    this.#runtime = runtime;
  }

  /** Does nothing for other errors. The line has neither the URL nor the headers, which may contain secrets. */
  note(error: unknown, request: S3Request, api?: string): void {
    const { clock, log } = this.#runtime;
    if (!(error instanceof S3Error) || error.code !== "NotImplemented" || clock.monotonicMs() < this.#pausedUntilMs) return;
    const [operation, why] = [api ?? operationNameOf(request), shortened(withoutValues(error.message))];
    const kind = `${operation} ${why}`;
    if (this.#kinds.has(kind)) return;
    this.#kinds.add(kind);
    const userAgent = shortened(request.headers.get("user-agent") ?? "");
    log.warn("a request got 501 Not Implemented; others of its kind are not logged", { operation, why, userAgent });
    if (this.#kinds.size < KINDS_MAX) return;
    log.warn(`${KINDS_MAX} kinds of requests got 501 Not Implemented; no more are logged for an hour`);
    this.#kinds.clear();
    this.#pausedUntilMs = clock.monotonicMs() + PAUSE_MS;
  }
}

/** The HTTP method if no operation has the request's route. The error's message then names that route. */
function operationNameOf(request: S3Request): string {
  try {
    return operationOf(withHeadersOfUrl(request)).name;
  } catch (error) {
    if (error instanceof S3Error) return request.method;
    throw error;
  }
}
