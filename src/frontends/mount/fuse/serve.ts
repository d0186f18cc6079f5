/** Mounts a FileSystem through FUSE. The process must never access its own mount, or it would deadlock. */
import { writeFileSync, writeSync, writevSync } from "node:fs";
import { type MountEntry, mountAt } from "../../../adapters/runtime/mount-table.ts";
import { QdfsError, systemCode } from "../../../core/base/errors.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { FileSystem } from "../types.ts";
import { type AttachOptions, attach, detach } from "./attach.ts";
import type { Notices } from "./notices.ts";
import { processesOf } from "./processes.ts";
import { Reader } from "./reader.ts";
import { TRANSFER_BYTES_MAX } from "./requests.ts";
import { Session } from "./session.ts";

/** A reply with more buffers than this is concatenated, instead of being sent with writev. */
const PARTS_MAX = 16;

export interface ServedMount {
  /** Resolves when the file system is unmounted and no program has a file open in it. */
  readonly gone: Promise<void>;
  /** Files that are still open are served until the process ends. @throws QdfsError LOCAL_FILE */
  unmount(): Promise<void>;
}

/** Resolves when programs can use the mount. `notices` are those that `files` was given. @throws QdfsError LOCAL_FILE */
export async function serveFuse(
  files: FileSystem,
  notices: Notices,
  runtime: Runtime,
  options: AttachOptions,
): Promise<ServedMount> {
  const { point } = options;
  const device = await attach(options);
  const mounted = mountAt(point);
  if (mounted === undefined) throw new QdfsError("LOCAL_FILE", `${point} was moved or unmounted meanwhile`);
  notices.sendTo(device);
  const processes = processesOf(mounted);
  const session = new Session({ files, kernel: notices, processes, runtime, send: (parts) => send(device, parts) });
  const { gone } = new Reader(device, (request) => session.take(request));
  await Promise.race([session.ready, gone]);
  raiseReadAhead(mounted);
  let isGone = false;
  return {
    gone: gone.then(() => {
      isGone = true;
    }),
    unmount: async () => {
      await notices.close();
      // After `umount -l`, something else may be mounted there.
      if (!isGone && mountAt(point)?.device === mounted.device) await detach(point);
    },
  };
}

function send(device: number, parts: readonly Uint8Array[]): boolean {
  try {
    if (parts.length > PARTS_MAX) writeSync(device, Buffer.concat(parts));
    else writevSync(device, parts);
    return true;
  } catch (error) {
    if (["ENOENT", "ENODEV", "ECONNABORTED"].includes(systemCode(error))) return false;
    throw error;
  }
}

/** Raises the kernel's read-ahead through sysfs, to need fewer requests. FUSE itself can only lower the default of 128 KiB. */
function raiseReadAhead({ device }: MountEntry): void {
  try {
    writeFileSync(`/sys/class/bdi/${device}/read_ahead_kb`, String(TRANSFER_BYTES_MAX / 1024), { flag: "r+" });
  } catch {
    // Only root may do this, and not in a container.
  }
}
