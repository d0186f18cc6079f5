/** Where put, get, cp and mv write, and what they must leave alone. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { chmodSync, chownSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Client, connect } from "../../../src/client/connect.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { readWholeContent } from "../../../src/host/local/local-source.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, fails, scratch, startSmallCluster } from "../../support/harness.ts";
import { withCommandsInProcess } from "../commands-in-process.ts";

let cluster: LocalCluster;
let client: Client;
beforeAll(async () => {
  cluster = withCommandsInProcess(await startSmallCluster());
  client = await connect({ addresses: [cluster.address] });
});
afterAll(async () => {
  await client?.close();
  await cluster?.stop();
});

/** Stores files that contain their own names. */
async function store(directory: string, ...names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => client.put(`${directory}/${name}`, Buffer.from(name))));
}

async function contents(directory: string): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for await (const { path, directory: isDirectory } of client.list(directory, { recursive: true }))
    if (!isDirectory)
      found[path.slice(directory.length + 1)] = Buffer.from(await readWholeContent((await client.get(path)).body)).toString();
  return found;
}

describe.each(["cp", "mv"])("%s", (verb) => {
  /** The sources that a copy keeps, and a move takes away. */
  const kept = (...names: readonly string[]) => Object.fromEntries(verb === "cp" ? names.map((name) => [name, name]) : []);

  test("gives a target to the first file of that name, and a dry run predicts it", async () => {
    const top = `/${verb}-files`;
    await store(top, "in/1/a", "in/2/a", "in/2/b", "out/a");
    const before = await contents(top);
    const args = [verb, "-f", `${top}/in/*/*`, `${top}/out/`];
    const { stdout } = await fails(cluster, Exit.PRECONDITION, [...args, "--dry-run"]);
    expect(
      Buffer.from(stdout)
        .toString()
        .replaceAll(top, "")
        .replace(/would be \w+: /g, ""),
    ).toBe("/in/1/a → /out/a (replaces a file)\n/in/2/b → /out/b\n");
    expect(await contents(top)).toEqual(before);
    expect((await fails(cluster, Exit.PRECONDITION, args)).stderr).toContain(`would replace ${top}/in/1/a`);
    expect(await contents(top)).toEqual({
      ...kept("in/1/a", "in/2/b"),
      "in/2/a": "in/2/a",
      "out/a": "in/1/a",
      "out/b": "in/2/b",
    });
  });

  test("merges directories of one name, except for one whose file would replace another", async () => {
    const top = `/${verb}-trees`;
    await store(top, "1/d/a", "2/d/b", "3/d/a");
    await client.makeDirectory(`${top}/1/d/empty`);
    const args = [verb, "-r", `${top}/1/d`, `${top}/2/d`, `${top}/3/d`, `${top}/out/`];
    await fails(cluster, Exit.PRECONDITION, [...args, "--dry-run"]);
    expect((await client.names(`${top}/out`, {})).entries).toEqual([]);
    await fails(cluster, Exit.PRECONDITION, args);
    expect(await contents(top)).toEqual({ ...kept("1/d/a", "2/d/b"), "3/d/a": "3/d/a", "out/d/a": "1/d/a", "out/d/b": "2/d/b" });
  });

  test("does not replace a source that it has not read yet", async () => {
    const top = `/${verb}-later`;
    await store(top, "a", "out/a", "d/d/f", "d/d/d/f");
    const before = await contents(top);
    expect((await cluster.run([verb, `${top}/a`, `${top}/out/a`, `${top}/out/`])).stderr).toContain("would replace");
    await fails(cluster, Exit.PRECONDITION, [verb, "-r", `${top}/d/d`, `${top}/`]);
    expect(await contents(top)).toEqual(before);
  });

  test("does not replace a file with a link to it", async () => {
    const top = `/${verb}-link`;
    await store(top, "a");
    await client.put(`${top}/l`, Buffer.from("./a"), { kind: "link" });
    await fails(cluster, Exit.USAGE, [verb, "-r", `${top}/l`, `${top}/a`]);
    expect(await contents(top)).toEqual({ a: "a", l: "./a" });
  });

  test("lifts a directory into its parent if no files meet", async () => {
    const top = `/${verb}-lift`;
    await store(top, "d/a", "d/d/b");
    await cluster.ok([verb, "-rT", `${top}/d`, top]);
    expect(await contents(top)).toEqual({ ...kept("d/a", "d/d/b"), a: "d/a", "d/b": "d/d/b" });
  });
});

test("a missing or repeated source takes no target away, but another version does", async () => {
  await store("/twice", "a");
  await fails(cluster, Exit.NOT_FOUND, ["cp", "/twice/gone/a", "/twice/a", "/twice/out/"]);
  expect(await contents("/twice/out")).toEqual({ a: "a" });
  await cluster.ok(["cp", "/twice/a", "/twice/a*", "/twice/out/"]);
  await fails(cluster, Exit.USAGE, ["cp", "--dry-run", "/twice/a", "/twice/"]);
  await store("/twice", "a");
  await fails(cluster, Exit.PRECONDITION, ["cp", "/twice/a@1", "/twice/a@2", "/twice/out/"]);
});

test("cp and mv refuse an argument that only this machine has a place for", async () => {
  using dir = scratch();
  const refusal = async (...args: string[]) => (await fails(cluster, Exit.USAGE, args)).stderr;
  await store("/usr", "qdfs-a");
  await cluster.ok(["cp", "/usr/qdfs-a", "/usr/qdfs-b"]);
  expect(await refusal("cp", "/usr/qdfs-a", "/etc/")).toContain("write qdfs:/usr/qdfs-a qdfs:/etc/");
  expect(await refusal("cp", "/usr/qdfs-a", `${dir.path}/new`)).toContain("to download, write qdfs:/usr/qdfs-a as the source");
  expect(await refusal("mv", dir.path, "/uploaded")).toContain("`qdfs put` uploads");
  await cluster.ok(["cp", "qdfs:/usr/qdfs-a", `qdfs:${dir.path}/`]);
  await cluster.ok(["mv", dir.path, "/uploaded"]);
  expect(await contents("/uploaded")).toEqual({ "qdfs-a": "qdfs-a" });
});

test("put stores the contents of `.`, and merges directories unless a file would replace another", async () => {
  using dir = scratch();
  const at = (...names: string[]) => names.map((name) => `${dir.path}/${name}`);
  for (const name of ["1/d/a", "2/d/b", "3/d/a"]) {
    mkdirSync(dirname(join(dir.path, name)), { recursive: true });
    writeFileSync(join(dir.path, name), name);
  }
  await cluster.ok(["put", "-r", ...at("1/."), "/site/"]);
  expect(await contents("/site")).toEqual({ "d/a": "1/d/a" });
  await fails(cluster, Exit.USAGE, ["put", "-r", ...at("1/d", "2/.", "3/."), "/merged/"]);
  expect(await contents("/merged")).toEqual({ "d/a": "1/d/a", "d/b": "2/d/b" });
  await fails(cluster, Exit.USAGE, ["put", ...at("1/d/a", "3/d/a", "2/d/b"), "/flat/"]);
  expect(await contents("/flat")).toEqual({ a: "1/d/a", b: "2/d/b" });
  const { stderr } = await cluster.run(["put", ...at("1/d/a", "3/d/a", "2/d/b", "gone", "lost"), "/counted/"]);
  expect(stderr.match(/^\d+ files?,|\d+ of \d+ failed/gm)).toEqual(["2 files,", "3 of 5 failed"]);
});

test("commands for files do not fail because a pattern matches a directory without a marker", async () => {
  using dir = scratch();
  await store("/levels", "d/a", "d/sub/b");
  for (const [verb = "", ...rest] of [["cat"], ["stat"], ["get", dir.path], ["cp", "/level/"], ["rm"]])
    await cluster.ok([verb, "/levels/*/*", ...rest]);
  expect(await contents("/levels")).toEqual({ "d/sub/b": "d/sub/b" });
});

test("a partly refused mv keeps the mode of a directory in which a file stays", async () => {
  await store("/partly", "d/a", "d/sub/b", "out/d/a/obstacle");
  for (const path of ["/partly/d", "/partly/d/sub"]) await client.makeDirectory(path, { mode: 0o700, ifAbsent: false });
  await fails(cluster, Exit.PRECONDITION, ["mv", "/partly/d", "/partly/out/"]);
  using dir = scratch();
  await cluster.ok(["get", "-r", "/partly", dir.path]);
  expect(readdirSync(join(dir.path, "d"))).toEqual(["a"]);
  for (const name of ["d", "out/d", "out/d/sub"]) expect(statSync(join(dir.path, name)).mode & 0o777).toBe(0o700);
});

describe("get -r", () => {
  const modeOf = (...parts: string[]) => statSync(join(...parts)).mode & 0o7777;
  beforeAll(async () => {
    await store("/modes", "a", "sub/a");
    for (const path of ["/modes", "/modes/sub"]) await client.makeDirectory(path, { mode: 0o750, ifAbsent: false });
  });

  test.each([
    ["700", false],
    ["1777", true],
  ])("leaves the mode %s of a named target alone, but restores that of a subdirectory", async (octal, warns) => {
    using dir = scratch();
    mkdirSync(join(dir.path, "sub"), 0o700);
    await runCommand("chmod", [octal, dir.path]);
    const { stderr } = await cluster.ok(["get", "-r", "/modes", dir.path]);
    expect([modeOf(dir.path).toString(8), modeOf(dir.path, "sub")]).toEqual([octal, 0o750]);
    expect(stderr.includes("the stored mode 750 is stricter")).toBe(warns);
  });

  test("keeps others out of the files of a private directory, if the named target lets them in", async () => {
    using dir = scratch();
    await client.makeDirectory("/closed", { mode: 0o700 });
    await client.put("/closed/known", Buffer.from("a"), { mode: 0o755 });
    await client.put("/closed/implicit/unknown", Buffer.from("b"));
    await runCommand("chmod", ["755", dir.path]);
    await cluster.ok(["get", "-r", "/closed", dir.path]);
    const modes = ["", "known", "implicit", "implicit/unknown"].map((name) => modeOf(dir.path, name).toString(8));
    expect(modes).toEqual(["755", "700", "700", "600"]);
  });

  test("gives the stored mode to a new target, as sync does to any target", async () => {
    using dir = scratch();
    await cluster.ok(["get", "-r", "/modes", join(dir.path, "new")]);
    await cluster.ok(["sync", "qdfs:/modes", dir.path]);
    expect([modeOf(dir.path, "new"), modeOf(dir.path)]).toEqual([0o750, 0o750]);
  });

  test.if(process.geteuid?.() === 0 && Bun.which("setpriv") !== null)(
    "fills a directory of another owner (needs root)",
    async () => {
      using dir = scratch();
      chmodSync(dir.path, 0o777);
      chownSync(dir.path, 65534, 65534);
      const get = [builtBinary(), "get", "-r", "--supernode", cluster.address, "/modes", dir.path];
      const result = await runCommand("setpriv", ["--bounding-set=-fowner", "--inh-caps=-fowner", ...get]);
      expect(result).toMatchObject({ exit: Exit.DONE });
      expect([readFileSync(join(dir.path, "a"), "utf8"), modeOf(dir.path)]).toEqual(["a", 0o777]);
    },
  );

  test("does not write through a link that an earlier source has created", async () => {
    using dir = scratch();
    await client.put("/linked/sub", Buffer.from(".."), { kind: "link" });
    await fails(cluster, Exit.LOCAL, ["get", "-r", "/linked/sub", "/modes/sub", `${dir.path}/in/`]);
    expect(readdirSync(dir.path)).toEqual(["in"]);
  });

  test("saves a file among its sources under its own name, unless an earlier one has taken it", async () => {
    using dir = scratch();
    await fails(cluster, Exit.LOCAL, ["get", "-r", "/modes/*", "/modes/sub/a", dir.path]);
    expect(["a", "sub/a"].map((name) => readFileSync(join(dir.path, name), "utf8"))).toEqual(["a", "sub/a"]);
  });
});
