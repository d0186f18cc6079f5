/** The log of mounts in the background. It is their stderr, so it also gets the reason of a crash. */
import { copyFileSync, fstatSync, ftruncateSync } from "node:fs";
import { join } from "node:path";
import { homeDirectory } from "../../core/base/home.ts";

/** Set for a mount in the background: the path of its log. */
export const LOG_ENV = "QDFS_MOUNT_LOG";

const LOG_BYTES_MAX = 8 * 2 ** 20;
const CHECK_EVERY_MS = 3_600_000;
const STDERR = 2;

export function defaultLogFile(): string {
  return join(process.env.XDG_STATE_HOME || join(homeDirectory(), ".local", "state"), "qdfs", "mount.log");
}

/** Rotates the log to `FILE.1` whenever it is too large. The file itself stays, because other mounts may have it open. */
export function keepLogSmall(): void {
  const file = process.env[LOG_ENV];
  if (file === undefined) return;
  const check = () => {
    try {
      if (fstatSync(STDERR).size <= LOG_BYTES_MAX) return;
      copyFileSync(file, `${file}.1`);
      ftruncateSync(STDERR);
    } catch {
      // The disk is full, or the log was removed. The mount matters more.
    }
  };
  check();
  setInterval(check, CHECK_EVERY_MS).unref();
}
