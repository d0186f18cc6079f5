/** Servers whose wall clocks are wrong by years. The clocks of TLS are wrong, too (wrong-clock.c). */
import { expect, test } from "bun:test";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { builtBinary, putText, scratch, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_4_0, releaseOf } from "../../support/old-release.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { ROOT_KEY, type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { WrongClock } from "../wrong-clock.ts";

const YEAR_S = 365 * 24 * 3_600;
const compiler = process.platform === "linux" ? Bun.which("cc") : null;

test.if(LONG && compiler !== null)(
  "a secure cluster starts by itself after two years, also if its clocks are years apart",
  async () => {
    using files = scratch();
    const clock = new WrongClock(files.path);
    const beWrongBy = (years: number): void => clock.setForNewProcesses(years * YEAR_S);
    const { env } = clock;
    await using cluster = await startCluster({ superFlags: ["--secure"], nodes: 0, wait: false, env });
    const yearsWrong = [3, -5, 0];
    for (const years of yearsWrong) {
      beWrongBy(years);
      await cluster.addNode().start();
      beWrongBy(0);
      await cluster.waitFor(({ nodes }) => nodes.every(({ state }) => state === "up"));
    }
    const isWhole = () => cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.length === 3);
    await isWhole();
    await putText(cluster, "/a", "before");
    const servers = [cluster.supernode, ...cluster.nodes];
    for (const server of servers) await server.stop("SIGTERM");
    for (const [index, server] of servers.entries()) {
      beWrongBy(2 + (yearsWrong[index - 1] ?? 0));
      await server.start();
    }
    await isWhole();
    for (const years of [2, -8]) {
      beWrongBy(years);
      expect(await textOf(cluster, "/a")).toBe("before");
      await putText(cluster, `/b${years}`, "after");
    }
    const { stdout } = await cluster.run(["doctor", "--json"]);
    const { nodes }: { readonly nodes: readonly { readonly clockAheadMs: number }[] } = JSON.parse(stdout.toString());
    const years = nodes.map(({ clockAheadMs }) => Math.round(clockAheadMs / 1000 / YEAR_S));
    expect(years).toEqual([10, 13, 5, 10]); // ahead of the last client
  },
);

const DAY_MS = 86_400_000;

/** Sends an S3 request that is dated by the right time. */
function request({ s3 }: TestMachine, method: string, path: string, headers = {}, body = ""): Promise<Response> {
  return new S3Caller({ endpoint: s3, ...ROOT_KEY }).send(method, path, { headers, body, signsBody: true, keepalive: false });
}

async function createLockedBucket(machine: TestMachine): Promise<void> {
  const rule = "<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>";
  const body = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${rule}</ObjectLockConfiguration>`;
  expect((await request(machine, "PUT", "/locked", { "x-amz-bucket-object-lock-enabled": "true" })).status).toBe(200);
  expect((await request(machine, "PUT", "/locked?object-lock", {}, body)).status).toBe(200);
}

/** New objects get the right time and the right default retention, and cannot be deleted. */
async function checkLocks(machine: TestMachine): Promise<void> {
  for (let number = 0; number < 10; number += 1) {
    const path = `/locked/${crypto.randomUUID()}`;
    const put = await request(machine, "PUT", path, {}, "x");
    expect(put.status, await put.text()).toBe(200);
    const { headers } = await request(machine, "HEAD", path);
    const inDays = (name: string): number => (Date.parse(headers.get(name) ?? "") - Date.now()) / DAY_MS;
    expect(inDays("last-modified")).toBeCloseTo(0);
    expect(inDays(LOCK.UNTIL)).toBeCloseTo(1);
    expect((await request(machine, "DELETE", `${path}?versionId=${headers.get("x-amz-version-id")}`)).status).toBe(403);
  }
}

async function clockFindings(machine: TestMachine): Promise<{ kind: string; what: string; fix: string[] }[]> {
  const { findings } = JSON.parse((await machine.run(["doctor", "--json"])).stdout.toString());
  return findings.filter(({ kind }) => /^clock-|^cluster-time/.test(kind));
}

async function startAlone(network: TestNetwork, clock: WrongClock) {
  const [machine] = network.machines;
  Object.assign(machine.variables, clock.env);
  delete machine.variables.QDFS_SUPERNODE;
  return await machine.start([`${network.mount}/data1`, "--secure"]).ready;
}

test.if(WITH_MACHINES && compiler !== null)(
  "a single machine keeps its time after a boot in 1970, and a clock that returns from a jump revives no token",
  async () => {
    using files = scratch();
    const clock = new WrongClock(files.path);
    await using network = await TestNetwork.create(1);
    const [machine] = network.machines;
    await startAlone(network, clock);
    await createLockedBucket(machine);
    await machine.stop();
    clock.set(60 - Date.now() / 1_000);
    await startAlone(network, clock);
    await checkLocks(machine);
    clock.set(0);
    await until(async () => (await clockFindings(machine)).length === 0, "the clock is accepted");

    await machine.ok(["put", "-", "/file"], { stdin: "x" });
    const newReader = async () => {
      const [{ token }] = await machine.rows(["token", "create", "--role", "reader", "--ttl", "1h"]);
      const options = { env: { QDFS_SUPERNODE: token } };
      await machine.ok(["cat", "/file"], options);
      return async () => (await machine.run(["cat", "/file"], options)).stderr.toString();
    };
    const readError = await newReader();
    clock.set(YEAR_S / 12);
    await until(async () => (await clockFindings(machine)).length === 1, "the jump is reported");
    expect(await readError()).toContain("has expired");
    await machine.stop();
    await startAlone(network, clock);
    await newReader();
    await machine.stop();
    clock.set(0);
    await startAlone(network, clock);
    expect(await readError()).toContain("has expired");
    await newReader();
    await checkLocks(machine);
    expect(await clockFindings(machine)).toEqual([]);
  },
);

test.if(WITH_MACHINES && compiler !== null)("links and sessions follow a clock that was set back", async () => {
  using files = scratch();
  const clock = new WrongClock(files.path);
  await using network = await TestNetwork.create(1);
  const [machine] = network.machines;
  clock.set(5 * 3_600);
  await startAlone(network, clock);
  await machine.ok(["put", "-", "/data/file"], { stdin: "x" });
  clock.set(0);
  const form = { "content-type": "application/x-www-form-urlencoded" };
  const s3 = new S3Caller({ endpoint: machine.s3, ...ROOT_KEY });
  const body = "Action=AssumeRole&Version=2011-06-15&DurationSeconds=3600";
  const answer = await (await s3.send("POST", "/", { service: "sts", headers: form, body })).text();
  const field = (name: string): string => new RegExp(`<${name}>(.*?)<`).exec(answer)?.[1] ?? answer;
  expect((Date.parse(field("Expiration")) - Date.now()) / 3_600_000).toBeCloseTo(1, 0);
  const session = { accessKey: field("AccessKeyId"), secretKey: field("SecretAccessKey"), token: field("SessionToken") };
  expect(await (await fetch(s3.as(session).presign("GET", "/data/file?X-Amz-Expires=600"))).text()).toBe("x");
});

test.if(WITH_MACHINES && compiler !== null)(
  "a server that 0.4.0 left in the past recovers by the upgrade, and ends no lock until the clock is confirmed",
  async () => {
    using files = scratch();
    const clock = new WrongClock(files.path);
    await using network = await TestNetwork.create(1);
    const [machine] = network.machines;
    machine.binary = releaseOf(RELEASE_0_4_0.commit);
    clock.set(-62 * 3_600);
    // The commands of that release need the token that its server prints.
    machine.variables.QDFS_SUPERNODE = String((await startAlone(network, clock)).supernode);
    clock.set(0);
    await until(async () => (await clockFindings(machine)).length === 1, "the jump is reported");
    await createLockedBucket(machine);
    const id = (await request(machine, "PUT", "/locked/old", {}, "x")).headers.get("x-amz-version-id");
    const discard = async () => (await request(machine, "DELETE", `/locked/old?versionId=${id}`)).status;
    await machine.stop();
    machine.binary = builtBinary();
    await startAlone(network, clock);
    await checkLocks(machine);
    expect(await discard()).toBe(403);
    const [{ fix }] = await clockFindings(machine);
    const confirm = fix[1].split(" ").slice(1, 3);
    expect(await machine.ok([...confirm, "--dry-run"])).toContain('bucket "locked": object locks that end from');
    expect(await discard()).toBe(403);
    await machine.ok(confirm);
    expect([await clockFindings(machine), await discard()]).toEqual([[], 204]);
  },
);
