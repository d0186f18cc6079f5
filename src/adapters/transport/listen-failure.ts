import { createServer } from "node:net";
import { messageOf, QdfsError } from "../../core/base/errors.ts";

/** Why a server cannot listen at an address: ADDRESS_IN_USE, or BAD_USAGE if this machine has no such address. */
export function listenFailure(error: unknown, host: string, port: number, name = "port"): QdfsError {
  const why = messageOf(error);
  if (why.includes("EADDRINUSE") || why.includes("in use"))
    return new QdfsError("ADDRESS_IN_USE", `${name} ${port} is in use; is another qdfs running?`, { host, port });
  return new QdfsError("BAD_USAGE", `cannot listen on ${host}:${port}: ${why}`, { host, port });
}

/** Checks that a port is free by binding it briefly. Port 0 always passes. @throws QdfsError as listenFailure */
export async function requireFree(host: string, port: number, name?: string): Promise<void> {
  if (port === 0) return;
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once("error", (error) => reject(listenFailure(error, host, port, name)));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve()));
  });
}
