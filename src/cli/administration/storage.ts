/** Shared by the commands that set how large files are stored. */
import type { Client } from "../../client/client.ts";
import { formatStoragePlan, formatStorageStatus } from "../../core/views/storage.ts";
import type { SetStorageReply, SetStorageRequest } from "../../core/wire/generated/messages.ts";
import { declineDirectShards } from "../../frontends/buckets/direct-shards-offer.ts";
import type { Progress } from "./wait.ts";

/** Prints the erasure code's space savings and fault tolerance, and then sets it. @throws QdfsError like Client.setStorage */
export async function setStorage(
  client: Client,
  request: SetStorageRequest,
  say: (text: string) => void,
): Promise<SetStorageReply> {
  const plan = await client.setStorage({ ...request, dryRun: true });
  const accepted = plan.risk !== "" && request.acceptRisk ? [`accepted: ${plan.risk}`] : [];
  say([...formatStoragePlan(plan, client.map.policy.n), ...accepted].join("\n"));
  const reply = await client.setStorage(request);
  if (request.directShards === false)
    await declineDirectShards(client, (await import("../../adapters/runtime/runtime.ts")).realRuntime("quiet"));
  return reply;
}

export const STORAGE_PROGRESS: Progress = { lines: ({ storage }) => formatStorageStatus(storage), shownBy: "qdfs storage" };
