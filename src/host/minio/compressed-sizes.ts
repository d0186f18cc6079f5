/**
 * Estimates how small MinIO's versions become in a cluster that compresses. It starts from the sizes that MinIO has stored, and
 * corrects them by compressing a sample. The versions that MinIO has left at about their size get a sample of their own.
 */
import { compressInPlace, isWorthCompressing } from "../../client/chunks/compression.ts";
import { sumBy } from "../../core/base/arithmetic.ts";
import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { inlineLimitOf } from "../../core/cluster/capacity/inline-limit.ts";
import { MIB } from "../../core/limits.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { blocksOf } from "./content.ts";
import { type Item, readInventory } from "./inventory.ts";
import type { Survey, SurveyParts } from "./survey.ts";
import { reasonOf } from "./unreadable.ts";
import { unsealObject } from "./unseal.ts";
import { readVoted } from "./vote.ts";

const SAMPLES = 32;
/** Of a larger version, only the first chunk is read. */
const WHOLE_BYTES_MAX = 16 * MIB;
/** The estimate allows for this many standard errors of the sample. */
const ERRORS = 2;

interface SizedVersion {
  readonly path: string;
  readonly index: number;
  readonly sizeBytes: number;
  readonly minioBytes: number;
  readonly hasShrunk: boolean;
}

/** For each version of an object, the share of its size that its chunks will take. */
export type Shares = (item: Item) => readonly number[];

function versionsIn([path, , , details]: Item): readonly SizedVersion[] {
  return (details?.versionBytes ?? []).map((sizeBytes, index) => {
    const minioBytes = Math.min(sizeBytes, details?.compressedBytes?.[index] || sizeBytes);
    return { path, index, sizeBytes, minioBytes, hasShrunk: minioBytes < 0.8 * sizeBytes };
  });
}

/** @throws QdfsError LOCAL_FILE */
export async function estimateShares(parts: SurveyParts, { buckets }: Survey, map: ClusterMap): Promise<Shares> {
  if (!map.policy.compress) return () => [];
  const inlineBytesMax = inlineLimitOf(map);
  async function* chunked(hasShrunk: boolean): AsyncGenerator<SizedVersion> {
    for (const { range } of buckets)
      for await (const item of readInventory(parts.inventory, range)) {
        await parts.pace.next();
        yield* versionsIn(item).filter((version) => version.sizeBytes > inlineBytesMax && version.hasShrunk === hasShrunk);
      }
  }
  const factorOf = async (hasShrunk: boolean): Promise<number> => {
    let totalBytes = 0;
    for await (const { minioBytes } of chunked(hasShrunk)) totalBytes += minioBytes;
    // The samples are evenly spaced in MinIO's bytes, so a large version can count several times.
    const factors: number[] = [];
    let passedBytes = 0;
    for await (const version of chunked(hasShrunk)) {
      passedBytes += version.minioBytes;
      const count = Math.round((SAMPLES * passedBytes) / totalBytes) - factors.length;
      if (count > 0) factors.push(...Array<number>(count).fill(await measureFactor(parts, version, map)));
    }
    const mean = sumBy(factors, (factor) => factor) / SAMPLES;
    return mean + (ERRORS * Math.sqrt(sumBy(factors, (factor) => (factor - mean) ** 2))) / SAMPLES;
  };
  const [ofShrunk, ofOthers] = [await factorOf(true), await factorOf(false)];
  return (item) =>
    versionsIn(item).map(({ sizeBytes, minioBytes, hasShrunk }) =>
      Math.min(1, ((hasShrunk ? ofShrunk : ofOthers) * minioBytes) / sizeBytes),
    );
}

/** The size that the version takes in qdfs, divided by its size in MinIO. */
async function measureFactor(parts: SurveyParts, version: SizedVersion, map: ClusterMap): Promise<number> {
  const { chunkSizeBytes } = map.policy;
  const { path, index, sizeBytes, minioBytes, hasShrunk } = version;
  const isWhole = sizeBytes <= WHOLE_BYTES_MAX;
  if (!isWhole && !hasShrunk) return 1;
  const blocks: Uint8Array[] = [];
  let readBytes = 0;
  try {
    const { directory, versions } = unsealObject(readVoted(parts.drives, path), path, parts);
    const content = versions[index]?.content;
    for await (const block of content ? blocksOf(directory, content) : []) {
      await parts.pace.next();
      blocks.push(Uint8Array.from(block));
      readBytes += block.length;
      if (readBytes >= (isWhole ? sizeBytes : chunkSizeBytes)) break;
    }
  } catch (error) {
    reasonOf(error); // The verification reports what cannot be read.
  }
  if (readBytes === 0) return 1;
  const bytes = Buffer.concat(blocks);
  let storedBytes = 0;
  const ports = { holder: { map }, limits: { compressing: new Semaphore(1) }, runtime: parts.runtime };
  for (let start = 0; start < readBytes; start += chunkSizeBytes) {
    const chunk = bytes.subarray(start, start + chunkSizeBytes);
    storedBytes += (isWorthCompressing(map, chunk) ? await compressInPlace(ports, chunk, () => {}) : chunk).length;
  }
  const factor = (storedBytes / readBytes) * (sizeBytes / minioBytes);
  // A beginning that shrinks well says little about the rest.
  return readBytes === sizeBytes ? factor : Math.max(1, factor);
}
