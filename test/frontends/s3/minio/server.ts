/** Starts a real MinIO on loopback, and installs it first if necessary. */
import { join } from "node:path";
import { freeAddress } from "../../../../src/tools/bench/daemon.ts";
import { endWithThisProcess } from "../../../../src/tools/children.ts";
import { installClients } from "../clients/install.ts";

/** Without enough drives, MinIO waits forever. */
const START_MS = 120_000;

export async function startMinio(
  directory: string,
  {
    release = "",
    accessKey = "reference",
    secretKey = crypto.randomUUID(),
    variables = {},
    volumes = [join(directory, "drive")],
  } = {},
) {
  const program = join(await installClients(import.meta.dir, [release]), "minio");
  const address = await freeAddress();
  const access = { endpoint: `http://${address}`, accessKey, secretKey };
  const quiet = { MINIO_BROWSER: "off", MINIO_UPDATE: "off", MINIO_CALLHOME_ENABLE: "off" };
  const env = {
    HOME: directory,
    MINIO_ROOT_USER: access.accessKey,
    MINIO_ROOT_PASSWORD: access.secretKey,
    ...quiet,
    ...variables,
  };
  const stderr = process.env.QDFS_DEBUG ? "inherit" : "ignore";
  const child = Bun.spawn([program, "server", "--address", address, ...volumes], { env, stdout: "ignore", stderr });
  endWithThisProcess(child);
  for (const deadlineMs = Date.now() + START_MS; ;) {
    if (Date.now() > deadlineMs) {
      child.kill("SIGKILL");
      throw new Error("MinIO did not get ready. QDFS_DEBUG=1 shows its log");
    }
    if (child.exitCode !== null) throw new Error(`MinIO did not start: exit ${child.exitCode}`);
    if ((await fetch(`${access.endpoint}/minio/health/cluster`).catch(() => undefined))?.ok) break;
    await Bun.sleep(100);
  }
  const stop = async () => {
    child.kill("SIGKILL");
    await child.exited;
  };
  return { ...access, [Symbol.asyncDispose]: stop };
}
