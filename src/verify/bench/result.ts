/** The result of a run with all its conditions. This is the JSON output of `qdfs bench`. */
import type { ErrorCode } from "../../core/base/errors.ts";
import type { BenchCheck } from "./check.ts";
import type { Keys } from "./keys.ts";
import type { KindResult, NodeCounts } from "./load-counts.ts";
import { KINDS, type OperationKind } from "./mix.ts";
import type { SeriesRow } from "./series.ts";
import type { Sizes } from "./sizes.ts";
import type { Stability } from "./stability.ts";
import type { ClusterDescription, S3Description } from "./target.ts";

/** The machine on which the bench ran. The cluster may run elsewhere. */
export interface Machine {
  /** Cores that this process may use. */
  readonly cores: number;
  readonly cpu: string;
  readonly memoryBytes: number;
  readonly os: string;
}

/** What produced the result. */
export interface Origin {
  readonly version: string;
  /** The command as typed, without the program's path. */
  readonly command: string;
  readonly machine: Machine;
}

export interface BenchResult extends Origin {
  readonly mix: string;
  /** Number of logical clients, summed over all processes. */
  readonly clients: number;
  /** Number of client processes. */
  readonly procs: number;
  /** Concurrent operations per client. */
  readonly inFlight: number;
  /** The requested rate. Null for a closed loop. */
  readonly ratePerSec: number | null;
  /** Duration of the load before measuring began. */
  readonly warmUpSec: number;
  /** From the end of the warm-up to the end of the last operation. This may be longer than requested, if that operation hangs. */
  readonly durationSec: number;
  /** The number of operations that was requested with --count. */
  readonly count?: number;
  /** Size of contents. If they differ, the expected mean. */
  readonly sizeBytes: number;
  readonly sizes: Sizes;
  readonly files: number;
  readonly keys: Keys;
  readonly directory: string;
  /** Present if the run used an S3 service. Its `quorum` and `fsync` are unknown, and left out. */
  readonly s3?: S3Description["s3"];
  readonly grpc?: ClusterDescription["grpc"];
  readonly quorum?: ClusterDescription["quorum"];
  /** Present if the run had --quorum. */
  readonly requestQuorum?: ClusterDescription["requestQuorum"];
  /** Always true: DataNodes flush before they acknowledge. */
  readonly fsync?: true;
  /** When measuring began, ISO 8601. */
  readonly startedAt: string;
  readonly operations: Readonly<Record<OperationKind, KindResult>>;
  /** Puts by coordinator, gets by the node that sent the bytes. For S3, both are by endpoint. */
  readonly perNode: Readonly<Record<string, NodeCounts>>;
  readonly seriesIntervalSec: number;
  /** The run over time. */
  readonly series: readonly SeriesRow[];
  /** Present if the run was to end once the throughput was stable. */
  readonly stability?: Stability;
  /** What the last listings found, if there were any. */
  readonly found?: FoundFiles;
  /**
   * Client processes that could not start, or ended early. Their counts are in the result, but the load was lower than requested.
   * Left out if there were none.
   */
  readonly missingProcesses?: readonly MissingProcess[];
  /** Present if it was requested: whether all answers, including those before measuring began, are linearizable. */
  readonly check?: BenchCheck;
}

export interface FoundFiles {
  readonly files: number;
  /** The number of files that each DataNode should hold. For S3, the number that each endpoint listed. */
  readonly perNode: Readonly<Record<string, number>>;
  /** The number of files whose current version each DataNode confirmed after the run. Null if it did not say. Absent for S3. */
  readonly heldPerNode?: Readonly<Record<string, number | null>>;
}

export interface MissingProcess {
  readonly code: ErrorCode;
  /** Which process is missing, and why. */
  readonly message: string;
}

/** Operations of the run that failed, or may have failed. */
export function errorsOf(result: BenchResult): number {
  return KINDS.reduce((sum, kind) => sum + result.operations[kind].errors, 0);
}

/** Kinds with at least one finished operation. */
export function kindsOf({ operations }: Pick<BenchResult, "operations">): readonly OperationKind[] {
  return KINDS.filter((kind) => operations[kind].count + operations[kind].refused + operations[kind].errors > 0);
}
