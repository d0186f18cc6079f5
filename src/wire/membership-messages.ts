/** The messages with which DataNodes join, follow and report to a SuperNode. See messages.ts. */
import type { NodeNumber } from "../base/ids.ts";
import type { Seal } from "./audit-messages.ts";
import type { Garbage } from "./garbage-messages.ts";
import type { Run } from "./lineage-messages.ts";
import type { ClusterMap, NodeLoad, ReplicaSet } from "./messages.ts";

export interface FollowRequest {
  readonly clusterId: string;
  readonly generation: number;
  readonly life: string;
  /** HOST:PORT. */
  readonly supernode: string;
  /** The lives of this generation, oldest first (P36). None: this SuperNode opens the generation. */
  readonly lives?: readonly Run[];
  /** Only answer whether you would follow. */
  readonly dryRun?: boolean;
  /** The highest store level that this SuperNode knows (P45). */
  readonly storeLevel?: number;
}

export interface FollowReply {
  readonly map: ClusterMap;
  readonly number: NodeNumber;
  readonly diskId: string;
}

export interface RaiseStoreLevelRequest {
  readonly level: number;
}

export interface JoinRequest {
  readonly clusterId: string;
  readonly number: NodeNumber;
  readonly diskId: string;
  readonly grpc: string;
  readonly http: string;
  readonly zone: string;
  readonly weight: number;
  readonly capacityBytes: number;
  readonly version: string;
  /** The generation that it follows; 0: none yet. */
  readonly mapGeneration: number;
  /** The version of its map. */
  readonly mapVersion?: number;
  /** The first set of each partition in its map (P39). */
  readonly replicas?: readonly ReplicaSet[];
  /** The life of the SuperNode that it follows (P36). None: it has not heard of one yet. */
  readonly life?: string;
  /** The runs of its disk, oldest first. The last one is the sender (P33). */
  readonly runs: readonly Run[];
  /** The previous run has certainly ended (P35). */
  readonly alone: boolean;
  /** `entering` from the map, once it has fetched what the others hold (P35). */
  readonly entered?: number;
  /** It joins again after greeting the other DataNodes, if the map lacks its run (P33). */
  readonly tentative?: boolean;
  /** When the newest file on its disk was written, Unix epoch; 0: it has none. */
  readonly writtenAtMs?: number;
  /** See Node. The same goes for the fields below. */
  readonly hostId?: string;
  readonly format: number;
  readonly storeLevel?: number | undefined;
  readonly encrypted?: boolean | undefined;
}

export interface JoinReply {
  readonly number: NodeNumber;
  readonly map: ClusterMap;
}

export interface HeartbeatRequest {
  readonly clusterId: string;
  readonly load: NodeLoad;
  readonly mapVersion: number;
  readonly mapGeneration: number;
  readonly usedBytes: number;
  readonly badCopiesFound: number;
  readonly badCopiesRepaired: number;
  readonly capacityBytes: number;
  readonly freeBytes: number;
  readonly alarms: readonly Alarm[];
  readonly version: string;
  readonly leaving: boolean;
  readonly catchingUp: number;
  /** Since the process started. The same goes for `writes`. */
  readonly reads: number;
  readonly writes: number;
  /** How many reads and changes took how long, since the process started: the counts of base/histogram.ts. */
  readonly readTimes?: readonly number[];
  readonly writeTimes?: readonly number[];
  readonly peers: readonly PeerTimes[];
  readonly garbage?: Garbage | null;
  /** The end of its audit log. */
  readonly audit?: Seal | null | undefined;
  /** Ids of the keys that callers have used here (access/last-seen.ts). */
  readonly callers?: readonly string[];
  /** Addresses of clients that prove nothing, while the cluster becomes secure (access/strangers.ts). */
  readonly strangers?: readonly string[] | undefined;
  /** The current run of its disk (P33), and the disk's commit count (P34). */
  readonly run: string;
  readonly commits: number;
  /** The life of the SuperNode that the node follows (P36). */
  readonly life?: string;
  /** See Node. */
  readonly format: number;
  readonly storeLevel?: number | undefined;
  /** The store level of its map. */
  readonly mapStoreLevel?: number;
  /** See Node. */
  readonly encrypted?: boolean | undefined;
  /** `encrypted` of its map. */
  readonly mapEncrypted?: boolean | undefined;
}

/** A problem on a node. `kind`: see cluster/alarm.ts. `count`: number of copies, files, … `words`: all of them, or examples. */
export interface Alarm {
  readonly kind: string;
  readonly count: number;
  readonly words: readonly string[];
}

/** Response times of one replica, as another one measures them; 0: not measured. */
export interface PeerTimes {
  readonly number: NodeNumber;
  /** Mean time of requests that need no disk. */
  readonly lookUpMs: number;
  /** Mean time of accepts, including the write to disk. */
  readonly acceptMs: number;
  /** Mean deviations of these times. */
  readonly lookUpDeviationMs: number;
  readonly acceptDeviationMs: number;
}

export interface HeartbeatReply {
  /** Only set if it is newer than the node's map. */
  readonly map: ClusterMap | null;
  readonly loads: readonly NodeLoad[];
}
