/** What DataNodes know of the history of their disks (proto/qdfs/v1/session.proto). */
import type { NodeNumber } from "../base/ids.ts";

/** One start of a server on its data directory (cluster/lineage.ts). */
export interface Run {
  readonly id: string;
  /** The disk's commit count when the run began. */
  readonly from: number;
  /** It began at another address, and first copied what its disk may lack (P35). */
  readonly moved?: boolean;
}

/** The latest news of another node's disk (P34). */
export interface HeardDisk {
  readonly node: NodeNumber;
  /** Two disks can have the same number for a while, if a lost SuperNode had given it to the first. */
  readonly diskId: string;
  readonly run: string;
  /** The highest commit count that this run has reported. */
  readonly commits: number;
  /** The latest count that it has signed (access/signed-count.ts). */
  readonly signed?: string | undefined;
}

/** A run of a disk, and the highest commit count that it has reported. */
export type Heard = Pick<HeardDisk, "run" | "commits">;
