/** Checks the flags of `qdfs up` and turns them into options, before any directory is created or any server starts. */
import { isIPv6 } from "node:net";
import { resolve } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";
import { isLoopback, parseCount } from "../../core/base/units.ts";
import { isWildcard } from "../../core/cluster/map/hosts.ts";
import { SUPERNODES_MAX } from "../../core/cluster/map/supernodes.ts";
import type { SetStorageRequest } from "../../core/wire/generated/messages.ts";
import { DATA_DEFAULT, NODES_MAX, readNodeCount } from "../../host/supervisor/up-directory.ts";
import { superNodeDirectories } from "../../host/supervisor/up-supernodes.ts";
import { checkChildFlags } from "../flags/child-flags.ts";
import { keyFilesOf } from "../flags/encryption-flags.ts";
import { fitGateways } from "../flags/gateways-flag.ts";
import { applyMemory, budgetBytesOf } from "../flags/memory-flag.ts";
import { validateHost } from "../flags/options.ts";
import { quorumFor } from "../flags/quorum-flag.ts";
import { storageFor } from "../flags/storage-flags.ts";
import type { Output } from "../output/output.ts";
import type { DirectoryOptions } from "./directory-servers.ts";
import type { MinioTakeover } from "./minio-takeover.ts";
import { requireWritable } from "./secrets-file.ts";
import type { RuntimeFlags } from "./server-runtime.ts";
import { NOT_FOR_CHILDREN } from "./service-command.ts";
import type { ChildArguments, SupervisorFlags } from "./supervisor-flags.ts";
import { prepareBackup, type UpBackup } from "./up-backup.ts";
import { frontOf, type WantedFront } from "./up-front.ts";
import { prepareMirror, type UpMirror } from "./up-mirror.ts";

/** The highest --port. It leaves room for the other servers, which listen on higher ports. */
export const FIRST_PORT_MAX = 65_000;

/** The flags of `qdfs up`, or those that `qdfs server` derives from its own. */
export interface UpFlags extends SupervisorFlags {
  readonly data: string | undefined;
  readonly nodesDefault: number;
  /** True if the user gave no --port, so that the store has to remember its port. */
  readonly isPortChosen?: boolean;
  readonly takeover?: MinioTakeover | undefined;
  /** The value of --host as it was given. In `host`, `qdfs server` puts the address of S3. */
  readonly serverHost: string | undefined;
}

export interface UpOptions {
  readonly servers: Omit<DirectoryOptions, "dataDir" | "onServing" | "onSuperNode">;
  /** The number of SuperNodes that are expected to start, also if the flags leave it open. */
  readonly superNodeCount: number;
  readonly data: string | undefined;
  readonly isPortChosen: boolean;
  readonly storage: SetStorageRequest | undefined;
  readonly front: WantedFront | undefined;
  readonly mirror: UpMirror | undefined;
  readonly backup: UpBackup | undefined;
  readonly secretsFile: string | undefined;
  readonly takeover: MinioTakeover | undefined;
  readonly log: RuntimeFlags;
  /** These are shown when the servers start. */
  readonly notices: readonly string[];
}

/** It also applies this process's share of --memory. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export async function upOptionsOf(flags: UpFlags, childArguments: ChildArguments, output: Output): Promise<UpOptions> {
  const { data, temp, secretsFile, takeover, isPortChosen = false } = flags;
  const nodes = nodeCountOf(flags);
  const supernodes = flags.supernodes === undefined ? undefined : parseCount(flags.supernodes, "--supernodes", 1, SUPERNODES_MAX);
  const port = parseCount(flags.port, "--port", 0, FIRST_PORT_MAX);
  const quorum = quorumFor(flags.quorum, nodes);
  const storage = storageFor(flags, nodes);
  checkChildFlags(flags);
  const asked = frontOf(flags, port);
  const superNodeCount = supernodes ?? lastSuperNodeCount(flags);
  const processes = { datanode: nodes, supernode: superNodeCount };
  const budgetBytes = budgetBytesOf(flags.memory);
  const gateways = fitGateways({ count: asked?.gateways ?? 1, isChosen: flags.gateways !== undefined }, processes, budgetBytes);
  const front = asked && { ...asked, gateways };
  const memoryOf = applyMemory(flags.memory, "gateway", { ...processes, gateway: gateways }, output);
  const mirror = await prepareMirror(flags, output);
  const backup = await prepareBackup(flags, output);
  const keyFiles = keyFilesOf(flags);
  if (temp && data !== undefined) throw new QdfsError("BAD_USAGE", "--temp cannot be combined with --data");
  if (secretsFile !== undefined) requireWritable(secretsFile, resolve(data ?? DATA_DEFAULT));

  // The servers get all flags that they know. UpCluster chooses their directories and ports, and who gets --restored.
  const chosen = { host: undefined, advertise: undefined, data: undefined, port: undefined, restored: undefined };
  const passedOn = { ...flags, ...NOT_FOR_CHILDREN, ...chosen, quorum };
  const servers: UpOptions["servers"] = {
    nodes,
    supernodes,
    port,
    temporary: temp,
    restart: flags.restartNodes ?? flags.host !== undefined,
    restored: flags.restored,
    secure: flags.secure === true,
    network: networkOf(flags, port),
    isServer: flags.serverDefaults === true,
    nodeFlags: childArguments("datanode", { ...passedOn, memory: memoryOf("datanode") }),
    superFlags: childArguments("supernode", { ...passedOn, memory: memoryOf("supernode") }),
    keyFiles,
  };
  const notices = flags.quorum === undefined || flags.quorum === quorum ? [] : [`--quorum ${flags.quorum} means ${quorum}`];
  return {
    servers,
    superNodeCount,
    data,
    isPortChosen,
    storage,
    front,
    mirror,
    backup,
    secretsFile,
    takeover,
    log: flags,
    notices,
  };
}

/** With --port 0, nobody else could know the ports of the servers, so they stay on loopback. @throws QdfsError BAD_USAGE */
function networkOf({ secure, serverHost: host, advertise }: UpFlags, port: number): DirectoryOptions["network"] {
  const isOnNetwork = secure && host !== undefined && !isLoopback(host) && port !== 0;
  if (host !== undefined) validateHost(host);
  if (advertise !== undefined && !isOnNetwork)
    throw new QdfsError("BAD_USAGE", "--advertise needs --secure, a --host beyond loopback, and a fixed --port");
  if (advertise !== undefined && (isWildcard(advertise) || !(isIPv6(advertise) || /^[\w.-]+$/.test(advertise))))
    throw new QdfsError(
      "BAD_USAGE",
      `--advertise takes a name or an address that others reach, without a port, not ${advertise}`,
    );
  return isOnNetwork ? { host, advertise } : undefined;
}

/** The number of DataNodes, by default as at the last start. Adding DataNodes moves data permanently, so it must be explicit. */
function nodeCountOf({ nodes, temp, data = DATA_DEFAULT, nodesDefault }: UpFlags): number {
  if (nodes !== undefined) return parseCount(nodes, "--nodes", 1, NODES_MAX);
  return (temp ? undefined : readNodeCount(data)) ?? nodesDefault;
}

function lastSuperNodeCount({ temp, data = DATA_DEFAULT }: UpFlags): number {
  return temp ? 1 : Math.max(1, superNodeDirectories(data).length);
}
