/** Checks the local paths of a mount. None may be below the mount point: a process that accesses its own mount would deadlock. */
import { closeSync, openSync, readdirSync, readlinkSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { isRoot, removeDeadMount, requireFuse } from "../../frontends/mount/fuse/attach.ts";
import { asLocalFailure, isMissing, localFailure } from "../../host/local/local-failure.ts";
import type { Output } from "../output/output.ts";
import type { MountSettings } from "./settings.ts";

const O_PATH = 0o10000000;

/** The absolute path without links. Unlike `realpath`, this asks nothing of a mount at its end, which may be dead. */
function realPath(path: string): string {
  const descriptor = openSync(path, O_PATH);
  try {
    return readlinkSync(`/proc/self/fd/${descriptor}`);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Checks that the mount point is usable, and removes a dead mount. Returns its real path. @throws QdfsError BAD_USAGE, LOCAL_FILE
 */
export async function prepareMountPoint(output: Output, { mountpoint, allowsSetId }: MountSettings): Promise<string> {
  requireFuse();
  if (allowsSetId && !isRoot()) throw new QdfsError("BAD_USAGE", "only root can mount with --suid");
  try {
    const point = realPath(mountpoint);
    if (await removeDeadMount(point)) output.notice(`removed the dead mount at ${point}`);
    if (!statSync(point).isDirectory()) throw localFailure(mountpoint, "it is not a directory");
    return point;
  } catch (error) {
    if (isMissing(error))
      throw localFailure(mountpoint, "no such directory", `\`${shellCommand`mkdir -p ${mountpoint}`}\` makes it`);
    throw asLocalFailure(error, mountpoint);
  }
}

/** False also for a mount point that cannot be read, which may still be mounted on. */
export function hasEntries(point: string): boolean {
  try {
    return readdirSync(point).length > 0;
  } catch {
    return false;
  }
}

/** The real path of something that may not exist yet. */
function futurePath(path: string): string {
  try {
    return realPath(path);
  } catch {
    return join(futurePath(dirname(path)), basename(path));
  }
}

/** The real path, unless it is at or below the mount point. */
export function pathOutside(point: string, path: string): string | undefined {
  const real = futurePath(resolve(path));
  return join(real, "/").startsWith(join(point, "/")) ? undefined : real;
}

/** Returns the real path, which must be outside the mount point. `flag` is named in the error. @throws QdfsError BAD_USAGE */
export function requireOutside(point: string, path: string, flag: string): string {
  if (path === "") throw new QdfsError("BAD_USAGE", `${flag} is empty`, { hint: "is a variable not set?" });
  const real = pathOutside(point, path);
  if (real !== undefined) return real;
  throw new QdfsError("BAD_USAGE", `the mount needs ${path}, which it would hide`, { hint: `choose another place with ${flag}` });
}
