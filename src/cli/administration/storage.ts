/** Shared by the commands that set how large files are stored. */
import type { Client } from "../../client/client.ts";
import type { ProtectionWish } from "../../core/cluster/capacity/protection.ts";
import { isSameCode } from "../../core/cluster/capacity/storage.ts";
import { type BestProtection, bestProtection } from "../../core/views/best-protection.ts";
import { formatStoragePlan, formatStorageStatus } from "../../core/views/storage.ts";
import type { SetStorageReply, SetStorageRequest } from "../../core/wire/generated/messages.ts";
import { declineDirectShards, shouldOfferDirectShards } from "../../frontends/buckets/direct-shards-offer.ts";
import { newestMap } from "./newest-map.ts";
import type { Progress } from "./wait.ts";

/** What a new store on the cluster's disks gets. @throws QdfsError like bestProtection and Client.status */
export async function chooseProtection(client: Client, wish: ProtectionWish): Promise<BestProtection> {
  const status = await client.status({ eventual: true });
  return bestProtection(await newestMap(client, status), status, wish);
}

/** A new code has direct shards, unless the owner has turned them off, in this request or for the code in force. */
export async function withDirectShards(client: Client, request: SetStorageRequest): Promise<SetStorageRequest> {
  if (request.k === 0 || request.directShards !== undefined) return request;
  const map = await client.refreshMap();
  const turnsOn = !map.storage || (!isSameCode(request, map.storage) && (await shouldOfferDirectShards(client, map)));
  return turnsOn ? { ...request, directShards: true } : request;
}

/** Prints the erasure code's space savings and fault tolerance, and then sets it. @throws QdfsError like Client.setStorage */
export async function setStorage(
  client: Client,
  wanted: SetStorageRequest,
  say: (text: string) => void,
): Promise<SetStorageReply> {
  const request = await withDirectShards(client, wanted);
  const plan = await client.setStorage({ ...request, dryRun: true });
  const accepted = plan.risk !== "" && request.acceptRisk ? [`accepted: ${plan.risk}`] : [];
  say([...formatStoragePlan(plan, client.map.policy.n), ...accepted].join("\n"));
  const reply = await client.setStorage(request);
  if (request.directShards === false)
    await declineDirectShards(client, (await import("../../adapters/runtime/runtime.ts")).realRuntime("quiet"));
  return reply;
}

export const STORAGE_PROGRESS: Progress = { lines: formatStorageStatus, shownBy: "qdfs storage" };
