/** The lease of a mirror (buckets/lease.ts), which is renewed in the background with the progress that the mirror has noted. */

import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { pause } from "../../../core/base/concurrency/sleep.ts";
import { Lease, type LeaseCodec } from "../../buckets/lease.ts";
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
  readonly #lease: Lease<MirrorState>;
  readonly #writing = new Semaphore(1);
  #stored: MirrorState;
  /** Progress that the next write stores. */
  #unsaved: Partial<MirrorState> = {};
  /** Fires when the lease is lost or released, the mirror is ended, or the process stops. */
  readonly signal: AbortSignal;

  /**
   * Waits for the lease, and holds it while `work` runs. Returns without the work if the mirror has ended, is stopped, or has
   * another source. @throws QdfsError INTERRUPTED
   */
  static async hold(parts: MirrorParts, onWait: () => void, work: (lease: MirrorLease) => Promise<void>): Promise<void> {
    const { client, runtime, source, bucket, signal } = parts;
    const lease = new Lease(runtime, mirrorRegister(client, bucket), CODEC, { by: MIRROR_AUTHOR });
    for (; ; await pause(runtime.timers, WAIT_MS, signal)) {
      throwIfAborted(signal);
      const found = await lease.read();
      if (found === undefined) return;
      const { endedAtMs, stopped } = found.value;
      if (endedAtMs !== undefined || stopped !== undefined || found.value.source !== source.address) return;
      const stored = await lease.tryAcquire(found, found.value);
      if (stored !== undefined) return await new MirrorLease(parts, lease, stored).#run(work);
      onWait();
    }
  }

  private constructor(parts: MirrorParts, lease: Lease<MirrorState>, stored: MirrorState) {
    this.#lease = lease;
    this.#stored = stored;
    this.signal = AbortSignal.any([parts.signal, lease.lost]);
  }

  #run(work: (lease: MirrorLease) => Promise<void>): Promise<void> {
    return this.#lease.whileHeld(() => work(this), { progress: () => this.#unsaved, renew: () => this.save() });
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
      throwIfAborted(this.#lease.lost);
      this.#stored = (await this.#lease.renew(saving)) ?? this.#stored;
      throwIfAborted(this.#lease.lost);
      // Whatever was noted during the write is left for the next one.
      const stored: Readonly<Record<string, unknown>> = saving;
      this.#unsaved = Object.fromEntries(
        Object.entries(this.#unsaved).filter(([name, value]) => !(name in stored) || stored[name] !== value),
      );
    });
  }

  /** Returns `state`. @throws QdfsError INTERRUPTED: the lease is lost, or the mirror has ended */
  async confirm(): Promise<MirrorState> {
    await this.#lease.confirm();
    throwIfAborted(this.#lease.lost);
    return this.state;
  }
}
