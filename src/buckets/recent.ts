import type { Clock } from "../ports.ts";

const KNOWN_MAX = 10_000;

/** Remembers what was read a moment ago. */
export class Recent<Value> {
  readonly #clock: Clock;
  readonly #knownMs: number;
  readonly #known = new Map<string, { readonly value: Value; readonly untilMs: number }>();

  constructor(clock: Clock, knownMs: number) {
    this.#clock = clock;
    this.#knownMs = knownMs;
  }

  async get(name: string, read: () => Promise<Value>): Promise<Value> {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#known.get(name);
    if (known !== undefined && nowMs < known.untilMs) return known.value;
    const value = await read();
    if (this.#known.size >= KNOWN_MAX) this.#known.clear();
    this.#known.set(name, { value, untilMs: nowMs + this.#knownMs });
    return value;
  }

  forget(name: string): void {
    this.#known.delete(name);
  }
}
