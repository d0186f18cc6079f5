/** Tells every DataNode that an automatic restore was intended (P39). */
import { isGone } from "../../core/cluster/map/standing.ts";
import type { Node } from "../../core/wire/generated/messages.ts";
import type { ReadPorts } from "../files/read.ts";

/** Returns false if no DataNode waited for it. @throws QdfsError CLUSTER_UNREACHABLE, ACCESS_DENIED */
export async function confirmRestore({ holder }: ReadPorts): Promise<boolean> {
  const confirmAt = async ({ grpc }: Node): Promise<boolean> => (await holder.server(grpc).confirmRestore({})).changed;
  return (await Promise.all(holder.map.nodes.filter((node) => !isGone(node)).map(confirmAt))).includes(true);
}
