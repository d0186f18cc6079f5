/**
 * The memory budget of `--memory`. A command divides it among its processes, and each process divides its share among its caches,
 * queues and transfers. Each of those has a limit of its own, so that one cannot starve another. A process without a budget, such
 * as a client, uses their usual sizes.
 */
import { MIB } from "../../limits.ts";

/**
 * `fixedBytes` is what a process needs whatever its budget is: the runtime, and in a gateway the buffer for one chunk of the
 * largest size. The budget beyond the minimums is divided by `weight`.
 */
const ROLES = {
  gateway: { fixedBytes: 96 * MIB, bytesMin: 136 * MIB, weight: 6 },
  datanode: { fixedBytes: 32 * MIB, bytesMin: 64 * MIB, weight: 2 },
  supernode: { fixedBytes: 24 * MIB, bytesMin: 40 * MIB, weight: 1 },
  supervisor: { fixedBytes: 16 * MIB, bytesMin: 24 * MIB, weight: 0 },
} as const;

export type MemoryRole = keyof typeof ROLES;
/** The number of processes of each role that a command runs, including its own. */
export type ProcessCounts = Readonly<Partial<Record<MemoryRole, number>>>;

/** The part of a process's share, less its `fixedBytes`, that each use may take. They are never all full at once. */
const FRACTIONS = {
  // Gateways
  requests: 0.66,
  downloads: 0.2,
  uploads: 0.12,
  smallUploads: 0.03,
  spareBuffers: 0.03,
  // Gateways and DataNodes
  sharedBodies: 0.03,
  // DataNodes
  registerCache: 0.12,
  pathFilter: 0.06,
  pathIndex: 0.1,
  blockChecksums: 0.04,
  knownDigests: 0.02,
  commitQueue: 0.12,
  sessions: 0.1,
  receivedChunks: 0.18,
  unsentChunks: 0.1,
  backgroundWork: 0.1,
  // SuperNodes
  listingCache: 0.2,
  // DataNodes and SuperNodes
  databaseCache: 0.08,
  garbage: 0.2,
  fileMessages: 0.08,
  uploadWindows: 0.08,
} as const;

let processBytes = Number.POSITIVE_INFINITY;
let flexibleBytes = Number.POSITIVE_INFINITY;

function sumOver(counts: ProcessCounts, field: "bytesMin" | "weight"): number {
  const byName: Readonly<Record<string, number | undefined>> = counts;
  return Object.entries(ROLES).reduce((sum, [role, needs]) => sum + (byName[role] ?? 0) * needs[field], 0);
}

/** The smallest budget for these processes. */
export function memoryBytesMin(counts: ProcessCounts): number {
  return sumOver(counts, "bytesMin");
}

/** The share of one process with this role. It is never below the role's minimum. */
export function shareOf(role: MemoryRole, budgetBytes: number, counts: ProcessCounts): number {
  const spareBytes = Math.max(0, budgetBytes - memoryBytesMin(counts));
  return ROLES[role].bytesMin + Math.floor((spareBytes * ROLES[role].weight) / sumOver(counts, "weight"));
}

/** Sets the share of this process. Call this before anything is opened, because caches and pools keep their first size. */
export function setProcessMemory(role: MemoryRole, shareBytes: number): void {
  processBytes = shareBytes;
  flexibleBytes = shareBytes - ROLES[role].fixedBytes;
}

/** The share of this process, or undefined if it has no budget. */
export function processMemoryBytes(): number | undefined {
  return Number.isFinite(processBytes) ? processBytes : undefined;
}

/** Takes memory for an optional cache out of this process's share: `usualBytes`, or at most a quarter of what can be divided. */
export function setAsideMemory(usualBytes: number): number {
  const sizeBytes = Math.min(usualBytes, Math.floor(flexibleBytes / 4));
  flexibleBytes -= sizeBytes;
  return sizeBytes;
}

/** The memory for one use in this process: `usualBytes`, or less if the budget is small. */
export function limitToBudget(use: keyof typeof FRACTIONS, usualBytes: number): number {
  return Math.min(usualBytes, Math.floor(flexibleBytes * FRACTIONS[use]));
}
