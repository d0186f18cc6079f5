/** What a file in a cluster has besides its content, time and mode: which of it a sync carries, and which a copy lacks. */

import type { FileVersion } from "../../client/types.ts";
import { typedName } from "../../core/base/path.ts";
import { andList } from "../../core/base/text.ts";
import { LOCK } from "../../core/cluster/retention/locks.ts";
import { hasCustomerKey } from "../../core/register/customer-key.ts";
import { LASTING_HEADERS } from "../../core/register/file-attributes.ts";
import {
  CHECKSUM,
  PARTS,
  PUBLIC_ACL,
  REDIRECT,
  STORAGE_CLASS,
  TAGGING,
  TYPE_DEFAULT,
} from "../../frontends/s3-protocol/attributes.ts";

export type Properties = Pick<FileVersion, "contentType" | "metadata" | "headers" | "owner">;

/** The properties of a local file. */
export const NO_PROPERTIES: Properties = { contentType: "", metadata: {}, headers: {} };

/** The headers that the writer of an object chooses, including its tags. */
const CHOSEN = [...LASTING_HEADERS, STORAGE_CLASS, REDIRECT];

/** Each kind of property as text that can be compared. The text is empty if the file has none of that kind. */
const KINDS = {
  "content types": ({ contentType }) => (contentType === TYPE_DEFAULT ? "" : contentType),
  headers: ({ headers }) => textOf(headers, (name) => name !== TAGGING && CHOSEN.includes(name)),
  metadata: ({ metadata }) => textOf(metadata),
  tags: ({ headers }) => textOf(Object.fromEntries(new URLSearchParams(headers[TAGGING]))),
  locks: ({ headers }) => (headers[LOCK.MODE] ?? "") + (headers[LOCK.UNTIL] ?? "") + (headers[LOCK.HOLD] === "ON" ? "held" : ""),
  "public ACLs": ({ headers }) => (headers[PUBLIC_ACL] ? "public" : ""),
  owners: ({ owner }) => (owner ? `${owner.uid}:${owner.gid}` : ""),
} satisfies Record<string, (properties: Properties) => string>;

function textOf(values: Properties["headers"], isWanted = (_name: string): boolean => true): string {
  return Object.entries(values)
    .filter(([name]) => isWanted(name))
    .map((entry) => JSON.stringify(entry))
    .sort()
    .join();
}

/**
 * What a copy in a cluster gets. Locks and ACLs stay behind, because the target's bucket decides about its own protection.
 * The ETag and the checksums describe the content, so they are true of the copy as well, unless they need a client's key. Of such
 * objects, only the empty marker of a directory is ever copied.
 */
export function carried({ contentType, metadata, headers }: Properties): Omit<Properties, "owner"> {
  const isOfContent = (name: string) => name === "etag" || name === PARTS || name.startsWith(CHECKSUM);
  const isCarried = (name: string) => CHOSEN.includes(name) || (isOfContent(name) && !hasCustomerKey({ headers }));
  return { contentType, metadata, headers: Object.fromEntries(Object.entries(headers).filter(([name]) => isCarried(name))) };
}

/**
 * How a file with the right content gets the properties of its source. Headers can change in place, but the content type and the
 * metadata need a new version. A source without any properties may be a copy that has lost them, so it removes none.
 */
export function updateFor(source: Properties, target: Properties): "none" | "in place" | "new version" {
  const differs = (kind: keyof typeof KINDS) => KINDS[kind](source) !== KINDS[kind](target);
  if (source.contentType + KINDS.metadata(source) + KINDS.headers(source) + KINDS.tags(source) === "") return "none";
  if (source.contentType !== target.contentType || differs("metadata")) return "new version";
  return differs("headers") || differs("tags") ? "in place" : "none";
}

/** The change in place that gives a file these headers and tags, and removes its others. */
export function headerChanges({ headers }: Properties): Properties["headers"] {
  return Object.fromEntries(CHOSEN.map((name) => [name, headers[name] ?? ""]));
}

/** Collects the kinds of properties that copies lack, each with the first file that is an example of it. */
export class LackingProperties {
  readonly #examples = new Map<string, string>();

  compare(location: string, original: Properties, copy: Properties): void {
    for (const [kind, text] of Object.entries(KINDS)) {
      if (!this.#examples.has(kind) && text(original) !== "" && text(original) !== text(copy)) this.#examples.set(kind, location);
    }
  }

  get kinds(): readonly string[] {
    return Object.keys(KINDS).filter((kind) => this.#examples.has(kind));
  }

  /** As in "metadata and tags (such as those of /a)". The text is empty if nothing is lacking. */
  get text(): string {
    const byExample = Map.groupBy(this.kinds, (kind) => this.#examples.get(kind) ?? "");
    return [...byExample]
      .map(([location, kinds]) => `${andList(kinds)} (such as those of ${typedName(location)})`)
      .join(", and ");
  }
}
