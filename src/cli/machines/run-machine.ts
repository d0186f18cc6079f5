/** Runs `qdfs server` with a list of directories: this machine's servers, its S3 gateway and its web console. */

import { resolve } from "node:path";
import type { Client } from "../../client/client.ts";
import { assert, Exit, QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatAddress, formatMany, parseCount } from "../../core/base/units.ts";
import type { Code } from "../../core/cluster/capacity/storage.ts";
import { SUPERNODES_MAX } from "../../core/cluster/map/supernodes.ts";
import { PARITY_SHARDS_MAX } from "../../core/limits.ts";
import type { SetStorageRequest } from "../../core/wire/generated/messages.ts";
import type { VolumeFlags } from "../../host/minio/volume.ts";
import { identifyMachine } from "../../host/provisioning/machine.ts";
import { provisionStorage } from "../../host/provisioning/redundancy.ts";
import { haveServedHttps } from "../../host/supervisor/https-note.ts";
import { MACHINE_PORT_OFFSET } from "../../host/supervisor/machine-route.ts";
import type { Directory } from "../../host/supervisor/machines/directories.ts";
import { DiskHelper } from "../../host/supervisor/machines/disk-helper.ts";
import { Disks } from "../../host/supervisor/machines/disks.ts";
import { awaitDisks } from "../../host/supervisor/machines/late-start.ts";
import { Machine } from "../../host/supervisor/machines/machine.ts";
import { parseToken } from "../../host/supervisor/machines/machine-accounts.ts";
import {
  countDisks,
  type ListedMachine,
  type MachineList,
  parseMachineList,
} from "../../host/supervisor/machines/machine-list.ts";
import { reserveRange } from "../../host/supervisor/port-ranges.ts";
import { WaitingLog } from "../../host/supervisor/waiting-log.ts";
import { setStorage } from "../administration/storage.ts";
import { checkChildFlags } from "../flags/child-flags.ts";
import { DEFAULTS } from "../flags/defaults.ts";
import { keyFilesOf } from "../flags/encryption-flags.ts";
import { applyMemory, budgetBytesOf } from "../flags/memory-flag.ts";
import { nothingToPrepare } from "../flags/prepare-flags.ts";
import { retentionFlagsOfMove } from "../flags/retention-flags.ts";
import type { Output } from "../output/output.ts";
import { stopSignal } from "../process/signals.ts";
import { awaitHosts } from "../serve/late-boot.ts";
import { type Encryption, encryptionOfDisks, type MinioKms, warnAboutEncryption } from "../serve/minio-encryption.ts";
import type { MinioTakeover } from "../serve/minio-takeover.ts";
import { accessOf, formatAccess } from "../serve/s3-access.ts";
import { requireWritable, writeSecrets } from "../serve/secrets-file.ts";
import { HTTP_PORT_OFFSET } from "../serve/server-command.ts";
import { serverRuntime } from "../serve/server-runtime.ts";
import { localUrl, NOT_FOR_CHILDREN } from "../serve/service-command.ts";
import type { ChildArguments, SupervisorFlags } from "../serve/supervisor-flags.ts";
import { prepareBackup } from "../serve/up-backup.ts";
import { type FrontFlags, frontOf } from "../serve/up-front.ts";
import { prepareMirror } from "../serve/up-mirror.ts";
import { carryOver } from "./carry-over.ts";
import { type LayoutFacts, planLayout } from "./layout-plan.ts";
import { describeLayout } from "./layout-report.ts";
import {
  clusterShapeOf,
  findThisMachine,
  listenHostOf,
  requireSeparatePorts,
  secretFileNotices,
  secretReader,
} from "./machine-flags.ts";
import { MachineFront, type OpenFront } from "./machine-front.ts";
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
  /** Called with whether the last start served HTTPS. It may refuse this start. */
  readonly checkHttps: (wasHttps: boolean) => void;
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
    hasQuorumFlag: flags.quorum !== undefined,
    parity: command.parity,
    superNodes: flags.supernodes === undefined ? undefined : parseCount(flags.supernodes, "--supernodes", 1, SUPERNODES_MAX),
    gateways: { count: wanted.gateways, isChosen: command.front.gateways !== undefined },
    budgetBytes: budgetBytesOf(flags.memory),
  };
  refuseStrayWords(command.volumes, disks.directories);
  // The memory must be divided now. The rest of the plan waits until the disks are mounted, and MinIO's drives have been read.
  const { processes } = planLayout({ ...facts, parity: highestParityOn(facts.directories) ?? facts.parity });
  const gateways = processes.gateway;
  const memoryOf = applyMemory(flags.memory, "gateway", processes, output);
  const mirror = await prepareMirror(flags, output);
  const backup = await prepareBackup(flags, output);
  if (flags.secretsFile !== undefined) requireWritable(flags.secretsFile, resolve(own.directories[0] ?? ""));
  const runtime = await serverRuntime(flags, "s3");
  // The servers get all flags that they know, except for those that the machine chooses.
  const chosen = { host: undefined, data: undefined, port: undefined, restored: undefined, quorum: undefined, secure: undefined };
  const passedOn = { ...flags, ...encryption.flags, ...NOT_FOR_CHILDREN, ...chosen };
  const owner = { name: own.name, list, secret: secret() };
  const s3 = { ...wanted.s3, spillDirectories: own.directories };
  const mayChangeRootKey = (): Promise<boolean> => machine.mayChangeRootKey();
  const hasRun = async (): Promise<boolean> => (await disks.inspect()).some(({ record, fault }) => record || fault);
  await awaitHosts(output, [wanted.s3.host, wanted.page?.host], hasRun);
  const hasStorageFlag = storage !== undefined;
  const front = new MachineFront({
    wanted: { ...wanted, s3, gateways },
    list,
    own,
    runtime,
    output,
    hasStorageFlag,
    mayChangeRootKey,
  });
  const standBy = async (): Promise<void> => {
    if (flags.prepare) return; // The port is still MinIO's.
    await front.standBy();
    command.onEndpoint(`${wanted.s3.tls ? "https" : "http"}://${formatAddress(wanted.s3.host ?? "", wanted.s3Port.number)}`);
  };
  await standBy();
  const minioFlags = { ...flags, kmsKey: command.kms?.key };
  // The record of a move makes MinIO's drives usable. Disks that are mounted late may have such a record, too.
  const begun = await openTakeover(await disks.inspect(), list, minioFlags, output);
  requireSomethingToPrepare(flags, begun);
  await reserveRange(port);
  await awaitDisks(disks, owner, port + MACHINE_PORT_OFFSET, log);
  refuseStrayWords(command.volumes, disks.directories); // The store may be on a disk that was mounted late.
  command.checkHttps(haveServedHttps(disks.directories));
  const takeover = begun ?? (await openTakeover(disks.directories, list, minioFlags, output));
  const move =
    takeover?.volume.isDone === false ? planMove(takeover.volume.roots, shape, flags.quorum !== undefined, output) : undefined;
  const plan = planLayout({
    ...facts,
    ...(move && { quorum: move.quorum, parity: undefined }),
    directories: disks.directories,
    gateways: { count: gateways, isChosen: true },
  });
  const declareStorage = async (client: Client): Promise<void> => {
    if (plan.code !== undefined && machine.record?.isFounding) await applyPlannedCode(client, plan.code, output);
    if (storage === undefined) return;
    const source = { ...identifyMachine(own.name, true), isFounder: machine.record?.isFounding === true };
    await provisionStorage({ client, runtime, source, log: output }, storage, () =>
      applyStorage(client, storage, source.isFounder, say),
    );
  };
  const isNew = disks.directories.every(({ record }) => record === undefined);
  for (const notice of secretFileNotices(flags.clusterSecretFile, isNew)) say(notice);
  const machine: Machine = new Machine({
    list,
    own,
    listenHost: listenHostOf(own, command.wildcard),
    port,
    disks,
    secret,
    keyFiles,
    quorum: plan.quorum,
    superNodes: { ...plan.superNodes, takenPorts: frontPorts.flatMap((one) => [one, one - HTTP_PORT_OFFSET]) },
    restored: flags.restored,
    nodeFlags: command.childArguments("datanode", { ...passedOn, memory: memoryOf("datanode") }),
    superFlags: command.childArguments("supernode", {
      ...passedOn,
      ...(move && retentionFlagsOfMove(flags, say)),
      memory: memoryOf("supernode"),
    }),
    carryOver: (admin, anonymous) => carryOver(admin, anonymous, runtime, say),
    onComplete: (storage ?? plan.code) !== undefined && move === undefined ? declareStorage : undefined,
    runtime,
    say,
  });
  for (const notice of [...command.notices, ...plan.notices]) say(notice);
  for (const text of plan.warnings) output.warning(text, { layout: text });
  warnAboutEncryption(output, encryption);
  const stopped = stopSignal(() => machine.kill());
  const stopping = new AbortController();
  const started = () => ({ address: machine.record?.token ?? "", front: wanted, runtime, signal: stopping.signal });
  const prepared = Promise.withResolvers<void>();
  const serve = async (): Promise<void> => {
    await machine.opened;
    if (flags.prepare) return prepared.resolve(await takeover?.prepare(started(), move?.hooksFor(started(), declareStorage)));
    if (move !== undefined) {
      await front.prepareForCopy(() => machine.record?.token ?? "");
      await takeover?.copy(started(), move.hooksFor(started(), declareStorage));
      if (stopping.signal.aborted) return;
    }
    if (plan.isNew && own === list[0]) for (const line of await describeLayout(started(), commandVariables(own, port))) say(line);
    const opened = await front.open(() => machine.record?.token ?? "");
    command.onEndpoint(opened.s3.endpoint);
    await machine.noteHttps(wanted.s3.tls !== undefined);
    await mirror?.start(machine.record?.token ?? "");
    await backup?.start(() => machine.record?.token ?? "");
    const isKeyGenerated = own === list[0] && wanted.s3.key === undefined;
    if (isKeyGenerated && flags.secretsFile !== undefined) writeSecrets(flags.secretsFile, opened.s3);
    printReady(output, { port, machine, list, own, ...opened }, isKeyGenerated && flags.secretsFile === undefined);
    await output.flush();
    void takeover?.watchForMinio(started());
    await removeMinioFiles(disks, started(), minioFlags, output);
  };
  try {
    await Promise.race([Promise.all([machine.run(), serve()]), prepared.promise, stopped]);
  } finally {
    stopping.abort(new QdfsError("INTERRUPTED", "the server is stopping"));
    await Promise.all([front.drain(), backup?.stop()]);
    await mirror?.stop();
    await machine.stop();
  }
  return exitOf(takeover);
}

function requireSomethingToPrepare({ prepare }: VolumeFlags, takeover: MinioTakeover | undefined): void {
  if (prepare && takeover === undefined) throw nothingToPrepare();
}

function exitOf(takeover: MinioTakeover | undefined): Exit {
  return takeover?.servesNothing ? takeover.endPreparation() : Exit.DONE;
}

/** The highest parity that a move from these directories can need. Undefined unless they are drives of MinIO. */
function highestParityOn(directories: readonly Directory[]): number | undefined {
  if (!directories.some(({ failure }) => failure?.details.isDrive)) return undefined;
  return Math.min(PARITY_SHARDS_MAX, Math.floor(directories.length / 2));
}

/** An interrupted first start may have founded the store with another quorum. The store then starts with copies. */
async function applyPlannedCode(admin: Client, code: Code, output: Output): Promise<void> {
  const { n } = (await admin.refreshMap()).policy;
  if (n === code.m + 1) return await applyStorage(admin, { ...code, acceptRisk: false }, true, (text) => output.notice(text));
  const text = `the store keeps n=${n} and gets no erasure code, because an earlier start has created it with that quorum`;
  output.warning(text, { layout: text });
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

interface Running extends OpenFront {
  readonly machine: Machine;
  readonly list: MachineList;
  readonly own: ListedMachine;
  readonly port: number;
}

/** What precedes a suggested command. Without it, commands reach the store at the default port, which may be another one. */
function commandVariables(own: ListedMachine, port: number): string {
  return port === DEFAULTS.supernode.port ? "" : shellCommand`QDFS_SERVER_DIR=${own.directories[0] ?? ""} `;
}

function printReady(output: Output, { machine, list, own, port, s3, page }: Running, isSecretShown: boolean): void {
  const { clusterId = "", token = "" } = machine.record ?? {};
  const processes = machine.serving;
  const variable = commandVariables(own, port);
  const size = `${formatMany(countDisks(list), "disk")} on ${formatMany(list.length, "machine")}`;
  const words = [
    `${list.length === 1 ? "This machine" : own.name} serves cluster ${clusterId}, which has ${size}. Press Ctrl-C to stop it.`,
    ...processes.map(({ id, grpc, dataDir, pid }) => `  ${id.padEnd(10)} ${grpc.padEnd(22)} ${dataDir}  pid ${pid}`),
    `On this machine, root and the owner of the data directories need no token: ${variable}qdfs status`,
    ...(page === undefined ? [] : [`To see it in your browser: ${localUrl(page)} (sign in with the root key)`]),
    ...formatAccess(s3, isSecretShown),
  ];
  const ready = {
    event: "ready",
    role: "cluster",
    clusterId,
    machine: own.name,
    supernode: parseToken(token).addresses.join(","),
    processes,
    s3: { ...accessOf(s3), ...(!isSecretShown && { secretKey: undefined }) },
    console: page,
  };
  output.row(ready, words.join("\n"));
}
