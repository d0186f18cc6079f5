/** Puts, changes and deletes objects. */
import { codeOf } from "../../base/errors.ts";
import { NULL, recentVersions, storedId } from "../../buckets/versions.ts";
import type { LockOptions } from "../../client/objects.ts";
import type { FileVersion, PutResult } from "../../client/types.ts";
import type { Periods } from "../../cluster/versioning.ts";
import { checksumHeaders, etagOf, factsIn, MADE_BY, UPLOAD } from "../facts.ts";
import { isTrue } from "../values.ts";
import { requireOwnerOnly } from "./acl.ts";
import { type Call, header, nameOf, type S3Response, targetOf } from "./call.ts";
import { checkConditions, conditionally, untilUnchanged } from "./conditions.ts";
import { lockOf } from "./locks.ts";
import { withinQuota } from "./quota.ts";
import { deletedHeaders, versionHeaders, writtenHeaders } from "./versioning.ts";
import { requiredVersion, storedAs } from "./versions.ts";

/** "true": ignore locks in governance mode. */
export const BYPASS = "x-amz-bypass-governance-retention";

function lockOptions(call: Call): LockOptions {
  return { by: call.by, bypass: isTrue(BYPASS, header(call, BYPASS)) };
}

/** The headers of an answer to a completed write. */
export function doneHeaders(periods: Periods, done: PutResult): Record<string, string> {
  return { ...writtenHeaders(periods, done), "x-qdfs-guarantee": done.guarantee, "x-qdfs-acks": String(done.acks) };
}

export async function putObject(call: Call): Promise<S3Response> {
  const { client, buckets, by } = call;
  const { bucket } = call.request;
  const settings = await buckets.require(bucket);
  const { versioned } = settings;
  requireOwnerOnly(call);
  const { headers = {}, ...facts } = factsIn(call);
  const lock = lockOf(call, settings);
  const payload = call.payload();
  const invocation = invocationOf(call);
  const request = { ...(invocation !== undefined && { [UPLOAD]: invocation }), ...(call.isForm && { [MADE_BY]: "Post" }) };
  const written = () => {
    const { md5, checksums } = payload.facts();
    return { ...headers, ...lock, ...checksums, etag: md5, ...request };
  };
  const path = nameOf(call.request);
  try {
    const body = await withinQuota(call, payload);
    const done = await conditionally(call, path, (condition) =>
      client.put(path, body, { ...facts, ...condition, by, sizeHintBytes: payload.sizeBytes, headers: written }),
    );
    const { md5, checksums } = payload.facts();
    return { headers: { etag: `"${md5}"`, ...checksumHeaders(checksums), ...doneHeaders(versioned, done) } };
  } catch (error) {
    const kept = invocation === undefined ? [] : await recentVersions(call, path);
    const made = kept.find((version) => version.headers[UPLOAD] === invocation);
    if (made === undefined) throw error;
    return { headers: { etag: `"${etagOf(made)}"`, ...writtenHeaders(versioned, storedId(made)) } };
  }
}

/**
 * SDKs send the same ID with each attempt of a request. If the answer to a conditional put is lost, the ID shows that the object
 * was written by an earlier attempt, so the next one can succeed.
 */
function invocationOf(call: Call): string | undefined {
  const isConditional = header(call, "if-match") !== undefined || header(call, "if-none-match") !== undefined;
  const id = header(call, "amz-sdk-invocation-id") ?? "";
  return isConditional && /^[\w-]{16,64}$/.test(id) ? id : undefined;
}

/**
 * Changes stored headers of a version. An empty value removes a header. If the current version is meant, and a new one appears
 * meanwhile, that one is changed. Returns the headers of the answer.
 * @throws S3Error AccessDenied: this would weaken the lock; and as requiredVersion
 */
export async function amendObject(call: Call, headers: FileVersion["headers"]): Promise<Record<string, string>> {
  const { request, client, buckets } = call;
  return await untilUnchanged(async () => {
    const version = await requiredVersion(call, targetOf(call));
    await client.amend(nameOf(request), storedId(version), headers, lockOptions(call));
    return versionHeaders(await buckets.versioned(request.bucket), version);
  });
}

export async function deleteObject(call: Call): Promise<S3Response> {
  const { bucket, versionId: id } = targetOf(call);
  const options = lockOptions(call);
  const { versioned } = await call.buckets.require(bucket);
  // Without versioning, S3 knows only one version.
  if (id === undefined || (id === NULL && versioned.length === 0)) return await deleteCurrent(call, versioned);
  return await deleteVersion(call, versioned, id, options);
}

async function deleteCurrent(call: Call, periods: Periods): Promise<S3Response> {
  const { request, client, by } = call;
  const path = nameOf(request);
  const always = periods.length > 0;
  try {
    const done = await conditionally(call, path, (condition) =>
      client.remove(path, { by, ifVersion: condition?.ifVersion, always }),
    );
    return { status: 204, headers: deletedHeaders(periods, done) };
  } catch (error) {
    if (codeOf(error) !== "NOT_FOUND") throw error;
    return { status: 204 };
  }
}

/** Deletes a version or a delete marker for good. If there is none, an earlier attempt may have deleted it. */
async function deleteVersion(call: Call, periods: Periods, id: string, options: LockOptions): Promise<S3Response> {
  const { request, client } = call;
  const path = nameOf(request);
  const stored = await Array.fromAsync(storedAs(call, path, periods, id));
  const [shown] = stored;
  if (shown !== undefined) checkConditions(call, shown);
  // The newest one goes last, or an older one would appear in its place.
  for (const version of stored.toReversed()) {
    try {
      await client.removeVersion(path, storedId(version), options);
    } catch (error) {
      if (codeOf(error) !== "NOT_FOUND") throw error;
    }
  }
  return { status: 204, headers: { "x-amz-version-id": id, ...(shown && versionHeaders(periods, shown)) } };
}
