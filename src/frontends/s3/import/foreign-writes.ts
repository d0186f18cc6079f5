/** Tells what an import has stored from what others have written or deleted in its target. Pure. */
import type { FileVersion } from "../../../client/types.ts";
import type { Path } from "../../../core/base/ids.ts";
import { isMarker } from "../../../core/base/register-name.ts";
import { IMPORTED_TYPE } from "../../../core/register/file-id.ts";
import type { Version } from "../../../core/wire/generated/messages.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import { MADE_BY, originIn, UPLOAD } from "../../s3-protocol/attributes.ts";
import { isRecordedFor } from "./labels.ts";
import { isCopy, originMatcher, timeOf } from "./matching.ts";

/** A source may round the time of a version, and take it shortly before it acknowledges the write. */
export const SOURCE_TIME_ERROR_MS = 2_000;

/** Only a version that was moved, or changed in part, has a `fileId`. */
type Stored = FileVersion & Pick<Version, "fileId">;

export class ForeignWrites {
  /** The authors of the copies without an origin that were recognized so far. */
  readonly #importers: Set<string>;
  readonly #isSecure: boolean;

  constructor(by: string, isSecure: boolean) {
    this.#isSecure = isSecure;
    this.#importers = new Set([by]);
  }

  /** Whether an import has stored this version. `latest`: the source's current version, if it has one. */
  isImported(path: Path, version: Stored, latest?: RemoteObject): boolean {
    // A copy or a move within the cluster keeps the origin.
    if (originIn(version.headers) !== undefined) return isRecordedFor(path, version) ?? !version.fileId;
    if (!mayBeOldCopy(version) || !this.#mayBeCommand(version.by)) return false;
    if (latest === undefined) return this.#importers.has(version.by);
    // A copy that differs from its source was made before the source changed.
    if (!isCopyOf(latest, version)) return (timeOf(latest) ?? 0) + SOURCE_TIME_ERROR_MS > version.writtenAtMs;
    this.#importers.add(version.by);
    return true;
  }

  /** The author of a command is `user@host`. A secure cluster names the token instead, as it does for an S3 key. */
  #mayBeCommand(by: string): boolean {
    return !/^(anybody$|user:|browser@)/.test(by) && (this.#isSecure || by.includes("@"));
  }

  /**
   * What somebody has done to an object that lacks the source's current version. Undefined: nothing.
   * @param versions those of the source, oldest first
   * @param stored those of the target, newest first
   * @param wasImported an earlier import has copied the source's current version
   */
  changeOf(
    path: Path,
    versions: readonly RemoteObject[],
    stored: readonly FileVersion[],
    wasImported: boolean,
  ): string | undefined {
    const [top, ...earlier] = stored;
    const latest = versions.at(-1);
    const indexOf = originMatcher(versions);
    const isLatest = (version: FileVersion): boolean =>
      originIn(version.headers) ? indexOf(version) === versions.length - 1 : isCopyOf(latest, version);
    if (top === undefined) return wasImported ? VANISHED : undefined;
    if (top.tombstone) {
      if (top.contentType === IMPORTED_TYPE || latest?.isDeleteMarker) return undefined;
      // Old imports have not marked their deletions. But the source has an object that it had deleted only if it wrote it again.
      const content = earlier.find(({ tombstone }) => !tombstone);
      const mayBeOwn = content !== undefined && content.by === top.by && isRecordedFor(path, content) === undefined;
      return mayBeOwn && !isLatest(content) && this.isImported(path, content, latest) ? undefined : "it was deleted here";
    }
    if (isMarker(path) && top.sizeBytes === 0 && !latest?.isDeleteMarker) return undefined;
    if (!this.isImported(path, top, latest)) return "it was written here";
    if (isLatest(top)) return undefined;
    // If the source has lost the version on top, it is the source that has gone back.
    if (latest?.versionId !== undefined && indexOf(top) === -1) return undefined;
    if (!earlier.some(isLatest)) return wasImported && latest?.versionId !== undefined ? VANISHED : undefined;
    const isRepeated = UPLOAD in top.headers && earlier.some(({ headers }) => headers[UPLOAD] === top.headers[UPLOAD]);
    return isRepeated ? "an earlier version was restored here" : undefined;
  }
}

const VANISHED = "its current version was at the source before the last import, so it seems to have been deleted here";

function isCopyOf(object: RemoteObject | undefined, { headers, sizeBytes }: FileVersion): boolean {
  return object !== undefined && isCopy(headers.etag, sizeBytes, object);
}

/**
 * Old imports have recorded no origin in a bucket without versioning. Their copies have an ETag, but no trace of an S3 request.
 * Their modification time is from the metadata, or else from the header Last-Modified, which has whole seconds.
 */
function mayBeOldCopy({ headers, metadata, modifiedAtMs, writtenAtMs, fileId }: Stored): boolean {
  if (headers.etag === undefined || UPLOAD in headers || MADE_BY in headers || fileId) return false;
  return metadata.mtime !== undefined || (modifiedAtMs % 1_000 === 0 && modifiedAtMs !== writtenAtMs);
}
