/** Runs as many test files at once as keep the CPUs busy. Some files mostly wait, while others keep several processes busy. */
import { availableParallelism, cpus } from "node:os";
import { sumBy } from "../../core/base/arithmetic.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";

const SAMPLE_MS = 5_000;
/** Above the first share of idle CPU time, one more file starts. Below the second, the next file that ends is not replaced. */
const IDLE_HIGH = 0.2;
const IDLE_LOW = 0.05;

/** The upper bound is low, because files that wait now may all become busy later. */
export function nextLimit(limit: number, idleShare: number, cpuCount: number): number {
  if (idleShare > IDLE_HIGH) return Math.min(limit + 1, 2 * cpuCount + 1);
  return idleShare < IDLE_LOW ? Math.max(limit - 1, cpuCount) : limit;
}

function sampleCpus(): { atMs: number; idleMs: number } {
  const all = cpus();
  return { atMs: performance.now(), idleMs: sumBy(all, ({ times }) => times.idle) / all.length };
}

/**
 * Starts the files in their order, one for each CPU. `jobs` fixes how many run at once. Further files fill idle time, and come
 * from the end, where the quickest are. A slow one would overload the machine for minutes when the others become busy again.
 */
export async function runPool(files: readonly string[], run: (file: string) => Promise<void>, jobs?: number): Promise<void> {
  const waiting = [...files];
  const running = new Set<Promise<unknown>>();
  const inOrderMax = jobs ?? availableParallelism();
  let [limit, inOrder] = [inOrderMax, 0];
  const start = (work: Promise<unknown>): void => {
    const done: Promise<unknown> = work.then(() => running.delete(done));
    running.add(done);
  };
  let before = sampleCpus();
  while (waiting.length + running.size > 0) {
    for (const file of waiting.splice(0, inOrderMax - inOrder)) {
      inOrder += 1;
      start(run(file).then(() => inOrder--));
    }
    for (const file of waiting.splice(Math.max(0, waiting.length - (limit - running.size)))) start(run(file));
    await withTimeout(processTimers, SAMPLE_MS, Promise.race(running));
    const now = sampleCpus();
    if (now.atMs - before.atMs < SAMPLE_MS) continue;
    limit = jobs ?? nextLimit(limit, (now.idleMs - before.idleMs) / (now.atMs - before.atMs), availableParallelism());
    before = now;
  }
}
