/** Buckets with versioning: every version is kept until somebody discards it. */
import { expect, spyOn, test } from "bun:test";
import type { Client } from "../../src/client/client.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { archivedName, bucketName } from "../../src/core/base/register-name.ts";
import { configurationOf, partitionOf, replicasOf } from "../../src/core/cluster/map/map.ts";
import { LOCK } from "../../src/core/cluster/retention/locks.ts";
import { HEAD_BYTES_MAX, METADATA_BYTES_MAX, SETTINGS_KNOWN_MS } from "../../src/core/limits.ts";
import { Want } from "../../src/core/wire/generated/messages.ts";
import { Archive } from "../../src/datanode/coordinator/archive.ts";
import { ContentSource } from "../../src/datanode/coordinator/content-source.ts";
import { Coordinator } from "../../src/datanode/coordinator/coordinator.ts";
import { Replica } from "../../src/datanode/replica/replica.ts";
import { LONG } from "../support/long.ts";
import { codeFrom } from "../support/refusal.ts";
import { MemoryCluster } from "./memory-cluster.ts";

/** Old versions that these clusters keep without versioning. */
const KEPT = 3;

const settings = (...versioned: readonly object[]) => new TextEncoder().encode(JSON.stringify({ versioned }));

/** A cluster with one client, and the bucket /b, which has versioning. */
async function versioned(): Promise<{ client: Client; until: MemoryCluster["until"]; cluster: MemoryCluster }> {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2 });
  const client = await cluster.client();
  await cluster.until(client.put(bucketName("/b"), settings({ fromMs: 0 })));
  return { cluster, client, until: (promise) => cluster.until(promise) };
}

/** Version 5, 10, 15 … is large, and version 7, 14, 21 … a deletion. */
const contentOf = (version: number) => new Uint8Array(version % 5 === 0 ? 9_000 : 3).fill(version);
const isDeletion = (version: number) => version % 7 === 0;

async function write(client: Client, until: MemoryCluster["until"], path: string, count: number): Promise<void> {
  for (let version = 1; version <= count; version += 1)
    await until(
      isDeletion(version) ? client.remove(path) : client.put(path, contentOf(version), { metadata: { v: `${version}` } }),
    );
}

test("a bucket with versioning keeps every version, with its content, facts and time; others keep the newest", async () => {
  const { client, until } = await versioned();
  await write(client, until, "/b/f", 25);
  const versions = await until(client.versions("/b/f"));
  expect(versions.map(({ version }) => version)).toEqual(Array.from({ length: 25 }, (_, index) => 25 - index));
  for (const [index, { version, tombstone, metadata, writtenAtMs }] of versions.entries()) {
    expect(writtenAtMs).toBeLessThanOrEqual(versions[index - 1]?.writtenAtMs ?? Number.POSITIVE_INFINITY);
    expect([version, tombstone]).toEqual([version, isDeletion(version)]);
    if (tombstone) {
      expect(await until(codeFrom(client.read("/b/f", { version })))).toBe("NOT_FOUND");
      continue;
    }
    const read = await until(client.read("/b/f", { version }));
    expect(read.version).toMatchObject({ version, metadata: { v: `${version}` }, writtenAtMs });
    expect(metadata).toEqual({ v: `${version}` });
    expect(Buffer.from(read.bytes).equals(contentOf(version))).toBe(true);
  }
  expect((await until(client.versions("/b/f", { below: 20, limit: 3 }))).map(({ version }) => version)).toEqual([19, 18, 17]);

  await write(client, until, "/c/f", 20);
  expect(await until(client.versions("/c/f"))).toHaveLength(KEPT + 1);
});

test("old versions can be restored, copied, and found by their time", async () => {
  const { client, until } = await versioned();
  await write(client, until, "/b/f", 25);
  const [third] = await until(client.versions("/b/f", { below: 4, limit: 1 }));
  // Several versions can have the same millisecond. The last of them is meant.
  const atMs = third?.writtenAtMs ?? 0;
  const then = (await until(client.versions("/b/f"))).find(({ writtenAtMs }) => writtenAtMs === atMs);
  expect(await until(client.versionAt("/b/f", atMs))).toMatchObject({ version: then?.version });
  expect(await until(client.restore("/b/f", 3))).toMatchObject({ version: 26, restored: 3 });
  expect(Buffer.from((await until(client.read("/b/f"))).bytes).equals(contentOf(3))).toBe(true);
  await until(client.copy("/b/f", "/c/g", { version: 5 }));
  expect(Buffer.from((await until(client.read("/c/g"))).bytes).equals(contentOf(5))).toBe(true);
  expect(await until(codeFrom(client.restore("/b/f", 7)))).toBe("NOT_FOUND"); // a deletion
  expect(await until(client.explain("get", "/b/f", 3))).toMatchObject({ path: "/b/f", read: { version: 3 } });
  await until(client.amend("/b/f", { version: 3, random: third?.operation.random ?? "" }, { etag: "x" }));
  expect(await until(client.stat("/b/f", { version: 3 }))).toMatchObject({ path: "/b/f", version: { headers: { etag: "x" } } });
});

test("if the newest version is discarded, the one before it is current again, and no number is given twice", async () => {
  const { client, until } = await versioned();
  await write(client, until, "/b/f", 45);
  const versions = await until(client.versions("/b/f"));
  const discard = (version: number) => {
    const random = versions.find((one) => one.version === version)?.operation.random ?? "";
    return until(client.removeVersion("/b/f", { version, random }));
  };
  expect(await until(codeFrom(client.removeVersion("/b/f", { version: 45, random: "0".repeat(16) })))).toBe("VERSION_DIFFERS");
  // More than the head holds, so that versions come back from the archive.
  for (let version = 45; version > 5; version -= 1) {
    await discard(version);
    const read = until(client.read("/b/f"));
    if (isDeletion(version - 1)) expect(await codeFrom(read)).toBe("NOT_FOUND");
    else expect(Buffer.from((await read).bytes).equals(contentOf(version - 1))).toBe(true);
  }
  await discard(2);
  expect((await until(client.versions("/b/f"))).map(({ version }) => version)).toEqual([5, 4, 3, 1]);
  expect(await until(codeFrom(client.removeVersion("/b/f", { version: 2, random: "0".repeat(16) })))).toBe("NOT_FOUND");
  expect(await until(client.put("/b/f", contentOf(46)))).toMatchObject({ version: 46 });
  expect(await until(codeFrom(client.read(archivedName("/b/f", 40))))).toBe("NOT_FOUND");
});

test.if(LONG)("10,000 versions of a file are all there, and the last puts cost hardly more than the first ones", async () => {
  const { cluster, client, until } = await versioned();
  /** The bytes of the heads that replicas get for 100 puts. */
  const sentBytes: number[] = [];
  for (let count = 0; count < 100; count += 1) {
    cluster.accepts.length = 0;
    for (let put = 1; put <= 100; put += 1) await until(client.put("/b/f", contentOf(1)));
    sentBytes.push(cluster.accepts.reduce((sum, { head }) => sum + head.length, 0));
  }
  const versions = await until(client.versions("/b/f"));
  expect(versions.map(({ version }) => version)).toEqual(Array.from({ length: 10_000 }, (_, index) => 10_000 - index));
  expect(sentBytes.at(-1)).toBeLessThan(1.5 * (sentBytes[1] ?? 0));
});

test("the space of every version is counted, wherever it is", async () => {
  const { client, until } = await versioned();
  for (let version = 1; version <= 25; version += 1) await until(client.put("/b/f", contentOf(version)));
  // Some from the archive, and then so many that others come back from there.
  for (const version of [5, 3, 10, ...Array.from({ length: 24 }, (_, index) => 25 - index)]) {
    const versions = await until(client.versions("/b/f"));
    const sizeBytes = versions.reduce((sum, one) => sum + one.sizeBytes, 0);
    expect(await until(client.usage("/b"))).toMatchObject({ files: 1, storedBytes: 3 * sizeBytes });
    const random = versions.find((one) => one.version === version)?.operation.random;
    if (random !== undefined) await until(client.removeVersion("/b/f", { version, random }));
  }
});

test("a file whose last version was discarded does not exist", async () => {
  const { client, until } = await versioned();
  const { version } = await until(client.put("/b/f", contentOf(1)));
  const [{ operation } = { operation: { random: "" } }] = await until(client.versions("/b/f"));
  await until(client.removeVersion("/b/f", { version, random: operation.random }));
  expect(await until(codeFrom(client.read("/b/f")))).toBe("NOT_FOUND");
  expect(await until(codeFrom(client.versions("/b/f")))).toBe("NOT_FOUND");
  expect(await until(client.put("/b/f", contentOf(2)))).toMatchObject({ version: 2 });
});

/** A file with 40 versions, most of them archived, and the ids of all, oldest first. */
async function withManyVersions() {
  const made = await versioned();
  const { client, until } = made;
  await write(client, until, "/b/f", 40);
  const ids = (await until(client.versions("/b/f"))).map(({ version, operation: { random } }) => ({ version, random })).reverse();
  const idOf = (version: number) => ids[version - 1] ?? { version, random: "" };
  const left = async () => (await until(client.versions("/b/f"))).map(({ version }) => version);
  const discard = (some: typeof ids) => until(Promise.all(some.map((id) => codeFrom(client.removeVersion("/b/f", id)))));
  return { ...made, ids, idOf, left, discard };
}

test("discards that wait for one file share a commit, and each gets its own answer", async () => {
  const { client, cluster, until, ids, idOf, left, discard } = await withManyVersions();
  await until(client.amend("/b/f", idOf(9), { [LOCK.HOLD]: "ON" }));
  cluster.accepts.length = 0;
  const codes = await discard([...ids.slice(0, 25), { version: 26, random: "0".repeat(16) }, idOf(4), idOf(39)]);
  expect(codes.flatMap((code, at) => (code ? [[at, code]] : []))).toEqual([
    [8, "NOT_ALLOWED"],
    [25, "VERSION_DIFFERS"],
    [26, "NOT_FOUND"],
  ]);
  expect(cluster.accepts.filter(({ path }) => path === "/b/f").length).toBeLessThanOrEqual(3 * 4);
  expect(await left()).toEqual([40, 38, 37, 36, 35, 34, 33, 32, 31, 30, 29, 28, 27, 26, 9]);
  const sizeBytes = (await until(client.versions("/b/f"))).reduce((sum, one) => sum + one.sizeBytes, 0);
  expect(await until(client.usage("/b"))).toMatchObject({ storedBytes: 3 * sizeBytes });
  await discard(ids.slice(25).reverse());
  expect(Buffer.from((await until(client.read("/b/f"))).bytes).equals(contentOf(9))).toBe(true);
});

test.each(["is locked just before", "fails"])(
  "a version stays, and no other, if the deletion of its register %s",
  async (how) => {
    const { client, until, ids, idOf, left, discard } = await withManyVersions();
    const { remove } = Archive.prototype;
    using _ = spyOn(Archive.prototype, "remove").mockImplementation(async function (this: Archive, ...args) {
      if (args[1].version === 6 && how === "fails") throw new QdfsError("DATA_DIR_UNUSABLE", "the disk has failed");
      // The register is amended by its own name, because the file's queue is busy.
      const id = { version: args[2].version, random: idOf(6).random };
      if (args[1].version === 6) await client.amend(archivedName("/b/f", 6), id, { [LOCK.HOLD]: "ON" });
      return await remove.apply(this, args);
    });
    const codes = await discard(ids.slice(0, 12));
    expect(codes.flatMap((code, at) => (code ? [at + 1] : []))).toEqual([6]);
    expect((await left()).slice(-2)).toEqual([13, 6]);
    const sizeBytes = (await until(client.versions("/b/f"))).reduce((sum, one) => sum + one.sizeBytes, 0);
    expect(await until(client.usage("/b"))).toMatchObject({ storedBytes: 3 * sizeBytes });
  },
);

test("a discard with a condition is judged only by a head that is chosen", async () => {
  const { client, cluster, until, idOf } = await withManyVersions();
  const [third] = await until(client.versions("/b/f", { below: 4, limit: 1 }));
  const { mutate } = Coordinator.prototype;
  let outcome: Promise<unknown> | undefined;
  const wasProposed: boolean[] = [];
  using _ = spyOn(Coordinator.prototype, "mutate").mockImplementation(function (this: Coordinator, ...args) {
    const mutated = mutate.apply(this, args);
    const isDue = () => wasProposed.push(cluster.accepts.some(({ path }) => path === "/b/f")) > 0;
    if (third && args[0].discard?.version === 40) outcome ??= this.discardOld("/b/f", third, 5_000, isDue);
    return mutated;
  });
  cluster.accepts.length = 0;
  await until(client.removeVersion("/b/f", idOf(40)));
  expect(await until(outcome ?? Promise.resolve())).toBe("discarded");
  expect(new Set(wasProposed)).toEqual(new Set([true]));
});

test("archived versions are listed with few requests, and rightly if a replica has missed a change", async () => {
  const { client, cluster, until, idOf } = await withManyVersions();
  const served = () => [...cluster.readsServed.values()].reduce((sum, count) => sum + count, 0);
  const before = served();
  await until(client.versions("/b/f"));
  expect(served() - before).toBeLessThan(8);
  const register = archivedName("/b/f", 2);
  const old = cluster.member(1).store.register(register);
  await until(client.amend("/b/f", idOf(2), { [LOCK.HOLD]: "ON" }));
  cluster.runtime.advance(1_000);
  // The replica that is asked for the head answers with the value from before the amendment.
  const { submit } = Replica.prototype;
  let staleAnswers = 0;
  using _ = spyOn(Replica.prototype, "submit").mockImplementation(function (this: Replica, body, reply) {
    const isStale = body.read?.path === register && body.read.want === Want.HEAD && staleAnswers++ === 0;
    submit.call(this, body, (answer) => reply(isStale && answer.held ? { held: { ...answer.held, ...old } } : answer));
  });
  expect((await until(client.versions("/b/f"))).at(-2)).toMatchObject({ version: 2, headers: { [LOCK.HOLD]: "ON" } });
  expect(staleAnswers).toBeGreaterThan(1);
});

test("a deletion can be recorded without a file", async () => {
  const { client, until } = await versioned();
  await until(client.remove("/b/none", { always: true }));
  await until(client.remove("/b/none", { always: true }));
  expect(await until(client.versions("/b/none"))).toMatchObject([
    { version: 2, tombstone: true },
    { version: 1, tombstone: true },
  ]);
});

test("only versions that were written while versioning was on are kept for ever", async () => {
  const { client, cluster, until } = await versioned();
  await write(client, until, "/b/f", 3);
  const nowMs = cluster.runtime.clock.wallMs();
  await until(client.put(bucketName("/b"), settings({ fromMs: 0, toMs: nowMs + 1 })));
  cluster.runtime.advance(2_000);
  for (let more = 0; more < 30; more += 1) await until(client.put("/b/f", contentOf(1)));
  const kept = (await until(client.versions("/b/f"))).map(({ version }) => version);
  expect(kept.slice(-3)).toEqual([3, 2, 1]);
  expect(kept.length).toBeLessThanOrEqual(KEPT + 4);
});

test("a locked version stays until its time has come, also in the archive", async () => {
  const { client, cluster, until } = await versioned();
  const untilMs = cluster.runtime.clock.wallMs() + 3_600_000;
  const lock = (mode: string) => ({ [LOCK.MODE]: mode, [LOCK.UNTIL]: new Date(untilMs).toISOString() });
  const ids: { version: number; random: string }[] = [];
  for (const mode of ["GOVERNANCE", "COMPLIANCE"]) {
    const { version } = await until(client.put("/b/f", contentOf(1), { headers: () => lock(mode) }));
    const [made] = await until(client.versions("/b/f"));
    ids.push({ version, random: made?.operation.random ?? "" });
  }
  for (const isArchived of [false, true]) {
    if (isArchived) await write(client, until, "/b/f", 20);
    for (const id of ids) expect(await until(codeFrom(client.removeVersion("/b/f", id)))).toBe("NOT_ALLOWED");
  }
  const [soft = { version: 0, random: "" }, hard = soft] = ids;
  expect(await until(codeFrom(client.amend("/b/f", hard, { [LOCK.MODE]: "", [LOCK.UNTIL]: "" }, { bypass: true })))).toBe(
    "NOT_ALLOWED",
  );
  expect(await until(codeFrom(client.removeVersion("/b/f", hard, { bypass: true })))).toBe("NOT_ALLOWED");
  await until(client.removeVersion("/b/f", soft, { bypass: true }));
  await until(client.amend("/b/f", hard, { [LOCK.HOLD]: "ON" }));
  cluster.skewAllClocks(7_200_000);
  expect(await until(codeFrom(client.removeVersion("/b/f", hard)))).toBe("NOT_ALLOWED");
  await until(client.amend("/b/f", hard, { [LOCK.HOLD]: "" }));
  await until(client.removeVersion("/b/f", hard));
});

test("nobody can delete or replace an archived version by the name of its register", async () => {
  const { client, until } = await versioned();
  await until(client.put("/b/f", contentOf(1), { headers: () => ({ [LOCK.HOLD]: "ON" }) }));
  await write(client, until, "/b/f", 20);
  const register = archivedName("/b/f", 1);
  expect(await until(codeFrom(client.remove(register)))).toBe("BAD_REQUEST");
  expect(await until(codeFrom(client.put(register, contentOf(9))))).toBe("BAD_REQUEST");
  expect(Buffer.from((await until(client.read("/b/f", { version: 1 }))).bytes).equals(contentOf(1))).toBe(true);
});

test("a locked version stays, even if somebody replaces the settings of its bucket", async () => {
  const { client, cluster, until } = await versioned();
  const locked = await until(client.put("/b/f", contentOf(1), { headers: () => ({ [LOCK.HOLD]: "ON" }) }));
  await until(client.put(bucketName("/b"), settings()));
  cluster.runtime.advance(2_000);
  for (let more = 0; more < 30; more += 1) await until(client.put("/b/f", contentOf(2)));
  const { bytes } = await until(client.read("/b/f", { version: locked.version }));
  expect(Buffer.from(bytes).equals(contentOf(1))).toBe(true);
});

test("an archived version is not restored if it is discarded after the coordinator has read it", async () => {
  const { client, until, cluster } = await versioned();
  await write(client, until, "/b/f", 25);
  const [third] = await until(client.versions("/b/f", { below: 4, limit: 1 }));
  const other = await cluster.client("other");
  const { inlineBytes } = ContentSource.prototype;
  let discarded: Promise<unknown> | undefined;
  using _ = spyOn(ContentSource.prototype, "inlineBytes").mockImplementation(async function (this: ContentSource, ...args) {
    const bytes = await inlineBytes.apply(this, args);
    if (args[0] !== archivedName("/b/f", 3) || discarded !== undefined) return bytes;
    discarded = other.removeVersion("/b/f", { version: 3, random: third?.operation.random ?? "" });
    await discarded;
    return bytes;
  });
  const outcome = await until(client.restore("/b/f", 3).catch((error) => error));
  expect(await discarded).toMatchObject({ version: 3 });
  expect(outcome).toMatchObject({ code: "NOT_FOUND", message: "/b/f has no version 3 to restore" });
  // The discard of another version does not prevent a restore.
  expect(await until(client.restore("/b/f", 2))).toMatchObject({ version: 26, restored: 2 });
});

test("a copy of a locked version is not locked, and a restored one neither", async () => {
  const { client, until } = await versioned();
  const headers = () => ({ etag: "x", [LOCK.HOLD]: "ON" });
  for (const path of ["/b/f", "/b/g"]) await until(client.put(path, contentOf(1), { headers }));
  await until(client.copy("/b/f", "/c/copied"));
  await until(client.put("/b/f", contentOf(2)));
  await until(client.restore("/b/f", 1));
  await until(client.move("/b/g", "/c/moved"));
  for (const path of ["/c/copied", "/b/f", "/c/moved"])
    expect((await until(client.versions(path)))[0]?.headers).toEqual({ etag: "x" });
  expect((await until(client.versions("/b/f"))).at(-1)?.headers).toEqual(headers());
});

test("what was there when versioning began stays, and comes back when everything newer is discarded", async () => {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2 });
  const client = await cluster.client();
  const until: MemoryCluster["until"] = (promise) => cluster.until(promise);
  for (const version of [1, 2]) await until(client.put("/b/f", contentOf(version)));
  cluster.runtime.advance(2_000);
  await until(client.put(bucketName("/b"), settings({ fromMs: cluster.runtime.clock.wallMs() })));
  cluster.runtime.advance(2_000);
  for (let version = 3; version <= 30; version += 1) await until(client.put("/b/f", contentOf(version)));
  const versions = await until(client.versions("/b/f"));
  expect(versions.map(({ version }) => version)).toEqual(Array.from({ length: 29 }, (_, index) => 30 - index));
  for (const { version, operation } of versions.slice(0, -1))
    await until(client.removeVersion("/b/f", { version, random: operation.random }));
  expect(Buffer.from((await until(client.read("/b/f"))).bytes).equals(contentOf(2))).toBe(true);
});

test("a version that came back from the archive, and got a lock, is archived with its lock", async () => {
  const { client, until } = await versioned();
  await write(client, until, "/b/f", 20);
  const versions = await until(client.versions("/b/f"));
  const idOf = (version: number) => ({
    version,
    random: versions.find((one) => one.version === version)?.operation.random ?? "",
  });
  for (let version = 20; version > 3; version -= 1) await until(client.removeVersion("/b/f", idOf(version)));
  await until(client.amend("/b/f", idOf(3), { [LOCK.HOLD]: "ON" }));
  for (let more = 0; more < 20; more += 1) await until(client.put("/b/f", contentOf(1)));
  expect(await until(client.stat("/b/f", { version: 3 }))).toMatchObject({ version: { headers: { [LOCK.HOLD]: "ON" } } });
  expect(await until(codeFrom(client.removeVersion("/b/f", idOf(3))))).toBe("NOT_ALLOWED");
});

test("an old version can be read and copied while it is archived", async () => {
  const { client, cluster, until } = await versioned();
  const wrong: unknown[] = [];
  for (let delay = 0; delay < 16; delay += LONG ? 1 : 3) {
    const path = `/b/${delay}`;
    for (let version = 1; version <= 14; version += 1) await until(client.put(path, contentOf(version)));
    const writes = (async () => {
      for (let version = 15; version <= 17; version += 1) await client.put(path, contentOf(version));
    })();
    cluster.runtime.advance(delay / 4);
    const read = client.read(path, { version: 4 }).then(({ bytes }) => bytes[0], String);
    const copied = client.copy(path, `/c/${delay}`, { version: 4 }).then(() => 4, String);
    const found = await until(Promise.all([read, copied]));
    await until(writes);
    if (found.some((one) => one !== 4)) wrong.push([delay, found]);
  }
  expect(wrong).toEqual([]);
});

test("a version in the archive is either locked or discarded, if both are tried at once", async () => {
  const { client, cluster, until } = await versioned();
  for (let delay = 0; delay < 16; delay += LONG ? 1 : 3) {
    const path = `/b/${delay}`;
    for (let version = 1; version <= 15; version += 1) await until(client.put(path, contentOf(version)));
    const [made] = await until(client.versions(path, { below: 4, limit: 1 }));
    const id = { version: 3, random: made?.operation.random ?? "" };
    const locked = client.amend(path, id, { [LOCK.HOLD]: "ON" }).then(() => "locked", String);
    cluster.runtime.advance(delay / 4);
    const discarded = client.removeVersion(path, id).then(() => "discarded", String);
    const found = await until(Promise.all([locked, discarded]));
    const successes = found.filter((one) => one === "locked" || one === "discarded");
    expect(successes, `delay ${delay}: ${found}`).toHaveLength(1);
  }
});

test("an amendment of an archived version is not lost if the version comes back at that moment", async () => {
  const { client, cluster, until } = await versioned();
  for (let delay = 0; delay < 16; delay += LONG ? 1 : 3) {
    const path = `/b/${delay}`;
    for (let version = 1; version <= 15; version += 1) await until(client.put(path, contentOf(version)));
    const versions = await until(client.versions(path));
    const idOf = (version: number) => ({
      version,
      random: versions.find((one) => one.version === version)?.operation.random ?? "",
    });
    const newest = (await until(client.versions(path))).filter(({ version }) => version > 3).map(({ version }) => version);
    for (const version of newest.slice(0, -1)) await until(client.removeVersion(path, idOf(version)));
    const locked = client.amend(path, idOf(3), { [LOCK.HOLD]: "ON" }).then(() => "locked", String);
    cluster.runtime.advance(delay / 4);
    const discarded = client.removeVersion(path, idOf(4)).then(() => "discarded", String);
    const found = await until(Promise.all([locked, discarded]));
    const { headers } = (await until(client.stat(path, { version: 3 }))).version;
    expect({ found, hold: headers[LOCK.HOLD] }, `delay ${delay}`).toEqual({ found: ["locked", "discarded"], hold: "ON" });
  }
});

test("a deleted file comes back from the archive, however often it was deleted since", async () => {
  const { client, until } = await versioned();
  await until(client.put("/b/f", contentOf(1)));
  for (let more = 0; more < 20; more += 1) await until(client.remove("/b/f", { always: true }));
  expect(await until(client.restore("/b/f", 0))).toMatchObject({ version: 22, restored: 1 });
  expect(Buffer.from((await until(client.read("/b/f"))).bytes).equals(contentOf(1))).toBe(true);
});

test("restoring a deleted file does not replace a version that somebody writes meanwhile", async () => {
  const { client, cluster, until } = await versioned();
  await until(client.put("/b/f", contentOf(1)));
  await until(client.remove("/b/f"));
  const other = await cluster.client("other");
  const { mutate } = Coordinator.prototype;
  using _ = spyOn(Coordinator.prototype, "mutate").mockImplementation(async function (request, ...rest) {
    if (request.restore) await other.put("/b/f", contentOf(3));
    return await mutate.call(this, request, ...rest);
  });
  expect(await until(codeFrom(client.restore("/b/f", 0)))).toBe("VERSION_DIFFERS");
  expect([...(await until(client.read("/b/f"))).bytes]).toStrictEqual([...contentOf(3)]);
});

test.if(LONG)(
  "while the settings of a bucket cannot be read, a full head refuses changes, and takes them again later",
  async () => {
    await warmUpChecksums(8);
    const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 7 });
    const client = await cluster.client();
    const until: MemoryCluster["until"] = (promise) => cluster.until(promise);
    const replicasFor = (path: string) => replicasOf(configurationOf(cluster.map, partitionOf(cluster.map, path)));
    const down = replicasFor(bucketName("/b")).slice(0, 2);
    const names = Array.from({ length: 100 }, (_, index) => `/b/${index}`);
    const path = names.find((name) => !replicasFor(name).some((node) => down.includes(node))) ?? "";
    const metadata = { long: "x".repeat(METADATA_BYTES_MAX - 100) };
    const writeAll = async (count: number) => {
      for (let more = 0; more < count; more += 1) await until(client.put(path, contentOf(1), { metadata }));
    };
    await writeAll(5);
    for (const node of down) cluster.crash(node);
    cluster.runtime.advance(2 * SETTINGS_KNOWN_MS);
    expect(await codeFrom(writeAll(Math.ceil((1.5 * HEAD_BYTES_MAX) / METADATA_BYTES_MAX)))).toBe("QUORUM_UNAVAILABLE");
    for (const node of down) cluster.restart(node);
    cluster.runtime.advance(5_000);
    await writeAll(5);
    expect(await until(client.versions(path))).toHaveLength(KEPT + 1);
  },
);

test("a locked version stays even if the clocks of DataNodes are behind the time at which versioning began", async () => {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2 });
  const client = await cluster.client();
  const until: MemoryCluster["until"] = (promise) => cluster.until(promise);
  const nowMs = cluster.runtime.clock.wallMs();
  cluster.skewAllClocks(-60_000);
  await until(client.put(bucketName("/b"), settings({ fromMs: nowMs })));
  const lock = { [LOCK.MODE]: "COMPLIANCE", [LOCK.UNTIL]: new Date(nowMs + 3_600_000).toISOString() };
  await until(client.put("/b/f", contentOf(1), { headers: () => lock }));
  for (let more = 0; more < 20; more += 1) await until(client.put("/b/f", contentOf(2)));
  expect(Buffer.from((await until(client.read("/b/f", { version: 1 }))).bytes).equals(contentOf(1))).toBe(true);
});

test("a file can be written although all copies of an old version are damaged", async () => {
  const { client, until, cluster } = await versioned();
  const { random } = await until(client.put("/b/f", contentOf(1)));
  await until(client.put("/b/f", contentOf(2)));
  cluster.runtime.advance(1_000);
  for (const node of [1, 2, 3]) expect(cluster.disk(node).store.rows.flipBit("/b/f", random, 0)).toBe(true);
  for (let version = 3; version <= 20; version += 1) await until(client.put("/b/f", contentOf(version)));
  expect(await until(client.versions("/b/f"))).toHaveLength(20);
  await until(client.removeVersion("/b/f", { version: 1, random }));
  await until(client.put("/b/f", contentOf(21)));
  expect((await until(client.read(archivedName("/b/f", 2)))).bytes).toEqual(contentOf(2));
});

test("a version stays in the head until the archive has accepted it", async () => {
  const { client, until } = await versioned();
  const { mutate } = Coordinator.prototype;
  let tries = 0;
  using _ = spyOn(Coordinator.prototype, "mutate").mockImplementation(async function (request, ...rest) {
    if (request.path === archivedName("/b/f", 1) && ++tries === 1) throw new QdfsError("STALE_STAMP", "another change is newer");
    return await mutate.call(this, request, ...rest);
  });
  await write(client, until, "/b/f", 25);
  expect(await until(client.versions("/b/f"))).toHaveLength(25);
  expect((await until(client.read("/b/f", { version: 1 }))).bytes).toEqual(contentOf(1));
  expect(tries).toBe(2);
});
