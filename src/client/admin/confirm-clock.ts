/** Tells every DataNode that its clock is right, although it has jumped (P59). */
import { QdfsError } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { Node } from "../../core/wire/generated/messages.ts";
import type { ReadPorts } from "../files/read.ts";

export interface ClockConfirmation {
  readonly node: string;
  /** `absent`: the DataNode does not answer. When it starts, it takes the time from the others. */
  readonly outcome: "confirmed" | "unchanged" | "absent";
}

/** @throws QdfsError WRONG_STATE if a DataNode refuses; CLUSTER_UNREACHABLE if none answers; ACCESS_DENIED */
export async function confirmClock({ holder }: ReadPorts, timeMs: number): Promise<readonly ClockConfirmation[]> {
  const confirmAt = async ({ number, grpc }: Node): Promise<ClockConfirmation> => {
    const node = nodeName(number);
    try {
      const { changed } = await holder.server(grpc).confirmClock({ timeMs });
      return { node, outcome: changed ? "confirmed" : "unchanged" };
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      if (error.code === "CLUSTER_UNREACHABLE" || error.code === "CLUSTER_WAITING") return { node, outcome: "absent" };
      throw error.code === "WRONG_STATE" ? new QdfsError("WRONG_STATE", `${node}: ${error.message}`) : error;
    }
  };
  const results = await Promise.all(holder.map.nodes.filter((node) => !isGone(node)).map(confirmAt));
  if (results.every(({ outcome }) => outcome === "absent")) throw new QdfsError("CLUSTER_UNREACHABLE", "no DataNode answers");
  return results;
}
