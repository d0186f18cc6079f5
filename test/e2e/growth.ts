/** Shared by the tests of growing clusters. */
import { expect } from "bun:test";
import type { ClusterStatus, LocalCluster } from "../../src/tools/local-cluster.ts";
import { putText, textOf } from "../support/harness.ts";

/** True when every partition is where it belongs, and the node has some. */
export function rebalanced(node: string): (status: ClusterStatus) => boolean {
  return ({ rebalance, nodes, state }) =>
    state === "ok" && rebalance === null && nodes.some(({ id, leads, files }) => id === node && leads > 0 && files > 0);
}

/** Pause between two files. Without it, the commands would take processor time from the servers. */
const PAUSE_MS = 400;

/** Puts and reads one file after another until it is stopped. Every command must succeed. */
export function keepWorking(cluster: LocalCluster): { readonly stop: () => Promise<number> } {
  let over = false;
  const worked = (async () => {
    let count = 0;
    for (; !over; count += 1) {
      await putText(cluster, `/meanwhile/${count}`, `text ${count}`);
      expect(await textOf(cluster, `/meanwhile/${count}`)).toBe(`text ${count}`);
      await Bun.sleep(PAUSE_MS);
    }
    return count;
  })();
  // `stop` reports the failure. If the test has failed before that, an unhandled rejection would fail the next test, too.
  worked.catch(() => {});
  return {
    stop: async () => {
      over = true;
      return await worked;
    },
  };
}
