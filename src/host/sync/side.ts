/** One side of a copy between trees: a local directory, or a directory in a cluster. */

import type { Content } from "../../client/types.ts";
import type { QdfsError } from "../../core/base/errors.ts";
import { markerOf } from "../../core/base/register-name.ts";
import type { FileAttributes } from "../local/local-source.ts";
import type { LargeFile } from "../local/local-target.ts";
import type { ClaimOptions } from "./name-claims.ts";
import type { Properties } from "./properties.ts";

export interface TreeItem {
  /** The path relative to the tree's root, and empty for the root itself. In a cluster, it can be any text. */
  readonly name: string;
  readonly kind: "file" | "directory" | "link";
  /** The item's local path, or its path in the cluster. */
  readonly location: string;
  readonly sizeBytes: number;
  readonly modifiedAtMs: number;
  /** Permission bits. A listing of a cluster does not have them. */
  readonly mode?: number;
  /** In a cluster: the version that was found. */
  readonly version?: number;
  readonly checksum?: string;
  /** Only set for a local file that has several names (hard links). */
  readonly inode?: string;
  /** Changes whenever the content may have changed (known-copies.ts). */
  readonly stamp?: string;
  /** The ctime of a local file. */
  readonly changedNs?: bigint;
}

export interface ReadItem {
  /** Undefined for a directory that only exists because something is in it. */
  readonly attributes: FileAttributes | undefined;
  /** Only a file in a cluster has them. */
  readonly properties?: Properties | undefined;
  /** A link's content is its target. A piece may be overwritten once the next one is requested. */
  readonly content: Content;
  /** Given if the transfer can continue after an interruption. */
  readonly large?: LargeFile | undefined;
  /** The result of the cluster operation, for the command's output. */
  readonly row?: object;
  /** In a cluster: that of the version that is being read, which may be newer than the listed one. */
  readonly stamp?: string;
}

/** A file in the place of a directory, or the other way round. */
export interface Obstacle {
  readonly name: string;
  /** The error to report if the obstacle is not deleted. */
  readonly failure: QdfsError;
}

export type OnFailure = (location: string, failure: QdfsError) => void;

export interface TreeSide {
  readonly isLocal: boolean;
  locationOf(name: string): string;
  /** Whether the root of the tree exists. */
  exists(): Promise<boolean>;
  /** What `items` found that cannot be stored as it is (irregular.ts); empty: nothing. */
  readonly irregular: string;
  /**
   * The root and everything below it, in byte order of `keyOf`. Unreadable items are reported to `failed` and skipped. An
   * incomplete listing is reported as a failure of the root.
   */
  items(failed: OnFailure): AsyncIterable<TreeItem>;
  /** Reports the objects that exist but are not among `items`, because a move from MinIO has left them out. Call it first. */
  reportLeftOut?(failed: OnFailure): Promise<void>;
  /** The directories below which `items` has left something out so far. They do not become empty. */
  readonly occupied: ReadonlySet<string>;
  /**
   * The item with the same key (`keyOf`), so a link may be found for a file. Calls come one after the other, and are
   * quickest in the order of `items`.
   */
  find(item: TreeItem): Promise<TreeItem | undefined>;
  /** Whether `name` opens a file that `items` lists under another name, as on a case-insensitive file system. */
  isAlias(name: string): boolean;
  /**
   * Call it before `find` for each item that is to be written, in order. If the name is an alias, its file is renamed.
   * @throws QdfsError LOCAL_FILE: it is an alias of an earlier item
   */
  claim(name: string, options: ClaimOptions): Promise<void>;
  /** What must be deleted before the item can be written. Call it right after `find` for the same item. */
  obstacle(item: TreeItem): Obstacle | undefined;
  read<Result>(item: TreeItem, work: (read: ReadItem) => Promise<Result>): Promise<Result>;
  /** Atomically creates or replaces the item of this name. Resolves with the cluster's result, for the command's output. */
  write(item: TreeItem, read: ReadItem): Promise<{ readonly checksum: string } | undefined>;
  /** Gives a file that has the right content the mode and times of the source. */
  touch(existing: TreeItem, attributes: FileAttributes): Promise<void>;
  /** Only in a cluster. Resolves with undefined if the file has been deleted since it was found. */
  properties?(item: TreeItem): Promise<Properties | undefined>;
  /** Only in a cluster. Gives a file that has the right content the properties of the source. */
  setProperties?(existing: TreeItem, properties: Properties): Promise<void>;
  /** Deletes the item if it is still as it was found. False: it is a local directory that is not empty, and stays. */
  remove(item: TreeItem): Promise<boolean>;
  /** Call it after the last `write`. */
  finish(failed: OnFailure): Promise<void>;
}

export interface Sides {
  readonly source: TreeSide;
  readonly target: TreeSide;
}

/** Trees are compared in the byte order of these keys. A directory comes right before what is in it. */
export function keyOf({ name, kind }: Pick<TreeItem, "name" | "kind">): string {
  return kind === "directory" ? markerOf(name) : name;
}
