import { expect, test } from "bun:test";
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { watchReplacementNotes } from "../../../src/adapters/storage/sqlite/replaced-database.ts";
import { POSSIBLE_LOSS } from "../../../src/core/cluster/health/replaced-database.ts";
import { scratch } from "../../support/harness.ts";
import { guardedProcess, rowsIn } from "./guarded-process.ts";

test.each([
  ["node.db-wal", "put", "normal", 3],
  ["node.db-wal", "put", "full", 3],
  ["node.db-wal", "flush", "normal", 2],
  ["node.db", "checkpoint", "normal", 2],
  ["node.db node.db-wal", "close", "normal", 2],
  ["node.db node.db-wal", "exit", "normal", 2],
])("after older copies have replaced %s, the next %s saves all rows (%s)", async (names, command, mode, rows) => {
  using directory = scratch();
  const paths = names.split(" ").map((name) => join(directory.path, name));
  await using server = guardedProcess(directory.path, mode);
  expect(await server.ask("put")).toBe("ok");
  for (const path of paths) copyFileSync(path, `${path}.copy`);
  expect([await server.ask("checkpoint"), await server.ask("put")]).toEqual(["ok", "ok"]);
  for (const path of paths) renameSync(`${path}.copy`, path);
  expect(await server.ask(command)).not.toBe("ok");
  await server.ended;
  expect(watchReplacementNotes(directory.path)().join()).toContain(`nothing is lost. Exclude ${directory.path} from`);
  expect(existsSync(join(directory.path, "node.db-replaced"))).toBe(true);
  expect(await rowsIn(directory.path)).toBe(rows);
});

test("if the open files cannot be saved, a possible loss is reported", async () => {
  using directory = scratch();
  await using server = guardedProcess(directory.path);
  expect(await server.ask("put")).toBe("ok");
  mkdirSync(join(directory.path, "node.db-saved"));
  rmSync(join(directory.path, "node.db-wal"));
  expect(await server.ask("put")).toContain(POSSIBLE_LOSS);
  expect(watchReplacementNotes(directory.path)().join()).toContain(POSSIBLE_LOSS);
});

test("a second move keeps the files that the first one could not put back", async () => {
  using directory = scratch();
  await using server = guardedProcess(directory.path);
  expect(await server.ask("put")).toBe("ok");
  for (const suffix of ["", "-wal"]) writeFileSync(join(directory.path, `node.db-saved${suffix}`), `only copy${suffix}`);
  rmSync(join(directory.path, "node.db-wal"));
  expect(await server.ask("put")).toContain("has saved both");
  for (const suffix of ["", "-wal"])
    expect(readFileSync(join(directory.path, `node.db-saved-earlier${suffix}`), "utf8")).toBe(`only copy${suffix}`);
});

test("new times of the open files stop nothing", async () => {
  using directory = scratch();
  await using server = guardedProcess(directory.path);
  expect(await server.ask("put")).toBe("ok");
  for (const name of ["node.db", "node.db-wal"]) utimesSync(join(directory.path, name), 1, 1);
  for (const command of ["put", "checkpoint", "close"]) expect(await server.ask(command)).toBe("ok");
});

test("nothing is saved into another directory that has taken the place of the server's", async () => {
  using directory = scratch();
  const data = join(directory.path, "data");
  await using server = guardedProcess(data);
  expect(await server.ask("put")).toBe("ok");
  renameSync(data, `${data}.old`);
  cpSync(`${data}.old`, data, { recursive: true });
  const log = readFileSync(join(data, "node.db-wal"));
  expect(await server.ask("put")).toContain("was removed, moved or unmounted");
  await server.ended;
  expect(readFileSync(join(data, "node.db-wal")).equals(log)).toBe(true);
});
