import type { OpenFiles } from "../../adapters/transport/grpc/files.ts";

/** Loads the front end of the gRPC service Files. A server does this at the first call, because most never get one. */
export const loadFiles: OpenFiles = async (host) =>
  await (await import("../../frontends/files-service/serve.ts")).openFiles(host);
