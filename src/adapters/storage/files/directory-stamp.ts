/**
 * Checks whether a data directory is the very one that its last server used, and that the system was not restarted since. Then
 * the lock on it proves that this server has ended (P35). In a copy, or after a restart of the system, the lock proves nothing.
 */
import { spawnSync } from "node:child_process";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { systemCode } from "../../../core/base/errors.ts";
import { requireClaim } from "./held-claims.ts";

/** Holds `boot device inode birth` of the lock file. It is not flushed, because the boot ID changes after a power loss anyway. */
export const DIRECTORY_STAMP_FILE = "place";

export function hasSameStamp(directory: string, lock: string): boolean {
  const stamp = fileStampOf(join(directory, lock));
  return stamp !== undefined && readText(join(directory, DIRECTORY_STAMP_FILE)) === stamp;
}

/** Whether the lock file is another one than the last server used. A reboot may change the device, so that is not compared. */
export function wasCopied(directory: string, lock: string): boolean {
  const [stored, current] = [readText(join(directory, DIRECTORY_STAMP_FILE)), fileStampOf(join(directory, lock))].map(
    (stamp) => stamp?.match(/ \d+ \d+$/)?.[0],
  );
  return stored !== undefined && current !== undefined && stored !== current;
}

/** Stores the directory's stamp. Call this only after admission: until then, another process may act for the disk. */
export function saveStamp(directory: string, lock: string): void {
  requireClaim(directory);
  writeFileSync(join(directory, DIRECTORY_STAMP_FILE), fileStampOf(join(directory, lock)) ?? "");
}

/** Identifies a file within the running kernel. */
export function fileStampOf(file: string): string | undefined {
  const boot = bootId();
  if (boot === undefined) return undefined;
  const { dev, ino, birthtimeNs } = statSync(file, { bigint: true });
  return `${boot} ${dev} ${ino} ${birthtimeNs}`;
}

/** The ID of the current boot of the operating system; undefined if this system provides none. */
function bootId(): string | undefined {
  const text =
    process.platform === "darwin"
      ? spawnSync("sysctl", ["-n", "kern.bootsessionuuid"], { encoding: "utf8" }).stdout
      : readText("/proc/sys/kernel/random/boot_id");
  return text?.trim() || undefined;
}

function readText(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    throw error;
  }
}
