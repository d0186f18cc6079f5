/** Where other machines, and commands on the same machine, reach `qdfs server` (machines/machine-port.ts). */
import type { DiskProblem } from "../../core/cluster/health/disk-problem.ts";

/** The machine port is this much above --port. The ports of the DataNodes follow it. */
export const MACHINE_PORT_OFFSET = 100;
/** Answers programs on the same machine with the server's directories. */
export const LOCAL_ROUTE = "/local";

/** The answer on LOCAL_ROUTE. */
export interface LocalAnswer {
  /** The directories that have the machine's record, and whose disks answer. */
  readonly directories: readonly string[];
  /** A sentence about each directory that the machine cannot use. */
  readonly problems: readonly string[];
  /** Set by a server without a list (directory-report.ts). */
  readonly onlyDisk?: DiskProblem | undefined;
  /** Set by a secure server without a list: the directory that has its token (own-token.ts). */
  readonly tokenIn?: string | undefined;
}
