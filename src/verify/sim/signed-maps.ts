/**
 * The SuperNode of a simulated cluster signs its maps, and the DataNodes their commit counts (P34), as in a secure cluster. A
 * hash is enough for this: nobody in a simulation forges a signature, and a hash is the same in every run.
 */
import { createHash } from "node:crypto";
import { checkSignature, signedMap } from "../../access/map-signature.ts";
import type { CountKey } from "../../access/signed-count.ts";
import type { ClusterMap } from "../../wire/messages.ts";

function signatureOf(text: Uint8Array, by = "the SuperNode"): Buffer {
  return createHash("sha256").update(`signed by ${by}\n`).update(text).digest();
}

export function signed(map: ClusterMap): ClusterMap {
  return signedMap(map, (text) => signatureOf(text));
}

/** @throws QdfsError BAD_REQUEST */
export function checkMap(map: ClusterMap): void {
  checkSignature(map, (text, signature) => signatureOf(text).equals(signature), true);
}

/** Copies of a disk have the same key. */
export function countKeyOn(diskId: string): CountKey {
  const sign = (text: Buffer): Buffer => signatureOf(text, diskId);
  return { everyMs: 0, sign, isSigned: (text, signature) => sign(text).equals(signature) };
}
