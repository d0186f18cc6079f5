/** `--quorum K` of single commands, and `cp` from and to the local disk. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { consistencyFor } from "../../../src/cli/flags/request-quorum.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { diskColumns, nodeColumns } from "../../../src/core/views/cluster.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { fails, scratch, startCluster } from "../../support/harness.ts";
import { withCommandsInProcess } from "../commands-in-process.ts";

let cluster: LocalCluster;
const top = scratch();
const local = top.path;
beforeAll(async () => {
  cluster = withCommandsInProcess(await startCluster({ nodes: 2, quorum: "n=2,w=2,r=2" }));
  mkdirSync(`${local}/tree`);
  writeFileSync(`${local}/tree/a`, "content");
  await qdfs("put -r LOCAL/tree /stored");
});
afterAll(async () => {
  await cluster?.stop();
  top[Symbol.dispose]();
});

const wordsOf = (line: string): string[] => line.split(" ").map((word) => word.replace("LOCAL", local));

/** Resolves with stdout and stderr. A server's variable is set, and must have no effect. */
async function qdfs(line: string): Promise<string> {
  const { exit, stdout, stderr } = await cluster.run(wordsOf(line), { env: { QDFS_QUORUM: "1" } });
  expect(exit, stderr).toBe(Exit.DONE);
  return `${stdout}${stderr}`;
}

test.each([
  ["put LOCAL/tree/a /q1 --quorum 1", "early-ack, 1 replica"],
  ["put LOCAL/tree/a /q2", "linearizable, 2 replicas"],
  ["put -r LOCAL/tree /q3 --quorum 2", "linearizable"],
  ["get /stored/a LOCAL/q1 --quorum 1", "eventual"],
  ["get /stored/a LOCAL/q2", "linearizable"],
  ["get -r /stored LOCAL/q3 --quorum 1", "eventual"],
  ["get /stored/a - --quorum 2", "linearizable"],
  ["cat /stored/a --quorum 1 --grpc", "eventual"],
  ["cat /stored/a --quorum 2", "linearizable"],
  ["bench --quorum 1 --mix balanced --count 20 --files 2 --clients 2 --procs 2", "puts are early-ack, gets are eventual"],
])("`%s` shows its guarantee", async (line, guarantee) => {
  expect(await qdfs(line)).toContain(guarantee);
});

test("a read from one replica is strong if R is 1, and no read lies between 1 and R", () => {
  expect(consistencyFor(1, { n: 3, w: 3, r: 1 })).toBe("strong");
  expect(() => consistencyFor(2, { n: 5, w: 3, r: 3 })).toThrow("can miss the latest version");
});

test.each([
  ["cat /stored/a --quorum 3", "more would add nothing"],
  ["cat /stored/a --quorum 1 --consistency strong", "contradicts"],
  ["put LOCAL/tree/a /refused --quorum 1 --ack 2", "contradicts"],
  ["put LOCAL/tree/a /refused --quorum 3", "a put cannot wait for 3 replicas"],
  ["cp --dry-run LOCAL/tree/a qdfs:/refused", "nothing was copied"],
  ["cp --dry-run qdfs:/stored/a LOCAL/refused", "nothing was copied"],
  ["cp --at 1h LOCAL/tree/a qdfs:/refused", "--at"],
  ["cp qdfs:/stored LOCAL/refused", "-r"],
  ["cp -T qdfs:/stored/a LOCAL/tree", "is a directory"],
])("`%s` is refused", async (line, reason) => {
  expect((await fails(cluster, Exit.USAGE, wordsOf(line))).stderr).toContain(reason);
  expect(existsSync(`${local}/refused`)).toBe(false);
  expect(await qdfs("ls /")).not.toContain("refused");
});

test("cp uploads by its own rules for directories", async () => {
  for (const [line, path] of [
    ["LOCAL/tree/a qdfs:/file", "/file"],
    ["-r LOCAL/tree qdfs:/up", "/up/a"],
    ["-r LOCAL/tree qdfs:/up", "/up/tree/a"],
    ["-r LOCAL/tree/ qdfs:/", "/tree/a"],
    ["-rT LOCAL/tree qdfs:/exact/", "/exact/a"],
    ["-r LOCAL/tree/. qdfs:/contents/", "/contents/a"],
  ]) {
    await qdfs(`cp ${line}`);
    expect(await qdfs(`cat ${path}`)).toBe("content");
  }
});

test("cp downloads by its own rules for directories, and replaces a named file", async () => {
  writeFileSync(`${local}/old`, "old");
  for (const [line, path] of [
    ["qdfs:/stored/a@1 LOCAL/old", "old"],
    ["qdfs:/stored/* LOCAL", "a"],
    ["-r qdfs:/stored/a LOCAL/renamed", "renamed"],
    ["-r qdfs:/stored LOCAL/down", "down/a"],
    ["-r qdfs:/stored LOCAL/down", "down/stored/a"],
    ["-rT qdfs:/stored LOCAL/exact/", "exact/a"],
    ["-r qdfs:/stored LOCAL/new/folder", "new/folder/a"],
  ]) {
    await qdfs(`cp ${line}`);
    expect(readFileSync(`${local}/${path}`, "utf8")).toBe("content");
  }
});

test.each([
  ["cp qdfs:/stored/a /stored/b", "write /./stored/b for this machine, or qdfs:/stored/b for the cluster"],
  ["cp qdfs:/stored/a stored/b", "write ./stored/b for this machine, or qdfs:/stored/b for the cluster"],
  ["cp qdfs:/stored/a /", "or qdfs:/ for the cluster"],
  ["cp /stored/a qdfs:/stored/b", "write /./stored/a for this machine, or qdfs:/stored/a for the cluster"],
  ["cp /stored/a b", "to download, write qdfs:/stored/a as the source"],
  ["mv qdfs:/stored /new-qdfs-folder", "write qdfs:/stored qdfs:/new-qdfs-folder"],
  ["mv /stored/a LOCAL/tree/", "`qdfs get` downloads"],
])("`%s` could mean either place, and changes nothing", async (line, spellings) => {
  expect((await fails(cluster, Exit.USAGE, wordsOf(line))).stderr).toContain(spellings);
  expect((await qdfs("ls -r /stored")).trim()).toBe("/stored/a");
});

test("a directory that both places have is a target only in one of its two spellings", async () => {
  mkdirSync(`${local}/both`);
  writeFileSync(`${local}/both/a`, "local");
  await qdfs("mkdir LOCAL/both");
  await fails(cluster, Exit.USAGE, wordsOf("cp qdfs:/stored/a LOCAL/both/"));
  await qdfs("cp qdfs:/stored/a qdfs:LOCAL/both/");
  expect(readFileSync(`${local}/both/a`, "utf8")).toBe("local");
  await qdfs("cp qdfs:/stored/a /.LOCAL/both/");
  expect(readFileSync(`${local}/both/a`, "utf8")).toBe("content");
});

test.each([
  ["cp ./u.txt /photos/u.txt", "to upload, write the target as qdfs:/photos/u.txt"],
  ["cp /stored/a ./u.txt", "to download, write qdfs:/stored/a as the source"],
  ["cp ./a ./b", "both sides are local"],
  ["--quorum 2 put a.txt", "flags follow the command, as in `qdfs put --quorum …`"],
  ["-r ls", "`qdfs ls -r …`"],
  ["bench --mix balanced -n 10", "bench has no option -n: use --count"],
  ["bench --mix balanced -x 10", "bench has no option -x"],
  ["bench -c 4", "--clients 4"],
  ["ls -n 3", "use --limit"],
  ["datanode -d x", "use --data"],
])("the refusal of `%s` names what helps", async (line, advice) => {
  expect((await fails(cluster, Exit.USAGE, wordsOf(line))).stderr).toContain(advice);
});

test.each(["get nope", "get -r nope"])("`%s` announces no download", async (line) => {
  expect((await fails(cluster, Exit.NOT_FOUND, wordsOf(line))).stderr).not.toContain("download");
});

test.each(["audit", "audit verify"])("`%s` says that an open store has no audit log", async (line) => {
  expect((await fails(cluster, 4, wordsOf(line))).stderr).toContain("has no audit log");
});

test("bench says how to delete the files that it leaves", async () => {
  const [, remove, directory] = /--cleanup .*: qdfs (.* (\/bench\/\w+))/.exec(await qdfs("bench --count 2 --files 2"));
  await qdfs(remove);
  await fails(cluster, Exit.NOT_FOUND, ["ls", directory]);
  expect(await qdfs("bench --count 2 --files 2 --cleanup")).not.toContain("To delete");
});

test("status shows the capacity that a DataNode can use, and its weight only among the details", async () => {
  const [first] = JSON.parse(await qdfs("status --json")).nodes;
  const row = { ...first, usedBytes: 2 ** 30, capacityBytes: 2 ** 40, freeBytes: 9 * 2 ** 30 + FREE_BYTES_MIN, weight: 257_956 };
  const cells = (isBrief) =>
    Object.fromEntries((isBrief ? diskColumns : nodeColumns)([row]).map(({ title, cell }) => [title, cell(row)]));
  expect(cells(true).capacity).toBe("10.0 GiB");
  expect(cells(true)).not.toHaveProperty("weight");
  expect(cells(false).weight).toBe("257956");
});

test("the doctor suggests one backup, of the store that it has examined", async () => {
  const { stdout } = await cluster.run(["doctor", "--supernode", cluster.address]);
  expect(`${stdout}`.match(/# qdfs --supernode \S+ backup.*/g)).toEqual([expect.stringContaining("--to TARGET")]);
});
