/** The provisioning record in a backup. It is stored inside `settings.users`. */

import { basename } from "node:path";
import * as v from "valibot";
import type { Client } from "../../../client/client.ts";
import {
  isProvisionRecord,
  type Outline,
  type ProvisionRecord,
  provisionRegister,
  readAppliedRecord,
} from "../../../frontends/buckets/provision-record.ts";
import type { Users } from "../../../frontends/iam/users/model.ts";
import { among, namesIn, outlineOf } from "../../provisioning/outline.ts";
import { stampOf } from "../../provisioning/stored-entries.ts";
import { usersIn } from "./identities.ts";
import type { SavedSettings } from "./saved-settings.ts";

const WithRecord = v.object({ provisioned: v.custom<ProvisionRecord>(isProvisionRecord) });

/**
 * The record without what concerns only the machines of this store. Without their places in the histories, a new machine with
 * an outdated file does not look like an edit that returns to an earlier value.
 */
export async function recordToSave(client: Client): Promise<ProvisionRecord | undefined> {
  const stored = await readAppliedRecord(client);
  if (stored === undefined) return undefined;
  const { outdated, restoreSalts, starts, ...record } = stored;
  const histories = Object.entries(record.fields).map(([field, history]) => [field, history.map(([value]) => [value, []])]);
  const files = record.files?.map(({ origin: _, ...file }) => file);
  return { ...record, files, fields: Object.fromEntries(histories), holder: "", renewedAtMs: 0, servers: [], begun: [] };
}

export function recordIn({ users }: SavedSettings): ProvisionRecord | undefined {
  return v.is(WithRecord, users) ? users.provisioned : undefined;
}

/**
 * `users` are those of the store after the restore. A store that has applied a file keeps its own histories, so that its next
 * start does not apply that file again.
 */
export async function restoreProvisionRecord(client: Client, settings: SavedSettings, users: Users): Promise<void> {
  const saved = recordIn(settings);
  if (saved === undefined) return;
  const marks = renewedMarks(saved, usersIn(settings), users);
  await provisionRegister(client).update((own = saved) => {
    const disabled = [...new Map([...(own.disabled ?? []), ...marks])];
    if (!hasOwnFile(own, saved))
      return { ...saved, servers: own.servers, begun: own.begun, restoreSalts: own.restoreSalts, starts: own.starts, disabled };
    const restored = { salt: saved.salt, fields: saved.fields };
    return { ...own, files: mergedFiles(own, saved), main: mergedMain(own, saved), disabled, restored };
  });
}

/** False also if the record only comes from the restore of another generation. */
function hasOwnFile(own: ProvisionRecord, saved: ProvisionRecord): boolean {
  if (own.holder !== "") return true;
  return Object.keys(own.fields).length > 0 && (own.salt !== saved.salt || own.servers.length > 0);
}

/** A restored user has a new ID, so the mark that pruning has disabled it needs a new stamp. */
function renewedMarks({ disabled = [] }: ProvisionRecord, saved: Users, restored: Users): readonly [string, string][] {
  const changedAt = (all: Users, key: string) => (all.users.get(key) ?? all.serviceAccounts.get(key))?.updatedAtMs;
  return disabled
    .filter(([key, stamp]) => stampOf(saved, key) === stamp && changedAt(saved, key) === changedAt(restored, key))
    .map(([key]) => [key, stampOf(restored, key) ?? ""]);
}

/** What only the saved version of a file states has returned with the restore, and counts as dropped. */
function mergedFiles({ files: own = [] }: ProvisionRecord, { files: saved = [] }: ProvisionRecord): ProvisionRecord["files"] {
  const files = new Map(own.map((file) => [file.path, file]));
  const savedPaths = new Set(saved.map(({ path }) => path));
  const moved = new Map(own.filter(({ path }) => !savedPaths.has(path)).map(({ path }) => [basename(path), path]));
  const unstated = fieldsBeyond(own.flatMap(({ stated }) => stated));
  for (const file of saved) {
    const twin = files.get(file.path) ?? files.get(moved.get(basename(file.path)) ?? file.path);
    if (twin === undefined) files.set(file.path, { ...file, dropped: unstated(file.dropped) });
    else files.set(twin.path, { ...twin, dropped: unstated(twin.dropped, file.dropped, file.stated) });
  }
  return [...files.values()];
}

/**
 * This store's file may be older than the saved one. So what only the saved one had adopted counts as kept: the command or an
 * edit prunes it, and a mere restart does not.
 */
function mergedMain({ main: own }: ProvisionRecord, { main: saved }: ProvisionRecord): ProvisionRecord["main"] {
  if (own === undefined || saved === undefined) return own ?? saved;
  return { ...own, kept: fieldsBeyond(own.adopted)(own.kept, saved.kept, saved.adopted) };
}

/** Returns a function that joins outlines, without the `stated` fields. */
function fieldsBeyond(stated: Outline): (...outlines: readonly Outline[]) => Outline {
  const isStated = among(namesIn(stated));
  return (...outlines) => outlineOf(namesIn(...outlines).filter((field) => !isStated(field)));
}
