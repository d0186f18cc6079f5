/** Flips bits and zeroes sectors in node.db. The store must not serve the damage, and must report it until it is repaired. */
import { afterEach, expect, spyOn, test } from "bun:test";
import { existsSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DatabaseCare } from "../../../src/adapters/storage/datanode/database-care.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { SumTable } from "../../../src/adapters/storage/datanode/sum-table.ts";
import { openConnection } from "../../../src/adapters/storage/sqlite/driver.ts";
import { inspectDatabase, LARGE_PAGE_BYTES, QUICK_CHECK_BYTES_MAX } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { codeOf, ignoreFailure } from "../../../src/core/base/errors.ts";
import { xxHash32 } from "../../../src/core/base/xxhash.ts";
import { DAMAGED_HEAD, type NodeWrites } from "../../../src/core/datanode-ports.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { testHead, testVersion } from "../../client/fakes.ts";
import { canLosePower, PowerDisks } from "../../power/power-disks.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, ballotOf, bytes, NODE_MAP, writes } from "../conformance/node-writes.ts";

const REFUSED = "DATA_DIR_UNUSABLE";
const NUMBERS = Array.from({ length: 900 }, (_, at) => 1000 + at);
const temporary = temporaryDirs();
let file: string;
let store: SqliteNodeStore;
afterEach(() => store.close());

function open(): void {
  store = SqliteNodeStore.open(file, "disk", { youngMax: 4096, nowMs: () => 0 });
  // After slow flushes, the checkpoint that `fill` waits for would come later. The store times them with the real clock.
  Object.defineProperty(store, "flushMs", { value: 0 });
}

/** Leaves a closed database whose files are in `paths`, except for /young. */
async function fill(): Promise<void> {
  file = join(temporary(), "node.db");
  open();
  const chunks = NUMBERS.map((number) => ({ chunk: `c${number}-0`, owner: "/owner", sizeBytes: 10, checksum: "sum" }));
  await store.commit(writes({ accepts: NUMBERS.map((number) => acceptOf(`/f${number}`, number)), chunks, ceiling: 9000 }));
  await store.commit(writes({})); // waits for the checkpoint
  store.maintain();
  store.maintain();
  await store.commit(writes({ accepts: [acceptOf("/young", 5000)] }));
  store.close();
  expect(sql("SELECT count(*) FROM paths")).toEqual([NUMBERS.length]);
}

function sql(text: string): unknown[] {
  const connection = openConnection(file, {}, undefined);
  const statement = connection.prepare(text);
  const rows = statement.reader ? statement.pluck().all() : [statement.run()];
  connection.close();
  return rows;
}

function pagesOf(table: string, type = "leaf"): number[] {
  const numbers = sql(`SELECT pageno FROM dbstat WHERE name = '${table}' AND pagetype = '${type}'`);
  return numbers.map((number) => (Number(number) - 1) * LARGE_PAGE_BYTES);
}

/** Flips a bit in the last byte of a text in a table. */
function flip(table: string, text: string): void {
  const pages = pagesOf(table);
  const content = readFileSync(file);
  for (const start of pages) {
    const at = content.subarray(start, start + LARGE_PAGE_BYTES).lastIndexOf(text);
    if (at >= 0) content[start + at + text.length - 1] ^= 64;
  }
  writeFileSync(file, content);
}

function zero(table: string, sector: number): void {
  const start = pagesOf(table)[0] + sector * 4096;
  writeFileSync(file, readFileSync(file).fill(0, start, start + 4096));
}

const parts = (): string[] => store.damage().map(({ part }) => part);

function check(): string[] {
  for (let begins = true; store.checkStep(begins);) begins = false;
  return parts();
}

function headOf(path: string): unknown {
  try {
    const head = store.register(path)?.head;
    return head && (Buffer.compare(head, DAMAGED_HEAD) === 0 ? "damaged" : Buffer.from(head).toString());
  } catch (error) {
    return codeOf(error) ?? error;
  }
}

/** The different answers for the files that are not served intact. */
function failures(): unknown[] {
  return [...new Set(NUMBERS.filter((n) => headOf(`/f${n}`) !== `head of op-${n}`).map((n) => headOf(`/f${n}`)))];
}

test("a check finds nothing in a healthy store that changes between its steps", async () => {
  await fill();
  open();
  for (let step = 0; store.checkStep(step === 0); step += 1) {
    const path = `/f${1000 + step}`;
    await store.commit(
      writes({
        dropped: [`/f${1899 - step}`],
        accepts: [acceptOf(path, 6000 + step)],
        trims: [{ path, ballot: ballotOf(6000 + step), keep: [] }],
        contents: [{ path: "/young", operationId: "earlier", head: bytes(`head ${step}`), content: bytes("x") }],
        chunks: [{ chunk: `c${1000 + step}-1`, owner: "/owner", sizeBytes: 1, checksum: "sum" }],
      }),
    );
    expect([parts(), store.copyBytes()]).toEqual([[], 9001 + step]);
  }
  store.close();
  open();
  expect(check()).toEqual([]);
});

test("a flipped bit in a head is not served, and is known across a restart until the file is written again", async () => {
  await fill();
  flip("accepted", "head of op-1500");
  open();
  expect([headOf("/f1500"), store.register("/f1500")?.ballot]).toEqual(["damaged", ballotOf(1500)]);
  store.close();
  open();
  expect(store.damage()[0].heads).toEqual(["/f1500"]);
  expect([parts(), check()]).toEqual([["records"], ["records"]]);
  await store.commit(writes({ accepts: [acceptOf("/f1500", 1500)] }));
  expect([parts(), check(), failures()]).toEqual([[], [], []]);
});

test("a check rewrites the damaged head in the row of an older version, so the scrub does not name it again", async () => {
  await warmUpChecksums(1);
  file = join(temporary(), "node.db");
  open();
  const [older, newer] = [testVersion(1, bytes("old"), { by: "first writer" }), testVersion(2, bytes("new"))];
  const heads = [testHead(older), testHead(newer, [{ ...older, by: "second writer" }])];
  for (const [at, head] of heads.entries()) {
    const accept = acceptOf("/f", at + 1, { head: headCodec.encode(head), operationId: head.current.operation.random });
    await store.commit(writes({ accepts: [accept] }));
  }
  store.close();
  flip("accepted", "first writer");
  const olderHead = (): Uint8Array => store.rowsAfter(0, 1, 1)[0].head;
  open();
  expect(olderHead()).toBe(DAMAGED_HEAD);
  expect(check()).toEqual([]);
  store.close();
  open();
  expect(headCodec.decode(olderHead())).toMatchObject({ current: { version: 1, checksum: older.checksum }, history: [] });
});

test.each(["/f1500", "/young"])(
  "a flipped bit in the path of %s refuses only that file, until it reads right again",
  async (path) => {
    await fill();
    flip("accepted", path);
    open();
    expect([headOf(path), check(), headOf("/absent"), headOf("/f1501")]).toEqual([
      REFUSED,
      ["records"],
      undefined,
      "head of op-1501",
    ]);
    store.close();
    flip("accepted", path.slice(0, -1) + String.fromCharCode(path.charCodeAt(path.length - 1) ^ 64));
    open();
    expect([check(), headOf(path)]).toEqual([[], expect.stringContaining("head of")]);
  },
);

test.each<[string, () => unknown]>([
  ["a zeroed sector of paths", () => zero("paths", 3)],
  ["a flipped bit in paths", () => flip("paths", "/f1500")],
  ["a missing entry of paths", () => sql("DELETE FROM paths WHERE path = '/f1500'")],
  ["an entry that leads to another row", () => sql("UPDATE paths SET sequence = 7 WHERE path = '/f1500'")],
  ["a zeroed sector of checksums", () => zero("sums", 3)],
  ["a wrong count of files", () => sql("UPDATE meta SET value = 7 WHERE name = 'indexed-files'")],
  ["a wrong total of chunks", () => sql("UPDATE meta SET value = ' ~ 7 0 0' WHERE name = 'totals'")],
])("%s is repaired", async (_, harm) => {
  await fill();
  harm();
  open();
  expect([check(), failures(), store.usage().files, store.copyBytes()]).toEqual([[], [], 901, 9000]);
  store.close();
  inspectDatabase(file, true);
  expect(sql("SELECT count(*) FROM sums")).toEqual([901]);
});

test("a rebuild of paths keeps what is written meanwhile, and no file is absent until it has ended", async () => {
  await fill();
  open();
  store.reportDamage("paths", "a test says so");
  expect(headOf("/absent")).toBe(REFUSED);
  await expect(store.commit(writes({ dropped: ["/f1000"] }))).rejects.toThrow("may not know all records");
  let count = 0;
  for (; parts().length > 0; count += 1) {
    const contents = [{ path: "/young", operationId: `earlier-${count}`, head: bytes("h"), content: bytes("x") }];
    await store.commit(writes({ accepts: [acceptOf(`/f${1000 + count}`, 1000 + count)], contents }));
  }
  expect([failures(), headOf("/absent"), store.acceptedRow("/young")?.held?.length]).toEqual([[], undefined, count + 1]);
  store.close();
  expect(sql("SELECT path FROM paths WHERE sequence NOT IN (SELECT sequence FROM accepted)")).toEqual([]);
});

test("paths is not rebuilt while records are lost", async () => {
  await fill();
  zero("accepted", 2);
  zero("paths", 3);
  open();
  expect([check().sort(), failures()]).toEqual([["paths", "records"], [REFUSED]]);
});

test("a wrong entry of paths does not make a commit delete another version", async () => {
  await fill();
  sql("UPDATE paths SET random = 'op-7000' WHERE path = '/f1500'");
  open();
  await store.commit(writes({ accepts: [acceptOf("/f1500", 7000)] })).catch(ignoreFailure);
  expect([check(), store.content("/f1500", "op-1500")?.length]).toEqual([[], 16]);
});

test.each([0, 3])("zeroes in sector %d of the chunk index are reported", async (sector) => {
  await fill();
  zero("chunks", sector);
  open();
  expect([check(), failures()]).toEqual([["chunks"], []]);
});

test("rows without checksums get them in the background, and changes without them are no damage", async () => {
  {
    using _withoutSums = spyOn(SumTable.prototype, "save").mockReturnValue();
    await fill();
  }
  open();
  {
    let nowMs = performance.now();
    using _oneStepPerRound = spyOn(performance, "now").mockImplementation(() => {
      nowMs += 100;
      return nowMs;
    });
    store.maintain();
  }
  expect(store.hasWorkLeft).toBe(true);
  for (let round = 0; round < 4; round += 1) store.maintain();
  expect(store.hasWorkLeft).toBe(false);
  store.close();
  sql("UPDATE accepted SET head = x'41' WHERE path = '/f1001'");
  sql("DELETE FROM accepted WHERE path = '/f1002'");
  flip("accepted", "head of op-1800");
  open();
  expect(failures()).toEqual(["A", undefined, "damaged"]);
});

test.each(["accepted", "paths", "sums", "chunks"])(
  "after random damage of %s, each file is intact or is reported",
  async (table) => {
    await fill();
    const pages = [...pagesOf(table), ...pagesOf(table, "internal")];
    const intact = readFileSync(file);
    for (let seed = 0; seed < (LONG ? 64 : 4); seed += 1) {
      const draw = (name: string, count: number): number => xxHash32(`${name} ${seed}`) % count;
      const content = Buffer.from(intact);
      const page = pages[draw("page", pages.length)];
      const sector = page + 4096 * draw("sector", 4);
      if (seed % 2 === 0) content.fill(0, sector, sector + 4096);
      else content[page + draw("byte", seed % 4 === 1 ? 64 : LARGE_PAGE_BYTES)] ^= 1 << draw("bit", 8);
      writeFileSync(file, content);
      try {
        open();
      } catch (error) {
        // Without the end of its log, a DataNode cannot start.
        expect([seed, table, codeOf(error)]).toEqual([seed, "accepted", REFUSED]);
        continue;
      }
      const allowed: unknown[] = check().length > 0 ? [REFUSED, "damaged"] : [];
      expect([seed, failures().filter((one) => !allowed.includes(one))]).toEqual([seed, []]);
      await store.commit(writes({ accepts: [acceptOf("/new", 7000)] })).catch(ignoreFailure);
      store.maintain();
      store.close();
    }
  },
);

/** Applies writes, and leaves a closed database in which all rows are in `paths`. */
async function add(...commits: Partial<NodeWrites>[]): Promise<void> {
  store = SqliteNodeStore.open(file, "disk", { youngMax: 8 });
  for (const some of commits) await store.commit(writes(some));
  for (let round = 0; round < 4; round += 1) store.maintain();
  store.close();
}

/** Opens the store once for each flipped bit of some bytes. As in a large store, the start verifies no entry. */
function* withEachBitFlipped(table: string, text: string, offsets: readonly number[]): Generator<string> {
  using _ = spyOn(DatabaseCare.prototype, "openingStep").mockReturnValue(false);
  const intact = readFileSync(file);
  const starts = pagesOf(table).flatMap((page) => {
    const at = intact.subarray(page, page + LARGE_PAGE_BYTES).indexOf(text);
    return at < 0 ? [] : [page + at];
  });
  for (const offset of offsets) {
    for (let bit = 0; bit < 8; bit += LONG ? 1 : 7) {
      const content = Buffer.from(intact);
      for (const start of starts) content[start + offset] ^= 1 << bit;
      writeFileSync(file, content);
      open();
      yield `bit ${bit} at ${offset}`;
      store.close();
    }
  }
  writeFileSync(file, intact);
}

test.each(["op-6001", "op-6002"])("a flipped bit in the entry of %s does not bring an older version back", async (operation) => {
  await fill();
  await add(...[6000, 6001, 6002].map((counter) => ({ accepts: [acceptOf("/f1500.b", counter)] })));
  for (const where of withEachBitFlipped("paths", operation, [-1, -2, -3, -6])) {
    expect(headOf("/f1500.b"), where).toBeOneOf([REFUSED, "head of op-6002"]);
    expect([check(), headOf("/f1500.b")], where).toEqual([[], "head of op-6002"]);
  }
});

test("an older version is not served once the entry of the newest is known to be missing", async () => {
  await fill();
  await add({ accepts: [acceptOf("/f1500", 6001)] });
  sql("DELETE FROM paths WHERE random = 'op-6001'");
  open();
  for (let begins = true; parts().length === 0 && store.checkStep(begins);) begins = false;
  expect([headOf("/f1500"), headOf("/f1501")]).toEqual([REFUSED, "head of op-1501"]);
  expect([check(), headOf("/f1500")]).toEqual([[], "head of op-6001"]);
});

test("a flipped bit in paths hides no settings, and no file from a verified list", async () => {
  await fill();
  await add({ accepts: [acceptOf("bucket /photos", 6001), acceptOf("users", 6002)] });
  for (const where of withEachBitFlipped("paths", "bucket /photos", [0, 13]))
    expect(headOf("bucket /photos"), where).toBeOneOf([REFUSED, "head of op-6001"]);
  // If the entry is out of order, the start has rebuilt the index already.
  const lists = async (path, after, verifiesAll) => store.pathsAfter(after, 1000, verifiesAll).includes(path);
  for (const where of withEachBitFlipped("paths", "users", [0]))
    expect(await lists("users", "user", false).catch(codeOf), where).toBeOneOf([true, REFUSED]);
  for (const where of withEachBitFlipped("paths", "/f1509", [5]))
    expect(await lists("/f1509", "", true).catch(codeOf), where).toBeOneOf([true, REFUSED]);
});

test("a flipped bit in the chunk ID of a copy is noticed before the original goes", async () => {
  await fill();
  const [original, copy] = ["/a", "/copy"].map((owner) => ({ chunk: "0123abcd-0", owner, sizeBytes: 1, checksum: "one" }));
  const sameBytes = [original, copy].flatMap((row) => [0, 1, 2].map((index) => ({ ...row, chunk: `ffff0000-${index}` })));
  await add({ chunks: [original, copy, ...sameBytes] });
  open();
  expect([original, copy, ...sameBytes].filter((row) => store.mayHideOwner(row))).toEqual([]);
  store.close();
  for (const where of withEachBitFlipped("chunks", "0123abcd-0/copy", [0, 7, 9]))
    expect(store.mayHideOwner(original), where).toBe(true);
});

const ERASURE = { partition: 3, floor: ballotOf(0x414243), forgotten: 7 };

test.each([
  ["meta", "ceilingAB"],
  ["meta", "cluster-id"],
  ["erasures", "ABC"],
])("a flipped bit in %s (%s) is not used", async (table, text) => {
  await fill();
  await add({ map: { ...NODE_MAP, clusterId: "cluster-id" }, erasures: [ERASURE] });
  sql("UPDATE meta SET value = 0x4142 WHERE name = 'ceiling'");
  await add();
  flip(table, text);
  expect(open).toThrow("does not match its checksum");
});

test("changes of meta and erasures without new checksums are no damage, and neither is a flipped checksum", async () => {
  await fill();
  await add({ map: NODE_MAP, erasures: [ERASURE] });
  sql("INSERT OR REPLACE INTO meta VALUES ('ceiling', 9999)");
  sql("INSERT OR REPLACE INTO erasures VALUES (3, 1, 1, 1, 8)");
  flip("meta", String(sql("SELECT value FROM meta WHERE name = 'sum-map'")));
  open();
  expect([check(), store.diskState.ceiling]).toEqual([[], 9999]);
});

test("a flipped bit in the end of the indexed rows or in the chosen marks is repaired", async () => {
  await fill();
  sql("UPDATE meta SET value = 0x320 WHERE name = 'indexed'");
  open();
  await store.commit(writes({}));
  store.close();
  const content = readFileSync(file);
  content[content.indexOf("indexed\x03\x20") + 7] ^= 4;
  content[content.indexOf(" 899 900 901") + 11] ^= 1;
  writeFileSync(file, content);
  open();
  expect(headOf("/young")).toBeOneOf([REFUSED, "head of op-5000"]);
  expect([check(), store.register("/young")?.chosen]).toEqual([[], false]);
});

test("an erasure with a wrong path does not announce the end of a file that exists", async () => {
  await fill();
  await add({ erased: [acceptOf("/f1501", 1501)] });
  sql("UPDATE erased SET path = '/f1500'");
  open();
  expect(store.changesAfter(901, 9).changes).toEqual([]);
});

test.each(["a record", "the pointer map"])(
  "a check finds a sector of %s that has gone bad since SQLite cached it",
  async (what) => {
    await fill();
    const start = what === "a record" ? pagesOf("accepted")[1] : LARGE_PAGE_BYTES;
    open();
    expect(check()).toEqual([]);
    // Another process writes, because closing the file here would release SQLite's locks.
    await Bun.$`dd if=/dev/zero of=${file} bs=4096 seek=${start / 4096} count=1 conv=notrunc`.quiet();
    expect(check()).toContain(what === "a record" ? "records" : "tables");
  },
);

test.each([
  [0, []],
  [32, ["tables"]],
])("a check of a large database, in whose count of free pages the bits %d are flipped, finds %j", async (bits, found) => {
  await fill();
  sql("CREATE TABLE dropped AS SELECT zeroblob(60000)");
  sql("DROP TABLE dropped");
  const content = readFileSync(file);
  content[(content.readUInt32BE(32) - 1) * LARGE_PAGE_BYTES + 7] ^= bits;
  writeFileSync(file, content);
  // SQLite ignores the added tail.
  truncateSync(file, QUICK_CHECK_BYTES_MAX + LARGE_PAGE_BYTES);
  open();
  expect([check(), check()]).toEqual([found, found]);
});

test.if(LONG && canLosePower)("a check meets a read error that the system's cache has hidden", async () => {
  await fill();
  const offset = pagesOf("accepted")[1];
  await using disks = new PowerDisks();
  const healthy = file;
  file = join(disks.add("failing"), "node.db");
  writeFileSync(file, readFileSync(healthy));
  open();
  expect(check()).toEqual([]);
  disks.spoilSector(/node\.db$/, offset);
  expect(check()).toContain("records");
  store.close();
});

test.if(existsSync("/proc/self/io"))("no step of a check reads much of the database from the disk", async () => {
  file = join(temporary(), "node.db");
  open();
  const content = Buffer.alloc(60_000, 1);
  await store.commit(writes({ accepts: NUMBERS.map((number) => acceptOf(`/f${number}`, number, { content })) }));
  store.close();
  open();
  const readBytes = (): number => Number(/read_bytes: (\d+)/.exec(readFileSync("/proc/self/io", "utf8"))[1]);
  const steps = [];
  for (let hasMore = true; hasMore;) {
    const before = readBytes();
    hasMore = store.checkStep(steps.length === 0);
    steps.push(readBytes() - before);
  }
  expect(parts()).toEqual([]);
  expect(Math.max(...steps)).toBeLessThan((NUMBERS.length * content.length) / 2);
});
