/**
 * Lets one process at a time do a job, such as running a mirror or notifying a webhook. One register names the holder and stores
 * its progress. The holder rewrites the register every few seconds. If that stops, another process takes over.
 *
 * The clocks need not agree. A holder that was frozen may work on for a moment after another one has taken over, but it cannot
 * store progress any more, because every write is conditional.
 */
import { routinePause } from "../../core/base/concurrency/rest.ts";
import { ignoreFailure, lostRace } from "../../core/base/errors.ts";
import type { Runtime } from "../../core/ports.ts";
import type { StoredValue, VersionedValue, WriteOptions } from "./stored-value.ts";

/** How often the holder renews its lease. */
export const LEASE_RENEW_MS = 5_000;
/** A lease that was not renewed for this long has expired. */
export const LEASE_TIMEOUT_MS = 15_000;

/** The stored holder of a lease that is free. */
const NO_HOLDER = "";

/** How a stored format represents the lease. */
export interface LeaseCodec<Value> {
  holderOf(value: Value): string;
  withHolder(value: Value, holder: string, nowMs: number): Value;
  /** The time of the last renewal, if the format has it. A lease that expired long ago is then acquired without a wait. */
  renewedAtMs?(value: Value): number;
}

export interface HoldOptions<Value> {
  /** The progress to store with each renewal, and with the release. */
  progress?(): Partial<Value>;
  /** Replaces the periodic renewal, for a holder that has more to do then. It must call `Lease.renew`. */
  renew?(): Promise<unknown>;
}

type Ports = Pick<Runtime, "clock" | "random" | "timers" | "rest">;

export class Lease<Value> {
  readonly #clock: Ports["clock"];
  readonly #runtime: Ports;
  readonly #register: StoredValue<Value>;
  readonly #codec: LeaseCodec<Value>;
  readonly #options: WriteOptions;
  readonly #id: string;
  #lost = new AbortController();
  /** The last renewal by another holder, and the monotonic time at which this process first saw it. */
  #seen: { readonly renewal: string | number; readonly atMs: number } | undefined;

  constructor(runtime: Ports, register: StoredValue<Value>, codec: LeaseCodec<Value>, options: WriteOptions) {
    this.#clock = runtime.clock;
    this.#runtime = runtime;
    this.#register = register;
    this.#codec = codec;
    this.#options = options;
    this.#id = runtime.random.hex(16);
  }

  /** Fires when the lease that was last acquired is lost or released. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** @throws QdfsError as a read */
  read(): Promise<VersionedValue<Value> | undefined> {
    return this.#register.read(this.#options.timeoutMs);
  }

  isHeldIn(value: Value | undefined): value is Value {
    return value !== undefined && this.#codec.holderOf(value) === this.#id;
  }

  /**
   * Acquires the lease if it is free or has expired, by storing `value` in place of `found`, which the caller has just read.
   * Returns what was stored, or undefined if another process holds the lease. @throws QdfsError as a put
   */
  async tryAcquire(found: VersionedValue<Value> | undefined, value: Value): Promise<Value | undefined> {
    if (found !== undefined && !this.#isAvailable(found)) return undefined;
    const held = this.#codec.withHolder(value, this.#id, this.#clock.wallMs());
    try {
      await this.#register.replace(found, held, this.#options);
      this.#lost = new AbortController();
      return held;
    } catch (error) {
      if (!lostRace(error)) throw error;
      return undefined;
    }
  }

  /**
   * Stores `value` in place of `found`, which `tryAcquire` has just found to be held by another process. That does not count as a
   * renewal. @throws QdfsError as a put
   */
  async amend(found: VersionedValue<Value>, value: Value): Promise<void> {
    try {
      const { random } = await this.#register.replace(found, value, this.#options);
      this.#seen &&= { renewal: random, atMs: this.#seen.atMs };
    } catch (error) {
      if (!lostRace(error)) throw error;
    }
  }

  /**
   * Renews the acquired lease while `work` runs, and then releases it. `work` must stop when `lost` fires, which happens as soon
   * as the register is seen without this holder. A renewal that merely fails is no loss: when the cluster is unavailable, no
   * other process can take over either.
   */
  async whileHeld<Result>(work: (lost: AbortSignal) => Promise<Result>, options: HoldOptions<Value> = {}): Promise<Result> {
    const { progress = () => ({}), renew = () => this.renew(progress()) } = options;
    const lost = this.#lost;
    const renewing = this.#repeatUntil(lost.signal, renew);
    const working = work(lost.signal);
    try {
      // An unexpected error of a renewal stops the work, too.
      await Promise.race([working, renewing]);
      return await working;
    } finally {
      lost.abort();
      await Promise.allSettled([working, renewing]);
      await this.release(progress());
    }
  }

  /** Reads the register, so that `lost` fires now if the lease is lost. @throws QdfsError as a read */
  async confirm(): Promise<void> {
    if (!this.isHeldIn((await this.read())?.value)) this.#lost.abort();
  }

  /** Stores the progress. Returns the whole stored value, or undefined if the lease is lost. @throws QdfsError as a put */
  renew(progress: Partial<Value>): Promise<Value | undefined> {
    return this.update((before) => ({ ...before, ...progress }));
  }

  /** Like `renew`, for progress that depends on the stored value. */
  update(change: (before: Value) => Value): Promise<Value | undefined> {
    return this.#write(change, this.#id);
  }

  /** Stores the progress, and lets another process take over at once. If the write fails, the lease expires instead. */
  async release(progress: Partial<Value>): Promise<void> {
    await this.#write((before) => ({ ...before, ...progress }), NO_HOLDER).catch(ignoreFailure);
  }

  async #repeatUntil(ended: AbortSignal, renew: () => Promise<unknown>): Promise<void> {
    for (;;) {
      await routinePause(this.#runtime, LEASE_RENEW_MS, ended);
      if (ended.aborted) return;
      await renew().catch(ignoreFailure);
    }
  }

  async #write(change: (before: Value) => Value, holder: string): Promise<Value | undefined> {
    const changed = (before: Value | undefined): Value | undefined =>
      this.isHeldIn(before) ? this.#codec.withHolder(change(before), holder, this.#clock.wallMs()) : undefined;
    const stored = await this.#register.update(changed, this.#options);
    if (stored === undefined) this.#lost.abort();
    return stored;
  }

  #isAvailable({ value, version }: VersionedValue<Value>): boolean {
    // The register names this process if an earlier attempt succeeded without an answer.
    if ([NO_HOLDER, this.#id].includes(this.#codec.holderOf(value))) return true;
    const renewedAtMs = this.#codec.renewedAtMs?.(value);
    if (renewedAtMs !== undefined && this.#clock.wallMs() - renewedAtMs >= LEASE_TIMEOUT_MS) return true;
    const renewal = renewedAtMs ?? version.operation.random;
    if (this.#seen?.renewal !== renewal) this.#seen = { renewal, atMs: this.#clock.monotonicMs() };
    return this.#clock.monotonicMs() - this.#seen.atMs >= LEASE_TIMEOUT_MS;
  }
}
