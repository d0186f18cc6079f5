/** What the flags of `qdfs mount` say. Local paths are as they were typed. */
import type { AttachOptions } from "../../frontends/mount/fuse/attach.ts";
import type { MountOptions } from "../../frontends/mount/types.ts";

export interface MountSettings extends Omit<MountOptions, "by" | "host" | "atMs">, Omit<AttachOptions, "point"> {
  readonly mountpoint: string;
  readonly at: string | undefined;
  /** Mount a past that is no longer whole. */
  readonly isPartial: boolean;
  readonly cache: string | undefined;
  readonly cacheBytes: number;
  readonly spool: string | undefined;
  readonly spoolBytes: number;
}

/** The line that is printed when the file system is mounted. */
export interface MountReady {
  readonly event: "ready";
  readonly role: "mount";
  readonly path: string;
  readonly mountpoint: string;
  readonly readOnly: boolean;
  readonly pid: number;
  /** The path of the log file. Only set for a mount in the background. */
  readonly log?: string;
}

export function formatReady({ source, isReadOnly }: MountSettings, { mountpoint, pid, log }: MountReady): string {
  const where = `${isReadOnly ? "read-only " : ""}at ${mountpoint}`;
  return `${source} is mounted ${where} (pid ${pid}${log === undefined ? "" : `, log in ${log}`})`;
}
