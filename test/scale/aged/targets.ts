/** What the benchmark measures, and the targets that each row has to meet. */
import { FREEING_WAIT_MS, MIB } from "../../../src/core/limits.ts";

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
/** This row lasts for a fixed time, in which a small store runs out of work. So its growth says nothing. */
const TIMED_ROW = "all-workers";
/** A row counts as such a scan if its reads grow with the store, and amount to about half of the index. */
const SCAN = { growthMin: 3, bytesPerChunkMin: 40 };

export type Cost = keyof typeof FLOORS;

export function growthOf(cost: Cost, tenth: Figures, whole: Figures): number {
  return Math.max(whole[cost], FLOORS[cost]) / Math.max(tenth[cost], FLOORS[cost]);
}

/** The names of the targets that a row misses. `chunks` is the size of the whole store. */
export function missedTargets(tenth: Figures, whole: Figures, chunks: number, budgetBytes: number): string[] {
  const isScan = growthOf("readBytes", tenth, whole) > SCAN.growthMin && whole.readBytes > chunks * SCAN.bytesPerChunkMin;
  const growsTooFast = (cost: Cost): boolean => whole.row !== TIMED_ROW && growthOf(cost, tenth, whole) > GROWTH_MAX;
  const isMissed = {
    CPU: growsTooFast("cpuMs"),
    reads: growsTooFast("readBytes"),
    writes: growsTooFast("writtenBytes"),
    stretch: Math.max(tenth.stretchMs, whole.stretchMs) > STRETCH_MS_MAX,
    memory: Math.max(tenth.memoryBytes, whole.memoryBytes) > budgetBytes,
    scan: PROMPT_ROWS.includes(whole.row) && isScan,
    wait: PROMPT_ROWS.includes(whole.row) && whole.virtualMs > FREEING_WAIT_MS,
  };
  return Object.entries(isMissed).flatMap(([name, missed]) => (missed ? [name] : []));
}
