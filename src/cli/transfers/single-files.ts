/** Gets files that the user has named one by one: the work of `qdfs get` without -r. */

import type { FileAccess, ReadableFile } from "../../client/file-access.ts";
import type { GetOptions, GetResult } from "../../client/types.ts";
import type { Exit } from "../../core/base/errors.ts";
import { baseName, typedName } from "../../core/base/path.ts";
import { RUN_AGAIN } from "../../core/base/reporter.ts";
import { formatDuration, formatSize } from "../../core/base/units.ts";
import { refuseCustomerKey } from "../../core/register/customer-key.ts";
import { foldName, TakenNames } from "../../host/local/aliases.ts";
import { unlessExisting } from "../../host/local/existing-file.ts";
import { writeLocalFile } from "../../host/local/local-target.ts";
import { LocalTree } from "../../host/local/local-tree.ts";
import { largeFile, withProgress } from "../../host/sync/large-file.ts";
import type { Progress } from "../../host/sync/progress.ts";
import { getRow } from "../../host/sync/transfer-rows.ts";
import { followLinks } from "../locations/links.ts";
import type { Moment } from "../locations/moment.ts";
import { onVersion, type TypedFile } from "../locations/typed-files.ts";
import { forEachItem } from "../output/batch-report.ts";
import type { Output } from "../output/output.ts";
import { startProgress } from "../output/progress.ts";
import { printAside } from "../output/stderr.ts";
import { adviseIfInterrupted } from "../process/signals.ts";

/** Each file in flight holds a chunk in memory, because the sizes of the files are not known yet. */
const FILES_AT_A_TIME = 16;

export interface SingleFilesOptions extends GetOptions {
  /** Get each file as it was at this time. */
  readonly moment?: Moment;
  /** The advice for the error message if the path is a directory. */
  readonly instead: string;
  /** Fail if a local file of the same name has appeared by the end of its download. */
  readonly keepsExisting?: boolean;
}

/** Names the version and the guarantee of a file on stderr, because standard output has its content. */
export function sayPrinted(output: Output, result: GetResult, elapsedMs?: number): void {
  if (output.options.json) printAside(JSON.stringify(getRow(result, elapsedMs)));
  else output.notice(`${typedName(result.path)}@${result.version.version}  ${result.guarantee}`);
}

export class SingleFiles {
  readonly #client: FileAccess;
  readonly #output: Output;
  readonly #options: SingleFilesOptions;

  constructor(client: FileAccess, output: Output, options: SingleFilesOptions) {
    this.#client = client;
    this.#output = output;
    this.#options = options;
  }

  /** Writes a file to standard output. */
  async print(file: TypedFile, showsGuarantee = false): Promise<void> {
    const beganMs = performance.now();
    const { result } = await this.#find(file);
    for await (const piece of result.passingBody) await this.#output.bytes(piece);
    if (showsGuarantee || this.#output.options.json) sayPrinted(this.#output, result, performance.now() - beganMs);
  }

  /** @param isInto `local` is a directory, in which the files keep their names */
  async save(files: readonly TypedFile[], local: string, isInto: boolean): Promise<Exit> {
    const [only] = files.length === 1 ? files : [];
    const progress = startProgress(this.#output, only?.path ?? local, "bytes", only && 0);
    const taken = new TakenNames(local);
    const saving = new Map<string, Promise<void>>();
    // Files of the same name take turns, so that the first one gets the name, and not the one whose replicas answer first.
    const saveInTurn = (file: TypedFile): Promise<void> => {
      const key = foldName(baseName(file.path));
      const saved = Promise.allSettled([saving.get(key)]).then(() => save(file));
      saving.set(key, saved);
      return saved;
    };
    const save = async (file: TypedFile): Promise<void> => {
      const beganMs = performance.now();
      const { name, result } = await this.#find(file);
      if (isInto)
        await taken.take(name, async () => this.#write((await new LocalTree(local).prepare(name)).file, result, progress));
      else await this.#write(local, result, progress);
      this.#say(result, performance.now() - beganMs);
    };
    try {
      return await forEachItem(this.#output, files, saveInTurn, FILES_AT_A_TIME);
    } finally {
      adviseIfInterrupted(undefined);
      progress.stop();
    }
  }

  async #write(target: string, result: ReadableFile, progress: Progress): Promise<void> {
    const isWhole = this.#options.range === undefined;
    const large = largeFile(result, this.#options);
    if (large !== undefined) adviseIfInterrupted(RUN_AGAIN);
    if (isWhole) progress.expect(result.version.sizeBytes);
    const download = { content: result.passingBody, large };
    const { content, large: rest } = this.#options.keepsExisting ? unlessExisting(target, download) : download;
    const body = progress.through(content);
    await writeLocalFile(target, body, isWhole ? result.version : undefined, false, withProgress(rest, progress));
  }

  /** Follows symbolic links. `name`: the one that was asked for */
  async #find(file: TypedFile): Promise<{ readonly name: string; readonly result: ReadableFile }> {
    const { moment, range, instead, keepsExisting: _, ...options } = this.#options;
    const find = async (typed: TypedFile): Promise<ReadableFile> => {
      const get = (one: TypedFile) => this.#client.get(one.path, { ...options, version: one.version });
      return moment
        ? await get(await moment.file(typed, instead))
        : await onVersion(this.#client, this.#output, typed, get, instead);
    };
    const asked = await find(file);
    const whole = await followLinks(asked, (path) => find({ path, version: 0 }));
    refuseCustomerKey(whole.path, whole.version);
    return { name: baseName(asked.path), result: range ? whole.withRange(range) : whole };
  }

  #say(result: GetResult, elapsedMs: number): void {
    const { path, version, guarantee, node, ageMs } = result;
    const age = ageMs === undefined ? "" : `, at most ${formatDuration(ageMs)} old`;
    const words = `${typedName(path)}@${version.version}  ${formatSize(version.sizeBytes)}  ${version.checksum}  ${guarantee}${age}, ${formatDuration(elapsedMs)}`;
    this.#output.row(getRow(result, elapsedMs), words);
    this.#output.explain(`answered by ${node}`);
  }
}
