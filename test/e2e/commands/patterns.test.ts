/** What patterns do with directories that have no marker, and what dry runs predict. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { type Client, connect } from "../../../src/client/connect.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { startSmallCluster } from "../../support/harness.ts";
import { runInProcess } from "../../support/in-process.ts";

let cluster: LocalCluster;
let client: Client;
beforeAll(async () => {
  cluster = await startSmallCluster();
  client = await connect({ addresses: [cluster.address], cacheDir: null });
});
afterAll(async () => {
  await client?.close();
  await cluster?.stop();
});

async function run(line: string, exit: Exit = Exit.DONE): Promise<{ stdout: string; stderr: string }> {
  const { output, ...result } = await runInProcess(line.split(" "), "/", cluster.env);
  expect(result.exit, `${line}: ${output}`).toBe(exit);
  return result;
}

/** A name that ends with a slash is a marker. */
async function store(top: string, ...names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => client.put(`${top}/${name}`, Buffer.alloc(0))));
}

async function list(top: string): Promise<string[]> {
  return await Array.fromAsync(client.list(top, { recursive: true }), ({ path }) => path.slice(top.length + 1));
}

test("plain ls skips and names a directory without a marker, unless the pattern ends with a slash or has one level", async () => {
  await store("/dumps", "pg/1.sql", "pg/marked/", "pg/marked/2.sql", "pg/yearly/3.sql");
  const { stdout, stderr } = await run("ls /dumps/*/*");
  expect(stdout).toBe("/dumps/pg/1.sql\n/dumps/pg/marked/2.sql\n");
  expect(stderr).toMatch(/skips.*\n {2}\/dumps\/pg\/yearly\/\n.*write '\/dumps\/\*\/\*\/'\n$/);
  expect((await run("ls /dumps/*/y*", Exit.NOT_FOUND)).stderr).toContain("/dumps/pg/yearly/");
  expect(await run("ls /dumps/*/*/")).toMatchObject({ stdout: "/dumps/pg/marked/2.sql\n/dumps/pg/yearly/3.sql\n", stderr: "" });
  expect(await run("ls /dumps/pg/y*")).toMatchObject({ stdout: "/dumps/pg/yearly/3.sql\n", stderr: "" });
});

test("recursive commands name only the matches that have no marker, even with -q --json", async () => {
  await store("/people", "ann/keep", "ann/tmp1", "ann/tmp2/", "ann/tmp2/a", "ann/tmpl/letter");
  for (const line of ["ls -r P", "du P", "cp -r P /copies/", "mv --dry-run P /moved/", "rm -rf P"]) {
    const { stderr } = await run(`${line.replace("P", "/people/*/tmp*")} -q --json`);
    expect(JSON.parse(stderr).warning.matchedDirectories).toEqual(["/people/ann/tmpl"]);
  }
  expect(await list("/people")).toEqual(["ann/keep"]);
});

test("** keeps and names a directory without a marker, and the advised pattern deletes it", async () => {
  await store("/site", "a/.git/config", "a/page", "b/.git/", "b/.git/sub/.git/config");
  expect((await run("rm -qrn --json /site/**/*")).stderr).toBe("");
  expect((await run("rm -qrn /site/**/.git")).stderr).toBe("");
  const { stderr } = await run("rm -rf /site/**/.git");
  expect(stderr.match(/^ {2}\/.*/gm)).toEqual(["  /site/a/.git/"]);
  expect((await run("rm -f /site/**/.git")).stderr).toContain("/site/a/.git/");
  expect(await list("/site")).toEqual(["a/.git/config", "a/page"]);
  await run(`rm -r ${/write '(.*)'/.exec(stderr)?.[1]}`);
  expect(await list("/site")).toEqual(["a/page"]);
});

test("the only match of a pattern takes the name of an emptied directory only with -T", async () => {
  await store("/jobs", "in/a.pdf", "todo/old.pdf");
  await run("mv /jobs/todo/old.pdf /done/");
  expect((await run("mv /jobs/in/*.pdf /jobs/todo", Exit.USAGE)).stderr).toContain("write /jobs/todo/");
  expect(await list("/jobs")).toEqual(["in/a.pdf"]);
  await run("cp -T /jobs/in/*.pdf /jobs/todo");
  await run("cp /jobs/in/*.pdf /jobs/todo", Exit.USAGE);
});

test("a pattern replaces a file that has succeeded a directory, and deleted neighbours do not count", async () => {
  await store("/tools", "app-2", "app/main", "new-old/a", "new.txt");
  await run("rm -r /tools/app /tools/new-old /tools/new.txt");
  await run("cp /tools/app-* /tools/new");
  await run("cp /tools/app-* /tools/app", Exit.USAGE);
  await store("/tools", "app");
  expect((await run("mv /tools/app-* /tools/app")).stderr).toBe("");
  expect(await list("/tools")).toEqual(["app", "new"]);
});

test("a pattern still replaces a file and renames a directory, and warns if an extension is lost", async () => {
  await store("/names", "a.pdf", "latest.pdf", "build-2/a", "live/a", "plain");
  await run("rm /names/live/a /names/plain");
  expect((await run("cp /names/a* /names/plain")).stderr).toContain("is not a directory");
  expect((await run("mv /names/a* /names/latest.pdf")).stderr).toBe("");
  await run("mv /names/build-* /names/live");
  expect(await list("/names")).toEqual(["latest.pdf", "live/a", "plain"]);
});

test("a dry run of --discard fails like the real one while the version is locked", async () => {
  const lockUntil = (year: number) => ({ [LOCK.MODE]: "COMPLIANCE", [LOCK.UNTIL]: `${year}-01-01T00:00:00.000Z` });
  const locks = { held: { [LOCK.HOLD]: "ON" }, retained: lockUntil(2100), expired: lockUntil(2001) };
  for (const [name, headers] of Object.entries(locks)) {
    await client.put(`/locks/${name}`, Buffer.from(name), { headers: () => headers });
    const discard = (...flags: string[]) => runInProcess(["rm", "--discard=1", ...flags, `/locks/${name}`], "/", cluster.env);
    const { exit, stderr } = await discard("-n");
    expect(await discard()).toMatchObject({ exit, stderr });
  }
  expect(await list("/locks")).toEqual(["held", "retained"]);
});

test("dry runs fail like the real ones in the read-only copy of a mirror", async () => {
  await store("", "copy/a", "copy/deleted", "free/b");
  await client.remove("/copy/deleted");
  await client.put(bucketName("/copy"), Buffer.from(JSON.stringify({ copyOf: "http://source.invalid/copy" })));
  const lines = ["rm -r /copy", "mv /copy/a /free/", "cp -r /free /copy/", "restore -r /copy", "sync qdfs:/free qdfs:/copy"];
  for (const line of lines) {
    const { exit, stderr } = await runInProcess([...line.split(" "), "--dry-run"], "/", cluster.env);
    expect(stderr).toContain("read-only copy");
    await run(line, exit as Exit);
  }
  await run("cp --dry-run /copy/a /free/");
});

test("a dry run of restore -r shows the trash, and restores nothing", async () => {
  await store("/undo", "a", "d/");
  await run("rm -r /undo");
  const { stdout, stderr } = await run("restore -r /undo --dry-run");
  expect(stdout).toContain("would restore /undo/a@1\n");
  expect(stderr).toBe("1 file would be restored\n");
  expect(await list("/undo")).toEqual([]);
});
