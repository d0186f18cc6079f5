/**
 * Builds the parts of a SuperNode, each from those before it. Three connections go in the other direction:
 * * When a listing begins to wait, the housekeeping hurries (`ListingWait.onWait`).
 * * When a new map is in force, supernode.ts tells the parts (`MapInForce.onChange`).
 * * If the disk fails or another SuperNode has replaced this one, `onFatal` stops all parts.
 */
import type { NodeNumber } from "../base/ids.ts";
import type { Retention } from "../cluster/retention.ts";
import { upIn } from "../cluster/up-nodes.ts";
import type { ControlDialer, LamportCounter, Runtime, SessionDialer } from "../ports.ts";
import type { BackupSource, CatalogueStore, EventStore, MapStore } from "../supernode-ports.ts";
import type { ClusterMap } from "../wire/messages.ts";
import { Catalogue } from "./catalogue/catalogue.ts";
import { CatalogueSettler } from "./catalogue/catalogue-settler.ts";
import { ageMs } from "./catalogue/freshness.ts";
import { Listing } from "./catalogue/listing.ts";
import { ListingWait } from "./catalogue/listing-wait.ts";
import { LogFollowers } from "./catalogue/log-followers.ts";
import { Watching } from "./catalogue/watching.ts";
import { Housekeeping } from "./housekeeping.ts";
import { Accounts, type ClusterKeyHolder } from "./membership/accounts.ts";
import { Admission } from "./membership/admission.ts";
import { JoinChecks } from "./membership/join-checks.ts";
import { MapInForce, type MapInForceParts } from "./membership/map-in-force.ts";
import { Membership } from "./membership/membership.ts";
import { DialedNodes } from "./membership/nodes.ts";
import { EventLog } from "./monitoring/event-log.ts";
import { Monitoring } from "./monitoring/monitoring.ts";
import { ChangeAges } from "./rebalancing/change-ages.ts";
import { Leaving } from "./rebalancing/leaving.ts";
import { LiveQuorum } from "./rebalancing/live-quorum.ts";
import { type AdaptivePace, QuorumController } from "./rebalancing/quorum-controller.ts";
import { Rebalancer, type RebalancerParts } from "./rebalancing/rebalancer.ts";
import { GenerationGuard } from "./recovery/generation-guard.ts";
import { SnapshotAge } from "./snapshot-age.ts";

export interface SuperNodeParts {
  readonly runtime: Runtime;
  readonly maps: MapStore;
  readonly catalogue: CatalogueStore;
  readonly events: EventStore;
  /** Sessions to the DataNodes. */
  readonly dialer: SessionDialer;
  /** Asks the DataNodes for their maps. */
  readonly control: ControlDialer;
  /** Learns counters from the DataNodes' batches, and never issues any. */
  readonly counter: LamportCounter;
  /** The result of firstMap. */
  readonly map: ClusterMap;
  /** The retention that the operator wants. Missing fields keep their value. */
  readonly retention?: Retention | undefined;
  /** Number of DataNodes that must join before partitions are assigned. The default and the minimum are the policy's n. */
  readonly expect?: number | undefined;
  /** Default: the rebalancer's own values. */
  readonly rebalance?: Pick<RebalancerParts, "calmMs" | "changingMax">;
  /**
   * Called when the process must end: another SuperNode has replaced it, its state is an older copy, or its disk fails.
   * From then on it answers no calls (requireNotReplaced).
   */
  readonly onFatal: (error: unknown) => void;
  /** Set only in a secure cluster. The same goes for `sign`. */
  readonly clusterKey?: ClusterKeyHolder | undefined;
  readonly sign?: MapInForceParts["sign"];
  /** Other machines can reach this cluster. */
  readonly isExposed?: boolean | undefined;
  /** The addresses of clients that came without a proof (access/anonymous-callers.ts). */
  readonly anonymousCallers?: (() => readonly string[]) | undefined;
  /** The SuperNode's own alarms, as text. */
  readonly alarms?: (() => readonly string[]) | undefined;
  /** Called with every new map. */
  readonly onMap?: ((map: ClusterMap) => void) | undefined;
  /** Undefined: there is no file to back up. */
  readonly backups?: BackupSource | undefined;
  /** How long a DataNode may be down before its copies are re-created elsewhere; undefined: REPLACE_AFTER_MS, null: never. */
  readonly replaceAfterMs?: number | null | undefined;
  readonly adaptive?: AdaptivePace | undefined;
}

export type Assembled = ReturnType<typeof assemble>;

export function assemble(parts: SuperNodeParts) {
  const { runtime, catalogue: store, dialer, onFatal } = parts;
  const startedMs = runtime.clock.monotonicMs();
  const { sign, expect = 0 } = parts;
  const maps = new MapInForce({ runtime, store: parts.maps, map: parts.map, sign, expect, onFatal });
  const map = (): ClusterMap => maps.map;
  const nodes = new DialedNodes(map, dialer, runtime);
  const generationGuard = new GenerationGuard(runtime, parts.control, map, onFatal);

  const events = new EventLog(runtime, parts.events);
  const membership = new Membership(runtime, maps, events);
  const heartbeat = (node: NodeNumber) => membership.liveness(node)?.heartbeat;
  const isHeard = (node: NodeNumber): boolean => heartbeat(node) !== undefined;
  const hasLeft = (node: NodeNumber): boolean => heartbeat(node)?.leaving === true;
  const monitoring = new Monitoring(runtime, parts.events, events, parts.map, hasLeft);
  const admission = new Admission(maps, membership, new JoinChecks(membership, dialer, store));
  const tellAll = (): Promise<void> => nodes.tell([...upIn(maps.map)]);
  const accounts = new Accounts(maps, runtime.clock, parts.clusterKey, tellAll);

  const catalogue = new Catalogue(runtime, store, map);
  const watching = new Watching(runtime, catalogue, store);
  const settler = new CatalogueSettler(runtime, catalogue, nodes);
  const listingWait = new ListingWait(runtime, catalogue, nodes);
  const listing = new Listing(
    store,
    listingWait,
    map,
    () => ageMs(runtime.clock, catalogue, maps.map, startedMs),
    () => maps.map.nodes.flatMap(({ number }) => heartbeat(number)?.garbage ?? []),
  );
  const followers = new LogFollowers({ runtime, nodes, catalogue, listingWait, generationGuard, isHeard });

  const rebalancer = new Rebalancer({ runtime, nodes, maps, ...parts.rebalance, isHeard });
  const changes = new ChangeAges();
  const planned = { runtime, maps, totals: () => store.totals(), rates: () => rebalancer.rates() };
  const leaving = new Leaving({ ...planned, members: membership, replaceAfterMs: parts.replaceAfterMs });
  const liveQuorum = new LiveQuorum({ ...planned, progress: () => rebalancer.progress() });
  const quorumController = new QuorumController(runtime, { map, heartbeat }, liveQuorum, parts.adaptive);
  const listed = { store, catalogue, settler, listingWait, followers };
  const housekeeping = new Housekeeping({ runtime, maps, ...listed, rebalancer, changes });
  const snapshot = new SnapshotAge(runtime.log);
  return {
    ...{ maps, generationGuard, membership, monitoring, admission, accounts, catalogue, watching, listingWait, listing },
    ...{ followers, rebalancer, changes, leaving, liveQuorum, quorumController, housekeeping, snapshot, tellAll },
  };
}
