/** Runs `qdfs server` on one directory, as a real process that is configured as MinIO would be. */
import { readFileSync } from "node:fs";
import { readOwnToken } from "../../src/host/supervisor/own-token.ts";
import { clusterRootOf } from "../../src/host/supervisor/up-directory.ts";
import { freePort } from "../../src/tools/free-port.ts";
import { partitionVariables } from "./few-partitions.ts";
import { builtBinary, isRunning, until } from "./harness.ts";
import { spawnServer } from "./spawn-server.ts";

export const ROOT_KEY = { accessKey: "reference", secretKey: "reference-secret" };

/** What commands need to reach the store. A secure one prints no token, so this reads it as they do. */
export async function addressIn(root: string, { supernode }: { supernode: string }): Promise<string> {
  return (await readOwnToken(clusterRootOf(root)).catch(() => undefined)) ?? supernode;
}

/** Returns at once. `ready` rejects with the standard error if the process ends first. */
export async function launch(root: string, flags: readonly string[] = [], binary = builtBinary(), variables = {}) {
  const address = `127.0.0.1:${await freePort()}`;
  const env = {
    HOME: `${root}/.qdfs/home`,
    MINIO_ROOT_USER: ROOT_KEY.accessKey,
    MINIO_ROOT_PASSWORD: ROOT_KEY.secretKey,
    MINIO_BROWSER: "off",
    ...partitionVariables(),
    ...variables,
  };
  const port = flags.includes("--port") ? [] : ["--port", "0"];
  const command = [binary, "server", root, "--address", address, ...port, "--gateways", "1", "--json", ...flags];
  const server = spawnServer<{ supernode: string; processes: { pid: number }[] }>(command, { env });
  const ready = server.ready.then(async (line) => ({ ...line, supernode: await addressIn(root, line) }));
  ready.catch(() => {}); // A test may expect the start to fail.
  const { pid } = server.child;
  return {
    endpoint: `http://${address}`,
    ...ROOT_KEY,
    ...server,
    ready,
    pid,
    /** Kills the command together with its servers. It needs Linux. */
    kill: async () => {
      const listed = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8");
      const pids = [pid, ...listed.split(" ").filter(Boolean).map(Number)];
      for (const each of pids) process.kill(each, "SIGKILL");
      await Promise.all([server.exited, until(() => !pids.some(isRunning), "all servers have ended")]);
    },
  };
}

/** Lets an earlier release found a store. */
export async function foundWith(binary: string, root: string, flags: readonly string[] = [], variables = {}): Promise<void> {
  await using server = await launch(root, flags, binary, variables);
  await server.ready;
}
