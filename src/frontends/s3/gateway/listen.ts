/**
 * ListenBucketNotification, MinIO's extension behind `mc watch`: a streaming response with one line of JSON per event. Writes and
 * deletes come from the cluster's change log, so they include those of other gateways and clients. Reads are not logged, so a
 * listener receives only the reads that the gateways on its own port serve.
 */

import { isOfReplacedVersions, watchedVersionOf } from "../../../client/files/watch.ts";
import type { FileVersion, WatchEvent } from "../../../client/types.ts";
import {
  EVENTS,
  EVENTS_ADVICE,
  isAboutEvent,
  isAboutKey,
  READ_EVENTS,
} from "../../../core/bucket-settings/notification-rules.ts";
import { USER_RECHECK_MS } from "../../iam/known-users.ts";
import { permissionFor } from "../../iam/needs.ts";
import { asS3Error, invalidValue, refused, S3Error } from "../../s3-protocol/s3-error.ts";
import { minioRecordOf } from "../notifications/minio-record.ts";
import { eventNameOf, isFetchedFromMinio, type ObjectChange, storedVersionOf } from "../notifications/notification.ts";
import type { Call, S3Response } from "./call.ts";
import type { Listener, ReadEvent } from "./listeners.ts";

/**
 * Events that `mc` subscribes to but that are never sent: qdfs has no bucket replication or storage tiers, and the stream ends
 * when its bucket is deleted.
 */
const IDLE_EVENTS = ["BucketCreated", "BucketRemoved", "Replication", "ObjectRestore", "ObjectTransition"].map(
  (name) => `s3:${name}:*`,
);
const PING_SEC_DEFAULT = 10;
const PING_SEC_MAX = 60;

interface Filter {
  readonly events: readonly string[];
  readonly prefix: string;
  readonly suffix: string;
}

export async function listenBucketNotification(call: Call): Promise<S3Response> {
  const { request, client, buckets, listeners } = call;
  const filter = filterOf(call);
  const ping = request.query.get("ping");
  if (ping !== undefined && !/^[1-9]\d{0,5}$/.test(ping)) throw invalidValue("ping", ping);
  await requireRights(call);
  await buckets.require(request.bucket);
  // A listing waits until the change log has every acknowledged write, so the watch below does not report earlier writes.
  await client.names(`/${request.bucket}/`, { limit: 1 });
  const listener = await listeners.add(
    request.bucket,
    filter.events.some((name) => READ_EVENTS.includes(name)),
  );
  try {
    const changes = client.watch(`/${request.bucket}`, { signal: listener.signal })[Symbol.asyncIterator]();
    // Wait for the watch's first event, its start position, so that every change after the response status is reported.
    await changes.next();
    const pingMs = 1_000 * Math.min(Number(ping ?? PING_SEC_DEFAULT), PING_SEC_MAX);
    // Clients that ask for pings expect an empty list of records. The others expect spaces.
    const keepAlive = { afterMs: pingMs, text: ping === undefined ? " " : '{"Records":null}\n' };
    const headers = { "content-type": "text/event-stream", "cache-control": "no-cache", "x-accel-buffering": "no" };
    return { headers, body: lines(call, filter, listener, changes, keepAlive) };
  } catch (error) {
    listener.close();
    throw error;
  }
}

/** @throws S3Error NotImplemented, InvalidArgument */
function filterOf({ request: { query, repeated } }: Call): Filter {
  const events = [...query, ...repeated].filter(([name]) => name === "events").map(([, value]) => value);
  const unknown = events.find((name) => ![...EVENTS, ...IDLE_EVENTS].includes(name));
  if (unknown !== undefined) throw refused(`the event ${unknown}`, EVENTS_ADVICE);
  const several = repeated.find(([name, value]) => name !== "events" && query.get(name) !== value);
  if (several !== undefined) throw new S3Error("InvalidArgument", `The parameter ${several[0]} has several values.`);
  return { events, prefix: query.get("prefix") ?? "", suffix: query.get("suffix") ?? "" };
}

/**
 * Events reveal as much as a listing, so a listener needs both permissions for as long as it is connected.
 * @throws S3Error AccessDenied, InvalidAccessKeyId, ExpiredToken
 */
async function requireRights({ request: { bucket }, currentAuthorizer }: Call): Promise<void> {
  const authorizer = await currentAuthorizer();
  for (const action of ["ListBucket", "ListenBucketNotification"] as const)
    if (!(await authorizer.allows({ action, bucket, key: "" })))
      throw new S3Error("AccessDenied", `To listen to a bucket, you need s3:${action}.`);
}

async function* lines(
  call: Call,
  filter: Filter,
  listener: Listener,
  changes: AsyncIterator<WatchEvent>,
  keepAlive: { readonly afterMs: number; readonly text: string },
): AsyncGenerator<Uint8Array, undefined> {
  try {
    yield Buffer.from(keepAlive.text);
    // The stream of a user must end before its removal is answered, so its rights are also checked between the pings.
    const checksPerPing = call.signer?.caller.kind === "user" ? Math.ceil(keepAlive.afterMs / USER_RECHECK_MS) : 1;
    let checks = 0;
    for await (const happened of listener.merged(changes, keepAlive.afterMs / checksPerPing)) {
      await requireRights(call);
      if (happened === undefined && ++checks % checksPerPing !== 0) continue;
      if (happened === undefined) await call.buckets.require(call.request.bucket);
      const line = happened === undefined ? keepAlive.text : await lineOf(call, filter, happened);
      if (line !== undefined) yield Buffer.from(line);
    }
  } catch (error) {
    // The HTTP status has already been sent. MinIO's Go library reports a line with an `Err` field as an error.
    const { message, cause } = asS3Error(error);
    if (cause !== undefined) throw error;
    yield Buffer.from(`${JSON.stringify({ Records: null, Err: message })}\n`);
  } finally {
    listener.close();
  }
}

/** The JSON line for an event. Undefined if the listener did not subscribe to the event, or is not allowed to see it. */
async function lineOf(call: Call, filter: Filter, happened: WatchEvent | ReadEvent): Promise<string | undefined> {
  if (happened.kind === "gap") return lineOfGap(happened.gap);
  if (happened.kind === "position") return undefined;
  const { bucket } = call.request;
  const key = happened.path.slice(bucket.length + 2);
  if (!isAboutKey(filter, key)) return undefined;
  const stored: FileVersion | undefined = happened.kind === "read" ? happened.stored : await storedVersionOf(call, happened);
  if (happened.kind !== "read" && isFetchedFromMinio(stored, await call.buckets.settings(bucket))) return undefined;
  const need = permissionFor("GetObject", { bucket, key, versionId: happened.kind === "read" ? happened.versionId : undefined });
  const mayRead = stored !== undefined && (await (await call.currentAuthorizer()).allowsFor(stored, need));
  if (happened.kind === "read" && !mayRead) return undefined;
  const watched = happened.kind === "read" ? watchedVersionOf(happened.path, happened.stored) : happened;
  const change: ObjectChange = { bucket, key, watched, stored, versioned: await call.buckets.versioned(bucket) };
  const eventName = happened.kind === "read" ? `ObjectAccessed:${happened.how}` : eventNameOf(change);
  if (!isAboutEvent(filter, eventName)) return undefined;
  const read = happened.kind === "read" ? happened : undefined;
  const record = minioRecordOf({ ...change, read, hidesMetadata: !mayRead }, eventName, "listener", {
    ...call,
    keys: call.callers.keys,
  });
  return `${JSON.stringify({ Records: [record] })}\n`;
}

/**
 * Versions that were replaced before the change log showed them are no reason to disconnect: the newest one follows, and a client
 * that reconnects would miss it, and the events of other objects, too.
 * @throws S3Error ServiceUnavailable for any other gap
 */
function lineOfGap(gap: string): string {
  if (!isOfReplacedVersions(gap)) throw new S3Error("ServiceUnavailable", `Events may be missing: ${gap}.`);
  return `${JSON.stringify({ Records: null, Gap: gap })}\n`;
}
