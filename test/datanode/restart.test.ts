/** A restart of the only DataNode waits for no poll. All times are simulated. */
import { expect, test } from "bun:test";
import { CHANGES_WAIT_MS } from "../../src/core/limits.ts";
import { ChangeLog } from "../../src/datanode/replica/change-log.ts";
import { MemoryCluster } from "./memory-cluster.ts";

test("a long poll of the change log can be ended early, and is answered once", () => {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1 });
  const { store } = cluster.member(1);
  const replica = { watch: () => () => {}, betweenCommits: (run: () => void) => run() };
  const log = new ChangeLog(cluster.runtime, store, replica, "disk", {}, () => ({}));
  const answers = [];
  log.answer({ after: store.sequence, limit: 1, waitMs: CHANGES_WAIT_MS, heads: false }, (answer) => answers.push(answer));
  expect(answers).toEqual([]);
  log.endWaits();
  expect(answers).toMatchObject([{ changes: { changes: [] } }]);
  log.endWaits();
  cluster.runtime.advance(2 * CHANGES_WAIT_MS);
  expect(answers).toHaveLength(1);
});
