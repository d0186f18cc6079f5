/** Runs a program on a mount and on the local disk, and says how the two differ. */
import { mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { type Client, connect } from "../../../../src/client/connect.ts";
import { run, runCommand } from "../../../../src/tools/run-command.ts";
import { PATIENCE_MS } from "../../../support/harness.ts";
import { canMount } from "../harness.ts";
import { startTwoMounts, type TwoMounts } from "../two-mounts.ts";
import { NAMES, PROCESSES } from "./generate.ts";
import { History, type Outcome } from "./history.ts";

export interface Difference {
  /** Which check has failed. A shorter program must fail the same one. */
  readonly kind: string;
  readonly detail: string;
}

/** More than a program can make. */
const VERSIONS_KEPT = 200;
/** How long the mount may take to store the pages of a mapping that has ended. */
const BACKGROUND_MS = 10_000;
const EXITS = PROCESSES.map((process) => `${process} exit`);
const INSPECTION = [...NAMES.flatMap((name) => [`0 cat ${name}`, `0 stat ${name}`]), "0 list ."];

/** False if something is missing; stderr then says so. */
export const canCompare = canMount && hasCompiler();

function hasCompiler(): boolean {
  if (Bun.which("cc") !== null) return true;
  process.stderr.write("SKIPPED: the comparison of a mount with the local disk needs a C compiler, cc\n");
  return false;
}

export class Comparison implements AsyncDisposable {
  readonly #mounts: TwoMounts;
  readonly #client: Client;
  readonly #interpreter: string;
  #runs = 0;

  static async start(): Promise<Comparison> {
    await using stack = new AsyncDisposableStack();
    const superFlags = ["--keep-versions", String(VERSIONS_KEPT)];
    const mounts = stack.use(await startTwoMounts({ nodes: 1, quorum: "n=1,w=1,r=1", superFlags }));
    const interpreter = join(mounts.cluster.dir, "interpreter");
    run(["cc", "-O0", "-o", interpreter, join(import.meta.dir, "interpreter.c")]);
    const { address, dir } = mounts.cluster;
    const client = await connect({ addresses: [address], cacheDir: join(dir, "cache-client"), runtime: realRuntime("quiet") });
    stack.move();
    return new Comparison(mounts, client, interpreter);
  }

  private constructor(mounts: TwoMounts, client: Client, interpreter: string) {
    this.#mounts = mounts;
    this.#client = client;
    this.#interpreter = interpreter;
  }

  /** The first difference. Each run has new directories. */
  async compare(steps: readonly string[]): Promise<Difference | undefined> {
    const { a, b, cluster } = this.#mounts;
    const root = `/run-${++this.#runs}`;
    const [local, first, second] = [cluster.dir + root, a.path + root, b.path + root];
    mkdirSync(local);
    await mkdir(first);
    try {
      const program = [...steps, ...EXITS];
      const [bytesBefore, logged] = [this.#chunkBytes(), [a.log.length, b.log.length]];
      const expected = await this.#run("reference", local, local, program);
      const history = new History(program, expected);
      const difference =
        firstDifference("result", program, expected, await this.#run("mount", first, second, program)) ??
        (await this.#compareFiles(local, second, history)) ??
        (await this.#checkVersions(root, history)) ??
        (await this.#checkTrash(root, history, expected.at(-1))) ??
        beyond("bytes in chunks", this.#chunkBytes() - bytesBefore, history.chunkBytesMax);
      const log = a.log.slice(logged[0]) + b.log.slice(logged[1]);
      if (difference !== undefined) return { ...difference, detail: `${difference.detail}\n${log}`.trim() };
      return log === "" ? undefined : { kind: "log", detail: log };
    } finally {
      rmSync(local, { recursive: true });
    }
  }

  /** The result of a program's last step on the mount. */
  async resultOf(steps: readonly string[]): Promise<string> {
    const root = `/run-${++this.#runs}`;
    const [first, second] = [this.#mounts.a.path + root, this.#mounts.b.path + root];
    await mkdir(first);
    return (await this.#run("mount", first, second, [...steps, ...EXITS]))[steps.length - 1].result;
  }

  async #run(on: "mount" | "reference", dir: string, otherDir: string, program: readonly string[]): Promise<Outcome[]> {
    const options = { stdin: program.map((step) => `${step}\n`).join(""), env: {}, timeoutMs: PATIENCE_MS };
    const { exit, stdout, stderr } = await runCommand(this.#interpreter, [on, dir, otherDir], options);
    const lines = stdout.toString().split("\n").slice(0, -1);
    if (exit !== 0) throw new Error(`step ${lines.length + 1} on the ${on}: ${stderr}${program.join("; ")}`);
    return lines.map((line) => {
      const [result, ...contents] = line.split("\t");
      return { result, contents: Object.fromEntries(NAMES.map((name, index) => [name, contents[index]])) };
    });
  }

  async #compareFiles(local: string, second: string, { mapped }: History): Promise<Difference | undefined> {
    const expected = await this.#run("mount", local, local, INSPECTION);
    const deadlineMs = performance.now() + (mapped.size > 0 ? BACKGROUND_MS : 0);
    for (;;) {
      const found = await this.#run("mount", second, second, INSPECTION);
      const difference = firstDifference("second mount", INSPECTION, expected, found);
      if (difference === undefined || performance.now() >= deadlineMs) return difference;
      await Bun.sleep(100);
    }
  }

  async #checkVersions(root: string, history: History): Promise<Difference | undefined> {
    const versions: { name: string; version: number }[] = [];
    for (const name of NAMES.filter((one) => history.seen[one].size > 0))
      for (const { version, tombstone } of await this.#client
        .versions(`${root}/${name}`, { limit: VERSIONS_KEPT })
        .catch(ifMissing))
        if (!tombstone) versions.push({ name, version });
    const dir = this.#mounts.b.path + root;
    const reads = versions.map(({ name, version }) => `0 cat .versions/${name}/${version}`);
    const contents = (await this.#run("mount", dir, dir, reads)).map(({ result }) => result);
    const all = versions.map(({ name, version }, index) => `${name}/${version} = ${contents[index]}`).join(", ");
    for (const name of NAMES) {
      const own = contents.filter((_, index) => versions[index].name === name);
      const strange = own.find((content) => !history.seen[name].has(content));
      if (strange !== undefined && !history.mapped.has(name))
        return { kind: "strange version", detail: `${name} never had the content ${strange}. The versions are ${all}` };
      const lost = [...history.kept[name]].find((content) => !own.includes(content));
      if (lost !== undefined) return { kind: "lost version", detail: `${name} was saved as ${lost}. The versions are ${all}` };
    }
    return beyond("versions", versions.length, history.versionsMax, all);
  }

  async #checkTrash(root: string, { removed, kept }: History, { contents }: Outcome): Promise<Difference | undefined> {
    const trash = (await Array.fromAsync(this.#client.trash(root, { withMoved: true }))).map(({ path }) =>
      path.slice(root.length + 1),
    );
    const gone = [...removed].filter((name) => contents[name] === "ENOENT");
    const isRight = trash.every((name) => gone.includes(name)) && gone.every((name) => !kept[name].size || trash.includes(name));
    return isRight ? undefined : { kind: "trash", detail: `the trash has [${trash}], and the program has removed [${gone}]` };
  }

  #chunkBytes(): number {
    const dir = join(this.#mounts.cluster.dir, "dn1", "chunks");
    const files = readdirSync(dir, { recursive: true, encoding: "utf8" });
    const stats = files.map((file) => statSync(join(dir, file), { throwIfNoEntry: false }));
    return stats.reduce((sum, stat) => sum + (stat?.isFile() ? stat.size : 0), 0);
  }

  /** Removes steps as long as the same check fails, but only for `budgetMs`. */
  async shorten(steps: readonly string[], found: Difference, budgetMs: number): Promise<[readonly string[], Difference]> {
    const deadlineMs = performance.now() + budgetMs;
    // Without these steps, two mounts may rightly differ from one disk.
    const usesBothMounts = steps.some((step) => step.includes("@"));
    const isNeeded = (step: string) => usesBothMounts && /^\d (open|close|fork|flock|lock|fstat) /.test(step);
    let [shortest, difference] = [steps, found];
    for (let count = Math.ceil(steps.length / 2); count >= 1; count = count > 1 ? Math.ceil(count / 2) : 0)
      for (let end = shortest.length; end > 0 && performance.now() < deadlineMs; end -= count) {
        const shorter = shortest.filter((step, at) => at < end - count || at >= end || isNeeded(step));
        if (shorter.length === shortest.length) continue;
        const again = await this.compare(shorter);
        if (again?.kind === found.kind) [shortest, difference] = [shorter, again];
      }
    return [shortest, difference];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client.close();
    await this.#mounts[Symbol.asyncDispose]();
  }
}

function firstDifference(
  kind: string,
  program: readonly string[],
  expected: Outcome[],
  found: Outcome[],
): Difference | undefined {
  const at = expected.findIndex(({ result }, index) => result !== found[index].result);
  if (at < 0) return undefined;
  return {
    kind,
    detail: `"${program[at]}" gives ${found[at].result} on the mount, and ${expected[at].result} on the local disk`,
  };
}

function beyond(kind: string, count: number, limit: number, more = ""): Difference | undefined {
  return count <= limit ? undefined : { kind, detail: `${count} ${kind}, where at most ${limit} are expected. ${more}` };
}

function ifMissing(error): [] {
  if (error.code !== "NOT_FOUND") throw error;
  return [];
}
