import { type ClusterMap, SecurityMode } from "../../core/wire/generated/messages.ts";

/** Keeps the newest map of each cluster that this client has used, in case no server address answers later. */
export interface MapCache {
  /** The map of the cluster that was last verified at one of these addresses. Never throws. */
  find(addresses: readonly string[]): Promise<ClusterMap | undefined>;
  /**
   * Keeps the map, unless a newer one of the same cluster is kept already. The addresses in `verifiedAt` have just led to this
   * cluster, and no longer stand for any other. Best effort: never throws.
   */
  keep(map: ClusterMap, verifiedAt: readonly string[]): Promise<void>;
}

export function serversOf({ supernodes, nodes }: ClusterMap): readonly string[] {
  return [...supernodes, ...nodes.map(({ grpc }) => grpc)];
}

/** Such a cluster cannot be reached by mistake, because the token says which cluster is meant. */
export function needsToken({ security }: ClusterMap): boolean {
  return security?.mode === SecurityMode.SECURE;
}

/** A MapCache that stores nothing. */
export const noMapCache: MapCache = {
  find: async () => undefined,
  keep: async () => {},
};
