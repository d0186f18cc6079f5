/** For tests of real processes: the compiled executable, clusters that run it, and file trees to put into them. */
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import type { Exit } from "../../src/core/base/errors.ts";
import { endWithThisProcess } from "../../src/tools/children.ts";
import { LocalCluster, type LocalClusterOptions } from "../../src/tools/local-cluster.ts";
import type { CommandOptions, CommandResult } from "../../src/tools/run-command.ts";
import { partitionVariables } from "./few-partitions.ts";
import { LONG } from "./long.ts";
import { HANG_MS } from "./patience.ts";
import { removeTree } from "./temporary-dirs.ts";

/** For programs that a test runs. Real processes are slow on a busy machine. */
export const PATIENCE_MS = 600_000;

/** Short-lived processes lose more time to the engine's better compilers than they save. */
const ENGINE: Readonly<Record<string, string>> = LONG ? {} : { BUN_JSC_useDFGJIT: "0" };

let binary = process.env.QDFS_BIN;

/** The executable under test: QDFS_BIN, or else dist/qdfs, which the first call builds unless it is up to date. */
export function builtBinary(): string {
  binary ??= buildBinary();
  return binary;
}

function buildBinary(): string {
  const root = resolve(import.meta.dir, "../..");
  const build = Bun.spawnSync([process.execPath, "src/tools/build.ts"], { cwd: root, stderr: "inherit" });
  if (build.exitCode !== 0) throw new Error("dist/qdfs could not be built");
  return join(root, "dist/qdfs");
}

export function startCluster(options: Partial<LocalClusterOptions> = {}): Promise<LocalCluster> {
  return LocalCluster.start({ binary: builtBinary(), env: { ...ENGINE, ...partitionVariables() }, ...options });
}

/** For tests of commands to which replicas make no difference. It has one DataNode, and the usual three in the long tests. */
export function startSmallCluster(options: Partial<LocalClusterOptions> = {}): Promise<LocalCluster> {
  return startCluster(LONG ? options : { nodes: 1, quorum: "n=1,w=1,r=1", ...options });
}

/** Runs a command that must fail with this exit code, and with a reason on stderr but no stack trace. */
export async function fails(
  cluster: LocalCluster,
  exit: Exit,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  const result = await cluster.run(args, options);
  const said = `qdfs ${args.join(" ")}: exit ${result.exit}, wanted ${exit}: ${result.stderr.slice(-500)}`;
  if (result.exit !== exit || result.stderr.trim() === "" || result.stderr.includes("    at ")) throw new Error(said);
  return result;
}

/** Starts a command that does not end by itself, and calls `take` with each of its results. */
export function follow<Row>(cluster: LocalCluster, args: readonly string[], take: (row: Row) => void) {
  const child = Bun.spawn([builtBinary(), ...args, "--json"], { env: cluster.env, stdout: "pipe", stderr: "ignore" });
  endWithThisProcess(child);
  const ended = readLines(child.stdout, (line) => take(JSON.parse(line)));
  return {
    /** Ends it as a crash does. */
    kill: async () => {
      child.kill("SIGKILL");
      await ended;
    },
  };
}

/** Calls `take` with each whole line. Resolves at the end of the stream. */
export async function readLines(stream: ReadableStream<Uint8Array>, take: (line: string) => void): Promise<void> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const bytes of stream) {
    const lines = (rest + decoder.decode(bytes, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) take(line);
  }
}

const PAUSE_MS_MAX = 3_000;

type Look<Found> = Found | false | undefined;

/** Calls `look` until it finds something, and resolves with that. Rejects with `what` after the time-out. */
export async function until<Found>(
  look: () => Look<Found> | Promise<Look<Found>>,
  what: string,
  timeoutMs = HANG_MS,
): Promise<Found> {
  const startMs = performance.now();
  while (performance.now() < startMs + timeoutMs) {
    const beganMs = performance.now();
    const found = await look();
    if (found !== false && found !== undefined) return found;
    // Looks often start a process. They get a fifth of the time at first, and less with each second of waiting.
    const factor = 4 + (beganMs - startMs) / 1_000;
    await Bun.sleep(Math.min(25 + factor * (performance.now() - beganMs), PAUSE_MS_MAX));
  }
  throw new Error(`not within ${timeoutMs / 1000} s: ${what}`);
}

/** False also for a process that has ended but has not been waited for. */
export function isRunning(pid: number): boolean {
  const { stdout } = Bun.spawnSync(["ps", "-o", "stat=", "-p", String(pid)]);
  const state = stdout.toString().trim();
  return state !== "" && !state.startsWith("Z");
}

/** A directory that is removed at the end of the scope. */
export function scratch(): { readonly path: string } & Disposable {
  const path = mkdtempSync(join(tmpdir(), "qdfs-files-"));
  return { path, [Symbol.dispose]: () => removeTree(path) };
}

/** Incompressible bytes that depend on the seed only. */
export function bytesOf(sizeBytes: number, seed = 1): Buffer {
  const block = Buffer.from(seededRandom(seed).hex(2 * Math.min(sizeBytes, 1 << 16)), "hex");
  const bytes = Buffer.alloc(sizeBytes);
  for (let at = 0, turn = 0; at < sizeBytes; at += block.length, turn++) {
    block.copy(bytes, at);
    // This makes every block and every chunk different.
    if (at + 4 <= sizeBytes) bytes.writeUInt32LE(turn, at);
  }
  return bytes;
}

export function makeTree(root: string, files: number): void {
  const sizes = [0, 1, 10, 100, 1000, 4096, 20_000, 70_000];
  for (let index = 0; index < files; index++) {
    const dir = join(root, `d${index % 7}`, `e${index % 3}`);
    mkdirSync(dir, { recursive: true });
    writeFileSync(join(dir, `file ${index}.bin`), bytesOf(sizes[index % sizes.length] ?? 0, index + 1));
  }
  const names = [
    "日本語.txt",
    "ελληνικά.md",
    "naïve café.txt",
    "emoji-🦊.txt",
    `with'quote".txt`,
    "-dash.txt",
    "a+b%20c#d?.txt",
    "at@3",
    "c:\\d",
  ];
  for (const name of names) writeFileSync(join(root, name), `content of ${name}`);
}

/** Call this before a load starts. The result waits until the DataNodes have received `count` changes since then. */
export async function countChanges(cluster: LocalCluster): Promise<(count: number) => Promise<unknown>> {
  const received = async (): Promise<number> => {
    const texts = await Promise.all(cluster.nodes.map(async ({ ready }) => (await fetch(`http://${ready.http}/metrics`)).text()));
    return texts.reduce((sum, text) => sum + Number(/^qdfs_requests_total\{kind="mutate"\} (\d+)$/m.exec(text)?.[1]), 0);
  };
  const before = await received();
  return (count) => until(async () => (await received()) >= before + count, `${count} changes`);
}

/** The text that `qdfs cat` prints. */
export async function textOf(cluster: LocalCluster, path: string, options: CommandOptions = {}): Promise<string> {
  return (await cluster.ok(["cat", path], options)).stdout.toString();
}

export async function putText(cluster: LocalCluster, path: string, text: string, options: CommandOptions = {}): Promise<void> {
  await cluster.ok(["put", "-", path], { ...options, stdin: text });
}
