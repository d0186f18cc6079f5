/** The buckets that starts have declared public, in a backup. After a restore, the same flags must not look like an edit. */
import * as v from "valibot";
import type { Client } from "../../../client/client.ts";
import type { Runtime } from "../../../core/ports.ts";
import { notePublished, readStartRecord } from "../../provisioning/start-record.ts";
import type { SavedSettings } from "./saved-settings.ts";

const WithStarts = v.object({ starts: v.object({ published: v.array(v.string()) }) });

/** The field for `settings.users`. It is missing if no start has recorded its buckets. */
export async function readStartsToSave(client: Client): Promise<Partial<v.InferOutput<typeof WithStarts>>> {
  const { sources, published } = await readStartRecord(client);
  return sources.some(({ topic }) => topic === "buckets") ? { starts: { published } } : {};
}

/** If the backup lacks the field, any of its buckets may have been declared public. */
export async function mergeStartRecord(
  client: Client,
  runtime: Runtime,
  saved: SavedSettings,
  restored: readonly string[],
): Promise<void> {
  const published = new Set(v.is(WithStarts, saved.users) ? saved.users.starts.published : saved.buckets.map(({ name }) => name));
  await notePublished(
    client,
    runtime,
    restored.filter((name) => published.has(name)),
  );
}
