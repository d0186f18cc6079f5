/** The changes that clients ask for, as messages of session.proto. */
import type { Path } from "../base/ids.ts";
import type { OperationId, Version } from "./messages.ts";

export interface Precondition {
  readonly absent: boolean;
  readonly version: number;
  readonly random: string;
}
export interface Put {
  readonly version: Version;
  readonly content: Uint8Array;
  /** The register of the upload that owns the chunks so far. Empty or undefined: the file owns them. */
  readonly upload?: Path;
}
export interface Remove {
  readonly writtenAtMs: number;
  readonly by: string;
  /** Write a tombstone even if there is no file. */
  readonly always?: boolean;
}
export interface Restore {
  readonly version: number;
  readonly writtenAtMs: number;
  readonly by: string;
}
/** Version `version` of `from`, which operation `random` created. */
export interface Copy {
  readonly from: Path;
  readonly version: number;
  readonly random: string;
  readonly writtenAtMs: number;
  readonly by: string;
  /** Content type, metadata, headers and time in place of those of the source. */
  readonly facts?: Version | null;
}
/** Changes headers of version `version`, which operation `random` created, in place. An empty value removes a header. */
export interface Amend {
  readonly version: number;
  readonly random: string;
  readonly headers: Version["headers"];
  /** Also weaken a lock in governance mode. */
  readonly bypass?: boolean;
  /** These replace the attributes of the version. */
  readonly attributes?: Attributes | null;
}
/** What a file system knows of a file besides its name and content. */
export type Attributes = Pick<Version, "modifiedAtMs" | "modifiedNs" | "mode">;
/** Deletes version `version`, which operation `random` created, for good. */
export interface Discard {
  readonly version: number;
  readonly random: string;
  /** Delete it even if it is locked in governance mode. */
  readonly bypass?: boolean;
}
export interface Mutate {
  readonly path: Path;
  readonly operation: OperationId;
  readonly attempt: number;
  readonly budgetMs: number;
  readonly ack: number;
  readonly precondition?: Precondition | null;
  readonly put?: Put | null;
  readonly remove?: Remove | null;
  readonly restore?: Restore | null;
  readonly copy?: Copy | null;
  readonly amend?: Amend | null;
  readonly discard?: Discard | null;
}
