/** Finds MinIO's erasure code, and chooses a quorum and a code with which qdfs survives the loss of as many drives. */
import { QdfsError } from "../../core/base/errors.ts";
import { formatMany, formatSize } from "../../core/base/units.ts";
import { COPIES, type ProtectionWish, planProtection } from "../../core/cluster/capacity/protection.ts";
import type { Code } from "../../core/cluster/capacity/storage.ts";
import type { QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { canRunCodes } from "../../core/erasure/kernel.ts";
import { MIB } from "../../core/limits.ts";
import { STORAGE_CLASS } from "../../frontends/s3-protocol/attributes.ts";
import { bucketsIn } from "./directory.ts";
import type { Drives } from "./drives.ts";
import { readObject } from "./stored-object.ts";
import { reasonOf } from "./unreadable.ts";
import { walk } from "./walk.ts";

/** How much of each drive is read to find the code. */
const SAMPLE = { objectsPerBucket: 50, versions: 1_000 };
/** A copy that exceeds MinIO's size by both this factor and these bytes needs the user's decision. */
const GROWTH_MAX = { factor: 1.5, bytes: 1_024 * MIB };

export interface MoveLayout {
  /** How many drives may fail. */
  readonly failures: number;
  readonly quorum: QuorumSpec;
  readonly code: Code;
}

/**
 * The code of the set with the most parity. MinIO records a code only with each version, and adds parity while a drive is away,
 * so the most common code of a sample counts. A set without objects has MinIO's default.
 */
export function findMinioCode({ sets }: Drives): Code {
  const codes = sets.map(({ size, drives }) => {
    const sample = drives.flatMap(({ root }) => [...readParities(root).take(SAMPLE.versions)]);
    const [common] = [...Map.groupBy(sample, (m) => m)].sort((a, b) => b[1].length - a[1].length || b[0] - a[0]);
    const m = common?.[0] ?? Math.min(4, Math.floor(size / 2));
    return { k: size - m, m };
  });
  return codes.reduce((best, code) => (code.m > best.m ? code : best));
}

function* readParities(root: string): Generator<number> {
  for (const { name } of bucketsIn(root).filter(({ isLink }) => !isLink))
    for (const { path } of walk(root, name).take(SAMPLE.objectsPerBucket)) {
      try {
        for (const { content } of readObject(root, path).versions)
          if (content !== undefined && content.headers.get(STORAGE_CLASS) !== "REDUCED_REDUNDANCY") yield content.code.m;
      } catch (error) {
        reasonOf(error); // The survey reports what cannot be read.
      }
    }
}

/**
 * The quorum and the code of a move onto these drives. Each counts as a disk, as it did for MinIO. The code 0+0 stands for
 * copies, which are all that a processor without AVX allows.
 */
export function matchMinio(minio: Code, drives: number, flags: Omit<ProtectionWish, "failures"> = {}): MoveLayout {
  return layoutFor(drives, { ...flags, failures: Math.max(1, minio.m) });
}

function layoutFor(drives: number, wish: ProtectionWish): MoveLayout {
  const { failures, quorum, codes } = planProtection(
    Array.from({ length: drives }, () => ({ hostId: "own", lacksSimd: !canRunCodes() })),
    wish,
  );
  return { failures, quorum, code: codes[0] ?? COPIES };
}

/** What the default of a new store would cost. Undefined unless it survives more drives than `kept` does. */
export function describeSaferLayout(kept: MoveLayout, drives: number): string | undefined {
  const safer = layoutFor(drives, {});
  if (safer.failures <= kept.failures) return undefined;
  const spaceOf = ({ code, quorum }: MoveLayout): number => Number((code.k > 0 ? 1 + code.m / code.k : quorum.n).toFixed(2));
  return (
    `as with MinIO, ${formatMany(kept.failures, "drive")} may fail. After \`qdfs storage set auto\`, ${safer.failures} may, and ` +
    `large objects take ${spaceOf(safer)} times their size instead of ${spaceOf(kept)}`
  );
}

/** One sentence for each respect in which qdfs tolerates fewer failed drives than a set of MinIO did. */
export function describeLowerTolerance(minio: Code, { n, w, r }: QuorumSpec, code: Code): readonly string[] {
  const losses = Math.min(n - 1, code.k > 0 ? code.m : n);
  const tolerances = [
    { what: "keeps all data", own: losses, former: minio.m },
    { what: "can read all objects", own: Math.min(losses, n - r), former: minio.m },
    { what: "can write all objects", own: n - Math.max(w, r), former: minio.m - Number(minio.k === minio.m) },
  ];
  return tolerances
    .filter(({ own, former }) => own < former)
    .map(({ what, own, former }) => `qdfs ${what} with up to ${formatMany(own, "failed drive")}, but MinIO tolerated ${former}`);
}

export function isSimilarSize(finalBytes: number, minioBytes: number): boolean {
  return finalBytes <= minioBytes * GROWTH_MAX.factor || finalBytes - minioBytes <= GROWTH_MAX.bytes;
}

/** `flags` are those that confirm the default. @throws QdfsError WRONG_STATE */
export function requireSimilarSize(finalBytes: number, minioBytes: number, flags: string): void {
  if (isSimilarSize(finalBytes, minioBytes)) return;
  const sizes = `the objects would take ${formatSize(finalBytes)} instead of MinIO's ${formatSize(minioBytes)}`;
  const message = `${sizes}, because qdfs keeps full copies of tiny objects, and compresses only large ones, with --compress. Nothing was copied`;
  const hint = `to accept that, add ${flags}. A quorum with a smaller n needs less space, and survives fewer failed drives`;
  throw new QdfsError("WRONG_STATE", message, { hint, finalBytes, minioBytes });
}
