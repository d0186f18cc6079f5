import { join } from "node:path";
import type { LocalCluster, LocalClusterOptions } from "../../../src/tools/local-cluster.ts";
import { startCluster } from "../../support/harness.ts";
import { TestMount } from "./harness.ts";

export interface TwoMounts extends AsyncDisposable {
  readonly cluster: LocalCluster;
  readonly a: TestMount;
  readonly b: TestMount;
}

/** A cluster and two mounts of it. As on two machines, they share no cache: `b` has only what the DataNodes give it. */
export async function startTwoMounts(
  options: Partial<LocalClusterOptions> = {},
  flagsOfA: readonly string[] = [],
): Promise<TwoMounts> {
  await using stack = new AsyncDisposableStack();
  const cluster = stack.use(await startCluster(options));
  const a = stack.use(await TestMount.start(cluster, "/", ["--cache", join(cluster.dir, "cache-a"), ...flagsOfA]));
  const b = stack.use(await TestMount.start(cluster, "/", ["--cache", join(cluster.dir, "cache-b")]));
  const started = stack.move();
  return { cluster, a, b, [Symbol.asyncDispose]: () => started.disposeAsync() };
}
