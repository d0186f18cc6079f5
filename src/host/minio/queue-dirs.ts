/**
 * With a QUEUE_DIR, MinIO keeps the events that a target has not taken yet, in a folder for each target. qdfs never sends them.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { systemCode } from "../../core/base/errors.ts";
import { stripQuotes } from "../../core/base/text.ts";
import { formatMany } from "../../core/base/units.ts";
import type { Environment } from "../local/small-file.ts";

const VARIABLE = /^MINIO_(NOTIFY|AUDIT)_[A-Z]+_QUEUE_DIR(_|$)/;

/** A warning for each directory that still holds events, among the `stored` ones and those of the variables. */
export function findQueuedEvents(stored: readonly string[], variables: Environment = {}): readonly string[] {
  const named = Object.entries(variables).flatMap(([name, value]) => (VARIABLE.test(name) && value ? stripQuotes(value) : []));
  return [...new Set([...stored, ...named])].flatMap((directory) => describeQueue(directory) ?? []);
}

function describeQueue(directory: string): string | undefined {
  const advice = "qdfs does not send them, so let MinIO run until it has delivered them";
  try {
    const files = readdirSync(directory, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && entry.name.startsWith("minio-"))
      .reduce((sum, { name }) => sum + readdirSync(join(directory, name)).length, 0);
    return files === 0 ? undefined : `MinIO's queue ${directory} still has ${formatMany(files, "file")} with events. ${advice}`;
  } catch (error) {
    const code = systemCode(error);
    if (code === "") throw error;
    return code === "ENOENT" ? undefined : `MinIO's queue ${directory} cannot be read (${code}), and may have events. ${advice}`;
  }
}
