/** Raises the store to the highest level that this program knows (P45). */
import { STORE_LEVEL, serversBlockingUpgrade, upgradeRefusal } from "../../core/cluster/levels/store-level.ts";
import type { StatusReply, UpgradeStoreReply } from "../../core/wire/generated/messages.ts";
import type { LevelPorts } from "../files/format.ts";

/** See Client.upgradeStore. */
export async function upgradeStore(
  { holder, superNodes }: LevelPorts,
  status: StatusReply,
  dryRun: boolean,
): Promise<UpgradeStoreReply> {
  await holder.refreshAnew();
  // The SuperNode checks this again, but an older one does not know the call.
  const older = serversBlockingUpgrade(holder.map, status);
  if (older.length > 0) throw upgradeRefusal(STORE_LEVEL, older);
  const reply = await superNodes.call((server) => server.upgradeStore({ level: STORE_LEVEL, dryRun }));
  await holder.refreshAnew();
  return reply;
}
