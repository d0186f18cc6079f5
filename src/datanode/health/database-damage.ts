/** What a DataNode does about known damage of its database: it raises an alarm, and deletes nothing on its word (P66). */

import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { ONLY_SALVAGE_HELPS, SALVAGE_STEP } from "../../core/cluster/map/salvage.ts";
import { hasOnlyCopies } from "../../core/cluster/map/standing.ts";
import { DAMAGED_PARTS, type Damage, type DamagedPart, type NodeStore } from "../../core/datanode-ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import type { Alarms } from "./alarms.ts";

export function isDamaged(store: NodeStore, wanted: DamagedPart): boolean {
  return store.damage().some(({ part }) => part === wanted);
}

/** @throws QdfsError CORRUPT if this part of the database, or by default any part, is known to be damaged */
export function requireUndamaged(store: NodeStore, wanted?: DamagedPart): void {
  const damage = store.damage().find(({ part }) => wanted === undefined || part === wanted);
  if (damage !== undefined) throw new QdfsError("CORRUPT", `the database is damaged (${damage.why}); run \`qdfs doctor\``);
}

/** Gives the alarm one item for each damaged part, and removes the items of repaired parts. */
export function updateDamageAlarm(store: NodeStore, alarms: Alarms, map: ClusterMap, self: NodeNumber): void {
  const known = store.damage();
  for (const part of DAMAGED_PARTS) {
    const damage = known.find((one) => one.part === part);
    if (damage === undefined) alarms.clear("damaged-database", part);
    else alarms.raise("damaged-database", part, `the database is damaged: ${damage.why}. ${wayOut(part, known, map, self)}`);
  }
}

/** A record that cannot be read at all has an unknown vote, so neither a restore nor `--give-up` can replace it. */
function wayOut(part: DamagedPart, known: readonly Damage[], map: ClusterMap, self: NodeNumber): string {
  if (!hasOnlyCopies(map, self))
    return `Other DataNodes have its data. If this alarm stays after \`qdfs scrub\`, \`qdfs doctor\` says how to replace ${nodeName(self)}`;
  if (known.some(({ hidesFiles }) => hidesFiles)) return ONLY_SALVAGE_HELPS;
  if (part === "records") return "`qdfs doctor` names the files, and the command that restores them";
  return `If this alarm stays after \`qdfs scrub\`, ${SALVAGE_STEP}`;
}
