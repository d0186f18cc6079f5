/**
 * Builds the parts of a DataNode, each from those before it. Four connections go in the other direction, and
 * test/layering.test.ts allows no others:
 * * The map is written through the replica and the sweep, while the replica asks the map for its configurations.
 * * Requests of this node to its own replica go through the dispatcher.
 * * Heartbeats report the metrics.
 * * If others refuse this disk, `entering` ends the process.
 */
import type { AuditLog } from "../access/audit-log.ts";
import type { RecentCallers } from "../access/last-seen.ts";
import type { CountKey } from "../access/signed-count.ts";
import { type NodeNumber, nodeName } from "../base/ids.ts";
import type { ChunkFiles, NodeStore } from "../datanode-ports.ts";
import { QUIET_OPERATIONS_PER_SEC } from "../limits.ts";
import type { BulkClient, DiskWitness, LamportCounter, Runtime, SessionDialer } from "../ports.ts";
import { BallotCounter } from "../register/counter.ts";
import { LeapBudget } from "../register/leap-budget.ts";
import type { JoinRequest } from "../wire/membership-messages.ts";
import type { ClusterMap, Hello } from "../wire/messages.ts";
import { ChunkStore } from "./chunks/chunk-store.ts";
import { Coordinator } from "./coordinator/coordinator.ts";
import { Dispatcher } from "./dispatcher.ts";
import { Entering } from "./entering.ts";
import { GarbageCollector } from "./garbage/garbage-collector.ts";
import { Alarms } from "./health/alarms.ts";
import { CopyFaults } from "./health/copy-faults.ts";
import { LoadMeter } from "./health/load-meter.ts";
import { Housekeeping } from "./housekeeping.ts";
import { Maintenance } from "./maintenance.ts";
import { AdoptedMap, type MapDisk } from "./membership/adopted-map.ts";
import { Heartbeats } from "./membership/heartbeats.ts";
import { MapRefresh } from "./membership/map-refresh.ts";
import { type OwnReplica, Peers } from "./membership/peers.ts";
import type { SuperNodes } from "./membership/supernodes.ts";
import { Backfill } from "./migration/backfill.ts";
import { InventoryService } from "./migration/inventory-service.ts";
import { PartitionMigration } from "./migration/partition-migration.ts";
import { UnownedDataSweep } from "./migration/unowned-data-sweep.ts";
import { NodeMetrics } from "./node-metrics.ts";
import { Repairs } from "./repair/repairs.ts";
import { ChangeLog } from "./replica/change-log.ts";
import { Replica } from "./replica/replica.ts";
import { Witness } from "./replica/witness.ts";

export interface DataNodeParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly files: ChunkFiles;
  readonly sessions: (counter: LamportCounter, hello: () => Hello, disks: DiskWitness) => SessionDialer;
  readonly bulk: BulkClient;
  readonly supernodes: SuperNodes;
  /** Its request to join. */
  readonly joined: JoinRequest;
  readonly self: NodeNumber;
  readonly diskId: string;
  /** The map that a new node was admitted with. A member begins with the map on its disk, and `adopt` takes newer ones. */
  readonly map: ClusterMap;
  /** Checks the maps of other DataNodes (Credentials). Undefined: the cluster is open. */
  readonly checkMap?: MapDisk["checkMap"];
  /** Signs the commit count of the disk. Undefined: the cluster is open. */
  readonly countKey?: CountKey | undefined;
  readonly version: string;
  readonly capacityBytes: number;
  /** Every stored byte is read again within this time. */
  readonly scrubPeriodMs: number;
  /** Only in a secure cluster. */
  readonly audit?: AuditLog | undefined;
  readonly callers?: RecentCallers | undefined;
  /** The addresses of clients that came without a proof (access/strangers.ts). */
  readonly strangers?: (() => readonly string[]) | undefined;
  /** Whether to compare replicas with each other. Default true. */
  readonly compares?: boolean;
  /** Called when an invariant is broken or the disk is unusable. The process must end. */
  readonly onFatal: (error: unknown) => void;
  /** Called with every map that it adopts. */
  readonly onMap?: (map: ClusterMap) => void;
}

export type Assembled = ReturnType<typeof assemble>;

export function assemble(parts: DataNodeParts) {
  const { runtime, store, self, diskId, supernodes, joined, version, files, audit, onFatal } = parts;
  const { writtenAtMs } = store.facts;
  const awayMs = writtenAtMs === 0 ? 0 : Math.max(0, runtime.clock.wallMs() - writtenAtMs);
  const counter = new BallotCounter(store.facts.ceiling, new LeapBudget(runtime.clock, awayMs));
  const end = (error: unknown): void => entering.end(error);

  const mapDisk: MapDisk = {
    diskId,
    runs: store.facts.runs,
    checkMap: parts.checkMap,
    adopt: (map, ...how) => {
      if ((map.restored ?? 0) > (maps.map.restored ?? 0)) witness.forget(); // this becomes durable with the map
      return unownedData.adopt(map, ...how);
    },
    follow: (claim) => replica.write({ followed: claim }),
  };
  // The map on disk is in force. The one from the admission is adopted like any other (P5).
  const maps = new AdoptedMap(self, store.facts.map ?? parts.map, mapDisk, store.facts.followed);
  const witness = new Witness(runtime, store, self, { map: () => maps.map, key: parts.countKey, onRefused: end });
  const replica = new Replica(runtime, store, counter, onFatal, maps);
  replica.alongside = () => witness.toKeep();

  const heartbeats = new Heartbeats(
    runtime,
    supernodes,
    maps,
    joined,
    (wasHeard) => metrics.report(housekeeping.freeBytes, wasHeard),
    end,
  );
  const greeting = (): Hello => {
    return { clusterId: maps.map.clusterId, node: self, version, runs: store.facts.runs, diskId };
  };
  const dialer = parts.sessions(counter, greeting, witness);
  const ownReplica: OwnReplica = {
    submit: (body, reply) => dispatcher.own(body, reply),
    chosen: (hint) => replica.chosen(hint),
  };
  const peers = new Peers(maps, ownReplica, dialer, runtime, heartbeats);
  const mapRefresh = new MapRefresh(runtime, maps, peers, () => heartbeats.send(false));
  const coordinator = new Coordinator(runtime, maps, counter, replica, peers);

  const alarms = new Alarms(runtime.log);
  const copyFaults = new CopyFaults(alarms);
  const load = new LoadMeter(runtime.clock);
  const common = { runtime, store, replica, maps, peers, coordinator, alarms, copyFaults, onFatal };
  const chunks = new ChunkStore({ ...common, files, diskId });
  const isBusy = (): boolean => load.perSec() > QUIET_OPERATIONS_PER_SEC;
  const withChunks = { ...common, chunks };
  const repairs = new Repairs({ ...withChunks, bulk: parts.bulk, periodMs: parts.scrubPeriodMs, isBusy });
  const withRepairs = { ...withChunks, repairs };
  const garbage = new GarbageCollector(withChunks);
  const unownedData = new UnownedDataSweep(withChunks);
  const migration = new PartitionMigration(withChunks);
  const maintenance = new Maintenance(withRepairs);

  const dispatcher = new Dispatcher({
    ...withRepairs,
    counter,
    changes: new ChangeLog(runtime, store, replica, diskId, maps),
    heardOf: (node) => witness.about(node),
    backfill: new Backfill({ ...withChunks, reconciler: repairs.reconciler, chunkRepair: repairs.chunks }),
    inventory: new InventoryService(store, maps, replica, onFatal),
    migration,
    mapRefresh,
    load,
  });
  const housekeeping = new Housekeeping({ ...withRepairs, files, load, audit });
  const metrics = new NodeMetrics({
    ...withRepairs,
    self,
    capacityBytes: parts.capacityBytes,
    version,
    garbage,
    load,
    dispatcher,
    audit,
    callers: parts.callers,
    strangers: parts.strangers,
  });
  const entering = new Entering({ ...common, heartbeats, supernodes, joined, self, witness, catchUp: repairs.catchUp });

  maps.onBehind(() => mapRefresh.seek());
  maps.onDisplaced(end);
  maps.onForged((from) => {
    const name = nodeName(from);
    alarms.raise("forged", name, `${name} has sent a forged cluster map. Somebody has probably broken into it`);
  });
  return {
    ...{ counter, maps, witness, replica, heartbeats, greeting, dialer, coordinator, chunks, repairs, garbage, unownedData },
    ...{ migration, maintenance, dispatcher, housekeeping, metrics, entering },
  };
}
