/** Decides how long automatic purging rests between its scans, so that a disk with nothing to purge stays quiet (P60). */
import type { AutoPurgeParts, Shortage } from "./shortage.ts";

/** The pause after a scan that has left nothing to do: at least `msMin`, and `factor` times as long as the scan took. */
export const REST = { msMin: 10_000, factor: 20 };
export const REST_WHILE_WRITES_WAIT = { msMin: 1_000, factor: 3 };
/** Once nothing has changed for `afterMs`, each pause between scans is as long as the idle time before it, up to `restMsMax`. */
export const IDLE = { afterMs: 300_000, restMsMax: 86_400_000 };
/** The longest such pause of a DataNode that lacks some heads, and so does not notice every deletion. */
const PARTIAL_VIEW_REST_MS_MAX = 600_000;

/** When a scan has ended (monotonic), and how long it took. */
interface Timing {
  readonly endedMs: number;
  readonly tookMs: number;
}

export const NEVER: Timing = { endedMs: Number.NEGATIVE_INFINITY, tookMs: 0 };

export class ScanSchedule {
  readonly #parts: AutoPurgeParts;
  readonly #shortage: Shortage;
  #scan = NEVER;
  /** The last scan that has begun with the oldest versions. */
  #restart = NEVER;
  /** The store's sequence number when the last scan began. */
  #scannedSequence = 0;
  /** A summary of what scans depend on, and since when it has been the same (monotonic). */
  #unchanged = { state: "", sinceMs: 0 };
  /** When a scan last ended or proved needless (monotonic). */
  searchedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: AutoPurgeParts, shortage: Shortage) {
    this.#parts = parts;
    this.#shortage = shortage;
  }

  noteBegin(): void {
    this.#scannedSequence = this.#parts.store.sequence;
  }

  noteEnd(beganMs: number, { isRestart }: { readonly isRestart: boolean }): void {
    this.searchedMs = this.#nowMs;
    this.#scan = { endedMs: this.#nowMs, tookMs: this.#nowMs - beganMs };
    if (isRestart) this.#restart = this.#scan;
  }

  noteChanges(): void {
    const { store } = this.#parts;
    const sizes = [store.sequence, store.copyBytes(), store.shardUsage().sizeBytes];
    const state = [...sizes, this.#shortage.isLowOnBytes, this.#shortage.isLowOnInodes, this.#shortage.wasFull].join();
    if (state !== this.#unchanged.state || this.#shortage.hasWaitingWriter) this.#unchanged = { state, sinceMs: this.#nowMs };
  }

  /** Whether the store has changed since the last scan began. */
  get hasChanged(): boolean {
    return this.#parts.store.sequence !== this.#scannedSequence;
  }

  get isRestOver(): boolean {
    return !this.isAsleep && this.hasRested(this.#shortage.hasWaitingWriter ? REST_WHILE_WRITES_WAIT : REST);
  }

  get isRestartDue(): boolean {
    return this.hasRested(REST, this.#restart);
  }

  /** Scans never end for good, because locks expire and files change at other DataNodes without a trace on this one. */
  get isAsleep(): boolean {
    const { map } = this.#parts.maps;
    const restMsMax = map.nodes.length > map.policy.n ? PARTIAL_VIEW_REST_MS_MAX : IDLE.restMsMax;
    const idleMs = this.#scan.endedMs - this.#unchanged.sinceMs;
    return idleMs > IDLE.afterMs && this.#nowMs - this.#scan.endedMs < Math.min(idleMs, restMsMax);
  }

  hasRested({ msMin, factor }: typeof REST, { endedMs, tookMs }: Timing = this.#scan): boolean {
    return this.#nowMs >= endedMs + Math.max(msMin, factor * tookMs);
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }
}
