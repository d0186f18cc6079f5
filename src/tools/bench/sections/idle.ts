/** The CPU time of one server that is hardly used, beside MinIO. */
import { mkdirSync } from "node:fs";
import { formatMany } from "../../../core/base/units.ts";
import { KIB } from "../../../core/limits.ts";
import { freePort } from "../../free-port.ts";
import { BINARY } from "../../repository.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { Figures } from "../figures.ts";
import { putObjects } from "../load.ts";
import { processorMs, withDescendants } from "../machine.ts";
import { executableOf } from "../programs.ts";
import { openS3, type S3Client, signedUrl, WEBHOOK_RULE, webhookVariables } from "../s3-client.ts";
import { type Section, say } from "../section.ts";
import type { Cluster, Setup } from "../store.ts";
import { MINIO, MINIO_VARIABLES, startMinio } from "../stores/minio.ts";
import { defaultStorageFlags, directoryOf, PORT_OFFSETS } from "../stores/several-disks.ts";

const DISK_COUNTS = [1, 4, 12];
/** Each load runs for this many turns before it is measured, and as many while it is. */
const TURNS = 6;
const TURN_MS = 10_000;

interface Server extends Cluster<S3Client> {
  readonly name: string;
  readonly disks: number;
  readonly load: IdleLoad;
}

interface IdleLoad {
  readonly name: string;
  readonly hasWebhook?: boolean;
  run(client: S3Client, turn: number): Promise<unknown>;
}

const LOADS: readonly IdleLoad[] = [
  { name: "no client", run: async () => {} },
  { name: "one put a minute", run: async (client, turn) => turn === 0 && (await client.put("rare", new Uint8Array(4 * KIB))) },
  {
    name: "monitored",
    hasWebhook: true,
    async run({ address }, turn) {
      for (const path of ["health/live", "health/ready", ...(turn % 3 === 0 ? ["v2/metrics/cluster"] : [])])
        await send(`http://${address}/minio/${path}`);
    },
  },
];

export const idle: Section = {
  summary: "the CPU time of an idle server beside MinIO",
  defaults: {},
  programs: [MINIO],
  async measure({ setupOf, cleanup }, { quick }) {
    const receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response() });
    cleanup.defer(() => receiver.stop(true));
    const webhook = webhookVariables(receiver.url.href);
    const [figures, minio] = [new Figures(), await executableOf(MINIO, say)];
    const servers: Server[] = [];
    for (const load of LOADS) {
      const variables = { ...MINIO_VARIABLES, MINIO_PROMETHEUS_AUTH_TYPE: "public", ...(load.hasWebhook && webhook) };
      for (const disks of quick ? [1] : DISK_COUNTS) {
        const label = `${load.name.replaceAll(" ", "-")}-${disks}`;
        const ours = await startQdfs(setupOf(`qdfs-${label}`, BINARY, cleanup), disks, variables);
        const theirs = await startMinio(setupOf(`MinIO-${label}`, minio, cleanup), disks, variables);
        servers.push({ ...ours, name: "qdfs", disks, load }, { ...theirs, name: "MinIO", disks, load });
      }
    }
    for (const { client, load } of servers) {
      await putObjects(client, { directory: "small", files: 300 }, 4 * KIB);
      if (load.hasWebhook) await send(signedUrl(client.address, "PUT", "?notification"), { method: "PUT", body: WEBHOOK_RULE });
    }
    // Idle servers hardly disturb each other, so all are measured at the same time.
    say("all servers have their objects");
    const shares = await Promise.all(servers.map((server) => shareOf(server, quick ? TURN_MS / 100 : TURN_MS)));
    for (const [index, { name, disks, load }] of servers.entries())
      figures.note(`${formatMany(disks, "disk")}, ${load.name}, % of a core`, name, shares[index] ?? Number.NaN);
    return [figures.comparison("times")];
  },
};

async function startQdfs(setup: Setup, disks: number, variables: Record<string, string>): Promise<Cluster<S3Client>> {
  const [address, port] = [await freeAddress(), await freePort(PORT_OFFSETS)];
  const paths = Array.from({ length: disks }, (_, index) => directoryOf(setup, index + 1));
  for (const path of paths) mkdirSync(path);
  const args = ["server", "--no-console", "--address", address, "--port", String(port), ...defaultStorageFlags(disks), ...paths];
  const daemon = new Daemon(setup, "server", args, variables);
  return { client: await openS3(address), pids: () => withDescendants(daemon.pid) };
}

/** Resolves with the percentage of one core that the server uses under this load, after it has settled. */
async function shareOf({ client, pids, load }: Server, turnMs: number): Promise<number> {
  const runTurns = async (): Promise<void> => {
    for (let turn = 0; turn < TURNS; turn += 1) await Promise.all([load.run(client, turn), Bun.sleep(turnMs)]);
  };
  await runTurns();
  const processes = pids();
  const [beforeMs, beganMs] = [processorMs(processes), performance.now()];
  await runTurns();
  return Math.round((10_000 * (processorMs(processes) - beforeMs)) / (performance.now() - beganMs)) / 100;
}

async function send(url: string, request?: RequestInit): Promise<void> {
  const response = await fetch(url, request);
  const text = await response.text();
  if (!response.ok) throw new Error(`${new URL(url).pathname} answered ${response.status}: ${text}`);
}
