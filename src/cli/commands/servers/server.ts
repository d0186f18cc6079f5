import { existsSync } from "node:fs";
import { Command, Option } from "clipanion";
import { type Exit, ignoreFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { parseCount } from "../../../core/base/units.ts";
import { unservedDirectory } from "../../../core/doctor/unserved-directory.ts";
import { hasMinioObjects } from "../../../host/minio/bare-objects.ts";
import { isMinioVolume } from "../../../host/minio/migration-record.ts";
import { noteAddress } from "../../../host/supervisor/address-note.ts";
import { clusterOptions } from "../../flags/cluster-flags.ts";
import { compatOption } from "../../flags/compat-flag.ts";
import { compressOfServer } from "../../flags/compress-flag.ts";
import { ALL_ADDRESSES, DEFAULTS } from "../../flags/defaults.ts";
import { compatibilityFlag, PORT_MAX } from "../../flags/options.ts";
import {
  nothingToPrepare,
  prepareOption,
  prepareRateOf,
  prepareRateOption,
  withoutOwnerChange,
} from "../../flags/prepare-flags.ts";
import { retentionFlagsOfMove } from "../../flags/retention-flags.ts";
import type { Output } from "../../output/output.ts";
import { checkGatewayFlags, checkMinioVariables } from "../../serve/minio-check.ts";
import { encryptionOfDirectory, warnAboutEncryption } from "../../serve/minio-encryption.ts";
import { refusalOf } from "../../serve/minio-problems.ts";
import { bucketDirectories, isDirectoryList, type MinioSettings } from "../../serve/minio-settings.ts";
import { formatUnmetParity } from "../../serve/minio-storage-class.ts";
import type { MinioTakeover } from "../../serve/minio-takeover.ts";
import { withFormat } from "../../serve/minio-targets.ts";
import { requirePreparedFlags } from "../../serve/prepared-flags.ts";
import { choosePort } from "../../serve/server-port.ts";
import { chooseVolumes } from "../../serve/server-volumes.ts";
import { CLUSTER_HEALTH_ROUTE } from "../../serve/service-command.ts";
import { childArguments, UpCommand } from "./up.ts";

const AUTO_PORT = "auto";
const NO_DEFAULT_KEY =
  "there is no default key such as minioadmin. To choose the root key, set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD";

export class MinioServerCommand extends UpCommand {
  static override paths = [["server"]];
  static override usage = Command.Usage({
    details: `
      Replaces \`minio server DIR\`. This is \`qdfs up --host\` with MinIO's arguments and defaults: one DataNode, S3 on port
      9000 and the web console on port 9001 of all addresses, and CORS for every origin, but without credentials such as
      cookies. To allow those, list the origin with \`--cors-origin\`.

      With a list of directories or URLs, it runs one machine of a secure cluster: a DataNode for each of its directories, a
      gateway, the web console and, on the first three machines, a SuperNode. Run the same command with the same secret on every
      machine. A new cluster answers 503 until all machines have joined. To add disks or machines, extend the list and restart.
      On these machines, root and the owner of the directories need no token. See docs/start/cluster.md.

      A new store reads and writes without any two of five or six disks, three of seven or eight, and four of nine or more. With
      four disks, it reads without two. Its quorum, its erasure code and its SuperNodes follow from that number, which
      MINIO_STORAGE_CLASS_STANDARD=EC:m changes. --quorum and --storage override it, and either alone gets a matching other half.
      See docs/operations/scaling.md#the-default.

      A new store runs a SuperNode on each of up to three disks, and on five if it keeps five copies or more. On a single machine,
      --supernodes changes the number, and the store remembers it.

      The root key comes from MINIO_ROOT_USER and MINIO_ROOT_PASSWORD. Without them, the last one stays, and the first start
      generates one. It is printed only on a terminal, and otherwise goes to a private file. Buckets come from
      MINIO_DEFAULT_BUCKETS, and from empty directories in DIR. docs/start/one-machine.md lists the other variables.

      With --secure and --host, other machines can also use commands, mounts, the library and gRPC, with a token.

      If the directories are the drives of a MinIO on one host, the first start checks its data and copies it into DIR/.qdfs:
      objects, versions, bucket settings, policies and users. Without --storage and --quorum, the copy matches MinIO's parity. S3
      answers 503 until that is done, and an interrupted copy continues. MinIO's files are not changed, so you can go back to it.
      To shorten that downtime, first run the same command with --prepare while MinIO still serves. See docs/start/moving.md.
    `,
    examples: [
      ["As in a compose file", "$0 server /data --console-address :9001"],
      ["For this machine only", "$0 server ./data --address 127.0.0.1:9000"],
      ["Copy the content of a MinIO that still serves", "$0 server /data --prepare --prepare-rate 50MiB"],
      ["Three machines with two disks each", "$0 server http://node{1...3}/data{1...2} --cluster-secret-file cluster-secret"],
      ["Six disks of one machine, which get the erasure code 4+2", "$0 server /disk{1...6}"],
    ],
  });

  readonly directories = Option.Rest({ name: "DIR" });
  readonly volumes = Option.Array("--volumes", {
    description: "LIST the directories or URLs, if they are not given as arguments; may be repeated (default: MINIO_VOLUMES)",
  });
  /** The image's default command gives this directory, which applies if nothing else names one. */
  readonly defaultData = Option.String("--default-data", { hidden: true });
  readonly clusterSecretFile = Option.String("--cluster-secret-file", {
    description:
      "FILE with several machines, the secret from `qdfs secret`; needed until this machine has joined (default: QDFS_CLUSTER_SECRET)",
  });
  readonly machine = Option.String("--machine", {
    description: "NAME which host of the list this machine is (default: found by its host name or addresses)",
  });
  readonly address = Option.String("--address", {
    description: `[HOST]:PORT address of the S3 API (default: :${DEFAULTS.server.s3Port})`,
  });
  readonly consoleAddress = Option.String("--console-address", {
    description: "[HOST]:PORT address of the web console (default: the host of S3, and the next port)",
  });
  readonly certsDir = Option.String("-S,--certs-dir", {
    description:
      "DIR serve HTTPS if this directory has public.crt and private.key, and trust the certificates in its folder CAs (default: ~/.minio/certs)",
  });
  readonly configDir = Option.String("-C,--config-dir", { description: "DIR the same as --certs-dir DIR/certs" });
  readonly webhookFormat = Option.String("--webhook-format", {
    description:
      "minio|aws the event format for the webhooks of MINIO_NOTIFY_WEBHOOK_*; the cluster remembers it (default: as before, initially minio)",
  });
  readonly compat = compatOption();
  /** MinIO's --anonymous has no effect here, because a key that the user supplied is never printed. */
  readonly anonymous = compatibilityFlag("--anonymous");
  readonly prepare = prepareOption();
  readonly prepareRate = prepareRateOption();
  readonly leaveOut = Option.Boolean("--leave-out", false, {
    description: "copy MinIO's data although some of it cannot be copied; affected users are disabled",
  });
  readonly ignoreMinio = Option.Boolean("--ignore-minio", false, {
    description: "start although MinIO has run since its data was copied; its later changes are not copied",
  });
  readonly removeMinio = Option.Boolean("--remove-minio", false, {
    description: "delete the files of MinIO that an earlier start has copied, if they are unchanged and the copy is intact",
  });
  /** This is passed on to the SuperNode as a flag. If it founds a cluster, automatic purging is on by default. */
  readonly serverDefaults = true;
  /** This is passed on to all servers, whose HTTP ports then have no web console, and answer no mere fetch of a URL. */
  readonly programsOnly = true;
  /** These are passed on to the servers as flags, so that the doctor learns of a directory that is not served. */
  servedData: string | undefined;
  unservedData: string | undefined;
  override port = Option.String("--port", AUTO_PORT, {
    description: `PORT port of the first SuperNode; 0: free ports for all (default: ${DEFAULTS.supernode.port}, or a higher one if that is in use at the first start of a single directory)`,
  });
  override readonly host = clusterOptions.host(DEFAULTS.server);
  override readonly s3Port = clusterOptions.s3Port(DEFAULTS.server);
  override readonly consolePort = clusterOptions.consolePort(DEFAULTS.server);
  override readonly noConsole = clusterOptions.noConsole(DEFAULTS.server);
  override readonly noS3 = clusterOptions.noS3(DEFAULTS.server);
  override readonly data = clusterOptions.data(DEFAULTS.server);
  override readonly nodes = clusterOptions.nodes(DEFAULTS.server);
  override readonly restartNodes = clusterOptions.restartNodes(DEFAULTS.server);

  override async run(output: Output): Promise<Exit> {
    return await this.runServer(output).catch((error: unknown) => {
      throw this.prepare ? withoutOwnerChange(error) : error;
    });
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it combines many flags
  private async runServer(output: Output): Promise<Exit> {
    prepareRateOf(this); // A bad value is refused before anything is written.
    if (this.noS3) {
      const hint = "for a cluster without S3, use `qdfs up --no-s3`";
      throw new QdfsError("BAD_USAGE", "--no-s3 cannot be combined with `qdfs server`, which always serves S3", { hint });
    }
    const isPortChosen = this.port === AUTO_PORT;
    if (isPortChosen) this.port = String(DEFAULTS.supernode.port);
    const { problems, minio, s3, page, certificates, key } = checkMinioVariables(this, process.env);
    if (problems.length > 0)
      throw refusalOf([
        ...checkGatewayFlags(this, process.env, problems).problems,
        ...(await this.storedProblems(minio, output)),
      ]);
    const volumes = await this.volumesOf(minio, output);
    const { certificate, authoritiesDir, notices: tlsNotices } = certificates;
    const notices = [...minio.notices, ...tlsNotices, ...(key ? [] : [NO_DEFAULT_KEY])];
    if (existsSync(authoritiesDir)) {
      const { trustAuthoritiesIn } = await import("../../../host/local/authorities.ts");
      for (const notice of trustAuthoritiesIn(authoritiesDir)) output.notice(notice);
    }
    const wildcard = await everyAddress();
    const host = s3.host ?? this.host ?? DEFAULTS.server.host;
    const front = {
      ...this,
      ...certificate,
      host: host === ALL_ADDRESSES ? wildcard : host,
      s3Port: s3.port ?? this.s3Port,
      consoleHost: page.host,
      consolePort: page.port ?? this.consolePort,
      noConsole: this.noConsole || minio.noConsole,
      region: this.region ?? minio.region,
      domain: this.domain ?? minio.domain,
      publicMetrics: this.publicMetrics || minio.publicMetrics,
      corsOrigin: this.corsOrigin ?? [minio.corsOrigin],
      minioBuckets: minio.buckets,
      publicEndpoint: minio.publicEndpoint,
      consoleUrl: minio.consoleUrl,
      minioTargets: withFormat(minio.targets, this.webhookFormat),
      minioProviders: minio.providers,
      minioLdap: minio.ldap,
      kms: minio.kms && { keyName: minio.kms.keyName, isAutomatic: minio.kms.isRequired },
      authoritiesDir,
    };
    if (isDirectoryList(volumes)) {
      const { runMachine } = await import("../../machines/run-machine.ts");
      const onEndpoint = (endpoint: string): void => this.noteHealth(output, endpoint, CLUSTER_HEALTH_ROUTE);
      return await runMachine(output, {
        flags: this,
        volumes,
        front,
        wildcard,
        notices,
        kms: minio.kms,
        parity: minio.parity,
        childArguments,
        onEndpoint,
      });
    }
    const [data] = volumes;
    if (data === undefined && !this.temp) throw new QdfsError("BAD_USAGE", "a directory is required, as in: qdfs server /data");
    if (this.machine !== undefined)
      throw new QdfsError("BAD_USAGE", "--machine needs a list of URLs, as in http://node{1...3}/data");
    if (data !== undefined && !this.temp) await this.awaitDisk(output, data);
    requirePreparedFlags(data, { ...this, kmsVariable: minio.kms?.variable });
    const encryption = await encryptionOfDirectory(this, minio.kms, data);
    const takeover = await this.takeoverOf(data, minio.kms?.key, output);
    warnAboutEncryption(output, encryption);
    const unmet = minio.parity && formatUnmetParity(minio.parity, "this store has only one directory");
    if (unmet) output.warning(unmet, { layout: unmet });
    const { empty = takeover?.volume.newBuckets() ?? [], filled = [] } =
      takeover || data === undefined ? {} : bucketDirectories(data);
    const flags = {
      ...front,
      ...encryption.flags,
      compress: compressOfServer(this.compress, encryption.flags, output),
      ...(takeover?.volume.isDone === false && retentionFlagsOfMove(this, (text) => output.notice(text))),
      data: takeover?.volume.clusterDir ?? data,
      takeover,
      serverHost: this.host,
      nodesDefault: DEFAULTS.server.nodes,
      s3Port: front.s3Port ?? DEFAULTS.server.s3Port,
      bucket: [...empty, ...front.bucket],
    };
    const unserved = filled.map((name) => describeUnserved(`${data}/${name}`));
    const port = isPortChosen ? await this.findPort(output, flags) : this.port;
    if (isPortChosen || Number(port) === DEFAULTS.supernode.port) this.notePort(output, flags.s3Port, port);
    return await this.up(output, { ...flags, port, isPortChosen }, [...notices, ...unserved]);
  }

  /** The settings of `mc admin config` that would stop the copy of MinIO's data. */
  private async storedProblems(minio: MinioSettings, output: Output): Promise<readonly QdfsError[]> {
    const volumes = this.leaveOut || this.temp ? undefined : await this.volumesOf(minio, output).catch(ignoreFailure);
    if (volumes === undefined) return [];
    return await (await import("../../serve/minio-stored-problems.ts")).findStoredProblems(volumes, this, minio);
  }

  /** Chooses the value of --port, and reports it unless it is the default. */
  private async findPort(output: Output, flags: { data: string | undefined; host: string; s3Port: string }): Promise<string> {
    const s3 = { host: flags.host, port: parseCount(flags.s3Port, "--s3-port", 0, PORT_MAX), isMinios: this.prepare };
    const port = await choosePort(flags.data, s3);
    if (port !== DEFAULTS.supernode.port) {
      const why = `port ${DEFAULTS.supernode.port} was not available at the first start of this store`;
      const way = this.secure ? `QDFS_SERVER_DIR=${flags.data ?? "DIR"}` : `--supernode 127.0.0.1:${port}`;
      output.notice(`${why}. Give commands ${way}, and the server --port ${port} if you add directories`);
    }
    return String(port);
  }

  private notePort(output: Output, s3Port: string, port: string): void {
    try {
      if (this.healthFile !== undefined) noteAddress(this.healthFile, s3Port, `127.0.0.1:${port}`);
    } catch (error) {
      if (Number(port) !== DEFAULTS.supernode.port) output.notice(`\`mc\` will not find this server: ${messageOf(error)}`);
    }
  }

  /** Chooses the directories or URLs, and reports those that are named but not served. */
  private async volumesOf(minio: MinioSettings, output: Output): Promise<readonly string[]> {
    const listOf = (path: string | undefined): readonly string[] | undefined => (path === undefined ? undefined : [path]);
    const { splitVolumes, withoutComment } = await import("../../machines/stray-words.ts");
    const say = (text: string): void => output.notice(text);
    const { volumes, unserved, notice } = await chooseVolumes({
      args: withoutComment(this.directories.length > 0 ? this.directories : undefined, say),
      flags: withoutComment(this.volumes?.flatMap(splitVolumes), say) ?? listOf(this.data),
      minio: withoutComment(minio.volumes, say),
      bitnami: withoutComment(minio.dataDir, say),
      former: withoutComment(minio.formerVolumes, () => {}),
      fallback: listOf(this.defaultData),
    });
    if (notice !== undefined) output.notice(notice);
    if (unserved !== undefined) {
      [this.servedData, this.unservedData] = [volumes.join(" "), unserved.join(" ")];
      const { what, fix } = unservedDirectory(this.servedData, this.unservedData);
      output.warning(what, { served: volumes, unserved });
      for (const command of fix) output.notice(`  ${command}`);
    }
    return volumes;
  }

  /** Undefined unless the directory is or was one of MinIO. */
  private async takeoverOf(
    data: string | undefined,
    kmsKey: Uint8Array | undefined,
    output: Output,
  ): Promise<MinioTakeover | undefined> {
    if (data !== undefined && !this.temp && isMinioVolume(data))
      return await (await import("../../serve/minio-takeover.ts")).MinioTakeover.open(data, { ...this, kmsKey }, output);
    if (this.prepare) throw nothingToPrepare();
    if (this.removeMinio) throw new QdfsError("BAD_USAGE", "--remove-minio needs a directory whose data was copied from MinIO");
    return undefined;
  }
}

function describeUnserved(directory: string): string {
  const advice = hasMinioObjects(directory)
    ? "They are objects of MinIO, which `qdfs import` copies from a volume that has its .minio.sys"
    : "`qdfs sync` copies them into a bucket";
  return `the files in ${directory} are not served. ${advice}`;
}

/** The wildcard address to listen on. It includes IPv6 if available, because in many containers localhost is ::1. */
async function everyAddress(): Promise<string> {
  const { createServer } = await import("node:net");
  return await new Promise((resolve) => {
    const probe = createServer().once("error", () => resolve("0.0.0.0"));
    probe.listen({ host: "::1", port: 0 }, () => probe.close(() => resolve("::")));
  });
}
