/** Lists the versions of all objects. Like every S3 listing, it fails rather than return an incomplete result. */

import type { Periods } from "../../../core/cluster/retention/versioning.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import type { NameEntry } from "../../../core/wire/messages.ts";
import { labelElements, labelsOf } from "../../../core/wire/object-labels.ts";
import { hasBegun, NULL, ownId, storedId } from "../../buckets/versions.ts";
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
  const delimiter = query.get("delimiter");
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
  const items: Item[] = [];
  // One item more than asked for shows that there is another page.
  if (limit > 0) for await (const item of itemsAfter(call, keyMarker, idMarker, limit)) if (items.push(item) > limit) break;
  const next = items.length > limit ? items[limit - 1] : undefined;
  return { shown: items.slice(0, limit), next };
}

/** Each object of a view has only the null version. */
async function itemPageOfView(call: Call, keyMarker: string, limit: number): Promise<ItemPage> {
  const { entries, next } = await pageOf(call, keyMarker, limit);
  const items = await Promise.all(entries.map((entry) => Array.fromAsync(itemsOf(call, entry, []))));
  return { shown: items.flat(), next: next === undefined ? undefined : { name: next } };
}

/** Yields all items after the markers, in order. Prefetches the versions of a few objects, but not many more than `limit`. */
async function* itemsAfter(call: Call, keyMarker: string, idMarker: string, limit: number): AsyncGenerator<Item, undefined> {
  const { bucket, query } = call.request;
  const { versioned } = await call.buckets.require(bucket);
  if (idMarker !== "" && keyMarker.startsWith(query.get("prefix") ?? "") && commonPrefixOf(call, keyMarker) === undefined) {
    const path = nameOf({ bucket, key: keyMarker });
    const named = parseId(idMarker, "version-id-marker");
    const below = named?.version ?? (await storedAs(call, path, versioned, NULL).next()).value?.version;
    yield* versionsOf(call, keyMarker, versioned, below);
  }
  const ahead = Math.min(limit + 1, FILES_IN_FLIGHT);
  for (let after: string | undefined = keyMarker; after !== undefined; ) {
    const { entries, next } = await pageOf(call, after, NAMES_MAX, versioned.length > 0);
    for (let from = 0; from < entries.length; from += ahead) {
      const some = entries.slice(from, from + ahead).map((entry) => itemsOf(call, entry, versioned));
      const firsts = await Promise.all(some.map((items) => items.next()));
      for (const [at, items] of some.entries()) {
        const first = firsts[at];
        if (first?.value !== undefined) yield first.value;
        yield* items;
      }
    }
    after = next;
  }
}

async function* itemsOf(call: Call, entry: NameEntry, periods: Periods): AsyncGenerator<Item, undefined> {
  const { name, group, deleted, writtenAtMs, sizeBytes } = entry;
  if (group) {
    const isShown = periods.length === 0 || (await call.buckets.hasVersions(periods, nameOf({ ...call.request, key: name })));
    if (isShown) yield { name, kind: "CommonPrefixes", elements: { Prefix: encoder(call)(name) } };
  } else if (hasBegun(periods, writtenAtMs)) yield* versionsOf(call, name, periods);
  else if (!deleted) {
    const attributes = { id: NULL, isLatest: true, writtenAtMs };
    const elements = { ...elementsOf(call, name, attributes), ...contentOf(etagIn(entry), sizeBytes, entry.labels) };
    yield { name, kind: "Version", elements, object: { key: name, version: entry.version } };
  }
}

async function* versionsOf(call: Call, key: string, periods: Periods, below?: number): AsyncGenerator<Item, undefined> {
  for await (const { id, version, isLatest } of shownVersions(call, nameOf({ ...call.request, key }), periods, below)) {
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
