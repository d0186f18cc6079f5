/** The messages of `qdfs watch`. See messages.ts. */
import type { Path } from "../base/ids.ts";

export interface WatchRequest {
  /** A directory, or a file. */
  readonly prefix: Path;
  /** The position of an earlier answer. Empty: from now on. `start`: first everything that is kept. */
  readonly after: string;
}

/** A file that has new versions. The facts are about the newest one. */
export interface WatchedFile {
  readonly path: Path;
  readonly version: number;
  /** The versions from this one on are new; 0: all that are kept, because nothing was promised about earlier ones. */
  readonly first: number;
  readonly deleted: boolean;
  readonly sizeBytes: number;
  readonly modifiedAtMs: number;
  readonly writtenAtMs: number;
  readonly by: string;
  readonly checksum: string;
  readonly link: boolean;
  /** Where to resume when the file and all before it have been processed. */
  readonly position: string;
}

export interface WatchReply {
  readonly files: readonly WatchedFile[];
  /** Where to resume after this answer. */
  readonly position: string;
  /** What may be missing at this place, as text; empty: nothing. An answer with a gap has no files. */
  readonly gap: string;
}
