/** The base class of `cp` and `mv`: a file or a directory from A to B, where B may be a directory. */

import { Option } from "clipanion";
import type { Client } from "../../client/connect.ts";
import { codeOf, type Exit, ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ifFound } from "../../core/base/if-found.ts";
import { baseName, parseDirectoryPath, parseFilePath, parseVersionedPath, ROOT, typedName } from "../../core/base/path.ts";
import { directoriesAbove, isAtOrBelow, isMarker, markerOf, unmarked } from "../../core/base/register-name.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatFiles, isoTime } from "../../core/base/units.ts";
import { author } from "../../host/local/author.ts";
import { ClusterSide } from "../../host/sync/cluster-side.ts";
import { looksLikeFile, refuseCollision } from "../../host/sync/collisions.ts";
import { type Pair, pairs } from "../../host/sync/compare.ts";
import { isDirectory } from "../../host/sync/existence.ts";
import type { OnFailure, TreeSide } from "../../host/sync/side.ts";
import { checkMoment } from "../flags/at-flag.ts";
import { widerAccessFlag } from "../flags/wider-access-flag.ts";
import { followLinks } from "../locations/links.ts";
import { refuseDottedPaths, refuseLocalPaths, type TypedCopy } from "../locations/local-lookalike.ts";
import type { Moment } from "../locations/moment.ts";
import type { NamedPaths } from "../locations/named-paths.ts";
import { openMoment } from "../locations/open-moment.ts";
import { expandPatterns, typedItems } from "../locations/patterns.ts";
import { TargetClaims } from "../locations/target-claims.ts";
import { checkTargetOfMatch, parseTarget, resolveDirectory, resolveTarget } from "../locations/targets.ts";
import type { Paths } from "../locations/top-directory.ts";
import { onVersion, type TypedFile } from "../locations/typed-files.ts";
import { BatchReport, forEachItem, manyAtOnce } from "../output/batch-report.ts";
import type { Output } from "../output/output.ts";
import { adviseIfInterrupted } from "../process/signals.ts";
import { WriteCommand } from "./write-command.ts";

/** What all sources of one command share. */
interface Job {
  readonly client: Client;
  readonly output: Output;
  readonly claims: TargetClaims;
  /** The sources whose current version is read. A write cannot change an earlier version. */
  readonly current: ReadonlySet<Path>;
}

/** A file or a marker of a tree, with its new name. */
interface Step {
  readonly path: Path;
  readonly target: Path;
  readonly replaces: boolean;
}

export abstract class TwoPathsCommand extends WriteCommand {
  readonly asNamed = Option.Boolean("-T,--no-target-directory", false, {
    description: "treat B as the new name, even if it is an existing directory",
  });
  readonly force = Option.Boolean("-f,--force", false, {
    description: "write B even if a file and a directory get the same name",
  });
  // There is no -n, because users of Unix cp and mv would expect it to mean --no-clobber.
  readonly dryRun = Option.Boolean("--dry-run", false, { description: "only print what would be done" });
  readonly acceptsWiderAccess = widerAccessFlag();
  readonly from = Option.Rest({ name: "A", required: 1 });
  readonly to = Option.String({ name: "B" });

  protected override readonly mutates: boolean = true;
  protected override readonly mayRefuseUnnamed: boolean = true;

  /** The time as of which A is read. Undefined means now. */
  protected moment: Moment | undefined;

  /** Undefined if no argument began with the name of a cluster. */
  #named: NamedPaths | undefined;

  /** What happens to the files, for messages. */
  protected abstract readonly participle: "copied" | "moved";

  /** The value of --at, if the command has that flag. */
  protected get typedMoment(): string | undefined {
    return undefined;
  }

  /** Why a directory cannot be the source. Undefined if it can. */
  protected abstract get refusesDirectory(): string | undefined;

  /** Whether A may name a version, as in `/a@3`. */
  protected get takesVersions(): boolean {
    return false;
  }

  /** Called once, before the first change. `sources` are the `typed` paths with their patterns expanded. */
  protected async checkCommand(_client: Client, _output: Output, _typed: Paths, _sources: Paths, _to: Path): Promise<void> {}

  /** Called before a directory is copied or moved. It may throw to refuse that, or print a warning. */
  protected async checkTree(_client: Client, _output: Output, _from: Path, _to: Path): Promise<void> {}

  /** Called before a single file is copied or moved. `from` may still turn out to be a directory, or to be missing. */
  protected async checkFile(_client: Client, _output: Output, _from: Path, _to: Path): Promise<void> {}

  /** Copies or moves one file, or the marker of a directory. Resolves with the new version of B. */
  protected abstract carry(client: Client, from: TypedFile, to: Path, by: string): Promise<{ path: string; version: number }>;

  /** Fails as `carry` would if the source is missing or is its own target, but changes nothing. */
  protected async checkSource(client: Client, { path, version }: TypedFile, to: Path): Promise<void> {
    if (path === to && !this.moment) throw new QdfsError("BAD_USAGE", `${path}: source and target are the same file`);
    await client.get(path, { version });
  }

  override setNamedPaths(named: NamedPaths | undefined): void {
    super.setNamedPaths(named);
    this.#named = named;
  }

  override async run(output: Output): Promise<Exit> {
    refuseDottedPaths(this.typedCopy);
    const parse = (text: string): TypedFile => {
      const { path, version } = this.takesVersions ? parseVersionedPath(text) : { path: parseFilePath(text), version: 0 };
      return { path: unmarked(path), version };
    };
    const named = typedItems(this.from, parse, this.refusesDirectory === undefined ? "trees" : "files");
    checkMoment(this.typedMoment);
    const typed = parseTarget(this.to);
    return await this.withClient(async (client) => {
      await refuseLocalPaths(client, this.typedCopy);
      this.announceUnnamed(output);
      const moment = await openMoment(client, output, this.typedMoment);
      this.moment = moment;
      const sources = await expandPatterns(client, output, named, moment && ((directory) => moment.names(directory)));
      const areSeveral = sources.length > 1;
      if (areSeveral && this.asNamed) throw new QdfsError("BAD_USAGE", "-T takes one source");
      const target = areSeveral ? await resolveDirectory(client, output, typed) : typed;
      for (const pattern of named.filter((one) => !sources.includes(one)))
        await this.#checkPattern(client, pattern.path, sources, target.path);
      await this.checkCommand(client, output, named, sources, target.path);
      const current = new Set(sources.filter(({ version }) => version === 0 && !moment).map(({ path }) => path));
      const targets = areSeveral ? sources.map(({ path }) => markerOf(target.path) + baseName(path)) : [];
      const job = { client, output, current, claims: new TargetClaims([...targets, ...current], { code: "ALREADY_EXISTS" }) };
      return await forEachItem(output, sources, async (source) => {
        const from = moment ? source : await meant(client, output, source);
        const to = this.asNamed ? parseDirectoryPath(this.to) : await resolveTarget(client, output, target, baseName(from.path));
        const isNoDirectory = !this.asNamed && to === target.path;
        if (isNoDirectory && !named.includes(source) && (await this.#isFile(client, from.path)))
          await checkTargetOfMatch(client, output, from.path, to);
        await this.#carryAny(job, from, to, isNoDirectory);
      });
    });
  }

  protected get typedCopy(): TypedCopy {
    return { sources: this.from, target: this.to, isMove: this.participle === "moved", named: this.#named };
  }

  async #isFile(client: Client, path: Path): Promise<boolean> {
    return this.moment ? !(await this.moment.wasOnlyDirectory(path)) : await looksLikeFile(client, path);
  }

  /** `isNoDirectory`: B is known not to be a directory. */
  async #carryAny(job: Job, file: TypedFile, to: Path, isNoDirectory: boolean): Promise<void> {
    const { path: from } = file;
    const { moment } = this;
    const isTree = isMarker(from) || (file.version === 0 && (await moment?.wasOnlyDirectory(from)));
    if (!isTree && (await this.#carryFile(job, file, to, isNoDirectory))) return;
    if (this.refusesDirectory !== undefined)
      throw new QdfsError("BAD_USAGE", `${from} is a directory: ${this.refusesDirectory}`, { path: from });
    const carryTree = (): Promise<void> => this.#carryTree(job, from, to);
    await (moment?.reading(from, carryTree) ?? carryTree());
  }

  /** Resolves with false if there is only a directory of this name. */
  async #carryFile(job: Job, file: TypedFile, to: Path, isNoDirectory: boolean): Promise<boolean> {
    const { client, output } = job;
    const { path: from } = file;
    if (!this.force && (file.version > 0 || this.moment || (await looksLikeFile(client, from))))
      await refuseCollision(client, output, to, isNoDirectory);
    try {
      // A source that is missing, or is a directory, must not take the target away from a later one.
      if (this.dryRun || job.claims.isShared(to)) await this.checkSource(client, file, to);
      if (this.refusesDirectory === undefined && !this.moment) await refuseLinkOntoItsFile(client, from, to);
      await claimFile(job, file, to);
      await this.checkFile(client, output, from, to);
      if (this.dryRun) await this.#preview(job, { path: from, target: to, replaces: await looksLikeFile(client, to) });
      else {
        const { path, version } = await this.carry(client, file, to, author());
        output.row({ path, version, from }, `${typedName(from)} → ${typedName(path)}@${version}`);
      }
      return true;
    } catch (error) {
      if (codeOf(error) !== "NOT_FOUND" || this.moment || !(await isDirectory(client, from))) throw error;
      return false;
    }
  }

  async #checkPattern(client: Client, pattern: Path, sources: Paths, to: Path): Promise<void> {
    const { bucketsMeantBy } = await import("../locations/bucket-copy.ts");
    const isStore = pattern === "/*" && this.refusesDirectory === undefined;
    const matches = sources.map(({ path }) => path);
    for (const from of isStore ? [ROOT] : bucketsMeantBy(pattern, matches)) await this.#checkBucketCopy(client, from, to);
  }

  async #checkBucketCopy(client: Client, from: Path, to: Path): Promise<void> {
    if (this.acceptsWiderAccess) return;
    const { checkBucketCopy } = await import("../locations/bucket-copy.ts");
    await checkBucketCopy({ client, directory: from }, { client, directory: to });
  }

  /** This is not atomic as a whole: meanwhile, others see some files under A and some under B. */
  async #carryTree(job: Job, from: Path, to: Path): Promise<void> {
    const { client, output } = job;
    if (markerOf(to).startsWith(markerOf(from)))
      throw new QdfsError("BAD_USAGE", `${from} cannot go into itself (${to})`, { from, to });
    const source = new ClusterSide(client, from, { moment: this.moment });
    await claimTree(job, source, to);
    await this.#checkBucketCopy(client, from, to);
    await this.checkTree(client, output, from, to);
    const report = new BatchReport(output);
    const by = author();
    const isMove = this.participle === "moved";
    const leftBehind = new Set<Path>();
    let isListed = true;
    const failed: OnFailure = (location, failure) => {
      isListed &&= failure.code !== "LISTING_INCOMPLETE";
      leftBehind.add(location);
      report.fail(location, failure);
    };
    const target = new ClusterSide(client, to, { refusesCollisions: !this.force });
    await source.reportLeftOut(failed);
    const found = named(pairs(source.items(failed), target, failed), target);
    // The command for resuming needs -T. Otherwise the rest of A would go into a directory inside the new B.
    const cluster = this.cluster === undefined ? [] : ["-c", this.cluster];
    const at = this.moment ? ["--at", `${isoTime(this.moment.atMs)}`] : [];
    const flags = [...cluster, ...at, ...(this.acceptsWiderAccess ? ["--accept-wider-access"] : [])];
    if (!this.dryRun)
      adviseIfInterrupted(`\`${shellCommand`qdfs ${this.path} -rT ${flags} ${typedName(from)} ${typedName(to)}`}\` finishes it`);
    const carryStep = async (step: Step): Promise<void> => {
      const { path, target } = step;
      if (isMarker(path)) return await report.attemptDirectory(path, () => this.#carryMarker(client, path, target, by));
      await report.attempt(path, async () => {
        if (this.dryRun) return await this.#preview(job, step);
        leftBehind.add(path);
        const made = await this.carry(client, { path, version: 0 }, target, by);
        leftBehind.delete(path);
        output.row({ path: made.path, version: made.version, from: path });
      });
    };
    try {
      const inward: Step[] = [];
      const markers: Step[] = [];
      await manyAtOnce(output, to, found, async (step) => {
        if (isAtOrBelow(step.target, from)) inward.push(step);
        else if (isMove && !this.dryRun && isMarker(step.path)) markers.push(step);
        else await carryStep(step);
      });
      // A directory in which something stays must keep its mode, so its marker is only copied.
      const staying = new Set([...leftBehind].flatMap((path) => directoriesAbove(path).map(markerOf)));
      await manyAtOnce(output, to, each(markers), async (step) => {
        if (isListed && !staying.has(step.path)) return await carryStep(step);
        await report.guard(step.path, async () => void (await ifFound(client.copy(step.path, step.target, { by }))));
      });
      // If B is above A, some targets may be inside A. They are written last, so that the listing of A cannot find them again.
      // A file of A that was not listed, or has failed, must not be replaced.
      for (const step of isListed ? inward.sort((a, b) => a.path.length - b.path.length) : []) {
        if (!leftBehind.has(step.target)) await carryStep(step);
        else failed(step.path, new QdfsError("ALREADY_EXISTS", `${step.target} could not be ${this.participle} first`));
      }
    } finally {
      adviseIfInterrupted(undefined);
    }
    output.explain(`${typedName(from)} → ${typedName(to)}`);
    output.notice(this.dryRun ? `${formatFiles(report.done)} would be ${this.participle}` : formatFiles(report.done));
    report.finish();
  }

  async #checkWritable(client: Client, from: Path, to: Path): Promise<void> {
    if (this.participle === "moved") await client.checkWritable(from);
    await client.checkWritable(to);
  }

  async #preview({ client, output }: Job, { path: from, target: path, replaces }: Step): Promise<void> {
    await this.#checkWritable(client, from, path);
    const line = `would be ${this.participle}: ${typedName(from)} → ${typedName(path)}`;
    output.row({ path, from, replaces, dryRun: true }, replaces ? `${line} (replaces a file)` : line);
  }

  /** Resolves with false if there is no marker: the directory only exists because something is in it. */
  async #carryMarker(client: Client, from: Path, to: Path, by: string): Promise<boolean> {
    if (this.dryRun) await this.#checkWritable(client, from, to);
    return this.dryRun || (await ifFound(this.carry(client, { path: from, version: 0 }, to, by))) !== undefined;
  }
}

/** @throws QdfsError BAD_USAGE if `from` is a symbolic link that would replace the file to which it leads */
async function refuseLinkOntoItsFile(client: Client, from: Path, to: Path): Promise<void> {
  if (from === to || !(await looksLikeFile(client, to))) return;
  const file = await followLinks(await client.get(from), (path) => client.get(path)).catch(ignoreFailure);
  if (file?.path === to)
    throw new QdfsError("BAD_USAGE", `${from} is a symbolic link to ${to}, and cannot replace it`, { from, to });
}

/** @throws QdfsError ALREADY_EXISTS if the file would replace another file of the command */
async function claimFile({ client, claims, current }: Job, { path, version }: TypedFile, to: Path): Promise<void> {
  if (current.has(to) && (await ifFound(client.get(to)))) claims.preserve(to);
  claims.claimFile(version === 0 ? path : `${path}@${version}`, to);
}

/** @throws QdfsError ALREADY_EXISTS if a file of the tree would replace another file of the command */
async function claimTree({ client, claims, current }: Job, tree: TreeSide, to: Path): Promise<void> {
  if (!claims.isShared(to)) return;
  for (const source of current) {
    if (!isAtOrBelow(source, to)) continue;
    for await (const { path, directory } of client.list(source, { recursive: true })) if (!directory) claims.preserve(path);
  }
  await claims.claimTree(tree, to);
}

async function* each(steps: readonly Step[]): AsyncIterable<Step> {
  yield* steps;
}

/** The names of files and markers, here and in the target. */
async function* named(found: AsyncIterable<Pair>, target: TreeSide): AsyncIterable<Step> {
  for await (const { item, existing } of found) {
    const { kind, name, location } = item;
    const there = target.locationOf(name);
    if (kind !== "directory") yield { path: location, target: there, replaces: existing !== undefined };
    else if (there !== ROOT) yield { path: markerOf(location), target: markerOf(there), replaces: false };
  }
}

/** Decides whether `/a@3` means version 3 of `/a`, or a file with that literal name. */
async function meant(client: Client, output: Output, typed: TypedFile): Promise<TypedFile> {
  if (typed.version === 0) return typed;
  return await onVersion(client, output, typed, (file) => client.get(file.path, { version: file.version }).then(() => file));
}
