import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { KIB, MIB } from "../../../core/limits.ts";
import { NamespaceNetwork } from "../../../verify/chaos/processes/namespace-network.ts";
import { BINARY } from "../../repository.ts";
import { run } from "../../run-command.ts";
import { Comparison } from "../comparison.ts";
import { Figures } from "../figures.ts";
import { scheduleOf } from "../headlines.ts";
import { prepare, putAndGet } from "../load.ts";
import { memoryMib, processorMs } from "../machine.ts";
import { executableOf } from "../programs.ts";
import { ROOT_KEY } from "../s3-client.ts";
import type { Scratch } from "../scratch.ts";
import { type Section, say } from "../section.ts";
import { MINIO, MINIO_VARIABLES } from "../stores/minio.ts";
import { defaultStorageFlags } from "../stores/several-disks.ts";
import { type Machines, type ServerCommand, startMachines } from "../stores/three-machines.ts";

const [SMALL, LARGE] = [putAndGet(4 * KIB, 32), putAndGet(32 * MIB, 3)];
const LOADS = [putAndGet(4 * KIB, 1)[0], ...SMALL, ...putAndGet(MIB, 16), ...LARGE];
const DEGRADED_LOADS = [...SMALL, LARGE[1]];
const [DISKS, MACHINES] = [6, 3];
/** The stores get this long to notice a failure. */
const NOTICE_MS = 10_000;
/** The stores get this long to finish their background work and come to rest. The idle cost is measured for as long. */
const IDLE_MS = 60_000;

export const cluster: Section<"rounds" | "seconds"> = {
  summary: "three machines in network namespaces beside a distributed MinIO",
  defaults: { rounds: 3, seconds: 1 },
  programs: [MINIO],
  needsNamespaces: true,
  async measure(scratch, settings) {
    const [noticeMs, idleMs] = settings.quick ? [NOTICE_MS / 5, NOTICE_MS / 5] : [NOTICE_MS, IDLE_MS];
    const network = scratch.cleanup.adopt(new NamespaceNetwork(say), (opened) => opened.close());
    const cleanup = scratch.cleanup.use(new AsyncDisposableStack());
    const sides = await startClusters({ ...scratch, cleanup }, network, "http");
    for (const { client } of sides) await prepare(client, LOADS);
    await Bun.sleep(idleMs);
    const costs = new Figures();
    await Promise.all(sides.map((side) => measureIdle(side, idleMs, costs)));

    const comparison = new Comparison(scratch.data, scheduleOf("cluster", settings));
    await comparison.measure(sides, LOADS);
    for (const { name, pids } of sides) costs.note("memory after the loads, MiB", name, memoryMib(pids()));
    const survivors = sides.map((side) => side.loseOne());
    await Bun.sleep(noticeMs);
    await comparison.measure(survivors, DEGRADED_LOADS, "with one machine down, ");
    await cleanup.disposeAsync();

    const withTls = await startClusters(scratch, network, "https");
    for (const { client } of withTls) await prepare(client, LARGE);
    await comparison.measure(withTls, LARGE, "with TLS in both stores, ");
    return [comparison.table(), costs.table()];
  },
};

async function startClusters(
  { data, cleanup, setupOf }: Scratch,
  network: NamespaceNetwork,
  scheme: ServerCommand["scheme"],
): Promise<readonly Machines[]> {
  const secret = join(data, "cluster-secret");
  writeFileSync(secret, run([BINARY, "secret"]), { mode: 0o600 });
  const qdfs = {
    name: "qdfs",
    scheme,
    flags: ["--cluster-secret-file", secret, ...defaultStorageFlags(DISKS, MACHINES)],
    variables: ROOT_KEY,
  };
  const minio = { name: "MinIO", scheme, flags: [], variables: MINIO_VARIABLES };
  const sides = [
    await startMachines(network, setupOf(`qdfs-${scheme}`, BINARY, cleanup), qdfs),
    await startMachines(network, setupOf(`MinIO-${scheme}`, await executableOf(MINIO, say), cleanup), minio),
  ];
  say("both clusters have started");
  return sides;
}

async function measureIdle({ name, pids, sentBytes }: Machines, durationMs: number, costs: Figures): Promise<void> {
  const servers = pids();
  const [beforeMs, beforeBytes] = [processorMs(servers), sentBytes()];
  await Bun.sleep(durationMs);
  costs.note("CPU usage when idle, % of one core", name, (100 * (processorMs(servers) - beforeMs)) / durationMs);
  costs.note("traffic between machines when idle, KiB/s", name, (sentBytes() - beforeBytes) / KIB / (durationMs / 1000));
  costs.note("memory when idle, MiB", name, memoryMib(servers));
}
