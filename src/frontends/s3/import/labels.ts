/**
 * The *labels* of a version are what can change while its content stays: tags, legal hold, retention and metadata. An import
 * records a fingerprint of each, so that a later one can tell a change at the source from a change in this cluster. Pure.
 */
import type { ObjectAttributes } from "../../../client/objects.ts";
import type { FileVersion } from "../../../client/types.ts";
import { checksumOf } from "../../../core/base/checksum.ts";
import type { Path } from "../../../core/base/ids.ts";
import { LOCK, mayRelock, retainedUntilMs } from "../../../core/cluster/retention/locks.ts";
import { HEADERS_BYTES_MAX } from "../../../core/limits.ts";
import { headerBytes } from "../../../core/register/customer-key.ts";
import { LASTING_HEADERS } from "../../../core/register/file-attributes.ts";
import { IMPORTED, REDIRECT, TAGGING, tagsOf } from "../../s3-protocol/attributes.ts";
import { MINIO_META } from "./attributes.ts";

type Headers = FileVersion["headers"];
type Labelled = ObjectAttributes & { readonly headers: Headers };

/** In the order of their fingerprints in the header IMPORTED, which begins with that of the path. */
const LABELS = ["tags", "legal hold", "retention", "metadata"] as const;
export type Label = (typeof LABELS)[number];

/** The headers of the labels that change in place. Other metadata needs a new version. */
const AMENDED = { tags: [TAGGING], "legal hold": [LOCK.HOLD], retention: [LOCK.MODE, LOCK.UNTIL], metadata: [] } as const;

/** Each label as a text that can be compared. */
const TEXTS: Readonly<Record<Label, (version: Labelled) => string>> = {
  tags: ({ headers }) => sortedTags(headers),
  "legal hold": ({ headers }) => (headers[LOCK.HOLD] === "ON" ? "ON" : ""),
  retention: ({ headers }) => (retainedUntilMs(headers) === 0 ? "" : `${headers[LOCK.MODE]} ${retainedUntilMs(headers)}`),
  metadata: ({ contentType, metadata = {}, headers }) =>
    JSON.stringify([contentType, Object.entries(metadata).sort(), Object.entries(headers).filter(isMetadata).sort()]),
};

function sortedTags(headers: Headers): string {
  return headers[TAGGING] ? JSON.stringify([...tagsOf(headers[TAGGING])].sort()) : "";
}

function isMetadata([name]: readonly [string, string]): boolean {
  return (name !== TAGGING && LASTING_HEADERS.includes(name)) || name === REDIRECT || name.startsWith(MINIO_META);
}

export function fingerprint(text: string): string {
  return text && checksumOf(Buffer.from(text)).slice(-8);
}

/** The header that records the labels of a new copy, if there is room for it. */
export function importRecord(path: Path, version: Labelled): Headers {
  return ifRoom(version.headers, [path, ...LABELS.map((label) => TEXTS[label](version))].map(fingerprint));
}

function ifRoom(headers: Headers, fingerprints: readonly string[]): Headers {
  const record = { [IMPORTED]: fingerprints.join() };
  return headerBytes({ ...headers, ...record }) <= HEADERS_BYTES_MAX ? record : {};
}

/** Whether an import has stored the version under this path, and not under another. Undefined: it has no record. */
export function isRecordedFor(path: Path, { headers }: FileVersion): boolean | undefined {
  return headers[IMPORTED]?.startsWith(`${fingerprint(path)},`);
}

/** The amendment that gives a stored version the tags and the lock of the source. It never weakens a lock. */
export function amendmentFor(own: Headers, source: Headers, nowMs: number): Headers {
  const changes: Record<string, string> = {};
  if (sortedTags(own) !== sortedTags(source)) changes[TAGGING] = source[TAGGING] ?? "";
  if (source[LOCK.HOLD] === "ON" && own[LOCK.HOLD] !== "ON") changes[LOCK.HOLD] = "ON";
  const isLonger = retainedUntilMs(source) > retainedUntilMs(own);
  const isStricter = source[LOCK.MODE] === "COMPLIANCE" && own[LOCK.MODE] !== "COMPLIANCE";
  if (!isLonger && !isStricter) return changes;
  const until = (isLonger ? source : own)[LOCK.UNTIL] ?? "";
  const wanted = { [LOCK.MODE]: source[LOCK.MODE] ?? "", [LOCK.UNTIL]: until };
  return { ...changes, ...(mayRelock(own, wanted, nowMs, true) ? wanted : { [LOCK.UNTIL]: until }) };
}

export interface Relabelling {
  /** The amendment. It is empty if there is nothing to amend. */
  readonly headers: Headers;
  /** The labels that the copy gets from the source. For "metadata", the version must be copied again. */
  readonly carried: readonly Label[];
  /** The labels that differ and stay, because they were set in this cluster, or may have been. */
  readonly kept: readonly Label[];
}

export interface RelabelOptions {
  readonly path: Path;
  /** Which labels of the copy may be replaced. "imported": those that nobody has changed since the import. */
  readonly replaces: "all" | "imported" | "none";
  /** False: the source may hide its locks from the key, so the lack of one proves nothing. */
  readonly seesLocks: boolean;
  readonly nowMs: number;
}

/** Compares the labels of a copy with those of its source, and with those that it was imported with. */
export function relabelling(
  own: FileVersion,
  source: Labelled,
  { path, replaces, seesLocks, nowMs }: RelabelOptions,
): Relabelling {
  const stronger = { headers: { ...own.headers, ...amendmentFor(own.headers, source.headers, nowMs) } };
  const isLock = (label: Label): boolean => label === "legal hold" || label === "retention";
  const wanted = (label: Label): Labelled => (isLock(label) && !seesLocks ? stronger : source);
  const recorded = own.headers[IMPORTED]?.split(",").slice(1);
  const mayReplace = (label: Label): boolean => {
    if (replaces !== "imported") return replaces === "all";
    if (recorded !== undefined) return recorded[LABELS.indexOf(label)] === fingerprint(TEXTS[label](own));
    // Without a record, nobody knows which side has changed. The source counts, unless that would weaken a lock.
    return !isLock(label) || TEXTS[label](stronger) === TEXTS[label](wanted(label));
  };
  const differing = LABELS.filter((label) => TEXTS[label](own) !== TEXTS[label](wanted(label)));
  const [carried, kept] = [differing.filter(mayReplace), differing.filter((label) => !mayReplace(label))];
  const changes = carried.flatMap((label) => AMENDED[label].map((name) => [name, wanted(label).headers[name] ?? ""] as const));
  if (changes.length === 0) return { headers: {}, carried, kept };
  const headers = Object.fromEntries(changes);
  const fingerprints = LABELS.map((label, at) =>
    kept.includes(label) ? (recorded?.[at] ?? "?") : fingerprint(TEXTS[label](label === "metadata" ? own : wanted(label))),
  );
  const record = ifRoom({ ...own.headers, ...headers }, [fingerprint(path), ...fingerprints]);
  return { headers: { ...headers, [IMPORTED]: record[IMPORTED] ?? "" }, carried, kept };
}
