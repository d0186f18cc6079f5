import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { Command, Option } from "clipanion";
import { addressesIn, tokenIn } from "../../../core/access/token.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { formatMany, parseCount } from "../../../core/base/units.ts";
import { SUPERNODES_MAX } from "../../../core/cluster/map/supernodes.ts";
import { refuseMinioVolume } from "../../../host/minio/move-record.ts";
import type { Ready } from "../../../host/supervisor/child-protocol.ts";
import { DirectoryReport } from "../../../host/supervisor/directory-report.ts";
import {
  DATA_DEFAULT,
  makeDataDir,
  NODES_MAX,
  noteNodeCount,
  readNodeCount,
  refuseMachineDirectory,
  removeUnused,
  unstartedNodes,
} from "../../../host/supervisor/up-directory.ts";
import { superNodeDirectories } from "../../../host/supervisor/up-supernodes.ts";
import { setStorage } from "../../administration/storage.ts";
import { auditOptions } from "../../flags/audit-flags.ts";
import { bucketOption } from "../../flags/bucket-flag.ts";
import { checkChildFlags, childOptions } from "../../flags/child-flags.ts";
import { clusterOptions } from "../../flags/cluster-flags.ts";
import { DEFAULTS } from "../../flags/defaults.ts";
import { type EncryptionFlags, encryptionOptions, keyFilesOf } from "../../flags/encryption-flags.ts";
import { applyMemory } from "../../flags/memory-flag.ts";
import { quorumFor } from "../../flags/quorum-flag.ts";
import { rebalanceRateOption } from "../../flags/rebalance-rate-flag.ts";
import { retentionOptions } from "../../flags/retention-flags.ts";
import { scrubPeriodOption } from "../../flags/scrub-period-flag.ts";
import { storageFor, storageOptions } from "../../flags/storage-flags.ts";
import { forDataNodes, newToken } from "../../locations/new-token.ts";
import type { Output } from "../../output/output.ts";
import { flagsFor } from "../../parsing/arguments.ts";
import { stopSignal } from "../../process/signals.ts";
import { GatewayCommand } from "../../serve/gateway-command.ts";
import { awaitHosts, awaitMount, hasRunIn } from "../../serve/late-boot.ts";
import { accessOf, formatAccess } from "../../serve/s3-access.ts";
import { requireWritable, secretsFileOption, writeSecrets } from "../../serve/secrets-file.ts";
import { SelfRestoringCluster } from "../../serve/self-restoring-cluster.ts";
import { serverRuntime } from "../../serve/server-runtime.ts";
import { CLUSTER_HEALTH_ROUTE, localUrl, NOT_FOR_CHILDREN, READY_ROUTE } from "../../serve/service-command.ts";
import type { StartupHooks } from "../../serve/startup-hooks.ts";
import type { ChildArguments } from "../../serve/supervisor-flags.ts";
import { type Front, type FrontFlags, frontOf, serveFront } from "../../serve/up-front.ts";
import { prepareMirror } from "../../serve/up-mirror.ts";
import { DataNodeCommand } from "./datanode.ts";
import { SuperNodeCommand } from "./supernode.ts";

/** The highest --port. It leaves room for the other servers, which listen on higher ports. */
const PORT_MAX = 65_000;

export const childArguments: ChildArguments = (role, flags) =>
  flagsFor(role === "datanode" ? DataNodeCommand : SuperNodeCommand, flags);

export class UpCommand extends GatewayCommand {
  static override paths = [["up"]];
  static override usage = Command.Usage({
    details: `
      Runs a SuperNode and DataNodes on this machine until Ctrl-C or SIGTERM. The servers are child processes, and always exit
      with this command. The DataNodes listen on --port + 101, + 102 …, or on free ports with --port 0.

      With --supernodes 3, any one SuperNode may fail. They listen on --port, + 1 and + 2, and must keep their ports. A cluster
      with one grows to three in this way, too. \`qdfs remove sn-3\` removes one.

      A server that is killed stays down, so that you can try out failures. --restart-nodes restarts it.

      An S3 gateway runs, too. The output at startup shows how to connect S3 clients to it.

      With --host, other machines can use S3 and the web console, which then asks for the root key. The
      servers of the cluster stay on 127.0.0.1, and are restarted if they die. The key comes from QDFS_S3_ACCESS_KEY and
      QDFS_S3_SECRET_KEY, or from MINIO_ROOT_USER and MINIO_ROOT_PASSWORD, and revokes the previous one. Without them, one is
      generated. Without --host, the key in MinIO's variables is valid in addition, and is not stored. See
      docs/start/tour.md.
    `,
    examples: [
      ["A temporary cluster to try things out", "$0 up --temp"],
      ["A cluster that keeps its data", "$0 up --data ./my-cluster"],
      ["S3 for other machines", "$0 up --host 0.0.0.0 --nodes 1 --data /var/lib/qdfs --bucket photos --bucket site:public"],
      ["Six DataNodes, with an erasure code", "$0 up --data ./my-cluster --nodes 6 --storage 4+2"],
      ["Verify all stored data every day", "$0 up --data ./my-cluster --scrub-period 24h"],
      ["No single point of failure", "$0 up --temp --supernodes 3"],
      ["Five DataNodes on free ports", "$0 up --temp --nodes 5 --port 0 --quorum majority,n=5"],
    ],
  });

  readonly host = clusterOptions.host(DEFAULTS.up);
  readonly bucket = bucketOption();
  readonly nodes = clusterOptions.nodes(DEFAULTS.up);
  readonly supernodes = Option.String("--supernodes", {
    description: `K number of SuperNodes, at most ${SUPERNODES_MAX} (default: as at the last start, initially 1)`,
  });
  readonly port = Option.String("--port", String(DEFAULTS.supernode.port), {
    description: `PORT port of the first SuperNode; 0: free ports for all (default: ${DEFAULTS.supernode.port})`,
  });
  readonly data = clusterOptions.data(DEFAULTS.up);
  readonly temp = Option.Boolean("--temp", false, {
    description: "keep the data in a temporary directory and remove it afterwards",
  });
  readonly quorum = Option.String("--quorum", {
    description: "SPEC replication factor and quorums, as in n=3,w=2,r=2 (see `qdfs help supernode`)",
  });
  readonly storage = Option.String("--storage", {
    description: "CODE copies, or an erasure code as in 4+2 (default: unchanged, initially copies; see `qdfs help storage`)",
  });
  readonly dropCopiesAfter = storageOptions.dropCopiesAfter();
  readonly directShards = storageOptions.directShards();
  readonly acceptRisk = storageOptions.acceptRisk();
  readonly scrubPeriod = scrubPeriodOption();
  readonly rebalanceRate = rebalanceRateOption();
  readonly replaceAfter = childOptions.replaceAfter();
  readonly zone = childOptions.zone();
  readonly capacity = childOptions.capacity();
  readonly adaptiveCalm = Option.String("--adaptive-calm", { description: "DURATION see `qdfs help supernode`" });
  readonly adaptiveDwell = Option.String("--adaptive-dwell", { description: "DURATION see `qdfs help supernode`" });
  readonly s3Port = clusterOptions.s3Port(DEFAULTS.up);
  readonly noS3 = clusterOptions.noS3(DEFAULTS.up);
  readonly consolePort = clusterOptions.consolePort(DEFAULTS.up);
  readonly noConsole = clusterOptions.noConsole(DEFAULTS.up);
  readonly secretsFile = secretsFileOption();
  readonly secure = Option.Boolean("--secure", false, {
    description: "make the cluster secure: other users of this machine need a token (see `qdfs help token`)",
  });
  readonly audit = auditOptions.audit();
  readonly auditSize = auditOptions.auditSize();
  readonly auditAnchor = childOptions.auditAnchor();
  readonly encrypt = encryptionOptions.encrypt();
  readonly keyFile = encryptionOptions.keyFile();
  readonly oldKeyFile = encryptionOptions.oldKeyFile();
  readonly restored = Option.Boolean("--restored", false, {
    description: "the data directory was restored from a snapshot (see `qdfs help recovery`)",
  });
  readonly restartNodes = clusterOptions.restartNodes(DEFAULTS.up);

  readonly mirror = Option.String("--mirror", {
    description: "URL keep a copy of this bucket, or of all buckets of this S3 service (see `qdfs help mirror`)",
  });
  readonly mirrorEvery = Option.String("--mirror-every", { description: "DURATION --every of `qdfs mirror`" });
  readonly mirrorKeep = Option.String("--mirror-keep", { description: "DURATION --keep of `qdfs mirror`" });
  readonly mirrorMaxDelete = Option.String("--mirror-max-delete", { description: "PERCENT --max-delete of `qdfs mirror`" });

  readonly tombstoneGrace = retentionOptions.tombstoneGrace();
  readonly orphanAge = retentionOptions.orphanAge();
  readonly keepVersions = retentionOptions.keepVersions();
  readonly keepFor = retentionOptions.keepFor();
  readonly autoPurge = retentionOptions.autoPurge();

  override async run(output: Output): Promise<Exit> {
    if (!this.temp) await this.awaitDisk(output, this.data ?? DATA_DEFAULT);
    return await this.up(output, { ...this, nodesDefault: DEFAULTS.up.nodes });
  }

  protected async awaitDisk(output: Output, directory: string): Promise<void> {
    await awaitMount(output, directory, new DirectoryReport(parseCount(this.port, "--port", 0, PORT_MAX)));
  }

  /** `notices` are shown once the flags have proved valid. */
  protected async up(output: Output, flags: UpFlags, notices: readonly string[] = []): Promise<Exit> {
    const nodes = this.nodeCount(flags);
    const supernodes = this.supernodes === undefined ? undefined : parseCount(this.supernodes, "--supernodes", 1, SUPERNODES_MAX);
    const port = parseCount(this.port, "--port", 0, PORT_MAX);
    const quorum = quorumFor(this.quorum, nodes);
    const storage = storageFor(this, nodes);
    checkChildFlags(this);
    const wanted = frontOf(flags, port);
    const supernode = supernodes ?? (this.temp ? 1 : Math.max(1, superNodeDirectories(flags.data ?? DATA_DEFAULT).length));
    const memoryOf = applyMemory(this.memory, "gateway", { gateway: wanted?.gateways ?? 1, datanode: nodes, supernode }, output);
    const mirror = await prepareMirror(this, output);
    const keyFiles = keyFilesOf(flags);
    if (this.temp && flags.data !== undefined) throw new QdfsError("BAD_USAGE", "--temp cannot be combined with --data");
    if (this.secretsFile !== undefined) requireWritable(this.secretsFile, resolve(flags.data ?? DATA_DEFAULT));
    await awaitHosts(output, [wanted?.s3.host, wanted?.page?.host], () => !this.temp && hasRunIn(flags.data ?? DATA_DEFAULT));
    const stopped = stopSignal(() => cluster.kill());
    const stopping = new AbortController();
    void stopped.then(() => stopping.abort(new QdfsError("INTERRUPTED", "the server is stopping")));
    if (!this.temp && flags.hooks === undefined) refuseMinioVolume(flags.data ?? DATA_DEFAULT);
    if (!this.temp) refuseMachineDirectory(flags.data ?? DATA_DEFAULT);
    const dataDir = makeDataDir(flags.data, this.temp);
    // The servers get all flags that they know. UpCluster chooses their directories and ports, and who gets --restored.
    const passedOn: object = {
      ...this,
      ...NOT_FOR_CHILDREN,
      host: undefined,
      data: undefined,
      port: undefined,
      restored: undefined,
      encrypt: flags.encrypt,
      keyFile: flags.keyFile,
      quorum,
    };
    const cluster = new SelfRestoringCluster({
      nodes,
      supernodes,
      port,
      dataDir,
      temporary: this.temp,
      restart: this.restartNodes ?? flags.host !== undefined,
      restored: this.restored,
      nodeFlags: childArguments("datanode", { ...passedOn, memory: memoryOf("datanode") }),
      superFlags: childArguments("supernode", { ...passedOn, memory: memoryOf("supernode") }),
      keyFiles,
      joinToken: async (client, addresses) => (await newToken(client, addresses, forDataNodes())).token,
      onServing: async (client) => {
        if (storage !== undefined) await setStorage(client, storage, (text) => output.notice(text));
      },
      // Save the secrets at once, because they are reported only once, and the rest of the startup may fail.
      onSuperNode: (ready) => this.secretsFile !== undefined && writeSecrets(this.secretsFile, ready),
      say: (text, server) => output.notice(text, server),
    });
    let front: Front | undefined;
    for (const notice of notices) output.notice(notice);
    if (this.quorum !== undefined && quorum !== this.quorum) output.notice(`--quorum ${this.quorum} means ${quorum}`);
    const unstarted = unstartedNodes(dataDir, nodes);
    if (unstarted.length > 0) output.notice(`${dataDir} also has ${unstarted.join(", ")}, which only a larger --nodes starts`);
    const isSole = supernode === 1;
    output.notice(`starting ${isSole ? "a SuperNode" : "the SuperNodes"} and ${formatMany(nodes, "DataNode")} …`);
    try {
      const started = await Promise.race([cluster.start(), stopped]);
      const runtime = await serverRuntime(this, "s3");
      const running = { address: cluster.address, front: wanted, runtime, signal: stopping.signal };
      if (started !== undefined && !this.temp) noteNodeCount(output, dataDir, nodes);
      if (started !== undefined) await flags.hooks?.beforeServing(running);
      if (started !== undefined && !stopping.signal.aborted) {
        const nodeDirectory = started.find(({ role }) => role === "datanode")?.dataDir;
        const local = wanted && { ...wanted, s3: { ...wanted.s3, nodeDirectory, spillDirectories: [dataDir] } };
        front = local && (await serveFront(local, runtime, cluster.address, output));
        if (front === undefined) this.noteHealth(output, started[0]?.http ?? "", READY_ROUTE);
        else this.noteHealth(output, front.s3.endpoint, CLUSTER_HEALTH_ROUTE);
        if (this.secretsFile !== undefined && front?.isKeyGenerated) writeSecrets(this.secretsFile, front.s3);
        await mirror?.start(cluster.address);
        printReady(output, { processes: started, address: cluster.address, dataDir, front }, this.secretsFile);
        await output.flush();
        await flags.hooks?.whileServing(running);
        await stopped;
      }
    } finally {
      await front?.drain();
      await mirror?.stop();
      await cluster.stop();
      if (this.temp) await removeUnused(output, dataDir);
    }
    return Exit.DONE;
  }

  /**
   * The number of DataNodes, by default as at the last start. Adding DataNodes moves data permanently, so it must be explicit.
   */
  private nodeCount({ data = DATA_DEFAULT, nodesDefault }: UpFlags): number {
    if (this.nodes !== undefined) return parseCount(this.nodes, "--nodes", 1, NODES_MAX);
    return (this.temp ? undefined : readNodeCount(data)) ?? nodesDefault;
  }
}

/** The flags that `qdfs server` derives from its own. */
interface UpFlags extends FrontFlags, EncryptionFlags {
  readonly data: string | undefined;
  readonly nodesDefault: number;
  readonly hooks?: StartupHooks | undefined;
}

interface Running {
  readonly processes: readonly Ready[];
  /** The cluster's address, including the administrator's token if the cluster is secure. */
  readonly address: string;
  readonly dataDir: string;
  readonly front: Front | undefined;
}

/** Prints how to reach the running cluster. Secrets are left out if they go to --secrets-file. */
function printReady(output: Output, { processes, address, dataDir, front }: Running, secretsFile: string | undefined): void {
  const isShown = secretsFile === undefined;
  const supernode = isShown ? address : addressesIn([address]).join(",");
  const ownPage = tokenIn([address]) === undefined ? `http://${processes[0]?.http}` : "qdfs console";
  const supernodes = processes.filter(({ role }) => role === "supernode").length;
  const words = [
    `A cluster of ${formatMany(supernodes, "SuperNode")} and ${formatMany(processes.length - supernodes, "DataNode")} is running; its data is in ${dataDir}. Press Ctrl-C to stop it.`,
    ...processes.map(
      ({ id, role, grpc, http, pid }) =>
        `  ${(role === "supernode" && supernodes === 1 ? role : id).padEnd(10)} ${grpc.padEnd(22)} http ${http.padEnd(22)} pid ${pid}`,
    ),
    ...(supernode === address ? [shellCommand`  export QDFS_SUPERNODE=${address}`] : []),
    ...(!isShown && existsSync(secretsFile) ? [`  its secrets are in ${secretsFile}`] : []),
    `To see it in your browser: ${front?.page === undefined ? ownPage : `${localUrl(front.page)} (sign in with the root key)`}`,
    ...(front === undefined ? [] : formatAccess(front.s3, isShown && front.isKeyGenerated)),
  ];
  const ready = {
    event: "ready",
    role: "cluster",
    supernode,
    processes: isShown ? processes : processes.map(({ admin: _, join: __, recoveryKey: ___, ...rest }) => rest),
    s3: front && { ...accessOf(front.s3), ...(!isShown && { secretKey: undefined }) },
    console: front?.page,
  };
  output.row(ready, words.join("\n"));
}
