/** The lease of a mirror (buckets/lease.ts), which is renewed in the background with the progress that the mirror has noted. */

import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { pause } from "../../../core/base/concurrency/sleep.ts";
import { ignoreFailure } from "../../../core/base/errors.ts";
import { LEASE_RENEW_MS, Lease, type LeaseCodec } from "../../buckets/lease.ts";
import { type MirrorState, mirrorRegister } from "../../buckets/mirrors.ts";
import { MIRROR_AUTHOR, type MirrorParts, throwIfAborted } from "./target.ts";

/** How often a process that waits for the lease reads the register. */
const WAIT_MS = 1_000;

const CODEC: LeaseCodec<MirrorState> = {
  holderOf: ({ owner }) => owner,
  withHolder: (state, owner, beatAtMs) => ({ ...state, owner, beatAtMs }),
  renewedAtMs: ({ beatAtMs }) => beatAtMs,
};

export class MirrorLease {
  readonly #parts: MirrorParts;
  readonly #lease: Lease<MirrorState>;
  readonly #lost = new AbortController();
  readonly #writing = new Semaphore(1);
  #stored: MirrorState;
  /** Progress that the next write stores. */
  #unsaved: Partial<MirrorState> = {};
  /** Fires when the lease is lost or released, the mirror is ended, or the process stops. */
  readonly signal: AbortSignal;

  /** Waits for the lease. Undefined: the mirror has ended, is stopped, or has another source. @throws QdfsError INTERRUPTED */
  static async take(parts: MirrorParts, onWait: () => void): Promise<MirrorLease | undefined> {
    const { client, runtime, source, bucket, signal } = parts;
    const lease = new Lease(runtime, mirrorRegister(client, bucket), CODEC, { by: MIRROR_AUTHOR });
    for (; ; await pause(runtime.timers, WAIT_MS, signal)) {
      throwIfAborted(signal);
      const found = await lease.read();
      if (found === undefined) return undefined;
      const { endedAtMs, stopped } = found.value;
      if (endedAtMs !== undefined || stopped !== undefined || found.value.source !== source.address) return undefined;
      const stored = await lease.tryAcquire(found, found.value);
      if (stored !== undefined) return new MirrorLease(parts, lease, stored);
      onWait();
    }
  }

  private constructor(parts: MirrorParts, lease: Lease<MirrorState>, stored: MirrorState) {
    this.#parts = parts;
    this.#lease = lease;
    this.#stored = stored;
    this.signal = AbortSignal.any([parts.signal, this.#lost.signal]);
    void this.#beat();
  }

  /** The state with the progress that is not stored yet. What operators change appears with the next write. */
  get state(): MirrorState {
    return { ...this.#stored, ...this.#unsaved };
  }

  /** Records progress, which is stored with the next write. */
  note(progress: Partial<MirrorState>): void {
    this.#unsaved = { ...this.#unsaved, ...progress };
  }

  /** Stores the progress, and renews the lease. @throws QdfsError INTERRUPTED: the lease is lost; and as a put */
  async save(progress: Partial<MirrorState> = {}): Promise<void> {
    this.note(progress);
    await this.#writing.run(async () => {
      const saving = this.#unsaved;
      throwIfAborted(this.#lost.signal);
      this.#stored = this.#requireOwn(await this.#lease.renew(saving));
      // Whatever was noted during the write is left for the next one.
      const stored: Readonly<Record<string, unknown>> = saving;
      this.#unsaved = Object.fromEntries(
        Object.entries(this.#unsaved).filter(([name, value]) => !(name in stored) || stored[name] !== value),
      );
    });
  }

  /** Returns `state`. @throws QdfsError INTERRUPTED: the lease is lost, or the mirror has ended */
  async confirm(): Promise<MirrorState> {
    this.#requireOwn((await this.#lease.read())?.value);
    return this.state;
  }

  /** Lets another process take over at once. If the write fails, that one waits for the lease to expire. */
  async release(): Promise<void> {
    await this.#writing.run(() => this.#lease.release(this.#unsaved));
    this.#lost.abort();
  }

  #requireOwn(state: MirrorState | undefined): MirrorState {
    if (!this.#lease.isHeldIn(state)) this.#lost.abort();
    throwIfAborted(this.#lost.signal);
    return state ?? this.#stored;
  }

  async #beat(): Promise<void> {
    for (;;) {
      await pause(this.#parts.runtime.timers, LEASE_RENEW_MS, this.signal);
      if (this.signal.aborted) return;
      await this.save().catch(ignoreFailure);
    }
  }
}
