/** Flips bits and zeroes sectors in node.db. The store must not serve the damage, and must report it until it is repaired. */
import { afterEach, expect, spyOn, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { SumTable } from "../../../src/adapters/storage/datanode/sum-table.ts";
import { openConnection } from "../../../src/adapters/storage/sqlite/driver.ts";
import { inspectDatabase, LARGE_PAGE_BYTES } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { codeOf, ignoreFailure } from "../../../src/core/base/errors.ts";
import { xxHash32 } from "../../../src/core/base/xxhash.ts";
import { DAMAGED_HEAD } from "../../../src/core/datanode-ports.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, ballotOf, bytes, writes } from "../conformance/node-writes.ts";

const REFUSED = "DATA_DIR_UNUSABLE";
const NUMBERS = Array.from({ length: 900 }, (_, at) => 1000 + at);
const temporary = temporaryDirs();
let file: string;
let store: SqliteNodeStore;
afterEach(() => store.close());

function open(): void {
  store = SqliteNodeStore.open(file, "disk", { youngMax: 4096 });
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
  for (let begins = true; store.checkStep(begins); ) begins = false;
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
  expect([parts(), check()]).toEqual([["records"], ["records"]]);
  await store.commit(writes({ accepts: [acceptOf("/f1500", 1500)] }));
  expect([parts(), check(), failures()]).toEqual([[], [], []]);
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
  expect([failures(), headOf("/absent"), store.rowsOf("/young").length]).toEqual([[], undefined, count + 1]);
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

test("rows of an earlier release get checksums in the background, and its changes are no damage", async () => {
  {
    using _earlierRelease = spyOn(SumTable.prototype, "save").mockReturnValue();
    await fill();
  }
  open();
  for (let round = 0; round < 5; round += 1) store.maintain();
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
