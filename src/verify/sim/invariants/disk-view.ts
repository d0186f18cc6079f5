/** What the invariants see of a simulated cluster. */
import type { ClusterMap, Configuration } from "../../../core/wire/generated/messages.ts";
import type { Disk } from "../disk.ts";

/** The current disks of the nodes. */
export interface DiskView {
  readonly map: ClusterMap;
  /** The disk of a member of the map, or undefined if it was wiped. */
  diskOfNode(node: number): Disk | undefined;
  /** A configuration of any map that ever existed. */
  configuration(partition: number, number: number): Configuration | undefined;
  /** The last three configurations of each generation. */
  latestOf(partition: number): readonly Configuration[];
}
