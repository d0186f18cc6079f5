/** The JSON types of the web console's calls that give access to a bucket or a folder. Server and browser both use them. */
import type { FolderGrant, Reach, Region } from "../../../core/views/reach.ts";

export interface Grantee {
  /** A `key` is a service account, and its name is its access key. */
  readonly kind: "user" | "group" | "key";
  readonly name: string;
}

/** An item of the answer to `GET /api/grants`. */
export interface GranteeAccess extends Grantee {
  readonly title: string;
  readonly grants: readonly FolderGrant[];
  /** True for a service account without a policy. It has all rights of its user, and its first grant takes the others away. */
  readonly isUnlimited: boolean;
}

/** An item of the answer to `GET /api/public`. */
export interface PublicPrefix {
  /** The beginning of the paths of the public files. */
  readonly path: string;
  /** False if only some of these files may be public, or only under a condition. */
  readonly isWhole: boolean;
  /** Whether `POST /api/public` can take it back. */
  readonly isGrant: boolean;
}

/** An item of the answer to `GET /api/public-regions`. */
export interface PublicRegion extends Region, Pick<PublicPrefix, "isGrant"> {}

/** The answer to `GET /api/public-access`: what requests without a key may do in a folder. */
export interface PublicAccess {
  readonly reach: Reach;
  /** What allows it, as in "the bucket's policy". */
  readonly sources: readonly string[];
  /** The folders that were made public, among this one and those above and below it. */
  readonly published: readonly string[];
  /** Why not all files can be read, although the folder was made public. */
  readonly obstacle?: string | undefined;
}

/** An item of the answer to `GET /api/reach`. */
export interface ReachRow {
  readonly kind: "everybody" | "group" | "user" | "service-account" | "key" | "token" | "direct" | "provider";
  readonly name: string;
  /** The tokens of a provider that are meant. */
  readonly selection?: string;
  /** The claim and the value that `selection` names. Absent if all tokens of the provider are meant. */
  readonly match?: Readonly<Record<"claim" | "value", string>> | undefined;
  /** The name of the one person who is meant, if they have signed in lately. */
  readonly loginName?: string | undefined;
  /** The user of a service account. */
  readonly user?: string;
  readonly accessKey?: string;
  readonly isRoot?: boolean;
  readonly reach: Reach;
  readonly isManager?: boolean;
}

/** The answer to `POST /api/grant`. */
export interface SavedGrant extends Pick<FolderGrant, "absence"> {
  /** What the grantee may still do beyond the chosen level. It is missing if that could not be checked. */
  readonly beyond?: Reach | undefined;
}

/** An item of the answer to `POST /api/move-access`: how the move of one file or folder would change access. */
export interface MoveAccess {
  readonly from: string;
  readonly sentences: readonly string[];
  /** No change is known, but the check was incomplete. */
  readonly isUncertain: boolean;
}

/**
 * The answer to `POST /api/lasting-access`: the access to some folders and their subfolders that would outlast their deletion.
 */
export interface LastingAccess {
  /** The markers of the public folders that the caller may make private. */
  readonly published: readonly string[];
  /** The shares that `POST /api/end-shares` would end, as sentences. */
  readonly shares: readonly string[];
  /** The access that the caller cannot end with these calls, in words. */
  readonly staying: readonly string[];
}
