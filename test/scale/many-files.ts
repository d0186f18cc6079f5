/** What a file costs apart from its content. A real SuperNode and one real DataNode get many empty files. */
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { connect } from "../../src/client/connect.ts";
import { diskBytes } from "../../src/tools/bench/machine.ts";
import { LocalCluster } from "../../src/tools/local-cluster.ts";
import { BINARY } from "../../src/tools/repository.ts";

const IN_FLIGHT = 64;

/** The kernel counts in hundredths of a second. */
function processorMs({ pid }): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8").split(" ").slice(13, 15);
  return 10 * (Number(user) + Number(system));
}

/** 50 bytes, and in no order. */
function pathOf(index: number): string {
  const start = `/photos/${index % 100}/`.padEnd(30, "x");
  return `${start}${Bun.hash(String(index)).toString(16).padStart(16, "0")}.jpg`;
}

export async function measureFiles(count: number): Promise<string[][]> {
  await using cluster = await LocalCluster.start({ binary: BINARY, nodes: 1, quorum: "n=1,w=1,r=1" });
  const { supernode } = cluster;
  const servers = [cluster.node(0), supernode];
  // A server that stops empties the logs of its databases.
  const sizes = async () => {
    for (const server of servers) await server.stop("SIGTERM");
    return await Promise.all(servers.map(({ ready }) => diskBytes(ready.dataDir)));
  };
  const rebuildMs = async (files: number) => {
    const { dataDir } = supernode.ready;
    for (const name of readdirSync(dataDir)) if (name.startsWith("catalogue.db")) rmSync(join(dataDir, name));
    for (const server of servers.toReversed()) await server.start();
    await cluster.waitFor((status) => status.state === "ok" && status.files === files);
    return processorMs(supernode);
  };
  const empty = await sizes();
  const startMs = await rebuildMs(0);

  const client = await connect({ addresses: [cluster.address], cacheDir: null, timeoutMs: 60_000 });
  let next = 0;
  const put = async () => {
    while (next < count) await client.put(pathOf(next++), new Uint8Array());
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, put));
  await client.close();
  await cluster.waitFor(({ files }) => files === count);
  const [node, catalogue] = (await sizes()).map((bytes, index) => Math.round((bytes - empty[index]) / count));
  const rebuildUs = Math.round((1000 * ((await rebuildMs(count)) - startMs)) / count);
  return [
    ["disk of each DataNode that has it", `${node} bytes`],
    ["disk of each SuperNode", `${catalogue} bytes`],
    ["processor time of a SuperNode that builds its catalogue", `${rebuildUs} µs`],
  ];
}
