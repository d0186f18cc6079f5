/** Runs a SuperNode with real sockets and a real disk. */

import { endProcess } from "../adapters/runtime/runtime.ts";
import { sealedBackups } from "../adapters/storage/backup-file.ts";
import { type DataDir, openDataDir, requireIdentity } from "../adapters/storage/data-dir.ts";
import { openAuditLog } from "../adapters/storage/files/audit-files.ts";
import type { KeyFiles } from "../adapters/storage/files/key-file.ts";
import { lastSeenFile } from "../adapters/storage/files/last-seen-file.ts";
import { keepReserve } from "../adapters/storage/files/reserve.ts";
import { removeFormerKeys, writeAdminToken, writeServerKeys } from "../adapters/storage/files/server-keys.ts";
import { deleteDatabase } from "../adapters/storage/sqlite/replaceable.ts";
import { SqliteCatalogueStore } from "../adapters/storage/supernode/catalogue-store.ts";
import { SqliteEventStore } from "../adapters/storage/supernode/event-store.ts";
import { SqliteMapStore } from "../adapters/storage/supernode/map-store.ts";
import { senderTo } from "../adapters/transport/anchor-sender.ts";
import type { OpenFiles } from "../adapters/transport/grpc/files.ts";
import { GrpcServer } from "../adapters/transport/grpc/server.ts";
import { HttpControlDialer } from "../adapters/transport/http/control.ts";
import { type PageHandler, portOf, startHttpServer } from "../adapters/transport/http/server.ts";
import { WebSocketSessionDialer } from "../adapters/transport/http/web-socket-session.ts";
import { ownHosts } from "../adapters/transport/own-hosts.ts";
import { AuditAnchor } from "../core/access/audit-anchor.ts";
import type { AuditLog, AuditOptions } from "../core/access/audit-log.ts";
import { serverCredentials } from "../core/access/credentials.ts";
import type { Founded } from "../core/access/founding.ts";
import { Gatekeeper } from "../core/access/gatekeeper.ts";
import { retry } from "../core/base/concurrency/retry.ts";
import { hasCode, QdfsError } from "../core/base/errors.ts";
import { formatAddress, isLoopback, parseAddress } from "../core/base/units.ts";
import { VERSION } from "../core/base/version.ts";
import { memberWith, parseSuperNodeName, SUPERNODES_MAX } from "../core/cluster/map/supernodes.ts";
import type { QuorumSpec } from "../core/cluster/quorum/quorum-spec.ts";
import type { Retention } from "../core/cluster/retention/retention.ts";
import { withClusterTime } from "../core/cluster/time/running-time.ts";
import { DRAIN_MS, RECOVERY_TIMEOUT_MS, SUPERNODE_RESERVE_BYTES } from "../core/limits.ts";
import type { Runtime } from "../core/ports.ts";
import { HeardCounter } from "../core/register/heard-counter.ts";
import type { ClusterMap, Launch } from "../core/wire/messages.ts";
import { SecurityMode } from "../core/wire/messages.ts";
import { SuperNodeFront } from "./front.ts";
import { otherQuorum } from "./membership/first-map.ts";
import { INCARNATION_DIGITS } from "./membership/incarnations.ts";
import { LastSeenAccounts } from "./membership/last-seen.ts";
import { GatewayPorts } from "./monitoring/gateway-ports.ts";
import { awaitNetwork, type OwnAddress, reachableHost } from "./own-address.ts";
import type { AdaptivePace } from "./rebalancing/quorum-controller.ts";
import { beginMap } from "./recovery/begin.ts";
import { refuseIfLeftOut } from "./recovery/generation-guard.ts";
import { accessOf, clusterKeyHolder, foundedBy, type KeyOptions, keysAtStart, signerOf } from "./secure-start.ts";
import { type Access, SuperNode } from "./supernode.ts";
import { NewAddresses } from "./voting/new-addresses.ts";

export interface SuperNodeOptions extends OwnAddress, KeyOptions {
  /** 0 picks a free port. The same goes for `httpPort`. */
  readonly port: number;
  readonly httpPort: number;
  /** Like `advertise`, for the HTTP port. */
  readonly advertiseHttp?: string | undefined;
  readonly dataDir: string;
  /** For a new cluster; undefined: majority. An existing cluster keeps its quorum. */
  readonly quorum?: QuorumSpec | undefined;
  /** Whether the weights of a new cluster follow the sizes of its disks. An existing cluster keeps its weights. */
  readonly weightsBySize?: boolean | undefined;
  /** Number of DataNodes that must join before partitions are assigned; undefined: n. */
  readonly expect?: number | undefined;
  /** Whether to refuse a directory without the data of a SuperNode. */
  readonly existing?: boolean | undefined;
  readonly launch?: Launch | undefined;
  /** See RebalancerParts. */
  readonly awaitedCopies?: number | undefined;
  /** Encrypts the directory and the backups. */
  readonly keyFiles?: KeyFiles | undefined;
  /** True if all disks of the cluster were restored from a snapshot. */
  readonly restored?: boolean | undefined;
  /** True if the other SuperNodes are permanently lost (P32). */
  readonly withoutOthers?: boolean | undefined;
  /** See RecoveryParts. */
  readonly lostNodes?: readonly number[] | undefined;
  /** The old and the new HOST:PORT of SuperNodes that have moved (voting/new-addresses.ts). */
  readonly moves?: readonly (readonly [string, string])[] | undefined;
  /** How long a recovery waits for enough DataNodes, and a join for the leader; undefined: RECOVERY_TIMEOUT_MS. */
  readonly recoveryTimeoutMs?: number | undefined;
  /** Called with each new cluster map. */
  readonly onMap?: ((map: ClusterMap) => void) | undefined;
  /** Called when the SuperNode must end, because it was replaced or its disk fails. */
  readonly onFatal?: ((error: unknown) => void) | undefined;
  /** The retention that the operator wants. Missing fields keep their value or the default. */
  readonly retention?: Retention | undefined;
  /** How long a DataNode may be down before its copies are re-created elsewhere; undefined: the default, null: never. */
  readonly replaceAfterMs?: number | null | undefined;
  readonly adaptive?: AdaptivePace | undefined;
  readonly audit?: Partial<AuditOptions>;
  /** A file or a URL that gets the hash of the audit log every minute. */
  readonly auditAnchor?: string | undefined;
  /** Serves the web console. */
  readonly page?: PageHandler | undefined;
  /** Opens the front end of the gRPC service Files. */
  readonly openFiles?: OpenFiles | undefined;
  readonly runtime: Runtime;
}

export interface ServedSuperNode {
  readonly id: string;
  readonly clusterId: string;
  readonly grpc: string;
  readonly http: string;
  readonly dataDir: string;
  /** What the operator must keep, if this start has founded a secure cluster. */
  readonly founded: Founded | undefined;
  readonly isSecure: boolean;
  /** Finishes the requests in progress and closes everything. */
  drain(): Promise<void>;
}

/**
 * Opens the data directory, listens, recovers lost state, and serves. Nothing of a new cluster is stored before the ports
 * are open.
 * @throws QdfsError DATA_DIR_LOCKED, DATA_DIR_UNUSABLE, ADDRESS_IN_USE, STORAGE_FULL, SUPERSEDED (another SuperNode has
 * replaced it), BAD_USAGE (a recovery needs an address that others can reach), or any error of beginMap
 */
export async function serveSuperNode(options: SuperNodeOptions): Promise<ServedSuperNode> {
  // ALREADY_EXISTS: another SuperNode has joined at the same moment, and has got the name that is in our certificate.
  return await retry({ limit: SUPERNODES_MAX, on: hasCode("ALREADY_EXISTS") }, () => serveOnce(options));
}

async function serveOnce(options: SuperNodeOptions): Promise<ServedSuperNode> {
  const { runtime, host, retention, recoveryTimeoutMs: timeoutMs = RECOVERY_TIMEOUT_MS } = options;
  const undo: (() => unknown)[] = [];
  try {
    if (options.existing) requireIdentity(options.dataDir);
    const dataDir = openDataDir(options.dataDir, "supernode", runtime.random, options.keyFiles);
    undo.push(() => dataDir.close());
    const maps = new SqliteMapStore(dataDir.file("map.db"), dataDir.key);
    undo.push(() => maps.close());
    const stored = maps.load();
    checkOwn(dataDir, stored);
    const { diskId } = dataDir.identity;
    await awaitNetwork(runtime, ownHosts, options, stored);
    const reachable = reachableHost(host, ownHosts, stored && (memberWith(stored, diskId)?.address ?? stored.supernodes[0]));
    const keysNow = await keysAtStart({ ...options, host: reachable, timeoutMs }, dataDir, maps, stored);
    const { keys, kept, former, before, name } = keysNow;
    const audit = openAuditLog(runtime, dataDir, keys?.server, options.audit);
    undo.push(() => audit?.close());
    const anchor = anchorOf(options, name, audit);
    undo.push(() => anchor?.cancel());
    // Tokens expire by the cluster time, as soon as this server has one.
    let timeMs = (): number => runtime.clock.wallMs();
    const serving = withClusterTime(runtime, () => timeMs());
    const gate = keys && new Gatekeeper(keys, serving.clock, audit);
    const credentials = keys && serverCredentials(keys, () => gate?.isMixed ?? false, former);
    const know = (access: Access): void => {
      gate?.know(access);
      credentials?.know(access);
    };
    if (before !== undefined) know(before);
    const lastSeen = gate && new LastSeenAccounts(serving, gate, lastSeenFile(dataDir.path));
    undo.push(() => lastSeen?.save());
    const gatewayPorts = new GatewayPorts(runtime.clock);
    const front = new SuperNodeFront(runtime.log, { diskId, audit, gate, lastSeen, gatewayPorts, launch: options.launch });
    const { httpPort, page, openFiles } = options;
    const metrics = () => front.metrics();
    const ownCluster = () => dataDir.identity.clusterId;
    let isServing = false;
    const served = { control: front.calls, clusterId: ownCluster, isServing: () => isServing, metrics, page, gate };
    const http = startHttpServer(serving, { host, port: httpPort, ...served });
    undo.push(() => http.stop());
    const redirect = options.advertiseHttp ?? portOf(http.address);
    const files = openFiles && (() => openFiles({ runtime, http: http.address, credentials }));
    const grpc = new GrpcServer(serving, { host, port: options.port, control: front.calls, files, http: redirect, gate });
    grpc.setServing(false);
    const address = await grpc.start();
    undo.push(() => grpc.stop());
    const at = options.advertise ?? formatAddress(reachable, parseAddress(address).port);
    const newAddresses = new NewAddresses(options.moves ?? [], stored);
    const control = newAddresses.dialer(new HttpControlDialer(runtime, credentials));
    const isEncrypted = dataDir.key !== undefined;
    const getsKeys = keysNow.replacesKeys || (keysNow.wasOpen && keys !== undefined); // which the others would lack
    const begun = await beginMap({
      runtime,
      control,
      maps,
      quorum: options.quorum,
      weightsBySize: options.weightsBySize,
      recoverFrom: options.recoverFrom,
      lostNodes: options.lostNodes,
      newAddresses,
      restored: options.restored,
      dropCatalogue: () => deleteDatabase(dataDir.file("catalogue.db")),
      join: options.join && { addresses: options.join, number: parseSuperNodeName(name), isEncrypted, retention },
      withoutOthers: options.withoutOthers === true || getsKeys,
      diskId,
      incarnation: runtime.random.hex(INCARNATION_DIGITS),
      alone: dataDir.isAlone,
      early: front,
      address: at,
      onMap: (map) => gate?.know(map),
      timeoutMs,
    });
    const founded = foundedBy(keysNow, begun, at, options);
    if (keys && keys !== kept) writeServerKeys(dataDir, keys);
    if (founded !== undefined) writeAdminToken(dataDir, founded.admin);
    const access = founded ?? accessOf(begun, keysNow);
    know(access);
    await refuseIfLeftOut(runtime, control, begun, diskId);
    const signing = keys ?? (access.security ? kept : undefined); // DataNodes that still use their keys trust no other signer
    const notice = otherQuorum(begun, options.quorum);
    if (notice !== undefined) runtime.log.warn(notice);
    const catalogue = SqliteCatalogueStore.open(dataDir.file("catalogue.db"), dataDir.key);
    undo.push(() => catalogue.close());
    const events = SqliteEventStore.open(dataDir.file("events.db"), dataDir.key);
    undo.push(() => events.close());

    const counter = new HeardCounter();
    const { clusterId } = begun;
    const hello = () => ({ clusterId, node: 0, version: VERSION });
    const dialer = new WebSocketSessionDialer(runtime, counter, hello, undefined, credentials);
    undo.push(() => dialer.close());
    const superNode = new SuperNode({
      runtime,
      maps,
      catalogue,
      events,
      dialer,
      // The cluster ID keeps calls from being passed on to another cluster.
      control: newAddresses.dialer(new HttpControlDialer(runtime, credentials, () => clusterId)),
      newAddresses,
      counter,
      map: begun,
      diskId,
      isEncrypted,
      audit,
      lastSeen,
      retention,
      expect: options.expect,
      replaceAfterMs: options.replaceAfterMs,
      adaptive: options.adaptive,
      rebalance: { awaitedCopies: options.awaitedCopies },
      onFatal: options.onFatal ?? endProcess,
      backups: options.keyFiles === undefined ? maps : sealedBackups(maps, options.keyFiles),
      isExposed: !isLoopback(host),
      anonymousCallers: () => gate?.anonymousCallers ?? [],
      clusterKey: keys && clusterKeyHolder(keys, runtime.random),
      sign: signing && signerOf(signing, former),
      checkMap: credentials?.checkMap,
      alarms: () => [audit, anchor].flatMap((one) => one?.trouble || []),
      onMap: (newest) => {
        know(newest);
        newAddresses.know(newest);
        if (former && !newest.security?.former) removeFormerKeys(dataDir);
        http.recheck();
        grpc.recheck();
        options.onMap?.(newest);
      },
    });
    undo.push(() => superNode.stop());
    await superNode.start(at, access);
    dataDir.joinCluster(clusterId, 0);
    dataDir.saveFingerprint();
    const stopReserve = keepReserve(runtime.timers, dataDir.path, SUPERNODE_RESERVE_BYTES);
    timeMs = () => superNode.timeMs();
    front.serve(superNode);
    gate?.onUnknown(() => superNode.catchUp());
    isServing = true;
    grpc.setServing(true);

    const close = () => {
      stopReserve();
      superNode.stop();
      for (const port of [dialer, catalogue, events, maps, dataDir]) port.close();
    };
    return {
      id: superNode.name,
      clusterId,
      grpc: address,
      http: http.address,
      dataDir: dataDir.path,
      founded,
      isSecure: access.security?.mode === SecurityMode.SECURE,
      drain: async () => {
        await grpc.drainFiles();
        superNode.endWatches();
        await superNode.resign();
        await Promise.all([grpc.drain(DRAIN_MS / 2), http.drain()]);
        await audit?.close();
        lastSeen?.save();
        close();
        await anchor?.stop();
      },
    };
  } catch (error) {
    for (const step of undo.reverse()) step();
    throw error;
  }
}

/** @throws QdfsError BAD_USAGE */
function anchorOf(
  { runtime, auditAnchor }: SuperNodeOptions,
  name: string,
  audit: AuditLog | undefined,
): AuditAnchor | undefined {
  if (auditAnchor === undefined) return undefined;
  if (audit !== undefined) return new AuditAnchor(runtime, name, audit, senderTo(auditAnchor));
  throw new QdfsError("BAD_USAGE", "--audit-anchor needs an audit log, which only a secure cluster has");
}

/** Checks that the stored map belongs to the directory's cluster. @throws QdfsError DATA_DIR_UNUSABLE */
function checkOwn(dataDir: DataDir, map: ClusterMap | undefined): void {
  const { clusterId } = dataDir.identity;
  if (clusterId === "" || clusterId === map?.clusterId) return;
  throw new QdfsError(
    "DATA_DIR_UNUSABLE",
    `data directory ${dataDir.path}: it belongs to cluster ${clusterId}, but map.db does not hold the map of that cluster`,
  );
}
