/** The listed directories of this machine, as they were last seen. No method waits for a hung disk longer than the timeout. */

import type { KeyFiles } from "../../../adapters/storage/files/key-file.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { asFailure } from "../../../core/base/failure.ts";
import { mountsAbove } from "../../local/expected-mounts.ts";
import { settlesWithin } from "../time-limit.ts";
import { type Directory, type DirectoryCall, unusableDirectory } from "./directories.ts";
import type { DiskHelper } from "./disk-helper.ts";

/** A disk counts as hung after this long, and until it answers. Its servers are left running, since it may only be slow. */
const HUNG_MS = 5_000;

export class Disks {
  readonly #paths: readonly string[];
  readonly #keyFiles: KeyFiles | undefined;
  readonly #helper: Pick<DiskHelper, "visit">;
  readonly #hungMs: number;
  readonly #seen = new Map<string, Directory>();
  /** At most one call per directory is under way. Its promise resolves with the answer or the timeout. */
  readonly #calls = new Map<string, Promise<void>>();
  /** What was mounted when a call began that has timed out. */
  readonly #hungOn = new Map<string, string>();

  constructor(paths: readonly string[], keyFiles: KeyFiles | undefined, helper: Pick<DiskHelper, "visit">, hungMs = HUNG_MS) {
    this.#paths = paths;
    this.#keyFiles = keyFiles;
    this.#helper = helper;
    this.#hungMs = hungMs;
  }

  /** In the order of the list. Empty before the first `inspect`. */
  get directories(): readonly Directory[] {
    return this.#paths.flatMap((path) => this.#seen.get(path) ?? []);
  }

  async inspect(): Promise<readonly Directory[]> {
    await Promise.all(this.#paths.map((path) => this.visit(path)));
    return this.directories;
  }

  /** The directories that answer an inspection within `limitMs`. Callers at the same time share the inspections. */
  async answering(limitMs: number): Promise<readonly string[]> {
    const answers = await Promise.all(
      this.#paths.map((path) => settlesWithin(limitMs, this.#calls.get(path) ?? this.visit(path))),
    );
    return this.#paths.filter((path, index) => answers[index] && this.#seen.get(path)?.fault !== "hung");
  }

  /** Whether a call is under way. One that hangs is abandoned once its disk has been unmounted. */
  isBusy(path: string): boolean {
    if (this.#hungOn.has(path) && this.#hungOn.get(path) !== mountsAbove(path)) this.#forgetCall(path);
    return this.#calls.has(path);
  }

  /** Inspects a directory after the calls that are under way there, and stores the record that `recordNow` then returns. */
  async visit(path: string, recordNow?: () => Omit<DirectoryCall, "path" | "keyFiles">): Promise<void> {
    while (this.isBusy(path)) {
      if (this.#hungOn.has(path)) return;
      await this.#calls.get(path);
    }
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#calls.set(path, promise);
    const see = (directory: Directory): void => {
      this.#seen.set(path, directory);
      resolve();
    };
    let timer: ReturnType<typeof setTimeout> | undefined;
    const onBegin = (): void => {
      const mounts = mountsAbove(path);
      timer = setTimeout(() => {
        this.#hungOn.set(path, mounts);
        see(unusableDirectory(path, new QdfsError("DATA_DIR_UNUSABLE", "its disk does not answer"), "hung"));
      }, this.#hungMs);
    };
    void this.#helper
      .visit({ path, keyFiles: this.#keyFiles, ...recordNow?.() }, onBegin)
      .catch((error: unknown) => unusableDirectory(path, asFailure(error), "failed"))
      .then((directory) => {
        clearTimeout(timer);
        if (this.#calls.get(path) !== promise) return;
        this.#forgetCall(path);
        see(directory);
      });
    await promise;
  }

  #forgetCall(path: string): void {
    this.#calls.delete(path);
    this.#hungOn.delete(path);
  }
}
