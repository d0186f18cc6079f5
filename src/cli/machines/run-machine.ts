/** Runs `qdfs server` with a list of directories: this machine's servers, its S3 gateway and its web console. */

import { resolve } from "node:path";
import type { Client } from "../../client/client.ts";
import { assert, type Exit, QdfsError } from "../../core/base/errors.ts";
import { formatMany, parseCount } from "../../core/base/units.ts";
import { COPIES, type ProtectionWish } from "../../core/cluster/capacity/protection.ts";
import { SUPERNODES_MAX } from "../../core/cluster/map/supernodes.ts";
import { formatQuorumSpec, type QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { PARITY_SHARDS_MAX } from "../../core/limits.ts";
import type { SetStorageRequest } from "../../core/wire/generated/messages.ts";
import { matchMinio } from "../../host/minio/parity.ts";
import type { VolumeFlags } from "../../host/minio/volume.ts";
import { provisionStorage } from "../../host/provisioning/redundancy.ts";
import { sourceOf } from "../../host/provisioning/server-start.ts";
import { MACHINE_PORT_OFFSET } from "../../host/supervisor/machine-route.ts";
import type { Directory } from "../../host/supervisor/machines/directories.ts";
import { DiskHelper } from "../../host/supervisor/machines/disk-helper.ts";
import { Disks } from "../../host/supervisor/machines/disks.ts";
import { awaitDisks } from "../../host/supervisor/machines/late-start.ts";
import { Machine } from "../../host/supervisor/machines/machine.ts";
import {
  countDisks,
  isLocalList,
  type ListedMachine,
  type MachineList,
  parseMachineList,
} from "../../host/supervisor/machines/machine-list.ts";
import { reserveRange } from "../../host/supervisor/port-ranges.ts";
import { WaitingLog } from "../../host/supervisor/waiting-log.ts";
import { chooseProtection, setStorage } from "../administration/storage.ts";
import { checkChildFlags } from "../flags/child-flags.ts";
import { compressOfServer } from "../flags/compress-flag.ts";
import { DEFAULTS } from "../flags/defaults.ts";
import { keyFilesOf } from "../flags/encryption-flags.ts";
import { applyMemory, budgetBytesOf } from "../flags/memory-flag.ts";
import { nothingToPrepare } from "../flags/prepare-flags.ts";
import { retentionFlagsOfMove } from "../flags/retention-flags.ts";
import type { Output } from "../output/output.ts";
import { carryOver } from "../serve/carry-over.ts";
import { Front } from "../serve/front.ts";
import { awaitHosts } from "../serve/late-boot.ts";
import { type Encryption, encryptionOfDisks, type MinioKms, warnAboutEncryption } from "../serve/minio-encryption.ts";
import type { MinioTakeover } from "../serve/minio-takeover.ts";
import { requireWritable } from "../serve/secrets-file.ts";
import { HTTP_PORT_OFFSET } from "../serve/server-command.ts";
import { serverRuntime } from "../serve/server-runtime.ts";
import { NOT_FOR_CHILDREN } from "../serve/service-command.ts";
import { commandVariables, StartReport, type StoreSummary } from "../serve/start-report.ts";
import { type Store, supervise } from "../serve/supervisor.ts";
import type { ChildArguments, SupervisorFlags } from "../serve/supervisor-flags.ts";
import { prepareBackup } from "../serve/up-backup.ts";
import { type FrontFlags, frontOf } from "../serve/up-front.ts";
import { prepareMirror } from "../serve/up-mirror.ts";
import { type LayoutFacts, planLayout } from "./layout-plan.ts";
import { describeLayout } from "./layout-report.ts";
import {
  clusterShapeOf,
  findThisMachine,
  listenHostOf,
  protectSecretFile,
  requireSeparatePorts,
  secretReader,
} from "./machine-flags.ts";
import { openTakeover, planMove, removeMinioFiles } from "./minio-drives.ts";
import { localizeSingleHost } from "./single-host.ts";
import { refuseStrayWords } from "./stray-words.ts";

export interface MachineCommand {
  readonly flags: SupervisorFlags & Readonly<Record<"machine" | "clusterSecretFile", string | undefined>> & VolumeFlags;
  /** The list, as it was typed. */
  readonly volumes: readonly string[];
  /** Without `s3Port`, the port comes from this machine's URLs. */
  readonly front: FrontFlags;
  /** The address that stands for all interfaces. */
  readonly wildcard: string;
  /** These are shown once the flags have proved valid. */
  readonly notices: readonly string[];
  readonly kms: MinioKms | undefined;
  /** The parity that MinIO's variable asks for. */
  readonly parity: number | undefined;
  readonly childArguments: ChildArguments;
  /** Called with the URL of the S3 port. */
  readonly onEndpoint: (endpoint: string) => void;
}

export async function runMachine(output: Output, command: MachineCommand): Promise<Exit> {
  const { flags } = command;
  const typed = parseMachineList(command.volumes);
  const shape = clusterShapeOf(flags, typed);
  const { port, storage } = shape;
  const say = (text: string, server?: string): void => output.notice(text, server);
  const log = new WaitingLog(say);
  const helper = new DiskHelper();
  const allPaths = [...new Set(typed.flatMap(({ directories }) => directories))];
  const encryptionOf = (paths: readonly string[]): Promise<Encryption> =>
    encryptionOfDisks(flags, command.kms, () => new Disks(paths, undefined, helper).inspect());
  const allDisks = new Disks(allPaths, keyFilesOf((await encryptionOf(allPaths)).flags), helper);
  const found = await findThisMachine(typed, flags.machine, allDisks, log);
  const secret = secretReader(flags.clusterSecretFile);
  const list = (flags.clusterSecretFile ?? secret()) === undefined ? await localizeSingleHost(typed, allDisks, log) : typed;
  const own = list === typed ? found : list[0];
  const encryption = await encryptionOf(own.directories);
  const keyFiles = keyFilesOf(encryption.flags);
  const s3Port = command.front.s3Port ?? own.s3Port ?? DEFAULTS.server.s3Port;
  const wanted = frontOf({ ...command.front, s3Port, mirror: flags.mirror }, port);
  assert(wanted !== undefined, "`qdfs server` always serves S3");
  if (own.isHttps && wanted.s3.tls === undefined)
    throw new QdfsError("BAD_USAGE", "the list has https URLs, but there is no certificate: give --certs-dir, or write http");
  const frontPorts = [wanted.s3Port.number, ...(wanted.page ? [wanted.page.port.number] : [])];
  requireSeparatePorts(frontPorts, port, own);
  checkChildFlags(flags);
  const disks = new Disks(own.directories, keyFiles, helper);
  const facts: LayoutFacts = {
    ...shape,
    list,
    own,
    directories: list.length === 1 ? await disks.inspect() : [],
    parity: command.parity,
    superNodes: flags.supernodes === undefined ? undefined : parseCount(flags.supernodes, "--supernodes", 1, SUPERNODES_MAX),
    gateways: { count: wanted.gateways, isChosen: command.front.gateways !== undefined },
    budgetBytes: budgetBytesOf(flags.memory),
  };
  refuseStrayWords(command.volumes, disks.directories);
  // The memory must be divided now. The rest of the plan waits until the disks are mounted, and MinIO's drives have been read.
  const { processes, superNodesWithMemory } = planLayout({ ...facts, quorum: facts.quorum ?? widestQuorumOn(facts.directories) });
  const gateways = processes.gateway;
  const memoryOf = applyMemory(flags.memory, "gateway", { ...processes, supernode: superNodesWithMemory }, output);
  const mirror = await prepareMirror(flags, output);
  const backup = await prepareBackup(flags, output);
  if (flags.secretsFile !== undefined) requireWritable(flags.secretsFile, resolve(own.directories[0] ?? ""));
  const runtime = await serverRuntime(flags, "s3");
  // The servers get all flags that they know, except for those that the machine chooses.
  const chosen = { host: undefined, data: undefined, port: undefined, restored: undefined, quorum: undefined, secure: undefined };
  const passedOn = { ...flags, ...encryption.flags, ...NOT_FOR_CHILDREN, ...chosen };
  const owner = { name: own.name, list, secret: secret() };
  const s3 = { ...wanted.s3, spillDirectories: own.directories, isWholeCluster: isLocalList(list), machine: own.name };
  const mayChangeRootKey = (): Promise<boolean> => machine.mayChangeRootKey();
  const hasRun = async (): Promise<boolean> => (await disks.inspect()).some(({ record, fault }) => record || fault);
  await awaitHosts(output, [wanted.s3.host, wanted.page?.host], hasRun);
  const front = new Front({
    wanted: { ...wanted, s3, gateways },
    address: () => machine.address,
    member: {
      name: own.name,
      isFirst: own === list[0],
      isAlone: list.length === 1,
      hasStorageFlag: storage !== undefined,
      mayChangeRootKey,
    },
    runtime,
    output,
    onEndpoint: command.onEndpoint,
  });
  if (!flags.prepare) await front.standBy(); // Otherwise the port is still MinIO's.
  const minioFlags = { ...flags, kmsKey: command.kms?.key };
  // The record of a move makes MinIO's drives usable. Disks that are mounted late may have such a record, too.
  const begun = await openTakeover(await disks.inspect(), list, minioFlags, output);
  requireSomethingToPrepare(flags, begun);
  await reserveRange(port);
  await awaitDisks(disks, owner, port + MACHINE_PORT_OFFSET, log);
  refuseStrayWords(command.volumes, disks.directories); // The store may be on a disk that was mounted late.
  const takeover = begun ?? (await openTakeover(disks.directories, list, minioFlags, output));
  const move = takeover?.volume.isDone === false ? planMove(takeover.volume.roots, shape, output) : undefined;
  const plan = planLayout({
    ...facts,
    ...(move && { quorum: move.quorum, parity: undefined }),
    directories: disks.directories,
    gateways: { count: gateways, isChosen: true },
  });
  const declareStorage = async (client: Client): Promise<void> => {
    if (storage === undefined) return;
    const source = { ...sourceOf({ name: own.name, isFirst: true }), isFounder: machine.record?.isFounding === true };
    await provisionStorage({ client, runtime, source, log: output }, storage, () =>
      applyStorage(client, storage, source.isFounder, say),
    );
  };
  const isNew = disks.directories.every(({ record }) => record === undefined);
  for (const notice of protectSecretFile(flags.clusterSecretFile, isNew)) say(notice);
  const variables = commandVariables(own.directories[0] ?? "", port);
  const machine: Machine = new Machine({
    list,
    own,
    listenHost: listenHostOf(own, command.wildcard),
    port,
    disks,
    secret,
    keyFiles,
    firstQuorum: formatQuorumSpec(plan.quorum),
    quorum: formatQuorumSpec(shape.grownQuorum),
    isQuorumChosen: shape.quorum !== undefined,
    superNodes: {
      ...plan.superNodes,
      withMemory: superNodesWithMemory,
      takenPorts: frontPorts.flatMap((one) => [one, one - HTTP_PORT_OFFSET]),
    },
    restored: flags.restored,
    nodeFlags: command.childArguments("datanode", { ...passedOn, memory: memoryOf("datanode") }),
    superFlags: command.childArguments("supernode", {
      ...passedOn,
      ...(move && retentionFlagsOfMove(flags, say)),
      compress: compressOfServer(flags.compress, encryption.flags, output),
      memory: memoryOf("supernode"),
    }),
    carryOver: (admin, anonymous, wasOpen) => carryOver(admin, anonymous, { runtime, wasOpen, say }),
    onFounding: async (admin) => {
      // A move sets its code itself, and counts MinIO's drives as disks even if they share a file system.
      const wish = { failures: command.parity, quorum: move?.quorum ?? shape.quorum, code: move ? COPIES : storage };
      await foundProtection(admin, wish, shape.quorum === undefined, say);
    },
    onComplete: storage !== undefined && move === undefined ? declareStorage : undefined,
    describeLayout: () => describeLayout({ address: machine.address, runtime }, variables),
    runtime,
    say,
  });
  for (const notice of [...command.notices, ...plan.notices]) say(notice);
  for (const text of plan.warnings) output.warning(text, { layout: text });
  warnAboutEncryption(output, encryption);
  const showsRootKey = own === list[0] && wanted.s3.key === undefined;
  const { secretsFile } = flags;
  const store: Store = {
    servers: machine,
    place: { port, directories: own.directories },
    wanted,
    loadFront: async () => ({ runtime, front }),
    takeover,
    copyHooks: (cluster) => move?.hooksFor(cluster, declareStorage),
    beforeServing: async (cluster) => {
      if (plan.isNew && own === list[0]) for (const line of await describeLayout(cluster, variables)) say(line);
    },
    removeMinio: (cluster) => removeMinioFiles(disks, cluster, minioFlags, output),
    mirror,
    backup,
    report: new StartReport(output, { secretsFile, isForProgram: false, isEncrypted: !!keyFiles, showsRootKey, variables }),
    summarize: async () => summarize(machine, list, own),
  };
  return await supervise(store);
}

function requireSomethingToPrepare({ prepare }: VolumeFlags, takeover: MinioTakeover | undefined): void {
  if (prepare && takeover === undefined) throw nothingToPrepare();
}

/** The widest quorum that a move from these directories can need. Undefined unless they are drives of MinIO. */
function widestQuorumOn(directories: readonly Directory[]): QuorumSpec | undefined {
  if (!directories.some(({ failure }) => failure?.details.isDrive)) return undefined;
  return matchMinio({ k: 0, m: PARITY_SHARDS_MAX }, directories.length).quorum;
}

/**
 * Gives a store its first storage, before it serves S3. The quorum changes if the directories of another machine turn out to
 * share a file system, or if an interrupted first start had other flags. A code that such a start has set stays.
 */
async function foundProtection(
  admin: Client,
  wish: ProtectionWish,
  automatic: boolean,
  say: (text: string) => void,
): Promise<void> {
  const { storage } = await admin.refreshMap();
  const { quorum, code, superNodes } = await chooseProtection(admin, { ...wish, code: wish.code ?? storage ?? undefined });
  await admin.setQuorum({ ...quorum, automatic, supernodes: superNodes, dryRun: false });
  if (wish.code !== undefined || code.k === 0) return;
  // A single parity shard is weaker than three copies, but then the owner has asked for it.
  await applyStorage(admin, { k: code.k, m: code.m, acceptRisk: code.m === wish.failures }, true, say);
}

async function applyStorage(
  admin: Client,
  storage: SetStorageRequest,
  isNew: boolean,
  say: (text: string) => void,
): Promise<void> {
  // The plan is printed only once the change has succeeded, because a failure is retried.
  const plan: string[] = [];
  await setStorage(admin, storage, (text) => plan.push(text));
  // The first weights were fitted to copies. Only a new cluster gets other ones unasked, because it has no data to move.
  if (isNew && storage.k > 0) await admin.setWeights({ bySize: true, dryRun: false });
  for (const text of plan) say(text);
}

function summarize({ record, serving }: Machine, list: MachineList, own: ListedMachine): StoreSummary {
  const size = `${formatMany(countDisks(list), "disk")} on ${formatMany(list.length, "machine")}`;
  const lines = [
    `${list.length === 1 ? "This machine" : own.name} serves cluster ${record?.clusterId}, which has ${size}. Press Ctrl-C to stop it.`,
    ...serving.map(({ id, grpc, dataDir, pid }) => `  ${id.padEnd(10)} ${grpc.padEnd(22)} ${dataDir}  pid ${pid}`),
  ];
  return { lines, fields: { clusterId: record?.clusterId, machine: own.name } };
}
