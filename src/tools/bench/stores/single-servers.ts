/** qdfs and MinIO as one server with one directory each, which is how a container runs them. */
import { BINARY } from "../../repository.ts";
import { executableOf } from "../programs.ts";
import type { S3Client } from "../s3-client.ts";
import type { Scratch } from "../scratch.ts";
import { say } from "../section.ts";
import type { Cluster, RestartableStore } from "../store.ts";
import { MINIO, MINIO_VARIABLES, startMinio } from "./minio.ts";
import { startOneServer } from "./qdfs.ts";

export interface SingleServer extends Cluster<S3Client>, RestartableStore {
  readonly name: "qdfs" | "MinIO";
}

/** `flags` are for `qdfs server`. */
export async function startBoth(
  { setupOf, cleanup }: Scratch,
  flags: readonly string[] = [],
  minioVariables = MINIO_VARIABLES,
): Promise<readonly SingleServer[]> {
  return [
    { name: "qdfs", ...(await startOneServer(setupOf("qdfs", BINARY, cleanup), flags)) },
    { name: "MinIO", ...(await startMinio(setupOf("MinIO", await executableOf(MINIO, say), cleanup), 1, minioVariables)) },
  ];
}
