/** What the benchmark measures, and the targets that each row has to meet. */
import { MIB } from "../../../src/core/limits.ts";

export interface Figures {
  readonly row: string;
  /** The work that was done and checked. */
  readonly done: string;
  /** The CPU time of all threads. */
  readonly cpuMs: number;
  /** The bytes of all system calls, whether or not the page cache has served them. */
  readonly readBytes: number;
  readonly writtenBytes: number;
  /** The most CPU time between two turns of the event loop. */
  readonly stretchMs: number;
  /** The peak of the process, which contains all servers and the client. */
  readonly memoryBytes: number;
  readonly virtualMs: number;
}

const GROWTH_MAX = 15;
const STRETCH_MS_MAX = 250;
/** Smaller amounts are rounded up to these, because their ratios are noise. */
const FLOORS = { cpuMs: 50, readBytes: MIB, writtenBytes: MIB };
/** These rows must not wait for a scan of the chunk index. */
const PROMPT_ROWS = ["start", "first-space"];
/** A row counts as such a scan if its reads grow with the store, and amount to about half of the index. */
const SCAN = { growthMin: 3, bytesPerChunkMin: 40 };

export type Cost = keyof typeof FLOORS;

export function growthOf(cost: Cost, tenth: Figures, whole: Figures): number {
  return Math.max(whole[cost], FLOORS[cost]) / Math.max(tenth[cost], FLOORS[cost]);
}

/** The names of the targets that a row misses. `chunks` is the size of the whole store. */
export function missedTargets(tenth: Figures, whole: Figures, chunks: number, budgetBytes: number): string[] {
  const isScan = growthOf("readBytes", tenth, whole) > SCAN.growthMin && whole.readBytes > chunks * SCAN.bytesPerChunkMin;
  const isMissed = {
    CPU: growthOf("cpuMs", tenth, whole) > GROWTH_MAX,
    reads: growthOf("readBytes", tenth, whole) > GROWTH_MAX,
    writes: growthOf("writtenBytes", tenth, whole) > GROWTH_MAX,
    stretch: Math.max(tenth.stretchMs, whole.stretchMs) > STRETCH_MS_MAX,
    memory: Math.max(tenth.memoryBytes, whole.memoryBytes) > budgetBytes,
    scan: PROMPT_ROWS.includes(whole.row) && isScan,
  };
  return Object.entries(isMissed).flatMap(([name, missed]) => (missed ? [name] : []));
}
