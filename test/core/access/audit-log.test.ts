/** What an audit log notes, and what happens to it when the server or its disk fails. */
import { describe, expect, test } from "bun:test";
import { appendFileSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { DiskAuditFiles } from "../../../src/adapters/storage/files/audit-files.ts";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { Anchors, ChainCheck } from "../../../src/core/access/audit-chain.ts";
import { entriesIn, isAbout, isBy } from "../../../src/core/access/audit-entry.ts";
import { AuditLog } from "../../../src/core/access/audit-log.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { authorFor } from "../../../src/core/cluster/user-authors.ts";
import type { Caller } from "../../../src/core/ports.ts";
import { until } from "../../support/patience.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const ADMIN: Caller = { address: "10.0.0.1", node: 0, grant: { name: "root", role: "admin", prefixes: ["/"] } };
const ANNA: Caller = { address: "10.0.0.5", node: 0, grant: { name: "anna", role: "writer", prefixes: ["/"] } };

interface Opening {
  readonly reads?: boolean;
  readonly sizeBytesMax?: number;
  readonly key?: SealingKey;
}

function open(dir = newDir(), { reads = false, sizeBytesMax = 2 ** 30, key }: Opening = {}) {
  const runtime = new FakeRuntime();
  const files = DiskAuditFiles.open(dir, sizeBytesMax, key);
  return { dir, runtime, files, log: new AuditLog({ runtime, files, server: "dn-1", reads }) };
}

/** All lines that an admin gets, and what is wrong with them. */
async function read(log: AuditLog) {
  const anchors = new Anchors();
  let text = "";
  for (let from: string | undefined = ""; from !== undefined;) {
    const { lines, next, written } = await log.page({ from, sinceMs: 0 }, ADMIN);
    text += Buffer.from(lines).toString();
    if (written) anchors.add("dn-1", written);
    from = next || undefined;
  }
  const check = new ChainCheck(anchors.of("dn-1"));
  for (const line of text.split("\n").slice(0, -1)) check.take(line);
  const entries = text.split("\n").flatMap((line) => entriesIn(line, "dn-1"));
  return { entries: entries.map(({ who, what, path, outcome, times }) => [who, what, path, outcome, times]), ...check.report() };
}

const START = ["dn-1", "start", undefined, "done", 1];
const put = (path: string) => ({ what: "put", path, outcome: "done" });

const GATEWAY: Caller = { address: "10.0.0.2", node: 0, grant: { name: "gw", role: "gateway", prefixes: ["/"] } };

function refusal(who: string, path: string) {
  const empty = { accessKey: "", parentKey: "", source: "", reason: "", requestId: "" };
  return { ...empty, timeMs: 1, who, from: "10.9.9.9", what: "s3:GetObject", path, outcome: "ACCESS_DENIED" };
}

describe("an audit log", () => {
  test("stops growing under strangers' requests, counts them, and still records those of users", async () => {
    const { log, runtime, files } = open(newDir(), { sizeBytesMax: 2 ** 17, reads: true });
    log.note(ANNA, put("/old"));
    const sizes = [];
    for (let second = 0; second < 100; second++) {
      const path = `/${second}`.padEnd(1_000, "x");
      log.noteRequests(GATEWAY, { requests: [refusal("", path)], dropped: 1 });
      log.note(GATEWAY, { what: "look up", path, outcome: "done", isRead: true });
      log.note({ address: "10.9.9.9", node: 0 }, { what: "enter", outcome: "ACCESS_DENIED" });
      await runtime.advance(1_000);
      sizes.push(files.usedPart);
    }
    expect(sizes.at(-1)).toBe(sizes[10]);
    log.noteRequests(GATEWAY, { requests: [refusal("user:bob", "/b")], dropped: 0 });
    const { entries, flaws } = await read(log);
    expect(entries).toContainEqual(["anna", "put", "/old", "done", 1]);
    expect(entries).toContainEqual(["user:bob", "s3:GetObject", "/b", "ACCESS_DENIED", 1]);
    expect(entries.filter(([who]) => who === "" || who === "gw").reduce((sum, entry) => sum + Number(entry[4]), 0)).toBe(400);
    expect(flaws).toEqual([]);
  });

  test.each(["s3-of-up", "chart-s3-0123456789ab"])("finds the root key %s under its earlier name, too", (root) => {
    const who = authorFor({ name: "s3-users", policies: true }, root);
    expect(who).toBe(root);
    expect(isBy({ who, path: "users" }, "user:s3-root")).toBe(true);
    expect(isBy({ who: "user:s3-root", path: "users" }, root)).toBe(true);
    expect(isBy({ who, path: "/a" }, "user:s3-root")).toBe(false);
  });

  test("finds a user by its name or its access key", () => {
    const [entry] = entriesIn(JSON.stringify({ ...refusal("user:anna", "/a"), time: "", accessKey: "laptop" }), "dn-1");
    expect(["anna", "user:anna", "laptop", "ann"].map((name) => isBy(entry, name))).toEqual([true, true, true, false]);
  });

  test("has a line for each change as soon as the caller has the answer, and survives the process", async () => {
    const { dir, runtime, log } = open();
    log.note(ANNA, put("/a"));
    log.note(ANNA, put("/a"));
    runtime.settle();
    const { log: next } = open(dir); // the first one was killed before it sealed anything
    const { entries, flaws } = await read(next);
    expect(entries).toEqual([START, ["anna", "put", "/a", "done", 1], ["anna", "put", "/a", "done", 1], START]);
    expect(flaws).toEqual([]);
  });

  test("counts what was refused, and lists only so much of it, so that nobody fills the disk", async () => {
    const { log } = open();
    for (let turn = 0; turn < 3; turn++) log.note(ANNA, { what: "read", path: "/x", outcome: "ACCESS_DENIED", isRead: true });
    for (let file = 0; file < 1000; file++) log.note(ANNA, { what: "put", path: `/${file}`, outcome: "ACCESS_DENIED" });
    const { entries } = await read(log);
    expect(entries).toHaveLength(1 + 20 + 1);
    expect(entries[1]).toEqual(["anna", "read", "/x", "ACCESS_DENIED", 3]);
    expect(entries.at(-1)).toEqual(["", "other requests", undefined, "not done", 1000 - 19]);
  });

  test("cuts names that no file can have, so that nobody drives out older lines with them", async () => {
    const { dir, log } = open(undefined, { reads: true });
    const long = "/x".repeat(1_000_000);
    const deeds = [
      { what: "copy", path: long, source: long, outcome: "ACCESS_DENIED" },
      { what: "list", path: long, outcome: "done", isRead: true },
    ];
    for (const event of deeds) log.note(ANNA, event);
    log.anchor("dn-2", { batch: 1, hash: long });
    await read(log);
    const sizes = readdirSync(join(dir, "audit")).map((name) => statSync(join(dir, "audit", name)).size);
    expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(10_000);
  });

  test("notes reads only if that is wanted", async () => {
    const event = { what: "read", path: "/a", outcome: "done", isRead: true };
    for (const reads of [false, true]) {
      const { log } = open(undefined, { reads });
      log.note(ANNA, event);
      log.note(ANNA, event);
      const { entries } = await read(log);
      expect(entries.filter(([who]) => who === "anna")).toEqual(reads ? [["anna", "read", "/a", "done", 2]] : []);
    }
  });

  test("has few lines for many reads, but an entry for each file and reader, and limits their number", async () => {
    const { dir, log } = open(undefined, { reads: true });
    const read_ = (who: Caller, file: number) => log.note(who, { what: "read", path: `/${file}`, outcome: "done", isRead: true });
    for (let turn = 0; turn < 2; turn++)
      for (let file = 0; file < 150; file++) for (const who of [ANNA, ADMIN]) if (file < 2 || who === ANNA) read_(who, file);
    const { entries, lines, flaws } = await read(log);
    expect(flaws).toEqual([]);
    expect(lines).toBe(1 + 2 + 1 + 1); // the start, Anna's files in two lines, those of the admin, who also reads the log
    expect(entries.filter(([who]) => who === "anna")).toHaveLength(150);
    expect(entries).toContainEqual(["anna", "read", "/149", "done", 2]);
    expect(entries.filter(([who, what]) => who === "root" && what === "read")).toEqual(
      ["/0", "/1"].map((path) => ["root", "read", path, "done", 2]),
    );
    for (let file = 0; file < 10_005; file++) read_(ANNA, file);
    expect((await read(log)).entries).toContainEqual(["", "other reads", undefined, "done", 5 + 1]);
    expect(readdirSync(join(dir, "audit"))).toHaveLength(1);
  });

  test("goes on behind a line that a power loss has torn", async () => {
    const { dir, log } = open();
    log.note(ANNA, put("/a"));
    await log.close();
    const [file = ""] = readdirSync(join(dir, "audit"));
    appendFileSync(join(dir, "audit", file), '{"time":"2026');
    const { entries, flaws } = await read(open(dir).log);
    expect(entries).toEqual([START, ["anna", "put", "/a", "done", 1], START]);
    expect(flaws).toEqual([]);
  });

  test("raises an alarm while it cannot be written, and later says how many lines are missing", async () => {
    const { runtime, files, log } = open();
    runtime.advance(2_000);
    const append = files.append.bind(files);
    files.append = () => {
      throw new QdfsError("STORAGE_FULL", "no space left on device");
    };
    for (const path of ["/a", "/b", "/c"]) log.note(ANNA, put(path));
    runtime.advance(5_000);
    expect(log.trouble).toBe("the audit log cannot be written, so lines are missing: no space left on device");
    files.append = append;
    runtime.advance(2_000);
    const { entries, flaws } = await read(log);
    expect(entries).toEqual([START, ["dn-1", "lose lines", undefined, "done", 3]]);
    expect(flaws).toEqual([]);
    await until(() => log.trouble === "");
  });

  test("removes its oldest part when it is too large, and is still sound", async () => {
    const { dir, runtime, log } = open(undefined, { sizeBytesMax: 50_000 });
    for (let batch = 1; batch <= 20; batch++) {
      for (let file = 0; file < 50; file++) log.note(ANNA, put(`/${batch}/${file}`));
      runtime.advance(1_000);
      await until(() => log.sealed.batch === batch);
    }
    const { lines, flaws } = await read(log);
    expect(lines).toBeWithin(300, 600);
    expect(flaws).toEqual([]);
    const files = readdirSync(join(dir, "audit")).sort();
    rmSync(join(dir, "audit", files[0] ?? ""));
    expect((await read(log)).flaws).toEqual([expect.stringMatching(/^\d+ batches are missing before /)]);
  });

  test("shows that its file was edited, deleted or cut off while the server runs, and goes on in a new one", async () => {
    const changes: readonly (readonly [string, (file: string, text: string) => void])[] = [
      ["lines were changed", (file, text) => writeFileSync(file, text.replace("anna", "mary"))],
      ["the end is missing", (file, text) => writeFileSync(file, text.slice(0, text.indexOf("anna")))],
      ["the end is missing", (file) => rmSync(file)],
    ];
    for (const [problem, change] of changes) {
      const { dir, runtime, log } = open();
      log.note(ANNA, put("/a"));
      runtime.advance(2_000);
      const file = join(dir, "audit", "000000000001.ndjson");
      change(file, readFileSync(file, "utf8"));
      expect((await read(log)).flaws.join()).toContain(problem);
      log.note(ANNA, put("/b"));
      runtime.advance(2_000);
      log.note(ANNA, put("/c"));
      const { entries, flaws } = await read(log);
      expect(flaws).not.toEqual([]);
      expect(entries).toContainEqual(["anna", "put", "/c", "done", 1]);
    }
  });

  test("is encrypted if its directory is, and a restart, a torn line and a changed one are as in any other", async () => {
    const key = new SealingKey(Buffer.alloc(KEY_BYTES, 1));
    const [dir, long] = [newDir(), "x".repeat(1_000)];
    const { runtime, log } = open(dir, { key });
    for (let file = 0; file < 3_000; file++) log.note(ANNA, put(`/${long}/${file}`)); // more than a page
    runtime.advance(2_000);
    log.note(ANNA, put("/b"));
    await log.close();
    const file = join(dir, "audit", "000000000001.ndjson");
    expect(readFileSync(file, "latin1")).toMatch(/^[\w+/=\n]+$/);
    appendFileSync(file, readFileSync(file, "latin1").slice(0, 100));
    const { log: next } = open(dir, { key });
    next.note(ANNA, put("/c"));
    const { entries, flaws } = await read(next);
    expect(flaws).toEqual([]);
    expect(entries.filter(([who]) => who === "anna")).toHaveLength(3_002);
    expect(entries.slice(-2)).toEqual([START, ["anna", "put", "/c", "done", 1]]);
    const text = readFileSync(file, "latin1");
    writeFileSync(
      file,
      text.replace(/.(?=\n)/, (last) => (last === "A" ? "B" : "A")),
    );
    expect((await read(next)).flaws.join()).toContain("lines were changed");
  });
});

test("entries about a directory include who has made it a public bucket", () => {
  const entry = { time: "", server: "dn-1", who: "anna", from: "", what: "put", outcome: "done", times: 1 };
  const about = ["/photos", "/photos/", "/photos/a", "bucket /photos", "multipart /photos/a 0123456789abcdef"];
  const all = [...about, "/photos2", "bucket /photos2", "webhook photos"];
  expect(all.filter((path) => isAbout({ ...entry, path }, "/photos"))).toEqual(about);
  expect(isAbout({ ...entry, path: "/other", source: "/photos/a" }, "/photos")).toBe(true);
  expect(isAbout({ ...entry, path: "bucket /photos" }, "/")).toBe(true);
});
