/** What a DataNode sends to get keys. */
import { keyFromSeed, publicPartOf, signatureOf, textForTlsKey } from "../../src/core/access/keys.ts";
import type { EnrollRequest } from "../../src/core/wire/generated/messages.ts";

/** `fill`: the same one makes the same keys. */
export function newcomer(fill: number, diskId = ""): EnrollRequest {
  const own = keyFromSeed(Buffer.alloc(16, fill));
  const key = publicPartOf(own);
  return { key, tlsKey: key, diskId, clusterId: "", proof: signatureOf(textForTlsKey(key), own) };
}
