/** `qdfs salvage` between two starts of a real server. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { LARGE_PAGE_BYTES as PAGE } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_8_0, releaseOf } from "../../support/old-release.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { BUCKET as Bucket, startServer } from "../s3-server.ts";

const temporary = temporaryDirs();
const BODIES = new Map(Array.from({ length: 40 }, (_, at) => [`key-${at}`, randomBytes(at % 10 === 0 ? 300_000 : 3_000)]));

async function salvage(...args: string[]) {
  const child = Bun.spawn([builtBinary(), "salvage", "--json", ...args], { stderr: "pipe" });
  const [text, stderr, exit] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
  const rows = text.split("\n").flatMap((line) => (line ? [JSON.parse(line)] : []));
  return { exit, stderr, summary: rows.pop(), lost: rows.map(({ path }) => path.slice(Bucket.length + 2)) };
}

async function fill({ s3 }): Promise<void> {
  for (const [Key, Body] of BODIES) await s3.putObject({ Bucket, Key, Body });
  // The salvage takes the names of recent objects from a catalogue, which lags behind the writes until a listing waits for it.
  expect((await s3.listObjectsV2({ Bucket })).KeyCount).toBe(BODIES.size);
}

/** Zeroes page 1, and the pages that have these bytes. */
function damage(directory: string, ...needles: (Buffer | string)[]): void {
  const path = join(directory, "dn1", "node.db");
  const bytes = readFileSync(path);
  for (const at of [0, ...needles.map((needle) => bytes.lastIndexOf(needle))])
    bytes.fill(0, at - (at % PAGE), at - (at % PAGE) + PAGE);
  writeFileSync(path, bytes);
}

async function expectAllBut({ s3 }, lost: readonly string[]): Promise<void> {
  const kept = [...BODIES.keys()].filter((key) => !lost.includes(key)).sort();
  expect((await s3.listObjectsV2({ Bucket })).Contents.map(({ Key }) => Key)).toEqual(kept);
  for (const Key of lost) await s3.putObject({ Bucket, Key, Body: BODIES.get(Key) });
  for (const [Key, Body] of BODIES)
    expect(Body.equals(await (await s3.getObject({ Bucket, Key })).Body.transformToByteArray())).toBe(true);
}

async function salvageOnlyDisk(binary: string): Promise<void> {
  const directory = join(temporary(), "my data");
  {
    await using server = await startServer(directory, [], binary);
    await fill(server);
    expect(await salvage(directory)).toMatchObject({ exit: 7, stderr: expect.stringContaining("stop the server first") });
  }
  damage(directory, BODIES.get("key-21"), "ceiling");
  await expect(startServer(directory)).rejects.toThrow(
    `To repair the database, stop the server, and run \`qdfs salvage '${directory}/dn1'\``,
  );
  expect(await salvage(directory)).toMatchObject({ exit: 4, summary: { changed: false } });
  const { exit, lost } = await salvage(directory, "--accept-lost-settings");
  expect([exit, lost.includes("key-21"), lost.length < 8]).toEqual([0, true, true]);
  await using server = await startServer(directory);
  await expectAllBut(server, lost);
  expect(await server.text("doctor")).toContain("qdfs confirm-restore");
  await server.text("confirm-restore");
  expect(await server.text("doctor")).not.toContain("qdfs confirm-restore");
}

test("the only disk serves all that was not named, even without its table meta", () => salvageOnlyDisk(builtBinary()));
test.if(LONG)("a store of 0.8.0 is salvaged before its conversion", () => salvageOnlyDisk(releaseOf(RELEASE_0_8_0.commit)));

test.if(LONG)("a killed, encrypted store with all kinds of records has no losses", async () => {
  const [directory, keyFile] = [temporary(), join(temporary(), "key")];
  writeFileSync(keyFile, randomBytes(32), { mode: 0o600 });
  const flags = ["--encrypt", "--key-file", keyFile];
  {
    await using server = await startServer(directory, flags);
    const [{ s3 }, other] = [server, { Bucket: "other", Key: "a" }];
    await fill(server);
    await s3.createBucket({ Bucket: "other", ObjectLockEnabledForBucket: true });
    for (let at = 0; at < 40; at++)
      await (at % 7 === 3 ? s3.deleteObject(other) : s3.putObject({ ...other, Body: "x".repeat(at) }));
    await s3.putObjectTagging({ ...other, Tagging: { TagSet: [{ Key: "a", Value: "b" }] } });
    await s3.deleteObject({ ...other, VersionId: (await s3.putObject({ ...other, Body: "undone" })).VersionId });
    for (const Key of ["key-0", "key-1"]) await s3.copyObject({ ...other, Key, CopySource: `${Bucket}/${Key}` });
    for (const Key of ["unfinished", "finished"]) {
      const upload = { ...other, Key, UploadId: (await s3.createMultipartUpload({ ...other, Key })).UploadId };
      const { ETag } = await s3.uploadPart({ ...upload, PartNumber: 1, Body: "part" });
      if (Key === "finished")
        await s3.completeMultipartUpload({ ...upload, MultipartUpload: { Parts: [{ ETag, PartNumber: 1 }] } });
    }
    await server.text("mv", "/other/key-1", "/other/moved");
    await server.kill();
  }
  expect((await salvage(directory)).exit).toBe(8);
  expect(await salvage(directory, ...flags)).toMatchObject({ exit: 0, lost: [], summary: { unknown: [] } });
  await using server = await startServer(directory, flags);
  await expectAllBut(server, []);
});

test.if(LONG)("two damaged disks are salvaged with --accept-loss, and complete each other", async () => {
  const [first, second] = [temporary(), temporary()];
  const disks = [second, "--port", String(await freePort([1, 2, 80, 81, 82, 100, 101, 102, 103, 181, 182, 183]))];
  {
    await using server = await startServer(first, disks);
    await fill(server);
  }
  damage(first, BODIES.get("key-11"));
  damage(second, BODIES.get("key-31"), BODIES.get("key-39"));
  expect(await salvage(second)).toMatchObject({ exit: 4, stderr: expect.stringContaining("qdfs replace dn-") });
  const flags = ["--accept-loss", "--accept-lost-settings", "--supernode-dir", first, "--supernode-dir", second];
  expect(await salvage(first, ...flags)).toMatchObject({ exit: 0, lost: expect.arrayContaining(["key-11"]) });
  expect(await salvage(second, ...flags)).toMatchObject({ exit: 0, lost: expect.arrayContaining(["key-31", "key-39"]) });
  await using server = await startServer(first, disks);
  await expectAllBut(server, []);
});

test.if(LONG)("the copy of a crashed directory with a damaged log is salvaged before its first start", async () => {
  const [original, copy] = [temporary(), join(temporary(), "copy")];
  {
    await using server = await startServer(original, []);
    await fill(server);
    await server.kill();
  }
  cpSync(original, copy, { recursive: true });
  const path = join(copy, "dn1", "node.db-wal");
  const log = readFileSync(path);
  // The log can have the page several times. Damage to an earlier frame would lose nothing.
  const at = log.lastIndexOf(BODIES.get("key-31").subarray(0, 32));
  expect(at).toBeGreaterThan(0);
  writeFileSync(path, log.with(at, log[at] ^ 1));
  const { exit, stderr, lost } = await salvage(copy, "--accept-lost-settings");
  expect(exit, stderr).toBe(0);
  expect(lost).toEqual(["key-31"]);
  await using server = await startServer(copy, []);
  // The record of the named object is intact, so it is still listed.
  await expect(server.s3.getObject({ Bucket, Key: "key-31" })).rejects.toThrow();
  await server.s3.putObject({ Bucket, Key: "key-31", Body: BODIES.get("key-31") });
  await expectAllBut(server, []);
});
