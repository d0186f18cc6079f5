/** What a mount leaves on the local disk. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startCluster, until } from "../../support/harness.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { canMount, TestMount } from "./harness.ts";

const newDir = temporaryDirs();
const WORDS = "recognisable ";
const SIZE_BYTES = 400_000;

test.if(canMount).each([true, false])("if encryption at rest is %p, so is that of a mount's cache", async (isEncrypted) => {
  const [key, cache] = [join(newDir(), "key"), join(newDir(), "cache")];
  writeFileSync(key, randomBytes(32), { mode: 0o600 });
  const env = isEncrypted ? { QDFS_ENCRYPT: "true", QDFS_KEY_FILE: key } : {};
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", env });
  await cluster.ok(["put", "-", "/a"], { stdin: "".padEnd(SIZE_BYTES, WORDS) });
  await using mount = await TestMount.start(cluster, "/", ["--cache", cache]);
  const cached = (): string[] =>
    readdirSync(cache, { recursive: true, encoding: "utf8" })
      .map((name) => join(cache, name))
      .filter((path) => (statSync(path, { throwIfNoEntry: false })?.size ?? 0) >= SIZE_BYTES);
  // A file that is read only once stays out of the cache.
  for (const _ of ["first", "second"]) expect(await Bun.file(join(mount.path, "a")).text()).toStartWith(WORDS);
  await until(() => cached().length > 0, "the chunk is cached");
  expect(cached().some((path) => readFileSync(path).includes(WORDS))).toBe(!isEncrypted);
  expect(statSync(cache).mode & 0o077).toBe(0);
});
