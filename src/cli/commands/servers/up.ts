import { Command, Option } from "clipanion";
import type { Exit } from "../../../core/base/errors.ts";
import { parseCount } from "../../../core/base/units.ts";
import { SUPERNODES_MAX } from "../../../core/cluster/map/supernodes.ts";
import { ANCHOR_ENV } from "../../../host/supervisor/child-protocol.ts";
import { DirectoryReport } from "../../../host/supervisor/directory-report.ts";
import { markAsTemporary, reserveRange } from "../../../host/supervisor/port-ranges.ts";
import { DATA_DEFAULT } from "../../../host/supervisor/up-directory.ts";
import { allowOtherOption, applyAllowOther } from "../../flags/allow-other-flag.ts";
import { auditOptions } from "../../flags/audit-flags.ts";
import { bucketOption } from "../../flags/bucket-flag.ts";
import { childOptions } from "../../flags/child-flags.ts";
import { clusterOptions } from "../../flags/cluster-flags.ts";
import { compressOption } from "../../flags/compress-flag.ts";
import { BACKUP_AT_DEFAULT, DEFAULTS } from "../../flags/defaults.ts";
import { encryptionOptions } from "../../flags/encryption-flags.ts";
import { rebalanceRateOption } from "../../flags/rebalance-rate-flag.ts";
import { retentionOptions } from "../../flags/retention-flags.ts";
import { scrubPeriodOption } from "../../flags/scrub-period-flag.ts";
import { storageOptions } from "../../flags/storage-flags.ts";
import type { Output } from "../../output/output.ts";
import { flagsFor } from "../../parsing/arguments.ts";
import { GatewayCommand } from "../../serve/gateway-command.ts";
import { awaitMount } from "../../serve/late-boot.ts";
import { runDirectory } from "../../serve/run-directory.ts";
import { secretsFileOption } from "../../serve/secrets-file.ts";
import type { ChildArguments } from "../../serve/supervisor-flags.ts";
import { FIRST_PORT_MAX, type UpFlags, upOptionsOf } from "../../serve/up-options.ts";
import { DataNodeCommand } from "./datanode.ts";
import { SuperNodeCommand } from "./supernode.ts";

export const childArguments: ChildArguments = (role, flags) => {
  if (role === "datanode") return flagsFor(DataNodeCommand, flags);
  // Other switches that are false need no flag.
  const compressOff = "compress" in flags && flags.compress === false ? ["--no-compress"] : [];
  return [...flagsFor(SuperNodeCommand, flags), ...compressOff];
};

export class UpCommand extends GatewayCommand {
  static override paths = [["up"]];
  static override usage = Command.Usage({
    details: `
      Runs a SuperNode and DataNodes on this machine until Ctrl-C or SIGTERM. The servers are child processes, and always exit
      with this command. The DataNodes listen on --port + 101, + 102 …, or on free ports with --port 0.

      With --supernodes 3, any one SuperNode may fail. They listen on --port, + 1 and + 2, and must keep their ports. The flag
      also adds SuperNodes to an existing cluster. \`qdfs remove sn-3\` removes one.

      A server that is killed stays down, so that you can try out failures. --restart-nodes restarts it.

      An S3 gateway runs, too. The output at startup shows how to connect S3 clients to it.

      With --host, other machines can use S3 and the web console, which then asks for the root key, and servers that die are
      restarted. The servers stay on 127.0.0.1, unless you also give --secure. Other machines can then use commands, mounts, the
      library and gRPC with a token.

      The root key comes from QDFS_S3_ACCESS_KEY and QDFS_S3_SECRET_KEY, or from MINIO_ROOT_USER and MINIO_ROOT_PASSWORD. A new
      root key revokes the previous one. Without these variables, the last key stays, and the first start generates one. A
      generated key and the tokens of a secure cluster are printed on a terminal and with --json, and otherwise go to a private
      file. See docs/start/tour.md.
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
  readonly advertise = Option.String("--advertise", {
    description:
      "HOST with --secure and --host, the name or address under which all machines reach the servers (default: that of --host, or the first address of this machine)",
  });
  readonly bucket = bucketOption();
  readonly provision = Option.String("--provision", {
    description:
      "FILE set up the buckets, users and policies that this file declares (default: the text in QDFS_PROVISION_TEXT; see `qdfs help provision`)",
  });
  readonly nodes = clusterOptions.nodes(DEFAULTS.up);
  readonly supernodes = Option.String("--supernodes", {
    description: `K number of SuperNodes, at most ${SUPERNODES_MAX} (default: as at the last start; initially 1, or up to 5 for a list of disks)`,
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
    description:
      "CODE copies, or an erasure code as in 4+2 (default: unchanged; a new store has copies, unless it lists four disks or more; see `qdfs help storage`)",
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
  readonly allowOther = allowOtherOption();
  readonly secure = Option.Boolean("--secure", false, {
    description: "make the cluster secure, with TLS, tokens and an audit log (see `qdfs help token`)",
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

  readonly backupTo = Option.String("--backup-to", {
    description: "TARGET back up the store every day to this directory or bucket, which `qdfs backup --init` has prepared",
  });
  readonly backupAt = Option.String("--backup-at", {
    description: `HH:MM[,…] the local time of the backup; a missed one runs as soon as possible (default: ${BACKUP_AT_DEFAULT})`,
  });
  readonly backupKeep = Option.String("--backup-keep", {
    description: "DURATION delete generations of the backup after this long, like `qdfs backup --keep`",
  });
  readonly backupKeepMonthly = Option.String("--backup-keep-monthly", {
    description: "N also keep the last generation of each of the last N months, like `qdfs backup --keep-monthly`",
  });
  readonly backupExclude = Option.Array("--backup-exclude", {
    description: "BUCKET[,…] leave the files of these buckets out of the backup, until `qdfs backup --unexclude` (repeatable)",
  });
  readonly backupKey = Option.String("--backup-key", { description: "FILE the encryption key of the backup" });

  readonly mirror = Option.String("--mirror", {
    description: "URL keep a copy of this bucket, or of all buckets of this S3 service (see `qdfs help mirror`)",
  });
  readonly mirrorEvery = Option.String("--mirror-every", {
    description: "DURATION how often the mirror lists a source without a change feed, like `qdfs mirror --every`",
  });
  readonly mirrorKeep = Option.String("--mirror-keep", {
    description: "DURATION how long the mirror keeps what the source deletes or overwrites, like `qdfs mirror --keep`",
  });
  readonly mirrorMaxDelete = Option.String("--mirror-max-delete", {
    description:
      "PERCENT stop the mirror if the source loses more than this share of its objects, like `qdfs mirror --max-delete`",
  });

  readonly compress = compressOption();
  readonly tombstoneGrace = retentionOptions.tombstoneGrace();
  readonly orphanAge = retentionOptions.orphanAge();
  readonly keepVersions = retentionOptions.keepVersions();
  readonly keepFor = retentionOptions.keepFor();
  readonly autoPurge = retentionOptions.autoPurge();
  readonly keepFree = retentionOptions.keepFree();
  readonly yes = retentionOptions.yes();

  override async execute(): Promise<Exit> {
    await applyAllowOther(this);
    if (this.auditAnchor !== undefined) process.env[ANCHOR_ENV] = this.auditAnchor;
    return await super.execute();
  }

  override async run(output: Output): Promise<Exit> {
    if (!this.temp) await this.awaitDisk(output, this.data ?? DATA_DEFAULT);
    return await this.up(output, { ...this, serverHost: this.host, nodesDefault: DEFAULTS.up.nodes });
  }

  protected async awaitDisk(output: Output, directory: string): Promise<void> {
    await awaitMount(output, directory, new DirectoryReport(parseCount(this.port, "--port", 0, FIRST_PORT_MAX)));
  }

  /** `notices` are shown once the flags have proved valid. */
  protected async up(output: Output, flags: UpFlags, notices: readonly string[] = []): Promise<Exit> {
    const options = await upOptionsOf(flags, childArguments, output);
    await reserveRange(Number(flags.port));
    if (this.temp) await markAsTemporary(Number(flags.port));
    const noteHealth = (address: string, route: string): void => this.noteHealth(output, address, route);
    return await runDirectory({ ...options, notices: [...notices, ...options.notices] }, output, noteHealth);
  }
}
