/** Where the entries of a directory come from: the files of the cluster (files-view.ts), or their versions (versions-view.ts). */

import type { Client } from "../../client/client.ts";
import { NO_BYTES } from "../../core/base/bytes.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { hasCustomerKey } from "../../core/register/customer-key.ts";
import { isInline } from "../../core/register/head.ts";
import { Kind, type Version } from "../../core/wire/generated/messages.ts";
import type { FileType } from "./types.ts";

/** The mode of a file that was stored without one. */
export const FILE_MODE = 0o644;

/** The result of looking up a name. */
export interface FoundEntry {
  readonly type: FileType;
  /** The file's version, or a directory's marker. Undefined for a directory without a marker. */
  readonly version: Version | undefined;
  /** The content of a small version, if it was asked for. */
  readonly inline?: Uint8Array | undefined;
  /** The path that stores the version, if it differs from the path that was looked up, as in `.versions`. */
  readonly register?: Path;
  /** For a directory: when its entries last changed, in microseconds. Undefined if no SuperNode has reported it. */
  readonly changedAtUs?: number | undefined;
  /** The view that resolves this entry's children. It also says whether the entry itself is writable. */
  readonly view: View;
}

/** A directory in which a name is looked up. */
export interface Place {
  readonly path: Path;
  readonly stored: Version | undefined;
  /** How often this mount has added or removed an entry. */
  readonly touches?: number;
}

export interface FindOptions {
  /** The type that the name had last time. Only a hint for which request to send first. */
  readonly was?: FileType | undefined;
  /** The type with which a listing has just shown the name, if it showed only one. */
  readonly listedAs?: "file" | "directory" | undefined;
  /** For a directory: when its entries last changed according to that listing, in microseconds. */
  readonly changedAtUs?: number | undefined;
  readonly withContent?: boolean;
}

export interface ListedName {
  readonly name: string;
  readonly listedAs: "file" | "directory";
  readonly changedAtUs?: number | undefined;
}

export interface NamesPage {
  /** A name may appear twice, first as a file and then as a directory. Names that `find` cannot resolve are omitted later. */
  readonly names: readonly ListedName[];
  /** Where the next page begins, even after a rename of the directory. Undefined: this is the last. */
  readonly next: string | undefined;
}

export interface View {
  readonly isWritable: boolean;
  find(place: Place, name: string, options: FindOptions): Promise<FoundEntry | undefined>;
  /** The first page begins after "". @throws QdfsError, MountError EIO: a listing is complete, or an error */
  list(place: Place, after: string, limit: number): Promise<NamesPage>;
}

export function typeOf({ kind }: Version): FileType {
  return kind === Kind.LINK ? "link" : "file";
}

/** The content of a version if it is inline, and has no client's key. @throws QdfsError NOT_FOUND: it is not kept any more */
export async function inlineOf(client: Client, path: Path, version: Version): Promise<Uint8Array | undefined> {
  if (!isInline(version) || hasCustomerKey(version)) return undefined;
  return version.sizeBytes === 0 ? NO_BYTES : await contentOf(client, path, version);
}

/**
 * Reads all bytes of a version, and checks its identity, because after a rename the number may belong to another version.
 * @throws as `inlineOf`
 */
export async function contentOf(client: Client, path: Path, { version, operation }: Version): Promise<Uint8Array> {
  const read = await client.read(path, { version });
  if (read.version.operation.random === operation.random) return read.bytes;
  throw new QdfsError("NOT_FOUND", `version ${version} of ${path} is not kept any more`, { path });
}
