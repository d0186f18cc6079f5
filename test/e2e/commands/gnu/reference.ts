/**
 * Runs GNU's equivalent of a qdfs command. A documented difference changes GNU's command line or prepares its tree, so the
 * results are still compared. Absolute paths stand for the cluster, and relative paths for the local disk.
 */
import { chmodSync, existsSync, lstatSync, readFileSync, realpathSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import type { Difference } from "../../../../src/cli/help/topics/coming-from.ts";
import { directoriesAbove, isAtOrBelow } from "../../../../src/core/base/register-name.ts";
import type { Verb } from "./scenarios.ts";
import { readLocal } from "./trees.ts";

export interface Result {
  readonly exit: number;
  readonly output: string;
}

interface Outcome extends Result {
  /** Several sources want the same name. If the command fails, any of them may have got it. */
  readonly sourcesCompete?: boolean;
}

interface Transfer {
  readonly flags: string[];
  readonly sources: readonly string[];
  target: string;
}

/** Where one file or link goes. */
interface Step {
  readonly from: string;
  readonly to: string;
}

export function runProgram(words: readonly string[], cwd: string): Result {
  const { exitCode, stdout, stderr } = Bun.spawnSync([...words], { cwd, env: { PATH: process.env.PATH, LC_ALL: "C" } });
  return { exit: exitCode, output: `${stdout}${stderr}` };
}

const isPattern = (word: string): boolean => /[*?[]/.test(word);
const isInCluster = (word: string): boolean => word.startsWith("/");
const isDirectory = (path: string): boolean => existsSync(path) && statSync(path).isDirectory();
const isLink = (path: string): boolean =>
  isDirectory(dirname(path)) && lstatSync(resolve(path), { throwIfNoEntry: false })?.isSymbolicLink() === true;
const isRealDirectory = (path: string): boolean => isDirectory(path) && !isLink(path);

function leadsThroughLink(path: string): boolean {
  return directoriesAbove(path).some(isLink);
}

function haveSameContent(one: string, other: string): boolean {
  return [one, other].every((path) => existsSync(path) && !isDirectory(path)) && readFileSync(one).equals(readFileSync(other));
}

/** If a directory is copied onto one above it, cp reads its mode only at the end, when the copy may have changed it. */
function modesOfUpwardCopy({ flags, sources, target }: Transfer): (readonly [string, number])[] {
  return sources
    .filter((source) => isInCluster(source) && isRealDirectory(source))
    .flatMap((source) => {
      const to = flags.includes("-T") ? target : join(target, basename(source));
      return source.startsWith(`${to}/`) ? [[to, statSync(source).mode] as const] : [];
    });
}

/** Lets bash expand a pattern. */
export function expand(word: string, cwd: string, options: readonly string[] = []): string[] {
  if (!isPattern(word)) return [word];
  return runProgram(["bash", ...options, "-c", 'IFS=; printf "%s\\0" $1', "bash", word], cwd)
    .output.split("\0")
    .slice(0, -1);
}

/**
 * @param implicit the directories that have no marker in the cluster
 * @param without a documented difference that is not applied
 */
export function runReference(
  verb: Verb,
  words: readonly string[],
  cwd: string,
  implicit: readonly string[],
  without?: Difference,
): Outcome {
  return new Reference(verb, words, cwd, implicit, without).run();
}

class Reference {
  readonly #verb: Verb;
  readonly #words: readonly string[];
  readonly #cwd: string;
  readonly #implicit: readonly string[];
  readonly #without: Difference | undefined;

  constructor(verb: Verb, words: readonly string[], cwd: string, implicit: readonly string[], without: Difference | undefined) {
    this.#verb = verb;
    this.#words = words;
    this.#cwd = cwd;
    this.#implicit = implicit;
    this.#without = without;
  }

  run(): Outcome {
    const flags = this.#words.filter((word) => word.startsWith("-"));
    const paths = this.#words.slice(flags.length);
    if (this.#applies("paths") && paths.some((path) => isInCluster(path) && path.endsWith("/.")))
      return { exit: 1, output: "not run, because a path in the cluster contains a dot" };
    const target = this.#verb === "rm" ? undefined : paths.pop();
    const sources = paths.flatMap((path) => (isInCluster(path) ? this.#clusterSources(path) : path));
    if (target === undefined) return this.#run("rm", ...flags, ...sources);
    return this.#transfer({ flags, sources, target: flags.includes("-T") && this.#applies("paths") ? resolve(target) : target });
  }

  #applies(difference: Difference): boolean {
    return difference !== this.#without;
  }

  #run(...words: readonly string[]): Result {
    return runProgram(words, this.#cwd);
  }

  get #isRecursive(): boolean {
    return this.#words.includes("-r");
  }

  get #usesLocalDisk(): boolean {
    return this.#verb === "put" || this.#verb === "get";
  }

  #clusterSources(word: string): readonly string[] {
    if (!isPattern(word)) return [this.#applies("paths") ? resolve(word) : word];
    const matches = expand(word, this.#cwd, this.#applies("patterns") ? ["-O", "dotglob"] : []);
    const skips = this.#applies("patterns") && this.#verb !== "mv" && !this.#isRecursive && isPattern(dirname(word));
    const reachable = matches
      .filter((path) => !(skips && this.#implicit.includes(path)))
      .filter((path) => !(this.#applies("links") && leadsThroughLink(path)));
    return reachable.length > 0 ? reachable : [word];
  }

  #transfer(command: Transfer): Outcome {
    if (this.#applies("links") && isInCluster(command.target)) {
      if (leadsThroughLink(command.target)) return { exit: 1, output: "not run, because the target is behind a link" };
      if (isLink(command.target)) command.flags.push("-T");
    }
    if (this.#applies("trees")) this.#adaptTree(command);
    if (this.#applies("directories")) this.#makeDirectories(command);
    const steps = this.#steps(command);
    const replacesOwnFile = steps.some((one) => steps.some(({ from, to }) => from !== one.from && [from, to].includes(one.to)));
    const kept = this.#applies("modes") ? this.#keepingTheirModes(command, steps) : [];
    const modes = kept.map((path) => [path, statSync(path).mode] as const);
    if (this.#applies("modes")) modes.push(...modesOfUpwardCopy(command));
    const { exit, output } = this.#verb === "mv" ? this.#move(command) : this.#copy(command);
    for (const [path, mode] of modes) if (existsSync(path)) chmodSync(path, mode);
    const haveSameName = new Set(command.sources.map((source) => basename(source))).size < command.sources.length;
    return {
      exit: replacesOwnFile && this.#applies("sources") ? 1 : exit,
      output,
      sourcesCompete: replacesOwnFile || haveSameName,
    };
  }

  /** Whether a source counts as a directory. Only put follows a link to one. */
  #isTree(source: string): boolean {
    return (this.#verb === "put" ? isDirectory : isRealDirectory)(resolve(this.#cwd, source));
  }

  #adaptTree(command: Transfer): void {
    const [source = "", ...others] = command.sources;
    if (!this.#usesLocalDisk || !this.#isRecursive || others.length > 0 || command.target.endsWith("/")) return;
    if (this.#isTree(source)) command.flags.push("-T");
    if (this.#verb === "get") command.target += "/";
  }

  #makeDirectories({ flags, target }: Transfer): void {
    if (target.endsWith("/") && !flags.includes("-T")) this.#run("mkdir", "-p", target);
    else if (this.#verb !== "get" || this.#isRecursive) this.#run("mkdir", "-p", dirname(target));
  }

  #steps({ flags, sources, target }: Transfer): readonly Step[] {
    const isInto = !flags.includes("-T") && isDirectory(resolve(this.#cwd, target));
    return sources.flatMap((source) => {
      const [from, to] = [resolve(this.#cwd, source), resolve(this.#cwd, target, isInto ? basename(source) : "")];
      if (!this.#isTree(source)) return { from, to };
      const files = Object.entries(readLocal(realpathSync(from))).filter(([, { kind }]) => kind !== "directory");
      return files.map(([name]) => ({ from: join(from, name), to: join(to, name) }));
    });
  }

  /** The directory that get names as its target, and the unchanged files that put skips. */
  #keepingTheirModes({ sources, target }: Transfer, steps: readonly Step[]): readonly string[] {
    if (this.#verb === "get") return [resolve(this.#cwd, target)].filter(isDirectory);
    if (this.#verb !== "put" || (sources.length === 1 && !sources.some((source) => this.#isTree(source)))) return [];
    const isFollowed = (path: string): boolean => !isLink(path) || sources.some((source) => resolve(this.#cwd, source) === path);
    return steps.filter(({ from, to }) => isFollowed(from) && !isLink(to) && haveSameContent(from, to)).map(({ to }) => to);
  }

  #copy({ flags, sources, target }: Transfer): Result {
    const cp = ["cp", ...flags];
    if (this.#applies("modes")) cp.push("--preserve=mode");
    if (this.#applies("links")) {
      if (this.#verb === "put") cp.push("-H");
      // In its POSIX mode, cp also writes through a link whose target is missing.
      if (this.#verb === "get" && !this.#isRecursive) cp.unshift("env", "POSIXLY_CORRECT=1");
      else cp.push("--remove-destination");
    }
    const result = this.#run(...cp, ...sources, target);
    if (!this.#applies("sources") || !/will not create hard link|specified more than once/.test(result.output)) return result;
    const results = sources.map((source) => this.#run(...cp, source, target));
    return results.find(({ exit }) => exit !== 0) ?? { exit: 0, output: "" };
  }

  /** A merge must be complete before mv comes to a source that overlaps an earlier one. */
  #move(command: Transfer): Result {
    const { flags, sources, target } = command;
    const overlap = (one: string, other: string): boolean => isAtOrBelow(one, other) || isAtOrBelow(other, one);
    const next = sources.findIndex((source, index) =>
      sources.slice(0, index).some((earlier) => overlap(resolve(source), resolve(earlier))),
    );
    if (next === -1 || flags.includes("-T") || !isDirectory(target)) return this.#moveOrMerge(command);
    const first = this.#moveOrMerge({ ...command, sources: sources.slice(0, next) });
    const rest = this.#move({ ...command, sources: sources.slice(next) });
    return { exit: first.exit || rest.exit, output: first.output + rest.output };
  }

  /** Each directory that mv refuses to merge is copied and removed instead. */
  #moveOrMerge({ flags, sources, target }: Transfer): Result {
    const result = this.#run("mv", ...flags, ...sources, target);
    if (result.exit === 0 || !this.#applies("merging")) return result;
    const failures = result.output
      .trim()
      .split("\n")
      .filter((line) => {
        const to = /'([^']*)': Directory not empty$/.exec(line)?.[1];
        const from = sources.find(
          (source) => isRealDirectory(source) && (flags.includes("-T") || basename(source) === basename(to ?? "")),
        );
        return to === undefined || from === undefined || !this.#merge(from, to);
      });
    return { exit: Math.min(failures.length, 1), output: failures.join("\n") };
  }

  #merge(from: string, to: string): boolean {
    const aside = join(this.#cwd, "aside");
    this.#run("mv", from, aside);
    const { exit } = this.#run("cp", "-aT", "--remove-destination", aside, to);
    rmSync(aside, { recursive: true });
    return exit === 0;
  }
}
