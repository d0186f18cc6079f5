import { inlineBytesPerReplica } from "../../../core/cluster/capacity/thin-rows.ts";
import { historyBytes } from "../../../core/register/history-room.ts";
import type { ClusterMap, Version } from "../../../core/wire/generated/messages.ts";

/** About how much of one replica's database an inline version takes, with its entry in the head. */
export function rowBytes(map: ClusterMap, version: Version): number {
  return inlineBytesPerReplica(map, version.sizeBytes) + historyBytes(version);
}
