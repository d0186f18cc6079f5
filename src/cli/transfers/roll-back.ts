/** Carries out `qdfs restore --at`. */

import type { Client } from "../../client/connect.ts";
import { listingFailure } from "../../client/files/incomplete.ts";
import { missingThen } from "../../client/files/past.ts";
import type { RestoreResult } from "../../client/types.ts";
import { type Exit, ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { typedName } from "../../core/base/path.ts";
import { isMarker, markerOf } from "../../core/base/register-name.ts";
import { formatFiles, isoTime } from "../../core/base/units.ts";
import { storedId } from "../../frontends/buckets/versions.ts";
import { refuseAmbiguous } from "../../frontends/past/coverage.ts";
import { losesPublicAcl, type Reversal, reverse } from "../../frontends/past/old-version.ts";
import { damageOf } from "../../frontends/past/readable.ts";
import { requireRestorable, unreadable } from "../../frontends/past/restorable.ts";
import { type NewFile, RollbackPlan, type Step } from "../../frontends/past/rollback-plan.ts";
import { author } from "../../host/local/author.ts";
import { refuseMissing } from "../../host/sync/existence.ts";
import type { Moment } from "../locations/moment.ts";
import type { TypedFile } from "../locations/typed-files.ts";
import { BatchReport, manyAtOnce } from "../output/batch-report.ts";
import type { Output } from "../output/output.ts";
import { adviseIfInterrupted } from "../process/signals.ts";

export interface RollbackOptions {
  readonly deletes: boolean;
  readonly dryRun: boolean;
  readonly force: boolean;
  readonly noVerify: boolean;
}

export class Rollback {
  readonly #client: Client;
  readonly #moment: Moment;
  readonly #output: Output;
  readonly #options: RollbackOptions;
  readonly #report: BatchReport;
  #lost = 0;

  /** @throws QdfsError WRONG_STATE: the time is ambiguous */
  constructor(moment: Moment, output: Output, options: RollbackOptions) {
    refuseAmbiguous(moment.clocks, moment.atMs);
    this.#client = moment.store.client;
    this.#moment = moment;
    this.#output = output;
    this.#options = options;
    this.#report = new BatchReport(output);
  }

  /** `instead` is the advice if the path was a directory. */
  async file(typed: TypedFile, instead: string): Promise<void> {
    const { path, stored: earlier } = await this.#moment.file(typed, instead);
    const [current = earlier] = await this.#client.versions(path, { limit: 1 });
    await this.#restore({ path, earlier, current });
  }

  /** All directories are restored before anything is deleted. */
  async trees(directories: readonly Path[]): Promise<Exit> {
    const { store, atMs, clocks } = this.#moment;
    const plans = new Map(directories.map((directory) => [directory, new RollbackPlan(store, directory, atMs, clocks)]));
    // In a later run, `2h` would mean a different time.
    adviseIfInterrupted(`run the same command with --at ${isoTime(atMs)} to continue`);
    try {
      for (const [directory, plan] of plans) await this.#moment.reading(directory, () => this.#restoreTree(directory, plan));
      this.#sayCount(this.#report.done, "restored");
      if (this.#options.deletes) await this.#deleteNewFiles([...plans.values()]);
    } finally {
      adviseIfInterrupted(undefined);
    }
    return this.#report.finish();
  }

  async #restoreTree(directory: Path, plan: RollbackPlan): Promise<void> {
    const suspects = await this.#reportedDamaged(directory);
    await manyAtOnce(this.#output, directory, plan.steps(), (step) => {
      if (step.kind !== "uncertain") suspects.delete(step.path);
      return this.#take(step);
    });
    for (const path of suspects) await this.#checkUnchanged(path);
    const failure = listingFailure(directory, plan.listing);
    if (failure !== undefined) this.#report.fail(directory, failure);
    else if (plan.isEmpty) await refuseMissing(this.#client, directory);
  }

  /** Reading all unchanged files would make a small undo as slow as a scrub, so only those that an alarm names are read. */
  async #reportedDamaged(directory: Path): Promise<Set<Path>> {
    const status = this.#options.noVerify ? undefined : await this.#client.status().catch(ignoreFailure);
    const named = (status?.raised ?? []).flatMap(({ alarm }) => (alarm.kind === "corrupt" ? (alarm.paths ?? []) : []));
    return new Set(named.filter((path) => path === directory || path.startsWith(markerOf(directory))));
  }

  async #checkUnchanged(path: Path): Promise<void> {
    const { past, now, changed } = await this.#client.pastFile(path, this.#moment.atMs);
    if (past === undefined || now === undefined) return;
    const damage = await damageOf(this.#client, path, now.version);
    if (damage === undefined) return;
    // If the same content was uploaded again since, the version of that time may be intact.
    if (changed?.earlier) await this.#take({ kind: "restore", path, earlier: changed.earlier, current: changed.current });
    else this.#report.fail(path, unreadable(path, now.version, damage));
  }

  async #take(step: Step): Promise<void> {
    if (step.kind === "restore") return await attemptAny(this.#report, step.path, () => this.#restore(step));
    if (step.kind === "uncertain") return await this.#moment.sayUncertain(step.path);
    this.#lost += 1;
    this.#report.fail(step.path, missingThen(step.path, true));
  }

  async #restore(reversal: Reversal): Promise<void> {
    const { path, earlier } = reversal;
    const { dryRun, noVerify } = this.#options;
    await requireRestorable(this.#moment.store, path, earlier, !dryRun && !noVerify);
    if (dryRun) await previewRestore(this.#client, this.#output, path, earlier.version);
    else await sayRestored(this.#client, this.#output, await reverse(this.#client, reversal, author()));
    if (losesPublicAcl(reversal)) this.#output.warning(`${typedName(path)}: its public ACL is not restored`, { notPublic: path });
  }

  async #deleteNewFiles(plans: readonly RollbackPlan[]): Promise<void> {
    const { failed, done: restored } = this.#report;
    if (failed > (this.#options.force ? this.#lost : 0)) {
      this.#output.warning("nothing is deleted, because not everything can be restored", { deletionsSkipped: true });
      return;
    }
    // A file is in several plans if one directory contains another.
    const files = new Map<Path, NewFile>();
    for (const plan of plans) for (const file of await plan.newFiles()) files.set(file.path, file);
    const each = async function* (): AsyncIterable<NewFile> {
      yield* files.values();
    };
    await manyAtOnce(this.#output, "deleting", each(), (file) => attemptAny(this.#report, file.path, () => this.#delete(file)));
    this.#sayCount(this.#report.done - restored, "deleted");
  }

  async #delete({ path, current, risk }: NewFile): Promise<void> {
    const { dryRun, force } = this.#options;
    if (risk !== undefined && !force)
      throw new QdfsError("WRONG_STATE", `not deleted, because ${risk}`, { path, hint: "--force deletes it anyway" });
    if (dryRun) {
      await this.#client.checkWritable(path);
      return this.#output.row({ path, deleted: true, dryRun }, `would delete ${typedName(path)}`);
    }
    await this.#client.remove(path, { ifVersion: storedId(current), by: author() });
    this.#output.row({ path, deleted: true }, `${typedName(path)} deleted`);
  }

  #sayCount(count: number, what: string): void {
    this.#output.notice(`${formatFiles(count)} ${this.#options.dryRun ? "would be " : ""}${what}`);
  }
}

/** Runs the work for a file, or for the marker of a directory, which does not count as a file. */
export async function attemptAny(report: BatchReport, path: Path, work: () => Promise<void>): Promise<void> {
  await (isMarker(path) ? report.attemptDirectory(path, () => work().then(() => true)) : report.attempt(path, work));
}

export async function previewRestore(client: Client, output: Output, path: Path, version: number): Promise<void> {
  await client.checkWritable(path);
  output.row({ path, restored: version, dryRun: true }, `would restore ${typedName(path)}@${version}`);
}

export async function sayRestored(client: Client, output: Output, { path, version, restored }: RestoreResult): Promise<void> {
  // The details of the new version are printed only with --json.
  const versions = output.options.json ? await client.versions(path, { below: version + 1, limit: 1 }) : [];
  const made = versions.find((candidate) => candidate.version === version);
  output.row(
    {
      path,
      version,
      restored,
      // Missing if so many newer versions were written meanwhile that this one is not kept any more.
      ...(made && {
        sizeBytes: made.sizeBytes,
        modifiedAt: isoTime(made.modifiedAtMs),
        deleted: made.tombstone,
        by: made.by,
      }),
    },
    `${typedName(path)}@${restored} → ${typedName(path)}@${version}`,
  );
}
