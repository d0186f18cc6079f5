/** Lists the versions of all objects. Like every S3 listing, it fails rather than return an incomplete result. */

import { isKept, type Periods } from "../../../core/cluster/retention/versioning.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import type { NameEntry } from "../../../core/wire/generated/messages.ts";
import { labelElements, labelsOf } from "../../../core/wire/object-labels.ts";
import { forListing, hasBegun, NULL, ownId, storedId } from "../../buckets/versions.ts";
import { etagOf, OWNER } from "../../s3-protocol/attributes.ts";
import { parseId, type ShownVersion, shownVersions, storedAs } from "../../s3-protocol/find-version.ts";
import { invalidValue } from "../../s3-protocol/s3-error.ts";
import { nameOf } from "../../s3-protocol/target.ts";
import { type XmlElements, xml } from "../../s3-protocol/xml.ts";
import type { Call, S3Response } from "./call.ts";
import { type ListedObject, listedMetadata } from "./listed-metadata.ts";
import { commonPrefixOf, encoder, etagIn, limitIn, listedName, NAMES_MAX, pageOf } from "./listing.ts";

/** A version, a delete marker or a common prefix. */
interface Item {
  readonly name: string;
  /** If set, the next page begins after this version. Otherwise it begins after the name. */
  readonly marker?: string;
  readonly kind: "Version" | "DeleteMarker" | "CommonPrefixes";
  readonly elements: XmlElements;
  /** Set only if `kind` is "Version". */
  readonly object?: ListedObject;
}

export async function listObjectVersions(call: Call): Promise<S3Response> {
  const { query, atMs } = call.request;
  const encoded = encoder(call);
  const limit = limitIn(call, "max-keys");
  const keyMarker = query.get("key-marker") ?? "";
  const idMarker = query.get("version-id-marker") ?? "";
  const delimiter = query.get("delimiter") || undefined;
  if (idMarker !== "" && keyMarker === "") throw invalidValue("version-id-marker", idMarker);
  const { shown, next } = await (atMs === undefined
    ? itemPage(call, keyMarker, idMarker, limit)
    : itemPageOfView(call, keyMarker, limit));
  const page = {
    Name: listedName(call),
    Prefix: encoded(query.get("prefix") ?? ""),
    KeyMarker: encoded(keyMarker),
    VersionIdMarker: idMarker,
    NextKeyMarker: next && encoded(next.name),
    NextVersionIdMarker: next?.marker,
    MaxKeys: limit,
    Delimiter: delimiter === undefined ? undefined : encoded(delimiter),
    EncodingType: query.get("encoding-type"),
    IsTruncated: next !== undefined,
  };
  const metadata = await listedMetadata(
    call,
    shown.map(({ object }) => object),
  );
  const listed = shown.map(({ kind, elements }, at) => ({ [kind]: { ...elements, ...metadata[at] } }));
  return { body: xml("ListVersionsResult", page, ...listed) };
}

interface ItemPage {
  readonly shown: readonly Item[];
  readonly next: Pick<Item, "name" | "marker"> | undefined;
}

async function itemPage(call: Call, keyMarker: string, idMarker: string, limit: number): Promise<ItemPage> {
  // One item more than asked for shows that there is another page.
  const items = limit === 0 ? [] : await itemsAfter(call, keyMarker, idMarker, limit + 1);
  const next = items.length > limit ? items[limit - 1] : undefined;
  return { shown: items.slice(0, limit), next };
}

/** Each object of a view has only the null version. */
async function itemPageOfView(call: Call, keyMarker: string, limit: number): Promise<ItemPage> {
  const { entries, next } = await pageOf(call, keyMarker, limit);
  const shown = entries.flatMap((entry) => listedItems(call, entry, []) ?? []);
  return { shown, next: next === undefined ? undefined : { name: next } };
}

/** The first `count` items after the markers, in order. */
async function itemsAfter(call: Call, keyMarker: string, idMarker: string, count: number): Promise<readonly Item[]> {
  const { bucket, query } = call.request;
  const { versioned } = await call.buckets.require(bucket);
  const items: Item[] = [];
  if (idMarker !== "" && keyMarker.startsWith(query.get("prefix") ?? "") && commonPrefixOf(call, keyMarker) === undefined) {
    const path = nameOf({ bucket, key: keyMarker });
    const named = parseId(idMarker, "version-id-marker");
    const below =
      named?.version ??
      (await storedAs({ ...forListing(call), buckets: call.buckets }, path, versioned, NULL).next()).value?.version;
    for await (const item of versionsOf(call, keyMarker, versioned, below)) if (items.push(item) === count) break;
  }
  for (let after: string | undefined = keyMarker; after !== undefined && items.length < count;) {
    // The first page is enough, unless some of its names have no visible version.
    const { entries, next } = await pageOf(call, after, after === keyMarker ? count : NAMES_MAX, versioned);
    const ahead = Math.min(count, FILES_IN_FLIGHT);
    for (let from = 0; from < entries.length && items.length < count; from += ahead)
      items.push(...(await itemsOf(call, entries.slice(from, from + ahead), versioned, count - items.length)));
    after = next;
  }
  return items;
}

/** The first `count` items of these entries. The heads that have to be read for them are read at the same time. */
async function itemsOf(call: Call, entries: readonly NameEntry[], periods: Periods, count: number): Promise<readonly Item[]> {
  const begun = entries.map(async (entry): Promise<{ first: readonly Item[]; rest?: AsyncIterable<Item> }> => {
    const listed = listedItems(call, entry, periods);
    if (listed !== undefined) return { first: listed };
    if (entry.group) {
      const isShown = await call.buckets.hasVersions(periods, nameOf({ ...call.request, key: entry.name }));
      return { first: isShown ? [prefixItem(call, entry.name)] : [] };
    }
    const rest = versionsOf(call, entry.name, periods);
    const { value } = await rest.next();
    return { first: value === undefined ? [] : [value], rest };
  });
  const items: Item[] = [];
  for (const { first, rest } of await Promise.all(begun)) {
    if (items.push(...first) === count) return items;
    if (rest !== undefined) for await (const item of rest) if (items.push(item) === count) return items;
  }
  return items;
}

/** The item of an entry, if it has one. Undefined if the catalogue does not know enough, and heads have to be read. */
function listedItems(call: Call, entry: NameEntry, periods: Periods): readonly [] | readonly [Item] | undefined {
  const { name, group, deleted, version, writtenAtMs, sizeBytes, soleOperation } = entry;
  if (group) return periods.length === 0 ? [prefixItem(call, name)] : undefined;
  const isVersioned = hasBegun(periods, writtenAtMs);
  const id = soleOperation && isKept(periods, writtenAtMs) ? ownId({ version, random: soleOperation }) : undefined;
  if (isVersioned && id === undefined) return undefined;
  if (deleted) return [];
  const attributes = { id: id ?? NULL, isLatest: true, writtenAtMs };
  const elements = { ...elementsOf(call, name, attributes), ...contentOf(etagIn(entry), sizeBytes, entry.labels) };
  return [{ name, marker: id, kind: "Version", elements, object: { key: name, versionId: id, version } }];
}

function prefixItem(call: Call, name: string): Item {
  return { name, kind: "CommonPrefixes", elements: { Prefix: encoder(call)(name) } };
}

async function* versionsOf(call: Call, key: string, periods: Periods, below?: number): AsyncGenerator<Item, undefined> {
  for await (const { id, version, isLatest } of shownVersions(
    forListing(call),
    nameOf({ ...call.request, key }),
    periods,
    below,
  )) {
    const elements = elementsOf(call, key, { id, isLatest, writtenAtMs: version.writtenAtMs });
    // The marker uses the version number even for the null version, which may be replaced before the next page is read.
    const item = { name: key, marker: ownId(storedId(version)) };
    if (version.tombstone) yield { ...item, kind: "DeleteMarker", elements };
    else {
      const object = { key, versionId: id, version: version.version };
      const content = contentOf(etagOf(version), version.sizeBytes, labelsOf(version.headers));
      yield { ...item, kind: "Version", elements: { ...elements, ...content }, object };
    }
  }
}

type VersionAttributes = Pick<ShownVersion, "id" | "isLatest"> & { readonly writtenAtMs: number };

function elementsOf(call: Call, key: string, { id, isLatest, writtenAtMs }: VersionAttributes): XmlElements {
  const LastModified = new Date(writtenAtMs).toISOString();
  return { Key: encoder(call)(key), VersionId: id, IsLatest: isLatest, LastModified, Owner: OWNER };
}

function contentOf(etag: string, sizeBytes: number, labels: number | undefined): XmlElements {
  return { ETag: `"${etag}"`, Size: sizeBytes, ...labelElements(labels) };
}
