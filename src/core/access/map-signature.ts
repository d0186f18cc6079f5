/**
 * The signature of the SuperNode in the maps of a secure cluster. With it, a DataNode can pass on a map (P5), but not forge one.
 *
 * An encoded map has three parts: what everybody may know, the signature, and the accounts with the paths of the disks. The
 * signature covers the first part and the SHA-256 of the last one, which it also contains. So a server can send the map without
 * the last part, and people can still verify it.
 */
import { createHash } from "node:crypto";
import { NO_BYTES } from "../base/bytes.ts";
import { QdfsError } from "../base/errors.ts";
import { mapCodec } from "../wire/codec.ts";
import type { ClusterMap, MapSignature } from "../wire/generated/messages.ts";
import { StrictReader } from "../wire/strict-reader.ts";

/** Field 1000 of ClusterMap, with the wire type of a message. */
const SIGNATURE_TAG = (1000 << 3) | 2;

/** Signs a text with the cluster key. */
export type Sign = (text: Uint8Array) => Uint8Array;
/** Whether this is the signature of the cluster key for the text. */
export type IsSigned = (text: Uint8Array, signature: Uint8Array) => boolean;

function sha256(bytes: Uint8Array): Buffer {
  return createHash("sha256").update(bytes).digest();
}

/** The text to sign. Its prefix distinguishes it from everything else that the cluster key signs. */
function textFor(known: Uint8Array, accounts: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from("qdfs cluster map\n"), sha256(known), accounts]);
}

/**
 * The map with a signature, for the SuperNode. Any change invalidates it. `signAsFormer`: signs with the former cluster key, for
 * those who do not know the new one yet.
 */
export function signedMap(map: ClusterMap, sign: Sign, signAsFormer?: Sign): ClusterMap {
  const all = mapCodec.encode({ ...map, signature: null });
  const known = mapCodec.encode({ ...map, signature: null, accounts: [], directories: [] });
  const accounts = sha256(all.subarray(known.length)); // fields are written in the order of their numbers
  const text = textFor(known, accounts);
  return { ...map, signature: { accounts, value: sign(text), former: signAsFormer?.(text) ?? NO_BYTES } };
}

/** The parts of an encoded map. The signature is at the end of `shown`. Undefined: it has none. */
function partsOf(bytes: Uint8Array) {
  const reader = new StrictReader(bytes);
  while (reader.pos < reader.len) {
    const end = reader.pos;
    const tag = reader.exact32();
    reader.skip(tag);
    if (tag !== SIGNATURE_TAG) continue;
    return { known: bytes.subarray(0, end), shown: bytes.subarray(0, reader.pos), accounts: bytes.subarray(reader.pos) };
  }
  return undefined;
}

function isGenuine({ accounts, value, former = NO_BYTES }: MapSignature, known: Uint8Array, isSigned: IsSigned): boolean {
  const text = textFor(known, accounts);
  return isSigned(text, value) || (former.length > 0 && isSigned(text, former));
}

/**
 * Checks a received map. `isWhole`: it must have the accounts, as servers need them. If a server took a map without them, it
 * would refuse everybody.
 * @throws QdfsError BAD_REQUEST
 */
export function checkSignature(map: ClusterMap, isSigned: IsSigned, isWhole: boolean): void {
  const { signature } = map;
  const parts = signature ? partsOf(mapCodec.encode(map)) : undefined; // the bytes that were received (wire/as-received.ts)
  if (!signature || !parts || !isGenuine(signature, parts.known, isSigned))
    throw new QdfsError("BAD_REQUEST", "the cluster map is invalid: the SuperNode has not signed it");
  if ((isWhole || parts.accounts.length > 0) && !sha256(parts.accounts).equals(signature.accounts))
    throw new QdfsError("BAD_REQUEST", "the cluster map is invalid: its accounts are missing, or were changed");
}

/** Cache of maps without their accounts, keyed by the full map, because many clients request the same one. */
const shown = new WeakMap<ClusterMap, ClusterMap>();

/** The same map without its accounts and the paths of its disks. Its signature stays valid. */
export function withoutAccounts(map: ClusterMap): ClusterMap {
  let rest = shown.get(map);
  if (rest === undefined) {
    const parts = map.signature ? partsOf(mapCodec.encode(map)) : undefined;
    rest = parts === undefined ? { ...map, accounts: [], directories: [] } : mapCodec.decode(parts.shown);
    shown.set(map, rest);
  }
  return rest;
}
