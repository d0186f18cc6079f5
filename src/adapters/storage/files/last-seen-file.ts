/** `last-seen.json` in the directory of a SuperNode: when each account was last used. It may be deleted. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import type { LastSeenFile } from "../../../core/supernode-ports.ts";
import type { LastSeen } from "../../../core/wire/generated/messages.ts";
import { fileFailure } from "./file-failure.ts";
import { watchDisk } from "./same-disk.ts";
import { replaceSmallFile } from "./small-file.ts";

const FORMAT = 1;
const FILE = "last-seen.json";

export function lastSeenFile(directory: string): LastSeenFile {
  const isUnmounted = watchDisk(directory);
  return {
    read: () => {
      try {
        return lastSeenIn(readFileSync(join(directory, FILE), "utf8"));
      } catch {
        return undefined; // missing or damaged
      }
    },
    write: ({ sinceMs, accounts }) => {
      if (isUnmounted()) return;
      const atMs = Object.fromEntries(accounts.map((seen) => [seen.keyId, seen.atMs]));
      try {
        replaceSmallFile(directory, FILE, `${JSON.stringify({ format: FORMAT, sinceMs, atMs })}\n`, 0o600);
      } catch (error) {
        throw fileFailure(error, join(directory, FILE));
      }
    },
  };
}

const Time = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const Stored = v.object({ format: v.literal(FORMAT), sinceMs: Time, atMs: v.optional(v.unknown()) });

/** Parses the file's text, and skips damaged times. Throws if the file is damaged or has a newer format. */
function lastSeenIn(text: string): LastSeen {
  const { sinceMs, atMs } = v.parse(Stored, JSON.parse(text));
  const times = Object.entries(Object(atMs));
  return { sinceMs, accounts: times.flatMap(([keyId, time]) => (v.is(Time, time) ? { keyId, atMs: time } : [])) };
}
