/**
 * The store as it was at one moment. As with `--at`, a file had its last version that is dated then or earlier. The census
 * overrules the dates: no file is saved in an older state than the census has seen, so a wrong clock cannot omit a write.
 *
 * If the store has dropped a file's version of that moment, its newest state is saved, and its top-level directory is *inexact*.
 * If nothing old is left of the file, its content may have moved to a new name, so the directory's new files are saved, too.
 * In other directories, only files with that very content are, so that a busy cache does not make the whole store inexact.
 */
import type { Client } from "../../../client/client.ts";
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { isMarker } from "../../../core/base/register-name.ts";
import type { WindowClocks } from "../../../core/cluster/retention/window.ts";
import { setbackOver } from "../../../core/cluster/time/steps.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { NameEntry, Version } from "../../../core/wire/generated/messages.ts";
import { Census } from "./census.ts";
import { topDirectoryOf } from "./losses.ts";

/** The longest wait for the slowest clock of the cluster to pass the moment. Healthy ones differ by two seconds at most. */
const SKEW_WAIT_MS_MAX = 5_000;
const EMPTY = new Census();

/** Why a directory is inexact: the store has dropped a version, a file has moved in, or dates do not tell the order of writes. */
export type Cause = "dropped" | "moved" | "clock";

/** Turns a file's present versions into those of the moment. Both are newest first, and may be just the current one. */
export type Rewind = (present: readonly Version[]) => Promise<readonly Version[]>;

interface SeenFile {
  readonly path: string;
  readonly directory: string;
  /** The number of a version that existed before the moment, or 0 if none is known. */
  readonly seenVersion: number;
  /** No version that the census has seen in this directory has a later date. */
  readonly latestMs: number;
}

export class Snapshot {
  /** The moment by this machine's clock. */
  readonly startedAtMs: number;
  readonly inexact = new Map<string, Cause>();
  readonly #client: Client;
  readonly #census: ReadonlyMap<string, Census>;
  /** The moment in cluster time. */
  readonly #atMs: number;
  readonly #wasAmbiguous: boolean;
  /** Whether a clock is ahead of the moment, so that a later date does not prove a later write. */
  readonly #isSkewed: boolean;
  /** The directories whose new files are saved. */
  readonly #savesNew = new Set<string>();
  /** How many such directories and erased files were known when this pass began. */
  #knownCount = 0;
  /** How many files of each directory's census this pass has listed. */
  readonly #listedCounts = new Map<string, number>();

  private constructor(client: Client, census: ReadonlyMap<string, Census>, clocks: WindowClocks, startedAtMs: number) {
    this.#client = client;
    this.#census = census;
    this.#atMs = Math.min(clocks.fastestMs, clocks.slowestMs + SKEW_WAIT_MS_MAX);
    this.#isSkewed = this.#atMs < clocks.fastestMs;
    this.#wasAmbiguous = setbackOver(clocks.steps, this.#atMs) !== undefined;
    this.startedAtMs = startedAtMs;
  }

  /** `pages` list the whole store. Writes that begin after this has resolved are dated after the moment. */
  static async take(client: Client, runtime: Runtime, pages: AsyncIterable<readonly NameEntry[]>): Promise<Snapshot> {
    const census = await Census.take(pages);
    const clocks = await client.clocks();
    const snapshot = new Snapshot(client, census, clocks, Math.floor(runtime.clock.wallMs()));
    await sleep(runtime.timers, snapshot.#atMs - clocks.slowestMs + 1);
    return snapshot;
  }

  /** A pass must call this once for each name of the store. `isLater` says that the entry was written after the moment. */
  visit(entry: NameEntry): { readonly isLater: boolean; readonly rewind: Rewind } {
    const { name: path, version, deleted, writtenAtMs } = entry;
    const directory = topDirectoryOf(path);
    const census = this.#census.get(directory) ?? EMPTY;
    const file: SeenFile = { path, directory, seenVersion: census.visit(path), latestMs: census.latestMs };
    if (file.seenVersion > 0) this.#listedCounts.set(directory, (this.#listedCounts.get(directory) ?? 0) + 1);
    if (version < file.seenVersion) this.inexact.set(directory, "dropped");
    const isLater = this.#isLater(file, { version, writtenAtMs, tombstone: deleted });
    const seenVersion = isLater || deleted ? file.seenVersion : version;
    return { isLater, rewind: (present) => this.#rewind({ ...file, seenVersion }, present) };
  }

  /** Ends a pass over the store. Returns whether it may have left out new files that another pass would save. */
  async endPass(): Promise<boolean> {
    const { steps } = await this.#client.clocks();
    const isSetBack = !this.#wasAmbiguous && setbackOver(steps, this.#atMs) !== undefined;
    let erasedCount = 0;
    for (const [directory, census] of this.#census) {
      const { fileCount } = census;
      if (isSetBack && fileCount > 0) this.inexact.set(directory, "clock");
      if ((this.#listedCounts.get(directory) ?? 0) < fileCount) {
        this.inexact.set(directory, "dropped");
        this.#savesNew.add(directory);
      }
      const count = census.endPass();
      if (this.#savesNew.has(directory)) erasedCount += count;
    }
    const lacksNew = this.#savesNew.size + erasedCount > this.#knownCount;
    this.#knownCount = this.#savesNew.size + erasedCount;
    this.#listedCounts.clear();
    return lacksNew;
  }

  #isLater({ seenVersion, latestMs }: SeenFile, one: Pick<Version, "version" | "writtenAtMs" | "tombstone">): boolean {
    const wasSeen = one.writtenAtMs <= latestMs && seenVersion === (one.tombstone ? 0 : one.version);
    return one.writtenAtMs > this.#atMs && !wasSeen;
  }

  async #rewind(file: SeenFile, present: readonly Version[]): Promise<readonly Version[]> {
    const { directory, seenVersion, latestMs } = file;
    const [newest] = present;
    if (newest === undefined || !this.#isLater(file, newest)) {
      if ((newest?.version ?? 0) < seenVersion) await this.#noteDropped(file);
      return present;
    }
    if (this.#isSkewed) this.inexact.set(directory, "clock");
    if (seenVersion === 0 && newest.version > 1 && latestMs > this.#atMs) {
      // The file may have been deleted before the run, with a future date. Going by dates would undo that deletion.
      this.inexact.set(directory, "clock");
      return present;
    }
    const found = await this.#versionThen(file);
    if (found === "dropped") {
      await this.#noteDropped(file);
      return present;
    }
    if (this.#hasMovedIn(newest, found)) {
      if (!this.inexact.has(directory)) this.inexact.set(directory, "moved");
      return present;
    }
    if (found !== undefined) return [found, ...present.filter(({ version }) => version < found.version)];
    if (this.#savesNew.has(directory)) return present;
    return present.filter(({ writtenAtMs }) => writtenAtMs <= this.#atMs);
  }

  /** Whether a file has received the content of an erased one since the moment. */
  #hasMovedIn(newest: Version, then: Version | undefined): boolean {
    if (newest.tombstone || (then?.checksum === newest.checksum && !then.tombstone)) return false;
    return this.#savesNew.values().some((directory) => this.#census.get(directory)?.hasErased(newest));
  }

  /** Returns undefined if the file did not exist at the moment. */
  async #versionThen(file: SeenFile): Promise<Version | "dropped" | undefined> {
    const { path, directory, seenVersion } = file;
    const { version, isDropped, isUncertain } = await this.#client.versionAtTime(path, this.#atMs);
    if (isUncertain) this.inexact.set(directory, "dropped");
    if (!isDropped && (version?.version ?? 0) >= seenVersion) return version;
    // The dates contradict the census, unless the file was deleted between the census and the moment.
    const kept = (await ifFound(this.#client.versions(path, { below: seenVersion + 2, limit: 2 }))) ?? [];
    const known = kept.find((one) => one.version >= seenVersion && !this.#isLater(file, one));
    if (known === undefined) return "dropped";
    return known.version === seenVersion ? known : undefined;
  }

  async #noteDropped({ path, directory }: SeenFile): Promise<void> {
    this.inexact.set(directory, "dropped");
    this.#census.get(directory)?.noteErased(path);
    if (isMarker(path) || this.#savesNew.has(directory)) return;
    const kept = (await ifFound(this.#client.versions(path, { limit: 2 }))) ?? [];
    if (kept.length < 2) this.#savesNew.add(directory);
  }
}
