/** `qdfs up` starts again with data that somebody has changed meanwhile. */
import { expect, test } from "bun:test";
import { cpSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/tools/run-command.ts";
import { ServerProcess } from "../../../src/tools/server-process.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

/** Other tests use ports from 20,000. */
const PORT = 17_000 + 300 * (process.pid % 8);

/** A cluster of one command in this directory, which keeps its ports. */
function clusterIn(path: string, port: number) {
  const env = { HOME: path, PATH: process.env.PATH ?? "", NO_COLOR: "1" };
  const data = join(path, "data");
  let up: ServerProcess | undefined;
  const stop = async (): Promise<void> => void (await up?.stop("SIGTERM"));
  return {
    data,
    stop,
    start: async (...flags: readonly string[]): Promise<void> => {
      await stop();
      const args = ["--data", data, "--port", `${port}`, "--no-s3", ...flags];
      up = new ServerProcess(builtBinary(), "up", () => args, join(path, "up"), env);
      await up.start();
    },
    /** What a command prints. It must succeed. */
    run: async (args: readonly string[], supernode = `127.0.0.1:${port}`, stdin = ""): Promise<string> => {
      const { exit, stdout, stderr } = await runCommand(builtBinary(), args, {
        stdin,
        env: { ...env, QDFS_SUPERNODE: supernode },
      });
      expect([exit, stderr]).toEqual([0, exit === 0 ? stderr : ""]);
      return stdout.toString();
    },
    [Symbol.asyncDispose]: stop,
  };
}

test.if(LONG)("qdfs up starts with a SuperNode that was restored from a backup", async () => {
  using files = scratch();
  await using cluster = clusterIn(files.path, PORT);
  await cluster.start();
  const [backup, superDir] = [join(files.path, "backup"), join(cluster.data, "super")];
  await cluster.run(["backup", "--map-only", backup]);
  await cluster.run(["put", "-", "/later"], undefined, "after the backup");
  await cluster.stop();
  rmSync(superDir, { recursive: true });
  await cluster.run(["restore-backup", backup, "--data", superDir]);
  await cluster.start();
  expect(await cluster.run(["ls", "/"])).toBe("/later\n");
});

test.if(LONG)("an old copy of a cluster that has moved since does the cluster no harm", async () => {
  using files = scratch();
  await using cluster = clusterIn(files.path, PORT);
  await cluster.start();
  await cluster.run(["put", "-", "/a"], undefined, "old");
  await cluster.stop();
  using elsewhere = scratch();
  cpSync(cluster.data, join(elsewhere.path, "data"), { recursive: true });
  await using moved = clusterIn(files.path, PORT + 2_000);
  await moved.start();
  await moved.run(["put", "-", "/a"], undefined, "new");
  await using copy = clusterIn(elsewhere.path, PORT);
  // Its DataNodes are refused as soon as they meet a newer one, which may be before `up` is ready.
  await copy.start().catch((error: unknown) => expect(String(error)).toContain("DISK_REFUSED"));
  await Bun.sleep(3_000); // the servers have still dialed their former addresses until now
  const { nodes } = JSON.parse(await moved.run(["status", "--json"]));
  expect(nodes.map(({ state }: { state: string }) => state)).toEqual(["up", "up", "up"]);
  expect(await moved.run(["cat", "/a"])).toBe("new");
});

test.if(LONG)("qdfs up starts with directories that were all restored from a snapshot", async () => {
  using files = scratch();
  await using cluster = clusterIn(files.path, PORT);
  await cluster.start();
  await cluster.run(["put", "-", "/old"], undefined, "kept");
  await cluster.stop();
  const snapshot = join(files.path, "snapshot");
  cpSync(cluster.data, snapshot, { recursive: true });
  await cluster.start();
  await cluster.run(["put", "-", "/new"], undefined, "after the snapshot");
  await cluster.stop();
  rmSync(cluster.data, { recursive: true });
  cpSync(snapshot, cluster.data, { recursive: true });
  await cluster.start("--restored");
  expect(await cluster.run(["ls", "/"])).toBe("/old\n");
  expect(await cluster.run(["cat", "/old"])).toBe("kept");
  await cluster.start();
  expect(await cluster.run(["cat", "/old"])).toBe("kept");
});

test.if(LONG)("one start of qdfs up makes a cluster secure again that was made open", async () => {
  using files = scratch();
  await using cluster = clusterIn(files.path, PORT + 1_000);
  await cluster.start("--secure");
  const { supernode: admin }: { supernode: string } = JSON.parse(readFileSync(join(files.path, "up.out"), "utf8"));
  await cluster.run(["put", "-", "/a"], admin, "kept");
  for (const mode of ["mixed", "open"]) await cluster.run(["security", mode], admin);
  await cluster.start();
  expect(await cluster.run(["cat", "/a"])).toBe("kept");
  await cluster.start("--secure");
  await expect(cluster.run(["cat", "/a"])).rejects.toThrow("ACCESS_DENIED");
  expect(await cluster.run(["cat", "/a"], admin)).toBe("kept");
});

/** Puts back a copy of some servers' directories that lacks the file /new. */
async function rollBack(cluster: ReturnType<typeof clusterIn>, nodes: number, names: readonly string[]): Promise<void> {
  await cluster.start("--nodes", `${nodes}`);
  await cluster.run(["put", "-", "/old"], undefined, "kept");
  await cluster.stop();
  cpSync(cluster.data, `${cluster.data}-saved`, { recursive: true });
  await cluster.start();
  await cluster.run(["put", "-", "/new"], undefined, "after the backup");
  await cluster.stop();
  for (const name of names) {
    rmSync(join(cluster.data, name), { recursive: true });
    cpSync(join(`${cluster.data}-saved`, name), join(cluster.data, name), { recursive: true });
  }
}

test.if(LONG).each([
  ["dn1", "/old\n"],
  ["super", "/new\n/old\n"],
])("with one DataNode, qdfs up restores a rolled-back %s by itself, and waits for a confirmation", async (name, listing) => {
  using files = scratch();
  await using cluster = clusterIn(files.path, PORT);
  await rollBack(cluster, 1, [name]);
  await cluster.start();
  expect([await cluster.run(["cat", "/old"]), await cluster.run(["ls", "/"])]).toEqual(["kept", listing]);
  await cluster.start();
  expect(await cluster.run(["status", "--json"])).toMatch(/whose newest file is from 2\d{3}-/);
  expect(await cluster.run(["confirm-restore", "--json"])).toContain('"changed":true');
  await cluster.start();
  expect(await cluster.run(["confirm-restore", "--json"])).toContain('"changed":false');
});

test.if(LONG)("with three DataNodes, rolled-back directories stay refused until a start with --restored", async () => {
  using files = scratch();
  await using cluster = clusterIn(files.path, PORT);
  await rollBack(cluster, 3, ["dn1", "dn2"]);
  await expect(cluster.start()).rejects.toThrow("--restored");
  for (const name of ["dn2", "dn3"]) renameSync(join(cluster.data, name), join(files.path, name));
  await expect(cluster.start("--nodes", "1")).rejects.toThrow("DISK_REFUSED");
  for (const name of ["dn2", "dn3"]) renameSync(join(files.path, name), join(cluster.data, name));
  await cluster.start("--restored");
  expect(await cluster.run(["cat", "/old"])).toBe("kept");
});

test.if(LONG)("a file copy whose parts are from different times starts, and names the file that lacks content", async () => {
  using files = scratch();
  await using cluster = clusterIn(files.path, PORT);
  const saved = join(files.path, "saved");
  const save = (name: string): void => cpSync(join(cluster.data, name), join(saved, name), { recursive: true });
  await cluster.start("--nodes", "1");
  await cluster.run(["put", "-", "/old"], undefined, "o".repeat(100_000));
  save(".");
  await cluster.run(["put", "-", "/late"], undefined, "l".repeat(100_000));
  await cluster.start();
  for (const name of ["dn1/node.db", "super"]) save(name);
  await cluster.stop();
  rmSync(cluster.data, { recursive: true });
  renameSync(saved, cluster.data);
  await cluster.start();
  expect(await cluster.run(["cat", "/old"])).toBe("o".repeat(100_000));
  const said = readFileSync(join(files.path, "up.err"), "utf8");
  expect(said).toContain("were copied at different times");
  expect(said).toMatch(/lacks content of .*\/late/);
  expect(said).not.toContain("/old");
});
