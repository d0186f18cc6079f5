/** What happened in the cluster: its load over time, and its events. See messages.ts. */
import type { NodeNumber } from "../base/ids.ts";

export interface HistoryRequest {
  /** How far back: up to 15 minutes in steps of 5 seconds, or up to a day in steps of a minute. */
  readonly spanMs: number;
  /** Also return the series of each DataNode. */
  readonly nodes: boolean;
}

export interface HistoryReply {
  readonly stepMs: number;
  /** When the last step ended, Unix epoch. */
  readonly endMs: number;
  /** The first series is about the whole cluster. */
  readonly series: readonly Series[];
}

/** One value for each step, the oldest first. All lists of a reply are equally long. */
export interface Series {
  /** 0: the whole cluster. */
  readonly node: NodeNumber;
  /** Reads that were answered in this step, and changes that ended in it. */
  readonly reads: readonly number[];
  readonly writes: readonly number[];
  /** Half (p50) or 99 % of the reads took at most this long at their DataNode, in microseconds; 0: there was none. */
  readonly readP50Us: readonly number[];
  readonly readP99Us: readonly number[];
  readonly writeP50Us: readonly number[];
  readonly writeP99Us: readonly number[];
}

export interface EventsRequest {
  /** Only events with a higher serial number. */
  readonly after: number;
  /** Only events since then, Unix epoch. */
  readonly sinceMs: number;
  /** Return only this many of the newest; 0: all that are kept. */
  readonly limit: number;
}

export interface EventsReply {
  /** The oldest first. */
  readonly events: readonly ClusterEvent[];
}

export interface ClusterEvent {
  /** Counts from 1, without gaps. */
  readonly serial: number;
  /** Unix epoch. */
  readonly atMs: number;
  /** See cluster/event.ts. */
  readonly kind: string;
  /** 0: it is not about a single DataNode. */
  readonly node: NodeNumber;
  /** What happened, as one sentence. */
  readonly words: string;
  /** `note`, `warning` or `critical`. */
  readonly severity: string;
}
