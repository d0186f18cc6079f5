/** Tells on what kind of volume a directory is. Outside Linux, every volume counts as local. */
import { readFileSync, realpathSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { systemCode } from "../../../core/base/errors.ts";
import { type MountEntry, parseMountTable } from "../../runtime/mount-table.ts";

export interface Volume {
  /** The type of the file system, such as `ext4`, `nfs4` or `fuse.mergerfs`. It is empty if it is unknown. */
  readonly type: string;
  readonly mountPoint: string;
  /** The mount options that the kernel knows. A FUSE program's own options are not among them. */
  readonly options: readonly string[];
  readonly kind: "local" | "network" | "fuse";
}

const NETWORK_TYPE = /^(nfs4?|cifs|smb3|9p|virtiofs|vboxsf|prl_fs|ceph|lustre|afs|beegfs|gpfs|gfs2|ocfs2)$/;
const FUSE_TYPE = /^fuse(blk)?(\.|$)/;

/** The volume on which a path is, or would be created. Resolving its links can block on a stalled volume, so keep the result. */
export function volumeOf(path: string): Volume {
  const real = nearestRealPath(resolve(path)); // this comes first, because it may trigger an automount
  try {
    return volumeIn(parseMountTable(readFileSync("/proc/self/mountinfo", "utf8")), real);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return volumeIn([], real);
  }
}

/** The volume of an absolute path without links. */
export function volumeIn(mounts: readonly MountEntry[], path: string): Volume {
  const above = mounts.filter(({ point }) => point === "/" || `${path}/`.startsWith(`${point}/`));
  const { type = "", point = "/", options = [] } = above.toSorted((a, b) => a.point.length - b.point.length).at(-1) ?? {};
  if (NETWORK_TYPE.test(type)) return { type, mountPoint: point, options, kind: "network" };
  return { type, mountPoint: point, options, kind: FUSE_TYPE.test(type) ? "fuse" : "local" };
}

function nearestRealPath(path: string): string {
  try {
    return realpathSync(path);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return dirname(path) === path ? path : nearestRealPath(dirname(path));
  }
}
