/**
 * Releases before 0.9.0 would delete monthly generations. They expire nothing while a generation is unreadable, so a backup with
 * monthly generations has a file that they take for one. Unlike a higher format number, it still lets them restore and back up.
 */
import { VERSION } from "../../../core/base/version.ts";
import type { Backup } from "./backup.ts";
import { EXPIRY_GUARD, GENERATIONS, type Generation } from "./records.ts";

const FILE = GENERATIONS + EXPIRY_GUARD;
/** Those releases print the name of the first field that they do not know. */
const EXPLANATION = "KEEP THIS FILE: it is not damaged, but protects monthly generations. Use qdfs 0.9.0 or later";

const EMPTY: Generation = {
  name: EXPIRY_GUARD,
  startedAtMs: 0,
  finishedAtMs: 0,
  clusterId: "",
  writtenBy: VERSION,
  files: 0,
  versions: 0,
  sizeBytes: 0,
  problemCount: 0,
  problems: [],
  pins: [],
  lists: [],
  packs: [],
  settings: null,
};

export async function hasExpiryGuard({ target }: Backup): Promise<boolean> {
  return (await target.get(FILE)) !== undefined;
}

export async function writeExpiryGuard(backup: Backup): Promise<void> {
  await backup.writeText(FILE, Buffer.from(JSON.stringify({ ...EMPTY, [EXPLANATION]: true })));
}

export async function deleteExpiryGuard(backup: Backup): Promise<void> {
  if (await hasExpiryGuard(backup)) await backup.target.delete(FILE);
}
