/** Tokens and keys reach neither the process list nor the log of a server that is started separately. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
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

/** Runs a server until its output has `last`, and returns that output. `to` is where the shell sends it. */
async function outputOf(line: string, to: "> log" | "| /bin/cat > log", last: string, env: object = {}): Promise<string> {
  const home = newDir();
  const [log, pid] = [join(home, "log"), join(home, "pid")];
  const command = `/bin/sh -c 'echo $$ > pid; exec qdfs ${line} 2>&1' ${to}`;
  const child = Bun.spawn(["/bin/sh", "-c", command], { cwd: home, env: { ...env, HOME: home, PATH: dirname(builtBinary()) } });
  try {
    await until(() => existsSync(log) && readFileSync(log, "utf8").includes(last), `${line} prints ${last}`);
  } finally {
    process.kill(Number(readFileSync(pid, "utf8")));
    await child.exited;
  }
  return readFileSync(log, "utf8");
}

function readPrivate(file = ""): string {
  expect(statSync(file).mode & 0o077).toBe(0);
  return readFileSync(file, "utf8");
}

test.each([
  ["", "> log"],
  ["", "| /bin/cat > log"],
  ["--json", "> log"],
  ["-q", "> log"],
] as const)("a new SuperNode with %j and %j writes its secrets to a private file, and names it", async (flag, to) => {
  const said = await outputOf(`supernode --secure --port 0 --data super ${flag}`, to, "generated_secrets");
  expect(said).not.toMatch(/qdfs1-|qdfs-recovery-/);
  const secrets = readPrivate(/ are in (\S+)\. /.exec(said)?.[1]);
  expect(secrets).toMatch(/^QDFS_ADMIN_TOKEN=qdfs1-.*^QDFS_JOIN_TOKEN=qdfs1-.*^QDFS_RECOVERY_KEY=qdfs-recovery-/ms);
});

test("a gateway gives a generated secret key only to a program that asks, and a supplied one to nobody", async () => {
  await using open = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  const env = { QDFS_SUPERNODE: open.address };
  const secretKey = /"secretKey":"(\w{40})"/.exec(await outputOf("s3 --port 0 --json", "| /bin/cat > log", "ready", env))?.[1];
  expect(secretKey).toBeString();
  expect(await outputOf("s3 --port 0 --json", "> log", "ready", env)).not.toContain(secretKey);
  const said = await outputOf("s3 --port 0", "| /bin/cat > log", "API: ", env);
  expect(said).not.toContain(secretKey);
  expect(said).toContain("qdfs key create");
  const given = { ...env, QDFS_S3_ACCESS_KEY: "supplied", QDFS_S3_SECRET_KEY: "the-supplied-secret" };
  for (const variables of [given, env])
    expect(await outputOf("s3 --port 0 --json", "| /bin/cat > log", "ready", variables)).not.toContain("the-supplied-secret");
});

test("the console writes its link to a private file if its output is a log", async () => {
  const said = await outputOf("console", "> log", " is in ", { QDFS_SUPERNODE: token });
  expect(said).not.toContain("http://");
  expect(readPrivate(/ is in (\S+)/.exec(said)?.[1])).toContain("http://127.0.0.1:");
});
