/** Says why a listed directory cannot be used or replaced, and what its operator can do. Pure. */
import { nodeName } from "../../../core/base/ids.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { andList } from "../../../core/base/text.ts";
import { isRemovedDisk } from "../../../core/cluster/membership/machines.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import { type Directory, isMember, type ServerDirectory } from "./directories.ts";

export function formatHeld(path: string, member: string): string {
  const way = `If its disk is not mounted, mount it. If the disk is new, run: ${shellCommand`qdfs replace ${member}`}`;
  return `${path} is empty, but should hold ${member}. ${way}`;
}

/** Undefined unless the directory holds a DataNode that was removed. */
export function formatRemoved(map: ClusterMap, { path, identity }: ServerDirectory): string | undefined {
  if (!identity?.node || !isRemovedDisk(map, identity.diskId)) return undefined;
  const way = "Take its disk off the list. To use it as a new disk, wipe it, but only when you know that you miss no data";
  return `${path} holds ${nodeName(identity.node)}, which was removed from the cluster and cannot join again. ${way}`;
}

/** `gone`: this machine's directories with removed DataNodes, for which waiting does not help. */
export function formatAwaited(what: string, machines: readonly string[], gone: readonly string[]): string {
  if (gone.length > 0) return `${what} only if all listed disks join, which ${andList(gone)} cannot do after being removed`;
  return `${what} when all servers have joined. Waiting for those of ${andList(machines)}`;
}

/** For a silent SuperNode whose directory was `former`. */
export function formatUnlisted(former: string | undefined): string {
  const back = "List it again, with its disk or, if that is lost, with an empty one";
  const without =
    "To continue without that path, run `qdfs recover --only-supernodes`, and then `qdfs remove --dead` for its DataNode";
  return `${former ?? "its directory"} is not in the list. ${back}. ${without}`;
}

/** Why the silent SuperNode of this directory cannot be given up. `isNamed`: the command replaces the DataNode of its disk. */
export function whyNotReplaced({ path, failure, superNode, further }: Directory, isNamed: boolean): string | undefined {
  if (failure === undefined && [superNode, ...further].some(isMember))
    return `${path} still holds its data. See the log of the server`;
  if (isNamed) return failure && `${path} is not usable. Mount an empty, writable disk there`;
  const what = failure === undefined ? `it was in ${path}` : `${path} is not usable`;
  const lost = "Only if it is lost, mount an empty one, and name its DataNode in this command, too";
  return `${what}. That is not a disk that you are replacing, so mount it again with its data. ${lost}`;
}

/** A DataNode asks its operator for a token, but on a listed machine, the server gets one for it. */
export function withoutTokenAdvice(reason: string): string {
  return reason.replace(/\. This DataNode needs a new token from `[^`]*`/, "");
}
