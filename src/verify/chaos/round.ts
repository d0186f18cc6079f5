/**
 * A round has a few hot files that exist for some seconds, and all operations on them. Rounds limit the memory of a run: once a
 * round has been checked, only a few words about each of its files are kept.
 */
import type { Path } from "../../core/base/ids.ts";
import type { RecordedListing, RecordedOperation } from "../check/history.ts";

export type RecordedCall = RecordedOperation | RecordedListing;

export class Round {
  readonly number: number;
  readonly directory: Path;
  readonly paths: readonly Path[];
  readonly recorded: RecordedCall[] = [];
  /** The checksum of each content, by the id in its first bytes. */
  readonly #checksums = new Map<string, string>();
  readonly #latest = new Map<Path, number>();
  /** Operations in progress. */
  busy = 0;
  /** Violations found while recording, which no history can explain. */
  readonly findings: string[] = [];

  constructor(directory: Path, number: number, files: number) {
    this.number = number;
    this.directory = `${directory}/r${number}`;
    this.paths = Array.from({ length: files }, (_, index) => `${this.directory}/f${index}`);
  }

  /** The highest version of a file that was seen. 0 means none. */
  latest(path: Path): number {
    return this.#latest.get(path) ?? 0;
  }

  record(recorded: RecordedCall): void {
    this.recorded.push(recorded);
    if (recorded.kind === "ls" || recorded.version === null) return;
    this.#latest.set(recorded.path, Math.max(this.latest(recorded.path), recorded.version));
  }

  /** Called before a put writes this content. */
  writes(valueId: string, checksum: string): void {
    this.#checksums.set(valueId, checksum);
  }

  /** Called when a read has returned this content. It must equal, byte for byte, what a put of this round wrote. */
  reads(path: Path, version: number, valueId: string | null, checksum: string): void {
    const written = valueId === null ? undefined : this.#checksums.get(valueId);
    if (written === checksum) return;
    const what = written === undefined ? "bytes that no put wrote" : `the first bytes of ${valueId} followed by other bytes`;
    this.findings.push(`${path}@${version}: a read returned ${what} (${checksum})`);
  }
}
