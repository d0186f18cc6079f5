/**
 * Decides whether a store with an erasure code is offered direct shards. The map cannot tell whether the owner has turned them
 * off: an earlier move from MinIO may have done that, and `--no-direct-shards` leaves no trace in a store that never had them.
 */
import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { Runtime } from "../../core/ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { emptyRecord, provisionRegister, RECORD_TIMEOUT_MS } from "./provision-record.ts";

/** Ends the offer. A failure is ignored, because it only lets the offer appear again. */
export async function declineDirectShards(client: Client, { random }: Pick<Runtime, "random">): Promise<void> {
  await provisionRegister(client)
    .update(
      (record = emptyRecord(random.hex(32))) =>
        record.hasDeclinedDirectShards ? record : { ...record, hasDeclinedDirectShards: true },
      { timeoutMs: RECORD_TIMEOUT_MS },
    )
    .catch(ignoreFailure);
}

/** False also if the cluster cannot answer now, or the client may not ask. */
export async function shouldOfferDirectShards(client: Client, { storage }: ClusterMap): Promise<boolean> {
  if (!storage || storage.directShards) return false;
  const isOffered = await provisionRegister(client)
    .read(RECORD_TIMEOUT_MS)
    .then((found) => !found?.value.hasDeclinedDirectShards, ignoreFailure);
  return isOffered ?? false;
}
