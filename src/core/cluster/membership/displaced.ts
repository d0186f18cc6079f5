/** A DataNode that is down loses its address when another one joins from there. */
import { type ClusterMap, type Node, Standing } from "../../wire/generated/messages.ts";
import { NO_ADDRESS } from "../map/map.ts";
import { standingOf } from "../map/standing.ts";

/** The DataNodes that have lost their addresses between two maps and may still return, as they were in the first map. */
export function displacedNodes(before: ClusterMap, after: ClusterMap): readonly Node[] {
  const without = after.nodes.filter((node) => node.grpc === NO_ADDRESS && standingOf(node) !== Standing.DEAD);
  return before.nodes.filter(({ number, grpc }) => grpc !== NO_ADDRESS && without.some((node) => node.number === number));
}
