/** What a machine of `qdfs server` reports about a listed directory that it cannot use. Pure. */

/**
 * `unmounted`: a disk is expected there. `hung`: calls do not return. `foreign`: it belongs to another machine or cluster.
 * `failed`: it returns errors, or its server does not start. `empty`: it should hold a member's data.
 */
export const DISK_FAULTS = ["unmounted", "hung", "foreign", "failed", "empty"] as const;

export type DiskFault = (typeof DISK_FAULTS)[number];

export interface DiskProblem {
  readonly machine: string;
  readonly directory: string;
  readonly fault: DiskFault;
  readonly error: string;
  /** Which server was refused as an older copy. The fault is then `failed`. */
  readonly outdated?: "datanode" | "supernode" | undefined;
  /** The addresses of the DataNodes that belong there, if the machine knows them. */
  readonly addresses: readonly string[];
}

export function formatDiskProblem({ machine, directory, error }: DiskProblem): string {
  return `${directory} on ${machine} is not used: ${error}`;
}
