import { join } from "node:path";
import { Daemon, freeAddress } from "../daemon.ts";
import { ACCESS, openS3, type S3Client } from "../s3-client.ts";
import type { Cluster, Setup, Store } from "../store.ts";

const VARIABLES = {
  MINIO_ROOT_USER: ACCESS.accessKey,
  MINIO_ROOT_PASSWORD: ACCESS.secretKey,
  // Without this, MinIO refuses directories on the operating system's disk.
  MINIO_ROOTDRIVE_THRESHOLD_SIZE: "1",
  MINIO_BROWSER: "off",
  MINIO_UPDATE: "off",
  MINIO_CALLHOME_ENABLE: "off",
};

export const minio: Store<S3Client> = {
  name: "MinIO",
  api: "s3",
  servers: "1 server with 4 drives",
  copies: "2 data and 2 parity parts",
  flushed: "at least 3 parts",
  program: { name: "minio", condaPackage: "minio-server", versionArgs: ["--version"], versionPattern: /(RELEASE\.[\d-]+)/ },
  start: startMinio,
};

/** One server, because in a container MinIO refuses a cluster on the loopback address. */
export async function startMinio(setup: Setup, driveCount = 4): Promise<Cluster<S3Client>> {
  const address = await freeAddress();
  const drives = Array.from({ length: driveCount }, (_, index) => join(setup.dataDir, `drive-${index + 1}`));
  const server = new Daemon(setup, "server", ["server", "--address", address, ...drives], VARIABLES);
  return { client: await openS3(address), pids: () => [server.pid] };
}
