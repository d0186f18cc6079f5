/** An open store belongs to the user who runs it. These tests run stores and commands as several users, so they need root. */
import { describe, expect, test } from "bun:test";
import { randomInt } from "node:crypto";
import { chmodSync, chownSync, copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { freePorts } from "../../support/free-ports.ts";
import { builtBinary, bytesOf, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_10_0, releaseOf } from "../../support/old-release.ts";
import { spawnServer } from "../../support/spawn-server.ts";

const CAN_RUN = process.platform === "linux" && process.getuid?.() === 0 && Bun.which("setpriv") !== null;
if (!CAN_RUN) process.stderr.write("\n*** SKIPPED: the tests with other users need root and setpriv\n");

const SALARIES = "anna earns 5000";
const ROOT_KEY = { MINIO_ROOT_USER: "my-key", MINIO_ROOT_PASSWORD: "my-own-secret" };
const PROBES = ["gRPC health", "gateway's health", "gateway's metrics", "health", "metrics"];
const OF_PROGRAMS = ["control", "gRPC control", "gRPC files", "gRPC reflection", "gRPC session", "poll", "session"];
const OF_URLS = ["bare POST", "chunk", "console's content", "console's listing", "console's status"];
const WITHOUT_SOCK_DIAG = [process.execPath, join(import.meta.dir, "without-sock-diag.ts")];

/** A directory with two users, whose IDs nobody else on this machine has. Disposal stops what they have started. */
class Machine implements AsyncDisposable {
  readonly #stack = new AsyncDisposableStack();
  readonly top = this.#stack.use(scratch()).path;
  readonly owner = randomInt(1_000_000, 2_000_000_000);
  readonly other = this.owner + 1;
  readonly binary = this.install(builtBinary());
  readonly data = join(this.top, String(this.owner), "data");
  port = 0;

  static async make(): Promise<Machine> {
    const machine = new Machine();
    machine.port = await freePorts();
    chmodSync(machine.top, 0o1777);
    for (const uid of [0, machine.owner, machine.other]) {
      mkdirSync(join(machine.top, String(uid)), { mode: 0o700 });
      chownSync(join(machine.top, String(uid)), uid, uid);
    }
    return machine;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** The checkout may be in a directory that other users cannot enter. */
  install(program: string): string {
    const copy = join(this.top, basename(program));
    copyFileSync(program, copy);
    return copy;
  }

  as(uid: number, program = [this.binary]): string[] {
    return [Bun.which("setpriv"), `--reuid=${uid}`, `--regid=${uid}`, "--clear-groups", "--pdeathsig=KILL", ...program];
  }

  env(uid: number) {
    return { PATH: process.env.PATH, HOME: join(this.top, String(uid)), TMPDIR: this.top };
  }

  spawn(uid: number, words: readonly string[], program = this.as(uid)) {
    const env = { ...this.env(uid), ...ROOT_KEY };
    return this.#stack.use(spawnServer<string>([...program, ...words], { env, cwd: env.HOME }));
  }

  async start(words: readonly string[], program?: string[]) {
    const server = this.spawn(this.owner, words, program);
    await server.ready;
    return server;
  }

  /** `qdfs server DIR` */
  server(flags: readonly string[] = [], program?: string[]) {
    const ports = ["--address", `127.0.0.1:${this.port + 2}`, "--port", String(this.port)];
    return this.start(["server", this.data, ...ports, "--gateways", "1", ...flags], program);
  }

  up(flags: readonly string[] = [], program?: string[]) {
    const ports = ["--port", String(this.port), "--s3-port", String(this.port + 2)];
    return this.start(["up", "--data", this.data, "--nodes", "1", ...ports, ...flags], program);
  }

  supernode(flags: readonly string[] = []) {
    return ["supernode", "--port", String(this.port), "--data", "super", "--quorum", "n=1,w=1,r=1", ...flags];
  }

  datanode(flags: readonly string[] = [], index = 1) {
    return ["datanode", "--port", String(this.port + index), "--data", `node${index}`, "--supernode", this.address, ...flags];
  }

  async run(uid: number, words: readonly string[], input: string | Buffer = "", program = this.as(uid)) {
    const env = { ...this.env(uid), QDFS_SUPERNODE: this.address };
    const child = Bun.spawn([...program, ...words], { env, cwd: env.HOME, stdin: Buffer.from(input), stderr: "pipe" });
    const [out, error, exit] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
    return { out, error, exit };
  }

  async ok(uid: number, words: readonly string[], input?: string | Buffer, program?: string[]): Promise<string> {
    const { out, error, exit } = await this.run(uid, words, input, program);
    expect({ words, exit, error: exit === 0 ? "" : error }).toEqual({ words, exit: 0, error: "" });
    return out;
  }

  async fill(program?: string[]): Promise<void> {
    await this.ok(this.owner, ["put", "-", "/payroll/salaries.txt", "--wait", "2m"], SALARIES, program);
    await this.ok(this.owner, ["put", "-", "/payroll/scans.bin"], bytesOf(1 << 20), program);
  }

  /** Every port on which a process of the owner listens. */
  ports(): readonly number[] {
    const rows = ["tcp", "tcp6"].flatMap((table) => readFileSync(`/proc/net/${table}`, "latin1").split("\n"));
    const own = rows.map((row) => row.trim().split(/\s+/)).filter((row) => row[3] === "0A" && Number(row[7]) === this.owner);
    return [...new Set(own.map((row) => Number.parseInt(row[1].split(":")[1], 16)))];
  }

  /** What this user gets from all ports of the owner. */
  async tryPorts(uid: number): Promise<{ admitted: string[]; text: string }> {
    const files = readdirSync(join(this.top, String(this.owner)), { recursive: true, encoding: "utf8" });
    const chunk = files.flatMap((path) => /chunks\/\w\w\/(.+)$/.exec(path)?.[1] ?? [])[0];
    expect(chunk).toBeDefined();
    const words = [String(uid), chunk, ...this.ports().map(String)];
    return JSON.parse(await this.ok(uid, words, "", [process.execPath, join(import.meta.dir, "try-ports.ts")]));
  }

  /** Nothing but probes gets in, and the refusal of a command names the way in. */
  async expectClosed(advice = "--allow-other"): Promise<void> {
    const { admitted, text } = await this.tryPorts(this.other);
    expect(admitted.filter((way) => !PROBES.includes(way))).toEqual([]);
    expect(admitted).toEqual(expect.arrayContaining(["gRPC health", "health", "metrics"]));
    expect(text.replaceAll("/payroll/salaries.txt", "").replaceAll(/<(BucketName|Key)>.*?<\//g, "")).not.toMatch(/payroll|earns/);
    for (const flags of [[], ["--grpc"]]) {
      const { out, error } = await this.run(this.other, ["cat", "/payroll/salaries.txt", ...flags]);
      expect({ out, error }).toEqual({ out: "", error: expect.stringContaining(advice) });
      expect(error).not.toContain("no server");
    }
  }

  async expectReadable(uid: number): Promise<void> {
    for (const flags of [[], ["--grpc"]]) expect(await this.ok(uid, ["cat", "/payroll/salaries.txt", ...flags])).toBe(SALARIES);
    expect((await this.ok(uid, ["cat", "/payroll/scans.bin"])).length).toBeGreaterThan(500_000);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }
}

describe.if(CAN_RUN)("another user gets nothing from any port", () => {
  test("of `qdfs up`, which its owner and root can use in every way", async () => {
    await using machine = await Machine.make();
    await machine.up();
    await machine.fill();
    await machine.expectClosed();
    for (const uid of [machine.owner, 0]) {
      expect((await machine.tryPorts(uid)).admitted).toEqual(expect.arrayContaining([...OF_PROGRAMS, ...OF_URLS]));
      await machine.expectReadable(uid);
    }
  });

  test("of `qdfs server DIR`, where not even root gets anything by fetching a URL", async () => {
    await using machine = await Machine.make();
    await machine.server();
    await machine.fill();
    await machine.expectClosed();
    const { admitted, text } = await machine.tryPorts(0);
    expect(admitted).toEqual([...OF_PROGRAMS, ...PROBES].sort());
    expect(text).not.toContain(SALARIES);
    await machine.expectReadable(0);
  });

  test("of separate servers and of `qdfs console`, and that user's DataNode cannot join", async () => {
    await using machine = await Machine.make();
    await machine.start(machine.supernode());
    await machine.start(machine.datanode());
    await machine.fill();
    const page = await machine.start(["console", "--json", "--supernode", machine.address]);
    await machine.expectClosed();
    const opening = `process.setuid(${machine.other}); const r = await fetch("${page.rows[0].link}", { proxy: false }); console.log(await r.text())`;
    expect(await machine.ok(machine.other, ["-e", opening], "", [process.execPath])).toContain("--allow-other");
    expect((await fetch(page.rows[0].link, { redirect: "manual", proxy: false })).status).toBe(303);
    for (const flags of [[], ["--allow-other"]]) {
      const intruder = machine.spawn(machine.other, machine.datanode(flags, 3));
      expect(await intruder.exited).not.toBe(0);
      expect(intruder.log()).toContain("--allow-other");
      expect(intruder.log()).not.toContain("qdfs token");
    }
    expect(JSON.parse(await machine.ok(machine.owner, ["status", "--json"])).nodes).toHaveLength(1);
  });

  test.if(LONG)("of a store that is only becoming secure", async () => {
    await using machine = await Machine.make();
    const first = await machine.start(machine.supernode());
    await machine.start(machine.datanode());
    await machine.fill();
    await first[Symbol.asyncDispose]();
    await machine.start(machine.supernode(["--secure"]));
    await machine.expectClosed();
    await machine.ok(machine.owner, ["ls", "/payroll", "--wait", "2m"]);
  });

  test.if(LONG)("of a secure `qdfs server`", async () => {
    await using machine = await Machine.make();
    const open = await machine.server();
    await machine.fill();
    await open[Symbol.asyncDispose]();
    await machine.server(["--secure"]);
    await machine.expectClosed("ACCESS_DENIED");
  });

  test.if(LONG)("of a store that 0.10.0 has made", async () => {
    await using machine = await Machine.make();
    const old = machine.as(machine.owner, [machine.install(releaseOf(RELEASE_0_10_0.commit))]);
    const former = await machine.server([], old);
    await machine.fill(old);
    await former[Symbol.asyncDispose]();
    await machine.server();
    await machine.expectClosed();
    await machine.expectReadable(machine.owner);
  });
});

test.if(CAN_RUN)("--allow-other lets other users in", async () => {
  await using machine = await Machine.make();
  await machine.up(["--allow-other"]);
  await machine.fill();
  expect((await machine.tryPorts(machine.other)).admitted).toEqual(expect.arrayContaining([...OF_PROGRAMS, ...OF_URLS]));
  await machine.expectReadable(machine.other);
});

test.if(CAN_RUN)("a DataNode does not join another user's SuperNode, even if that would have it", async () => {
  await using machine = await Machine.make();
  await machine.start(machine.supernode(["--allow-other"]));
  const node = machine.spawn(machine.other, machine.datanode());
  expect(await node.exited).not.toBe(0);
  expect(node.log()).toContain("only if all have --allow-other");
  await machine.spawn(machine.other, machine.datanode(["--allow-other"], 3)).ready;
});

describe.if(CAN_RUN)("a token closes the store", () => {
  test("in a sandbox without sock_diag, where commands, the library and the link find it after each start", async () => {
    await using machine = await Machine.make();
    const sandboxed = [...WITHOUT_SOCK_DIAG, ...machine.as(machine.owner)];
    const first = await machine.up([], sandboxed);
    await machine.fill();
    await machine.expectClosed();
    const line = await until(() => first.rows.find((row) => row.includes("in your browser")), "the link to the console");
    const [, link, path] = /(http:\S+key=)TOKEN, where TOKEN is in (\S+)/.exec(line);
    const token = readFileSync(path, "latin1");
    expect(statSync(path).mode & 0o077).toBe(0);
    expect(first.rows.join("\n") + first.log()).not.toContain(token);

    const open = (url: string, headers = {}) => fetch(url, { headers, redirect: "manual", proxy: false });
    const content = new URL("/api/content?path=/payroll/salaries.txt", link).href;
    expect((await open(content)).status).toBe(401);
    expect((await open(`${link}${"0".repeat(32)}`)).status).toBe(401);
    const [cookie] = (await open(`${link}${token}`)).headers.get("set-cookie").split(";");
    expect(await (await open(content, { cookie })).text()).toBe(SALARIES);

    await first[Symbol.asyncDispose]();
    await machine.up([], sandboxed);
    expect((await open(content, { cookie })).status).toBe(401);
    for (const uid of [machine.owner, 0]) await machine.expectReadable(uid);
    // A service has a temporary directory of its own, which root does not see.
    rmSync(join(machine.top, `qdfs-tokens-${machine.owner}`), { recursive: true });
    await machine.expectReadable(0);
    const reading = `const { connect } = await import("${join(import.meta.dir, "../../../src/library.ts")}");
      const client = await connect({ addresses: ["localhost:${machine.port}"] });
      console.log((await client.stat("/payroll/salaries.txt")).path);
      await client.close();`;
    expect(await machine.ok(0, ["-e", reading], "", [process.execPath])).toContain("salaries.txt");
  });

  const AS_OVERFLOW = ["unshare", "--map-user=65534", "--map-group=65534"];
  const hasNamespaces = CAN_RUN && Bun.spawnSync(["setpriv", "--reuid=1", "sh", "-c", `${AS_OVERFLOW.join(" ")} true`]).success;
  test.if(LONG && hasNamespaces)("if the owner has the uid under which a user namespace shows all strangers", async () => {
    await using machine = await Machine.make();
    await machine.up([], machine.as(machine.owner, [...AS_OVERFLOW, machine.binary]));
    await machine.fill();
    await machine.expectClosed();
  });
});
