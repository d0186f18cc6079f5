/** A read error is not damage, and a file that was taken for damaged returns if it is intact. */
import { afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chunkPath, DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { once } from "../../../src/core/base/bytes.ts";
import { checksumOf, warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { isShardName } from "../../../src/core/wire/stripe.ts";
import { someBytes } from "../../client/fakes.ts";
import { LONG } from "../../support/long.ts";
import { codeFrom } from "../../support/refusal.ts";
import { type Member, MemoryCluster } from "../memory-cluster.ts";

const BYTES = someBytes(8192);
beforeAll(() => warmUpChecksums(8));
afterEach(() => mock.restore());

async function start(kind: "one copy" | "three copies" | "shards") {
  const cluster = new MemoryCluster(kind === "one copy" ? { n: 1, w: 1, r: 1 } : { n: 3, w: 2, r: 2 }, 1, "comparing");
  const client = await cluster.client();
  await cluster.until(client.put("/f", BYTES));
  if (kind === "shards") {
    await cluster.until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true }));
    expect(
      cluster.runtime.advanceUntil(() => cluster.members.every(({ files }) => files.names().every(isShardName)), 90_000),
    ).toBe(true);
  }
  cluster.runtime.advance(1_000);
  const alarms = async () => (await cluster.until(client.status())).raised.map(({ alarm }) => alarm.kind);
  const scrub = async () => {
    for (const { node } of cluster.members) await cluster.until(node.scrub({ start: true }));
    cluster.runtime.advance(3_000);
  };
  const expectRecovery = async () => {
    cluster.runtime.advance(40_000);
    expect([await alarms(), cluster.fatal]).toEqual([[], []]);
    expect(checksumOf((await cluster.until(client.read("/f"))).bytes)).toBe(checksumOf(BYTES));
  };
  return { cluster, client, alarms, scrub, expectRecovery };
}

function failReads({ files }: Member): void {
  spyOn(files, "read").mockImplementation(() => Promise.reject(new QdfsError("CHUNKS_MISSING", "EIO: i/o error")));
}

test.each(LONG ? ["one copy", "shards"] : ["one copy"])(
  "with %s, read errors are reported with their cause, and pass by themselves",
  async (kind) => {
    const { cluster, client, scrub, expectRecovery } = await start(kind);
    cluster.members.forEach(failReads);
    await scrub();
    expect(await cluster.until(codeFrom(client.read("/f")))).toBe("QUORUM_UNAVAILABLE");
    const findings = diagnose(await cluster.until(client.examine(10)));
    expect(findings.find(({ kind }) => kind === "read-error")?.examples[0]).toContain("EIO");
    expect(findings.flatMap(({ fix }) => fix).join()).not.toContain("--discard");
    expect(cluster.members.flatMap(({ files }) => files.quarantined())).toEqual([]);
    mock.restore();
    await expectRecovery();
  },
);

test.each(["three copies", "shards"])("with %s, the others replace a file that cannot be read", async (kind) => {
  const { cluster, scrub, expectRecovery } = await start(kind);
  const written = spyOn(cluster.member(1).files, "write");
  failReads(cluster.member(1));
  await scrub();
  await expectRecovery();
  expect(written).toHaveBeenCalledTimes(2);
});

test.each(["one copy", "shards"])("with %s, intact files return from the quarantine after a start", async (kind) => {
  const { cluster, expectRecovery } = await start(kind);
  for (const { number, files } of cluster.members) {
    cluster.crash(number);
    for (const name of files.names()) await files.quarantine(name);
    cluster.restart(number);
  }
  await expectRecovery();
  expect(cluster.members.flatMap(({ files }) => files.quarantined())).toEqual([]);
});

test("a reader whose transfers keep failing makes the DataNode find the read error", async () => {
  const { cluster, client, alarms } = await start("one copy");
  failReads(cluster.member(1));
  spyOn(cluster.member(1).node.chunks, "openChunk").mockImplementation(() =>
    Promise.reject(new QdfsError("NODE_SILENT", "connection lost")),
  );
  expect(await cluster.until(codeFrom(client.read("/f")))).toBe("QUORUM_UNAVAILABLE");
  expect(await alarms()).toContain("read-error");
});

test("a damaged file stays in the quarantine, and one from a backup takes its place", async () => {
  const { cluster, client, scrub, expectRecovery } = await start("one copy");
  const { files } = cluster.member(1);
  const [name] = files.names();
  const saved = files.peek(name).slice();
  files.flipBit(name, 5);
  await scrub();
  expect([await cluster.until(codeFrom(client.read("/f"))), files.quarantined()]).toEqual(["CORRUPT", [name]]);
  await cluster.until(files.write(name, once(saved), checksumOf(saved), saved.length, true));
  await expectRecovery();
});

test("the alarm about an unreadable database lasts only as long as its cause", async () => {
  const { cluster, alarms, scrub, expectRecovery } = await start("one copy");
  spyOn(cluster.member(1).store, "rowsAfter").mockImplementation(() => {
    throw new QdfsError("DATA_DIR_UNUSABLE", "disk I/O error");
  });
  await scrub();
  cluster.runtime.advance(40_000);
  expect(await alarms()).toEqual(["unreadable"]);
  mock.restore();
  await expectRecovery();
});

test("a failed system call means neither damage nor an unusable directory", async () => {
  using cleanup = new DisposableStack();
  const directory = cleanup.adopt(mkdtempSync(join(tmpdir(), "qdfs-read-")), (path) => rmSync(path, { recursive: true }));
  const [files, chunk] = [DiskChunkFiles.open(directory), "0123456789abcdef-0"];
  mkdirSync(chunkPath(directory, chunk));
  expect(await codeFrom(files.read(chunk))).toBe("CHUNKS_MISSING");
  expect(await codeFrom(files.readRange(chunk, 0, new Uint8Array(1)))).toBe("CHUNKS_MISSING");
});

const knownDamage = (): QdfsError => new QdfsError("DATA_DIR_UNUSABLE", "the database is damaged", { isKnown: true });

test.each(["rowsAfter", "chunksAfter"] as const)("a scrub ends, and fails, if damage breaks %s", async (method) => {
  const { cluster, scrub } = await start("one copy");
  const { node, store } = cluster.member(1);
  spyOn(store, method).mockImplementation(() => {
    throw knownDamage();
  });
  await scrub();
  cluster.runtime.advance(10_000);
  expect(await cluster.until(node.scrub({ start: false }))).toMatchObject({ running: false, unrepaired: 1 });
  mock.restore();
  await scrub();
  expect([(await cluster.until(node.scrub({ start: false }))).unrepaired, cluster.fatal]).toEqual([0, []]);
});

test("a commit that meets damage is refused, and the DataNode goes on", async () => {
  const { cluster, client, expectRecovery } = await start("one copy");
  spyOn(cluster.member(1).store, "commit").mockImplementation(() => Promise.reject(knownDamage()));
  await expect(cluster.until(client.put("/g", BYTES))).rejects.toBeInstanceOf(QdfsError);
  mock.restore();
  await expectRecovery();
});

test.each(["read", "put", "remove"] as const)("the error of a %s that meets damage begins with that cause", async (method) => {
  const { cluster, client } = await start("one copy");
  spyOn(cluster.member(1).store, "register").mockImplementation(() => {
    throw knownDamage();
  });
  const request = method === "put" ? client.put("/g", someBytes(10)) : client[method]("/g");
  await expect(cluster.until(request)).rejects.toMatchObject({
    message: expect.stringMatching(/^data on dn-1 is damaged or unreadable: /),
    details: { hasDamage: true },
  });
});
