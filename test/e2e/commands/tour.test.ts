/** What a user does on the first day, with the compiled executable on real processes. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { chmodSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { treeOf } from "../../../src/tools/file-trees.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, fails, makeTree, putText, scratch, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

let cluster: LocalCluster;
/** The files that were uploaded to /tree. */
let tree: Awaited<ReturnType<typeof treeOf>>;
beforeAll(async () => {
  cluster = await startCluster();
  using dir = scratch();
  const local = join(dir.path, "in");
  makeTree(local, LONG ? 120 : 24);
  tree = await treeOf(local);
  await cluster.ok(["put", "-r", local, "/tree"]);
  await putText(cluster, "/range.txt", "0123456789");
});
afterAll(() => cluster?.stop());

interface Row {
  readonly path: string;
  readonly type?: string;
  readonly version: number;
  readonly sizeBytes: number;
  readonly checksum: string;
  readonly guarantee: string;
  readonly acks: number;
}

describe("one file", () => {
  test("of any size goes in and comes back with the checksum that put, get and stat agree on", async () => {
    using dir = scratch();
    for (const sizeBytes of LONG ? [0, 65_536, 65_537, 9 * 2 ** 20] : [0, 9 * 2 ** 20]) {
      const bytes = bytesOf(sizeBytes, sizeBytes + 1);
      const [local, path, back] = [join(dir.path, `in-${sizeBytes}`), `/sizes/${sizeBytes}`, join(dir.path, `out-${sizeBytes}`)];
      writeFileSync(local, bytes);
      const [put] = await cluster.rows<Row>(["put", local, path]);
      const [got] = await cluster.rows<Row>(["get", path, back]);
      const [stat] = await cluster.rows<Row>(["stat", path]);
      expect(readFileSync(back).equals(bytes)).toBe(true);
      expect([put?.checksum, got?.checksum, stat?.checksum]).toEqual(Array(3).fill(checksumOf(bytes)));
      expect(put).toMatchObject({ path, version: 1, sizeBytes, guarantee: "linearizable" });
      expect(put?.acks).toBeGreaterThanOrEqual(2);
    }
  });

  test("keeps its modification time and permission bits", async () => {
    using dir = scratch();
    const [local, back] = [join(dir.path, "script.sh"), join(dir.path, "back.sh")];
    writeFileSync(local, "#!/bin/sh\n");
    chmodSync(local, 0o750);
    utimesSync(local, 1_600_000_000, 1_600_000_000);
    await cluster.ok(["put", local, "/meta/script.sh"]);
    await cluster.ok(["get", "/meta/script.sh", back]);
    expect(statSync(back).mode & 0o777).toBe(0o750);
    expect(Math.round(statSync(back).mtimeMs)).toBe(1_600_000_000_000);
  });

  test("keeps its versions, which can be read, listed and restored", async () => {
    for (const text of ["one", "two", "three"]) await putText(cluster, "/v/notes.txt", text);
    expect(await textOf(cluster, "/v/notes.txt")).toBe("three");
    expect(await textOf(cluster, "/v/notes.txt@1")).toBe("one");
    expect((await cluster.rows<Row>(["versions", "/v/notes.txt"])).map(({ version }) => version).toSorted()).toEqual([1, 2, 3]);
    const [restored] = await cluster.rows<Row>(["restore", "/v/notes.txt@2"]);
    expect(restored).toMatchObject({ path: "/v/notes.txt", version: 4, sizeBytes: 3, deleted: false });
    expect(await textOf(cluster, "/v/notes.txt")).toBe("two");
    const [stat] = await cluster.rows<Row>(["stat", "/v/notes.txt"]);
    expect(stat?.version).toBe(4);
  });

  test("can be asked for in parts", async () => {
    const { stdout } = await cluster.ok(["get", "/range.txt", "-", "--range", "2-4"]);
    expect(stdout.toString()).toBe("234");
  });

  test.if(LONG)("changes on conditions only when they hold", async () => {
    await putText(cluster, "/cond", "a");
    await fails(cluster, Exit.PRECONDITION, ["put", "-", "/cond", "--if-absent"], { stdin: "x" });
    await fails(cluster, Exit.PRECONDITION, ["put", "-", "/cond", "--if-version", "7"], { stdin: "x" });
    await cluster.ok(["put", "-", "/cond", "--if-version", "1"], { stdin: "b" });
    expect(await textOf(cluster, "/cond")).toBe("b");
  });

  test.if(LONG)("is gone after rm, is in the trash, and comes back by restore", async () => {
    await putText(cluster, "/bin/file", "precious");
    await cluster.ok(["rm", "/bin/file"]);
    await fails(cluster, Exit.NOT_FOUND, ["cat", "/bin/file"]);
    await fails(cluster, Exit.NOT_FOUND, ["rm", "/bin/file"]);
    expect((await cluster.rows<Row>(["trash", "/bin"])).map(({ path }) => path)).toEqual(["/bin/file"]);
    await cluster.ok(["restore", "/bin/file@1"]);
    expect(await textOf(cluster, "/bin/file")).toBe("precious");
    expect(await cluster.rows<Row>(["trash", "/bin"])).toEqual([]);
  });

  test("is copied and moved, whatever its size", async () => {
    const bytes = bytesOf(5 * 2 ** 20, 77);
    await cluster.ok(["put", "-", "/mv/a"], { stdin: bytes });
    await cluster.ok(["cp", "/mv/a", "/mv/b"]);
    await cluster.ok(["mv", "/mv/a", "/mv/c"]);
    await fails(cluster, Exit.NOT_FOUND, ["stat", "/mv/a"]);
    for (const path of ["/mv/b", "/mv/c"]) expect((await cluster.ok(["cat", path])).stdout.equals(bytes)).toBe(true);
    // The copies do not share chunks.
    await cluster.ok(["rm", "/mv/b"]);
    expect((await cluster.ok(["cat", "/mv/c"])).stdout.equals(bytes)).toBe(true);
  });

  test("labels its result when a weaker guarantee was requested", async () => {
    const [early] = await cluster.rows<Row>(["put", "-", "/weak", "--ack", "1"], { stdin: "x" });
    expect(early?.guarantee).toBe("early-ack");
    using dir = scratch();
    const [eventual] = await cluster.rows<Row>(["get", "/range.txt", join(dir.path, "x"), "--consistency", "eventual"]);
    expect(eventual?.guarantee).toBe("eventual");
  });
});

describe("trees and listings", () => {
  test("a tree comes back identical, whatever its names", async () => {
    using dir = scratch();
    await cluster.ok(["get", "-r", "/tree", join(dir.path, "out")]);
    expect(await treeOf(join(dir.path, "out"))).toEqual(tree);
    const listed = (await cluster.rows<Row>(["ls", "-r", "/tree"])).filter(({ type }) => type === "file").map(({ path }) => path);
    expect(listed.toSorted()).toEqual(
      Object.keys(tree)
        .map((path) => `/tree/${path}`)
        .toSorted(),
    );
    expect(listed).toEqual(listed.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b))));
  });

  test.if(LONG)("every put that returned is in the next listing", async () => {
    for (let index = 0; index < 3; index++) {
      await putText(cluster, `/fresh/${index}`, "x");
      expect((await cluster.rows<Row>(["ls", "/fresh"])).length).toBe(index + 1);
    }
  });

  test("pages of a listing fit together", async () => {
    const all = (await cluster.rows<Row>(["ls", "-r", "/tree"])).map(({ path }) => path);
    const paged: string[] = [];
    for (;;) {
      const after = paged.at(-1);
      const page = await cluster.rows<Row>([
        "ls",
        "-r",
        "/tree",
        "--limit",
        LONG ? "50" : "25",
        ...(after === undefined ? [] : ["--after", after]),
      ]);
      if (page.length === 0) break;
      paged.push(...page.map(({ path }) => path));
    }
    expect(paged).toEqual(all);
  });

  test("du adds up", async () => {
    await cluster.ok(["put", "-", "/du/a"], { stdin: Buffer.alloc(1000) });
    await cluster.ok(["put", "-", "/du/b/c"], { stdin: Buffer.alloc(500) });
    const [row] = await cluster.rows<{ files: number; sizeBytes: number; storedBytes: number }>(["du", "/du"]);
    expect(row).toMatchObject({ files: 2, sizeBytes: 1500 });
    expect(row?.storedBytes).toBeGreaterThanOrEqual(3000);
  });
});

describe("questions about the cluster", () => {
  test("status, nodes, stat and explain show where things are", async () => {
    await putText(cluster, "/where", "x");
    const status = await cluster.status();
    expect(status).toMatchObject({ state: "ok", quorum: { n: 3, w: 2, r: 2 }, alarms: [] });
    expect((await cluster.rows<{ id: string; state: string }>(["nodes"])).map(({ state }) => state)).toEqual(["up", "up", "up"]);
    const [stat] = await cluster.rows<{ replicas: { node: string; state: string }[] }>(["stat", "/where"]);
    expect(stat?.replicas.map(({ node }) => node).toSorted()).toEqual(["dn-1", "dn-2", "dn-3"]);
    for (const verb of ["get", "put"]) expect((await cluster.ok(["explain", verb, "/where"])).stdout.toString()).toContain("dn-");
    for (const text of ["status", "nodes"]) expect((await cluster.ok([text])).stdout.toString()).toContain("dn-1");
  });

  test("stat says whether a file is safe", async () => {
    await putText(cluster, "/safe", "x");
    const says = async (words: string) => (await cluster.ok(["stat", "/safe"])).stdout.includes(words);
    await until(() => says("Safe: all 3 copies are current"), "the third copy");
  });

  test("explain get reads the version that it is given, and says what to do with a directory", async () => {
    for (const text of ["1", "2"]) await putText(cluster, "/why/slow", text);
    const [explained] = await cluster.rows<{ read: { version: number } }>(["explain", "get", "/why/slow@1"]);
    expect(explained?.read.version).toBe(1);
    await fails(cluster, Exit.NOT_FOUND, ["explain", "get", "/why/slow@9"]);
    expect((await fails(cluster, Exit.USAGE, ["explain", "get", "/why"])).stderr).toContain("`qdfs ls /why` shows what is in it");
  });

  test.if(LONG)("with three copies on three nodes each node holds every file", async () => {
    const all = (await cluster.rows<Row>(["ls", "-r", "/tree"])).length;
    for (const node of ["dn-1", "dn-2", "dn-3"])
      expect((await cluster.rows<Row>(["ls", "-r", "/tree", "--node", node])).length).toBe(all);
  });
});

test("a file or a version that is missing is refused, and with --json the last line of stderr is the error", async () => {
  await fails(cluster, Exit.NOT_FOUND, ["cat", "/range.txt@99"]);
  const { stderr } = await fails(cluster, Exit.NOT_FOUND, ["cat", "/nope", "--json"]);
  expect(JSON.parse(stderr.trim().split("\n").at(-1) ?? "")).toMatchObject({ error: { code: "NOT_FOUND", retry: "never" } });
});
