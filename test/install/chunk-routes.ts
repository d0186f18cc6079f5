/** Finds out whether a sandbox lets a gateway use the chunk files of its machine. If not, it silently uses sockets. */
import { join } from "node:path";
import { MIB } from "../../src/core/limits.ts";
import type { Network } from "./containers.ts";
import { type Bucket, getObject, putObject, RunningProcess } from "./shell.ts";

const SIZE_BYTES = 32 * MIB;

/** Shared memory counts as a file. */
type Route = "file" | "socket";

/** Puts and gets a large object at the first host, and judges by the bytes that this host's network interfaces receive. */
export async function chunkRoutes(network: Network, bucket: Bucket, scratch: string): Promise<Record<"put" | "get", Route>> {
  const file = join(scratch, "large");
  // Each put needs new bytes, because unchanged chunks are not stored again.
  const put = `head -c ${SIZE_BYTES} /dev/urandom > ${file}; ${putObject(bucket, file)}`;
  const receivedBytes = async (): Promise<number> => {
    const counters = await new RunningProcess(["nsenter", `--net=${network.pathOf(1)}`, "cat", "/proc/net/dev"]).ok();
    return [...counters.matchAll(/: *(\d+)/g)].reduce((sum, [, bytes]) => sum + Number(bytes), 0);
  };
  const routeOf = async (command: string, fromClientBytes: number): Promise<Route> => {
    await network.run(command); // a gateway stages chunks only after its DataNode has accepted one
    const beforeBytes = await receivedBytes();
    await network.run(command);
    return (await receivedBytes()) - beforeBytes - fromClientBytes < SIZE_BYTES / 2 ? "file" : "socket";
  };
  return { put: await routeOf(put, SIZE_BYTES), get: await routeOf(getObject(bucket, file), 0) };
}
