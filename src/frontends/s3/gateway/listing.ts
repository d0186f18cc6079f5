/** Lists objects. S3 cannot mark a listing as incomplete, so an incomplete one is an error. */

import { isUtf8 } from "node:buffer";
import type { Periods } from "../../../core/cluster/retention/versioning.ts";
import type { NameEntry } from "../../../core/wire/generated/messages.ts";
import { labelElements } from "../../../core/wire/object-labels.ts";
import { requireComplete } from "../../buckets/buckets.ts";
import { withDeleteMarkers } from "../../buckets/versions.ts";
import { viewName } from "../../buckets/view-name.ts";
import { etagOf, OWNER } from "../../s3-protocol/attributes.ts";
import { invalidValue, S3Error } from "../../s3-protocol/s3-error.ts";
import { isTrue, oneOf } from "../../s3-protocol/values.ts";
import { xml } from "../../s3-protocol/xml.ts";
import type { Call, S3Response } from "./call.ts";
import { listedMetadata } from "./listed-metadata.ts";
import { type Page, ViewListing } from "./view-listing.ts";

/** The largest number of names on a page. */
export const NAMES_MAX = 1_000;

/** The page of entries after `after`, without the bucket's name. @throws S3Error NoSuchBucket, ServiceUnavailable */
export async function pageOf(call: Call, after: string, limit: number, versioned: Periods = []): Promise<Page> {
  const { request, client, buckets } = call;
  const bucket = `/${request.bucket}/`;
  await buckets.require(request.bucket);
  if (limit === 0) return { entries: [], next: undefined };
  if (request.atMs !== undefined) return await pageOfView(call, request.atMs, after, limit);
  const delimiter = request.query.get("delimiter") ?? "";
  // This also skips the bucket's own marker, which is not an object.
  const from = {
    after: `${bucket}${commonPrefixOf(call, after) ?? after}`,
    limit,
    ...(versioned.length > 0 && { ...withDeleteMarkers(versioned), soleOperations: true }),
    ...(delimiter !== "" && { delimiter }),
  };
  const { entries, more, incomplete } = await client.names(`${bucket}${request.query.get("prefix") ?? ""}`, from);
  requireComplete(incomplete);
  const own = entries.map((entry) => ({ ...entry, name: entry.name.slice(bucket.length) }));
  return { entries: own, next: more ? own.at(-1)?.name : undefined };
}

async function pageOfView(call: Call, atMs: number, after: string, limit: number): Promise<Page> {
  const { client, authorizer } = call;
  const { bucket, query } = call.request;
  const root = `/${bucket}/`;
  const keyOf = (name: string): string => name.slice(root.length);
  const listing = new ViewListing({
    client,
    atMs,
    prefix: `${root}${query.get("prefix") ?? ""}`,
    delimiter: query.get("delimiter") ?? "",
    groupOf: (name) => {
      const common = commonPrefixOf(call, keyOf(name));
      return common && `${root}${common}`;
    },
    requireMaySee: async (name, version) => {
      const need = { action: "DeleteObject", bucket, key: keyOf(name), atMs } as const;
      if (await (version === undefined ? authorizer.allows(need) : authorizer.allowsFor(version, need))) return;
      throw new S3Error("AccessDenied", "Listing a view needs s3:DeleteObject for the objects that have changed since.");
    },
  });
  const { entries, next } = await listing.page(`${root}${after}`, limit);
  return { entries: entries.map((entry) => ({ ...entry, name: keyOf(entry.name) })), next: next && keyOf(next) };
}

/** The bucket as the client has named it. */
export function listedName({ request: { bucket, atMs } }: Call): string {
  return atMs === undefined ? bucket : viewName({ bucket, atMs });
}

/**
 * The common prefix that stands for a key in this listing, if any. S3 lists only entries that sort after the marker, so a marker
 * skips its whole common prefix.
 */
export function commonPrefixOf({ request: { query } }: Call, key: string): string | undefined {
  const [prefix = "", delimiter = ""] = [query.get("prefix"), query.get("delimiter")];
  const at = delimiter === "" || !key.startsWith(prefix) ? -1 : key.indexOf(delimiter, prefix.length);
  return at === -1 ? undefined : key.slice(0, at + delimiter.length);
}

export function limitIn(call: Call, name: string, most: number = NAMES_MAX): number {
  const text = call.request.query.get(name) ?? String(most);
  if (!/^\d{1,10}$/.test(text)) throw invalidValue(name, text);
  return Math.min(Number(text), most);
}

/** The continuation token for the page after this name. */
export function tokenOf(name: string): string {
  return Buffer.from(name).toString("base64url");
}

/** Decodes the continuation token, if there is one. @throws S3Error InvalidArgument: the token cannot come from this listing */
export function nameInToken({ request: { query } }: Call): string | undefined {
  const token = query.get("continuation-token") ?? "";
  if (token === "") return undefined;
  const bytes = Buffer.from(token, "base64url");
  const name = bytes.toString();
  if (isUtf8(bytes) && tokenOf(name) === token && name.startsWith(query.get("prefix") ?? "")) return name;
  throw invalidValue("continuation-token", token);
}

/** Returns a function that URL-encodes keys if the request has `encoding-type=url`, and leaves them unchanged otherwise. */
export function encoder(call: Call): (key: string) => string {
  const encoding = call.request.query.get("encoding-type");
  if (encoding === undefined) return (key) => key;
  if (encoding.toLowerCase() !== "url") throw invalidValue("encoding-type", encoding);
  return (key) => encodeURIComponent(key).replaceAll("%2F", "/");
}

export async function listObjects(call: Call): Promise<S3Response> {
  const { query } = call.request;
  const isNew = oneOf("list-type", query.get("list-type"), ["1", "2"]) === "2";
  const encoded = encoder(call);
  const limit = limitIn(call, "max-keys");
  const token = query.get("continuation-token");
  const start = query.get(isNew ? "start-after" : "marker") ?? "";
  const after = (isNew ? nameInToken(call) : undefined) ?? start;
  const { entries, next } = await pageOf(call, after, limit);
  const delimiter = query.get("delimiter") || undefined;
  const withOwner = !isNew || isTrue("fetch-owner", query.get("fetch-owner"));
  const objects = entries.filter(({ group }) => !group);
  const metadata = await listedMetadata(
    call,
    objects.map(({ name, version }) => ({ key: name, version })),
  );
  const contents = objects.map((entry, at) => ({
    Key: encoded(entry.name),
    LastModified: new Date(entry.writtenAtMs).toISOString(),
    ETag: `"${etagIn(entry)}"`,
    Size: entry.sizeBytes,
    ...(withOwner && { Owner: OWNER }),
    ...labelElements(entry.labels),
    ...metadata[at],
  }));
  // Without a delimiter, clients continue after the last key. A page of a view can end elsewhere. An empty delimiter
  // counts here, because rclone sends one, and decodes the last key twice if the page has no NextMarker.
  const hasNextMarker = next !== undefined && (query.has("delimiter") || next !== entries.at(-1)?.name);
  const page = isNew
    ? {
        KeyCount: entries.length,
        ContinuationToken: token,
        StartAfter: start === "" ? undefined : encoded(start),
        NextContinuationToken: next === undefined ? undefined : tokenOf(next),
      }
    : { Marker: encoded(start), NextMarker: hasNextMarker ? encoded(next) : undefined };
  return {
    body: xml("ListBucketResult", {
      Name: listedName(call),
      Prefix: encoded(query.get("prefix") ?? ""),
      Delimiter: delimiter === undefined ? undefined : encoded(delimiter),
      MaxKeys: limit,
      EncodingType: query.get("encoding-type"),
      IsTruncated: next !== undefined,
      ...page,
      Contents: contents,
      CommonPrefixes: entries.filter(({ group }) => group).map(({ name }) => ({ Prefix: encoded(name) })),
    }),
  };
}

export function etagIn({ etag, checksum, version }: NameEntry): string {
  return etagOf({ headers: etag === "" ? {} : { etag }, checksum, version });
}
