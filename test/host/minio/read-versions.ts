/** Reads and verifies an object as a move does, without a cluster. */
import { openDrives } from "../../../src/host/minio/drives.ts";
import { requireStorable, storedHeadersOf } from "../../../src/host/minio/stored-object.ts";
import { unsealObject } from "../../../src/host/minio/unseal.ts";
import { verifiedBlocks } from "../../../src/host/minio/verify-version.ts";
import { readVoted } from "../../../src/host/minio/vote.ts";

/** The versions that have content, oldest first. */
export async function readVersions(roots: string[], path: string, kmsKey?: Uint8Array, hasRandomEtags = false) {
  const { directory, versions } = unsealObject(readVoted(openDrives(roots), path), path, { kmsKey, canEncrypt: true });
  const read: { text: string; etag: string; checksum: string | undefined }[] = [];
  for (const content of versions.flatMap((version) => version.content ?? [])) {
    requireStorable(content);
    const etags: string[] = [];
    const blocks = await Array.fromAsync(verifiedBlocks(directory, content, { hasRandomEtags }, (etag) => etags.push(etag)));
    read.push({
      text: String(Buffer.concat(blocks)),
      etag: etags[0],
      checksum: storedHeadersOf(content)["x-amz-checksum-sha256"],
    });
  }
  return read;
}
