/** Facts about a generation that a restore may ignore. They are stored inside `settings.users`, which may have unknown fields. */
import * as v from "valibot";
import type { Generation } from "./records.ts";

/** `advice` says how to get an exact backup of the directory next time. */
const InexactDirectory = v.object({ path: v.string(), advice: v.string() });
export type InexactDirectory = v.InferOutput<typeof InexactDirectory>;

const Notes = v.object({
  /** The top-level directories that were not saved as they were at one moment. Absent if the run saved no particular moment. */
  inexact: v.optional(v.array(InexactDirectory)),
  /** The buckets whose files were left out, as in `/cache/`. */
  excluded: v.optional(v.array(v.string())),
});
type Notes = v.InferOutput<typeof Notes>;

const WithNotes = v.object({ users: v.object({ backupNotes: Notes }) });

export function notesOf({ settings }: Generation): Notes {
  return v.is(WithNotes, settings) ? settings.users.backupNotes : {};
}

export function excludedFrom(generation: Generation): string[] {
  return notesOf(generation).excluded ?? [];
}

/** Returns the settings with the notes added. */
export function withNotes(settings: { readonly users: unknown }, backupNotes: Notes): Generation["settings"] {
  return { ...settings, users: Object.assign({}, settings.users, { backupNotes }) };
}
