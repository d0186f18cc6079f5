/** A DataNode's database lost a file, and nobody noticed. Comparing replicas finds the loss, restores the file and reports it. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { NODE_MIGRATIONS } from "../../../src/adapters/storage/datanode/node-schema.ts";
import { Database, LARGE_PAGE_BYTES } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { putText, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

const LOST = "/lost";

function inDatabase<T>(path: string, run: (database: Database) => T): T {
  const database = Database.open(path, { synchronous: "FULL", pageBytes: LARGE_PAGE_BYTES, migrations: NODE_MIGRATIONS });
  try {
    return run(database);
  } finally {
    database.close();
  }
}

function rowsOf(path: string): number {
  return inDatabase(
    path,
    (database) => database.prepare<[number]>("SELECT count(*) FROM accepted WHERE path = ?").row(LOST)?.[0] ?? 0,
  );
}

test.if(LONG)("data that one database lost is fetched from the others, and the status reports it", async () => {
  await using cluster = await startCluster();
  await putText(cluster, LOST, "text");
  for (let i = 0; i < 20; i += 1) await putText(cluster, `/others/${i}`, `text ${i}`);
  const victim = cluster.node(2);
  const path = join(cluster.dir, "dn3", "node.db");
  await victim.stop("SIGTERM");
  // The victim reads the others' change logs at each start. Its database is locked while it runs.
  await until(async () => {
    await victim.start();
    await cluster.waitFor(({ state }) => state === "ok");
    await victim.stop("SIGTERM");
    return inDatabase(
      path,
      (database) => database.prepare<[number]>("SELECT count(*) FROM cursors WHERE sequence >= 21").row()?.[0] === 2,
    );
  }, "both cursors are past the 21 writes");
  expect(rowsOf(path)).toBe(1);
  inDatabase(path, (database) =>
    database.transaction(() => {
      for (const table of ["accepted", "paths"]) database.prepare<[]>(`DELETE FROM ${table} WHERE path = ?`).run(LOST);
    }, LARGE_PAGE_BYTES),
  );
  expect(rowsOf(path)).toBe(0);
  await victim.start();
  const { alarms } = await cluster.waitFor(
    (status) => status.alarms.some((alarm) => alarm.includes("missing from this disk")),
    60_000,
  );
  expect(alarms.join("\n")).toContain(`the current version of ${LOST}`);
  await victim.stop("SIGTERM");
  expect(rowsOf(path)).toBe(1);
});
