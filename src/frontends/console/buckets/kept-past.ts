/** The web console's form for `qdfs bucket set --keep`. */
import { isKeeping } from "../../../core/cluster/retention/mirror-keep.ts";
import { windowOf } from "../../../core/cluster/retention/window.ts";
import { parseKeep } from "../../buckets/bucket-options.ts";
import { Windows } from "../../buckets/windows.ts";
import type { KeptPast } from "../models/past-model.ts";
import type { ConsoleRequest } from "../requests/call.ts";
import { atField, fieldError, fieldsIn, parseField } from "../requests/fields.ts";

export async function keptPast({ client, runtime, buckets }: ConsoleRequest, name: string): Promise<KeptPast> {
  await buckets.requireCurrent(name);
  const facts = await new Windows(client, runtime).facts(name);
  const keepMs = isKeeping(facts.keep, client.timeMs()) ? (facts.keep?.forMs ?? 0) : 0;
  return { keepMs, exactFromMs: windowOf(facts)?.fromMs ?? null };
}

/** The period is never shortened here. The root key can sign in, and whoever steals it must not be able to remove the past. */
export async function keepPast(request: ConsoleRequest, name: string): Promise<object> {
  const { client, runtime, buckets, by } = request;
  const { keep = "" } = await fieldsIn(request, ["keep"]);
  const keepMs = parseField("keep", () => parseKeep(keep));
  if (keepMs < ((await buckets.requireCurrent(name)).keep?.forMs ?? 0))
    throw fieldError("keep", "Only the command qdfs bucket set can shorten the period, so that a stolen key cannot.");
  await atField("keep", new Windows(client, runtime, buckets).setKeep(name, keepMs, by));
  await request.settingsChanged();
  return {};
}
