/**
 * An extension of GetObject, with which imports and mirrors carry a version with a client's key (core/register/customer-key.ts)
 * to another qdfs store without that key. `?qdfs-stored=content` returns the stored bytes, and `?qdfs-stored=seal` a document
 * with the headers that describe them. That takes a second request, because a key envelope can be too large for an HTTP header.
 */
import * as v from "valibot";
import type { FileVersion } from "../../client/types.ts";
import { checksumOf } from "../../core/base/checksum.ts";
import { parseJson } from "../../core/base/json.ts";
import { hasCustomerKey, KEY_ENVELOPE } from "../../core/register/customer-key.ts";
import { CHECKSUM, PARTS } from "./attributes.ts";

export const STORED = "qdfs-stored";
/** The header of the answer with the stored bytes. It is the checksum of the document that belongs to them. */
export const ENVELOPE_ID = "x-qdfs-seal-id";

const EnvelopeDocument = v.object({ checksum: v.string(), headers: v.record(v.string(), v.string()) });
type EnvelopeDocument = v.InferOutput<typeof EnvelopeDocument>;

function describedBy({ checksum, headers }: EnvelopeDocument): EnvelopeDocument {
  const names = Object.keys(headers).filter((name) => name === KEY_ENVELOPE || name === PARTS || name.startsWith(CHECKSUM));
  return { checksum, headers: Object.fromEntries(names.sort().map((name) => [name, headers[name] ?? ""])) };
}

export function envelopeDocumentOf(version: FileVersion): string {
  return JSON.stringify(describedBy(version));
}

export function envelopeIdOf(document: string): string {
  return checksumOf(Buffer.from(document));
}

/** Undefined: the text is not such a document. Other headers are dropped, so a source cannot set locks or ACLs in this way. */
export function parseEnvelopeDocument(text: string): EnvelopeDocument | undefined {
  const parsed = v.safeParse(EnvelopeDocument, parseJson(text));
  return parsed.success && hasCustomerKey(parsed.output) ? describedBy(parsed.output) : undefined;
}
