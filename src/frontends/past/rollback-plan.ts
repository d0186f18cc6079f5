/** Decides what to restore and delete, so that a directory is as it was. `qdfs restore` and the web console carry it out. */

import type { PastFile, PastListing } from "../../client/files/past.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import { directoriesAbove, markerOf } from "../../core/base/register-name.ts";
import type { WindowClocks } from "../../core/cluster/retention/window.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { bucketOf } from "../buckets/bucket-name.ts";
import { isInWindow, lossIn, type PastStore } from "./coverage.ts";
import { contentKey, isReversed, type Reversal } from "./old-version.ts";

export type Step =
  | ({ readonly kind: "restore" } & Reversal)
  /** The file's version of that time is gone (`lost`), or may be gone (`uncertain`). */
  | { readonly kind: "lost" | "uncertain"; readonly path: Path };

/** A file or marker whose name has no version at that time. */
export interface NewFile {
  readonly path: Path;
  readonly current: Version;
  /** Why it may be the only copy of something that existed then. Undefined if it may be deleted. */
  readonly risk?: string | undefined;
}

export class RollbackPlan {
  readonly listing: PastListing;
  /** Whether the directory has no name at all. It is valid after `steps`. */
  isEmpty = true;
  readonly #store: PastStore;
  readonly #directory: Path;
  readonly #atMs: number;
  #clocks: WindowClocks;
  /** By bucket: whether the time is inside its window, and whether files may be missing from it. */
  readonly #windows = new Map<string | undefined, Promise<boolean>>();
  readonly #losses = new Map<string | undefined, Promise<unknown>>();
  readonly #restoredContents = new Set<string>();
  readonly #newFiles: NewFile[] = [];
  /** The files whose history has a gap at that time. Inside a window, the gap is older, and so is harmless. */
  readonly #withGaps = new Set<Path>();

  constructor(store: PastStore, directory: Path, atMs: number, clocks: WindowClocks) {
    this.listing = store.client.past(directory, atMs, { allowIncomplete: true });
    this.#store = store;
    this.#directory = directory;
    this.#atMs = atMs;
    this.#clocks = clocks;
  }

  async *steps(): AsyncGenerator<Step, undefined> {
    for await (const file of this.listing) {
      this.isEmpty = false;
      if (file.changed !== undefined) yield* await this.#stepsFor(file, file.changed);
    }
  }

  async #stepsFor(file: PastFile, { earlier, current }: NonNullable<PastFile["changed"]>): Promise<readonly Step[]> {
    const { path } = file;
    if (file.isDropped || file.isUncertain) this.#withGaps.add(path);
    const isUncertain = await this.#mayLackVersion(path);
    if (earlier === undefined) {
      if (isUncertain) return [{ kind: "lost", path }];
      // The directory itself stays, and so do buckets, which have settings beside their markers.
      const stays = path === markerOf(this.#directory) || path === `/${bucketOf(path)}/`;
      if (!current.tombstone && !stays) this.#newFiles.push({ path, current });
      return [];
    }
    this.#restoredContents.add(contentKey(earlier));
    const steps: Step[] = isUncertain ? [{ kind: "uncertain", path }] : [];
    const reversal = { path, earlier, current };
    return isReversed(reversal) ? steps : [...steps, { kind: "restore", ...reversal }];
  }

  /** Call this after `steps`. Delete nothing unless all steps have succeeded, and the listing is complete. */
  async newFiles(): Promise<readonly NewFile[]> {
    // The time may have left a window while the steps were carried out.
    this.#clocks = await this.#store.client.clocks();
    this.#windows.clear();
    const risks = new Map<Path, string>();
    const spare = (path: Path, risk: string): void => {
      for (const name of [path, ...directoriesAbove(path).map(markerOf)]) risks.set(name, risk);
    };
    await forEachConcurrently(this.#newFiles, FILES_IN_FLIGHT, async (file) => {
      const risk = await this.#riskOf(file);
      if (risk !== undefined) spare(file.path, risk);
    });
    return this.#newFiles.map((file) => ({ ...file, risk: risks.get(file.path) }));
  }

  async #riskOf({ path, current }: NewFile): Promise<string | undefined> {
    if (await this.#mayLackVersion(path)) return "its version of that time may be gone";
    if (this.#restoredContents.has(contentKey(current))) return undefined;
    // A rename by copying and deleting leaves no trace once the old name is erased.
    if (await this.#mayLackFiles(path)) return "it may have had another name then, which is no longer kept";
    for await (const version of this.#versionsSince(path, current)) {
      if (this.#restoredContents.has(contentKey(version))) continue;
      // A move passes on the file's ID and its modification time. An upload has no such ID.
      const wasMoved = Boolean(version.fileId) && version.modifiedAtMs <= this.#atMs;
      if (wasMoved) return "it seems to have been moved here, and is not restored under its old name";
    }
    return undefined;
  }

  async *#versionsSince(path: Path, current: Version): AsyncGenerator<Version, undefined> {
    for (let some: readonly Version[] = [current]; ;) {
      yield* some.filter(({ writtenAtMs }) => writtenAtMs > this.#atMs);
      const last = some.at(-1);
      if (last === undefined || last.version === 1 || last.writtenAtMs <= this.#atMs) return;
      some = await this.#store.client.versions(path, { below: last.version, limit: FILES_IN_FLIGHT });
    }
  }

  async #mayLackVersion(path: Path): Promise<boolean> {
    if (!this.#withGaps.has(path)) return false;
    const isExact = this.#windows.get(bucketOf(path)) ?? isInWindow(this.#store, path, this.#atMs, this.#clocks);
    this.#windows.set(bucketOf(path), isExact);
    return !(await isExact);
  }

  /** Whether files of that time may be missing from the bucket of this path. */
  async #mayLackFiles(path: Path): Promise<boolean> {
    const bucket = bucketOf(path);
    const directory = this.#directory === ROOT && bucket !== undefined ? `/${bucket}` : this.#directory;
    const loss = this.#losses.get(bucket) ?? lossIn(this.#store, directory, this.#atMs, this.#clocks);
    this.#losses.set(bucket, loss);
    return (await loss) !== undefined;
  }
}
