/**
 * A hedged request to interchangeable servers. The next server is asked when one fails or is slow. A server with a pending
 * request is not asked again, and its answer still counts if it comes late.
 */
import type { Runtime } from "../ports.ts";
import { EventQueue } from "./event-queue.ts";

/** If a SuperNode is silent for this long, the next one is asked, too. */
export const SUPERNODE_HEDGE_MS = 500;

export interface HedgedAnswer<Answer> {
  readonly address: string;
  readonly answer: Answer;
}

export interface HedgedRequestParts<Answer> {
  readonly runtime: Pick<Runtime, "clock" | "timers">;
  readonly ask: (address: string) => Promise<Answer>;
  /** Called with each failure. If it throws, the hedged request ends with that error. */
  readonly onFailure: (error: unknown, address: string) => void;
}

type Outcome<Answer> = HedgedAnswer<Answer> | { readonly address: string; readonly error: unknown };

export class HedgedRequest<Answer> {
  /** The servers that were asked, and have not answered yet. */
  readonly open = new Set<string>();
  readonly #parts: HedgedRequestParts<Answer>;
  readonly #outcomes: EventQueue<Outcome<Answer>>;

  constructor(parts: HedgedRequestParts<Answer>) {
    this.#parts = parts;
    this.#outcomes = new EventQueue(parts.runtime.timers);
  }

  /** Asks each address in turn. Returns undefined if all failed or exceeded `hedgeMs`, or at the monotonic deadline `untilMs`. */
  async round(addresses: readonly string[], hedgeMs: number, untilMs: number): Promise<HedgedAnswer<Answer> | undefined> {
    const { runtime, ask } = this.#parts;
    for (const address of addresses) {
      if (this.open.has(address)) continue;
      this.open.add(address);
      ask(address).then(
        (answer) => this.#outcomes.push({ address, answer }),
        (error: unknown) => this.#outcomes.push({ address, error }),
      );
      const answered = await this.wait(Math.min(untilMs, runtime.clock.monotonicMs() + hedgeMs), () => this.open.has(address));
      if (answered !== undefined || runtime.clock.monotonicMs() >= untilMs) return answered;
    }
    return undefined;
  }

  /** Waits for an answer until `untilMs`, and only while `goesOn`. By default, that is while any request is open. */
  async wait(untilMs: number, goesOn = (): boolean => this.open.size > 0): Promise<HedgedAnswer<Answer> | undefined> {
    const { runtime, onFailure } = this.#parts;
    while (goesOn()) {
      const outcome = await this.#outcomes.next(Math.max(0, untilMs - runtime.clock.monotonicMs()));
      if (outcome === undefined) return undefined;
      this.open.delete(outcome.address);
      if ("answer" in outcome) return outcome;
      onFailure(outcome.error, outcome.address);
    }
    return undefined;
  }
}
