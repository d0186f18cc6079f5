/**
 * The JSON types of the web console's API. Server and browser both use them, so nothing is imported here. Times are in ms since
 * 1970, sizes in bytes. Null means unknown: no SuperNode answers, or a DataNode does not report.
 */

/** The most bytes that `GET /api/preview` sends. */
export const PREVIEW_BYTES_MAX = 16 * 2 ** 20;

/** `critical`: files cannot be read or written. `warning`: something is not as it should be. `note`: nothing is wrong. */
import type { Reach } from "../../../core/views/reach.ts";
import type { SettingAction } from "./admin-model.ts";

export type Severity = "note" | "warning" | "critical";

/** The answer to `GET /api/session`: who is signed in. */
export interface Session {
  /** The access key with which the browser has signed in, or PROVIDER=SUBJECT. Absent if this console has no sign-in form. */
  readonly user?: string;
  /** Present only after a sign-in with an identity provider or the LDAP directory. */
  readonly displayName?: string;
  /** Whether the caller is a person of the directory who has signed in with a password. */
  readonly isOfDirectory?: boolean;
  /** Whether the gateway beside this console has a directory. */
  readonly hasDirectory?: boolean;
  /** An operator has a token or the root key, and sees the cluster. Everybody else is a user or a service account. */
  readonly isOperator: boolean;
  /** Whether the caller may manage users. Operators may. */
  readonly isManager: boolean;
  readonly mayManageOwnServiceAccounts: boolean;
  readonly mayChangeOwnSecret: boolean;
  /** False if the caller may create no bucket, whatever its name. */
  readonly mayCreateBuckets: boolean;
}

/** The answer to `GET /api/sign-in-methods`. */
export interface SignInMethods {
  readonly providers: readonly SignInProvider[];
  /** Whether the form also takes the names and passwords of an LDAP directory. */
  readonly hasDirectory: boolean;
}

export interface SignInProvider {
  readonly name: string;
  readonly displayName: string;
}

/** Where identity providers send the browser back to, relative to the page. It is the same as in MinIO. */
export const CALLBACK = "oauth_callback";

/** The answer to `POST /api/temporary-key`. */
export interface TemporaryKey {
  readonly accessKey: string;
  readonly secretKey: string;
  readonly sessionToken: string;
  readonly untilMs: number;
}

/** The answer to `GET /api/status`. */
export interface Status {
  /** The access key with which the browser has signed in. */
  readonly user?: string;
  /** HOST:PORT of the SuperNode that leads. */
  readonly address: string;
  /**
   * The leader and the failure margin, as in `sn-2 leads` and `2 of 3 up, no more may fail`. Null with one SuperNode or no
   * answer.
   */
  readonly superNodes: { readonly severity: Severity; readonly leader: string; readonly margin: string } | null;
  readonly version: string;
  readonly headline: {
    readonly severity: Severity;
    readonly short: string;
    readonly sentence: string;
    /** Says that the files have one copy and no backup. */
    readonly risk?: string;
  };
  /** The quorum in force. `sinceMs` is null while some partitions have another one. */
  readonly quorum: Quorum & { readonly name: string; readonly sinceMs: number | null };
  /** The target of an unfinished change of the quorum. `moves` says what it waits for. */
  readonly nextQuorum: Quorum | null;
  /**
   * How many more disks may fail so that reads and writes continue, or -1 if too many have. `verdict` is that in a few words,
   * `words` has all figures, and `copies` the replicas of the partition with the smallest margin.
   */
  readonly spare: {
    readonly disks: number;
    readonly verdict: string;
    readonly words: string;
    readonly copies: readonly Copy[];
    readonly need: number;
  };
  /** Partition counts. `short` counts those with an unavailable replica. */
  readonly partitions: { readonly all: number; readonly short: number };
  /** The erasure code, as in `4+2`, and the progress of encoding. Null if there is no code and no shard. */
  readonly storage: {
    readonly severity: Severity;
    readonly code: string;
    readonly words: string;
    /** What is left to convert or to rebuild. Absent if everything is stored as it should be. */
    readonly work?: string;
  } | null;
  /** `savedBytes`: what compression saves of `sizeBytes`, if anything. */
  readonly stored: { readonly files: number; readonly sizeBytes: number; readonly savedBytes?: number | undefined } | null;
  readonly capacity: Capacity | null;
  /** A sentence for each DataNode whose disk is full, or will be within 30 days. */
  readonly forecast: readonly string[] | null;
  /** The mirrors that copy buckets into this cluster. */
  readonly mirrors: readonly Mirror[] | null;
  readonly backup: Backup | null;
  /** When the SuperNode's state was last backed up; 0: never. */
  readonly backedUpAtMs: number | null;
  readonly findings: readonly ShownFinding[];
  readonly nodes: readonly Node[];
  readonly superNodeList: readonly SuperNode[];
  /** The command that adds another DataNode. */
  readonly addition: Command;
  /** The steps after `addition`, and the other way of using a new disk. */
  readonly laterAdditions: readonly Command[];
  /** The progress of rebalancing, or null if every partition is where it belongs. */
  readonly moves: Moves | null;
}

/** The disk space of the DataNodes that are up. */
export interface Capacity {
  readonly nodes: number;
  readonly usedBytes: number;
  readonly capacityBytes: number;
  /** How many bytes of files still fit, given the number of copies or the erasure code. */
  readonly roomBytes: number;
  /** A machine has several file systems. If they share a pool, its free space is counted for each of them. */
  readonly mayShareDisks: boolean;
}

export interface Backup {
  /** The newest successful backup of the whole store. Null: there is none. */
  readonly newest: { readonly target: string; readonly ageMs: number } | null;
  /** Whether a backup has failed, is overdue or has a pinned generation. */
  readonly hasProblem: boolean;
}

export interface Mirror {
  readonly bucket: string;
  readonly source: string;
  readonly severity: Severity;
  /** As in `running`, `behind` or `stopped`. */
  readonly state: string;
  /** The copy has every write that is older than this. Null if the copy has never been complete. */
  readonly behindMs: number | null;
}

export interface Quorum {
  readonly n: number;
  readonly w: number;
  readonly r: number;
}

export interface ShownFinding {
  /** Stays the same while the finding lasts, although its words may count the time. */
  readonly id: string;
  readonly severity: Severity;
  readonly what: string;
  readonly details: readonly string[];
  /** Empty also if they are those of the finding before this one. */
  readonly fixes: readonly Command[];
}

export interface Command {
  readonly command: string;
  /** When or where to run the command. May be empty. */
  readonly remark: string;
}

export interface Node {
  /** The node's name, such as `dn-3`. */
  readonly id: string;
  readonly address: string;
  readonly machine: string;
  /** Its machine and the path of its disk, as in `nas2:/mnt/disk3`, as far as they are known. */
  readonly place: string;
  readonly answers: boolean;
  readonly zone: string;
  readonly severity: Severity;
  /** As in `up` or `no heartbeat for 6 min`. */
  readonly state: string;
  readonly opsPerSec: number | null;
  /** The number of changes that the node still has to compare with the other replicas. */
  readonly behind: number | null;
  readonly usedBytes: number | null;
  /** The node refuses new data. */
  readonly isFull: boolean;
  /** The node answers, but has no room for the writes that it has missed. */
  readonly mayLackCopies: boolean;
  /** How many bytes the node can store. */
  readonly capacityBytes: number | null;
  readonly partitions: number;
  /** The files that it should hold. */
  readonly assigned: { readonly files: number; readonly sizeBytes: number } | null;
  /** The number of partitions whose writes the node coordinates. */
  readonly leads: number | null;
  /** What would become unavailable or be lost if the node failed. Null if it already does not answer. */
  readonly ifItDied: string | null;
  readonly version: string;
}

export interface SuperNode {
  readonly id: string;
  readonly address: string;
  readonly severity: Severity;
  /** As in `leads` or `does not answer`. */
  readonly state: string;
}

export interface Moves {
  readonly moving: number;
  readonly waiting: number;
  readonly moved: number;
  readonly sizeBytes: number;
  readonly waitsFor: readonly string[];
  readonly copied?: number;
  readonly remainingMs?: number;
}

/** What one replica holds of a file. `behind`: an older version. */
export interface Copy {
  readonly node: string;
  /** The node with its machine and its disk. */
  readonly label?: string;
  readonly state: "current" | "behind" | "absent" | "unreachable";
  readonly words: string;
}

/** The answer to `GET /api/files` and `GET /api/names`: a part of a directory. */
export interface Folder {
  readonly entries: readonly Entry[];
  /** The pagination cursor: the path after which the next page starts. Empty on the last page. */
  readonly next: string;
  /** Describes what may be missing from the listing. Empty if it is complete. */
  readonly incomplete: string;
  /** The listing is empty because its bucket does not exist. */
  readonly hasNoBucket?: boolean;
}

export interface Entry {
  /** The exact stored path. */
  readonly path: string;
  readonly isDirectory: boolean;
  readonly sizeBytes: number;
  readonly version: number;
  /** The modification time, or for a file in the trash, the time of deletion. */
  readonly changedAtMs: number;
  readonly by: string;
}

/** The answer to `GET /api/copies`, by path. Files that do not exist any more are left out. */
export type CopiesByPath = Readonly<Record<string, FileCopies>>;

export interface FileCopies {
  /** What the replicas of the file hold: its versions, and the content of small ones. */
  readonly copies: readonly Copy[];
  /** The lowest replica count among the file's chunks, which have their own replicas. Null if the file has no chunks. */
  readonly chunkCopies: number | null;
  /** The number of erasure-coded chunks, and the code and reachable shards of the worst one. Null if none is coded. */
  readonly shards: { readonly chunks: number; readonly k: number; readonly m: number; readonly fewest: number } | null;
}

/** The answer to `GET /api/at-stake`. */
export interface OverwriteCheck {
  /** The file's current version, or 0 if it does not exist. */
  readonly version: number;
  /** The file exists, and its content would or might be lost permanently if it were deleted or replaced. */
  readonly isLostForGood: boolean;
}

/** A part of the answer to `POST /api/remove`. */
export interface RemovalResult {
  /** Whether the deleted file can be restored. Null if the cluster could not tell. */
  readonly isInTrash: boolean | null;
}

/** The answer to `GET /api/versions`, the newest first. */
export interface FileVersion {
  readonly version: number;
  readonly isDeletion: boolean;
  /** Set if the deletion is the end of a move: the new path, or "" for a user, who may have no right to know it. */
  readonly movedTo?: string | undefined;
  /** Set for the last version of a file that was deleted before a later file of its name was moved away. */
  readonly isInTrash?: true;
  readonly sizeBytes: number;
  readonly writtenAtMs: number;
  readonly by: string;
  readonly checksum: string;
}

/** The answer to `GET /api/explain`: how a get went that was made just for this call, or how a put would go. */
export interface Explained {
  /** One or two sentences with the outcome. */
  readonly verdict: string;
  /** Why the get failed, or the put would. Empty if it did not. */
  readonly failure: string;
  /** How many replicas must answer. */
  readonly need: number;
  readonly hasQuorum: boolean;
  readonly replicas: readonly AskedReplica[];
  /** What happens, one sentence each. */
  readonly steps: readonly string[];
}

/** The answer to `GET /api/node-files`: a part of the files that a DataNode should hold, as `qdfs ls -r --node` lists them. */
export interface NodeFiles extends Omit<Folder, "entries"> {
  readonly entries: readonly {
    readonly path: string;
    readonly sizeBytes: number;
    readonly copy: "current" | "behind" | "absent" | "unknown";
  }[];
}

export interface AskedReplica {
  readonly node: string;
  /** When the replica's answer arrived. Null if it was not asked, or did not answer. */
  readonly elapsedMs: number | null;
  readonly words: string;
}

/** The answer to `GET /api/scrubs`: how far each DataNode has verified all that it holds. */
export interface Scrub {
  readonly node: string;
  readonly isRunning: boolean;
  readonly sizeBytes: number;
  readonly sizeBytesTotal: number;
  readonly finishedAtMs: number;
  readonly found: number;
  readonly repaired: number;
}

/** The answer to `GET /api/quorum`: what `qdfs quorum set --dry-run` says. If nothing would change, it has only `current`. */
export interface QuorumPreview {
  readonly current: QuorumEffects;
  /** Absent if the cluster cannot have that quorum. */
  readonly selected?: QuorumEffects;
  /** What the change would take. Absent if the command would be refused. */
  readonly plan?: {
    readonly files: number;
    readonly sizeBytes: number;
    readonly aboutMs: number;
    readonly waitsFor: readonly string[];
  };
  /** The command's warning, or why it would be refused. */
  readonly warning?: string;
}

/** The answer to `GET /api/drain`. */
export interface DrainPreview {
  /** Why `qdfs drain` would be refused. Null if it would not. */
  readonly refusal: string | null;
}

/** See src/core/views/quorum-effects.ts. */
export interface QuorumEffects {
  readonly readsTolerate: number;
  readonly writesTolerate: number;
  readonly tolerance: { readonly disks: Readonly<Record<"reads" | "writes" | "loss", number>> };
  readonly diskBytes: number | null;
}

/**
 * The answer to `GET /api/response-times`: how quickly each DataNode answers. If it is about one of them (`node`), how quickly
 * that one answers each of the others. Recent means; null: nothing was measured.
 */
export interface ResponseTimes {
  readonly node: string;
  readonly lookUpMs: number | null;
  /** The write latency, until a change is on disk. */
  readonly storeMs: number | null;
}

/** The answer to `GET /api/quorum-times`: what operations would take with `n` copies. Null: not known, or not possible now. */
export interface QuorumTimes {
  /** The expected read latency for R = 1, 2, … */
  readonly readMs: readonly (number | null)[];
  /** The expected write latency for each R, and within that for W = 1, 2, … */
  readonly writeMs: readonly (readonly (number | null)[])[];
}

/** An item of the answer to `GET /api/buckets`. The settings that a user may not read are left out. */
export interface Bucket {
  readonly name: string;
  readonly createdAtMs: number;
  /** `custom`: a policy or an ACL grants something to everybody. */
  readonly public?: "read" | "custom" | "none";
  /** What requests without a key may do. It is also missing if the policy of the bucket cannot be read. */
  readonly everybody?: Reach | undefined;
  /** What ACLs let everybody do, such as "list all objects". */
  readonly openedByAcls?: string | undefined;
  readonly versions?: "on" | "off";
  readonly trash: "on" | "off";
  /** The bucket's quota, or null if it has none. */
  readonly quotaBytes?: number | null;
  /** The bucket's rules bind all writers. */
  readonly strict?: boolean;
}

/** The answer to `GET /api/bucket`. */
export interface MeasuredBucket extends Bucket {
  /** What counts against the quota. */
  readonly usedBytes: number | null;
  /** What the caller may do. The view leaves out the other settings and buttons. */
  readonly allowed: readonly SettingAction[];
}

/** The answer to `GET /api/keys`. */
export interface Keys {
  /** Whether keys can be restricted. False in a cluster without authentication, where every key may do everything. */
  readonly canLimit: boolean;
  readonly keys: readonly Key[];
  /** The user that owns the service accounts of the root key. */
  readonly rootUser: string;
}

export interface Key {
  readonly name: string;
  readonly accessKey: string;
  readonly mayWrite: boolean;
  /** The buckets that the key may use, or null for all. */
  readonly buckets: readonly string[] | null;
  /** Of buckets, and ACLs. */
  readonly mayChangeSettings: boolean;
  /** When the key expires, or null if it never does. */
  readonly untilMs: number | null;
  readonly seenAtMs: number | null;
  /** True if the browser has signed in with this key. */
  readonly isOwn: boolean;
  /** True if a gateway was started with this key. */
  readonly isOfGateway: boolean;
  /** True for the account as which gateways act for all users. It is no key for clients. */
  readonly isOfUsers: boolean;
  readonly isRoot: boolean;
}

/** The answer to `POST /api/create-key`. No other answer has a secret. */
export interface NewKey {
  readonly name: string;
  readonly accessKey: string;
  readonly secretKey: string;
}

/** The answer to `GET /api/sharing`: the S3 endpoint and region for presigned links, as far as the server knows them. */
export interface SharingEndpoint {
  readonly endpoint: string | null;
  readonly region: string | null;
  /** True if the user must enter an S3 key to sign a link, because the server has none of theirs. */
  readonly needsKey: boolean;
  /** After a sign-in with an identity provider, no link or key lasts beyond this time. */
  readonly untilMsMax?: number;
}

/** The answer to `POST /api/link`. */
export interface Link {
  readonly url: string;
  readonly untilMs: number;
}

/** A random ID of 32 hexadecimal digits, which is the same in all attempts to make one change. */
export const CHANGE_ID_HEADER = "x-qdfs-change-id";

/** In a request, this header allows a LateAnswer. In a response, it marks one. */
export const LATE_ANSWER_HEADER = "x-qdfs-late-answer";

/** The body of a slow call, whose status 200 was sent before its outcome was known. */
export interface LateAnswer {
  readonly ok: boolean;
  readonly answer: unknown;
}
