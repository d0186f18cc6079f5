import type { ClusterMap } from "../../core/wire/messages.ts";

/** Keeps the newest map of each cluster that this client has used, in case no server address answers later. */
export interface MapCache {
  /** The latest map that was kept for a cluster that has one of these addresses, or was reached through one. Never throws. */
  find(addresses: readonly string[]): Promise<ClusterMap | undefined>;
  /** Keeps the map, unless a newer one of the same cluster is kept already. Best effort: never throws. */
  keep(map: ClusterMap, reachedThrough: readonly string[]): Promise<void>;
}

/** A MapCache that stores nothing. */
export const noMapCache: MapCache = {
  find: async () => undefined,
  keep: async () => {},
};
