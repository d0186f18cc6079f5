/**
 * Reads the pages of another service's listing. What is not listed is not imported, and may be deleted, so a page counts only
 * if it is whole and says how the listing goes on. Keys may come in any order.
 */

import { uriEncoded } from "../../core/base/uri.ts";
import type { Origin } from "../s3-protocol/attributes.ts";
import type { XmlNode } from "../s3-protocol/parse-xml.ts";
import { wrongAnswer } from "./connection.ts";
import { parseEtag } from "./etag.ts";

/** The current version of an object, or any version in a listing of all versions. */
export interface RemoteObject {
  readonly key: string;
  readonly sizeBytes: number;
  /** Without quotes. Empty: the service has none. */
  readonly etag: string;
  /** Undefined: the current version. */
  readonly versionId?: string;
  readonly modifiedAt?: string;
  /** Undefined for the standard class, which some services name and others omit. */
  readonly storageClass?: string;
  readonly isDeleteMarker?: boolean;
  /** Undefined: the service does not say. */
  readonly isLatest?: boolean | undefined;
  /** The IDs and times that it had before it was copied to the service. Listings do not have them. */
  readonly origins?: readonly Origin[];
}

export interface Page {
  readonly objects: readonly RemoteObject[];
  /** The query parameters that ask for the next page. Undefined: this is the last one. */
  readonly next: string | undefined;
  /** The key whose versions may continue on the next page. */
  readonly openKey?: string | undefined;
}

/** Begins the `next` of a page in version 1 of ListObjects. */
export const MARKER = "marker=";

export function brokenListing(why: string) {
  return wrongAnswer(`the listing of the other service is broken: ${why}`);
}

/**
 * A page of ListObjects. A service that has only version 1 ignores the request for version 2, and answers without a token.
 * @param asked the `next` of the page before
 * @throws TransientError
 */
export function parseObjectsPage(page: XmlNode, prefix: string, asked = ""): Page {
  const isEncoded = hasEncodedKeys(page);
  const objects = page.all("Contents").map((node) => objectIn(isEncoded, node, prefix));
  if (Number(page.textOf("KeyCount")) > objects.length) throw brokenListing("a page has fewer objects than it says");
  if (!isTruncated(page)) return { objects, next: undefined };
  if (page.textOf("NextContinuationToken") || asked.startsWith("continuation-token="))
    return { objects, next: `continuation-token=${uriEncoded(continuationIn(page, "NextContinuationToken"))}` };
  // Version 1 need not send a marker. Some services send it without encoding, although they encode the keys.
  const [lastKey, given] = [objects.at(-1)?.key, page.textOf("NextMarker")];
  const isLastKey = lastKey !== undefined && (!given || given === lastKey);
  return {
    objects,
    next: `${MARKER}${uriEncoded(isLastKey ? lastKey : decoded(isEncoded, continuationIn(page, "NextMarker")))}`,
  };
}

/** Whether the keys of a page that was requested with URL encoding may have been encoded otherwise than the page says. */
export function hasDoubtfulEncoding(page: XmlNode): boolean {
  const keys = page.children.flatMap((node) => node.textOf("Key") ?? []);
  if (!hasEncodedKeys(page)) return keys.some((key) => /%[0-9a-f]{2}|\+/i.test(key));
  return keys.some((key) => /[^!-~]|%(?![0-9a-f]{2})/i.test(key));
}

/** A page of ListObjectVersions. @throws TransientError */
export function parseVersionsPage(page: XmlNode, prefix: string): Page {
  const nodes = page.children.filter(({ name }) => name === "Version" || name === "DeleteMarker");
  const isEncoded = hasEncodedKeys(page);
  const objects = nodes.map((node) => ({
    ...objectIn(isEncoded, node, prefix),
    versionId: node.textOf("VersionId") || "null",
    isDeleteMarker: node.name === "DeleteMarker",
    isLatest: booleanIn(node, "IsLatest"),
  }));
  if (!isTruncated(page)) return { objects, next: undefined };
  const marker = decoded(isEncoded, continuationIn(page, "NextKeyMarker"));
  const id = page.textOf("NextVersionIdMarker");
  // MinIO adds its own state to the marker.
  const open = objects.map(({ key }) => key).filter((key) => marker.startsWith(key));
  return {
    objects,
    next: `key-marker=${uriEncoded(marker)}${id ? `&version-id-marker=${uriEncoded(id)}` : ""}`,
    openKey: open.toSorted((a, b) => b.length - a.length)[0] ?? objects.at(-1)?.key,
  };
}

/** The versions of each object, oldest first. */
export async function* groupByKey(pages: AsyncIterable<Page>): AsyncGenerator<readonly RemoteObject[]> {
  const groups = new Map<string, Map<string | undefined, RemoteObject>>();
  for await (const { objects, next, openKey } of pages) {
    if (objects.length === 0 && next !== undefined) continue;
    for (const object of objects) groups.set(object.key, (groups.get(object.key) ?? new Map()).set(object.versionId, object));
    for (const [key, versions] of groups) {
      if (key === openKey) continue;
      groups.delete(key);
      yield oldestFirst([...versions.values()]);
    }
  }
}

/** Most services list the newest first. Some list the oldest first, and some list all delete markers apart from the versions. */
function oldestFirst(listed: readonly RemoteObject[]): readonly RemoteObject[] {
  const timeOf = ({ modifiedAt = "" }: RemoteObject) => Date.parse(modifiedAt);
  const contents = listed.filter(({ isDeleteMarker }) => !isDeleteMarker);
  const [first, last] = [contents[0], contents.at(-1)];
  const isAscending = first && last && !first.isLatest && (last.isLatest || timeOf(first) < timeOf(last));
  const versions = isAscending ? [...listed] : listed.toReversed();
  if (versions.some(({ isDeleteMarker }) => isDeleteMarker)) versions.sort((a, b) => timeOf(a) - timeOf(b) || 0);
  return versions.sort((a, b) => Number(a.isLatest === true) - Number(b.isLatest === true));
}

function isTruncated(page: XmlNode): boolean {
  if (page.first("CommonPrefixes")?.textOf("Prefix")) throw brokenListing("it names a directory instead of the objects in it");
  const said = booleanIn(page, "IsTruncated");
  if (said === undefined) throw brokenListing("a page does not say whether it is the last one");
  return said;
}

function booleanIn(node: XmlNode, name: string): boolean | undefined {
  const text = node.textOf(name)?.trim().toLowerCase();
  return text === "true" || text === "false" ? text === "true" : undefined;
}

function continuationIn(page: XmlNode, name: string): string {
  const text = page.textOf(name);
  if (!text) throw brokenListing(`a page is not the last one, but has no ${name}`);
  return text;
}

function objectIn(isEncoded: boolean, node: XmlNode, prefix: string): RemoteObject {
  const key = decoded(isEncoded, node.textOf("Key") ?? "");
  if (key === "") throw brokenListing("an object has no key");
  if (!key.startsWith(prefix)) throw brokenListing(`${JSON.stringify(key)} does not begin with the prefix`);
  const size = node.name === "DeleteMarker" ? "0" : (node.textOf("Size")?.trim() ?? "");
  if (!/^\d{1,15}$/.test(size)) throw brokenListing(`${JSON.stringify(key)} has no size`);
  const storageClass = node.textOf("StorageClass") ?? "STANDARD";
  return {
    key,
    sizeBytes: Number(size),
    etag: parseEtag(node.textOf("ETag")),
    modifiedAt: node.textOf("LastModified") ?? "",
    ...(storageClass !== "STANDARD" && { storageClass }),
  };
}

/** Some services ignore the request to encode keys. This searches all elements of the page, so do not call it for each key. */
function hasEncodedKeys(page: XmlNode): boolean {
  return page.textOf("EncodingType") === "url";
}

function decoded(isEncoded: boolean, key: string): string {
  if (!isEncoded) return key;
  try {
    return decodeURIComponent(key.replaceAll("+", " "));
  } catch {
    throw brokenListing(`${JSON.stringify(key)} is not encoded as the page says`);
  }
}
