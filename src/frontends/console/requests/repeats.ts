/**
 * Answers the repetition of a change with the answer to its first attempt. A page repeats a change whose answer was lost, and
 * browsers and proxies do so, too. Making the change again would fail with "already exists", or create a second key.
 */
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import type { Runtime } from "../../../core/ports.ts";
import { CHANGE_ID_HEADER } from "../models/model.ts";
import type { UncheckedRequest } from "./call.ts";

const CHANGES_MAX = 1_000;
/** After this time, somebody else may well have undone the change, so a repetition is a new attempt. */
const KEPT_MS = 5 * 60_000;

type Attempt = Pick<UncheckedRequest, "headers" | "query" | "record" | "gateway">;

export class Repeats {
  readonly #clock: Runtime["clock"];
  readonly #attempts = new BoundedCache<string, { readonly answer: Promise<object>; untilMs: number }>(CHANGES_MAX);

  constructor({ clock }: Runtime) {
    this.#clock = clock;
  }

  /** Runs `change`, unless an attempt of the same caller with the same ID has succeeded. It waits for one that still runs. */
  async once(call: string, { headers, query, record, gateway }: Attempt, change: () => Promise<object>): Promise<object> {
    const id = headers.get(CHANGE_ID_HEADER) ?? "";
    if (call.startsWith("GET ") || !/^[0-9a-f]{32}$/.test(id)) return await change();
    const key = JSON.stringify([id, gateway?.accessKey, call, String(query)]);
    const replay = (first: object): object => {
      // The audit log must not show the change twice.
      if (record) Object.assign(record, { operation: `${call} (repeated)`, s3Operation: undefined, value: undefined });
      return first;
    };
    const last = this.#attempts.get(key);
    const answer = last !== undefined && this.#clock.monotonicMs() < last.untilMs ? last.answer.then(replay, change) : change();
    const attempt = { answer, untilMs: Number.POSITIVE_INFINITY };
    this.#attempts.set(key, attempt);
    try {
      return await answer;
    } finally {
      attempt.untilMs = this.#clock.monotonicMs() + KEPT_MS;
    }
  }
}
