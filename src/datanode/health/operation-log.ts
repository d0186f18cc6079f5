/**
 * Logs operations that have failed, and those that were slow. The lines contain the id that is also in the client's error. So an
 * operator can follow one operation through the logs of all servers.
 */
import { isFault } from "../../base/errors.ts";
import { LineLimit } from "../../base/line-limit.ts";
import { parseTraceContext } from "../../base/trace-context.ts";
import type { Caller, Runtime } from "../../ports.ts";
import { errorOf } from "../../wire/failure.ts";
import type { AnswerBody, RequestBody } from "../../wire/messages.ts";

export const SLOW_OPERATION_MS = 1_000;

export class OperationLog {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #failures = new LineLimit(10, 1_000);
  /** If the machine is overloaded, all operations are slow. A line now and then is enough. */
  readonly #slow = new LineLimit(1, 10_000);

  constructor(runtime: Pick<Runtime, "clock" | "log">) {
    this.#runtime = runtime;
  }

  /** `what` names the operation, for example "put". */
  ended(
    what: string,
    { mutate, read, settle, trace }: RequestBody,
    { failure }: AnswerBody,
    tookMs: number,
    caller: Caller,
  ): void {
    const error = failure ? errorOf(failure) : undefined;
    const hasFailed = error !== undefined && isFault(error.code);
    if (!hasFailed && tookMs < SLOW_OPERATION_MS) return;
    const { clock, log } = this.#runtime;
    const more = (hasFailed ? this.#failures : this.#slow).next(clock.monotonicMs());
    if (more === undefined) return;
    log.warn(hasFailed ? "an operation failed" : "an operation was slow", {
      what,
      path: (mutate ?? read ?? settle)?.path,
      ...(mutate && { operation: mutate.operation.random }),
      ...(trace && { trace: parseTraceContext(trace)?.traceId }),
      from: caller.address,
      ...(caller.grant && { by: caller.grant.name }),
      tookMs: Math.round(tookMs),
      ...(error && { code: error.code, why: error.message }),
      ...more,
    });
  }
}
