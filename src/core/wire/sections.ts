/**
 * A large shard consists of *sections*, whose checksums are in its stripe (P72). So a part of a chunk can be read and verified
 * without the rest of its shard. A shard without such checksums is one section.
 */
import { CHECKSUM_BYTES, checksumOf, formatChecksum } from "../base/checksum.ts";
import { blockChecksums } from "./blocks.ts";
import type { Policy, Section, Stripe } from "./generated/messages.ts";
import { SECTIONS_MAX, shardBytesOf } from "./stripe.ts";

/** The size of the sections of new stripes: 1 MiB with the default size of a chunk. */
export function sectionBytesOf({ chunkSizeBytes }: Pick<Policy, "chunkSizeBytes">): number {
  return Math.ceil(chunkSizeBytes / 4);
}

/** The fields of a stripe that describe sections of this size, or larger ones if they would be too many. */
export function sectionFields(
  shards: readonly Uint8Array[],
  wantedBytes: number,
): Pick<Stripe, "sectionBytes" | "sectionChecksums"> {
  const shardBytes = shards[0]?.length ?? 0;
  const sectionBytes = Math.max(wantedBytes, Math.ceil(shardBytes / SECTIONS_MAX));
  if (shardBytes <= sectionBytes) return {};
  return { sectionBytes, sectionChecksums: Buffer.concat(shards.map((shard) => blockChecksums(shard, sectionBytes))) };
}

/** The sections of the shard at `place` that overlap a range of it, in order. The stripe must be valid. */
export function sectionsOf(stripe: Stripe, place: number, start: number, sizeBytes: number): readonly Section[] {
  const { sectionBytes, sectionChecksums, checksums } = stripe;
  const shardBytes = shardBytesOf(stripe);
  if (!sectionBytes || !sectionChecksums) return [{ start: 0, sizeBytes: shardBytes, checksum: checksums[place] ?? "" }];
  const sums = new DataView(sectionChecksums.buffer, sectionChecksums.byteOffset, sectionChecksums.length);
  const firstOfShard = place * Math.ceil(shardBytes / sectionBytes);
  const sections: Section[] = [];
  for (let at = start - (start % sectionBytes); at < start + sizeBytes; at += sectionBytes) {
    const checksum = formatChecksum(sums.getBigUint64((firstOfShard + at / sectionBytes) * CHECKSUM_BYTES));
    sections.push({ start: at, sizeBytes: Math.min(sectionBytes, shardBytes - at), checksum });
  }
  return sections;
}

/** Whether the bytes are exactly these consecutive sections. */
export function matchSections(bytes: Uint8Array, sections: readonly Section[]): boolean {
  let at = 0;
  for (const { sizeBytes, checksum } of sections) {
    if (checksumOf(bytes.subarray(at, at + sizeBytes)) !== checksum) return false;
    at += sizeBytes;
  }
  return at === bytes.length;
}
