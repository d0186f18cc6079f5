import { join } from "node:path";
import { Daemon, freeAddress } from "../daemon.ts";
import { openS3, ROOT_KEY, type S3Client, tlsFlags } from "../s3-client.ts";
import type { Cluster, Program, RestartableStore, Setup, Store } from "../store.ts";

export const MINIO: Program = {
  name: "minio",
  condaPackage: "minio-server",
  versionArgs: ["--version"],
  versionPattern: /(RELEASE\.[\d-]+)/,
};

export const MINIO_VARIABLES = {
  ...ROOT_KEY,
  // Without this, MinIO refuses directories on the operating system's disk.
  MINIO_ROOTDRIVE_THRESHOLD_SIZE: "1",
  MINIO_BROWSER: "off",
  MINIO_UPDATE: "off",
  MINIO_CALLHOME_ENABLE: "off",
};

/** The scanner begins a minute after the start. On a slow disk, its seeks would slow down whichever row is measured then. */
export const WITHOUT_SCANNER = { ...MINIO_VARIABLES, _MINIO_SCANNER: "off" };

export const minio: Store<S3Client> = {
  name: "MinIO",
  servers: "1 server with 4 drives",
  copies: "2 data and 2 parity parts",
  program: MINIO,
  start: startMinio,
};

/** One server, because in a container MinIO refuses a cluster on the loopback address. */
export async function startMinio(
  setup: Setup,
  driveCount = 4,
  variables = MINIO_VARIABLES,
  caBundle?: string,
): Promise<Cluster<S3Client> & RestartableStore> {
  const address = await freeAddress();
  const drives = Array.from({ length: driveCount }, (_, index) => join(setup.dataDir, `drive-${index + 1}`));
  const server = new Daemon(setup, "server", ["server", "--address", address, ...tlsFlags(caBundle), ...drives], variables);
  return { client: await openS3(address, caBundle), pids: () => [server.pid], crashAndStart: () => server.restart() };
}
