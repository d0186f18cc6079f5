/** Runs `qdfs up`, and `qdfs server` with one directory, which holds all servers of the cluster. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { KeyFiles } from "../../adapters/storage/files/key-file.ts";
import { tokenIn } from "../../core/access/token.ts";
import { assert, type Exit, messageOf } from "../../core/base/errors.ts";
import { formatMany, isLoopback, parseAddress } from "../../core/base/units.ts";
import { refuseMinioVolume } from "../../host/minio/migration-record.ts";
import { provisionStorage, recordNoStorage } from "../../host/provisioning/redundancy.ts";
import { SINGLE_SERVER } from "../../host/provisioning/start-record.ts";
import type { ReadyLine } from "../../host/supervisor/child-protocol.ts";
import { awaitLeftoverServers } from "../../host/supervisor/leftover-servers.ts";
import {
  DATA_DEFAULT,
  makeDataDir,
  noteChosenPort,
  noteNodeCount,
  refuseMachineDirectory,
  refuseNewStoreOnForeignData,
  removeUnused,
  SUPER,
  unstartedNodes,
} from "../../host/supervisor/up-directory.ts";
import { superNodeDirectories } from "../../host/supervisor/up-supernodes.ts";
import { setStorage } from "../administration/storage.ts";
import type { Output } from "../output/output.ts";
import { DirectoryServers } from "./directory-servers.ts";
import { awaitHosts, hasRunIn } from "./late-boot.ts";
import { serverRuntime } from "./server-runtime.ts";
import { CLUSTER_HEALTH_ROUTE, READY_ROUTE } from "./service-command.ts";
import { commandVariables, StartReport, type StoreSummary } from "./start-report.ts";
import { type Store, supervise } from "./supervisor.ts";
import { trialBesideStore } from "./trial-directory.ts";
import type { UpOptions } from "./up-options.ts";

/** Receives the address and the route at which the health of the cluster can be checked. */
type NoteHealth = (address: string, route: string) => void;

export async function runDirectory(options: UpOptions, output: Output, noteHealth: NoteHealth): Promise<Exit> {
  const { front, takeover, data = DATA_DEFAULT } = options;
  const { temporary, nodes, network } = options.servers;
  await awaitHosts(output, [front?.s3.host, front?.page?.host, network?.host], () => !temporary && hasRunIn(data));
  if (!temporary) {
    refuseNewStoreOnForeignData(data);
    if (takeover === undefined) refuseMinioVolume(data);
    refuseMachineDirectory(data);
    await awaitLeftoverServers(output, data, nodes);
  }
  // A bad provisioning file ends the start of a new store, so it is found before the store is founded.
  if (front?.provision !== undefined && (temporary || !hasRunIn(data)))
    (await import("../provisioning/at-start.ts")).declarationOf(front.provision);
  const dataDir = makeDataDir(options.data, temporary);
  try {
    announce(options, dataDir, output);
    return await supervise(storeIn(dataDir, options, output, noteHealth));
  } finally {
    assert(!temporary || options.data === undefined, "a directory that the user has named is never removed");
    if (temporary) await removeUnused(output, dataDir);
  }
}

function announce({ notices, servers, superNodeCount }: UpOptions, dataDir: string, output: Output): void {
  for (const notice of [...notices, ...trialBesideStore(dataDir)]) output.notice(notice);
  const unstarted = unstartedNodes(dataDir, servers.nodes);
  if (unstarted.length > 0) output.notice(`${dataDir} also has ${unstarted.join(", ")}, which only a larger --nodes starts`);
  const superNodes = superNodeCount === 1 ? "a SuperNode" : "the SuperNodes";
  output.notice(`starting ${superNodes} and ${formatMany(servers.nodes, "DataNode")} …`);
}

function storeIn(dataDir: string, options: UpOptions, output: Output, noteHealth: NoteHealth): Store {
  const { front: wanted, storage, takeover } = options;
  const { temporary, nodes, port, keyFiles, secure, isServer } = options.servers;
  const report = new StartReport(output, {
    secretsFile: options.secretsFile,
    isForProgram: output.options.json && !isServer,
    isEncrypted: keyFiles !== undefined,
    showsRootKey: wanted?.s3.key === undefined,
    variables: commandVariables(dataDir, port),
  });
  if (secure && !existsSync(join(dataDir, superNodeDirectories(dataDir)[0] ?? SUPER, "keys.json")))
    report.requirePlaceForSecrets(dataDir);
  const source = { name: SINGLE_SERVER, isFounder: !hasRunIn(dataDir) };
  let founded: ReadyLine | undefined;
  const servers = new DirectoryServers(output, {
    ...options.servers,
    dataDir,
    onSuperNode: (ready) => {
      if (ready.recoveryKey !== undefined) founded = ready;
      report.founded(ready);
    },
    onServing: async (client) => {
      const runtime = (await import("../../adapters/runtime/runtime.ts")).realRuntime("quiet");
      const starter = { client, runtime, source, log: output };
      if (storage !== undefined)
        await provisionStorage(starter, storage, () => setStorage(client, storage, (text) => output.notice(text)));
      else if (!temporary) await recordNoStorage(starter);
    },
  });
  const loadFront: Store["loadFront"] = async () => {
    const runtime = await serverRuntime(options.log, "s3");
    if (!temporary && options.isPortChosen) noteChosenPort(output, dataDir, port);
    if (!temporary) noteNodeCount(output, dataDir, nodes);
    if (takeover !== undefined) await carryRecoveryKey(options, servers, founded, report, output);
    if (wanted === undefined) return { runtime, front: undefined };
    const { Front } = await import("./front.ts");
    const nodeDirectory = servers.serving.find(({ role }) => role === "datanode")?.dataDir;
    const nodeKey = nodes === 1 ? await dataKeyOf(nodeDirectory, keyFiles) : undefined;
    const s3 = { ...wanted.s3, nodeDirectory, nodeKey, spillDirectories: [dataDir] };
    const onEndpoint = (endpoint: string): void => noteHealth(endpoint, CLUSTER_HEALTH_ROUTE);
    return {
      runtime,
      front: new Front({ wanted: { ...wanted, s3 }, address: () => servers.address, runtime, output, onEndpoint }),
    };
  };
  return {
    servers,
    place: { port, directories: [dataDir], isTemporary: temporary },
    wanted,
    loadFront,
    takeover,
    removeMinio: async (cluster) => await takeover?.removeIfAsked(cluster),
    mirror: options.mirror,
    backup: options.backup,
    report,
    onWaiting: () => report.waiting(servers.address),
    summarize: async (hasS3) => {
      if (!hasS3) noteHealth(servers.serving[0]?.http ?? "", READY_ROUTE);
      return await summarize(servers, dataDir, isServer);
    },
  };
}

async function dataKeyOf(directory: string | undefined, keyFiles: KeyFiles | undefined): Promise<Uint8Array | undefined> {
  if (directory === undefined || keyFiles === undefined) return undefined;
  return (await import("../../adapters/storage/data-dir.ts")).keyOf(directory, keyFiles)?.exported();
}

async function summarize(
  { serving, address, isNew }: DirectoryServers,
  dataDir: string,
  isServer: boolean,
): Promise<StoreSummary> {
  const { clusterId, http = "", grpc = "" } = serving[0] ?? {};
  const supernodes = serving.filter(({ role }) => role === "supernode").length;
  const lines = [
    `${isNew ? "Created the new" : "Found the existing"} cluster ${clusterId} in ${dataDir}.`,
    `A cluster of ${formatMany(supernodes, "SuperNode")} and ${formatMany(serving.length - supernodes, "DataNode")} is running; its data is in ${dataDir}. Press Ctrl-C to stop it.`,
    ...serving.map(
      ({ id, role, grpc, http, pid }) =>
        `  ${(role === "supernode" && supernodes === 1 ? role : id).padEnd(10)} ${grpc.padEnd(22)} http ${http.padEnd(22)} pid ${pid}`,
    ),
    ...(isLoopback(parseAddress(grpc).host)
      ? []
      : [`Other machines connect to ${grpc} with a token from \`qdfs token create\`. --advertise gives them another address.`]),
  ];
  const fields = { clusterId, isNew };
  if (isServer || tokenIn([address]) !== undefined) return { lines, fields, page: "qdfs console" };
  const { consoleLink } = await import("../../adapters/transport/owner/owner.ts");
  return { lines, fields, page: consoleLink(http, process.stdout.isTTY) };
}

/** A preparation often runs in a container that is deleted with its output, so the first real start shows the key again. */
async function carryRecoveryKey(
  { takeover, servers: { keyFiles } }: UpOptions,
  { address, serving: [superNode] }: DirectoryServers,
  founded: ReadyLine | undefined,
  report: StartReport,
  output: Output,
): Promise<void> {
  if (superNode === undefined || tokenIn([address]) === undefined) return;
  const { keyOf } = await import("../../adapters/storage/data-dir.ts");
  const keys = await import("../../adapters/storage/files/server-keys.ts");
  const directory = { path: superNode.dataDir, key: keyOf(superNode.dataDir, keyFiles) };
  if (takeover?.servesNothing) {
    if (founded?.recoveryKey !== undefined) keys.writeUnshownRecoveryKey(directory, founded.recoveryKey);
    return;
  }
  let recoveryKey: string | undefined;
  try {
    recoveryKey = keys.readUnshownRecoveryKey(directory);
  } catch (error) {
    // The store does not need this file, so it still starts.
    const cause = `the recovery key cannot be shown again, because ${messageOf(error)}`;
    output.warning(`${cause}. Keep the key that --prepare has shown, and delete that file`, { unshownRecoveryKey: cause });
  }
  if (recoveryKey === undefined) return;
  report.founded({ ...superNode, recoveryKey, admin: address });
  report.end();
  await output.flush();
  keys.removeUnshownRecoveryKey(directory);
}
