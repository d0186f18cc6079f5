/** Builds the components with which a SuperNode serves listings and `watch`. They are the same on the leader and on a standby. */
import type { NodeNumber } from "../../core/base/ids.ts";
import type { ControlDialer, Runtime } from "../../core/ports.ts";
import type { CatalogueStore } from "../../core/supernode-ports.ts";
import type { ClusterMap, HeartbeatRequest } from "../../core/wire/generated/messages.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { Nodes } from "../membership/nodes.ts";
import type { GenerationGuard } from "../recovery/generation-guard.ts";
import { Bookmarks } from "./bookmarks.ts";
import { Catalogue } from "./catalogue.ts";
import { CatalogueSettler } from "./catalogue-settler.ts";
import { Freshness } from "./freshness.ts";
import { Housekeeping } from "./housekeeping.ts";
import { Listing } from "./listing.ts";
import { ListingWait } from "./listing-wait.ts";
import { LogFollowers } from "./log-followers.ts";
import { WatchService } from "./watching.ts";

export interface CatalogueParts {
  readonly runtime: Runtime;
  readonly workers: Workers;
  readonly store: CatalogueStore;
  readonly nodes: Nodes;
  /** Reaches the other SuperNodes, whose addresses `others` gives. */
  readonly control: ControlDialer;
  readonly others: () => readonly string[];
  /** Adopts a newer map that a DataNode has sent, unless the map comes from a rival SuperNode. */
  readonly learn: (map: ClusterMap) => void;
  readonly generationGuard: GenerationGuard;
  /** Returns a DataNode's last heartbeat. Only the leader receives heartbeats. */
  readonly heartbeat: (node: NodeNumber) => HeartbeatRequest | undefined;
  readonly onMaintenance: () => void;
}

export function assembleCatalogue(parts: CatalogueParts) {
  const { runtime, workers, store, nodes, control, others, generationGuard, heartbeat, onMaintenance } = parts;
  const map = (): ClusterMap => nodes.map();
  const catalogue = new Catalogue(runtime, store, map);
  const freshness = new Freshness(runtime.clock, catalogue, map);
  const settler = new CatalogueSettler(runtime, catalogue, nodes);
  const listingWait = new ListingWait(runtime, catalogue, nodes, parts.learn);
  const garbage = () => map().nodes.flatMap(({ number }) => heartbeat(number)?.garbage ?? []);
  const listing = new Listing(store, catalogue, listingWait, map, freshness, garbage);
  const bookmarks = new Bookmarks({ runtime, control, others, freshness, listingWait });
  const watching = new WatchService({ runtime, catalogue, store, freshness, bookmarks });
  const isHeard = (node: NodeNumber): boolean => heartbeat(node) !== undefined;
  const isWatched = (): boolean => watching.isWatched;
  const followers = new LogFollowers({ runtime, nodes, catalogue, listingWait, generationGuard, isHeard, isWatched });
  const housekeeping = new Housekeeping({
    runtime,
    workers,
    store,
    catalogue,
    settler,
    listingWait,
    followers,
    isWatched,
    onMaintenance,
  });

  /** Called with every new map. */
  const followMap = (): void => {
    catalogue.followMap();
    followers.followMembers();
    bookmarks.followMembers();
  };
  const start = (): void => {
    followMap();
    housekeeping.start();
  };
  const stop = (): void => {
    watching.stop();
    bookmarks.stop();
    followers.stop();
    housekeeping.stop();
  };
  return { catalogue, listingWait, listing, watching, followers, followMap, start, stop };
}
