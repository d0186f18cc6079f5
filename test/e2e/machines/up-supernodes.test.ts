/** `qdfs up --supernodes 3`, and what an operator sees of them. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { until } from "../../support/patience.ts";
import { spawnServer } from "../../support/spawn-server.ts";

async function up(home: string, ...flags: string[]) {
  const args = [builtBinary(), "up", "--port", "0", "--nodes", "1", "--data", join(home, "data"), "--json", ...flags];
  const server = spawnServer(args, { env: { HOME: home } });
  const ready = await server.ready;
  const env = { HOME: home, QDFS_SUPERNODE: ready.supernode };
  const run = (...words: string[]) => runCommand(builtBinary(), words, { env, stdin: "content" });
  const json = async (...words: string[]) => {
    const { stdout, stderr } = await run(...words, "--json");
    if (stdout.length === 0) throw new Error(stderr);
    return JSON.parse(stdout.toString());
  };
  const supernodes = ready.processes.filter(({ role }) => role === "supernode");
  return {
    ...server,
    run,
    json,
    names: supernodes.map(({ id }) => id),
    kill: (name: string) => process.kill(supernodes.find(({ id }) => id === name).pid, "SIGKILL"),
  };
}

test.if(LONG)("a secure, encrypted cluster grows to three SuperNodes, loses its first, and starts again", async () => {
  using dir = scratch();
  writeFileSync(join(dir.path, "key"), `${"ab".repeat(32)}\n`, { mode: 0o600 });
  const flags = ["--secure", "--encrypt", "--key-file", join(dir.path, "key")];
  {
    await using one = await up(dir.path, ...flags);
    await one.json("put", "-", "/file");
    expect((await one.run("remove", "sn-1")).stderr).toContain("the last SuperNode");
  }
  {
    await using three = await up(dir.path, ...flags, "--supernodes", "3");
    expect((await three.run("status")).stdout.toString()).toContain("3 SuperNodes: sn-1 leads, 1 more may fail");
    expect(await three.json("remove", "sn-1", "--dry-run")).toMatchObject({ state: "planned", remaining: ["sn-2", "sn-3"] });
    expect((await three.run("remove", "sn-9")).exit).toBe(Exit.NOT_FOUND);
    three.kill("sn-1");
    expect(await three.json("ls", "/file")).toMatchObject({ path: "/file" });
    await three.json("token", "create", "--name", "later");
    await three.json("backup", "--map-only", join(dir.path, "backup"));
    expect((await three.json("doctor")).findings.map(({ kind }) => kind)).toContain("standby-down");
    expect(await three.json("remove", "sn-1")).toMatchObject({ state: "removed", remaining: ["sn-2", "sn-3"] });
  }
  await using again = await up(dir.path, ...flags, "--supernodes", "3");
  expect(again.names).toEqual(["sn-2", "sn-3", "sn-4"]);
  expect(again.log()).toContain("is a member no more");
  const verified = await again.run("audit", "verify");
  expect([verified.exit, verified.stdout.toString().match(/^\w+-\d/gm)]).toEqual([Exit.DONE, ["sn-2", "sn-3", "sn-4", "dn-1"]]);
});

test.if(LONG)("three SuperNodes start again on their ports, and the doctor knows the way on when two are lost", async () => {
  using dir = scratch();
  await (await up(dir.path, "--supernodes", "3"))[Symbol.asyncDispose]();
  await expect(up(dir.path, "--supernodes", "1")).rejects.toThrow("has 3 SuperNodes");
  await using cluster = await up(dir.path);
  expect(await cluster.json("status")).toMatchObject({ supernodesMayFail: 1 });
  await cluster.json("put", "-", "/file");
  for (const name of ["sn-1", "sn-2"]) cluster.kill(name);
  await until(async () => (await cluster.run("status")).stdout.includes("none leads"));
  const { findings } = await cluster.json("doctor");
  expect(findings.find(({ kind }) => kind === "no-majority").fix.at(-1)).toContain("--without-others");
  expect(await cluster.json("ls", "/file")).toMatchObject({ path: "/file" });
});
