/** The oldest candidates of one kind that automatic purging has not taken yet. Each scan continues where the last has ended. */
import type { Worker } from "../../../core/workers/worker.ts";
import { ALL_BUCKETS, type BucketSelection } from "./bucket-order.ts";
import { CANDIDATES_MAX, CandidateScan } from "./candidate-scan.ts";
import type { Candidate, ScanParts } from "./file-candidates.ts";
import type { Obstacles } from "./obstacles.ts";
import type { VersionKind } from "./trash-index.ts";

export class CandidateList {
  readonly #newScan: () => CandidateScan;
  readonly #obstacles: Obstacles;
  /** Whether the next scan can find something that the last one has not. */
  #hasAdvanced = false;
  #buckets = ALL_BUCKETS;
  /** Whether the list lacks files of buckets that are not selected. */
  hasSpared = false;
  candidates: readonly Candidate[] = [];
  /** The list lacks the versions that were replaced after this time. */
  throughMs = Number.POSITIVE_INFINITY;

  constructor(parts: ScanParts, worker: Worker, obstacles: Obstacles, kind: VersionKind) {
    this.#newScan = () => new CandidateScan(parts, worker, kind, this.#buckets);
    this.#obstacles = obstacles;
  }

  get hasMore(): boolean {
    return Number.isFinite(this.throughMs);
  }

  /** Whether purging cannot go on without the next candidates. */
  get isDrained(): boolean {
    const hasRoom = this.candidates.length < CANDIDATES_MAX;
    return this.hasMore && this.#hasAdvanced && hasRoom && this.candidates.every((one) => this.#obstacles.blocks(one));
  }

  /** Begins again with the oldest versions. */
  restart(buckets: BucketSelection): Promise<CandidateScan> {
    [this.#buckets, this.hasSpared] = [buckets, false];
    return this.#scanFrom(0, []);
  }

  extend(): Promise<CandidateScan> {
    return this.#scanFrom(this.throughMs, this.candidates);
  }

  clear(): void {
    [this.candidates, this.throughMs] = [[], Number.POSITIVE_INFINITY];
  }

  remove(finished: ReadonlySet<Candidate>, { hasPurged }: { readonly hasPurged: boolean }): void {
    this.candidates = this.candidates.filter((candidate) => !finished.has(candidate));
    this.#hasAdvanced ||= hasPurged;
  }

  async #scanFrom(fromMs: number, kept: readonly Candidate[]): Promise<CandidateScan> {
    const scan = this.#newScan();
    await scan.run(fromMs, (candidate) => this.#obstacles.blocks(candidate));
    this.candidates = [...new Map([...kept, ...scan.candidates].map((one) => [one.key, one])).values()];
    this.throughMs = scan.throughMs;
    this.hasSpared ||= scan.hasSpared;
    this.#hasAdvanced = scan.throughMs > fromMs;
    return scan;
  }
}
