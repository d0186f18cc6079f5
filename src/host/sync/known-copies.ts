/**
 * Remembers which files a copy has found to have the same content, so that the next sync need not read them. Size and time do not
 * prove that, because reproducible builds give every release the same time. Nor does comparing a ctime with the time of the copy:
 * clocks differ, and an older build can be moved into place.
 *
 * A *stamp* is a text that changes whenever the content of a file may have changed. The record is a sorted array with a hash of
 * each pair of stamps. It is a cache: if it is missing or damaged, files are read again.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { sha256 } from "../../core/base/checksum.ts";
import type { QdfsError } from "../../core/base/errors.ts";
import { systemCode } from "../../core/base/errors.ts";
import { DAY_MS } from "../../core/base/units.ts";
import { asLocalFailure } from "../local/local-failure.ts";
import { replaceFileNow } from "../local/replace-file.ts";
import type { TreeItem } from "./side.ts";
import { itemAt } from "./walk.ts";

/** The records of trees that no sync has used for this long are deleted. */
const UNUSED_MS_MAX = 400 * DAY_MS;
/** A file can change again without a new ctime until the file system's clock has advanced. Some count in steps of two seconds. */
const TICK_MS = { fine: 20, coarse: 2_000 };

/** The stamp of a file in a cluster. Content that was assembled from parts has no checksum. */
export function storedStamp(path: string, version: { checksum: string; version: number; writtenAtMs: number }): string {
  return version.checksum || `${version.version} ${version.writtenAtMs} ${path}`;
}

/** The stamp of a file, unless it has changed so recently that its next change might keep the stamp. Ask before reading it. */
export function settledStamp({ stamp, changedNs }: TreeItem, fineTickMs = TICK_MS.fine): string | undefined {
  if (changedNs === undefined) return stamp;
  const tickMs = changedNs % 1_000_000_000n === 0n ? TICK_MS.coarse : fineTickMs;
  return Math.abs(Date.now() - Number(changedNs / 1_000_000n)) >= tickMs ? stamp : undefined;
}

/** The stamp of a local file that this process has just written or touched. Undefined: somebody has changed it since. */
export function writtenStamp(file: string, { sizeBytes, modifiedAtMs }: TreeItem): string | undefined {
  try {
    const found = itemAt(file, "", false);
    return found.sizeBytes === sizeBytes && found.modifiedAtMs === modifiedAtMs ? settledStamp(found, 0) : undefined;
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return undefined;
  }
}

export class KnownCopies {
  readonly #file: string;
  readonly #hashes: Float64Array;
  /** 1 for each hash that this run has met. */
  readonly #isUsed: Uint8Array;
  #added: number[] = [];

  /** @param tree any text that names the tree */
  constructor(directory: string, tree: string) {
    this.#file = join(directory, sha256(Buffer.from(tree)).slice(0, 32));
    this.#hashes = load(this.#file);
    this.#isUsed = new Uint8Array(this.#hashes.length);
  }

  has(stamp: string | undefined, other: string | undefined): boolean {
    if (stamp === undefined || other === undefined) return false;
    const hashes = this.#hashes;
    const hash = hashOf(stamp, other);
    let low = 0;
    for (let high = hashes.length; low < high;) {
      const middle = (low + high) >>> 1;
      if ((hashes[middle] ?? 0) < hash) low = middle + 1;
      else high = middle;
    }
    if (hashes[low] !== hash) return false;
    this.#isUsed[low] = 1;
    return true;
  }

  add(stamp: string | undefined, other: string | undefined): void {
    if (stamp !== undefined && other !== undefined && !this.has(stamp, other)) this.#added.push(hashOf(stamp, other));
  }

  /** Writes the record if it has grown. Returns the failure, if there is one. */
  save(): QdfsError | undefined {
    if (this.#added.length === 0) return undefined;
    const kept = this.#kept();
    const all = new Float64Array(kept.length + this.#added.length);
    all.set(kept);
    all.set(this.#added, kept.length);
    this.#added = [];
    try {
      mkdirSync(dirname(this.#file), { recursive: true, mode: 0o700 });
      replaceFileNow(this.#file, (temporary) => writeFileSync(temporary, all.sort()));
      if (this.#hashes.length === 0) deleteUnused(dirname(this.#file));
      return undefined;
    } catch (error) {
      return asLocalFailure(error, this.#file);
    }
  }

  /**
   * A hash that this run has not met may be outdated, or belong to an excluded file. So such hashes are dropped only when the
   * record grows past a power of two, and only if they are most of it.
   */
  #kept(): Float64Array {
    const { length } = this.#hashes;
    if (Math.clz32(length + this.#added.length) === Math.clz32(length)) return this.#hashes;
    const used = this.#hashes.filter((_, at) => this.#isUsed[at] === 1);
    return length - used.length > used.length + this.#added.length ? used : this.#hashes;
  }
}

/** 53 bits, which a number holds exactly. The order of the stamps does not matter, so one record serves both directions. */
function hashOf(stamp: string, other: string): number {
  return Number((Bun.hash(stamp) ^ Bun.hash(other)) >> 11n);
}

function load(file: string): Float64Array {
  try {
    const bytes = readFileSync(file);
    if (Date.now() - statSync(file).mtimeMs > UNUSED_MS_MAX / 10) utimesSync(file, new Date(), new Date());
    return new Float64Array(new Uint8Array(bytes).buffer, 0, Math.floor(bytes.length / 8));
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return new Float64Array();
  }
}

function deleteUnused(directory: string): void {
  for (const file of readdirSync(directory).map((name) => join(directory, name)))
    if (Date.now() - (statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0) > UNUSED_MS_MAX) rmSync(file, { force: true });
}
