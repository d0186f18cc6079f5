/** The commands for files give the same results directly and with --grpc. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import {
  chmodSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { runCli } from "../../cli/run-cli.ts";
import { builtBinary, bytesOf, putText, startCluster, textOf } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { withCommandsInProcess } from "../commands-in-process.ts";

/** With one DataNode, the number of replicas that have confirmed a change is the same in every run. */
const ONE_NODE = { nodes: 1, quorum: "n=1" };
const newDir = temporaryDirs();
const source = newDir();
const local = newDir();

let cluster: LocalCluster;
beforeAll(async () => {
  mkdirSync(join(source, "sub/empty"), { recursive: true });
  chmodSync(join(source, "sub"), 0o750);
  writeFileSync(join(source, "a.txt"), "some text", { mode: 0o640 });
  writeFileSync(join(source, "sub/nothing"), "", { mode: 0o700 });
  writeFileSync(join(source, "sub/large"), bytesOf(5_000_000));
  symlinkSync("a.txt", join(source, "link"));
  for (const name of namesIn(source)) lutimesSync(join(source, name), 1e9, name === "sub/nothing" ? 0 : 1e9 + 1 / 64);
  for (const way of ["way1", "way2"]) mkdirSync(join(local, way));
  cluster = withCommandsInProcess(await startCluster(ONE_NODE));
});
afterAll(() => cluster?.stop());

function namesIn(root: string): string[] {
  return readdirSync(root, { recursive: true, encoding: "utf8" }).sort();
}

function describeTree(root: string, withTimes = true): object[] {
  return namesIn(root).map((name) => {
    const file = join(root, name);
    const found = lstatSync(file);
    const content = found.isSymbolicLink() ? readlinkSync(file) : found.isFile() && Bun.hash(readFileSync(file));
    return { name, mode: found.mode, content, time: withTimes && found.mtimeMs };
  });
}

/** Removes what differs between any two runs: the directory's name, durations, and times other than those of the source. */
function steady(text: string): string[] {
  return text
    .replace(/way[12]/g, "WAY")
    .replace(/"(elapsedMs|ageMs)":[\d.]+/g, "$1")
    .replace(/[\d.]+ ?(µs|ms|s)\b/g, "DURATION")
    .replace(/20[2-9]\d-\d\d-\d\d[T ][\d:.]+/g, "NOW")
    .split("\n");
}

/** Each row builds on the earlier ones. `~` is a directory in the cluster, and OUT a local one. Each way has its own. */
const TABLE: readonly (readonly [line: string, exit: Exit])[] = [
  ["put SOURCE/a.txt ~/a --json --ack 1 --meta k=v --content-type text/x", Exit.DONE],
  ["put - ~/a --if-version 1", Exit.DONE],
  ["put - ~/a --if-version 1 --json", Exit.PRECONDITION],
  ["put - ~/a --if-absent --json", Exit.PRECONDITION],
  ["put - ~/a/below", Exit.PRECONDITION],
  ["put - ~/b --ack 2", Exit.USAGE],
  ["put -r SOURCE ~/tree --json", Exit.DONE],
  ["put -r SOURCE ~/tree", Exit.DONE],
  ["get -r ~/tree OUT/tree --json", Exit.DONE],
  ["ls ~/tree/sub/empty ~/a", Exit.DONE],
  ["put SOURCE/a.txt ~/tree/sub/empty", Exit.DONE],
  ["ls -lr ~", Exit.DONE],
  ["ls -r ~ --node dn-1 --after ~/a --limit 3 --json", Exit.DONE],
  ["ls ~/tree/*.txt --consistency eventual", Exit.DONE],
  ["ls ~/missing", Exit.NOT_FOUND],
  ["cat ~/a@1 ~/missing ~/a ~/tree/link", Exit.NOT_FOUND],
  ["cat ~/a@9 --json", Exit.NOT_FOUND],
  ["cat ~/tree", Exit.USAGE],
  ["get ~/tree/sub/large OUT/part --range 100-4500000", Exit.DONE],
  ["get ~/a - --range 99-", Exit.USAGE],
  ["get ~/a@1 OUT/ --json", Exit.DONE],
  ["get -r ~/tree/link OUT/", Exit.DONE],
  ["rm ~/a --if-version 1", Exit.PRECONDITION],
  ["rm ~/a --dry-run", Exit.DONE],
  ["rm ~/a --if-version 2 --json", Exit.DONE],
  ["get ~/a OUT/deleted", Exit.NOT_FOUND],
  ["versions ~/a --json", Exit.DONE],
  ["rm -r ~/t?e* --json", Exit.DONE],
  ["ls ~", Exit.NOT_FOUND],
];

describe("both ways give the same exit code, output and local files", () => {
  async function run(line: string, way: string, flags: readonly string[]) {
    const out = join(local, way);
    const args = line.split(" ").map((word) =>
      word
        .replace("~", `/${way}`)
        .replace(/^OUT/, out)
        .replace(/^SOURCE/, source),
    );
    const { exit, stdout, stderr } = await cluster.run([...args, ...flags], { stdin: "piped" });
    const lines = steady(stdout.toString());
    // The files of a tree finish in any order.
    if (/^(put|get|rm) -r/.test(line)) lines.sort();
    return { exit, lines, stderr: steady(stderr), files: describeTree(out, false) };
  }

  test.each([...TABLE])("qdfs %s", async (line, exit) => {
    const [direct, grpc] = await Promise.all([run(line, "way1", []), run(line, "way2", ["--grpc"])]);
    expect(grpc).toEqual(direct);
    expect(grpc.exit).toBe(exit);
  });

  test("the tree has come back with its links, empty directories, modes and times", () => {
    expect(describeTree(join(local, "way2/tree"))).toEqual(describeTree(source));
  });
});

test.each([
  ["--at", "get /a - --at 1h"],
  ["--at", "ls --at 1h"],
  ["--watch", "ls -w"],
  ["--discard", "rm --discard 1 /a"],
])("%s is refused by name before `qdfs --grpc %s` connects", async (flag, line) => {
  const { exit, stderr } = await runCli(["--grpc", ...line.split(" ")]);
  expect(stderr).toContain(`${flag} cannot be combined with --grpc`);
  expect(exit).toBe(Exit.USAGE);
});

test.each(LONG ? ["/app/[id]", "/app/*"] : ["/app/[id]"])(
  "a repeated rm -r does not take the deleted directory %s for a pattern",
  async (name) => {
    await Promise.all([`${name}/page`, "/app/i/page"].map((path) => putText(cluster, path, "kept")));
    await cluster.ok(["rm", "--grpc", "-r", name]);
    expect((await cluster.run(["rm", "--grpc", "-r", name])).exit).toBe(Exit.NOT_FOUND);
    expect(await textOf(cluster, "/app/i/page")).toBe("kept");
  },
);

test("rm warns before it empties the top directory, and says what it cannot check", async () => {
  await putText(cluster, "/bucket/file", "text");
  const { exit, stderr } = await runCommand(builtBinary(), ["rm", "--grpc", "-rn", "/", "--wait", "1m"], { env: cluster.env });
  expect(exit).toBe(Exit.DONE);
  expect(stderr).toMatch(/would delete every file under \/.*may have no trash/s);
});

test("the command that rm -r / advises brings the files back", async () => {
  await putText(cluster, "/undone/file", "text");
  const { stderr } = await cluster.ok(["rm", "--grpc", "-r", "--yes", "/"]);
  await cluster.ok(/: qdfs (restore .*)/.exec(stderr)?.[1]?.split(" ") ?? []);
  expect(await textOf(cluster, "/undone/file")).toBe("text");
});

test("without a SuperNode, put --grpc still tells a directory from a new file", async () => {
  await putText(cluster, "/reports/2027/earlier", "text");
  await cluster.supernode.stop();
  const at = ["--grpc", "--supernode", cluster.nodes[0].ready.grpc];
  for (const [typed, stored] of [
    ["/reports/2027", "/reports/2027/a.txt"],
    ["/reports/new", "/reports/new"],
  ])
    expect(await cluster.rows(["put", ...at, join(source, "a.txt"), typed])).toMatchObject([{ path: stored }]);
});
