/** Decides what to restore and delete, so that a directory is as it was. `qdfs restore` and the web console carry it out. */
import type { PastFile, PastListing } from "../../client/files/past.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import type { Path } from "../../core/base/ids.ts";
import { directoriesAbove, markerOf } from "../../core/base/register-name.ts";
import type { WindowClocks } from "../../core/cluster/retention/window.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { bucketOf } from "../buckets/bucket-name.ts";
import { type Coverage, coverageOf, type PastStore } from "./coverage.ts";
import { contentKey, isReversed, isS3Copy, type Reversal } from "./old-version.ts";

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
  readonly #coverages = new Map<string | undefined, Promise<Coverage>>();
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
    const isUncertain = this.#withGaps.has(path) && (await this.#coverage(path)).doubt !== "";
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
    this.#coverages.clear();
    const risks = new Map<Path, string>();
    const spare = (path: Path, risk: string): void => {
      for (const name of [path, ...directoriesAbove(path).map(markerOf)]) risks.set(name, risk);
    };
    const copies: (readonly [Path, Version])[] = [];
    await forEachConcurrently(this.#newFiles, FILES_IN_FLIGHT, async (file) => {
      const risk = await this.#riskOf(file, (copy) => copies.push([file.path, copy]));
      if (risk !== undefined) spare(file.path, risk);
    });
    const unknown = await this.#withoutOriginal(copies.map(([, copy]) => copy));
    for (const [path, copy] of copies)
      if (unknown.has(contentKey(copy))) spare(path, "it was copied here, and its original may have been purged");
    return this.#newFiles.map((file) => ({ ...file, risk: risks.get(file.path) }));
  }

  /** `onCopy` gets the versions that are at risk unless their original is found. */
  async #riskOf({ path, current }: NewFile, onCopy: (copy: Version) => void): Promise<string | undefined> {
    const { doubt, keepsDeleted } = await this.#coverage(path);
    if (doubt !== "" && this.#withGaps.has(path)) return "its version of that time may be gone";
    if (this.#restoredContents.has(contentKey(current))) return undefined;
    // A rename by downloading, uploading and deleting leaves no trace once the old name is gone.
    if (!keepsDeleted) return "it may have had another name then, which is no longer kept";
    for await (const version of this.#versionsSince(path, current)) {
      if (this.#restoredContents.has(contentKey(version))) continue;
      // S3 clients rename by copying and deleting. Only a window proves that the old name was not purged.
      if (doubt !== "" && isS3Copy(version) && version.sizeBytes > 0) onCopy(version);
      // A move passes on the file's ID and its modification time. An upload has no such ID.
      const wasMoved = Boolean(version.fileId) && version.modifiedAtMs <= this.#atMs;
      if (wasMoved) return "it seems to have been moved here, and is not restored under its old name";
    }
    return undefined;
  }

  /** The content keys of these copies that neither an unchanged file nor a later upload in the directory has. */
  async #withoutOriginal(copies: readonly Version[]): Promise<ReadonlySet<string>> {
    const { client } = this.#store;
    const unknown = new Set(copies.map(contentKey));
    if (unknown.size === 0) return unknown;
    for await (const { past, path, changed } of client.past(this.#directory, this.#atMs)) {
      if (past?.checksum) unknown.delete(contentKey({ ...past, extents: [] }));
      for await (const version of changed ? this.#versionsSince(path, changed.current) : [])
        if (!isS3Copy(version)) unknown.delete(contentKey(version));
      if (unknown.size === 0) break;
    }
    return unknown;
  }

  async *#versionsSince(path: Path, current: Version): AsyncGenerator<Version, undefined> {
    for (let some: readonly Version[] = [current]; ; ) {
      yield* some.filter(({ writtenAtMs }) => writtenAtMs > this.#atMs);
      const last = some.at(-1);
      if (last === undefined || last.version === 1 || last.writtenAtMs <= this.#atMs) return;
      some = await this.#store.client.versions(path, { below: last.version, limit: FILES_IN_FLIGHT });
    }
  }

  #coverage(path: Path): Promise<Coverage> {
    const coverage = this.#coverages.get(bucketOf(path)) ?? coverageOf(this.#store, path, this.#atMs, this.#clocks);
    this.#coverages.set(bucketOf(path), coverage);
    return coverage;
  }
}
