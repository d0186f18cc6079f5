/** Output and exit codes of the executable, without a cluster. */
import { describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { VERBS } from "../../src/cli/entry/verbs.ts";
import { TOPICS } from "../../src/cli/help/topics.ts";
import { ERRORS, Exit } from "../../src/core/base/errors.ts";
import { VERSION } from "../../src/core/base/version.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { builtBinary } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";
import { type Run, runCli } from "./run-cli.ts";

const temporaryDir = temporaryDirs();

/** Expects a clear message on stderr, nothing on stdout, and no stack trace. */
function expectRefusal(run: Run, exit: number, code: string): void {
  expect(run.stderr).toContain(code);
  expect(run).toMatchObject({ exit, stdout: "" });
  expect(run.stderr).not.toContain("    at ");
}

describe("help", () => {
  test.each(["--version", "version", "-v"])("%s prints the version as its first word, and the commit", async (word) => {
    const { exit, stdout, stderr } = await runCli([word]);
    expect({ exit, stderr, first: stdout.split(/\s/)[0] }).toEqual({ exit: 0, stderr: "", first: VERSION });
    if (existsSync(join(ROOT, ".git"))) expect(stdout).toMatch(/^\S+ \(commit [0-9a-f]{8}(-modified)?\)\n$/);
  });

  test("--help names every command, and so does qdfs alone", async () => {
    const { exit, stdout } = await runCli(["--help"]);
    expect(await runCli([])).toEqual({ exit, stdout, stderr: "" });
    expect(exit).toBe(0);
    for (const { name } of [...VERBS, ...TOPICS]) expect(stdout).toContain(`  ${name} `);
  });

  const commands = LONG ? VERBS.map(({ name }) => name) : ["put", "user"];
  test.each(commands)("`%s --help` has flags and examples that can be run", async (name) => {
    const { exit, stdout } = await runCli([name, "--help"]);
    expect(exit).toBe(0);
    expect(stdout).toContain(`qdfs ${name}`);
    expect(stdout).toMatch(/^(Flags|General|Subcommands)$/m);
    expect(stdout).toMatch(/Examples\n {2}# .+\n {2}.*qdfs /s);
    expect(stdout).not.toContain("#0");
    expect((await runCli(["help", name])).stdout).toBe(stdout);
  });

  test("`help exit-codes` has every code", async () => {
    const { stdout } = await runCli(["help", "exit-codes"]);
    for (const code of Object.keys(ERRORS)) expect(stdout).toContain(code);
  });

  test("`help consistency` lists the guarantees and their limits", async () => {
    const { stdout } = await runCli(["help", "consistency"]);
    expect(stdout).toContain("linearizable");
    expect(stdout).toMatch(
      /^What may go wrong$[\s\S]+are detected[\s\S]+exit code 7 or 8[\s\S]+cannot be detected[\s\S]+qdfs admit/m,
    );
    expect(stdout.split("\n").filter((line) => line.length > 100)).toEqual([]);
  });

  // help.test.ts checks the width of every page without the executable.
  const topics = LONG ? TOPICS.map(({ name }) => name) : ["consistency"];
  test.each(topics)("`help %s` prints lines that a terminal can show", async (name) => {
    const { exit, stdout } = await runCli(["help", name]);
    expect({ exit, long: stdout.split("\n").filter((line) => line.length > 120) }).toEqual({ exit: 0, long: [] });
  });

  test("help on an unknown topic is refused", async () => {
    expectRefusal(await runCli(["help", "constructor"]), Exit.USAGE, "BAD_USAGE");
    expectRefusal(await runCli(["help", "copy"]), Exit.USAGE, "use `qdfs cp`");
  });
});

describe("bad usage ends with exit code 2, before any cluster is asked", () => {
  test.each<string[]>([
    ["frobnicate"],
    ["sim", "--seeds", "0"],
    ["check", "/dev/null"],
    ["put", "-"],
    ["put", "-", "/a", "/b"],
    ["put", "-", "/a", "--no-such-flag"],
    ["import", "https://127.0.0.1/photos%zz"],
    ["put", "-", "/a", "--if-absent", "--if-version", "1"],
    ["put", "-", "/a", "--if-version", "0"],
    ["put", "-", "/a", "--ack", "0"],
    ["put", "-", "/a", "--meta", "novalue"],
    ["put", "-", "/dir/"],
    ["put", "-r", "-", "/dir"],
    ["get", "/a", "-", "--range", "9-1"],
    ["get", "/a", "-", "--consistency", "maybe"],
    ["get", "-r", "/a", "-"],
    ["ls", "--limit", "0"],
    ["ls", "--supernode", "127.0.0.1:none"],
    ["ls", "--timeout", "soon"],
    ["token", "create", "--ttl", "5"],
    ["explain", "delete", "/a"],
    ["supernode", "--port", "0"],
    ["supernode", "--port", "0", "--data", "/tmp/never-made", "--quorum", "n=3,w=2,r=1"],
    ["datanode", "--port", "0", "--data", "/tmp/never-made", "--weight", "0"],
    ["datanode", "--port", "0", "--data", "/tmp/never-made", "--rebalance-rate", "0"],
    ["bench", "--mix", "nonsense"],
    ...(LONG
      ? [
          ["sim", "--ops", "0"],
          ["put"],
          ["put", "-", "/a", "--if-version", "x"],
          ["put", "-", "/a", "--ack", "10"],
          ["get", "/a", "-", "--range", "-5"],
          ["supernode", "--port", "70000", "--data", "/tmp/never-made"],
          ["up", "--temp", "--port", "0", "--rebalance-rate", "fast"],
          ["bench", "--size", "0"],
          ["bench", "--check", "--size", "4"],
          ["tree", "/a", "/b"],
        ]
      : []),
    ["up", "--temp", "--data", "x"],
    ["up", "--temp", "--nodes", "3", "--quorum", "majority,n=5"],
  ])("qdfs %p %p %p %p %p", async (...args) => {
    expectRefusal(await runCli(args.filter((arg) => arg !== undefined)), Exit.USAGE, "BAD_");
  });

  const furtherPaths = LONG ? [".", "/a//b", `/${"x".repeat(1100)}`, "/a\u0001"] : [];
  test.each(["", "/a/../b", "/a\nb", ...furtherPaths])("the path %p", async (path) => {
    expectRefusal(await runCli(["put", "-", path], "x"), Exit.USAGE, "BAD_PATH");
    expectRefusal(await runCli(["cat", path]), Exit.USAGE, "BAD_PATH");
  });

  test("a path that is not UTF-8", async () => {
    const script = `exec "$0" stat "$(printf '/\\377\\376')"`;
    const child = Bun.spawn(["/bin/sh", "-c", script, builtBinary()], { stderr: "pipe" });
    expect(await child.stderr.text()).toContain("not valid UTF-8");
    expect(await child.exited).toBe(Exit.USAGE);
  });

  test("a typing error gets a suggestion", async () => {
    expect((await runCli(["statsu"])).stderr).toContain("did you mean `qdfs status`?");
  });

  test("wrong arguments are answered with the usage, and an unknown flag with its name", async () => {
    expect((await runCli(["put"])).stderr).toContain("wrong number of arguments. Usage: qdfs put <FILE|DIR|-> ... [PATH]");
    expect((await runCli(["server", "data", "--auto-purge"])).stderr).toContain("--auto-purge needs a value");
    expect((await runCli(["mv", "-n", "/a", "/b"])).stderr).toContain("mv has no option -n");
    expect((await runCli(["find", "/", "--name", "a", "--size", "9"])).stderr).toContain("find has no option --size");
  });

  test("a quorum that does not intersect is refused with the numbers", async () => {
    const { stderr } = await runCli(["supernode", "--port", "0", "--data", "/tmp/never-made", "--quorum", "n=3,w=2,r=1"]);
    expect(stderr).toMatch(/2 \+ 1|r \+ w|w \+ r/i);
  });
});

describe("a local problem ends with exit code 7", () => {
  const dir = temporaryDir();
  mkdirSync(join(dir, "tree"));
  test.each([join(dir, "missing"), join(dir, "tree"), "/dev/zero", "/proc/self/mem", "/proc/cpuinfo", "/dev/null"])(
    "put %s",
    async (file) => {
      expectRefusal(await runCli(["put", file, "/x"]), Exit.LOCAL, "LOCAL_FILE");
    },
  );

  test("put of a socket and of a pipe, without waiting for its other end", async () => {
    const socket = createServer().listen(join(dir, "socket"));
    Bun.spawnSync(["mkfifo", join(dir, "pipe")]);
    try {
      for (const name of ["socket", "pipe"])
        expectRefusal(await runCli(["put", join(dir, name), "/x"]), Exit.LOCAL, "LOCAL_FILE");
    } finally {
      socket.close();
    }
  });

  test("a file whose name begins with - needs no --", async () => {
    expectRefusal(await runCli(["put", "-dash.txt", "/x"]), Exit.LOCAL, "-dash.txt: no such file");
  });
});

// These tests mostly wait, because a server may just be starting.
describe("no cluster", () => {
  const file = join(temporaryDir(), "file");
  writeFileSync(file, "x");

  // test/client/map-holder.test.ts checks in virtual time how long this takes.
  test.concurrent.if(LONG)("is reported with exit code 5", async () => {
    expectRefusal(await runCli(["ls"]), Exit.UNAVAILABLE, "CLUSTER_UNREACHABLE");
  });

  test.concurrent("has this exit code in every command, also with flags that people are used to from ls and du", async () => {
    const lines = ["doctor --json", "bench --procs 2", ...(LONG ? ["ls -lh", "ls -la", "ls -h", "du -sh", "du -h"] : [])].map(
      (line) => line.split(" "),
    );
    for (const refused of await Promise.all(lines.map((args) => runCli(args))))
      expectRefusal(refused, Exit.UNAVAILABLE, "CLUSTER_UNREACHABLE");
  });

  test.concurrent("with --json the last line of stderr is the error", async () => {
    const { stderr, stdout, exit } = await runCli(["put", file, "/x", "--json"]);
    const last: unknown = JSON.parse(stderr.trim().split("\n").at(-1) ?? "");
    expect(last).toMatchObject({ error: { code: "CLUSTER_UNREACHABLE", retry: "later", details: expect.anything() } });
    expect({ stdout, exit }).toEqual({ stdout: "", exit: Exit.UNAVAILABLE });
  });

  test.concurrent("common flags may stand before the command, with or without =", async () => {
    const { stderr, exit } = await runCli(["--json", "--supernode=127.0.0.1:2", "--timeout", "9s", "--wait", "0s", "cat", "/x"]);
    expect(exit).toBe(Exit.UNAVAILABLE);
    expect(JSON.parse(stderr.trim().split("\n").at(-1) ?? "").error.message).toContain("127.0.0.1:2");
  });
});

test("an unreachable cluster is reported with its address and the cause, each once", async () => {
  expect((await runCli(["ls"])).stderr).toContain("no server of the cluster answers (127.0.0.1:1: connection refused).");
});

test("import takes the argument after a URL as its TARGET", async () => {
  const env = { AWS_ACCESS_KEY_ID: "key", AWS_SECRET_ACCESS_KEY: "secret" };
  expectRefusal(await runCli(["import", "http://127.0.0.1:1/photos", "/a/../b"], "", env), Exit.USAGE, "BAD_PATH");
});
