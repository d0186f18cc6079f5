/** A note is a text file in a data directory. `qdfs doctor` reports its event until the operator deletes it. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { systemCode } from "../../../core/base/errors.ts";

const NOTE_CHARS_MAX = 1_000;
/** A running server looks this often whether the operator has deleted a note. */
const NOTE_CHECK_MS = 30_000;

/** Returns a function that lists the notes of a data directory. Without notes, that function never touches the disk. */
export function watchNotes(directory: string, suffix: string): () => readonly string[] {
  const paths = readdirSync(directory).flatMap((name) => (name.endsWith(suffix) ? join(directory, name) : []));
  let notes = paths.map((path) => ({ path, text: readNote(path) }));
  let checkedAtMs = performance.now();
  return () => {
    if (performance.now() - checkedAtMs >= NOTE_CHECK_MS) {
      notes = notes.filter(({ path }) => existsSync(path));
      checkedAtMs = performance.now();
    }
    return notes.flatMap(({ text }) => text || []);
  };
}

export function readNote(path: string): string {
  try {
    return readFileSync(path, "utf8").slice(0, NOTE_CHARS_MAX);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return "";
  }
}
