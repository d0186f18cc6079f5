import type { CacheGroup } from "../../client/cluster/cache-group.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import type { Clock } from "../../core/ports.ts";

const KNOWN_MAX = 10_000;

/** A cache with a short TTL, measured from the start of each read. Concurrent callers share one read. */
export class RecentValues<Value> {
  readonly #clock: Clock;
  readonly #knownMs: number;
  readonly #known = new BoundedCache<string, { readonly value: Promise<Value>; readonly untilMs: number }>(KNOWN_MAX);
  readonly #group: CacheGroup | undefined;
  #generation: number | undefined;

  /** The cache is emptied whenever `group` drops its settings. */
  constructor(clock: Clock, knownMs: number, group?: CacheGroup) {
    this.#group = group;
    this.#clock = clock;
    this.#knownMs = knownMs;
  }

  get(name: string, read: () => Promise<Value>): Promise<Value> {
    if (this.#generation !== this.#group?.generation) this.forgetAll();
    this.#generation = this.#group?.generation;
    const nowMs = this.#clock.monotonicMs();
    const known = this.#known.get(name);
    if (known !== undefined && nowMs < known.untilMs) return known.value;
    const value = read();
    this.#known.set(name, { value, untilMs: nowMs + this.#knownMs });
    value.catch(() => this.#known.get(name)?.value === value && this.forget(name));
    return value;
  }

  forget(name: string): void {
    this.#known.delete(name);
  }

  forgetAll(): void {
    this.#known.clear();
  }
}
