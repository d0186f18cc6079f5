import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { allChangesAfter } from "../../../src/core/store-page.ts";
import { acceptOf, writes } from "../conformance/node-writes.ts";

test("a page of the change log passes over a limited number of replaced values, also after a restart", async () => {
  const directory = mkdtempSync(join(tmpdir(), "qdfs-log-"));
  const open = (): SqliteNodeStore => SqliteNodeStore.open(join(directory, "node.db"), "disk");
  let store = open();
  const check = (): void => {
    expect(store.changesAfter(0, 10)).toEqual({ changes: [], through: 4_096 });
    expect([...allChangesAfter(store, 0)]).toHaveLength(500);
  };
  try {
    await store.commit(writes({ accepts: Array.from({ length: 4_600 }, (_, at) => acceptOf(`/${at % 500}`, at + 1)) }));
    check();
    store.close();
    store = open();
    check();
  } finally {
    store.close();
    rmSync(directory, { recursive: true });
  }
});
