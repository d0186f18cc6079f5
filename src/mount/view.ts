/** Where the entries of a directory come from: the files of the cluster (files-view.ts), or their versions (versions-view.ts). */
import { NO_BYTES } from "../base/bytes.ts";
import { QdfsError } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import type { Client } from "../client/client.ts";
import { isInline } from "../register/head.ts";
import { Kind, type Version } from "../wire/messages.ts";
import type { FileType } from "./types.ts";

/** What a name stands for. */
export interface Found {
  readonly type: FileType;
  /** Of a directory: that of its marker. Undefined: it has none. */
  readonly version: Version | undefined;
  /** The content of a small version, if it was asked for. */
  readonly inline?: Uint8Array | undefined;
  /** The file that has the version, if that is not the one of this name. */
  readonly register?: Path;
  /** Of a directory: when its entries last changed, in microseconds. Undefined: no SuperNode has said so. */
  readonly changedAtUs?: number | undefined;
  /** The view of what is below it. It also says whether the entry itself can be changed. */
  readonly view: View;
}

/** A directory in which a name is looked up. */
export interface Place {
  readonly path: Path;
  readonly stored: Version | undefined;
}

export interface FindOptions {
  /** What the name stood for lately. It only decides what is asked first. */
  readonly was?: FileType | undefined;
  /** A listing has just shown this, and nothing else of that name. */
  readonly listedAs?: "file" | "directory" | undefined;
  /** What that listing has said about the entries of a directory, as in Found. */
  readonly changedAtUs?: number | undefined;
  readonly withContent?: boolean;
}

export interface ListedName {
  readonly name: string;
  readonly listedAs: "file" | "directory";
  readonly changedAtUs?: number | undefined;
}

export interface NamesPage {
  /** A name may come twice, first as a file. One whose entry `find` does not find is left out of the directory. */
  readonly names: readonly ListedName[];
  /** Where the next page begins, even after a rename of the directory. Undefined: this is the last. */
  readonly next: string | undefined;
}

export interface View {
  readonly isWritable: boolean;
  find(place: Place, name: string, options: FindOptions): Promise<Found | undefined>;
  /** The first page begins after "". @throws QdfsError, MountError EIO: a listing is complete, or an error */
  list(place: Place, after: string, limit: number): Promise<NamesPage>;
}

export function typeOf({ kind }: Version): FileType {
  return kind === Kind.LINK ? "link" : "file";
}

/** The content of a version if it is inline. @throws QdfsError NOT_FOUND: it is not kept any more */
export async function inlineOf(client: Client, path: Path, version: Version): Promise<Uint8Array | undefined> {
  if (!isInline(version)) return undefined;
  return version.sizeBytes === 0 ? NO_BYTES : await contentOf(client, path, version);
}

/** All bytes of a version. After a rename, its number may stand for another one. @throws as `inlineOf` */
export async function contentOf(client: Client, path: Path, { version, operation }: Version): Promise<Uint8Array> {
  const read = await client.read(path, { version });
  if (read.version.operation.random === operation.random) return read.bytes;
  throw new QdfsError("NOT_FOUND", `version ${version} of ${path} is not kept any more`, { path });
}
