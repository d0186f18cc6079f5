/** Runs the check of reports (verify/reports) in the simulator. Each seed has either one outage, or some commands that wait. */
import { messageOf } from "../../core/base/errors.ts";
import type { Command } from "../reports/commands.ts";
import { OUTAGES } from "../reports/outages.ts";
import type { FaultyCluster, Undo } from "../reports/ports.ts";
import { checkReports, type ReportChecks } from "../reports/run.ts";
import type { SimCluster } from "./cluster.ts";
import { stream } from "./plan.ts";
import type { Trace } from "./trace.ts";
import type { Violations } from "./violation.ts";

/** The first `storage` sets an erasure code, and a second one goes back to copies. */
const SESSIONS: readonly (readonly Command[])[] = [
  ["remove-dead"],
  ["storage", "remove-dead"],
  ["storage", "storage"],
  ["quorum", "drain"],
];
/** Consecutive seeds take these in turn. */
const CHECKS: readonly ReportChecks[] = [
  ...OUTAGES.map((outage) => ({ outages: [outage], commands: [] })),
  ...SESSIONS.map((commands) => ({ outages: [], commands })),
];
/**
 * Copying must take longer than a command's pause between two looks. Otherwise a command that returns early would not be caught.
 */
const SLOW_DISKS = 300;
const CHECK_MS_MAX = 600_000;

export function checkSimulatedReports(cluster: SimCluster, seed: number, violations: Violations, trace: Trace): void {
  const { runtime } = cluster;
  const checks = CHECKS[seed % CHECKS.length] ?? { outages: [], commands: [] };
  if (checks.commands.length > 0) for (const { disk } of cluster.dataHosts) disk.slowness = SLOW_DISKS;
  let isDone = false;
  cluster.startClient("client-reports", (client) => {
    if (client === undefined) return;
    const blame = (what: string): void => violations.found("reports", what);
    const say = (text: string): void => trace.event(text);
    checkReports(checks, { cluster: faulty(cluster), client, runtime, random: stream(seed, "reports"), say, blame })
      .catch((error: unknown) => violations.found("bug", `it threw ${messageOf(error)}`))
      .finally(() => {
        isDone = true;
      });
  });
  if (!runtime.advanceUntil(() => isDone, CHECK_MS_MAX)) violations.found("liveness", "the check of reports has not ended");
}

function faulty(cluster: SimCluster): FaultyCluster {
  const { superHosts, dataHosts, cuts } = cluster;
  const superHost = (server: string) => superHosts.find(({ name }) => name === server);
  const dataHost = (server: string) => dataHosts.find(({ name }) => name === server);
  const [supernodes, nodes] = [superHosts.map(({ name }) => name), dataHosts.map(({ name }) => name)];
  const setFull = (server: string, isFull: boolean): void => {
    const [supernode, disk] = [superHost(server), dataHost(server)?.disk];
    if (supernode !== undefined) supernode.isFull = isFull;
    if (disk === undefined) return;
    disk.store.bytesMax = isFull ? disk.store.usage().bytes : Number.POSITIVE_INFINITY;
    disk.files.bytesMax = isFull ? 0 : Number.MAX_SAFE_INTEGER;
  };
  return {
    supernodes,
    nodes,
    fillable: [...supernodes, ...nodes],
    kill: async (server) => {
      const host = superHost(server) ?? dataHost(server);
      if (host !== undefined) cluster.kill(host, "kill");
    },
    start: async (server) => {
      const [supernode, node] = [superHost(server), dataHost(server)];
      if (supernode !== undefined) cluster.startSuperNode(supernode);
      if (node !== undefined) cluster.startDataNode(node);
    },
    cut: (from, to): Undo => {
      cuts.cut(from, to, "outage");
      return () => cuts.heal(from, to, "outage");
    },
    isolate: (server): Undo => {
      cuts.cutHost(server, "outage", cluster.hostNames);
      return () => cuts.healHost(server, "outage");
    },
    fillDisk: (server): Undo => {
      setFull(server, true);
      return () => setFull(server, false);
    },
    metrics: async (server) => superHost(server)?.superNode?.metrics(),
  };
}
