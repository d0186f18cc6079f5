/** The place that holds a backup: a local directory, or a prefix in an S3 bucket. Names are relative to it, and use "/". */
import { assert, QdfsError } from "../../../core/base/errors.ts";

export interface TargetFile {
  readonly name: string;
  readonly sizeBytes: number;
  /** By the target's clock. */
  readonly modifiedAtMs: number;
  /** The file has a storage class in which files can be offline. Only a read shows whether it is. */
  readonly mayBeArchived?: boolean;
}

/** The file exists, but the service has to restore it from an archive before it can be read. */
export class ArchivedFile extends QdfsError {}

/** What a service does with the files of a backup on its own. */
export interface TargetRules {
  /** Deleted files stay as old versions, and still take space. */
  readonly keepsVersions: boolean | "unknown";
  /** A lifecycle rule will delete files of the backup. It is "suspected" if only an ambiguous header says so. */
  readonly deletesByAge: boolean | "suspected" | "unknown";
}

export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

/** No file of a backup is larger, so a larger one is never read into memory. */
export const FILE_BYTES_MAX = 128 * 2 ** 20;

/** An interrupted put may leave a file whose name ends with this. */
export const TEMPORARY_SUFFIX = /\.[0-9a-f]{8}\.part$/;

/** Every failure is a QdfsError. */
export interface Target {
  /** The absolute path or the URL, without any secret. */
  readonly address: string;
  /** Creates the directory or the bucket, unless it exists. No other method does that. */
  create(): Promise<void>;
  /** Stores a file atomically and durably. */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /** Returns undefined if the file does not exist, and fewer bytes if it ends before the range does. */
  get(name: string, range?: ByteRange): Promise<Buffer | undefined>;
  /** Yields all files below a folder, in any order. `folder` ends with "/", or is "" for the whole target. */
  list(folder: string): AsyncIterable<TargetFile>;
  /** Deletes a file durably, if it exists. The file must be in a folder. */
  delete(name: string): Promise<void>;
  /** Call this after a put, whose answer shows some of the rules. A directory has none. */
  rules?(): Promise<TargetRules | undefined>;
  /** Whether the service says that anybody may read the files. */
  isPublic?(): Promise<boolean>;
}

/** The files at the top, such as the header with the key, are never deleted. An empty name would even mean the whole bucket. */
export function assertDeletable(name: string): void {
  assert(name.includes("/"), "only files in the folders of a backup are deleted");
}

/** The file that makes a target a backup. */
export const HEADER_FILE = "qdfs-backup.json";
/** The folders that a restore needs. */
export const GENERATIONS = "generations/";
export const LISTS = "lists/";
export const PACKS = "packs/";
