import { expect, test } from "bun:test";
import { join } from "node:path";
import { NODE_MIGRATIONS } from "../../../src/adapters/storage/datanode/node-schema.ts";
import { PathIndex } from "../../../src/adapters/storage/datanode/path-index.ts";
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();

test.each([
  [40, false],
  [1000, true],
])("25,000 recent paths of %d characters fill the memory of a large store's index: %p", (length, isFull) => {
  const options = { synchronous: "NORMAL", pageBytes: 4096, migrations: NODE_MIGRATIONS } as const;
  const database = Database.open(join(temporary(), "node.db"), options);
  const index = new PathIndex(database, 0, 8192, { young: () => [] }, { has: () => false, attempt: (_part, read) => read() });
  index.transaction(() => {
    for (let sequence = 1; sequence <= 25_000; sequence++)
      index.add(`/${sequence}`.padEnd(length, "x"), { sequence, operationId: "op" });
  }, 0);
  index.foldBeforeCommit({ sequence: 25_000, files: 10_000_000 }, 1);
  expect(database.prepare("SELECT 1 FROM paths").row() !== undefined).toBe(isFull);
  database.close();
});
