/**
 * Versioning of buckets, and the ids by which S3 clients know versions. A version that was written while versioning was on has
 * an id of its own. Of the others, S3 clients see only the newest one, as "null". qdfs keeps the rest for a while.
 */
import type { VersionId } from "../../client/objects.ts";
import type { FileVersion } from "../../client/types.ts";
import { isKept, type Periods } from "../../cluster/versioning.ts";
import { invalidValue, refused, S3Error } from "../s3-error.ts";
import { xml } from "../xml.ts";
import type { Call, S3Response } from "./call.ts";

export const NULL = "null";

/** Undefined: versioning was never on. */
export function statusOf(periods: Periods): "Enabled" | "Suspended" | undefined {
  const last = periods.at(-1);
  if (last === undefined) return undefined;
  return last.toMs === undefined ? "Enabled" : "Suspended";
}

/** The periods after versioning was turned on or off. */
export function switched(periods: Periods, isOn: boolean, nowMs: number): Periods {
  const last = periods.at(-1);
  if (isOn === (statusOf(periods) === "Enabled") && last !== undefined) return periods;
  if (isOn) return [...periods, { fromMs: Math.max(nowMs, last?.toMs ?? 0) }];
  // S3 suspends versioning even in a bucket that never had it.
  const { fromMs } = last ?? { fromMs: nowMs };
  return [...periods.slice(0, -1), { fromMs, toMs: Math.max(nowMs, fromMs) }];
}

export function idOf(periods: Periods, version: FileVersion): string {
  return isKept(periods, version.writtenAtMs) ? ownId(storedId(version)) : NULL;
}

/** The id by which the store knows a version. */
export function storedId({ version, operation }: FileVersion): VersionId {
  return { version, random: operation.random };
}

export function ownId({ version, random }: VersionId): string {
  return `${version}-${random}`;
}

/** Undefined: the null version. @throws S3Error InvalidArgument */
export function parseId(id: string, name = "versionId"): VersionId | undefined {
  if (id === NULL) return undefined;
  const [, version, random] = /^(\d{1,15})-([0-9a-f]{16})$/.exec(id) ?? [];
  if (random === undefined) throw invalidValue(name, id);
  return { version: Number(version), random };
}

/** Whether versioning had ever been on by then. Before that, a deletion leaves no delete marker, and hides all versions. */
export function hasBegun(periods: Periods, atMs: number): boolean {
  return atMs >= (periods[0]?.fromMs ?? Number.POSITIVE_INFINITY);
}

/** The headers of an answer about a stored version. */
export function versionHeaders(periods: Periods, version: FileVersion): Record<string, string> {
  return {
    "x-qdfs-version": String(version.version),
    ...(periods.length > 0 && { "x-amz-version-id": idOf(periods, version) }),
    ...(version.tombstone && { "x-amz-delete-marker": "true" }),
  };
}

/** The headers of an answer to a write. S3 names the new version only while versioning is on. */
export function writtenHeaders(periods: Periods, written: VersionId): Record<string, string> {
  return {
    "x-qdfs-version": String(written.version),
    ...(statusOf(periods) === "Enabled" && { "x-amz-version-id": ownId(written) }),
  };
}

/** The headers of an answer to a deletion. If versioning has ever been on, a deletion makes a delete marker. */
export function deletedHeaders(periods: Periods, written: VersionId): Record<string, string> {
  const headers = writtenHeaders(periods, written);
  return periods.length === 0 ? headers : { "x-amz-version-id": NULL, ...headers, "x-amz-delete-marker": "true" };
}

export async function getVersioning({ buckets, request }: Call): Promise<S3Response> {
  const { versioned } = await buckets.require(request.bucket);
  return { body: xml("VersioningConfiguration", { Status: statusOf(versioned) }) };
}

export async function putVersioning({ buckets, request, by, document }: Call): Promise<S3Response> {
  const sent = await document();
  const status = sent.textOf("Status");
  if (status === undefined) throw new S3Error("IllegalVersioningConfigurationException", "The Status element is missing.");
  if (status !== "Enabled" && status !== "Suspended") throw new S3Error("MalformedXML", "Status must be Enabled or Suspended.");
  const wanted = sent.children.find(({ name, text }) => name !== "Status" && !["", "Disabled", "false"].includes(text));
  if (wanted !== undefined) throw refused(wanted.name);
  await buckets.setVersioning(request.bucket, status === "Enabled", by);
  return {};
}
