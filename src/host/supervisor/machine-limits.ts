/** The CPU, memory and tasks that this process may use: those of the machine, or less in a container or a systemd unit. */
import { readFileSync } from "node:fs";
import { availableParallelism, totalmem } from "node:os";

export interface MachineLimits {
  /** May be a fraction, as with `docker run --cpus 1.5`. */
  readonly cores: number;
  readonly memoryBytes: number;
}

const CGROUPS = "/sys/fs/cgroup";

export function machineLimits(): MachineLimits {
  const { cores, memoryBytes } = cgroupLimits(readOrEmpty);
  return { cores: Math.min(cores, availableParallelism()), memoryBytes: Math.min(memoryBytes, totalmem()) };
}

export interface AvailableMemory {
  readonly sizeBytes: number;
  /** True if the size is the limit of a container or a systemd unit, and false if it is the machine's memory. */
  readonly isLimit: boolean;
}

export function availableMemory(): AvailableMemory {
  const { memoryBytes } = machineLimits();
  return { sizeBytes: memoryBytes, isLimit: memoryBytes < totalmem() };
}

/** The lowest limits of this process's cgroups, v1 or v2; Infinity where there is none. `read` gives "" for a missing file. */
export function cgroupLimits(read: (path: string) => string): MachineLimits {
  const cores: number[] = [];
  const memory: number[] = [];
  const numberIn = (path: string): number => Number(read(path));
  for (const [, controllers = "", path = ""] of read("/proc/self/cgroup").matchAll(/^\d+:([^:\n]*):(.*)$/gm)) {
    const names = controllers.split(",");
    // The limits of the parents apply, too. A container may see its own cgroup as the root, under the path that the host uses.
    for (const group of withParents(path)) {
      if (controllers === "") {
        const [quota, period] = read(`${CGROUPS}${group}/cpu.max`).split(" ");
        cores.push(Number(quota) / Number(period));
        memory.push(numberIn(`${CGROUPS}${group}/memory.max`), numberIn(`${CGROUPS}${group}/memory.high`));
      }
      const cpu = `${CGROUPS}/cpu${group}`;
      if (names.includes("cpu")) cores.push(numberIn(`${cpu}/cpu.cfs_quota_us`) / numberIn(`${cpu}/cpu.cfs_period_us`));
      if (names.includes("memory")) memory.push(numberIn(`${CGROUPS}/memory${group}/memory.limit_in_bytes`));
    }
  }
  return { cores: lowest(cores), memoryBytes: lowest(memory) };
}

/** How many processes and threads may run, as set by `docker run --pids-limit`, `TasksMax=` or `ulimit -u`. May be Infinity. */
export function taskLimit(read: (path: string) => string = readOrEmpty): number {
  const ofUser = /^Max processes +(\d+)/m.exec(read("/proc/self/limits"))?.[1];
  const ofGroups = [...read("/proc/self/cgroup").matchAll(/^\d+:(pids)?:(.*)$/gm)].flatMap(([, controller, path = ""]) =>
    withParents(path).map((group) => read(`${CGROUPS}${controller ? "/pids" : ""}${group}/pids.max`)),
  );
  return lowest([ofUser, ...ofGroups].map(Number));
}

/** "/a/b" gives "", "/a" and "/a/b". */
function withParents(path: string): readonly string[] {
  const names = path.replace(/\/$/, "").split("/");
  return names.map((_, index) => names.slice(0, index + 1).join("/"));
}

/** "max", -1 and a missing file all mean that there is no limit. */
function lowest(limits: readonly number[]): number {
  return Math.min(...limits.filter((limit) => limit > 0));
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
