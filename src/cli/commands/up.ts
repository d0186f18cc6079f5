import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { Command, Option } from "clipanion";
import { tokenIn } from "../../access/token.ts";
import { codeOf, Exit, QdfsError } from "../../base/errors.ts";
import { formatMany, parseCount } from "../../base/units.ts";
import type { S3Server } from "../../s3/serve.ts";
import { flagsFor } from "../entry/arguments.ts";
import { stopSignal } from "../entry/signals.ts";
import { auditOf, auditOptions } from "../flags/audit-flags.ts";
import { encryptionOptions, keyFilesOf } from "../flags/encryption-flags.ts";
import { quorumFor } from "../flags/quorum-flag.ts";
import { retentionOf, retentionOptions } from "../flags/retention-flags.ts";
import { parseScrubPeriod, scrubPeriodOption } from "../flags/scrub-period-flag.ts";
import { webhookOption, webhooksOf } from "../flags/webhook-flag.ts";
import { asLocalFailure } from "../local/local-failure.ts";
import type { Output } from "../output/output.ts";
import { accessOf, accessWords } from "../serve/s3-access.ts";
import { serverRuntime } from "../serve/server-runtime.ts";
import { NOT_FOR_CHILDREN, ServiceCommand } from "../serve/service-command.ts";
import type { Ready } from "../serve/serving.ts";
import { UpCluster } from "../serve/up-cluster.ts";
import { serveUpS3 } from "../serve/up-s3.ts";
import { DataNodeCommand } from "./datanode.ts";
import { SuperNodeCommand } from "./supernode.ts";

const NODES_DEFAULT = 3;
const NODES_MAX = 32;
/** The other servers listen on the ports after it. */
const PORT_MAX = 65_000;
/** With the default --port, S3 clients find the cluster at port 9000. */
const S3_PORT_OFFSET = 2_000;

export class UpCommand extends ServiceCommand {
  static override paths = [["up"]];
  static override usage = Command.Usage({
    details: `
      Runs a SuperNode and DataNodes on this machine, as child processes of this command, until Ctrl-C or SIGTERM. They
      never outlive it. The DataNodes listen on --port + 101, + 102 …, or on free ports with --port 0.

      A server that is killed stays down, so that you can try out failures. --restart-nodes restarts it.

      S3 clients can use the cluster, too. The lines that are printed at the start say how.
    `,
    examples: [
      ["A temporary cluster to try things out", "$0 up --temp"],
      ["A cluster that keeps its data", "$0 up --data ./my-cluster"],
      ["Verify all stored data every day", "$0 up --data ./my-cluster --scrub-period 24h"],
      ["Five DataNodes on free ports", "$0 up --temp --nodes 5 --port 0 --quorum majority,n=5"],
    ],
  });

  readonly nodes = Option.String("--nodes", { description: `K number of DataNodes (default: ${NODES_DEFAULT})` });
  readonly port = Option.String("--port", "7000", {
    description: "PORT port of the SuperNode; 0: free ports for all (default: 7000)",
  });
  readonly data = Option.String("--data", { description: "DIR data directory of the cluster (default: ./qdfs-data)" });
  readonly temp = Option.Boolean("--temp", false, {
    description: "keep the data in a temporary directory and remove it afterwards",
  });
  readonly quorum = Option.String("--quorum", {
    description: "SPEC number of copies and quorums, as in n=3,w=2,r=2 (see `qdfs help supernode`)",
  });
  readonly scrubPeriod = scrubPeriodOption();
  readonly adaptiveCalm = Option.String("--adaptive-calm", { description: "DURATION see `qdfs help supernode`" });
  readonly adaptiveDwell = Option.String("--adaptive-dwell", { description: "DURATION see `qdfs help supernode`" });
  readonly s3Port = Option.String("--s3-port", {
    description: `PORT port for S3 clients; 0: any free port (default: --port + ${S3_PORT_OFFSET})`,
  });
  readonly noS3 = Option.Boolean("--no-s3", false, { description: "do not run a gateway for S3 clients" });
  readonly webhook = webhookOption();
  readonly secure = Option.Boolean("--secure", false, {
    description: "make the cluster secure: other users of this machine need a token (see `qdfs help token`)",
  });
  readonly audit = auditOptions.audit();
  readonly auditSize = auditOptions.auditSize();
  readonly encrypt = encryptionOptions.encrypt();
  readonly keyFile = encryptionOptions.keyFile();
  readonly oldKeyFile = encryptionOptions.oldKeyFile();
  readonly restored = Option.Boolean("--restored", false, {
    description: "the data directory was restored from a snapshot (see `qdfs help recovery`)",
  });
  readonly restartNodes = Option.Boolean("--restart-nodes", false, { description: "restart servers that die" });

  readonly tombstoneGrace = retentionOptions.tombstoneGrace();
  readonly orphanAge = retentionOptions.orphanAge();
  readonly keepVersions = retentionOptions.keepVersions();
  readonly keepFor = retentionOptions.keepFor();

  override async run(output: Output): Promise<Exit> {
    const nodes = this.nodes === undefined ? NODES_DEFAULT : parseCount(this.nodes, "--nodes", 1, NODES_MAX);
    const port = parseCount(this.port, "--port", 0, PORT_MAX);
    const quorum = quorumFor(this.quorum, nodes);
    if (this.scrubPeriod !== undefined) parseScrubPeriod(this.scrubPeriod); // fail now, not in each child
    retentionOf(this); // fail before anything is started
    auditOf(this);
    webhooksOf(this.webhook);
    const keyFiles = keyFilesOf(this);
    if (this.temp && this.data !== undefined) throw new QdfsError("BAD_USAGE", "--temp cannot be combined with --data");
    const stopped = stopSignal(() => cluster.kill());
    const dataDir = this.#makeDataDir();
    // The servers get all flags that they know. UpCluster chooses their directories and ports, and who gets --restored.
    const passedOn = { ...this, ...NOT_FOR_CHILDREN, data: undefined, port: undefined, restored: undefined, quorum };
    const cluster = new UpCluster({
      nodes,
      port,
      dataDir,
      temporary: this.temp,
      restart: this.restartNodes,
      restored: this.restored,
      nodeFlags: flagsFor(DataNodeCommand, passedOn),
      superFlags: flagsFor(SuperNodeCommand, passedOn),
      keyFiles,
      say: (text, server) => output.notice(text, server),
    });
    let gateway: S3Server | undefined;
    output.notice(`starting a SuperNode and ${formatMany(nodes, "DataNode")} …`);
    try {
      const started = await Promise.race([cluster.start(), stopped]);
      if (started !== undefined) {
        gateway = await this.#serveS3(output, port, cluster.address);
        printReady(output, started, cluster.address, dataDir, gateway);
        await output.flush();
        await stopped;
      }
    } finally {
      await gateway?.drain();
      await cluster.stop();
      if (this.temp) await removeUnused(output, dataDir);
    }
    return Exit.DONE;
  }

  /** Undefined: not wanted, or another program has the usual port. */
  async #serveS3(output: Output, port: number, supernode: string): Promise<S3Server | undefined> {
    if (this.noS3) return undefined;
    const usual = port === 0 || port > PORT_MAX - S3_PORT_OFFSET ? 0 : port + S3_PORT_OFFSET;
    const own = this.s3Port === undefined ? usual : parseCount(this.s3Port, "--s3-port", 0, PORT_MAX);
    try {
      return await serveUpS3(await serverRuntime(this, "s3"), supernode, own, webhooksOf(this.webhook));
    } catch (error) {
      if (codeOf(error) !== "ADDRESS_IN_USE" || this.s3Port !== undefined) throw error;
      output.notice(`S3 clients cannot use this cluster, because port ${own} is in use: choose another one with --s3-port`);
      return undefined;
    }
  }

  #makeDataDir(): string {
    const wanted = resolve(this.data ?? "qdfs-data");
    try {
      if (this.temp) return mkdtempSync(join(tmpdir(), "qdfs-up-"));
      mkdirSync(wanted, { recursive: true });
      return wanted;
    } catch (error) {
      throw asLocalFailure(error, this.temp ? tmpdir() : wanted);
    }
  }
}

function printReady(
  output: Output,
  processes: readonly Ready[],
  address: string,
  dataDir: string,
  gateway: S3Server | undefined,
): void {
  const words = [
    `A cluster of 1 SuperNode and ${formatMany(processes.length - 1, "DataNode")} is running; its data is in ${dataDir}. Press Ctrl-C to stop it.`,
    ...processes.map(
      ({ id, role, grpc, http, pid }) =>
        `  ${(role === "supernode" ? role : id).padEnd(10)} ${grpc.padEnd(22)} http ${http.padEnd(22)} pid ${pid}`,
    ),
    `  export QDFS_SUPERNODE=${address}`,
    `To see it in your browser: ${tokenIn([address]) === undefined ? `http://${processes[0]?.http}` : "qdfs console"}`,
    ...(gateway === undefined ? [] : accessWords(gateway)),
  ];
  const s3 = gateway && accessOf(gateway);
  output.row({ event: "ready", role: "cluster", supernode: address, processes, s3 }, words.join("\n"));
}

/** Removes the data, unless a manually started server still uses part of it. */
async function removeUnused(output: Output, dataDir: string): Promise<void> {
  const { isInUse } = await import("../../storage/data-dir.ts");
  const used = readdirSync(dataDir)
    .map((name) => join(dataDir, name))
    .find(isInUse);
  if (used === undefined) rmSync(dataDir, { recursive: true, force: true });
  else output.notice(`another process uses ${used}, so ${dataDir} stays`);
}
