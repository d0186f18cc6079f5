/** Versioning as S3 clients see it: its setting, and the headers that name versions. */

import type { VersionId } from "../../../client/objects.ts";
import type { FileVersion } from "../../../client/types.ts";
import type { Periods } from "../../../core/cluster/retention/versioning.ts";
import { idOf, NULL, ownId, statusOf } from "../../buckets/versions.ts";
import { refuseMinioReplication } from "../../s3-protocol/client-exceptions.ts";
import { refused, S3Error } from "../../s3-protocol/s3-error.ts";
import { xml } from "../../s3-protocol/xml.ts";
import type { Call, S3Response } from "./call.ts";

/** The headers of an answer about a stored version. */
export function versionHeaders(periods: Periods, version: FileVersion): Record<string, string> {
  return {
    "x-qdfs-version": String(version.version),
    ...(periods.length > 0 && { "x-amz-version-id": idOf(periods, version) }),
    ...(version.tombstone && { "x-amz-delete-marker": "true" }),
  };
}

/** The version headers of a response to a write. S3 returns the version ID only while versioning is enabled. */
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
  refuseMinioReplication(request);
  const { versioned } = await buckets.require(request.bucket);
  return { body: xml("VersioningConfiguration", { Status: request.atMs === undefined ? statusOf(versioned) : undefined }) };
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
