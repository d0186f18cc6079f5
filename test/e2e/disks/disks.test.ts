/** One command serves all disks of a server. If a disk fails, only its own DataNode ends. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { closeSync, cpSync, ftruncateSync, mkdirSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import type { ReadyLine } from "../../../src/host/supervisor/child-protocol.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { ServerProcess } from "../../../src/tools/server-process.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { builtBinary, fails, isRunning, putText, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

useFewPartitions();

const DISK_BYTES = 400 * 2 ** 20;

let cluster: LocalCluster;
let server: ServerProcess;
beforeEach(async () => {
  cluster = await startCluster({ nodes: 0, wait: false });
});
afterEach(async () => {
  await server?.stop("SIGTERM"); // only then its DataNodes have ended, too
  await cluster?.stop();
});

/** Every line with which the command has reported a ready DataNode so far. */
function readyLines(): ReadyLine[] {
  const lines = readFileSync(join(cluster.dir, "server.out"), "utf8").split("\n");
  return lines.filter((line) => line.endsWith("}")).map((line): ReadyLine => JSON.parse(line));
}

/** Waits until `look` finds something. If it never does, the error shows the command's output. */
async function awaited<Found>(look: () => Found | false | undefined, what: string): Promise<Found> {
  return await until(look, what).catch((error: unknown) => {
    throw new Error(`the command said: ${server.stderr().slice(-1_500)}`, { cause: error });
  });
}

/** Starts one command for these directories. Resolves when all of them are served. */
async function serve(dirs: readonly string[], ...flags: readonly string[]): Promise<readonly ReadyLine[]> {
  const args = ["--port", "0", ...dirs.flatMap((dir) => ["--data", dir]), ...flags];
  server = new ServerProcess(builtBinary(), "datanode", () => args, join(cluster.dir, "server"), cluster.env);
  await server.start();
  const ready = await awaited(() => readyLines().length >= dirs.length && readyLines(), "a ready line for each disk");
  await cluster.waitFor(({ state }) => state === "ok");
  return ready;
}

function dirsOf(...names: readonly string[]): string[] {
  return names.map((name) => join(cluster.dir, name));
}

/** The ready line of the next process that serves the same directory. */
function again(before: ReadyLine): Promise<ReadyLine> {
  const next = () => {
    const lines = readyLines().filter(({ dataDir }) => dataDir === before.dataDir);
    return lines[lines.findIndex(({ pid }) => pid === before.pid) + 1];
  };
  return awaited(next, `${before.id} in another process`);
}

function only<Item>(items: readonly Item[], is: (item: Item) => boolean): Item {
  const found = items.find(is);
  if (found === undefined) throw new Error("not found");
  return found;
}

test.if(LONG)(
  "a DataNode that is killed restarts, but not without its data, the others continue, and SIGTERM drains all",
  async () => {
    const dirs = dirsOf("d1", "d2", "d3", "d4");
    const ready = await serve(dirs);
    expect(ready.map(({ dataDir }) => dataDir).toSorted()).toEqual(dirs);
    const nodes = await cluster.rows<{ id: string; hostId: string }>(["nodes"]);
    expect(nodes).toHaveLength(4);
    expect(new Set(nodes.map(({ hostId }) => hostId)).size).toBe(1);

    const [victim, ...others] = ready;
    if (victim === undefined) throw new Error("a DataNode is missing");
    process.kill(victim.pid, "SIGKILL");
    await putText(cluster, "/a", "written meanwhile");
    const restarted = await again(victim);
    expect(restarted.id).toBe(victim.id);
    expect(server.stderr()).toContain(`${victim.id} in ${victim.dataDir} ended (SIGKILL); restarting it in`);

    // A directory without its data is not taken for a new disk, because it may just not be mounted.
    const { dataDir } = victim;
    renameSync(dataDir, `${dataDir}.elsewhere`);
    mkdirSync(dataDir);
    process.kill(restarted.pid, "SIGKILL");
    await awaited(() => server.stderr().includes("is its disk mounted?"), "a refusal");
    renameSync(`${dataDir}.elsewhere`, dataDir);
    const back = await again(restarted);
    expect(back.id).toBe(victim.id);
    expect((await cluster.status()).nodes).toHaveLength(4);
    expect(others.map(({ pid }) => isRunning(pid))).toEqual([true, true, true]);
    expect(await textOf(cluster, "/a")).toBe("written meanwhile");

    expect(await server.stop("SIGTERM")).toBe(Exit.DONE);
    const said = server.stderr();
    for (const { id, pid } of [back, ...others]) {
      expect(isRunning(pid)).toBe(false);
      expect(said).toContain(`${id}: SIGTERM, stopping`);
    }
  },
);

test.if(LONG)("a disk that was restored to an older state is not started again, and the others continue", async () => {
  const [victim] = await serve(dirsOf("d1", "d2", "d3", "d4"));
  if (victim === undefined) throw new Error("a DataNode is missing");
  const { id, pid, dataDir } = victim;
  process.kill(pid, "SIGSTOP");
  cpSync(dataDir, `${dataDir}.older`, { recursive: true });
  process.kill(pid, "SIGCONT");
  for (let file = 0; file < 20; file++) await putText(cluster, `/${file}`, "new");
  renameSync(dataDir, `${dataDir}.newest`);
  renameSync(`${dataDir}.older`, dataDir);
  process.kill(pid, "SIGKILL");
  await awaited(() => new RegExp(`${id} in ${dataDir} did not start .*; it stays down`).test(server.stderr()), "a refusal");
  expect(await textOf(cluster, "/0")).toBe("new");
});

test("the DataNodes end with their command, whatever ends it", async () => {
  const ready = await serve(dirsOf("d1", "d2", "d3"));
  await server.stop("SIGKILL");
  await awaited(() => !ready.some(({ pid }) => isRunning(pid)), "the end of all DataNodes");
});

test("impossible options are refused at once", async () => {
  const [one = "", two = ""] = dirsOf("d1", "d2");
  const refusal = async (exit: Exit, ...args: string[]) => (await fails(cluster, exit, ["datanode", ...args])).stderr;
  expect(await refusal(Exit.USAGE, "--port", "0", "--data", one, "--data", one)).toContain("twice");
  expect(await refusal(Exit.USAGE, "--port", "65535", "--data", one, "--data", two)).toContain("no port 65536");
  expect(await refusal(Exit.USAGE, "--port", "7000", "--http-port", "7001", "--data", one, "--data", two)).toContain("overlap");
  expect(await refusal(Exit.LOCAL, "--port", "0", "--existing", "--data", one, "--data", two)).toContain("mounted?");
});

test.if(LONG)(
  "an ordinary rebalance separates copies that share a machine, once their DataNodes say where they run",
  async () => {
    const [d1 = "", d2 = "", d3 = "", d4 = ""] = dirsOf("d1", "d2", "d3", "d4");
    await serve([d1, d2, d3, d4]); // on one machine, so placement cannot separate copies by host
    await putText(cluster, "/a", "one");
    await server.stop("SIGTERM");

    await using others = new AsyncDisposableStack();
    for (const [hostId, dir] of [
      ["b", d3],
      ["c", d4],
    ] as const) {
      const args = ["--port", "0", "--data", dir, "--host-id", hostId];
      const other = new ServerProcess(builtBinary(), "datanode", () => args, `${dir}-log`, cluster.env);
      others.defer(async () => void (await other.stop()));
      await other.start();
    }
    await serve([d1, d2], "--host-id", "a");
    const nodes = await cluster.rows<{ id: string; hostId: string }>(["nodes"]);
    expect(nodes.map(({ hostId }) => hostId).toSorted()).toEqual(["a", "a", "b", "c"]);
    await cluster.waitFor(({ rebalance, state }) => rebalance === null && state === "ok", 180_000);
    const [{ hosts = [] } = {}] = await cluster.rows<{ hosts: { hostId: string; ifItDied: { words: string } }[] }>(["doctor"]);
    expect(hosts.map(({ hostId }) => hostId).toSorted()).toEqual(["a", "b", "c"]);
    expect(new Set(hosts.map(({ ifItDied }) => ifItDied.words))).toEqual(new Set(["fewer copies, nothing else"]));
    expect(await textOf(cluster, "/a")).toBe("one");
  },
);

/** Mounts a file system on a disk that can be made to fail. If that is impossible here, the result says why. */
function failingDisk(path: string): ({ fail(): void } & Disposable) | string {
  const run = (command: string) => Bun.spawnSync(["sh", "-c", command, "sh", image, path]);
  const image = `${path}.img`; // $1 in these commands, as the path is $2
  const file = openSync(image, "w");
  ftruncateSync(file, DISK_BYTES);
  closeSync(file);
  mkdirSync(path);
  const mounted = run('mkfs.ext4 -q "$1" && mount -o loop,errors=remount-ro "$1" "$2"');
  if (mounted.exitCode !== 0) return mounted.stderr.toString().trim();
  const unmount = () => void run('umount -l "$2"');
  process.once("exit", unmount);
  const device = basename(run('findmnt -n -o SOURCE "$2"').stdout.toString().trim());
  return {
    fail: () => writeFileSync(`/sys/fs/ext4/${device}/trigger_fs_error`, "1"),
    [Symbol.dispose]() {
      process.off("exit", unmount);
      unmount();
    },
  };
}

test.if(LONG)("a failed disk ends only its own DataNode, and the command reports that and continues", async () => {
  const [bad = "", ...rest] = dirsOf("d1", "d2", "d3", "d4");
  const disk = failingDisk(bad);
  if (typeof disk === "string") {
    process.stderr.write(`\n*** SKIPPED: this test needs to mount an ext4 image, which failed here: ${disk}\n`);
    return;
  }
  using _ = disk;
  const ready = await serve([bad, ...rest]);
  const victim = only(ready, ({ dataDir }) => dataDir === bad);
  disk.fail();
  for (let file = 0; file < 8; file++) await putText(cluster, `/f${file}`, `text ${file}`); // 3 of 4 nodes hold each file
  await awaited(() => !isRunning(victim.pid), "the end of the DataNode on the bad disk");
  await awaited(() => server.stderr().includes(`${victim.id} in ${bad} ended (`), "a word about it");
  for (let file = 0; file < 8; file++) expect(await textOf(cluster, `/f${file}`)).toBe(`text ${file}`);
  expect(ready.filter(({ pid }) => isRunning(pid))).toHaveLength(3);
  expect(server.running).toBe(true);
  await server.stop("SIGTERM"); // before its disk is taken away
});
