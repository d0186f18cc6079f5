/** Verifies the content of one of MinIO's versions. The hash of a block does not show that the block belongs to that version. */
import { createHash } from "node:crypto";
import { inOnePart } from "../../frontends/s3/import/matching.ts";
import {
  CHECKSUM_ALGORITHMS,
  type Checksum,
  checksumStream,
  headerOf,
  isChecksum,
} from "../../frontends/s3-protocol/checksums.ts";
import { blocksOf } from "./content.ts";
import type { Pace } from "./pace.ts";
import type { MoveProgress } from "./progress.ts";
import { etagOf, storedHeadersOf } from "./stored-object.ts";
import { isEncrypted } from "./transform.ts";
import { damaged } from "./unreadable.ts";
import type { StoredContent } from "./xl-meta.ts";

/** Under `--no-compat`, MinIO stores a random UUID instead of the MD5. One real MD5 in 64 has the same form. */
export function mayBeRandomEtag(etag: string): boolean {
  return /^[0-9a-f]{12}4[0-9a-f]{3}[89ab][0-9a-f]{15}$/.test(etag);
}

export interface EtagRules {
  /** The owner says that MinIO has run with `--no-compat`. */
  readonly hasRandomEtags?: boolean | undefined;
}

/**
 * Yields the content, which is verified only once the generator has ended.
 * @param onEtag gets the ETag for the copy at the end. A random one is marked, so that no client takes it for an MD5.
 * @throws QdfsError CORRUPT, LOCAL_FILE
 */
export async function* verifiedBlocks(
  directory: string,
  content: StoredContent,
  { hasRandomEtags }: EtagRules,
  onEtag?: (etag: string) => void,
): AsyncGenerator<Uint8Array> {
  const etag = etagOf(content);
  const md5 = /^[0-9a-f]{32}$/i.test(etag) ? createHash("md5") : undefined;
  const mayBeRandom = mayBeRandomEtag(etag);
  const sent = mayBeRandom ? await clientChecksumOf(content) : undefined;
  // Compressed and encrypted content has checksums of its own.
  const checksParity = (md5 === undefined || mayBeRandom) && content.transform === undefined;
  for await (const block of blocksOf(directory, content, { checksParity })) {
    md5?.update(block);
    sent?.stream.update(block);
    yield block;
  }
  const differs = md5 !== undefined && md5.digest("hex") !== etag.toLowerCase();
  if (differs && !mayBeRandom) throw damaged("its content does not match its ETag");
  if (differs && sent?.expected.equals(sent.stream.digest()) === false) throw damaged("its content does not match its checksum");
  // Only a checksum or the authentication of encrypted content tells a random ETag from the MD5 of other content.
  if (differs && sent === undefined && !isEncrypted(content.transform) && !hasRandomEtags)
    throw damaged(
      "its content does not match its ETag. That is no damage if MinIO stored it under --no-compat: then add that flag",
    );
  onEtag?.(differs ? inOnePart(etag) : etag);
}

/** The checksum of the whole content that the client sent with its upload, if any. */
async function clientChecksumOf(content: StoredContent): Promise<{ expected: Buffer; stream: Checksum } | undefined> {
  const headers = storedHeadersOf(content);
  for (const algorithm of CHECKSUM_ALGORITHMS) {
    const value = headers[headerOf(algorithm)] ?? "";
    if (isChecksum(algorithm, value)) return { expected: Buffer.from(value, "base64"), stream: await checksumStream(algorithm) };
  }
  return undefined;
}

/** @throws QdfsError CORRUPT, LOCAL_FILE */
export async function verifyVersion(
  { pace, progress, hasRandomEtags }: EtagRules & { readonly pace: Pace; readonly progress?: MoveProgress },
  directory: string,
  content: StoredContent,
): Promise<void> {
  for await (const block of verifiedBlocks(directory, content, { hasRandomEtags })) {
    await pace.next();
    progress?.advance(0, block.length);
  }
  progress?.advance(1, 0);
}
