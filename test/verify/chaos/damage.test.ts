import { expect, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { damageChunkFile, damageDatabaseFile } from "../../../src/verify/chaos/processes/damage.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const dataDir = temporaryDirs();

test("one chunk file is damaged in some way, but never one that is just being written", () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 60; seed++) {
    const dir = dataDir();
    const whole = Buffer.alloc(5_000, seed);
    for (const name of ["ab", "cd", "incoming"]) mkdirSync(join(dir, "chunks", name), { recursive: true });
    const files = ["ab/ab01-0", "cd/cd01-0", "incoming/ef01-0.1"].map((name) => join(dir, "chunks", name));
    for (const file of files) writeFileSync(file, whole);
    const words = damageChunkFile(dir, seededRandom(seed));
    const damaged = files.filter((file) => !existsSync(file) || !readFileSync(file).equals(whole));
    expect(damaged).toHaveLength(1);
    expect(damaged[0]).not.toContain("incoming");
    const [file = ""] = damaged;
    const way = !existsSync(file) ? "removed" : statSync(file).size < whole.length ? "cut short" : "flipped";
    expect(words).toContain(way);
    seen.add(way);
  }
  expect([...seen].sort()).toEqual(["cut short", "flipped", "removed"]);
});

test("nothing is damaged if there is no chunk file", () => {
  const dir = dataDir();
  expect(damageChunkFile(dir, seededRandom(1))).toBeUndefined();
  mkdirSync(join(dir, "chunks", "ab"), { recursive: true });
  expect(damageChunkFile(dir, seededRandom(1))).toBeUndefined();
});

test("a damaged database is restored, including its log", () => {
  const dir = dataDir();
  const data = join(dir, "data");
  mkdirSync(data);
  writeFileSync(join(data, "node.db"), Buffer.alloc(20_000, 1));
  writeFileSync(join(data, "node.db-wal"), "log");
  const { undo } = damageDatabaseFile(data, join(dir, "kept"), seededRandom(1));
  expect(readFileSync(join(data, "node.db")).equals(Buffer.alloc(20_000, 1))).toBe(false);
  writeFileSync(join(data, "node.db-wal"), "other");
  writeFileSync(join(data, "node.db-shm"), "stray");
  undo();
  expect(readFileSync(join(data, "node.db")).equals(Buffer.alloc(20_000, 1))).toBe(true);
  expect(readFileSync(join(data, "node.db-wal"), "utf8")).toBe("log");
  expect(existsSync(join(data, "node.db-shm"))).toBe(false);
});
