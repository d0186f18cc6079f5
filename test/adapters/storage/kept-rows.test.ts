/** The rows that a DataNode's database must keep when it deletes others. The simulator does not run these SQL statements. */
import { expect, spyOn, test } from "bun:test";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { NODE_MIGRATIONS } from "../../../src/adapters/storage/datanode/node-schema.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { isUnusedNode } from "../../../src/adapters/storage/datanode/unused-node.ts";
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { ACCESS_KEYS } from "../../../src/core/base/register-name.ts";
import { encodeStripe } from "../../../src/core/erasure/encode-stripe.ts";
import { ERASED_KEPT_MAX } from "../../../src/core/limits.ts";
import { idle, overlap, pause } from "../../support/overlap.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, ballotOf, bytes, writes } from "../conformance/node-writes.ts";

const temporary = temporaryDirs();
const newPath = (): string => join(temporary(), "node.db");
const ROW = { chunk: "0123456789abcdef-0", owner: "/a", sizeBytes: 1, checksum: "xxh3:0" };

function open(path = newPath()) {
  const store = SqliteNodeStore.open(path, "disk-1");
  return Object.assign(store, { [Symbol.dispose]: () => store.close() });
}

/** The path of a closed database that has these commits. */
async function afterCommits(...commits): Promise<string> {
  const path = newPath();
  using store = open(path);
  for (const commit of commits) await store.commit(writes(commit));
  return path;
}

/** The path of a closed database that these statements have filled. */
function afterSql(statements: readonly string[], migrations = NODE_MIGRATIONS): string {
  const path = newPath();
  const database = Database.open(path, { synchronous: "NORMAL", pageBytes: 4096, migrations });
  for (const sql of statements) database.prepare(sql).run();
  database.close();
  return path;
}

test("a trim keeps the versions of a later configuration, although their counters are lower", async () => {
  const accepts = [1, 2].map((counter) => acceptOf("/a", counter, { ballot: { configuration: 2, counter, node: 1 } }));
  using store = open(await afterCommits({ accepts }, { trims: [{ path: "/a", ballot: ballotOf(9), keep: [] }] }));
  expect(store.held("/a")?.contents).toEqual(["op-1", "op-2"]);
});

test("a failed commit does not trim the version that it would have replaced", async () => {
  const path = await afterCommits({ accepts: [acceptOf("/a", 1)] });
  {
    using store = open(path);
    const trims = [{ path: "/a", ballot: ballotOf(2), keep: ["op-2"] }];
    const unwritable = { ...ROW, checksum: null };
    expect(await codeFrom(store.commit(writes({ accepts: [acceptOf("/a", 2)], trims, chunks: [unwritable] })))).toBeDefined();
  }
  using store = open(path);
  expect(store.held("/a")?.contents).toEqual(["op-1"]);
});

test("removing the deletion mark of one owner keeps that of another", async () => {
  const rows = [ROW, { ...ROW, owner: "/b" }];
  using store = open(await afterCommits({ chunks: rows, doomed: rows }, { spared: [ROW] }));
  expect(store.doomed()).toEqual([{ chunk: ROW.chunk, owner: "/b" }]);
});

test("the conversion to chunks with several owners marks no further chunk for deletion", () => {
  const sql = [
    "INSERT INTO chunks VALUES ('kept', '/a', 1, ''), ('marked', '/a', 1, '')",
    "INSERT INTO doomed VALUES ('marked')",
  ];
  using store = open(afterSql(sql, NODE_MIGRATIONS.slice(0, 3)));
  expect([store.doomed(), store.chunksAfter("", 9).length]).toEqual([[{ chunk: "marked", owner: "/a" }], 2]);
});

test("the refusal of a disk outlasts other commits, and ending it deletes nothing else", async () => {
  const commits = [{ refused: "it is an old copy" }, { ceiling: 7 }];
  using refused = open(await afterCommits(...commits));
  expect(refused.diskState).toMatchObject({ refused: "it is an old copy", ceiling: 7 });
  using admitted = open(await afterCommits(...commits, { refused: "" }));
  expect(admitted.diskState).toMatchObject({ refused: undefined, ceiling: 7 });
});

test("a change log with too many erasures forgets only the older half", async () => {
  const last = 2 * ERASED_KEPT_MAX;
  const numbers = `WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${last})`;
  using store = open(
    afterSql([
      `${numbers} INSERT INTO erased SELECT n, '/old', 1, 1, 1 FROM numbers`,
      `INSERT INTO meta VALUES ('last', ${last})`,
    ]),
  );
  await store.commit(writes({ erased: [{ path: "/new", ballot: ballotOf(1) }] }));
  expect(store.changesAfter(0, 1).changes.map(({ sequence }) => store.sequence - sequence + 1)).toEqual([ERASED_KEPT_MAX]);
});

test("an invalid stripe does not stand in for a copy", async () => {
  const stripe = { ...encodeStripe(bytes("content"), { k: 2, m: 1 }).stripe, holders: [1] };
  using store = open(
    await afterCommits({ chunks: [ROW], stripes: [{ chunk: ROW.chunk, stripe, hasCopy: false, recordedAtMs: 0 }] }),
  );
  expect(store.stripeOf(ROW.chunk)).toBeUndefined();
});

test("maintenance and shrinking are postponed while a commit is being flushed", async () => {
  using store = open();
  await store.commit(writes({ accepts: [acceptOf("/a", 1)] }));
  await overlap(pause("before", Database.prototype, "sync"), store.commit(writes({ chunks: [ROW] })), () => {
    using transaction = spyOn(Database.prototype, "transaction");
    store.maintain();
    expect([store.shrink(0, true), transaction.mock.calls.length]).toEqual([true, 0]);
  });
});

test("nothing overwrites the write-ahead log until its checkpoint is durable", async () => {
  using store = open();
  using isDue = spyOn(Database.prototype, "isCheckpointDue").mockReturnValue(true);
  const paused = pause("after", Database.prototype, "checkpoint");
  await store.commit(writes({ accepts: [acceptOf("/a", 1)] }));
  const endCheckpoint = await paused;
  isDue.mockReturnValue(false);
  using transaction = spyOn(Database.prototype, "transaction");
  store.maintain();
  const isShrinkPostponed = store.shrink(0, true);
  const committing = store.commit(writes({ accepts: [acceptOf("/a", 2)] }));
  await idle();
  const transactions = transaction.mock.calls.length;
  endCheckpoint();
  await committing;
  expect([isShrinkPostponed, transactions]).toEqual([true, 0]);
});

test("a DataNode counts as unused only if it certainly has nothing but empty buckets and the root key", async () => {
  const keys = (content) => acceptOf(ACCESS_KEYS, 1, { content });
  expect(isUnusedNode(await afterCommits({ accepts: [acceptOf("/b/", 1), keys(bytes("{}"))] }))).toBe(true);
  for (const used of [acceptOf("/b/f", 1), acceptOf("/b/d/", 1), keys(bytes('{"isAdded":true}')), keys(null)])
    expect(isUnusedNode(await afterCommits({ accepts: [used] })), used.path).toBe(false);
  expect(isUnusedNode(newPath())).toBe(false);
});

test("a database that has lost its write-ahead log does not count as unused, and the loss stays visible", async () => {
  const path = await afterCommits();
  writeFileSync(`${path}-open`, "");
  rmSync(`${path}-wal`, { force: true });
  expect([isUnusedNode(path), existsSync(`${path}-wal`)]).toEqual([false, false]);
});
