/** Turns requests and their outcomes into events for the audit log (audit-log.ts). */

import { codeOf } from "../base/errors.ts";
import { BACKUP_RUNS, bucketName, isMirror, isUpload, isWebhook } from "../base/register-name.ts";
import { claimedAuthor } from "../cluster/user-authors.ts";
import type { AuditEvent, Caller } from "../ports.ts";
import type { Mutate, Read } from "../wire/generated/messages.ts";
import { type AnswerBody, type RequestBody, Want } from "../wire/generated/messages.ts";
import { summaryOfSettings } from "./audit-values.ts";
import { changeIn, kindOf } from "./table.ts";

/** Runs `work`, and records `event`, if there is one, with the outcome. Rejects if `work` does. */
export async function withAuditEvent<T>(
  { note }: Caller,
  event: Omit<AuditEvent, "outcome"> | undefined,
  work: () => Promise<T>,
): Promise<T> {
  let outcome = "done";
  try {
    return await work();
  } catch (error) {
    outcome = codeOf(error) ?? "BUG";
    throw error;
  } finally {
    if (event !== undefined) note?.({ ...event, outcome });
  }
}

/** Notes which file a request on a session has changed or read, or that it was refused. */
export function noteAnswer({ note, grant }: Caller, request: RequestBody, answer: AnswerBody): void {
  if (note === undefined) return;
  const { mutate, read, fetch } = request;
  const outcome = answer.failure?.code ?? "done";
  if (mutate) {
    const change = changeOf(mutate, answer);
    if (change !== undefined) note(change);
  } else if (outcome === "ACCESS_DENIED") {
    const about = read ?? fetch ?? request.settle ?? request.confirm ?? request.suspect ?? request.record ?? request.release;
    note({ what: kindOf(request) ?? "unknown", path: (about ?? request.share)?.path, outcome });
  } else if (fetch || (read && givesData(read, answer))) {
    if (read?.path === BACKUP_RUNS) return; // monitoring reads it all the time
    // A gateway looks at an object's ACL and tags before it decides about a request. That gives nobody the content.
    const isLookUp = grant?.role === "gateway" && read?.want === Want.HEAD;
    note({ what: isLookUp ? "look up" : "read", path: (fetch ?? read)?.path, outcome, isRead: true });
  }
}

/** Most requests for a shard get only a ballot, as the other requests of a fast read do. */
function givesData({ want }: Read, { held }: AnswerBody): boolean {
  return want === Want.SHARD ? held?.contentHeld === true : want !== Want.BALLOT;
}

/** Undefined: this is only a step of an upload or of a file lock, or a gateway records how far it has notified a webhook. */
function changeOf(mutate: Mutate, { failure, mutated }: AnswerBody): AuditEvent | undefined {
  const { path, copy, put } = mutate;
  const outcome = failure?.code ?? (mutated?.outcome.refusal || "done");
  if (mutate.lease && outcome !== "ACCESS_DENIED") return undefined;
  if (outcome === "done" && (isUpload(path) || isWebhook(path) || isMirror(path))) return undefined;
  const version = outcome === "done" ? mutated?.outcome.version : undefined;
  const value =
    put && outcome !== "ACCESS_DENIED" && path.startsWith(bucketName("/")) ? summaryOfSettings(put.content) : undefined;
  return { what: changeIn(mutate), path, source: copy?.from, version, value, outcome, by: claimedAuthor(mutate) };
}
