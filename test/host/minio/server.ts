/** Runs `qdfs server` on a directory of MinIO, as a real process. */
import { readFileSync } from "node:fs";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { builtBinary, isRunning, readLines, until } from "../../support/harness.ts";

export const ROOT_KEY = { accessKey: "reference", secretKey: "reference-secret" };

/** Returns at once. `ready` rejects with the standard error if the process ends first. */
export async function launch(root: string, flags: readonly string[] = [], binary = builtBinary(), variables = {}) {
  const address = `127.0.0.1:${await freePort()}`;
  const env = {
    HOME: `${root}/.qdfs/home`,
    MINIO_ROOT_USER: ROOT_KEY.accessKey,
    MINIO_ROOT_PASSWORD: ROOT_KEY.secretKey,
    MINIO_BROWSER: "off",
    ...variables,
  };
  const command = [binary, "server", root, "--address", address, "--port", "0", "--gateways", "1", "--json", ...flags];
  const child = Bun.spawn(command, { env, stdout: "pipe", stderr: "pipe" });
  endWithThisProcess(child);
  const ready = Promise.withResolvers<{ supernode: string; processes: { pid: number }[] }>();
  let said = "";
  const out = readLines(child.stdout, (line) => ready.resolve(JSON.parse(line)));
  const err = readLines(child.stderr, (line) => {
    said += `${line}\n`;
  });
  const ended = Promise.all([out, err, child.exited]).then(() => ready.reject(new Error(said)));
  ready.promise.catch(() => {});
  const stop = async () => {
    child.kill("SIGTERM");
    await ended;
  };
  return {
    endpoint: `http://${address}`,
    ...ROOT_KEY,
    pid: child.pid,
    ready: ready.promise,
    exited: child.exited,
    said: () => said,
    /** Kills the command together with its servers. It needs Linux. */
    kill: async () => {
      const listed = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8");
      const pids = [child.pid, ...listed.split(" ").filter(Boolean).map(Number)];
      for (const pid of pids) process.kill(pid, "SIGKILL");
      await Promise.all([ended, until(() => !pids.some(isRunning), "all servers have ended")]);
    },
    [Symbol.asyncDispose]: stop,
  };
}
