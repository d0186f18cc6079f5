/** Connects a command to a cluster through the service Files of one server. */
import { realRuntime } from "../../adapters/runtime/runtime.ts";
import type { Runtime } from "../../core/ports.ts";
import { Connection } from "./client/connection.ts";
import { FilesClient, type FilesClientOptions } from "./client/files-client.ts";

export interface ConnectFilesOptions extends FilesClientOptions {
  /** HOST:PORT of SuperNodes or DataNodes, or a token. The first server that answers is used. */
  readonly addresses: readonly string[];
  readonly runtime?: Runtime;
}

/** The caller closes the client. @throws QdfsError CLUSTER_UNREACHABLE, ACCESS_DENIED */
export async function connectFiles({
  addresses,
  runtime = realRuntime(),
  ...options
}: ConnectFilesOptions): Promise<FilesClient> {
  return new FilesClient(await Connection.open(runtime, addresses), options);
}
