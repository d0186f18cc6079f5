/**
 * What the page gets from its server, as JSON. Both sides use these types, so nothing is imported here. Times are in ms since
 * 1970, sizes in bytes. Null means unknown: no SuperNode answers, or a DataNode does not report.
 */

/** The largest picture of which the page shows a preview. */
export const PREVIEW_BYTES_MAX = 16 * 2 ** 20;

/** `critical`: files cannot be read or written. `warning`: something is not as it should be. `note`: nothing is wrong. */
export type Severity = "note" | "warning" | "critical";

/** The answer to `GET /api/status`. */
export interface Status {
  /** The access key with which the browser has signed in. */
  readonly user?: string;
  /** HOST:PORT of the SuperNode that leads. */
  readonly address: string;
  /** As in `sn-2 leads` and `2 of 3 up, no more may fail`. Null: there is only one, or none answers. */
  readonly superNodes: { readonly severity: Severity; readonly leader: string; readonly margin: string } | null;
  readonly version: string;
  readonly headline: { readonly severity: Severity; readonly short: string; readonly sentence: string };
  readonly quorum: Quorum & { readonly name: string; readonly sinceMs: number | null };
  /** How many more DataNodes may fail, whichever they are, and the copies of the files that tolerate no more. */
  readonly spare: { readonly nodes: number; readonly copies: readonly Copy[]; readonly need: number };
  /** `short`: partitions with an unavailable copy. */
  readonly partitions: { readonly all: number; readonly short: number };
  /** As in `4+2`, and how far the cluster is with it. Null: there is no code, and no shard. */
  readonly storage: { readonly severity: Severity; readonly code: string; readonly words: string } | null;
  readonly stored: { readonly files: number; readonly sizeBytes: number } | null;
  /** When the SuperNode's state was last backed up; 0: never. */
  readonly backedUpAtMs: number | null;
  readonly findings: readonly ShownFinding[];
  readonly nodes: readonly Node[];
  /** Adds another DataNode. */
  readonly addition: Command;
  /** Null: every partition is where it belongs. */
  readonly moves: Moves | null;
}

export interface Quorum {
  readonly n: number;
  readonly w: number;
  readonly r: number;
}

export interface ShownFinding {
  readonly severity: Severity;
  readonly what: string;
  readonly details: readonly string[];
  readonly fixes: readonly Command[];
}

export interface Command {
  readonly command: string;
  /** When or where to run it; may be empty. */
  readonly remark: string;
}

export interface Node {
  /** As in `dn-3`. */
  readonly id: string;
  readonly address: string;
  readonly zone: string;
  readonly severity: Severity;
  /** As in `up` or `no heartbeat for 6 min`. */
  readonly state: string;
  readonly opsPerSec: number | null;
  /** Changes that it still has to compare with the other replicas. */
  readonly behind: number | null;
  readonly usedBytes: number | null;
  /** What it can hold. */
  readonly capacityBytes: number | null;
  readonly partitions: number;
  /** Partitions whose writes it coordinates. */
  readonly leads: number | null;
  /** What would stop or be lost. Null if it does not answer. */
  readonly ifItDied: string | null;
  readonly version: string;
}

export interface Moves {
  readonly moving: number;
  readonly waiting: number;
  readonly moved: number;
  readonly sizeBytes: number;
  readonly waitsFor: readonly string[];
}

/** What one replica holds of a file. `behind`: an older version. */
export interface Copy {
  readonly node: string;
  readonly state: "current" | "behind" | "absent" | "unreachable";
  readonly words: string;
}

/** The answer to `GET /api/files` and `GET /api/names`: a part of a directory. */
export interface Folder {
  readonly entries: readonly Entry[];
  /** Ask for the entries after this path. Empty: there are no more. */
  readonly next: string;
  /** What may be missing; empty: nothing. */
  readonly incomplete: string;
}

export interface Entry {
  /** As it is stored. */
  readonly path: string;
  readonly isDirectory: boolean;
  readonly sizeBytes: number;
  readonly version: number;
  /** In the trash: when it was deleted. */
  readonly changedAtMs: number;
  readonly by: string;
}

/** The answer to `GET /api/copies`, by path. Files that do not exist any more are left out. */
export type CopiesByPath = Readonly<Record<string, FileCopies>>;

export interface FileCopies {
  /** What the replicas of the file hold: its versions, and the content of small ones. */
  readonly copies: readonly Copy[];
  /** The content of large files is in chunks, which have other replicas. Copies of the chunk with the fewest; null: no chunks. */
  readonly chunkCopies: number | null;
  /** How many chunks are coded, and the code and the shards within reach of the worst of them. Null: none is coded. */
  readonly shards: { readonly chunks: number; readonly k: number; readonly m: number; readonly fewest: number } | null;
}

/** The answer to `GET /api/at-stake`. */
export interface AtStake {
  /** The file exists, and its content would be lost for good if it were deleted or replaced. */
  readonly isLostForGood: boolean;
}

/** A part of the answer to `POST /api/remove`. */
export interface Removed {
  /** Null: it is deleted, but the cluster has not said whether it can be restored. */
  readonly isInTrash: boolean | null;
}

/** The answer to `GET /api/versions`, the newest first. */
export interface FileVersion {
  readonly version: number;
  readonly isDeletion: boolean;
  readonly sizeBytes: number;
  readonly writtenAtMs: number;
  readonly by: string;
  readonly checksum: string;
}

/** The answer to `GET /api/explain`: how a read went. The read is made just for this call. */
export interface ExplainedRead {
  /** How many replicas must answer. */
  readonly need: number;
  readonly replicas: readonly AskedReplica[];
  /** What happened, one sentence each. */
  readonly steps: readonly string[];
  /** Null: the read failed. */
  readonly elapsedMs: number | null;
  readonly version: number;
  readonly sizeBytes: number;
  /** Why it failed; empty: it did not. */
  readonly failure: string;
}

export interface AskedReplica {
  readonly node: string;
  /** When its answer arrived. Null: it was not asked, or did not answer. */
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

/** The answer to `GET /api/quorum`: what a change of the quorum would take. */
export interface QuorumPlan {
  readonly partitions: number;
  readonly files: number;
  readonly sizeBytes: number;
  readonly aboutMs: number;
}

/**
 * The answer to `GET /api/response-times`: how quickly each DataNode answers. If it is about one of them (`node`), how quickly
 * that one answers each of the others. Recent means; null: nothing was measured.
 */
export interface ResponseTimes {
  readonly node: string;
  readonly lookUpMs: number | null;
  /** Until a change is on the disk. */
  readonly storeMs: number | null;
}

/** The answer to `GET /api/quorum-times`: what operations would take with `n` copies. Null: not known, or not possible now. */
export interface QuorumTimes {
  /** With R = 1, 2, … */
  readonly readMs: readonly (number | null)[];
  /** For each R, with W = 1, 2, … */
  readonly writeMs: readonly (readonly (number | null)[])[];
}

/** An item of the answer to `GET /api/buckets`. */
export interface Bucket {
  readonly name: string;
  readonly createdAtMs: number;
  /** `custom`: a policy or an ACL grants something to everybody. */
  readonly public: "read" | "custom" | "none";
  readonly versions: "on" | "off";
  readonly trash: "on" | "off";
  /** Null: it may grow. */
  readonly quotaBytes: number | null;
}

/** The answer to `GET /api/bucket`. */
export interface MeasuredBucket extends Bucket {
  /** What counts against the quota. */
  readonly usedBytes: number | null;
}

/** The answer to `GET /api/keys`. */
export interface Keys {
  /** False: the cluster is open, and every key may do everything. */
  readonly canLimit: boolean;
  readonly keys: readonly Key[];
}

export interface Key {
  readonly name: string;
  readonly accessKey: string;
  readonly mayWrite: boolean;
  /** Null: all. */
  readonly buckets: readonly string[] | null;
  /** Null: for ever. */
  readonly untilMs: number | null;
  readonly seenAtMs: number | null;
  /** The browser has signed in with it. */
  readonly isOwn: boolean;
  /** A gateway was started with it. */
  readonly isOfGateway: boolean;
}

/** The answer to `POST /api/create-key`. No other answer has a secret. */
export interface NewKey {
  readonly name: string;
  readonly accessKey: string;
  readonly secretKey: string;
}

/** The answer to `GET /api/sharing`: what the server knows of the things that a link needs. */
export interface Sharing {
  readonly endpoint: string | null;
  readonly region: string | null;
  /** The server has no S3 key of the person who asks. */
  readonly needsKey: boolean;
}

/** The answer to `POST /api/link`. */
export interface Link {
  readonly url: string;
  readonly untilMs: number;
}
