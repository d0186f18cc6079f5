/**
 * Chooses the port of a cluster's only DataNode under `--port 0`. After a restore or a reboot, that DataNode would wait for
 * `qdfs admit` at a new address, because no others can fence its old process (P35). At its former address it serves at once.
 */
import { existsSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";

/** Returns 0 if any free port will do, or if the former one is in use, possibly by the old process. */
export async function formerPort(clusterAddress: string, directory: string): Promise<number> {
  const { hasSameStamp } = await import("../../adapters/storage/files/directory-stamp.ts");
  const { LOCK } = await import("../../adapters/storage/data-dir.ts");
  if (!existsSync(join(directory, LOCK)) || hasSameStamp(directory, LOCK)) return 0;
  const { connect } = await import("../../client/connect.ts");
  const client = await connect({ addresses: [clusterAddress] });
  const [only, another] = client.map.nodes;
  await client.close();
  const port = Number(only?.grpc.split(":").at(-1));
  return another === undefined && port > 0 && (await isPortFree(port)) ? port : 0;
}

export function isPortFree(port: number, host = "127.0.0.1"): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}
