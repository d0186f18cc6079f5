/** `qdfs server` with one copy of each file, after the loss of the disks that held its keys and users. */
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SALVAGE_RUNBOOK } from "../../../src/core/cluster/map/salvage.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { builtBinary, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { addressIn } from "../../support/qdfs-server.ts";
import { spawnServer } from "../../support/spawn-server.ts";

const FILES = 40;
const ROOT = { accessKeyId: "root-user", secretAccessKey: "root-password" };
const USER = { accessKeyId: "alice", secretAccessKey: "alice-password" };
const LOST = ["dn2", "dn3", "dn4"];

interface Event {
  readonly event: string;
  readonly supernode: string;
}

function freePort(): number {
  using listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => {} } });
  return listener.port;
}

function spawn(home: string, args: readonly string[], env: Record<string, string>) {
  return spawnServer<Event>([builtBinary(), ...args], { cwd: home, env: { HOME: home, ...env } });
}

/** Resolves when the server has printed how to reach it. */
async function startServer(home: string, flags: readonly string[]) {
  const address = `127.0.0.1:${freePort()}`;
  const args = ["server", ...flags, "--address", address, "--port", "0", "--no-console", "--gateways", "1", "--json"];
  const server = spawn(home, args, { MINIO_ROOT_USER: ROOT.accessKeyId, MINIO_ROOT_PASSWORD: ROOT.secretAccessKey });
  const env = { QDFS_SUPERNODE: await addressIn(join(home, flags[0]), await server.ready) };
  const run = async (...words: string[]) => {
    const child = Bun.spawn([builtBinary(), ...words], { cwd: home, env: { HOME: home, ...env }, stderr: "pipe" });
    endWithThisProcess(child);
    const [stdout, stderr, exit] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
    return { stdout, stderr, exit };
  };
  const endpoint = `http://${address}`;
  const get = (name: string, key: typeof ROOT) => fetch(Bun.S3Client.presign(name, { ...key, endpoint, bucket: "photos" }));
  return { ...server, env, endpoint, run, get };
}

/** Leaves a stopped store of which only dn-1 is left. Returns the names of that DataNode's files. */
async function loseDisks(home: string, flags: readonly string[]): Promise<string[]> {
  mkdirSync(join(home, "photos"));
  for (let index = 0; index < FILES; index += 1) writeFileSync(join(home, "photos", `${index}`), `${index}`);
  const shape = ["--nodes", "4", "--quorum", "n=1,w=1,r=1", "--bucket", "photos"];
  await using server = await startServer(home, ["data", ...shape, ...flags]);
  expect(await server.run("put", "-r", "photos", "/photos")).toMatchObject({ exit: 0 });
  writeFileSync(join(home, "secret"), USER.secretAccessKey);
  const user = [USER.accessKeyId, "--secret-key-file", "secret", "--policy", "readwrite"];
  expect(await server.run("user", "add", ...user)).toMatchObject({ exit: 0 });
  await until(async () => (await server.get("0", USER)).ok, "the new user can read");
  const { stdout } = await server.run("ls", "-r", "--node", "dn-1", "/photos");
  await server[Symbol.asyncDispose]();
  for (const name of LOST) renameSync(join(home, "data", name), join(home, name));
  return stdout.match(/\d+$/gm) ?? [];
}

for (const [kind, flags] of [
  ["an open", []],
  ["a secure", ["--secure"]],
] as const)
  test.if(LONG)(`${kind} store refuses what it cannot authorize, and its remaining files are salvaged`, async () => {
    using home = scratch();
    const left = await loseDisks(home.path, flags);
    expect(left.length).toBeWithin(1, FILES);
    await using server = await startServer(home.path, ["data", "--nodes", "1", ...flags]);
    await until(
      async () => (await server.run("remove", "--dead", "dn-2", "--accept-loss")).stderr.includes(SALVAGE_RUNBOOK),
      "the refusal names the runbook",
    );
    expect((await server.run("doctor")).stdout).toContain(SALVAGE_RUNBOOK);
    expect((await fetch(`${server.endpoint}/minio/health/live`)).status).toBe(200);
    for (const answer of await Promise.all([server.get(`${left[0]}`, USER), fetch(`${server.endpoint}/photos/${left[0]}`)]))
      expect([answer.status, await answer.text()]).toEqual([503, expect.stringContaining("Salvage a cluster")]);

    expect((await server.run("get", "-r", "--consistency", "eventual", "/", "salvaged")).stderr).toContain(SALVAGE_RUNBOOK);
    const salvaged = join(home.path, "salvaged", "photos");
    expect(readdirSync(salvaged).sort()).toEqual(left.toSorted());
    for (const name of left) expect(readFileSync(join(salvaged, name), "utf8")).toBe(name);
    await server[Symbol.asyncDispose]();
    expect(server.child.exitCode).toBe(0);

    await using fresh = await startServer(home.path, ["new", ...flags]);
    expect(await fresh.run("sync", "salvaged", "qdfs:/")).toMatchObject({ exit: 0 });
    for (const name of left) expect(await (await fresh.get(name, ROOT)).text()).toBe(name);
  });

test.if(LONG)("S3 opens by itself if the missing DataNodes were only late", async () => {
  using home = scratch();
  await loseDisks(home.path, []);
  await using server = await startServer(home.path, ["data", "--nodes", "1"]);
  await using late = new AsyncDisposableStack();
  for (const name of LOST) late.use(spawn(home.path, ["datanode", "--data", name, "--port", "0"], server.env));
  await until(() => server.rows.length > 1, "S3 opens");
  expect(server.rows.map(({ event }) => event)).toEqual(["waiting", "ready"]);
  await until(async () => (await server.get("0", USER)).ok, "the user can read again");
});
