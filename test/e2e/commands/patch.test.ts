/** A version of kept and new chunks, written with a token for one directory, and read in every way that there is. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Client, connect } from "../../../src/client/connect.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { MIB } from "../../../src/core/limits.ts";
import { chunksOf } from "../../../src/core/wire/extents.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, scratch, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { codeFrom } from "../../support/refusal.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

const PATH = "/disks/vm/image";
let cluster: LocalCluster;
let client: Client;
let expected: Buffer;
/** Across the end of a kept chunk, a short new one, and the beginning of another. */
const [start, end] = [9 * MIB - 3, 9 * MIB + 2_000];

const rowOf = async (...args) => (await cluster.rows(args))[0];

beforeAll(async () => {
  if (!LONG) return;
  cluster = await startCluster({ superFlags: ["--secure"] });
  await cluster.ok(["bucket", "create", "disks"]);
  const { token } = await rowOf("token", "create", "--role", "writer", "--prefix", "/disks/vm", "--name", "vm", "--wait", "5m");
  client = await connect({ addresses: [token], cacheDir: null });
  const old = bytesOf(9 * MIB);
  const ifVersion = await client.put(PATH, old);
  const upload = client.chunkUpload(PATH, "");
  const pieces = [bytesOf(1_000, 2), bytesOf(4 * MIB, 3)];
  const put = (bytes, at) => upload.put(3 + at, bytes.length, (buffer) => buffer.set(bytes), { isEarly: at === 0 });
  const chunks = await Promise.all(pieces.map(put));
  expect(pieces[0].equals(await client.readChunk(PATH, chunks[0]))).toBe(true);
  await upload.commit([...chunksOf((await client.stat(PATH)).version), ...chunks], { ifVersion });
  await upload.close();
  const bytes = Buffer.from("changed");
  await client.patch(
    PATH,
    [5 * MIB, "end"].map((offset) => ({ offset, bytes })),
  );
  expected = Buffer.concat([old, ...pieces, bytes]);
  expected.set(bytes, 5 * MIB);
});

afterAll(async () => {
  await client?.close();
  await cluster?.stop();
});

test.if(LONG)("a command reads it whole and in a range", async () => {
  expect((await cluster.ok(["cat", PATH])).stdout.equals(expected)).toBe(true);
  const { stdout } = await cluster.ok(["get", PATH, "-", "--range", `${start}-${end}`]);
  expect(stdout.equals(expected.subarray(start, end + 1))).toBe(true);
});

test.if(LONG)("S3 clients read it whole and in a range, under one ETag", async () => {
  await using gateway = await S3Gateway.start(cluster, {
    QDFS_SUPERNODE: (await rowOf("token", "create", "--role", "gateway", "--wait", "5m")).token,
  });
  const user = gateway.as(await rowOf("token", "create", "--s3", "--role", "writer", "--prefix", "/disks", "--wait", "5m"));
  const whole = await user.send("GET", PATH);
  expect(expected.equals(await whole.bytes())).toBe(true);
  const etag = whole.headers.get("etag");
  expect(etag).toMatch(/^"[0-9a-f]{16}-\d+"$/);
  const part = await user.send("GET", PATH, { headers: { range: `bytes=${start}-${end}`, "if-match": etag } });
  expect(expected.subarray(start, end + 1).equals(await part.bytes())).toBe(true);
  expect((await user.bucket("disks").list()).contents.map(({ eTag }) => eTag)).toEqual([etag]);
});

test.if(LONG)("diff and sync compare its bytes, although it has no checksum", async () => {
  using dir = scratch();
  mkdirSync(join(dir.path, "vm"));
  const local = join(dir.path, "vm/image");
  const { version } = await client.stat(PATH);
  const write = (bytes) => {
    writeFileSync(local, bytes);
    utimesSync(local, version.modifiedAtMs / 1_000, version.modifiedAtMs / 1_000);
  };
  expect(version.checksum).toBe("");
  await cluster.ok(["put", "-", "/disks/same"], { stdin: expected });
  await cluster.ok(["diff", PATH, "/disks/same"]);
  await cluster.ok(["put", "-", "/disks/same"], { stdin: Buffer.from(expected).fill(0, 0, 8) });
  expect((await cluster.run(["diff", PATH, "/disks/same"])).exit).toBe(Exit.VIOLATION);
  write(Buffer.from(expected).fill(0, 0, 8));
  await cluster.ok(["sync", "--checksum", "qdfs:/disks/vm", join(dir.path, "vm")]);
  expect(readFileSync(local).equals(expected)).toBe(true);
});

test.if(LONG)("the token reaches no chunk outside its directory", async () => {
  await cluster.ok(["put", "-", "/disks/other"], { stdin: bytesOf(100_000) });
  const admin = await connect({ addresses: [cluster.env.QDFS_SUPERNODE], cacheDir: null });
  const [chunk] = chunksOf((await admin.stat("/disks/other")).version);
  await admin.close();
  const upload = client.chunkUpload("/disks/other", "");
  const codes = [
    client.patch("/disks/other", []),
    client.readChunk("/disks/other", chunk),
    ...[false, true].map((isEarly) => upload.put(0, 5, (buffer) => buffer.fill(1), { isEarly })),
  ].map(codeFrom);
  expect(await Promise.all(codes)).toEqual(Array(4).fill("ACCESS_DENIED"));
  await upload.close();
});
