/**
 * The cluster as the bench sees it, through one client that all logical clients share. Implemented with the client library
 * and for gRPC (processes/target.ts), for S3 (s3-target.ts), and by a fake in tests. Every call rejects with QdfsError;
 * any other error is a bug.
 */
import type { Path } from "../../core/base/ids.ts";
import type { Precondition } from "../check/history.ts";

/** The new version, and the node that coordinated the change. */
export interface ChangeReceipt {
  /** Null for S3, which has no version numbers. */
  readonly version: number | null;
  readonly node: string;
}

export interface DownloadReceipt {
  readonly node: string;
  readonly sizeBytes: number;
}

export interface BenchTarget {
  /** Changes resolve when they are acknowledged. A refused one rejects with ALREADY_EXISTS, VERSION_DIFFERS or NOT_FOUND. */
  put(path: Path, bytes: Uint8Array, precondition?: Precondition): Promise<ChangeReceipt>;
  remove(path: Path): Promise<ChangeReceipt>;
  /** Makes an earlier version the current one. */
  restore(path: Path, version: number): Promise<ChangeReceipt>;
  /** Reads the current version, with a strong read unless --quorum asks for less. `node` sent the bytes. */
  get(path: Path): Promise<{ readonly version: number | null; readonly node: string; readonly bytes: Uint8Array }>;
  /** Like `get`, but only counts the bytes, which costs the client less. It is used if nobody looks at the content. */
  download?(path: Path): Promise<DownloadReceipt>;
  /** True if the bytes of a put may be overwritten once it has succeeded. The library may still be sending them to a replica. */
  readonly releasesContents?: boolean;
  /**
   * Passes all files under a directory to `each`, or only those that one node should hold. Resolves with false if some may be
   * missing.
   */
  list(directory: Path, node: string | null, each: (path: Path, version: number) => void): Promise<boolean>;
  /** Asks a DataNode how many of its files it holds in their current version. Null if it does not say, or after `stopped`. */
  countHeld?(node: string, stopped: () => boolean): Promise<number | null>;
  /** Permanently deletes the removed files under a directory. Resolves with the reason why some may remain, or with "". */
  emptyTrash?(directory: Path): Promise<string>;
  describe(): Promise<ClusterDescription | S3Description>;
}

export interface S3Description {
  readonly s3: { readonly endpoints: readonly string[]; readonly bucket: string };
  /** The endpoints. */
  readonly nodes: readonly string[];
  /** The run's prefix, without its last slash. */
  readonly directory: string;
}

/** The value of --quorum, and what it guarantees for the kinds of operation that the run has. */
export interface RequestQuorum {
  readonly replicas: number;
  readonly put?: "linearizable" | "early-ack";
  readonly get?: "linearizable" | "eventual";
}

export interface ClusterDescription {
  readonly requestQuorum?: RequestQuorum | undefined;
  /** Present if all requests go through the gRPC service Files of one server. */
  readonly grpc?: true;
  readonly quorum?: { readonly n: number; readonly w: number; readonly r: number; readonly name: string };
  /** The names of the DataNodes. */
  readonly nodes: readonly string[];
  /** This long after a file was deleted, its versions may begin at 1 again. */
  readonly tombstoneGraceMs: number;
}
