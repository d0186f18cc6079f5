/** Runs a copy between trees for a command, counts what it does, and tells the user. */

import { type Exit, QdfsError } from "../../core/base/errors.ts";
import { typedName } from "../../core/base/path.ts";
import { RUN_AGAIN } from "../../core/base/reporter.ts";
import { oneLine } from "../../core/base/text.ts";
import { formatCount, formatDuration, formatFiles, formatSize, roundedMs } from "../../core/base/units.ts";
import type { OnFailure, Sides, TreeItem } from "../../host/sync/side.ts";
import { type CopyTreeOptions, syncTree, type TreeObserver } from "../../host/sync/sync-tree.ts";
import { BatchReport } from "../output/batch-report.ts";
import type { Output } from "../output/output.ts";
import { startProgress } from "../output/progress.ts";
import { adviseIfInterrupted } from "../process/signals.ts";

type Action = "put" | "get" | "delete" | "skip" | "touch";

/** Copies a tree with a progress bar. The caller finishes the report, which several copies to one target may share. */
export async function copyTree(
  sides: Sides,
  output: Output,
  options: CopyTreeOptions & { readonly showsGuarantee?: boolean },
  report = new TreeReport(sides, output, options.dryRun === true, options.showsGuarantee),
): Promise<TreeReport> {
  report.begin(sides);
  const progress = startProgress(output, sides.target.locationOf(""), "bytes");
  adviseIfInterrupted(RUN_AGAIN);
  try {
    await syncTree(sides, options, report, progress);
    return report;
  } catch (error) {
    throw error instanceof QdfsError ? report.addDeletionsTo(error) : error;
  } finally {
    adviseIfInterrupted(undefined);
    progress.stop();
  }
}

export class TreeReport implements TreeObserver {
  /** Runs the work for each item, and collects the failures. */
  readonly batch: BatchReport;
  readonly onFailure: OnFailure = (location, failure) => this.batch.fail(location, failure);
  #sides: Sides;
  /** What the earlier sources have skipped. */
  readonly #irregular: string[] = [];
  readonly #output: Output;
  readonly #isDryRun: boolean;
  /** The guarantees of the copied files, if the summary is to name them. */
  readonly #guarantees: Set<string> | undefined;
  /** Directories are not counted. */
  readonly #counts = { files: 0, bytes: 0, skipped: 0, deleted: 0 };
  readonly #beganMs = performance.now();

  constructor(sides: Sides, output: Output, isDryRun: boolean, showsGuarantee = false) {
    this.#guarantees = showsGuarantee ? new Set() : undefined;
    this.batch = new BatchReport(output);
    this.#sides = sides;
    this.#output = output;
    this.#isDryRun = isDryRun;
  }

  begin(sides: Sides): void {
    if (sides !== this.#sides) this.#irregular.push(this.#sides.source.irregular);
    this.#sides = sides;
  }

  /** Counts and reports a copied file. `row` is the result of the cluster operation. */
  copied({ name, location, sizeBytes }: TreeItem, row: object, elapsedMs: number): void {
    const { target } = this.#sides;
    this.#counts.files += 1;
    this.#counts.bytes += sizeBytes;
    if ("guarantee" in row) this.#guarantees?.add(String(row.guarantee));
    const fields = { sizeBytes, ...row, elapsedMs: roundedMs(elapsedMs) };
    if (target.isLocal) this.#say("get", location, fields);
    else this.#say("put", target.locationOf(name), fields);
  }

  /** Counts and reports a file whose content the target already had. */
  kept(action: "skip" | "touch", item: TreeItem, existing: TreeItem): void {
    this.#counts.skipped += 1;
    const { location, version, checksum } = this.#sides.target.isLocal ? item : existing;
    this.#say(action, location, { sizeBytes: item.sizeBytes, version, checksum });
  }

  /** Reports a newly created directory. */
  made({ name }: TreeItem): void {
    this.#sayDirectory("mkdir", this.#sides.target.locationOf(name));
  }

  deleted({ kind, location, sizeBytes }: TreeItem): void {
    if (kind === "directory") this.#sayDirectory("rmdir", location);
    else {
      this.#counts.deleted += 1;
      this.#say("delete", location, { sizeBytes });
    }
  }

  notice(text: string): void {
    this.#output.notice(text);
  }

  /** The totals that --json prints. */
  get totals(): Readonly<Record<string, number>> {
    return { ...this.#counts, failed: this.batch.failed, elapsedMs: roundedMs(performance.now() - this.#beganMs) };
  }

  /** A failure that ends the command early replaces the summary, so it must say what has been deleted. */
  addDeletionsTo(failure: QdfsError): QdfsError {
    const { deleted } = this.#counts;
    if (deleted === 0 || this.#isDryRun) return failure;
    const done = `the sync had already deleted ${formatFiles(deleted)} from ${this.#sides.target.locationOf("")}`;
    return new QdfsError(failure.code, `${failure.message}; ${done}`, { ...failure.details, deleted });
  }

  /** Says how much was done, and ends the command. @throws QdfsError the worst failure */
  finish(): Exit {
    const { files, bytes, skipped, deleted } = this.#counts;
    const irregular = [...this.#irregular, this.#sides.source.irregular].filter((text) => text !== "").join("; ");
    const parts = [formatFiles(files), formatSize(bytes)];
    if (skipped > 0) parts.push(`${formatCount(skipped)} unchanged`);
    if (deleted > 0) parts.push(`${formatCount(deleted)} ${this.#isDryRun ? "to delete" : "deleted"}`);
    if (this.#guarantees?.size) parts.push([...this.#guarantees].sort().join(" or "));
    parts.push(formatDuration(performance.now() - this.#beganMs));
    this.#output.notice(`${this.#isDryRun ? "would be copied: " : ""}${parts.join(", ")}${irregular && `; ${irregular}`}`);
    return this.batch.finish();
  }

  /** Reports a created or removed directory, but not with --json, which has rows only for files. */
  #sayDirectory(action: "mkdir" | "rmdir", location: string): void {
    const { json, verbose } = this.#output.options;
    const words = lineOf(action, location, this.#sides.target.isLocal);
    if (this.#isDryRun && !json) this.#output.row({}, words);
    else if (verbose) this.#output.explain(words);
  }

  #say(action: Action, path: string, fields: { readonly sizeBytes: number } & Record<string, unknown>): void {
    const { json, verbose } = this.#output.options;
    // The line is built only if it is shown: most files of a sync are unchanged.
    const words = () =>
      `${lineOf(action, path, action === "delete" && this.#sides.target.isLocal)}  ${formatSize(fields.sizeBytes)}`;
    if (json) this.#output.row({ path, action, ...fields });
    else if (this.#isDryRun && action !== "skip") this.#output.row({}, words());
    if (verbose && !this.#isDryRun) this.#output.explain(words());
  }
}

function lineOf(action: string, location: string, isLocal: boolean): string {
  return `${action.padEnd(6)}  ${isLocal ? oneLine(location) : typedName(location)}`;
}
