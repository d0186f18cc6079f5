/** Describes the machine and measures the servers' resource usage. Some figures are only available on Linux. */

import { closeSync, existsSync, fdatasyncSync, openSync, readdirSync, readFileSync, rmSync, writeSync } from "node:fs";
import { availableParallelism, cpus, machine, totalmem } from "node:os";
import { join } from "node:path";
import { loadLibc } from "../../adapters/runtime/libc.ts";
import { POSIX_FADV_DONTNEED } from "../../adapters/runtime/linux.ts";
import { systemCode } from "../../core/base/errors.ts";
import { medianOf } from "../../core/base/metrics/median.ts";
import { runCommand } from "../run-command.ts";

const FLUSHES = 200;

export interface Machine {
  readonly cores: number;
  readonly processor: string;
  readonly memoryBytes: number;
  readonly fileSystem: string;
  /** Time to append 4 KiB to a file and flush it. */
  readonly flushMs: number;
}

export async function describeMachine(dir: string): Promise<Machine> {
  const { stdout } = await runCommand("df", ["--output=fstype", dir]);
  return {
    cores: availableParallelism(),
    processor: `${cpus()[0]?.model.trim() ?? "unknown"}, ${machine()}`,
    memoryBytes: totalmem(),
    fileSystem: stdout.toString().trim().split("\n").at(-1) ?? "",
    flushMs: measureFlushMs(join(dir, "flushed")),
  };
}

function measureFlushMs(path: string): number {
  const file = openSync(path, "w");
  const timesMs = Array.from({ length: FLUSHES }, () => {
    const beganMs = performance.now();
    writeSync(file, Buffer.alloc(4096, 1));
    fdatasyncSync(file);
    return performance.now() - beganMs;
  });
  closeSync(file);
  rmSync(path);
  return medianOf(timesMs);
}

function sumOf(pids: readonly number[], file: string, field: string): number {
  const pattern = new RegExp(`^${field}:\\s+(\\d+)`, "m");
  return pids.reduce((sum, pid) => sum + Number(pattern.exec(readFileSync(`/proc/${pid}/${file}`, "utf8"))?.[1]), 0);
}

/** A process, its children, their children, and so on. */
export function withDescendants(pid: number): readonly number[] {
  const parentOf = (name: string): number => {
    try {
      return sumOf([Number(name)], "status", "PPid");
    } catch {
      return 0; // it has ended, or is no process
    }
  };
  const children = Map.groupBy(readdirSync("/proc"), parentOf);
  const treeOf = (root: number): readonly number[] => [root, ...(children.get(root) ?? []).map(Number).flatMap(treeOf)];
  return treeOf(pid);
}

/** The processes' memory, excluding mapped files such as executables and databases, which the kernel can evict. */
export function memoryMib(pids: readonly number[]): number {
  return sumOf(pids, "status", "RssAnon") / 1024;
}

/** The most resident memory that a process has had so far, including its executable. It is 0 once the process has ended. */
export function peakMemoryMib(pid: number): number {
  return existsSync(`/proc/${pid}`) ? sumOf([pid], "status", "VmHWM") / 1024 || 0 : 0;
}

/** Bytes that the processes have caused to be written to disks. */
export function writtenBytes(pids: readonly number[]): number {
  return sumOf(pids, "io", "write_bytes");
}

/** Bytes that the processes have read from disks, not from the page cache. */
export function readBytes(pids: readonly number[]): number {
  return sumOf(pids, "io", "read_bytes");
}

/** The unit of times in /proc. */
const TICK_MS = 10;

/** The CPU time that the processes have used, in user and in kernel mode. */
export function processorMs(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + usedMsOf(`/proc/${pid}`), 0);
}

/** The CPU time of this process's children that have ended, with their own children. */
export function endedChildrenMs(): number {
  return usedMsOf("/proc/self", 13);
}

/** `at` is the index of the user time, counted from the field after the name. The kernel time follows it. */
function usedMsOf(directory: string, at = 11): number {
  const fields = readFileSync(`${directory}/stat`, "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  return TICK_MS * (Number(fields[at]) + Number(fields[at + 1]));
}

/** Disk usage of a directory in allocated bytes. `du` complains about files that vanish meanwhile, but counts the rest. */
export async function diskBytes(dir: string): Promise<number> {
  const { stdout } = await runCommand("du", ["-sk", dir]);
  return Number.parseInt(stdout.toString(), 10) * 1024;
}

/** Writes what waits in the page cache, so that the next store does not pay for the one before. */
export async function flushFileSystem(dir: string): Promise<void> {
  await runCommand("sync", ["--file-system", dir]);
}

/** Removes a directory's files from the page cache, except for pages that are mapped or not yet flushed. */
export function evictFromCache(dir: string): void {
  const libc = loadLibc(["posix_fadvise"]);
  for (const entry of readdirSync(dir, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    try {
      const file = openSync(join(entry.parentPath, entry.name), "r");
      const errno = libc.posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
      closeSync(file);
      if (errno !== 0) throw new Error(`${entry.name} could not be removed from the page cache: error ${errno}`);
    } catch (error) {
      if (systemCode(error) !== "ENOENT") throw error; // a running server may delete files
    }
  }
}
