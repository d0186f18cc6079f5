/**
 * The time that a command has got with `--at`. It resolves names as of that time.
 * If anything may be missing, the command fails at its end.
 */

import type { Client } from "../../client/connect.ts";
import { missingThen } from "../../client/files/past.ts";
import { codeOf, ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { typedName } from "../../core/base/path.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { formatTime } from "../../core/base/units.ts";
import type { WindowClocks } from "../../core/cluster/retention/window.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { Buckets } from "../../frontends/buckets/buckets.ts";
import { ambiguityOf, isInWindow, lossIn, type PastStore } from "../../frontends/past/coverage.ts";
import { parseMoment } from "../flags/at-flag.ts";
import type { Output } from "../output/output.ts";
import { type Candidate, candidatesOf } from "./patterns.ts";
import type { TypedFile } from "./typed-files.ts";

export class Moment {
  readonly atMs: number;
  readonly clocks: WindowClocks;
  readonly store: PastStore;
  readonly #output: Output;

  /** `text` is the value of `--at`. An age counts back from the cluster time. */
  constructor(client: Client, runtime: PastStore["runtime"], output: Output, text: string, clocks: WindowClocks) {
    this.atMs = parseMoment(text, "--at", clocks.fastestMs);
    this.clocks = clocks;
    this.store = { client, runtime, buckets: new Buckets(client, runtime) };
    this.#output = output;
    output.notice(`as it was at ${formatTime(this.atMs)}`);
  }

  /** Returns an error if files of that time may be missing from the directory. */
  async lossIn(directory: Path): Promise<QdfsError | undefined> {
    return await lossIn(this.store, directory, this.atMs, await this.store.client.clocks());
  }

  /** Runs work that reads the past of a directory, and then checks that this past was whole. */
  async reading(directory: Path, work: () => Promise<void>): Promise<void> {
    await work().catch(async (error: unknown) => {
      if (codeOf(error) === "NOT_FOUND") this.#output.failLater(await this.lossIn(directory));
      throw error;
    });
    this.#output.failLater(await this.lossIn(directory));
  }

  /** Whether a gap in the file's history may hide a version. */
  async mayLackVersion(path: Path): Promise<boolean> {
    return !(await isInWindow(this.store, path, this.atMs, this.clocks));
  }

  /** Call this for a file whose history has a gap. */
  async sayUncertain(path: Path): Promise<void> {
    if (!(await this.mayLackVersion(path))) return;
    const message = `${typedName(path)} may have had another version then, which is no longer kept`;
    this.#output.failLater(new QdfsError("INCOMPLETE", message, { path }));
  }

  /** The candidates for patterns: the files and directories of that time. With `orNow`, those of today count, too. */
  async *names(directory: Path, { orNow = false, filesOnly = false } = {}): AsyncIterable<Candidate> {
    for await (const { path, past, now, isDropped } of this.store.client.past(directory, this.atMs)) {
      if (past === undefined && !(isDropped && (await this.mayLackVersion(path))) && !(orNow && now !== undefined)) continue;
      if (filesOnly) yield path;
      else yield* candidatesOf(path, directory);
    }
    this.#output.failLater(await this.lossIn(directory));
  }

  /** A file hides a directory of the same name. */
  async wasOnlyDirectory(path: Path): Promise<boolean> {
    return (await this.store.client.versionAtTime(path, this.atMs)).version === undefined && (await this.#wasDirectory(path));
  }

  async #wasDirectory(directory: Path): Promise<boolean> {
    for await (const { path, past, isDropped } of this.store.client.past(directory, this.atMs))
      if ((past !== undefined || isDropped) && path.startsWith(markerOf(directory))) return true;
    return false;
  }

  /**
   * The version that a file had. `instead` is the advice if the path was a directory. Unless `PATH@3` was a literal name, the
   * time overrides its number, with a warning.
   * @throws QdfsError NOT_FOUND, BAD_USAGE
   */
  async file(typed: TypedFile, instead: string): Promise<TypedFile & { readonly stored: Version }> {
    const path = typed.version === 0 ? typed.path : `${typed.path}@${typed.version}`;
    const ambiguity = ambiguityOf(this.clocks, this.atMs);
    if (ambiguity !== undefined) this.#output.failLater(new QdfsError("INCOMPLETE", ambiguity));
    const { version, isDropped, isUncertain } = await this.store.client.versionAtTime(path, this.atMs);
    if (isUncertain) await this.sayUncertain(path);
    if (version !== undefined) return { path, version: version.version, stored: version };
    if (typed.version !== 0 && !isDropped) {
      this.#output.warning(`${typedName(typed.path)}: --at overrides @${typed.version}`, { ignoredVersion: typed.version });
      return await this.file({ path: typed.path, version: 0 }, instead);
    }
    if (await this.#wasDirectory(path).catch(ignoreFailure))
      throw new QdfsError("BAD_USAGE", `${path} is a directory at that time: ${instead}`, { path });
    this.#output.failLater(await this.lossIn(path).catch(ignoreFailure));
    throw missingThen(path, isDropped && (await this.mayLackVersion(path)));
  }
}
