/** The parts of the messages of a purge that are the same for all DataNodes, or are added up over them. */
import type { PurgeReply, PurgeRequest } from "./generated/messages.ts";

/** What a purge deletes. */
export type PurgeScope = Omit<PurgeRequest, "id" | "step" | "absent">;

export type PurgeCounts = Omit<PurgeReply, "done" | "skipped" | "hasMoreSkipped" | "causes" | "mayHaveOldNames" | "unwiped">;

export const NOTHING_PURGED: PurgeCounts = {
  trashFiles: 0,
  trashBytes: 0,
  oldVersions: 0,
  movedBytes: 0,
  oldVersionBytes: 0,
  abortedUploads: 0,
  lockedVersions: 0,
  freedBytes: 0,
  unfinishedBytes: 0,
  waitingTombstones: 0,
  failures: 0,
};
