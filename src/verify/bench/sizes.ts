/** Sizes of contents: one size, a range, or a mix that resembles real files. */
import { QdfsError } from "../../core/base/errors.ts";
import { formatSize, parseSize } from "../../core/base/units.ts";

import { KIB, MIB } from "../../core/limits.ts";

/** Content size of one operation. Each operation in progress holds its content in memory. */
const BENCH_SIZE_BYTES_MAX = 64 * MIB;

export type Sizes =
  | { readonly kind: "fixed"; readonly bytes: number }
  /** All sizes between the bounds, both included, are equally likely. */
  | { readonly kind: "range"; readonly minBytes: number; readonly maxBytes: number }
  | { readonly kind: "mixed" };

interface SizeClass {
  /** Percentage of all contents. */
  readonly share: number;
  readonly minBytes: number;
  readonly maxBytes: number;
}

/**
 * In this mix most files are small, and most bytes are in large files. The median is 4.4 KiB, the mean 164 KiB. It follows the
 * files on the desktops that Agrawal, Bolosky, Douceur and Lorch examined (A Five-Year Study of File-System Metadata, FAST 2007;
 * for 2004: median 4 KB, mean 189 KB). Within a class, the logarithm of the size is uniformly distributed.
 */
export const MIXED: readonly SizeClass[] = [
  { share: 25, minBytes: 128, maxBytes: KIB },
  { share: 35, minBytes: KIB, maxBytes: 8 * KIB },
  { share: 25, minBytes: 8 * KIB, maxBytes: 64 * KIB },
  { share: 13, minBytes: 64 * KIB, maxBytes: MIB },
  { share: 2, minBytes: MIB, maxBytes: 16 * MIB },
];

/**
 * `4KiB`, `4KiB-64KiB` or `mixed`.
 * @throws QdfsError BAD_USAGE
 */
export function parseSizes(text: string): Sizes {
  if (text === "mixed") return { kind: "mixed" };
  const [, from, to] = /^(.+)-(.+)$/.exec(text) ?? [];
  if (from === undefined || to === undefined) return { kind: "fixed", bytes: checkedSize(text) };
  const [minBytes, maxBytes] = [checkedSize(from), checkedSize(to)];
  if (minBytes > maxBytes) throw new QdfsError("BAD_USAGE", `--size ${text}: the first size must not be larger than the second`);
  return { kind: "range", minBytes, maxBytes };
}

function checkedSize(text: string): number {
  const bytes = parseSize(text);
  if (bytes >= 1 && bytes <= BENCH_SIZE_BYTES_MAX) return bytes;
  throw new QdfsError("BAD_USAGE", `--size must be from 1 byte to ${formatSize(BENCH_SIZE_BYTES_MAX)}`);
}

/** Maps a number drawn uniformly from [0, 1) to a size. */
export function sizeAt(sizes: Sizes, unit: number): number {
  switch (sizes.kind) {
    case "fixed":
      return sizes.bytes;
    case "range":
      return sizes.minBytes + Math.floor(unit * (sizes.maxBytes - sizes.minBytes + 1));
    case "mixed":
      return mixedAt(unit * 100);
  }
}

function mixedAt(percent: number): number {
  let below = 0;
  for (const { share, minBytes, maxBytes } of MIXED) {
    if (percent < below + share) return Math.floor(minBytes * (maxBytes / minBytes) ** ((percent - below) / share));
    below += share;
  }
  return maxBytesOf({ kind: "mixed" });
}

export function minBytesOf(sizes: Sizes): number {
  if (sizes.kind === "mixed") return Math.min(...MIXED.map(({ minBytes }) => minBytes));
  return sizes.kind === "fixed" ? sizes.bytes : sizes.minBytes;
}

export function maxBytesOf(sizes: Sizes): number {
  if (sizes.kind === "mixed") return Math.max(...MIXED.map(({ maxBytes }) => maxBytes));
  return sizes.kind === "fixed" ? sizes.bytes : sizes.maxBytes;
}

/** The expected size, rounded to whole bytes. */
export function meanBytesOf(sizes: Sizes): number {
  switch (sizes.kind) {
    case "fixed":
      return sizes.bytes;
    case "range":
      return Math.round((sizes.minBytes + sizes.maxBytes) / 2);
    case "mixed":
      return Math.round(
        MIXED.reduce(
          (sum, { share, minBytes, maxBytes }) => sum + (share / 100) * ((maxBytes - minBytes) / Math.log(maxBytes / minBytes)),
          0,
        ),
      );
  }
}

/** `4.0 KiB`, `4.0 KiB to 64.0 KiB`, `mixed sizes (mean 164 KiB)`. */
export function formatSizes(sizes: Sizes): string {
  switch (sizes.kind) {
    case "fixed":
      return formatSize(sizes.bytes);
    case "range":
      return `${formatSize(sizes.minBytes)} to ${formatSize(sizes.maxBytes)}`;
    case "mixed":
      return `mixed sizes (mean ${formatSize(meanBytesOf(sizes))})`;
  }
}
