/** Whether a change of replicas has to read the copies that stay before it gives up others (P65). Pure. */
import { type ClusterMap, type Configuration, Standing } from "../../wire/generated/messages.ts";
import { nodeOf } from "./map.ts";
import { isRebuild } from "./rebuild.ts";
import { standingOf } from "./standing.ts";

/**
 * True if the change lowers the number of copies, or drains a DataNode. A rebuild must not wait for that. Like any other move, it
 * gives up no more copies than it makes from verified bytes.
 */
export function mustVerify(map: ClusterMap, configuration: Configuration): boolean {
  const [from, to] = configuration.sets;
  if (from === undefined || to === undefined) return false;
  if (to.nodes.length < from.nodes.length) return true;
  const drains = from.nodes.some((node) => !to.nodes.includes(node) && standingOf(nodeOf(map, node)) === Standing.DRAINING);
  return drains && !isRebuild(map, configuration);
}
