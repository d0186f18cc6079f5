import { Command, Option } from "clipanion";
import { addressesIn } from "../../../core/access/token.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { isZone, parseAddresses, parseCount, parseSize } from "../../../core/base/units.ts";
import { NODE_WEIGHT_MAX, SCRUB_PERIOD_MS, ZONE_CHARS_MAX } from "../../../core/limits.ts";
import type { ReadyLine } from "../../../host/supervisor/child-protocol.ts";
import { type Disk, DiskServers } from "../../../host/supervisor/disk-servers.ts";
import { DEFAULT_SUPERNODE } from "../../base/base-command.ts";
import { auditOf } from "../../flags/audit-flags.ts";
import { childOptions, parseZone } from "../../flags/child-flags.ts";
import { DEFAULTS } from "../../flags/defaults.ts";
import { keyFilesOf } from "../../flags/encryption-flags.ts";
import { applyMemory } from "../../flags/memory-flag.ts";
import { parseRebalanceRate, rebalanceRateOption } from "../../flags/rebalance-rate-flag.ts";
import { parseScrubPeriod, scrubPeriodOption } from "../../flags/scrub-period-flag.ts";
import { givenSupernode, supernodeFileOption } from "../../flags/supernode-flags.ts";
import type { Output } from "../../output/output.ts";
import { flagsFor } from "../../parsing/arguments.ts";
import { stopSignal } from "../../process/signals.ts";
import { clusterOfTrial } from "../../serve/other-servers.ts";
import { loadFiles } from "../../serve/served-files.ts";
import {
  formatReady,
  type ListenAddresses,
  nthAddress,
  nthPort,
  parseDataDir,
  portOption,
  ServerCommand,
} from "../../serve/server-command.ts";
import { serverRuntime } from "../../serve/server-runtime.ts";
import { NOT_FOR_CHILDREN, READY_ROUTE } from "../../serve/service-command.ts";
import { endWithParent } from "../../serve/serving.ts";
import { trialDirectoryName } from "../../serve/trial-directory.ts";

const STRIPES_SPEED_MAX = 100;

type FormatMembership = (server: Pick<ReadyLine, "isNew" | "clusterId">) => string;

export class DataNodeCommand extends ServerCommand {
  static override paths = [["datanode"]];
  static override usage = Command.Usage({
    details: `
      Runs a DataNode until SIGTERM or SIGINT. It joins the cluster of its SuperNode and stays a member. If it is started again
      with the same --data, it serves even while no SuperNode is reachable.

      A new DataNode without --data and --supernode is a trial. It joins a \`qdfs supernode\` on this machine, but not the
      cluster of \`qdfs server\` or \`qdfs up\`, which would move files into the trial's directory.

      To join a secure cluster, it needs a token instead of an address. \`qdfs token create --node\` prints one. Put it
      into QDFS_SUPERNODE, or into the file that --supernode-file names.

      On a server with several disks, give --data once for each disk. Each disk gets its own DataNode, a child process of this
      command. The first DataNode listens on --port, the next ones on the ports after it; with --port 0 each takes a free port.
      --http-port and --advertise work the same way. If a disk fails, only its own DataNode exits. It is restarted with a
      backoff that grows from 1 s to 5 min. SIGTERM stops all of them.

      The replicas of a file are spread across failure domains: they go to different zones if possible, then to different
      machines, then to different disks. A DataNode detects which machine it runs on. If that fails, as it can in a container,
      give all DataNodes of one machine the same --host-id.
    `,
    examples: [
      ["A trial on this machine; give each DataNode its own port", "$0 datanode --port 5001"],
      ["With a data directory of your choice", "$0 datanode --port 7101 --data ./dn1 --supernode 127.0.0.1:7000"],
      ["All disks of a server", "$0 datanode --port 7101 --data /disk1/qdfs --data /disk2/qdfs --supernode-file join-token"],
      [
        "In another rack, with twice the weight",
        "$0 datanode --port 7102 --data ./dn2 --supernode 127.0.0.1:7000 --zone rack2 --weight 2",
      ],
      [
        "With an encrypted disk",
        "$0 datanode --port 7101 --data /disk1/qdfs --supernode 127.0.0.1:7000 --encrypt --key-file /etc/qdfs.key",
      ],
      [
        "Behind a proxy or NAT that forwards to the two ports",
        "$0 datanode --port 7101 --data ./dn1 --supernode 127.0.0.1:7000 --host 0.0.0.0 --advertise node1.example",
      ],
    ],
  });

  readonly port = portOption("datanode");
  readonly supernode = Option.String("--supernode", {
    description: `HOST:PORT[,…] addresses of the SuperNodes, or a token (default: QDFS_SUPERNODE, then ${DEFAULT_SUPERNODE})`,
  });
  readonly supernodeFile = supernodeFileOption();
  readonly data = Option.Array("--data", {
    description: `DIR data directory; created if missing; repeat the flag for each disk (default, only for a trial on 127.0.0.1: ./${trialDirectoryName("datanode", "PORT")})`,
  });
  readonly existing = Option.Boolean("--existing", false, {
    description: "start only if DIR holds a DataNode's data; an empty DIR may mean that the disk is not mounted",
  });
  readonly hostId = Option.String("--host-id", {
    description: "NAME name of this machine; copies of a file go to different machines (default: detected)",
  });
  readonly zone = childOptions.zone();
  readonly weight = Option.String("--weight", DEFAULTS.datanode.weight, {
    description: `W share of the files relative to other DataNodes (default: ${DEFAULTS.datanode.weight})`,
  });
  readonly capacity = childOptions.capacity();
  readonly scrubPeriod = scrubPeriodOption();
  readonly rebalanceRate = rebalanceRateOption();
  readonly stripesSpeed = Option.String("--stripes-speed", DEFAULTS.datanode.stripesSpeed, {
    description: `N makes background erasure coding start and retry N times sooner, from 1 to ${STRIPES_SPEED_MAX} (default: ${DEFAULTS.datanode.stripesSpeed})`,
  });
  /** A parent process sets this. The DataNode then loads its code, and waits for a line before it opens its directory. */
  readonly held = Option.Boolean("--held", false, { hidden: true });

  override async run(output: Output): Promise<Exit> {
    const supernode = givenSupernode(this);
    const supernodes = parseAddresses(supernode ?? DEFAULT_SUPERNODE);
    const isGuess = supernode === undefined;
    const where = ` at ${addressesIn(supernodes).join(",")}`;
    const next: FormatMembership = ({ isNew, clusterId }) =>
      isNew
        ? `  joined cluster ${clusterId}${where} as a new DataNode, with an empty directory`
        : `  found its existing data, and is still a member of cluster ${clusterId}${isGuess ? "" : where}`;
    const weight = parseCount(this.weight, "--weight", 1, NODE_WEIGHT_MAX);
    const zone = parseZone(this.zone);
    if (this.hostId !== undefined && (this.hostId === "" || !isZone(this.hostId)))
      throw new QdfsError("BAD_USAGE", `--host-id takes 1 to ${ZONE_CHARS_MAX} characters, and no control characters`);
    // 0: the size of the disk.
    const capacityBytes = this.capacity === undefined ? 0 : parseSize(this.capacity);
    const audit = auditOf(this);
    const keyFiles = keyFilesOf(this);
    const listening = this.listening();
    const scrubPeriodMs = this.scrubPeriod === undefined ? SCRUB_PERIOD_MS : parseScrubPeriod(this.scrubPeriod);
    const rebalanceBytesPerSec = parseRebalanceRate(this.rebalanceRate);
    const stripesSpeed = parseCount(this.stripesSpeed, "--stripes-speed", 1, STRIPES_SPEED_MAX);
    const dataDirs = this.data?.map(parseDataDir) ?? [this.defaultDataDir({ role: "datanode", peers: supernodes, flags: {} })];
    const [dataDir = "", ...more] = dataDirs;
    if (more.length > 0) {
      const memoryOf = applyMemory(this.memory, "supervisor", { supervisor: 1, datanode: dataDirs.length }, output);
      return await this.#serveDisks(output, this.#disks(dataDirs, listening, memoryOf("datanode")), supernode, next);
    }
    applyMemory(this.memory, "datanode", { datanode: 1 }, output);
    const audience = await this.applyAudience();
    const [{ serveDataNode }, runtime] = await Promise.all([
      import("../../../datanode/serve.ts"),
      serverRuntime(this, "datanode"),
    ]);
    endWithParent(dataDir);
    if (this.held) await new Promise((resolve) => process.stdin.once("data", resolve));
    await this.awaitBoot(output, dataDir, this.existing);
    const fail = (error: unknown): Promise<never> => this.failStart(runtime, error);
    await this.requirePorts(listening, dataDir).catch(fail);
    const isTrial = isGuess && this.data === undefined && !this.existing;
    const trial = { dataDir, port: listening.port, supernode: DEFAULT_SUPERNODE };
    const onlyCluster = isTrial ? await clusterOfTrial(runtime, trial, (text) => output.notice(text)) : undefined;
    const own = { zone, hostId: this.hostId, weight, capacityBytes, scrubPeriodMs, audit, existing: this.existing };
    const page = await this.pageFor(listening, runtime);
    const server = await serveDataNode({
      ...listening,
      ...audience,
      ...own,
      runtime,
      rebalanceBytesPerSec,
      stripesSpeed,
      dataDir,
      keyFiles,
      supernodes,
      isGuess,
      onlyCluster,
      launch: this.launch(),
      openFiles: loadFiles,
      page,
    }).catch(fail);
    return await this.serve(output, "datanode", server, dataDir, next(server));
  }

  /**
   * Each DataNode gets the flags of this command, except for its directory, its ports and its share of the memory.
   * @throws QdfsError BAD_USAGE
   */
  #disks(
    dataDirs: readonly string[],
    { port, httpPort, advertise, advertiseHttp }: ListenAddresses,
    memory: string,
  ): readonly Disk[] {
    const twice = dataDirs.find((dir, index) => dataDirs.indexOf(dir) !== index);
    if (twice !== undefined) throw new QdfsError("BAD_USAGE", `--data is given twice for ${twice}`);
    const count = dataDirs.length;
    if (port !== 0 && httpPort !== 0 && Math.abs(port - httpPort) < count)
      throw new QdfsError(
        "BAD_USAGE",
        `the ports overlap: ${count} disks use ${count} ports from --port on, and ${count} from --http-port on`,
      );
    return dataDirs.map((dataDir, index) => {
      const args = flagsFor(DataNodeCommand, {
        ...this,
        ...NOT_FOR_CHILDREN,
        memory,
        data: undefined,
        port: undefined,
        httpPort: this.httpPort === undefined ? undefined : String(nthPort(httpPort, index)),
        advertise: nthAddress(advertise, index),
        advertiseHttp: nthAddress(advertiseHttp, index),
      });
      return { dataDir, port: nthPort(port, index), args };
    });
  }

  /** Runs a DataNode for each disk until a signal. */
  async #serveDisks(
    output: Output,
    disks: readonly Disk[],
    supernode: string | undefined,
    next: FormatMembership,
  ): Promise<Exit> {
    const servers = new DiskServers({
      disks,
      supernode,
      onReady: (ready) => {
        this.noteHealth(output, ready.http, READY_ROUTE);
        output.row(ready, formatReady(ready, next(ready)));
      },
      say: (text, server) => output.notice(text, server),
    });
    const stopped = stopSignal(() => servers.kill());
    try {
      await Promise.race([servers.serve(), stopped]);
    } finally {
      await servers.stop();
    }
    return Exit.DONE;
  }
}
