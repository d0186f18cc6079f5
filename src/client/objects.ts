/** What the S3 gateway needs of a client besides types.ts. These types are not part of the npm package. */
import type { SetLeftOut, Version } from "../core/wire/generated/messages.ts";
import type {
  ChangeOptions,
  CopyOptions,
  GetOptions,
  MoveDirectoryOptions,
  MoveOptions,
  PutOptions,
  RemoveOptions,
} from "./types.ts";

/** Everything that a caller may say about a version besides its content. */
export interface ObjectAttributes {
  readonly contentType?: string;
  readonly metadata?: Readonly<Record<string, string>>;
  /** HTTP headers that S3 clients get with the version, with names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Default: now. */
  readonly modifiedAtMs?: number;
}

export interface ImportedOptions {
  /** The time at which the version was written elsewhere. It becomes its write time here. */
  readonly originalAtMs?: number | undefined;
  /** The version belongs to an object that a move has left out. The change depends on its mark, and replaces it. */
  readonly leftOut?: SetLeftOut | undefined;
}

export interface ObjectRemoveOptions extends RemoveOptions, ImportedOptions, Pick<PutOptions, "ifAbsent"> {
  /** The removal repeats one at another service, and its tombstone says so. */
  readonly isImported?: boolean;
}

/** Content whose chunks belong to the register of an unfinished put. */
export interface PreparedPut extends Pick<Version, "sizeBytes" | "checksum" | "extents"> {
  readonly register: string;
}

export interface ObjectPutOptions extends PutOptions, ImportedOptions {
  /** The same content, as it was stored earlier for this path. The content is read only if these chunks are gone. */
  readonly prepared?: PreparedPut | undefined;
  /** Called once the content has ended. If it returns a checksum that the content does not have, the put fails with CORRUPT. */
  readonly expectedChecksum?: () => string | undefined;
  /**
   * With `ifVersion`: the expected checksum of that version's attributes, so that the put also fails if they changed in place.
   */
  readonly ifAttributes?: string;
  /** `sizeHintBytes` is the content's real size, so the last chunk is stored while the stream still verifies its digests. */
  readonly isSizeExact?: boolean;
  /** The file is usually replaced as a whole, as S3's objects are. With direct shards, it then gets large chunks. */
  readonly isRarelyEdited?: boolean;
  /** Called after the last byte of the content, before the change is proposed. If it throws, nothing is changed. */
  readonly headers?: () => Readonly<Record<string, string>>;
  /** The id of the file that this version continues (`fileIdOf`). Default: it is a new file. */
  readonly fileId?: string;
  /** With `ifVersion`: the new version replaces that one, unless something keeps it (P49). Needs `replacingVersions`. */
  readonly replaces?: boolean;
  /** The put only appends to an open file, so the history drops its version first (P49). Needs `replacingVersions`. */
  readonly unclosed?: boolean;
}

export interface DoubtOptions {
  /**
   * Whether to return the newest value if too few replicas are left to tell whether it is chosen (P73). It includes every
   * acknowledged change, but may still be undone. By default, only settings are read in this way.
   */
  readonly acceptsDoubt?: boolean | undefined;
}

export interface ObjectGetOptions extends GetOptions, DoubtOptions {
  /** Inline bytes are fetched only when the body is read, as chunks are. For callers that will probably not read it. */
  readonly defersContent?: boolean;
}

export interface ObjectCopyOptions extends CopyOptions, Pick<PutOptions, "ifAbsent" | "ifVersion"> {
  /** Replace all attributes of the source. With them, a file can also be copied to itself. */
  readonly attributes?: ObjectAttributes;
}

export interface ObjectMoveOptions extends MoveOptions {
  /** The version to move, which spares a read. If it is not current, nothing is changed: VERSION_DIFFERS or NOT_FOUND. */
  readonly source?: Version;
  /** Like `ifAbsent`, but the move also fails with ALREADY_EXISTS if a directory of that name has a marker (P55). */
  readonly isNewName?: boolean;
}

export interface ObjectMoveDirectoryOptions extends MoveDirectoryOptions {
  /**
   * Behave like rename(2). The parent of the target must exist (NOT_FOUND). The old name of a file only goes to the trash if it
   * has earlier versions, which would otherwise be lost.
   */
  readonly isRename?: boolean;
}

export interface NamesOptions {
  /** Names that are equal up to the first delimiter after the prefix become one entry, a common prefix. */
  readonly delimiter?: string;
  /** Only names after this one. After a common prefix, all names that begin with it are skipped, too. */
  readonly after?: string;
  readonly limit?: number;
  /** Also list deleted files. */
  readonly deleted?: boolean;
  /** With `deleted`: the SuperNode may leave out files that were deleted before this time. */
  readonly deletedSinceMs?: number;
  /** The answer counts as incomplete if a name with the prefix has a value in doubt (P73). */
  readonly settled?: boolean;
  /** Do not wait for the DataNodes' change logs. The answer may be outdated. */
  readonly eventual?: boolean;
  /** Also ask when the entries of the directory and of its subdirectories last changed. */
  readonly times?: boolean;
  /** Only the subdirectories, in any order. */
  readonly subdirectories?: boolean;
  /** Also ask for the stamp of each entry. */
  readonly stamps?: boolean;
  /** Also ask for the operation that created each file with a single version. */
  readonly soleOperations?: boolean;
  /** Also ask whether each common prefix has a file that is unchanged since this time. */
  readonly unchangedSinceMs?: number;
  /** How long to look for a SuperNode that answers. */
  readonly reachMs?: number;
}

export interface LockOptions extends ChangeOptions {
  /** Ignore locks in governance mode. */
  readonly bypass?: boolean;
}

export interface DiscardOptions extends LockOptions {
  /** The caller withdraws a version that it has just written itself. An editor may discard nothing else. */
  readonly takesBack?: boolean;
  /** Fail with ACCESS_DENIED if the bucket keeps its past. This is for callers who cannot read or move its window. */
  readonly sparesWindow?: boolean;
}

/** One version of a file. `random` is the id of the operation that created it. */
export interface VersionId {
  readonly version: number;
  readonly random: string;
}
