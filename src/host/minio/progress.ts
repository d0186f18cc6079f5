/** How far the check or the copy of a MinIO directory has got, and how long the rest will take. */
import { formatCount, formatDuration, formatMany, formatSize } from "../../core/base/units.ts";

export interface Amount {
  readonly versions: number;
  readonly sizeBytes: number;
}

/** The speed that is assumed before anything has been measured. */
const BYTES_PER_MS = (100 * 1024 * 1024) / 1_000;
const VERSIONS_PER_MS = 0.6;

export function sumOf(amounts: readonly Amount[]): Amount {
  const sum = (field: keyof Amount) => amounts.reduce((total, amount) => total + amount[field], 0);
  return { versions: sum("versions"), sizeBytes: sum("sizeBytes") };
}

export function estimatedMs({ versions, sizeBytes }: Amount): number {
  return versions / VERSIONS_PER_MS + sizeBytes / BYTES_PER_MS;
}

export function formatEstimate(ms: number): string {
  return ms < 59_000 ? `${Math.max(1, Math.ceil(ms / 1_000))} s` : formatDuration(ms);
}

export class MoveProgress {
  #step = "starting";
  #total: Amount | undefined;
  #done = { versions: 0, sizeBytes: 0 };
  #beganMs = 0;

  /** `total` is undefined while the objects are still being counted. */
  begin(step: string, total?: Amount): void {
    this.#step = step;
    this.#total = total;
    this.#done = { versions: 0, sizeBytes: 0 };
    this.#beganMs = performance.now();
  }

  advance(versions: number, sizeBytes: number): void {
    this.#done.versions += versions;
    this.#done.sizeBytes += sizeBytes;
  }

  /** Takes out of the total what an earlier run has done, so that it does not count as speed. */
  spare({ versions, sizeBytes }: Amount): void {
    if (this.#total !== undefined) this.#total = sumOf([this.#total, { versions: -versions, sizeBytes: -sizeBytes }]);
  }

  /** `copying: 25%, 1,000 of 4,000 versions, 1.0 GiB of 4.0 GiB, about 30 s left` */
  describe(): string {
    const [done, total] = [this.#done, this.#total];
    if (total === undefined) return done.versions === 0 ? this.#step : `${this.#step}: ${formatMany(done.versions, "version")}`;
    const part = Math.min(1, estimatedMs(done) / Math.max(estimatedMs(total), 1));
    const leftMs = part === 0 ? estimatedMs(total) : ((performance.now() - this.#beganMs) * (1 - part)) / part;
    const versions = `${formatCount(done.versions)} of ${formatMany(total.versions, "version")}`;
    const bytes = `${formatSize(done.sizeBytes)} of ${formatSize(total.sizeBytes)}`;
    return `${this.#step}: ${Math.floor(100 * part)}%, ${versions}, ${bytes}, about ${formatEstimate(leftMs)} left`;
  }
}
