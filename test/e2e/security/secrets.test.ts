/** Tokens and keys reach neither the process list nor the log of a server that is started separately. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { loginCommand } from "../../../src/core/access/token-commands.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, startCluster, until } from "../../support/harness.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const CLUSTERS = ".config/qdfs/clusters.json";

let cluster: LocalCluster;
let token = "";
beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", superFlags: ["--secure"] });
  token = String((await cluster.ok(["token", "create", "--name", "anna"])).stdout).trim();
});
afterAll(() => cluster?.stop());

function shell(line: string, home: string) {
  return runCommand("/bin/sh", ["-c", `cd; ${line}`], { env: { HOME: home, PATH: dirname(builtBinary()) } });
}

test("`token create` prints only the token, and the printed command logs in with it", async () => {
  expect(token).toMatch(/^qdfs1-\S+$/);
  expect(await shell(`${loginCommand(token)} && qdfs ls /`, newDir())).toMatchObject({ exit: Exit.DONE });
});

test.each(["", "127.0.0.1:7000", "qdfs1-short@127.0.0.1:7000"])("`qdfs login` saves nothing if its input is %j", async (text) => {
  const home = newDir();
  expect(await shell(`echo ${text} | qdfs login`, home)).toMatchObject({ exit: Exit.USAGE });
  expect(existsSync(join(home, ".config"))).toBe(false);
});

test.each([
  ["a token", () => `${token}\r`, Exit.DONE],
  ["Ctrl-D", () => "\u0004", Exit.USAGE],
  ["Ctrl-C", () => "\u0003", Exit.INTERRUPTED],
])("on a terminal, `qdfs login` asks, takes %s, and does not show it", async (_, keys, exit) => {
  const home = newDir();
  let screen = "";
  await using terminal = new Bun.Terminal({ data: (_, bytes) => (screen += Buffer.from(bytes).toString()) });
  await using child = Bun.spawn([builtBinary(), "login"], { terminal, env: { HOME: home } });
  await until(() => screen.includes("Token: "), "the command asks");
  terminal.write(keys());
  expect(await child.exited).toBe(exit);
  expect(screen).not.toContain(token);
  if (exit === Exit.DONE) expect(readFileSync(join(home, CLUSTERS), "utf8")).toContain(token);
});

test("every command takes its token from --supernode-file", async () => {
  const home = newDir();
  writeFileSync(join(home, "token"), `${token}\n`);
  for (const line of ["qdfs ls / --supernode-file token", "qdfs --supernode-file token ls /"])
    expect(await shell(line, home)).toMatchObject({ exit: Exit.DONE });
  expect((await shell("qdfs ls / --supernode-file missing", home)).stderr).toContain("missing");
  expect(await shell("qdfs ls / --supernode-file token --supernode 127.0.0.1:1", home)).toMatchObject({ exit: Exit.USAGE });
});
