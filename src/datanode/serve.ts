/** Runs a DataNode with real sockets and a real disk. */
import { statfsSync } from "node:fs";
import { type AuditOptions, pageOf } from "../access/audit-log.ts";
import { credentialsOf, serverCredentials } from "../access/credentials.ts";
import { noting } from "../access/deeds.ts";
import { Gatekeeper } from "../access/gatekeeper.ts";
import { keyFromSeed, keyIdOf, publicPartOf, type ServerKeys } from "../access/keys.ts";
import { countKeyOf } from "../access/signed-count.ts";
import { type Token, tokenIn } from "../access/token.ts";
import { codeOf, messageOf, QdfsError } from "../base/errors.ts";
import { HeapCollector } from "../base/heap-collector.ts";
import { nodeName } from "../base/ids.ts";
import { VERSION } from "../base/version.ts";
import { isOpen } from "../cluster/accounts.ts";
import { FORMAT_LEVEL } from "../cluster/format-level.ts";
import { flawOf } from "../cluster/lineage.ts";
import { isNewerMap } from "../cluster/map.ts";
import { firstSets } from "../cluster/snapshot.ts";
import type { NodeStore } from "../datanode-ports.ts";
import { DRAIN_MS } from "../limits.ts";
import type { BulkHandler, Credentials, DiskWitness, LamportCounter, Runtime, SessionHandler } from "../ports.ts";
import { ownHostId } from "../runtime/host-id.ts";
import { endProcess } from "../runtime/runtime.ts";
import { type DataDir, openDataDir, requireIdentity } from "../storage/data-dir.ts";
import { DiskChunkFiles } from "../storage/datanode/chunk-files.ts";
import { SqliteNodeStore } from "../storage/datanode/node-store.ts";
import { openAuditLog } from "../storage/files/audit-files.ts";
import type { KeyFiles } from "../storage/files/key-file.ts";
import { readServerKeys, writeServerKeys } from "../storage/files/server-keys.ts";
import { GrpcServer } from "../transport/grpc-server.ts";
import { HttpBulkClient } from "../transport/http-bulk-client.ts";
import { HttpControlDialer } from "../transport/http-control.ts";
import { type HttpServerOptions, type PageHandler, portOf, startHttpServer } from "../transport/http-server.ts";
import { askCertificate } from "../transport/introduction.ts";
import { SessionBudget } from "../transport/session-budget.ts";
import { WebSocketSessionDialer } from "../transport/web-socket-session.ts";
import { headCodec } from "../wire/codec.ts";
import type { ClusterMap } from "../wire/messages.ts";
import { DataNode } from "./datanode.ts";
import { generationOf, lifeOf } from "./membership/adopted-map.ts";
import { advised, enroll } from "./membership/enrollment.ts";
import { admit } from "./membership/joining.ts";
import { knownSuperNodes, patiently, SuperNodes } from "./membership/supernodes.ts";
import { beginRun } from "./replica/witness.ts";

const NEWEST_AMONG = 100;

/** Hexadecimal digits in the id of a run. */
const RUN_DIGITS = 16;

export interface DataNodeOptions {
  readonly host: string;
  /** 0 chooses a free port, also below. */
  readonly port: number;
  readonly httpPort: number;
  /** HOST:PORT at which other nodes reach this one. Undefined: the address on which it listens. */
  readonly advertise?: string | undefined;
  readonly advertiseHttp?: string | undefined;
  readonly dataDir: string;
  /** HOST:PORT of the SuperNodes. For a new DataNode of a secure cluster, with a token (access/token.ts). */
  readonly supernodes: readonly string[];
  /** Nobody has said where the SuperNodes are, and `supernodes` is only a guess. What the directory knows is better. */
  readonly isGuess?: boolean;
  readonly zone: string;
  /** Default: the id of this machine. */
  readonly hostId?: string | undefined;
  readonly weight: number;
  /** 0 means the size of the disk. */
  readonly capacityBytes: number;
  /** Every stored byte is read and verified again within this time. */
  readonly scrubPeriodMs: number;
  readonly audit?: Partial<AuditOptions>;
  /** Encrypts the directory. */
  readonly keyFiles?: KeyFiles | undefined;
  /** Whether to refuse a directory without the data of a DataNode. */
  readonly existing?: boolean;
  /** Shows the cluster to browsers. */
  readonly page?: PageHandler | undefined;
  readonly runtime: Runtime;
}

export interface ServedDataNode {
  readonly id: string;
  /** The address on which it listens, also below. */
  readonly grpc: string;
  readonly http: string;
  readonly dataDir: string;
  /** Finishes the work under way and closes everything. */
  drain(): Promise<void>;
}

/**
 * Opens the data directory, listens, joins the cluster and serves. A member serves at once, even if no SuperNode answers. A new
 * node waits until it is admitted.
 * @throws QdfsError DATA_DIR_LOCKED, DATA_DIR_UNUSABLE, ADDRESS_IN_USE, WRONG_CLUSTER, NOT_ALLOWED, STORAGE_FULL
 */
export async function serveDataNode(options: DataNodeOptions): Promise<ServedDataNode> {
  const { runtime } = options;
  const undo: (() => unknown)[] = [];
  try {
    if (options.existing) requireIdentity(options.dataDir);
    const dataDir = openDataDir(options.dataDir, "datanode", runtime.random, options.keyFiles);
    undo.push(() => dataDir.close());
    const { key } = dataDir;
    const store = SqliteNodeStore.open(dataDir.file("node.db"), dataDir.identity.diskId, { key });
    undo.push(() => store.close());
    const runs = beginRun(store, runtime.random.hex(RUN_DIGITS));
    const files = DiskChunkFiles.open(dataDir.path, key);

    const token = tokenIn(options.supernodes);
    const given = token?.addresses ?? options.supernodes;
    const stored = store.facts.map;
    // When a secure cluster is made open, its DataNodes keep their keys until they get a token again.
    const isOpenNow = token === undefined && stored !== undefined && isOpen(stored);
    const keys = isOpenNow ? undefined : await keysOf(runtime, token, dataDir);
    const audit = openAuditLog(runtime, dataDir, keys?.server, options.audit);
    undo.push(() => audit?.close());
    const gate = keys && new Gatekeeper(keys, runtime.clock, audit);
    const credentials = keys && serverCredentials(keys, () => gate?.isMixed ?? false);
    const know = (map: ClusterMap): void => {
      gate?.know(map);
      credentials?.know(map);
    };
    // Somebody with the former key of the cluster may have forged the map before this DataNode got new ones.
    const isGenuine = stored !== undefined && isAccepted(stored, credentials);
    if (stored !== undefined && isGenuine) know(stored);

    const collector = new HeapCollector(runtime.clock, () => Bun.gc(true));
    const late = new LateNode(collector);
    const services: Required<Pick<HttpServerOptions, "sessions" | "control">> = {
      sessions: {
        handler: late,
        hello: () => late.served().greeting(),
        counter: late,
        disks: late,
        budget: new SessionBudget((sizeBytes) => collector.moved(sizeBytes)),
      },
      control: {
        getMap: async () => await late.served().getMap(),
        follow: async (request) => await late.served().follow(request),
        // Both are also asked for their progress, again and again.
        scrub: (request, caller) =>
          noting(caller, request.start ? { what: "scrub" } : undefined, async () => await late.served().scrub(request)),
        repair: (request, caller) =>
          noting(caller, request.since === 0 ? { what: "repair" } : undefined, async () => await late.served().repair(request)),
        audit: (request, caller) => pageOf(audit, request, caller),
      },
    };
    const { host, httpPort, page } = options;
    const metrics = () => late.served().metrics();
    const ownCluster = () => dataDir.identity.clusterId;
    const served = { ...services, bulk: late.bulk, metrics, clusterId: ownCluster, page, gate };
    const http = startHttpServer(runtime, { host, port: httpPort, ...served });
    undo.push(() => http.stop());
    const redirect = options.advertiseHttp ?? portOf(http.address);
    const grpc = new GrpcServer(runtime, { host, port: options.port, ...services, http: redirect, gate });
    const grpcAddress = await grpc.start();
    undo.push(() => grpc.stop());

    const known = knownSuperNodes(store);
    const asked = options.isGuess && known.length > 0 ? [] : given;
    const supernodes = new SuperNodes(new HttpControlDialer(runtime, credentials), asked, known);
    const { clusterId, node: number, diskId } = dataDir.identity;
    const { zone, weight, capacityBytes, hostId = ownHostId() } = options;
    const addresses = { grpc: options.advertise ?? grpcAddress, http: options.advertiseHttp ?? http.address };
    if (stored !== undefined && !isGenuine) await requireOlder(stored, runtime, supernodes, dataDir.path);
    const mapGeneration = generationOf(store.facts.map, store.facts.followed);
    const life = lifeOf(store.facts.map, store.facts.followed);
    const joined = {
      clusterId,
      number,
      diskId,
      ...addresses,
      zone,
      hostId,
      weight,
      capacityBytes,
      version: VERSION,
      format: FORMAT_LEVEL,
      mapGeneration,
      mapVersion: store.facts.map?.version ?? 0,
      replicas: firstSets(store.facts.map),
      life,
      runs,
      alone: dataDir.isAlone,
      writtenAtMs: newestFileMs(store),
    };
    const admission = await admit(runtime, supernodes, {
      request: joined,
      store,
      admitted: (reply) => dataDir.joinCluster(reply.map.clusterId, reply.number),
      onFatal: (error) => late.end(error),
    });
    const node = new DataNode({
      runtime,
      store,
      files,
      sessions: (counter, hello, disks) => new WebSocketSessionDialer(runtime, counter, hello, disks, credentials),
      bulk: new HttpBulkClient(runtime, credentials),
      supernodes,
      joined,
      self: dataDir.identity.node,
      diskId: dataDir.identity.diskId,
      map: admission,
      checkMap: credentials?.checkMap,
      countKey: keys && countKeyOf(keys.key),
      version: VERSION,
      capacityBytes: options.capacityBytes || diskSize(dataDir.path),
      scrubPeriodMs: options.scrubPeriodMs,
      audit,
      callers: gate?.callers,
      strangers: () => gate?.strangers ?? [],
      onFatal: (error) => endProcess(advised(error)),
      onMap: (map) => {
        know(map);
        http.recheck();
        grpc.recheck();
      },
    });
    if (isAccepted(admission, credentials)) know(admission);
    await node.open();
    await node.adopt(admission);
    await node.enter();
    dataDir.keepPlace();
    late.serve(node);
    node.start();
    return {
      id: nodeName(dataDir.identity.node),
      grpc: grpcAddress,
      http: http.address,
      dataDir: dataDir.path,
      drain: async () => {
        const drained = grpc.drain(DRAIN_MS);
        await http.drain();
        await node.stop();
        await drained;
        await audit?.close();
        dataDir.close();
      },
    };
  } catch (error) {
    for (const step of undo.reverse()) step();
    throw advised(error);
  }
}

/**
 * The keys of this DataNode; undefined: the cluster is open. With a token that it has not used yet, it asks for new ones. It gets
 * them if it has none, or if its old ones were revoked, or if the whole cluster has new ones.
 */
async function keysOf(runtime: Runtime, token: Token | undefined, dataDir: DataDir): Promise<ServerKeys | undefined> {
  const known = readServerKeys(dataDir);
  if (token === undefined || known?.tokens?.includes(idOf(token))) return known;
  try {
    return await newKeys(runtime, token, dataDir, known);
  } catch (error) {
    if (codeOf(error) === "WRONG_CLUSTER")
      throw new QdfsError("ACCESS_DENIED", `the token is for another cluster than the data in ${dataDir.path}`);
    if (known === undefined || codeOf(error) === undefined) throw error;
    runtime.log.info("this DataNode keeps its keys", { why: messageOf(error) });
    return known;
  }
}

/** Enrolls a DataNode of a secure cluster, and stores its keys. One that has keys does not wait for a SuperNode. */
async function newKeys(runtime: Runtime, token: Token, dataDir: DataDir, known: ServerKeys | undefined): Promise<ServerKeys> {
  const ca = await askCertificate(runtime, token);
  const control = new HttpControlDialer(runtime, credentialsOf(ca, keyFromSeed(token.seed)));
  const supernodes = new SuperNodes(control, token.addresses, []);
  try {
    const enrolled = await enroll(runtime, supernodes, dataDir.identity, known === undefined);
    const keys = { ...enrolled, ca, tokens: [...(known?.tokens ?? []), idOf(token)] };
    writeServerKeys(dataDir, keys);
    return keys;
  } finally {
    supernodes.close();
  }
}

/** Whether the SuperNode has signed this map, if the cluster is secure. */
function isAccepted(map: ClusterMap, credentials: Credentials | undefined): boolean {
  try {
    credentials?.checkMap(map);
    return true;
  } catch (error) {
    if (codeOf(error) !== "BAD_REQUEST") throw error;
    return false;
  }
}

/**
 * Somebody with old keys of the cluster may have forged the stored map, before this DataNode got new ones. Then it would ignore
 * all genuine maps.
 * @throws QdfsError DISK_REFUSED
 */
async function requireOlder(stored: ClusterMap, runtime: Runtime, supernodes: SuperNodes, path: string): Promise<void> {
  const { map } = await patiently(runtime, supernodes, (supernode) => supernode.getMap());
  const end = { run: lifeOf(stored, undefined), commits: stored.version };
  const isOlder = isNewerMap(map, stored) && (map.generation > stored.generation || flawOf(end, map.lives ?? []) === undefined);
  if (isOlder) return;
  throw new QdfsError(
    "DISK_REFUSED",
    `somebody who had old keys of this cluster has forged the cluster map in ${path}. Start with an empty directory, as a new DataNode`,
  );
}

function idOf({ seed }: Token): string {
  return keyIdOf(publicPartOf(keyFromSeed(seed)));
}

/** When the newest file was written. Repairs also log older ones, so this looks at the last NEWEST_AMONG changes. */
function newestFileMs(store: NodeStore): number {
  const last = store.changesAfter(Math.max(0, store.sequence - NEWEST_AMONG), NEWEST_AMONG);
  return Math.max(0, ...last.map(({ erased, head }) => (erased ? 0 : headCodec.decode(head).current.writtenAtMs)));
}

function diskSize(path: string): number {
  const { blocks, bsize } = statfsSync(path);
  return blocks * bsize;
}

/**
 * Stands in for the node until it exists. The servers must listen first, because their addresses are part of the request to join.
 * Until then, calls are refused.
 */
class LateNode implements SessionHandler, LamportCounter, DiskWitness {
  #node: DataNode | undefined;
  readonly #collector: HeapCollector;

  constructor(collector: HeapCollector) {
    this.#collector = collector;
  }

  serve(node: DataNode): void {
    this.#node = node;
  }

  served(): DataNode {
    if (this.#node === undefined)
      throw new QdfsError("CLUSTER_WAITING", "this DataNode is waiting to be admitted to its cluster");
    return this.#node;
  }

  current(): number {
    return this.#node?.counter.current() ?? 0;
  }

  observe(counter: number): void {
    this.#node?.counter.observe(counter);
  }

  hello(...[hello]: Parameters<SessionHandler["hello"]>): void {
    this.served().hello(hello);
  }

  end(error: unknown): void {
    if (this.#node === undefined) endProcess(error);
    else this.#node.end(error);
  }

  commits(): number {
    return this.#node?.disks.commits() ?? 0;
  }

  signedCommits(): string | undefined {
    return this.#node?.disks.signedCommits();
  }

  met(...[hello]: Parameters<DiskWitness["met"]>): QdfsError | undefined {
    return this.served().disks.met(hello);
  }

  heard(...heard: Parameters<DiskWitness["heard"]>): void {
    this.served().disks.heard(...heard);
  }

  refused(...refused: Parameters<DiskWitness["refused"]>): void {
    this.served().disks.refused(...refused);
  }

  request(...asked: Parameters<SessionHandler["request"]>): void {
    this.served().request(...asked);
  }

  chosen(...[hint]: Parameters<SessionHandler["chosen"]>): void {
    this.served().chosen(hint);
  }

  async *#counted(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const piece of body) {
      yield piece;
      this.#collector.moved(piece.length);
    }
  }

  readonly bulk: BulkHandler = {
    putChunk: async (chunk, owner, body, checksum) =>
      await this.served().chunks.putChunk(chunk, owner, this.#counted(body), checksum),
    openChunk: async (chunk) => {
      const opened = await this.served().chunks.openChunk(chunk);
      if (opened && !(opened.blob instanceof Blob)) this.#collector.moved(opened.sizeBytes); // it will be decrypted in memory
      return opened;
    },
    reportChunk: async (chunk) => await this.served().chunks.reportChunk(chunk),
  };
}
