/** A sync notices every change of content, and reads no file that it has compared before. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import {
  chmodSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { recordedForSync, syncRecordOf } from "../../../src/cli/transfers/sync-record.ts";
import { copyTree } from "../../../src/cli/transfers/tree-report.ts";
import { defaultCacheDir } from "../../../src/client/cluster/map-cache-files.ts";
import { ClusterSide } from "../../../src/host/sync/cluster-side.ts";
import { KnownCopies, settledStamp } from "../../../src/host/sync/known-copies.ts";
import { LocalSide } from "../../../src/host/sync/local-side.ts";
import type { TreeSide } from "../../../src/host/sync/side.ts";
import { itemAt } from "../../../src/host/sync/walk.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { ownMapCache } from "../../support/own-map-cache.ts";
import { until } from "../../support/patience.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const OUTPUT = { options: { quiet: true }, row() {}, notice() {}, warning() {} };
const FIXED_SEC = 499_162_500;
const newDir = temporaryDirs();
let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterAll(() => s3?.[Symbol.asyncDispose]());

const settled = (root: string) => until(() => settledStamp(itemAt(join(root, "v"), "v", false)) !== undefined);

async function release(text: string, root = newDir()): Promise<string> {
  writeFileSync(join(root, "v"), text);
  utimesSync(join(root, "v"), FIXED_SEC, FIXED_SEC);
  await settled(root);
  return root;
}

/** Returns how many files it has copied, and how often it has opened one. A place with `qdfs:` is in the cluster. */
async function sync(cache: string | KnownCopies, ...places: readonly string[]): Promise<readonly number[]> {
  const sides = places.map((at) => (at.startsWith("qdfs:") ? new ClusterSide(s3.client, at.slice(5)) : new LocalSide(at)));
  const reads = sides.map((side) => spyOn(side, "read"));
  const known = typeof cache === "string" ? new KnownCopies(cache, "tree") : cache;
  const { totals } = await copyTree({ source: sides[0], target: sides[1] }, OUTPUT, { same: "content and time", known });
  expect([totals.failed, known.save()]).toEqual([0, undefined]);
  return [totals.files, reads.flatMap(({ mock }) => mock.calls).filter(([{ kind }]) => kind === "file").length];
}

const stored = async (path: string) => Buffer.from((await s3.client.read(path)).bytes).toString();

test("a rewrite with the same size and time is copied in all three directions, and nothing is read without one", async () => {
  const [cache, build, copy] = [newDir(), newDir(), newDir()];
  const routes = [
    [build, "qdfs:/site"],
    ["qdfs:/site", copy],
    ["qdfs:/site", "qdfs:/second"],
  ];
  for (const text of ["1.0.1", "1.0.2"]) {
    await release(text, build);
    for (const route of routes) expect([(await sync(cache, ...route))[0], await sync(cache, ...route)]).toEqual([1, [0, 0]]);
    expect([readFileSync(join(copy, "v"), "utf8"), await stored("/second/v")]).toEqual([text, text]);
  }
  await release("local", copy);
  await sync(cache, "qdfs:/site", copy);
  expect(readFileSync(join(copy, "v"), "utf8")).toBe("1.0.2");
});

test("a sync reads nothing that put -r or get -r has recorded, while these still compare every file", async () => {
  using _ = ownMapCache(newDir());
  const copy = async (directory: string, source: TreeSide, target: TreeSide) => {
    const reads = [source, target].map((side) => spyOn(side, "read"));
    await recordedForSync(directory, (known) => copyTree({ source, target }, OUTPUT, { known }));
    return reads.flatMap(({ mock }) => mock.calls).filter(([{ kind }]) => kind === "file").length;
  };
  const [small, large, fetched] = [await release("small"), await release("x".repeat(4 * 2 ** 20)), newDir()];
  const cluster = (path: string) => new ClusterSide(s3.client, path);
  await copy(small, new LocalSide(small), cluster("/small"));
  expect(existsSync(join(defaultCacheDir(process.env), "sync"))).toBe(false);
  await copy(large, new LocalSide(large), cluster("/large"));
  await copy(fetched, cluster("/large"), new LocalSide(fetched));
  expect(await sync(syncRecordOf(large), large, "qdfs:/large")).toEqual([0, 0]);
  expect(await sync(syncRecordOf(fetched), "qdfs:/large", fetched)).toEqual([0, 0]);
  expect(await copy(large, new LocalSide(large), cluster("/large"))).toBe(1);
  await release("y".repeat(4 * 2 ** 20), large);
  expect((await sync(syncRecordOf(large), large, "qdfs:/large"))[0]).toBe(1);
});

test("an older build that is moved into place is copied", async () => {
  const [cache, older, build] = [newDir(), await release("old"), await release("new")];
  await sync(cache, build, "qdfs:/rolled");
  rmSync(build, { recursive: true });
  renameSync(older, build);
  await sync(cache, build, "qdfs:/rolled");
  expect(await stored("/rolled/v")).toBe("old");
});

test.each(["up", "down"])(
  "after a chmod, a copy of the tree, or damage to the record, a sync %s reads a file once",
  async (way) => {
    const cache = newDir();
    let root = await release("same");
    await sync(cache, root, `qdfs:/once-${way}`);
    const copyWith = (preserveTimestamps: boolean) => () => {
      const copy = newDir();
      cpSync(root, copy, { recursive: true, preserveTimestamps });
      root = copy;
    };
    const damage = () => writeFileSync(join(cache, readdirSync(cache)[0]), "not a record");
    for (const change of [() => chmodSync(join(root, "v"), 0o600), copyWith(true), copyWith(false), damage]) {
      change();
      await settled(root);
      const route = way === "up" ? [root, `qdfs:/once-${way}`] : [`qdfs:/once-${way}`, root];
      const [files, reads] = await sync(cache, ...route);
      expect([files, reads > 0, await sync(cache, ...route)]).toEqual([0, true, [0, 0]]);
    }
  },
);

test("a file without a checksum is copied after a change that keeps its size and time, and is not read otherwise", async () => {
  const [cache, copy, modifiedAtMs] = [newDir(), newDir(), FIXED_SEC * 1_000];
  await s3.send("PUT", "/parts");
  for (const text of ["one", "two"]) {
    const id = (await s3.send("POST", "/parts/v?uploads", "", { "x-amz-meta-mtime": `${FIXED_SEC}` })).xml.textOf("UploadId");
    const etag = (await s3.send("PUT", `/parts/v?partNumber=1&uploadId=${id}`, text.repeat(100_000))).headers.get("etag");
    const part = `<Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part>`;
    await s3.send("POST", `/parts/v?uploadId=${id}`, `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`);
    expect(await s3.client.head("/parts/v")).toMatchObject({ checksum: "", modifiedAtMs });
    for (const target of [copy, "qdfs:/parts-copy"])
      expect([(await sync(cache, "qdfs:/parts", target))[0], await sync(cache, "qdfs:/parts", target)]).toEqual([1, [0, 0]]);
  }
});

test("a file that may change again within the same tick of its clock has no stamp", () => {
  const secondNs = BigInt(Math.floor(Date.now() / 1_000)) * 1_000_000_000n;
  const stampAt = (changedNs: bigint) => settledStamp({ stamp: "a", changedNs });
  expect([stampAt(secondNs), stampAt(secondNs - 2_000_000_000n), stampAt(secondNs - 999_999_999n)]).toEqual([
    undefined,
    "a",
    "a",
  ]);
});

test("the record stays bounded, keeps what one run has not met, and reports a directory that cannot be written", () => {
  const cache = newDir();
  const run = (stamps: readonly string[], directory = cache) => {
    const known = new KnownCopies(directory, "tree");
    const unknown = stamps.filter((stamp) => !known.has(stamp, "copy"));
    for (const stamp of unknown) known.add(stamp, "copy");
    return known.save()?.code ?? unknown.length;
  };
  const tree = (round: number) => Array.from({ length: 100 }, (_, at) => `${round} ${at}`);
  expect([run(tree(0)), run(["another"]), run(tree(0))]).toEqual([100, 1, 0]);
  for (let round = 1; round < 20; round += 1) expect([run(tree(round)), run(tree(round))]).toEqual([100, 0]);
  const file = join(cache, readdirSync(cache)[0]);
  expect(statSync(file).size).toBeLessThanOrEqual(4 * 100 * 8);
  expect(run(["a"], file)).toBe("LOCAL_FILE");
});
