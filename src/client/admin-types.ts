/**
 * The types of the npm package that describe replicas and the cluster. Like types.ts, they stay compatible, so they do not
 * come from the protocol: library-client.ts stops compiling if the protocol no longer fits them.
 */
import type { FileVersion, ReadFacts } from "./types.ts";

/** The number of a proposal. Ballots are ordered by these fields, in this order. */
export interface Ballot {
  readonly configuration: number;
  readonly counter: number;
  readonly node: number;
}

export type ReplicaState = "current" | "behind" | "absent" | "unreachable";

export interface ReplicaStat {
  readonly node: string;
  readonly state: ReplicaState;
  /** The version that the replica holds. 0 means none or unknown. */
  readonly version: number;
  readonly ballot?: Ballot;
  /** How stale an eventual read from this replica may be, if the replica knows. */
  readonly ageMs?: number;
  /** Why the replica is unreachable. */
  readonly cause?: string;
}

export interface Stat extends ReadFacts {
  readonly version: FileVersion & { readonly operation: { readonly stamp: number } };
  readonly partition: number;
  readonly configuration: number;
  readonly ballot: Ballot;
  readonly chunks: number;
  /** The replicas in configuration order. The first is the file's home, which normally coordinates its writes. */
  readonly replicas: readonly ReplicaStat[];
}

/** Of `n` replicas, a change needs `w` and a read `r`. */
export interface Quorum {
  readonly n: number;
  readonly w: number;
  readonly r: number;
}

export interface Policy extends Quorum {
  readonly name: string;
  readonly chunkSizeBytes: number;
  readonly inlineLimitBytes: number;
  readonly keepVersions: number;
  /** 0 means the default, here and in `orphanAgeMs`. */
  readonly tombstoneGraceMs: number;
  readonly orphanAgeMs: number;
  readonly keepForMs?: number;
  /** Since when all partitions have this quorum. 0 or undefined: some do not have it yet. */
  readonly sinceMs?: number;
}

export interface ClusterNode {
  /** The node's number: 2 for dn-2. */
  readonly number: number;
  /** HOST:PORT, as is `http`. */
  readonly grpc: string;
  readonly http: string;
  readonly zone: string;
  readonly weight: number;
  /** 0: up, 1: suspect, 2: down. */
  readonly state: number;
  readonly diskId: string;
  /** 0 or undefined: a member, 1: draining, 2: replaced, 3: given up as dead. */
  readonly standing?: number;
  /** The node is flapping (going up and down often), so other nodes are preferred for a while. */
  readonly held?: boolean;
}

export interface ClusterMap {
  readonly clusterId: string;
  readonly generation: number;
  readonly version: number;
  readonly policy: Policy;
  readonly nodes: readonly ClusterNode[];
  /** A partition has two sets of replicas while it moves. */
  readonly partitions: readonly {
    readonly number: number;
    readonly sets: readonly { readonly nodes: readonly number[]; readonly w: number; readonly r: number }[];
  }[];
  readonly supernodes: readonly string[];
  readonly waitingFor: string;
  readonly nextNode: number;
}

/** `qdfs help nodes` and `qdfs help concepts` explain these figures. */
export interface NodeStatus {
  readonly node: ClusterNode;
  readonly version: string;
  readonly partitions: number;
  readonly leads: number;
  readonly files: number;
  readonly bytes: number;
  readonly usedBytes: number;
  readonly freeBytes: number;
  readonly capacityBytes: number;
  readonly opsPerSec: number;
  readonly catchingUp: number;
  readonly suspicion: number;
  readonly flaps: number;
  readonly heldForMs: number;
  readonly badCopiesFound: number;
  readonly badCopiesRepaired: number;
}

export interface SuperNodeStatus {
  /** The SuperNode's number: 2 for sn-2. */
  readonly number: number;
  readonly address: string;
  readonly up: boolean;
  readonly leads: boolean;
  /** False if the SuperNode serves listings but is not a voter. */
  readonly votes: boolean;
}

export interface ClusterStatus {
  readonly clusterId: string;
  readonly mapVersion: number;
  /** The SuperNode's version of qdfs. */
  readonly version: string;
  readonly policy: Policy;
  /** `ok`, `degraded` or `unavailable`. */
  readonly state: string;
  readonly files: number;
  readonly bytes: number;
  readonly nodes: readonly NodeStatus[];
  readonly supernodes?: readonly SuperNodeStatus[] | undefined;
  /** How many more SuperNodes may fail before the cluster map can no longer be changed. */
  readonly supernodesMayFail?: number | undefined;
  /** Null or undefined: there is no erasure code, and no shard is left. */
  readonly storage?: StorageStatus | null | undefined;
  readonly alarms: readonly string[];
  /** The alarms that are about single nodes. */
  readonly raised: readonly {
    readonly node: number;
    readonly alarm: { readonly kind: string; readonly count: number; readonly words: readonly string[] };
  }[];
  readonly waitingFor: string;
  /** Describes what may be missing from the counts. Empty if they are complete. */
  readonly incomplete: string;
  /** The quorums in use, the most common first. */
  readonly quorums: readonly (Quorum & { readonly partitions: number; readonly changing: boolean })[];
  /** Null: the quorum is fixed. */
  readonly adaptive: {
    readonly wantedW: number;
    readonly wantedR: number;
    readonly reason: string;
    readonly readsPerSec: number;
    readonly writesPerSec: number;
    readonly moves: number;
    readonly failed: number;
  } | null;
  /** Counts of partitions, and what was copied for them. Null: every partition is where it belongs. */
  readonly rebalance: {
    readonly moving: number;
    readonly waiting: number;
    readonly moved: number;
    readonly files: number;
    readonly chunks: number;
    readonly sizeBytes: number;
    readonly waitsFor: readonly string[];
    /** The partitions whose data is copied: the moved ones, and some that are still moving. */
    readonly copied?: number;
    /** The files that are still to be copied, approximately. */
    readonly filesLeft?: number;
    /** The time until the end at the recent speed. 0 if it is not known. */
    readonly remainingMs?: number;
    /** The size of the copies that were read and found intact, so that others can be given up. */
    readonly verifiedBytes?: number;
    /** The files and chunks that keep the change from ending, because no replica has an intact copy. */
    readonly lost?: number;
  } | null;
  /** Partitions that are moving, and for how long nothing has been copied for them. */
  readonly joint: readonly { readonly partition: number; readonly number: number; readonly forMs: number }[];
  readonly standstillMs: number;
  readonly garbage?: {
    readonly orphanChunks: number;
    readonly orphanBytes: number;
    readonly doomedChunks: number;
    readonly doomedBytes: number;
    readonly tombstones: number;
    readonly collectedChunks: number;
    readonly collectedBytes: number;
    readonly erasedTombstones: number;
    /** How far back the trash is complete, if automatic purging has made that less than its setting; otherwise 0. */
    readonly trashReachMs?: number;
    readonly waitsFor: string;
  } | null;
  readonly partitionFiles: readonly number[];
  /** When the cluster map was last saved, or 0 if never. That is not a backup of the files. */
  readonly backedUpAtMs: number;
}

export interface Usage {
  readonly files: number;
  readonly sizeBytes: number;
  /** The size on disk, including all replicas. */
  readonly storedBytes: number;
  /** How much larger `storedBytes` would be without compression. Absent if nothing is compressed. */
  readonly savedBytes?: number | undefined;
  readonly incomplete: string;
  readonly reclaimable?: readonly {
    readonly why: string;
    readonly count: number;
    readonly sizeBytes: number;
    readonly when: string;
  }[];
}

/** A copy that was damaged, missing or outdated. */
export interface Finding {
  readonly what: string;
  readonly path: string;
  readonly name: string;
  readonly why: string;
  readonly repaired: boolean;
  /** True if it was not repaired, but nothing needs it any more. */
  readonly isObsolete?: boolean | undefined;
}

/** The last pass of a DataNode over its disk, which may still be running. */
export interface NodeScrub {
  readonly node: string;
  readonly pass: number;
  readonly running: boolean;
  /** An operator requested this scrub pass. */
  readonly forced: boolean;
  /** The scrub is paused because the node is busy with client requests. */
  readonly aside: boolean;
  readonly startedAtMs: number;
  readonly finishedAtMs: number;
  readonly periodMs: number;
  readonly bytes: number;
  readonly bytesTotal: number;
  readonly files: number;
  readonly contents: number;
  readonly chunks: number;
  readonly found: number;
  readonly repaired: number;
  readonly unrepaired: number;
  readonly untried: number;
  readonly findings: readonly Finding[];
}

export interface NodeRepair {
  readonly node: string;
  readonly findings: readonly Finding[];
  /** Files that could not be fully repaired now. The node keeps trying. */
  readonly unrepaired: readonly string[];
  /** Why the node could not run the repair. */
  readonly failure?: string;
}

export interface ExplainedReplica {
  readonly node: string;
  readonly address: string;
  readonly zone: string;
  readonly state: string;
  readonly session: string;
  /** Round-trip time of the probe. Undefined if the replica did not answer. */
  readonly probeMs?: number;
  readonly latencyMs: number;
  readonly inFlight: number;
  readonly opsPerSec?: number;
  readonly holds: ReplicaStat;
}

/** What `qdfs explain --json` prints. */
export interface Explanation {
  readonly operation: "get" | "put";
  readonly path: string;
  readonly partition: number;
  readonly configuration: number;
  readonly joint: boolean;
  readonly quorum: Quorum;
  readonly mapVersion: number;
  readonly replicas: readonly ExplainedReplica[];
  readonly order: readonly string[];
  readonly steps: readonly string[];
  /** For a get: the read that was performed. */
  readonly read?: {
    readonly version: number;
    readonly sizeBytes: number;
    readonly chunks: number;
    readonly answeredBy: string;
    readonly asked: readonly { readonly node: string; readonly elapsedMs?: number; readonly answer: string }[];
    readonly settled: boolean;
    /** How much of the content was read, and matched its checksums. At most 256 MiB are read. */
    readonly verifiedBytes: number;
    readonly elapsedMs: number;
  };
  /** Why the get failed, or why the put would. */
  readonly failure?: string;
}

export interface ExaminedServer {
  readonly name: string;
  readonly address: string;
  /** The server's answer, or a string that says why there is none. */
  readonly answer:
    | string
    | {
        readonly version: string;
        readonly clockAheadMs: number;
        readonly clockErrorMs: number;
        readonly generation: number;
        readonly mapVersion: number;
      };
}

/** What `qdfs doctor` bases its findings on. `status` and `files` are undefined if no SuperNode answers. */
export interface Examination {
  readonly wallMs: number;
  readonly map: ClusterMap;
  readonly superNodes: readonly ExaminedServer[];
  readonly nodes: ReadonlyMap<number, ExaminedServer>;
  readonly status: ClusterStatus | undefined;
  readonly files:
    | {
        readonly checked: number;
        readonly isAll: boolean;
        /** Files with fewer than `n` whole copies. */
        readonly thin: readonly {
          readonly path: string;
          readonly copies: number;
          readonly n: number;
          readonly lacking: readonly { readonly node: number; readonly what: string }[];
        }[];
      }
    | undefined;
}

export interface LeaveRequest {
  readonly node: number;
  /** 0: drain it, 1: cancel that, 2: remove it once it is drained, 3: remove it as dead. */
  readonly step: 0 | 1 | 2 | 3;
  readonly dryRun: boolean;
  /** For step 3: proceed even if the dead node may hold the only copy of acknowledged writes. */
  readonly acceptLoss: boolean;
}

/** How much data must be copied for the DataNode to leave. */
export interface LeaveResult {
  readonly partitions: number;
  readonly files: number;
  readonly sizeBytes: number;
  readonly expectedMs: number;
  /** Partitions that may lose acknowledged writes. */
  readonly losing: number;
  readonly remaining: readonly number[];
}

/** The SuperNodes from now on, by their numbers: 2 is sn-2. */
export interface SuperNodeRemoval {
  readonly remaining: readonly number[];
  readonly voters: readonly number[];
}

export interface QuorumRequest extends Quorum {
  readonly name: string;
  readonly dryRun: boolean;
}

/** The policy before and after a quorum change, and how much data the change must copy. */
export interface QuorumResult {
  readonly before: Policy;
  readonly after: Policy;
  readonly partitions: number;
  readonly placements: number;
  readonly files: number;
  readonly sizeBytes: number;
  readonly aboutMs: number;
}

export interface Backup {
  /** The content of the backup file, which `qdfs restore-backup` reads. */
  readonly file: Uint8Array;
  readonly clusterId: string;
  readonly generation: number;
  readonly mapVersion: number;
  readonly nodes: number;
}

export interface StorageRequest {
  /** Data shards and parity shards of each chunk. Both 0: copies. */
  readonly k: number;
  readonly m: number;
  /**
   * How long full copies are kept after their shards are written. A shorter time makes disk snapshots less safe. Default: the
   * current setting, which initially is one hour, or until a disk runs low.
   */
  readonly dropCopiesAfterMs?: number;
  /** Without `dropCopiesAfterMs`: return to the initial setting. */
  readonly automaticDropTime?: boolean;
  /** Whether clients write shards instead of copies, which is faster. Default: the current setting, initially false. */
  readonly directShards?: boolean;
  /** Only say what would change. */
  readonly dryRun?: boolean;
  /** Set the erasure code even if the result reports a risk. */
  readonly acceptRisk?: boolean;
}

export interface StorageScheme {
  readonly k: number;
  readonly m: number;
  readonly dropCopiesAfterMs: number;
  /** True if a disk that runs low drops its copies sooner, because nobody has chosen that time. */
  readonly dropsCopiesForSpace?: boolean | undefined;
  /** Bytes on disks for each byte of a large file. */
  readonly space: number;
  readonly survivesDisks: number;
  /** `zone`, `host` or `disk`: the largest of these of which the cluster has several. */
  readonly domain: string;
  readonly survivesDomains: number;
  /** True if clients write shards instead of copies. */
  readonly directShards?: boolean | undefined;
}

export interface StorageResult {
  readonly before: StorageScheme;
  readonly after: StorageScheme;
  /** Why the erasure code tolerates fewer failures than it may seem to. Empty if there is no such risk. */
  readonly risk: string;
  /** The total size of all files. */
  readonly sizeBytes: number;
}

export interface StorageStatus {
  readonly k: number;
  readonly m: number;
  /** On all disks, as is `shardBytes`. */
  readonly copyBytes: number;
  readonly shardBytes: number;
  /** Bytes of chunks that are waiting to be erasure-coded, or for their full copies to be dropped. */
  readonly waitingBytes: number;
  /** Bytes of chunks that are waiting to be converted from shards back to full copies. */
  readonly restoringBytes: number;
  /** Bytes of chunks that clients have written as shards, and whose parity is not checked yet. Absent means 0. */
  readonly uncheckedBytes?: number | undefined;
  /** How many chunks can lose 0, 1, … more shards. */
  readonly spares: readonly number[];
  /** Chunks with fewer than k shards within reach. */
  readonly unreadable: number;
  readonly waitsFor: readonly string[];
  /** All chunks are stored as they should be, and old copies and shards are gone. */
  readonly settled: boolean;
}
