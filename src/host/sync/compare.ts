/** Compares files and trees by their content. */

import type { Content } from "../../client/types.ts";
import { checksumOf, streamingChecksum } from "../../core/base/checksum.ts";
import { type ErrorCode, QdfsError } from "../../core/base/errors.ts";
import { compareUtf8 } from "../../core/base/utf8-order.ts";
import { refuseCustomerKey } from "../../core/register/customer-key.ts";
import { SET_ID_BITS } from "../local/local-source.ts";
import type { KnownCopies } from "./known-copies.ts";
import { keyOf, type Obstacle, type OnFailure, type Sides, type TreeItem, type TreeSide } from "./side.ts";

export async function checksumOfContent(content: Content): Promise<string> {
  if (content instanceof Uint8Array) return checksumOf(content);
  const whole = await streamingChecksum();
  for await (const piece of content) whole.update(piece);
  return whole.digest();
}

/** Whether two files have the same bytes. Only those of the same size are read. */
async function isSameContent(side: TreeSide, item: TreeItem, other: TreeSide, otherItem: TreeItem): Promise<boolean> {
  if (item.sizeBytes !== otherItem.sizeBytes) return false;
  return (await checksum(side, item)) === (await checksum(other, otherItem));
}

/** Whether two items have the same permission bits, as far as they are known. */
export async function isSameMode(side: TreeSide, item: TreeItem, other: TreeSide, otherItem: TreeItem): Promise<boolean> {
  if (item.kind === "link") return true;
  const [mode, otherMode] = await Promise.all([modeOf(side, item), modeOf(other, otherItem)]);
  return ((mode ^ otherMode) & ~SET_ID_BITS) === 0 || mode === 0 || otherMode === 0;
}

async function modeOf(side: TreeSide, item: TreeItem): Promise<number> {
  return item.mode ?? (await side.read(item, async ({ attributes }) => attributes?.mode ?? 0));
}

/** A file's checksum. It is computed from the content if the listing has none, as for a local file or a multipart upload. */
async function checksum(side: TreeSide, item: TreeItem): Promise<string> {
  return item.checksum || (await side.read(item, ({ content }) => checksumOfContent(content)));
}

/** What two files must have in common to count as the same. */
export type Sameness = "content" | "content and time" | "content and mode";

/** Whether two files have the same size and time, and are known to have the same content without reading them. */
export function isUnchanged(item: TreeItem, existing: TreeItem, known: KnownCopies): boolean {
  // A writer that gives no time leaves 0 in every version.
  if (item.modifiedAtMs !== existing.modifiedAtMs || item.modifiedAtMs === 0) return false;
  if (item.kind !== existing.kind || item.sizeBytes !== existing.sizeBytes) return false;
  return item.checksum && existing.checksum ? item.checksum === existing.checksum : known.has(item.stamp, existing.stamp);
}

/** The action that makes `existing` the same as `item`. `touch`: the content matches, so only the time or mode is set. */
export async function actionFor(
  { source, target }: Sides,
  item: TreeItem,
  existing: TreeItem,
  same: Sameness,
): Promise<"skip" | "touch" | "copy"> {
  if (item.kind !== existing.kind) return "copy";
  const isSameTime = item.modifiedAtMs === existing.modifiedAtMs;
  if (!(await isSameContent(source, item, target, existing))) return "copy";
  // Setting the time of a local file is cheap. In a cluster, it is only worth a write if the next run compares by time.
  const needsTime = !isSameTime && (target.isLocal || same === "content and time");
  const needsTouch = needsTime || (same === "content and mode" && !(await isSameMode(source, item, target, existing)));
  if (!needsTouch) return "skip";
  return item.kind === "link" ? "copy" : "touch";
}

const REFUSALS: readonly ErrorCode[] = ["BAD_PATH", "ALREADY_EXISTS", "LOCAL_FILE"];

export interface Pair {
  readonly item: TreeItem;
  /** The target's item of the same name, or undefined if there is none yet. */
  readonly existing: TreeItem | undefined;
}

/**
 * Pairs each item with the item of the same name in `target`. Items that `target` cannot store are passed to `refused`. @param
 * obstructed gets the items for which a file is in the place of a directory, or the reverse. By default, they are refused.
 */
export async function* pairs(
  items: AsyncIterable<TreeItem>,
  target: TreeSide,
  refused: OnFailure,
  obstructed = ({ location }: TreeItem, { failure }: Obstacle): void => refused(location, failure),
): AsyncIterable<Pair> {
  for await (const item of items) {
    try {
      const existing = await target.find(item);
      const obstacle = target.obstacle(item);
      if (obstacle === undefined) yield { item, existing };
      else obstructed(item, obstacle);
    } catch (error) {
      // BAD_PATH: a local name that no file of a cluster can have. LOCAL_FILE: a local directory that may not be read, or a name
      // that is too long. If the top is refused, so is everything else.
      const isRefused = error instanceof QdfsError && REFUSALS.includes(error.code) && item.name !== "";
      if (!isRefused) throw error;
      refused(item.location, error);
    }
  }
}

export interface Comparison {
  /** Both trees have this file, with the same content. */
  readonly isSame?: boolean;
  /** The path relative to the roots of both trees. A directory's path ends with "/". */
  readonly name: string;
  /** The item in each tree, or undefined if that tree has nothing of this name. */
  readonly a: TreeItem | undefined;
  readonly b: TreeItem | undefined;
}

/** Compares two trees in byte order. If a directory is only in one tree, it stands for everything below it. */
export async function* comparisons(a: TreeSide, b: TreeSide, failed: OnFailure): AsyncIterable<Comparison> {
  for (const side of [a, b]) await side.reportLeftOut?.(failed);
  const [inA, inB] = [new Cursor(a.items(failed)), new Cursor(b.items(failed))];
  await Promise.all([inA.next(), inB.next()]);
  let last: string | undefined;
  while (inA.item !== undefined || inB.item !== undefined) {
    const [itemA, itemB] = firstItems(inA, inB);
    if (itemA !== undefined && itemB !== undefined) {
      const isSame = itemA.kind === "directory" ? undefined : await isSameFile(a, itemA, b, itemB, failed);
      if (isSame !== undefined) yield { name: inA.key, a: itemA, b: itemB, isSame };
    } else {
      const name = itemB === undefined ? missing(inA.key, inB) : missing(inB.key, inA);
      if (name !== undefined && name !== last) yield { name, a: itemA, b: itemB };
      last = name;
    }
    if (itemA !== undefined) await inA.next();
    if (itemB !== undefined) await inB.next();
  }
}

/** Of the items at two cursors, returns the one that sorts first, or both if they have the same name. */
function firstItems(inA: Cursor, inB: Cursor): readonly [TreeItem | undefined, TreeItem | undefined] {
  if (inA.item === undefined || inB.item === undefined) return [inA.item, inB.item];
  const order = compareUtf8(inA.key, inB.key);
  return [order <= 0 ? inA.item : undefined, order >= 0 ? inB.item : undefined];
}

/** Whether two files are equal. If the comparison fails, the failure is reported and the result is undefined. */
async function isSameFile(
  a: TreeSide,
  itemA: TreeItem,
  b: TreeSide,
  itemB: TreeItem,
  failed: OnFailure,
): Promise<boolean | undefined> {
  try {
    if (itemA.kind !== itemB.kind || itemA.sizeBytes !== itemB.sizeBytes) return false;
    if (await isSameContent(a, itemA, b, itemB)) return true;
    await requireReadable(a, itemA);
    await requireReadable(b, itemB);
    return false;
  } catch (error) {
    if (!(error instanceof QdfsError)) throw error;
    failed(itemA.location, error);
    return undefined;
  }
}

/** Refuses a file with a client's key. Its listed checksum is that of its encrypted bytes, so it proves no difference. */
export async function requireReadable(side: TreeSide, item: TreeItem): Promise<void> {
  const properties = await side.properties?.(item);
  if (properties !== undefined) refuseCustomerKey(item.location, { ...item, ...properties });
}

/** A position in the ordered items of a tree. */
class Cursor {
  readonly #items: AsyncIterator<TreeItem>;
  item: TreeItem | undefined;
  key = "";
  #before = "";

  constructor(items: AsyncIterable<TreeItem>) {
    this.#items = items[Symbol.asyncIterator]();
  }

  /** Goes to the next item, and skips the top of the tree. */
  async next(): Promise<void> {
    const { done, value } = await this.#items.next();
    if (!done && value.name === "") return await this.next();
    this.#before = this.key;
    this.item = done ? undefined : value;
    this.key = this.item === undefined ? "" : keyOf(this.item);
  }

  /** Whether the tree has this directory, given a name in it that would sort here. A directory's items are contiguous. */
  has(directory: string): boolean {
    return this.#before.startsWith(directory) || this.key.startsWith(directory);
  }
}

/** The topmost part of a name that the other tree lacks. Undefined: it has the directory, which needs no item of its own. */
function missing(key: string, other: Cursor): string | undefined {
  for (let end = key.indexOf("/") + 1; end > 0; end = key.indexOf("/", end) + 1)
    if (!other.has(key.slice(0, end))) return key.slice(0, end);
  return key.endsWith("/") ? undefined : key;
}
