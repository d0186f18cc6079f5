/** The status of the cluster, as the SuperNode reports it. See messages.ts. */
import type { NodeNumber } from "../base/ids.ts";
import type { Insecure } from "./access-messages.ts";
import type { QuorumShare, Rebalance } from "./change-messages.ts";
import type { Garbage } from "./garbage-messages.ts";
import type { Alarm, PeerTimes } from "./membership-messages.ts";
import type { Node, Policy } from "./messages.ts";

export interface StatusRequest {
  readonly eventual: boolean;
  /** Also report files per partition. */
  readonly partitions?: boolean;
  /** Also report how quickly the DataNodes answer each other. */
  readonly peers?: boolean;
}
export interface NodeStatus {
  readonly node: Node;
  readonly files: number;
  readonly bytes: number;
  readonly capacityBytes: number;
  readonly leads: number;
  readonly opsPerSec: number;
  readonly catchingUp: number;
  readonly usedBytes: number;
  readonly badCopiesFound: number;
  readonly badCopiesRepaired: number;
  /** Partitions that it is a replica of. */
  readonly partitions: number;
  /** Phi, the suspicion level: a heartbeat that is this late still arrives in 1 of 10^phi cases. */
  readonly suspicion: number;
  /**
   * How often it vanished lately, and how much longer it must be steady before it is no longer held back; 0: it is not held back.
   */
  readonly flaps: number;
  readonly heldForMs: number;
  readonly freeBytes: number;
  /** The program's version; empty: unknown. */
  readonly version: string;
  /** Response times of the replicas that it asks, including its own. Empty unless requested. */
  readonly peers: readonly PeerTimes[];
}
export interface StatusReply {
  readonly clusterId: string;
  readonly mapVersion: number;
  readonly policy: Policy;
  readonly state: string;
  readonly files: number;
  readonly bytes: number;
  readonly nodes: readonly NodeStatus[];
  readonly alarms: readonly string[];
  readonly waitingFor: string;
  readonly incomplete: string;
  /** Null: every partition is where it belongs. */
  readonly rebalance: Rebalance | null;
  /** The sum over all DataNodes that report. */
  readonly garbage?: Garbage | null;
  /** Null: the quorum is fixed. */
  readonly adaptive: AdaptiveStatus | null;
  /** The quorums in use, the most common first. */
  readonly quorums: readonly QuorumShare[];
  /** The alarms of single nodes that `alarms` has as text. */
  readonly raised: readonly NodeAlarm[];
  /** The SuperNode's program version. */
  readonly version: string;
  /** Files per partition, if requested. */
  readonly partitionFiles: readonly number[];
  /** Partitions that are changing, the oldest change first, and how long nothing has been copied for them. */
  readonly joint: readonly Joint[];
  readonly standstillMs: number;
  /** When the last backup was made with `qdfs backup`, by the SuperNode's clock, Unix epoch; 0: never, as far as it knows. */
  readonly backedUpAtMs: number;
  /** Null: the cluster is open or secure, and not between the two. */
  readonly insecure?: Insecure | null;
}
/** A partition in a joint configuration, and for how long this SuperNode has seen it in that state. */
export interface Joint {
  readonly partition: number;
  readonly number: number;
  readonly forMs: number;
}
/** The state of the controller of an adaptive quorum. */
export interface AdaptiveStatus {
  readonly wantedW: number;
  readonly wantedR: number;
  readonly reason: string;
  readonly readsPerSec: number;
  readonly writesPerSec: number;
  /** Changes since the process started: completed ones, and ones that were not completed. */
  readonly moves: number;
  readonly failed: number;
}
export interface NodeAlarm {
  readonly node: NodeNumber;
  readonly alarm: Alarm;
}
