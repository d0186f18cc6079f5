/** The provisioning record in a backup. It is stored inside `settings.users`, where earlier releases ignore unknown fields. */
import * as v from "valibot";
import type { Client } from "../../../client/client.ts";
import { isProvisionRecord, type ProvisionRecord, provisionRegister } from "../../../frontends/buckets/provision-record.ts";
import type { SavedSettings } from "./saved-settings.ts";

const WithRecord = v.object({ provisioned: v.custom<ProvisionRecord>(isProvisionRecord) });

/**
 * The record without what concerns only the machines of this store. Without their places in the histories, a new machine with
 * an outdated file does not look like an edit that returns to an earlier value.
 */
export async function recordToSave(client: Client): Promise<ProvisionRecord | undefined> {
  const record = (await provisionRegister(client).read())?.value;
  if (record === undefined) return undefined;
  const histories = Object.entries(record.fields).map(([field, history]) => [field, history.map(([value]) => [value, []])]);
  return { ...record, fields: Object.fromEntries(histories), holder: "", renewedAtMs: 0, servers: [], begun: [] };
}

export function recordIn({ users }: SavedSettings): ProvisionRecord | undefined {
  return v.is(WithRecord, users) ? users.provisioned : undefined;
}

/** A store that has applied a file keeps its own histories, so that its next start does not apply that file again. */
export async function restoreProvisionRecord(client: Client, settings: SavedSettings): Promise<void> {
  const saved = recordIn(settings);
  if (saved === undefined) return;
  await provisionRegister(client).update((own) => {
    if (own === undefined) return saved;
    const isBlank = own.holder === "" && Object.keys(own.fields).length === 0;
    return isBlank ? { ...saved, servers: own.servers, begun: own.begun } : { ...saved, ...own };
  });
}
