/** One run of `qdfs chaos` in its own directory: starts the processes and clients, writes the history, ends everything. */
import { join } from "node:path";
import { realRuntime } from "../../../adapters/runtime/runtime.ts";
import { seededRandom } from "../../../adapters/runtime/seeded-random.ts";
import { type Client, connect } from "../../../client/connect.ts";
import { ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { formatDuration, formatMany } from "../../../core/base/units.ts";
import { CLUSTER_START_MS } from "../../../core/limits.ts";
import { LineFile } from "../../../host/local/line-file.ts";
import { historyLine } from "../../check/history-file.ts";
import { whole } from "../final.ts";
import type { ChaosPlan } from "../plan.ts";
import { type ChaosResult, runChaos } from "../run.ts";
import { ProcessCluster } from "./process-cluster.ts";

/** Each client has its own counters and connections. */
const CLIENTS = 2;
/** The timeout of an operation that faults hold up, so that the next one can start. */
const OPERATION_MS = 8_000;

const HISTORY_FILE = "history.ndjson";
const S3_HISTORY_FILE = "s3-history.ndjson";
const SERVERS_FILE = "servers.log";

export class ChaosRun {
  readonly #plan: ChaosPlan;
  readonly #timeline: (line: string) => void;
  readonly #history: LineFile;
  readonly #s3History: LineFile | undefined;
  readonly #servers: LineFile;
  readonly #cluster: ProcessCluster;
  readonly #startedMs = performance.now();
  #stopped = false;

  /** `dir` exists and is empty. `timeline` receives a line for each event. @throws QdfsError LOCAL_FILE */
  constructor(dir: string, plan: ChaosPlan, timeline: (line: string) => void) {
    this.#plan = plan;
    this.#timeline = timeline;
    this.#history = new LineFile(join(dir, HISTORY_FILE));
    this.#s3History = plan.gateways > 0 ? new LineFile(join(dir, S3_HISTORY_FILE)) : undefined;
    this.#servers = new LineFile(join(dir, SERVERS_FILE));
    const { supernodes, nodes, machines, quorum, faults } = plan;
    this.#cluster = new ProcessCluster({
      dir,
      supernodes,
      nodes,
      machines,
      quorum,
      wantsSmallDisk: faults.includes("disk-full") || plan.outages > 0,
      log: (line) => this.#servers.write(`${this.#elapsed()}  ${line}`),
    });
  }

  /** Ends the run early. The history so far is still checked. */
  stop(): void {
    this.#stopped = true;
  }

  /**
   * Starts the cluster, runs the plan and ends all processes. The files stay.
   * @throws QdfsError why the cluster did not start, BAD_USAGE
   */
  async run(): Promise<ChaosResult> {
    const clients: Client[] = [];
    try {
      await this.#cluster.startAll();
      const { addresses, noSmallDisk, clientRuntime: runtime } = this.#cluster;
      if (noSmallDisk !== "" && this.#plan.faults.includes("disk-full"))
        this.#say(`the fault disk-full is not possible here: ${noSmallDisk}`);
      for (let index = 0; index < CLIENTS; index++)
        clients.push(await connect({ addresses, cacheDir: null, timeoutMs: OPERATION_MS, runtime }));
      const [first, ...others] = clients;
      if (first === undefined) throw new QdfsError("BUG", "a run has clients");
      await this.#serving(first);
      this.#say(
        `${formatMany(this.#plan.supernodes, "SuperNode")} and ${this.#plan.nodes} DataNodes are running, ${this.#cluster.networkDescription}; seed ${this.#plan.seed}`,
      );
      const s3 = this.#s3History && {
        service: await this.#cluster.startGateways(this.#plan.gateways),
        progress: (text: string) => this.#say(`S3: ${text}`),
        record: (operation: unknown) => this.#s3History?.write(JSON.stringify(operation)),
      };
      return await runChaos(this.#plan, {
        s3,
        cluster: this.#cluster,
        clients: [first, ...others],
        runtime: realRuntime("quiet"),
        seeded: seededRandom,
        keep: (recorded) => this.#history.write(historyLine(recorded)),
        failed: (text) => this.#servers.write(`${this.#elapsed()}  ${text}`),
        say: (text) => this.#say(text),
        stopped: () => this.#stopped,
        incidents: () => this.#cluster.incidents,
      });
    } finally {
      await Promise.all(clients.map((client) => client.close().catch(ignoreFailure)));
      await this.#cluster.stop();
      this.#history.close();
      this.#s3History?.close();
      this.#servers.close();
    }
  }

  /** Unmounts the small disk. The data on it is lost. */
  [Symbol.dispose](): void {
    this.#cluster.unmount();
  }

  async #serving(client: Client): Promise<void> {
    const wrong = await whole(client, realRuntime("quiet"), CLUSTER_START_MS);
    if (wrong !== undefined)
      throw new QdfsError("CLUSTER_WAITING", `the cluster is not ready after ${CLUSTER_START_MS / 1000} s: ${wrong}`);
  }

  #say(text: string): void {
    const line = `${this.#elapsed()}  ${text}`;
    this.#servers.write(line);
    this.#timeline(line);
  }

  #elapsed(): string {
    return formatDuration(performance.now() - this.#startedMs).padStart(12);
  }
}
