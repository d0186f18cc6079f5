/**
 * A cluster of each release is upgraded, one server after the other, while old and new clients read and write. Then it grows to
 * three SuperNodes.
 */
import { expect, test } from "bun:test";
import { appendFileSync, mkdirSync, readFileSync, readlinkSync, renameSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "../../../src/client/connect.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { FORMAT_LEVEL, levelOf } from "../../../src/core/cluster/levels/store-level.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import type { ServerProcess } from "../../../src/tools/server-process.ts";
import type { BenchResult } from "../../../src/verify/bench/result.ts";
import { canMount, TestMount } from "../../frontends/mount/harness.ts";
import { builtBinary, bytesOf, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_1_0, RELEASE_0_1_0_FORMAT_1, RELEASE_0_2_0, releaseOf } from "../../support/old-release.ts";
import { until } from "../../support/patience.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

const STARTS = [
  { ...RELEASE_0_1_0_FORMAT_1, kind: "an open", flags: [], hasS3: false },
  { ...RELEASE_0_1_0, kind: "an open", flags: [], hasS3: true },
  { ...RELEASE_0_1_0, kind: "a secure", flags: ["--secure"], hasS3: true },
];
/** The first release's bench knows only mixes of puts, gets and listings. */
const OLD_LOAD = ["--mix", "balanced"];
const NEW_LOAD = ["--operations", "get=5,put=3,rm,create,replace,restore,ls"];
/** Inline and in one, two and three chunks. */
const SIZES = [0, 3000, 100_000, 5 * 2 ** 20, 9 * 2 ** 20];
const FILES = [...SIZES.keys()];
const VERSIONS = 3;
/** Garbage is collected during the upgrade. A chunk that is taken for garbage by mistake would be gone at the end. */
const SOON = ["--keep-versions", "3", "--orphan-age", "5s"];

const pathOf = (file: number) => `/before/${file}`;
const contentOf = (file: number, version: number) => bytesOf(SIZES[(file + version) % SIZES.length] ?? 0, 100 * file + version);

async function levelIn(cluster: LocalCluster): Promise<number> {
  const client = await connect({ addresses: [cluster.address], cacheDir: null });
  try {
    return levelOf(client.map);
  } finally {
    await client.close();
  }
}

/** Starts a load. The result has the verdict on all answers. */
function startLoad(cluster: LocalCluster, binary: string, operations: readonly string[]) {
  const files = ["--files", "20", "--size", "100-200KiB"];
  const args = [binary, "bench", ...operations, ...files, "--rate", "25", "--duration", "1h", "--check", "--json"];
  const load = Bun.spawn(args, { env: cluster.env, stdout: "pipe", stderr: "inherit" });
  endWithThisProcess(load);
  return {
    [Symbol.dispose]: () => load.kill("SIGKILL"),
    end: async (): Promise<BenchResult> => {
      load.kill("SIGINT");
      const [text, exit] = await Promise.all([load.stdout.text(), load.exited]);
      expect(exit).toBe(Exit.INTERRUPTED);
      return JSON.parse(text);
    },
  };
}

async function upgrade(cluster: LocalCluster, server: ServerProcess, binary = builtBinary()): Promise<void> {
  await server.stop("SIGTERM");
  server.binary = binary;
  await server.start();
  await cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.every((node) => node.state === "up"));
  await cluster.waitFor(({ supernodes, supernodesMayFail }) => supernodes.length < 3 || supernodesMayFail === 1);
}

/** Each of the two clients reads what the other has written, inline and in chunks, and finds it in a listing. */
async function exchange(cluster: LocalCluster, old: string, directory: string): Promise<void> {
  const run = async (binary: string, args: readonly string[], stdin?: Buffer) => {
    const { exit, stdout, stderr } = await runCommand(binary, args, { env: cluster.env, stdin });
    expect([binary, args, exit === Exit.DONE ? "done" : stderr]).toEqual([binary, args, "done"]);
    return stdout;
  };
  for (const [writer, reader, seed] of [
    [old, builtBinary(), 1],
    [builtBinary(), old, 2],
  ] as const)
    for (const sizeBytes of [3000, 5 * 2 ** 20]) {
      const [path, content] = [`${directory}/${sizeBytes}`, bytesOf(sizeBytes, seed)];
      await run(writer, ["put", "-", path], content);
      expect((await run(reader, ["cat", path])).equals(content)).toBe(true);
      expect((await run(reader, ["ls", directory, "--json"])).toString()).toContain(path);
    }
  await run(old, ["status"]);
}

/** Two SuperNodes join. Without the first one, old clients and gateways go on listing, and the cluster changes. */
async function growAndLoseFirst(cluster: LocalCluster, old: string, gateway: S3Gateway): Promise<void> {
  for (let joined = 0; joined < 2; joined += 1) await cluster.joinSuperNode();
  await cluster.waitFor(({ supernodesMayFail }) => supernodesMayFail === 1);
  await cluster.supernode.stop("SIGKILL");
  await exchange(cluster, old, "/without-the-first");
  expect(await (await gateway.send("GET", "/bucket?list-type=2")).text()).toContain("<Key>key</Key>");
  await cluster.waitFor(({ supernodes }) => supernodes.some(({ id, leads }) => leads && id !== "sn-1"));
  const { exit, stderr } = await runCommand(old, ["quorum", "set", "majority", "--no-wait"], { env: cluster.env });
  expect(exit === Exit.DONE ? "done" : stderr).toBe("done");
  await cluster.supernode.start();
}

/** A gateway of the cluster's present executable. In a secure cluster, it needs a token and an access key of its own. */
async function startGateway(cluster: LocalCluster, isSecure: boolean, keyFlags: readonly string[] = []): Promise<S3Gateway> {
  if (!isSecure) return await S3Gateway.start(cluster);
  const [{ token }] = await cluster.rows(["token", "create", "--role", "gateway"]);
  const [key] = await cluster.rows(["token", "create", "--s3", "--role", "writer", ...keyFlags]);
  return (await S3Gateway.start(cluster, { QDFS_SUPERNODE: token })).as(key);
}

/** Puts two versions of an object into a bucket that keeps them, and returns the id of the first. */
async function putVersions(gateway: S3Gateway): Promise<string> {
  await gateway.send("PUT", "/bucket");
  const body = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
  expect((await gateway.send("PUT", "/bucket?versioning", { body })).status).toBe(200);
  const first = await gateway.send("PUT", "/bucket/key", { body: "first", headers: { "x-amz-meta-colour": "red" } });
  await gateway.send("PUT", "/bucket/key", { body: "second" });
  return first.headers.get("x-amz-version-id") ?? "";
}

async function expectVersions(gateway: S3Gateway, firstId: string): Promise<void> {
  const first = await gateway.send("GET", `/bucket/key?versionId=${firstId}`);
  expect([await first.text(), first.headers.get("x-amz-meta-colour")]).toEqual(["first", "red"]);
  expect(await (await gateway.send("GET", "/bucket/key")).text()).toBe("second");
}

/** The size of the largest chunk or shard on any DataNode. */
function largestFile({ dir }: LocalCluster): number {
  const paths = [...new Bun.Glob("dn*/chunks/*/*").scanSync({ cwd: dir, absolute: true })];
  return Math.max(...paths.map((path) => Bun.file(path).size));
}

test.if(LONG)(`a client of ${RELEASE_0_1_0.commit} reads files that have only shards, and what it writes is coded`, async () => {
  const old = releaseOf(RELEASE_0_1_0.commit);
  await using cluster = await startCluster({ superFlags: ["--secure"], env: { QDFS_STRIPES_SPEED: "20" } });
  const run = async (args: readonly string[], stdin?: Buffer) => {
    const { exit, stdout, stderr } = await runCommand(old, args, { env: cluster.env, stdin });
    expect([args, exit === Exit.DONE ? "done" : stderr]).toEqual([args, "done"]);
    return stdout;
  };
  const content = bytesOf(5 * 2 ** 20, 3);
  await cluster.ok(["storage", "set", "2+1", "--accept-risk", "--drop-copies-after", "0"]);
  await run(["put", "-", "/coded/a"], content);
  await until(() => largestFile(cluster) === 2 * 2 ** 20, "only halves of chunks are left");
  await run(["cp", "/coded/a", "/coded/b"]);
  await cluster.node(0).stop("SIGKILL");
  expect((await run(["cat", "/coded/b"])).equals(content)).toBe(true);
  await run(["put", "-", "/coded/a"], content.subarray(1));
  expect((await cluster.ok(["cat", "/coded/a"])).stdout.equals(content.subarray(1))).toBe(true);
});

test.if(LONG)(
  `a client of ${RELEASE_0_2_0.commit} reads files that were written as shards, and still writes copies`,
  async () => {
    const old = releaseOf(RELEASE_0_2_0.commit);
    await using cluster = await startCluster({ superFlags: ["--secure"] });
    const content = bytesOf(8 * 2 ** 20, 3);
    await cluster.ok(["storage", "set", "2+1", "--accept-risk", "--direct-shards"]);
    await cluster.ok(["put", "-", "/direct"], { stdin: content });
    expect(largestFile(cluster)).toBe(2 * 2 ** 20);
    const oldRead = () => runCommand(old, ["cat", "/direct"], { env: cluster.env });
    expect((await oldRead()).stdout.equals(content)).toBe(true);
    await cluster.ok(["storage", "--until-done"]);
    expect((await oldRead()).stdout.equals(content)).toBe(true);
    expect((await runCommand(old, ["put", "-", "/copies"], { env: cluster.env, stdin: content })).exit).toBe(Exit.DONE);
    expect(largestFile(cluster)).toBe(4 * 2 ** 20);
  },
);

for (const { commit, level, kind, flags, hasS3 } of STARTS)
  test.if(LONG)(`${kind} cluster of ${commit} is upgraded server by server, loses nothing, and serves old clients`, async () => {
    const old = releaseOf(commit);
    const isSecure = flags.includes("--secure");
    await using cluster = await startCluster({ binary: old, superFlags: [...SOON, ...flags] });
    for (let version = 1; version <= VERSIONS; version += 1)
      for (const file of FILES) await cluster.ok(["put", "-", pathOf(file)], { stdin: contentOf(file, version) });
    await cluster.ok(["repair"]); // a put returns when two of three replicas have the file
    await using oldGateway = hasS3 ? await startGateway(cluster, isSecure) : undefined;
    const firstId = oldGateway && (await putVersions(oldGateway));

    cluster.binary = builtBinary();
    using oldLoad = startLoad(cluster, old, OLD_LOAD);
    using newLoad = startLoad(cluster, builtBinary(), NEW_LOAD);
    for (const [step, server] of [cluster.supernode, ...cluster.nodes].entries()) {
      expect(await levelIn(cluster)).toBe(level);
      await upgrade(cluster, server);
      await exchange(cluster, old, `/during/${step}`);
    }
    expect(await levelIn(cluster)).toBe(FORMAT_LEVEL);
    if (hasS3) await growAndLoseFirst(cluster, old, oldGateway);
    await cluster.waitFor(({ garbage }) => (garbage?.collectedChunks ?? 0) > 0);
    for (const [load, kinds] of [
      [oldLoad, ["get", "put"]],
      [newLoad, ["get", "put", "rm", "ls"]],
    ] as const) {
      const { check, operations } = await load.end();
      expect(check).toMatchObject({ verdict: "ok", violations: [] });
      for (const name of kinds) expect(operations[name].count).toBeGreaterThan(0);
    }

    for (const file of FILES) {
      const copies = await cluster.rows<{ state: string }>(["repair", pathOf(file)]);
      expect(copies.map(({ state }) => state)).toEqual(["whole", "whole", "whole"]);
      for (let version = 1; version <= VERSIONS; version += 1) {
        const { stdout } = await cluster.ok(["cat", `${pathOf(file)}@${version}`]);
        expect([file, version, stdout.equals(contentOf(file, version))]).toEqual([file, version, true]);
      }
    }
    if (oldGateway !== undefined) {
      await using newGateway = await startGateway(cluster, isSecure);
      for (const gateway of [oldGateway, newGateway]) await expectVersions(gateway, firstId);
    }
    await until(async () => (await cluster.run(["doctor"])).exit === Exit.DONE);

    if (level === FORMAT_LEVEL) return;
    const late = cluster.addNode();
    late.binary = old;
    await expect(late.start()).rejects.toThrow("Install a newer version of qdfs");
  });

const LARGE = bytesOf(5 * 2 ** 20, 7);
const POLICY = {
  Version: "2012-10-17",
  Statement: [
    { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::bucket/*" },
    { Effect: "Deny", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::bucket/secret" },
  ],
};

/** Uses what only a mount stores: owners and modes, links, a renamed directory, and a file that was changed in place. */
function writeThroughMount(root: string): void {
  mkdirSync(join(root, "draft"));
  writeFileSync(join(root, "draft/large"), LARGE, { mode: 0o640 });
  appendFileSync(join(root, "draft/large"), "tail");
  symlinkSync("large", join(root, "draft/link"));
  renameSync(join(root, "draft"), join(root, "final"));
}

function expectWrittenThroughMount(root: string): void {
  expect(readFileSync(join(root, "final/link")).equals(Buffer.concat([LARGE, Buffer.from("tail")]))).toBe(true);
  expect([readlinkSync(join(root, "final/link")), statSync(join(root, "final/large")).mode & 0o777]).toEqual(["large", 0o640]);
}

async function expectPolicy({ ready }: S3Gateway): Promise<void> {
  const statusOf = async (key: string) => (await fetch(`${ready.endpoint}/bucket/${key}`)).status;
  expect([await statusOf("key"), await statusOf("secret")]).toEqual([200, 403]);
}

test.if(LONG && canMount).each([
  ["an open", []],
  ["a secure", ["--secure"]],
])(
  `%s cluster of ${RELEASE_0_2_0.commit} with three SuperNodes, a code, a policy and a mount is upgraded, and can go back`,
  async (_, superFlags) => {
    const old = releaseOf(RELEASE_0_2_0.commit);
    const isSecure = superFlags.includes("--secure");
    await using cluster = await startCluster({ binary: old, supernodes: 3, superFlags, env: { QDFS_STRIPES_SPEED: "20" } });
    await cluster.ok(["storage", "set", "2+1", "--accept-risk", "--drop-copies-after", "0"]);
    await cluster.ok(["mkdir", "/mounted"]);
    await using oldMount = await TestMount.start(cluster, "/mounted");
    writeThroughMount(oldMount.path);
    await using oldGateway = await startGateway(cluster, isSecure, ["--policies"]);
    const firstId = await putVersions(oldGateway);
    await oldGateway.send("PUT", "/bucket/secret", { body: "secret" });
    expect((await oldGateway.send("PUT", "/bucket?policy", { body: JSON.stringify(POLICY) })).status).toBe(204);
    await cluster.ok(["storage", "set", "2+1", "--accept-risk", "--until-done"]);

    cluster.binary = builtBinary();
    const servers = [...cluster.supernodes, ...cluster.nodes];
    using load = startLoad(cluster, old, NEW_LOAD);
    for (const [step, server] of servers.entries()) {
      await upgrade(cluster, server);
      await exchange(cluster, old, `/during/${step}`);
    }
    expect((await load.end()).check).toMatchObject({ verdict: "ok", violations: [] });
    {
      await using newMount = await TestMount.start(cluster, "/mounted");
      await using newGateway = await startGateway(cluster, isSecure);
      for (const { path } of [oldMount, newMount]) expectWrittenThroughMount(path);
      for (const gateway of [oldGateway, newGateway]) {
        await expectVersions(gateway, firstId);
        await expectPolicy(gateway);
      }
      await until(async () => (await cluster.run(["doctor"])).exit === Exit.DONE);
    }

    // Upgrades, starts and reads have raised no store level.
    cluster.binary = old;
    for (const server of servers.toReversed()) await upgrade(cluster, server, old);
    await exchange(cluster, builtBinary(), "/after");
    await using lastMount = await TestMount.start(cluster, "/mounted");
    expectWrittenThroughMount(lastMount.path);
    await expectVersions(oldGateway, firstId);
    await expectPolicy(oldGateway);
  },
);
