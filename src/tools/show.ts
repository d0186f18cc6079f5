/**
 * Plays a demo: runs scenes on a cluster of real processes. It exits with 1 at the first expectation that does not hold, on a
 * signal, or if it takes too long. All processes and files are removed in any case.
 */
import { messageOf } from "../core/base/errors.ts";
import { LocalCluster } from "./local-cluster.ts";
import type { Narrator } from "./narrator.ts";
import { BINARY } from "./repository.ts";

export interface Show {
  readonly narrator: Narrator;
  /** Time limit for each scene. If it is exceeded, the demo reports that it hangs. */
  readonly longestMs: number;
  readonly supernodes?: 1 | 3;
  readonly scenes: readonly ((cluster: LocalCluster) => Promise<void> | void)[];
}

/** Plays all scenes and sets the exit code. */
export async function play(show: Show): Promise<void> {
  const { narrator } = show;
  try {
    await perform(show);
    process.stdout.write(
      `\nDone in ${narrator.elapsed()}: all expectations held, all processes have ended, all files are removed.\n`,
    );
  } catch (error) {
    process.stderr.write(`\nFAILED: ${messageOf(error)}\n`);
    process.exit(1);
  }
}

async function perform({ narrator, longestMs, supernodes = 1, scenes }: Show): Promise<void> {
  narrator.step(
    `A cluster: ${supernodes === 1 ? "one SuperNode" : "three SuperNodes"} and three DataNodes, each in its own process`,
  );
  const cluster = await LocalCluster.start({ binary: BINARY, supernodes });
  const late = setTimeout(() => void abandon(cluster, `a step is not done after ${longestMs / 1000} s`), longestMs);
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => void abandon(cluster, signal));
  try {
    for (const scene of scenes) {
      await scene(cluster);
      late.refresh();
    }
  } finally {
    clearTimeout(late);
    await cluster.stop();
  }
}

async function abandon(cluster: LocalCluster, why: string): Promise<never> {
  process.stderr.write(`\nended: ${why}\n`);
  await cluster.stop();
  process.exit(1);
}

export async function measureTime<Result>(
  work: () => Promise<Result>,
): Promise<{ readonly result: Result; readonly tookMs: number }> {
  const beganMs = performance.now();
  const result = await work();
  return { result, tookMs: performance.now() - beganMs };
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
