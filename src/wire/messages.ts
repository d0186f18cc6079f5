/**
 * The messages of proto/qdfs/v1 as TypeScript types, one for each. In a decoded message, every scalar is set (to
 * protobuf's default if it was absent), an absent list is an empty array, and an absent sub-message is null, or undefined
 * if it belongs to a oneof. A message to be encoded may leave out the optional fields. These types are written by hand: change
 * them together with the .proto files.
 */

import type { NodeNumber, Path } from "../base/ids.ts";
import type { Grant } from "../ports.ts";
import type { Account, LastSeen, MapSignature, Security } from "./access-messages.ts";
import type { Complete, Completed, MapAsk, MapAt, Rescan, Rescanned, Scan, Scanned, Take, Taken } from "./change-messages.ts";
import type { Compare, Compared } from "./entropy-messages.ts";
import type { Erase, Erased, Reclaimable, Release, Remember, Remembered } from "./garbage-messages.ts";
import type { HeardDisk, Run } from "./lineage-messages.ts";
import type { Mutate } from "./mutate-messages.ts";

// ---------------------------------------------------------------------------------------------------- head.proto

/** Identifies one operation of one client. All attempts carry the same id (P12). */
export interface OperationId {
  readonly stamp: number;
  readonly random: string;
}

export interface Extent {
  readonly upload: string;
  readonly chunkSizeBytes: number;
  readonly checksums: Uint8Array;
  /** Index of the first chunk in its upload. */
  readonly first: number;
  /** 0: the rest of the version. Only the last extent has this. */
  readonly sizeBytes: number;
}

/** LINK: a symbolic link. Its content is its target. DELETED: a tombstone in the archive. */
export const Kind = { FILE: 0, LINK: 1, DELETED: 2 } as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

export interface Version {
  readonly version: number;
  readonly tombstone: boolean;
  readonly operation: OperationId;
  readonly sizeBytes: number;
  readonly modifiedAtMs: number;
  readonly writtenAtMs: number;
  readonly checksum: string;
  readonly contentType: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly mode: number;
  readonly by: string;
  /** Where the bytes are, in order (extents.ts). None: they are inline. */
  readonly extents: readonly Extent[];
  readonly kind: Kind;
  /** To be added to `modifiedAtMs`. */
  readonly modifiedNs: number;
  /** HTTP headers that S3 clients get with this version, in lower case. */
  readonly headers: Readonly<Record<string, string>>;
}

export interface Outcome {
  readonly operation: OperationId;
  readonly refusal: string;
  readonly version: number;
}

/** What a file still knows of versions that are not in its head. */
export interface Older {
  /** The highest number that a version of the file ever had. */
  readonly last: number;
  /** Numbers of archived versions (archive.ts): first and last number of each range, ascending. */
  readonly archived: readonly number[];
  /** Bytes of the archived versions in one copy. Too high if discarding one was interrupted. */
  readonly storedBytes: number;
}

export interface Head {
  readonly current: Version;
  readonly history: readonly Version[];
  readonly window: readonly Outcome[];
  readonly forgotten: number;
  /** Absent: the current version is the newest ever, and the archive is empty. */
  readonly older?: Older | null;
  /** This many of the newest earlier versions were proposed together with the current one (P38). */
  readonly combined?: number;
}

// ------------------------------------------------------------------------------------------------- session.proto

/** Compared as (configuration, counter, node). register/ballot.ts has the comparison and ABSENT. */
export interface Ballot {
  readonly configuration: number;
  readonly counter: number;
  readonly node: number;
}

export interface Prepare {
  readonly path: Path;
  readonly ballot: Ballot;
}
export interface Accept {
  readonly path: Path;
  readonly ballot: Ballot;
  readonly head: Uint8Array;
  readonly content: Uint8Array;
  readonly random: string;
  readonly inline: boolean;
  /** Folded phase 1 (P24): only a replica that would promise `ballot` and has accepted nothing above `base` takes the accept. */
  readonly base?: Ballot | null;
  /** With `base`: the `forgotten` of that head (P14). */
  readonly forgotten?: number;
  /** The counter of the coordinator's next ballot, which is promised along with the accept (P7); 0: none. */
  readonly next?: number;
  /** The inline bytes of the versions that are proposed together with the current one, newest first (P38). */
  readonly combined?: readonly Uint8Array[];
}
export const Want = { BALLOT: 0, HEAD: 1, CONTENT: 2 } as const;
export type Want = (typeof Want)[keyof typeof Want];
export interface Read {
  readonly path: Path;
  readonly want: Want;
  /** With CONTENT: the version whose inline bytes are requested; 0: the current one. */
  readonly version: number;
  /** The answer must say how old it may be. */
  readonly age?: boolean;
}
export interface Fetch {
  readonly path: Path;
  readonly random: string;
}
export interface Settle {
  readonly path: Path;
  readonly budgetMs: number;
  /** Accept the value at a new ballot in any case (P22). */
  readonly anew?: boolean;
}
export interface Confirm {
  readonly path: Path;
  readonly upload: string;
  readonly indexes: readonly number[];
  /** For each index, the sender's configuration number of that chunk's partition. */
  readonly configurations: readonly number[];
  /** First make the file an owner of those chunks that this other register owns. Empty or undefined: do not. */
  readonly from?: Path;
}
export interface Changes {
  readonly after: number;
  readonly limit: number;
  readonly waitMs: number;
  readonly heads: boolean;
}
export interface Sequence {
  /** A DataNode. The answer also says what the receiver has heard of its disk (P34). */
  readonly about?: NodeNumber;
}
/** Another node found the file missing, outdated or damaged at the receiver. */
export interface Suspect {
  readonly path: Path;
}

/** Exactly one field is set, besides `trace`. */
export interface RequestBody {
  readonly prepare?: Prepare | null;
  readonly accept?: Accept | null;
  readonly read?: Read | null;
  readonly fetch?: Fetch | null;
  readonly mutate?: Mutate | null;
  readonly settle?: Settle | null;
  readonly confirm?: Confirm | null;
  readonly changes?: Changes | null;
  readonly sequence?: Sequence | null;
  readonly scan?: Scan | null;
  readonly complete?: Complete | null;
  readonly take?: Take | null;
  readonly map?: MapAsk | null;
  readonly rescan?: Rescan | null;
  readonly suspect?: Suspect | null;
  readonly compare?: Compare | null;
  readonly erase?: Erase | null;
  readonly remember?: Remember | null;
  readonly release?: Release | null;
  /** Only with traced operations: a `traceparent` (base/trace-context.ts). Callers may send anything. */
  readonly trace?: string | undefined;
}
export interface Request extends RequestBody {
  /** Unique among the requests in flight on one session; set by the transport. */
  id: number;
  readonly configuration: number;
}

export interface Failure {
  readonly code: string;
  readonly message: string;
  readonly details: string;
}
export interface Promised {
  readonly ballot: Ballot;
  readonly head: Uint8Array;
  readonly chosen: boolean;
  readonly forgotten: number;
}
export type Accepted = Readonly<Record<never, never>>;
export interface Refused {
  readonly floor: Ballot;
}
export interface Held {
  readonly ballot: Ballot;
  readonly head: Uint8Array;
  readonly chosen: boolean;
  readonly content: Uint8Array;
  readonly contentHeld: boolean;
  readonly ageKnown?: boolean;
  /** If known: the answer shows every put that was acknowledged at least this long ago. */
  readonly ageMs?: number;
  /** If nothing is held: the newest stamp that was erased with files of the partition (P14). */
  readonly forgotten?: number;
}
export interface Fetched {
  readonly content: Uint8Array;
  readonly held: boolean;
}
export interface Mutated {
  readonly outcome: Outcome;
  /** The version that was created; null if the operation was refused. */
  readonly version: Version | null;
  /** Replicas that are known to have it on disk. */
  readonly acks: number;
  /** The outcome is final. It is not yet if the answer came before W replicas of every set had accepted it. */
  readonly chosen: boolean;
}
export interface Settled {
  readonly ballot: Ballot;
  readonly head: Uint8Array;
}
export interface Confirmed {
  readonly missing: readonly number[];
}
export interface Change {
  readonly sequence: number;
  readonly path: Path;
  readonly ballot: Ballot;
  readonly chosen: boolean;
  readonly head: Uint8Array;
  /** The tombstone of this ballot was erased. */
  readonly erased?: boolean;
}
export interface ChangeBatch {
  readonly changes: readonly Change[];
  readonly diskId: string;
  /** The node's current (committed) sequence number. */
  readonly current: number;
  /** Everything up to here has been reported. Use it as the next `after`. */
  readonly through: number;
  /** The generation of the SuperNode that the node follows (P17). */
  readonly generation: number;
  /** The life of the SuperNode that the node follows (P36). */
  readonly life?: string;
  /** The run of the node, and the commit count of its disk (P34). */
  readonly run?: string;
  readonly commits?: number;
}
export interface SequenceAt {
  readonly diskId: string;
  readonly current: number;
  readonly generation: number;
  readonly life?: string;
  readonly heard?: HeardDisk | null;
}

/** Exactly one field is set. */
export interface AnswerBody {
  readonly failure?: Failure | null;
  readonly promised?: Promised | null;
  readonly accepted?: Accepted | null;
  readonly refused?: Refused | null;
  readonly held?: Held | null;
  readonly fetched?: Fetched | null;
  readonly mutated?: Mutated | null;
  readonly settled?: Settled | null;
  readonly confirmed?: Confirmed | null;
  readonly changes?: ChangeBatch | null;
  readonly sequence?: SequenceAt | null;
  readonly scanned?: Scanned | null;
  readonly completed?: Completed | null;
  readonly taken?: Taken | null;
  readonly map?: MapAt | null;
  readonly rescanned?: Rescanned | null;
  readonly noted?: Readonly<Record<never, never>> | null;
  readonly compared?: Compared | null;
  readonly erased?: Erased | null;
  readonly remembered?: Remembered | null;
}
export interface Answer extends AnswerBody {
  id: number;
}

export interface Hello {
  readonly clusterId: string;
  readonly node: number;
  readonly version: string;
  /** The runs of a DataNode's disk, oldest first. The last one is the sender (P33). */
  readonly runs?: readonly Run[];
  readonly diskId?: string;
  /** See Node. */
  readonly storeLevel?: number | undefined;
}
export interface Chosen {
  readonly path: Path;
  readonly ballot: Ballot;
}
export interface Batch {
  readonly counter: number;
  readonly hello?: Hello | null;
  readonly requests?: readonly Request[];
  readonly answers?: readonly Answer[];
  readonly chosen?: readonly Chosen[];
  /** The commit count of a DataNode's disk (P34). */
  readonly commits?: number;
  /** Why a DataNode that connects refuses the disk of the one that answers (P33, P34). */
  readonly refusal?: string;
  /** What the refused DataNode had signed (access/signed-count.ts). */
  readonly refusalProof?: string;
  /** The sender's own signed count, sent whenever it has signed a new one. */
  readonly signedCommits?: string;
}

// ------------------------------------------------------------------------------------------------- cluster.proto

export const NodeState = { UP: 0, SUSPECT: 1, DOWN: 2 } as const;
export type NodeState = (typeof NodeState)[keyof typeof NodeState];
/** Whether partitions are placed on a node. Independent of its state (cluster/standing.ts). */
export const Standing = { MEMBER: 0, DRAINING: 1, REPLACED: 2, DEAD: 3 } as const;
export type Standing = (typeof Standing)[keyof typeof Standing];

export interface Node {
  readonly number: NodeNumber;
  /** HOST:PORT by which servers and clients know the node. transport/server-hints.ts finds its HTTP port from that. */
  readonly grpc: string;
  /** HOST:PORT for chunks. */
  readonly http: string;
  readonly zone: string;
  readonly weight: number;
  readonly state: NodeState;
  readonly diskId: string;
  /** Undefined: MEMBER. */
  readonly standing?: Standing;
  /** The node serves, but others are preferred until it has been steady for a while (cluster/flap-damping.ts). */
  readonly held?: boolean;
  /** Its disk is full: it serves reads and deletes, but refuses new data. So others are preferred for writes. */
  readonly full?: boolean;
  /** It is not up, and its disk was refused (P33, P34). Only for display. */
  readonly refused?: boolean;
  /** The latest run of its disk that is known (P33). A later one may have begun. None: no run was reported yet. */
  readonly run?: Run | null;
  /** The node moved in the map of this version and does not vote yet (P35). Undefined or 0: it votes. */
  readonly entering?: number;
  /** The machine that it runs on. Empty or absent: unknown, and counted as a machine of its own. */
  readonly hostId?: string;
  /** The highest format level that it reads and writes, as last reported; 0 or absent: 1 (cluster/format-level.ts). */
  readonly format?: number;
  /** The highest store level that it knows, as last reported (P45). */
  readonly storeLevel?: number | undefined;
  /** It has reported that its data directory is encrypted. */
  readonly encrypted?: boolean | undefined;
}
/** A DataNode that was removed. Its number and its disk are refused for ever. */
export interface Gone {
  readonly number: NodeNumber;
  readonly diskId: string;
}
export interface Policy {
  readonly n: number;
  readonly w: number;
  readonly r: number;
  readonly name: string;
  readonly chunkSizeBytes: number;
  readonly inlineLimitBytes: number;
  readonly keepVersions: number;
  /** 0: the default (cluster/retention.ts). The same goes for the next field. */
  readonly tombstoneGraceMs: number;
  readonly orphanAgeMs: number;
  /** How long a superseded version is kept; 0 or absent: its age does not matter. */
  readonly keepForMs?: number;
  /** Since when all partitions have this quorum, Unix epoch; 0 or absent: not all have it yet. */
  readonly sinceMs?: number;
}
/** The replicas of one partition, home first, and the quorum sizes that are counted in this set. */
export interface ReplicaSet {
  readonly nodes: readonly NodeNumber[];
  readonly w: number;
  readonly r: number;
  /** For each node, the configuration with which it joined the partition, empty (P15). None: all were there from the start. */
  readonly since?: readonly number[];
}
export interface Configuration {
  readonly number: number;
  readonly sets: readonly ReplicaSet[];
  /** Joint, and found by a recovery (P17): it ends in the second set and is never taken back (cluster/moves.ts). */
  readonly recovered?: boolean;
}
export interface ClusterMap {
  readonly clusterId: string;
  readonly generation: number;
  readonly version: number;
  readonly policy: Policy;
  readonly nodes: readonly Node[];
  readonly partitions: readonly Configuration[];
  readonly supernodes: readonly string[];
  readonly waitingFor: string;
  /** The number of the next new DataNode. Numbers are never reused, not even those of removed DataNodes. */
  readonly nextNode: number;
  readonly gone?: readonly Gone[];
  /** The lives of this generation, oldest first (P36). The last one issued the map. `from`: the version before its first map. */
  readonly lives?: readonly Run[];
  /** The generation in which all disks were restored from a snapshot; undefined or 0: never. */
  readonly restored?: number;
  /** The life of the SuperNode that restored them. Two restores of one snapshot begin the same generation. */
  readonly restoredBy?: string;
  /** The format level in force; 0 or absent: 1 (cluster/format-level.ts). */
  readonly format?: number;
  /** The store level in force (P45). It binds servers only. */
  readonly storeLevel?: number;
  /** All DataNodes are encrypted, and no other may join (cluster/encryption.ts). */
  readonly encrypted?: boolean;
  /** None: the cluster is open, and callers prove nothing. */
  readonly security?: Security | null;
  readonly signature?: MapSignature | null;
  /** Who may use a secure cluster. Readers and writers get the map without them. */
  readonly accounts?: readonly Account[];
}
export interface NodeLoad {
  readonly number: NodeNumber;
  readonly opsPerSec: number;
  readonly inFlight: number;
}
export type GetMapRequest = Readonly<Record<never, never>>;
export interface MapReply {
  readonly map: ClusterMap;
  readonly loads: readonly NodeLoad[];
  readonly counter: number;
  /** The server's clock when it answered, and its program version. */
  readonly wallMs: number;
  readonly version: string;
  /** What the caller may do. None: everything, because the cluster is open. */
  readonly grant?: Grant | null;
  /** Only for admins, and only from a SuperNode. */
  readonly lastSeen?: LastSeen | null;
}
export interface BackupReply {
  readonly file: Uint8Array;
  readonly clusterId: string;
  readonly generation: number;
  readonly mapVersion: number;
  readonly nodes: number;
}
export const ListKind = { FILES: 0, TRASH: 1 } as const;
export type ListKind = (typeof ListKind)[keyof typeof ListKind];
export interface ListRequest {
  readonly prefix: Path;
  readonly recursive: boolean;
  readonly node: number;
  readonly limit: number;
  readonly after: string;
  readonly eventual: boolean;
  readonly kind: ListKind;
  /** Only known-pages.ts sets and reads this field, and the tag of the answer. */
  readonly known?: string;
}
export interface ListEntry {
  readonly path: string;
  readonly directory: boolean;
  readonly sizeBytes: number;
  readonly version: number;
  readonly modifiedAtMs: number;
  readonly writtenAtMs: number;
  readonly by: string;
  readonly checksum: string;
  /** A symbolic link. */
  readonly link: boolean;
}
export interface ListReply {
  readonly entries: readonly ListEntry[];
  readonly more: boolean;
  readonly incomplete: string;
  readonly ageMs: number;
  readonly prefixIsFile: boolean;
  readonly tag?: string;
}
export interface UsageRequest {
  readonly prefix: Path;
  /** Also report what is kept only for a while, and what is about to be freed. */
  readonly reclaimable?: boolean;
}
export interface UsageReply {
  readonly files: number;
  readonly sizeBytes: number;
  readonly storedBytes: number;
  readonly incomplete: string;
  readonly reclaimable?: readonly Reclaimable[];
}
