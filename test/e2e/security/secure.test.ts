/** Secure clusters of real processes: who gets in, and who sees what. For attacks, see intruders.test.ts. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { withShiftedWall } from "../../../src/adapters/runtime/shifted-wall.ts";
import { connect } from "../../../src/client/connect.ts";
import { formatToken, tokenIn } from "../../../src/core/access/token.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { parseQuorumSpec } from "../../../src/core/cluster/quorum/quorum-spec.ts";
import { SCRUB_PERIOD_MS } from "../../../src/core/limits.ts";
import { Want } from "../../../src/core/wire/generated/messages.ts";
import { serveDataNode } from "../../../src/datanode/serve.ts";
import { serveSuperNode } from "../../../src/supernode/serve.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { ServerProcess } from "../../../src/tools/server-process.ts";
import { builtBinary, fails, putText, scratch, startCluster, textOf, until } from "../../support/harness.ts";
import { Intruder, stolenFrom } from "../../support/intruder.ts";
import { LONG } from "../../support/long.ts";
import { codeFrom } from "../../support/refusal.ts";
import { spawnServer } from "../../support/spawn-server.ts";
import { withCommandsInProcess } from "../commands-in-process.ts";
import { OtherSuperNode } from "../other-supernode.ts";

let cluster: LocalCluster;
/** The token of a writer in /photos. */
let camera = "";
beforeAll(async () => {
  cluster = withCommandsInProcess(await startCluster({ superFlags: ["--secure"] }));
  await Promise.all([
    putText(cluster, "/secret/a", "a secret"),
    putText(cluster, "/photos/2026/a", "a photo"),
    putText(cluster, "/photos-private/b", "another"),
  ]);
  camera = await tokenFor("--role", "writer", "--prefix", "/photos", "--name", "camera");
});
afterAll(() => cluster?.stop());

async function tokenFor(...flags: readonly string[]): Promise<string> {
  const [made] = await cluster.rows<{ readonly token: string }>(["token", "create", ...flags, "--wait", "5m"]);
  return made?.token ?? "";
}

const as = (token: string) => ({ env: { QDFS_SUPERNODE: token } });

test("a reader of one directory sees that directory, and the way to it", async () => {
  const { env } = as(await tokenFor("--prefix", "/photos", "--name", "guest"));
  const shown = async (...args: string[]) => (await cluster.ok(args, { env })).stdout.toString();
  expect(await shown("ls")).toBe("/photos/\n");
  expect(await shown("ls", "-r", "/photos")).toBe("/photos/2026/a\n");
  expect(await shown("find", "/photos")).toBe("/photos/2026/a\n");
  expect(await shown("du", "/photos")).toContain("1 file");
  expect(await shown("tree", "/photos")).toContain("a  7 B");
  for (const all of [["ls", "-r"], ["du"], ["find"], ["tree"], ["trash"], ["ls", "/secret"], ["ls", "/photos-private"]])
    expect((await fails(cluster, Exit.DENIED, all, { env })).stderr).toContain("guest has access to /photos, not to /");
  for (const denied of [
    ["cat", "/secret/a"],
    ["rm", "/photos/2026/a"],
    ["repair", "/photos/2026/a"],
    ["token", "ls"],
  ])
    await fails(cluster, Exit.DENIED, denied, { env });
});

test("the author of a change is who has made it, whatever the client says", async () => {
  const { env } = as(camera);
  const mallory = { env: { ...env, USER: "mallory" } };
  await cluster.ok(["put", "-", "/photos/signed"], { ...mallory, stdin: "1" });
  await cluster.ok(["rm", "/photos/signed"], mallory);
  await cluster.ok(["restore", "/photos/signed@1"], mallory);
  await cluster.ok(["cp", "/photos/signed", "/photos/copied"], mallory);
  const versions = ["/photos/signed", "/photos/copied"].map((path) => cluster.rows<{ readonly by: string }>(["versions", path]));
  expect((await Promise.all(versions)).flat().map(({ by }) => by)).toEqual(Array(4).fill("camera"));
});

test("other users of the machine cannot read the data", async () => {
  await putText(cluster, "/secret/large", "x".repeat(100_000)); // in a file of its own
  const directories = [cluster.supernode, ...cluster.nodes].map(({ ready }) => ready.dataDir);
  const inside = directories.flatMap((directory) =>
    readdirSync(directory, { recursive: true, encoding: "utf8" }).map((name) => join(directory, name)),
  );
  const readable = [...directories, ...inside].filter((place) => (statSync(place, { throwIfNoEntry: false })?.mode ?? 0) & 0o077);
  expect(readable).toEqual([]);
});

test("a server whose port is in use leaves nothing behind", async () => {
  using files = scratch();
  const port = cluster.supernode.ready.grpc.split(":").at(-1) ?? "";
  const accounts = () => cluster.rows<{ readonly name: string }>(["token", "ls"]);
  const env = as(await tokenFor("--node"));
  const before = await accounts();
  for (const [args, busy] of [
    [["datanode"], "--port"],
    [["datanode", "--port", "0"], "--http-port"],
    [["supernode", "--secure"], "--port"],
  ] as const) {
    const { stderr } = await fails(cluster, Exit.USAGE, [...args, busy, port, "--data", join(files.path, "new")], env);
    expect(stderr).toContain(`port ${port} is in use`);
  }
  expect(readdirSync(files.path)).toEqual([]);
  expect((await accounts()).map(({ name }) => name)).toEqual(before.map(({ name }) => name));
});

test("every bad token gets a sentence that says what to do", async () => {
  await using other = await startCluster({ superFlags: ["--secure"], nodes: 0, wait: false });
  const [own, foreign] = [tokenIn([cluster.address]), tokenIn([other.address])];
  if (own === undefined || foreign === undefined) throw new Error("the clusters are not secure");
  await cluster.ok(["nodes", "--supernode", other.address]); // so its certificate is known here
  const revoked = await tokenFor("--name", "former");
  await cluster.ok(["token", "revoke", "former"]);
  const tokens = {
    missing: [own.addresses.join(), "this cluster is secure. Log in with a token: qdfs login"],
    wrong: [formatToken({ ...own, seed: foreign.seed }), "does not know the key, or has revoked it. Log in with a token"],
    revoked: [revoked, "does not know the key, or has revoked it. Log in with a token"],
    expired: [await tokenFor("--ttl", "1ms", "--name", "old"), "the token of old has expired. An administrator makes a new one"],
    foreign: [
      formatToken({ ...foreign, addresses: own.addresses }),
      "does not belong to the token's cluster. Check the address, or log in",
    ],
  };
  using files = scratch();
  const datanode = ["datanode", "--port", "0", "--data"];
  const uses = [["put", "-", "/x"], ["get", "/secret/a", "-"], ["cat", "/secret/a"], ["ls"], ["status"], datanode];
  for (const [kind, [token = "", words = ""]] of Object.entries(tokens))
    for (const args of LONG || kind === "revoked" ? uses : [["cat", "/secret/a"], datanode]) {
      const own = args === datanode ? [...args, join(files.path, kind)] : args;
      const { stderr } = await fails(cluster, Exit.DENIED, own, as(token));
      // A DataNode cannot log in, so it gets the same cause, but other advice.
      expect(stderr).toContain(args === datanode ? words.split(". ")[0] : words);
      if (args === datanode) expect(stderr).toContain("qdfs token create --node");
    }
});

test("a revoked token is refused at once, also on open connections", async () => {
  const token = await tokenFor("--name", "dismissed", "--role", "writer");
  const client = await connect({ addresses: [token], cacheDir: null });
  await client.put("/photos/last", Buffer.from("still here"));
  await cluster.ok(["token", "revoke", "dismissed"]);
  expect(await codeFrom(client.read("/photos/last"))).toBeDefined();
  await until(async () => (await codeFrom(client.read("/photos/last"))) === "ACCESS_DENIED", "the client knows why");
  expect(await codeFrom(client.put("/photos/last", Buffer.from("again")))).toBe("ACCESS_DENIED");
  await client.close();
  expect(await textOf(cluster, "/photos/last")).toBe("still here");
  expect((await fails(cluster, Exit.PRECONDITION, ["token", "revoke", "admin"])).stderr).toContain("this is the last admin");
});

test("a new token does not end another one of the same name, unless that has expired", async () => {
  const first = await tokenFor("--name", "laptop");
  const { stderr } = await fails(cluster, Exit.PRECONDITION, ["token", "create", "--name", "laptop"]);
  expect(stderr).toContain("there is a token called laptop. Choose another name, or revoke that one first");
  await cluster.ok(["ls"], as(first));
  await tokenFor("--name", "former-laptop", "--ttl", "1ms");
  await cluster.ok(["ls"], as(await tokenFor("--name", "former-laptop")));
});

test.if(LONG)("a token that expires is refused on open connections, too", async () => {
  const client = await connect({ addresses: [await tokenFor("--name", "visitor", "--ttl", "5s")], cacheDir: null });
  expect((await client.read("/secret/a")).bytes.length).toBeGreaterThan(0);
  await until(async () => (await codeFrom(client.read("/secret/a"))) !== undefined, "the token expires");
  expect(await codeFrom(client.read("/secret/a"))).toBe("ACCESS_DENIED");
  await client.close();
});

test("a compromised DataNode is shut out at once", async () => {
  await using small = await startCluster({ superFlags: ["--secure"] });
  await putText(small, "/a", "kept");
  await small.ok(["token", "revoke", "dn-3"]);
  using thief = new Intruder(stolenFrom(join(small.dir, "dn3")), 3);
  const read = { read: { path: "/a", want: Want.CONTENT, version: 0 } };
  expect(await codeFrom(thief.ask(small.node(0).ready.grpc, read))).toBe("ACCESS_DENIED");
  await until(async () => !small.node(2).running, "the DataNode has ended");
  await putText(small, "/a", "still at work");
  expect(await textOf(small, "/a")).toBe("still at work");
  expect((await fails(small, Exit.PRECONDITION, ["token", "revoke", "dn-2"])).stderr).toContain("dn-3 has had no keys");
});

test.if(LONG)("a lost SuperNode is replaced with the recovery key, and all tokens still work", async () => {
  await using small = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", superFlags: ["--secure"] });
  const { recoveryKey = "" } = small.supernode.ready;
  await putText(small, "/a", "kept");
  const from = ["--recover-from", small.node(0).ready.grpc];
  const early = ["supernode", "--port", "0", "--data", join(small.dir, "early"), ...from, "--recovery-key", recoveryKey];
  expect((await fails(small, Exit.DENIED, early)).stderr).toContain(`is still running at ${small.supernode.ready.grpc}`);
  await small.supernode.stop("SIGKILL");
  const data = ["--port", "0", "--data", join(small.dir, "refused")];
  expect((await fails(small, Exit.DENIED, ["supernode", ...data, ...from])).stderr).toContain("Give the recovery key");
  const wrong = ["--recovery-key", `qdfs-recovery-${"A".repeat(22)}`];
  expect((await fails(small, Exit.DENIED, ["supernode", ...data, ...from, ...wrong])).stderr).toContain("not the recovery key");
  await using rebuilt = new OtherSuperNode(small, "rebuilt", ...from, "--recovery-key", recoveryKey);
  const { admin } = await rebuilt.start();
  expect(admin).toBeUndefined();
  // The old token has the old address. DataNodes know the new one soon.
  expect((await small.ok(["ls", "--wait", "5m"])).stdout.toString()).toBe("/a\n");
  const [made] = await small.rows<{ readonly token: string }>(["token", "create", "--node"]);
  await small.addNode().start("--supernode", made?.token ?? ""); // it has the key of the cluster, so it can admit others
});

test.if(LONG)("the list of processes shows no token of a cluster that `qdfs up` has made", async () => {
  using files = scratch();
  const env = { HOME: files.path, PATH: process.env.PATH ?? "" };
  const args = ["up", "--secure", "--temp", "--no-s3", "--port", "0", "--json"];
  await using up = spawnServer<{ supernode: string; processes: { pid: number }[] }>([builtBinary(), ...args], { env });
  const { supernode, processes } = await up.ready;
  const pids = processes.map(({ pid }) => pid).join(",");
  const shown = Bun.spawnSync(["ps", "-ww", "-o", "args=", "-p", pids]).stdout.toString();
  expect(supernode).toStartWith("qdfs1-");
  expect(shown.match(/ datanode /g)).toHaveLength(3);
  expect(shown).not.toContain("qdfs1-");
});

// Only Linux has all of 127.0.0.0/8.
test.if(LONG && process.platform === "linux")("the first start prints the commands for all other machines", async () => {
  using files = scratch();
  const env = { HOME: files.path, PATH: process.env.PATH ?? "", NO_COLOR: "1" };
  const dir = (name: string) => join(files.path, name);
  const args = ["--host", "127.0.0.2", "--port", "0", "--secure", "--data", dir("super")];
  let said = "";
  await using terminal = new Bun.Terminal({ cols: 500, data: (_, bytes) => (said += Buffer.from(bytes).toString()) });
  const superNode = Bun.spawn([builtBinary(), "supernode", ...args], { env, terminal });
  const nodes: ServerProcess[] = [];
  try {
    await until(() => said.includes("Keep it elsewhere"), "the last line is printed");
    const [, token = ""] = /^ {2}echo (\S+) \| qdfs login$/m.exec(said) ?? [];
    const [, QDFS_SUPERNODE = "", toJoin = ""] = /^ {2}QDFS_SUPERNODE=(\S+) qdfs datanode (.+)$/m.exec(said) ?? [];
    for (const host of ["127.0.0.2", "127.0.0.3", "127.0.0.4"]) {
      const words = toJoin.replace("DIR", dir(host)).replace("HOST", host).split(" ");
      const node = new ServerProcess(builtBinary(), "datanode", (port) => [...words, "--port", port], dir(`log-${host}`), {
        ...env,
        QDFS_SUPERNODE,
      });
      nodes.push(node);
      await node.start();
    }
    const qdfs = async (...typed: string[]) => await runCommand(builtBinary(), typed, { env, stdin: "from anywhere" });
    expect((await qdfs("login", token)).stdout.toString()).toContain("All commands use it from now on");
    expect((await qdfs("put", "-", "/a", "--wait", "1m")).exit).toBe(Exit.DONE);
    expect((await qdfs("nodes")).stdout.toString()).toMatch(/127\.0\.0\.2:.*127\.0\.0\.3:.*127\.0\.0\.4:/s);
  } finally {
    superNode.kill("SIGKILL");
    await Promise.all([superNode.exited, ...nodes.map((node) => node.stop())]);
  }
});

test("machines with wrong clocks make a secure cluster, and use it", async () => {
  using files = scratch();
  const YEAR_MS = 365 * 24 * 3_600_000;
  const at = (name: string, shiftMs: number) => ({
    host: "127.0.0.1",
    port: 0,
    httpPort: 0,
    dataDir: join(files.path, name),
    runtime: withShiftedWall(realRuntime("quiet"), () => shiftMs),
  });
  const superNode = await serveSuperNode({ ...at("super", YEAR_MS), secure: true, quorum: parseQuorumSpec("n=1,w=1,r=1") });
  const { admin = "" } = superNode.founded ?? {};
  const qdfs = async (...args: string[]) => (await cluster.ok(args, as(admin))).stdout.toString();
  // This clock is right, so a year behind that of the SuperNode. The token is valid for an hour nevertheless.
  const { token } = JSON.parse(await qdfs("token", "create", "--node", "--json"));
  const own = { supernodes: [token], zone: "", weight: 1, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS };
  const node = await serveDataNode({ ...at("dn1", -YEAR_MS), ...own });
  await cluster.ok(["put", "-", "/a"], { ...as(admin), stdin: "in time" });
  expect(await qdfs("cat", "/a")).toBe("in time");
  await node.drain();
  await superNode.drain();
});
