/**
 * An extension of GetObject, with which imports and mirrors carry a sealed version (core/register/sealed.ts) to another qdfs
 * store without its key. `?qdfs-stored=content` returns the stored bytes, and `?qdfs-stored=seal` a document with the headers
 * that describe them. That takes a second request, because a seal can be too large for an HTTP header.
 */
import * as v from "valibot";
import type { FileVersion } from "../../client/types.ts";
import { checksumOf } from "../../core/base/checksum.ts";
import { parseJson } from "../../core/base/json.ts";
import { isSealed, SEALED } from "../../core/register/sealed.ts";
import { CHECKSUM, PARTS } from "./attributes.ts";

export const STORED = "qdfs-stored";
/** The header of the answer with the stored bytes. It is the checksum of the document that belongs to them. */
export const SEAL_ID = "x-qdfs-seal-id";

const SealDocument = v.object({ checksum: v.string(), headers: v.record(v.string(), v.string()) });
type SealDocument = v.InferOutput<typeof SealDocument>;

function describedBy({ checksum, headers }: SealDocument): SealDocument {
  const names = Object.keys(headers).filter((name) => name === SEALED || name === PARTS || name.startsWith(CHECKSUM));
  return { checksum, headers: Object.fromEntries(names.sort().map((name) => [name, headers[name] ?? ""])) };
}

export function sealDocumentOf(version: FileVersion): string {
  return JSON.stringify(describedBy(version));
}

export function sealIdOf(document: string): string {
  return checksumOf(Buffer.from(document));
}

/** Undefined: the text is not such a document. Other headers are dropped, so a source cannot set locks or ACLs in this way. */
export function parseSealDocument(text: string): SealDocument | undefined {
  const parsed = v.safeParse(SealDocument, parseJson(text));
  return parsed.success && isSealed(parsed.output) ? describedBy(parsed.output) : undefined;
}
