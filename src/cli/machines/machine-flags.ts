/** Turns the flags of `qdfs server` with a list into the settings of this machine. */
import { lookup } from "node:dns/promises";
import { chmodSync, existsSync, statSync } from "node:fs";
import { isIP } from "node:net";
import { hostname } from "node:os";
import { ownHosts } from "../../adapters/transport/own-hosts.ts";
import { parseClusterSecret } from "../../core/access/cluster-secret.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { stripQuotes } from "../../core/base/text.ts";
import { isLoopback, parseCount } from "../../core/base/units.ts";
import { whyCodeDoesNotFit } from "../../core/cluster/capacity/domains.ts";
import { COPIES, type Disk, nodesOn, planProtection } from "../../core/cluster/capacity/protection.ts";
import { riskOf } from "../../core/cluster/capacity/storage-plan.ts";
import { formatQuorumSpec, parseQuorumSpec, type QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import type { SetStorageRequest } from "../../core/wire/generated/messages.ts";
import { readSecretFile } from "../../host/local/small-file.ts";
import { MACHINE_PORT_OFFSET } from "../../host/supervisor/machine-route.ts";
import type { Directory } from "../../host/supervisor/machines/directories.ts";
import { dataNodePort } from "../../host/supervisor/machines/disk-plan.ts";
import type { Disks } from "../../host/supervisor/machines/disks.ts";
import { awaitOwnMachine } from "../../host/supervisor/machines/late-start.ts";
import { copiesFor, findOwnMachine, type ListedMachine, type MachineList } from "../../host/supervisor/machines/machine-list.ts";
import type { WaitingLog } from "../../host/supervisor/waiting-log.ts";
import { withReplicas } from "../flags/quorum-flag.ts";
import { storageFor } from "../flags/storage-flags.ts";
import { HTTP_PORT_OFFSET } from "../serve/server-command.ts";
import type { SupervisorFlags } from "../serve/supervisor-flags.ts";
import { FIRST_PORT_MAX } from "../serve/up-options.ts";

const SECRET_VARIABLE = "QDFS_CLUSTER_SECRET";

/** `disks` has the directories of all listed machines. @throws QdfsError as awaitOwnMachine */
export function findThisMachine(
  list: MachineList,
  chosen: string | undefined,
  disks: Disks,
  log: WaitingLog,
): Promise<ListedMachine> {
  const isOwnAddress = async (name: string): Promise<boolean | undefined> => {
    const found = await lookup(name, { all: true }).catch(() => undefined);
    return found?.some(({ address }) => isOwn(address));
  };
  const find = (): Promise<ListedMachine> => findOwnMachine(list, { chosen, hostName: hostname(), isOwnAddress });
  return awaitOwnMachine({ list, find, hasNetwork: () => ownHosts.all().length > 0, disks }, log);
}

/** The servers listen only on the address in the list. A name may resolve differently here and elsewhere, so it means all. */
export function listenHostOf({ name }: ListedMachine, wildcard: string): string {
  return isIP(name) !== 0 && isOwn(name) ? name : wildcard;
}

function isOwn(address: string): boolean {
  return isLoopback(address) || ownHosts.all().includes(address);
}

/**
 * Returns a function that reads the secret. A member does not need it, so a missing file counts as no secret.
 * @throws QdfsError BAD_USAGE, LOCAL_FILE; so does the function
 */
export function secretReader(file: string | undefined): () => string | undefined {
  const value = process.env[SECRET_VARIABLE] || undefined;
  if (value !== undefined && file !== undefined)
    throw new QdfsError("BAD_USAGE", `${SECRET_VARIABLE} cannot be combined with --cluster-secret-file`);
  let known: string | undefined; // a pipe can be read only once
  return () => {
    const text = known ?? value ?? (file !== undefined && existsSync(file) ? readSecretFile(file) : undefined);
    if (text === undefined) return undefined;
    parseClusterSecret(text);
    known = stripQuotes(text).trim();
    return known;
  };
}

/**
 * Closes the secret's file to other users, and returns what the operator should know about it. `isNew`: this machine has yet to
 * join a cluster.
 */
export function protectSecretFile(file: string | undefined, isNew: boolean): readonly string[] {
  if (file === undefined) return [];
  if (!existsSync(file)) return isNew ? [`there is no cluster secret, because ${file} does not exist or cannot be reached`] : [];
  const stat = statSync(file);
  if ((stat.mode & 0o004) === 0 || !stat.isFile()) return [];
  const why = "whoever can read the cluster secret controls the cluster";
  try {
    chmodSync(file, stat.mode & 0o770);
    return [`${why}, so other users can no longer read ${file}`];
  } catch {
    // A refusal would stop containers, whose secrets are mounted read-only with this mode.
    return [`${why}, so restrict its file: ${shellCommand`chmod o-r ${file}`}`];
  }
}

export interface ClusterShape {
  readonly port: number;
  /** The value of --quorum. */
  readonly quorum: QuorumSpec | undefined;
  /** The quorum of an existing store to which the list adds copies. It rises above three copies only by a command. */
  readonly grownQuorum: QuorumSpec;
  readonly storage: SetStorageRequest | undefined;
}

/** Checks the flags that describe the cluster against the list, before anything is created. @throws QdfsError BAD_USAGE */
export function clusterShapeOf(flags: SupervisorFlags, list: MachineList): ClusterShape {
  const refused = {
    "--temp": flags.temp,
    "--advertise": flags.advertise !== undefined,
    "--nodes": flags.nodes !== undefined,
    "--no-restart-nodes": flags.restartNodes === false,
  };
  const [flag] = Object.entries(refused).find(([, isGiven]) => isGiven) ?? [];
  if (flag !== undefined) throw usage(`${flag} cannot be combined with a list of directories, which decides what servers run`);
  if (flags.supernodes !== undefined && list.length > 1)
    throw usage("--supernodes cannot be combined with a list of several machines, which decides where SuperNodes run");
  const disks = disksOf(list);
  const quorum = flags.quorum === undefined ? undefined : parseQuorumSpec(withReplicas(flags.quorum, copiesFor(list)));
  if (quorum !== undefined && quorum.n > disks.length)
    throw usage(`--quorum ${formatQuorumSpec(quorum)} needs ${quorum.n} disks, but the list has ${disks.length}`);
  const storage = storageFor(flags, Number.POSITIVE_INFINITY);
  if (storage !== undefined && storage.k > 0) requireFit(storage, planProtection(disks, { quorum, code: storage }).quorum, disks);
  const grownQuorum = planProtection(disks, { quorum, code: COPIES }).quorum;
  return { port: parseCount(flags.port, "--port", 1, FIRST_PORT_MAX), quorum, grownQuorum, storage };
}

/** `directories` are those of this machine. The file systems of other machines are not known before they have joined. */
export function disksOf(list: MachineList, own?: ListedMachine, directories: readonly Directory[] = []): readonly Disk[] {
  return list.flatMap((machine) =>
    machine.directories.map((path) => ({
      hostId: machine.name,
      fileSystem: machine === own ? directories.find((directory) => directory.path === path)?.device : undefined,
    })),
  );
}

/** The ports of S3 and the web console must not be those of the machine's other servers. @throws QdfsError BAD_USAGE */
export function requireSeparatePorts(frontPorts: readonly number[], port: number, { directories }: ListedMachine): void {
  const servers = [port, ...directories.map((_, slot) => dataNodePort(port, slot))];
  const taken = [port + MACHINE_PORT_OFFSET, ...servers.flatMap((grpc) => [grpc, grpc + HTTP_PORT_OFFSET])];
  const clash = frontPorts.find((one) => taken.includes(one));
  if (clash === undefined) return;
  const hint = "the port in a URL is that of S3. Choose another one, such as 9000, or move the cluster's ports with --port";
  throw new QdfsError("BAD_USAGE", `S3 and the web console cannot use port ${clash}, which the cluster's servers need`, { hint });
}

function requireFit({ k, m, acceptRisk }: SetStorageRequest, policy: QuorumSpec, disks: readonly Disk[]): void {
  const why = whyCodeDoesNotFit({ nodes: nodesOn(disks), policy }, { k, m });
  if (why !== undefined) throw usage(`--storage ${k}+${m} does not fit the list: ${why}`);
  const risk = acceptRisk ? "" : riskOf({ policy, storage: { k, m } });
  if (risk !== "") throw usage(`--storage ${risk}. Add --accept-risk to use it anyway`);
}

function usage(why: string): QdfsError {
  return new QdfsError("BAD_USAGE", why);
}
