/** Mounts and unmounts. Root calls the kernel itself. Other users need `fusermount3`, which does it for them. */
import { closeSync, existsSync, openSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { mountAt } from "../../../adapters/runtime/mount-table.ts";
import { realTimers } from "../../../adapters/runtime/runtime.ts";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { QdfsError, systemCode } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { MountFlag, mount, receiveDescriptor, socketPair, unmount } from "./libc.ts";
import { TRANSFER_BYTES_MAX } from "./requests.ts";

const DEVICE = "/dev/fuse";
const SUBTYPE = "qdfs";
/** A mount whose process has died fails statfs at once. One that is silent for this long counts as alive but hung. */
const ALIVE_AFTER_MS = 3_000;

const WITHOUT_MOUNT = "`qdfs sync qdfs:/PATH DIR` copies a directory, and `rclone nfsmount` can mount what `qdfs s3` serves";
const IN_CONTAINER = "a container needs `--device /dev/fuse --cap-add SYS_ADMIN`";

export interface AttachOptions {
  /** An absolute path without links. */
  readonly point: string;
  /** What `mount` and `df` show as the device. */
  readonly source: string;
  readonly isReadOnly: boolean;
  /** Otherwise only the user who mounts can enter. */
  readonly allowsOthers: boolean;
  readonly allowsExec: boolean;
  /** Honour setuid and setgid bits. Only root may use this. */
  readonly allowsSetId: boolean;
}

function failure(message: string, hint?: string): QdfsError {
  return new QdfsError("LOCAL_FILE", message, hint === undefined ? {} : { hint });
}

export function isRoot(): boolean {
  return process.geteuid?.() === 0;
}

/** @throws QdfsError BAD_USAGE, LOCAL_FILE: this machine or this user cannot mount */
export function requireFuse(platform: string = process.platform): void {
  if (platform !== "linux") throw new QdfsError("BAD_USAGE", "qdfs mounts only on Linux", { hint: WITHOUT_MOUNT });
  if (!existsSync(DEVICE))
    throw failure(`${DEVICE} is missing`, `\`modprobe fuse\` makes it, and ${IN_CONTAINER}. Without it, ${WITHOUT_MOUNT}`);
  if (!isRoot()) fusermount();
}

function fusermount(): string {
  const program = Bun.which("fusermount3") ?? Bun.which("fusermount");
  if (program === null) throw failure("only root can mount without fusermount3", "install the package fuse3");
  return program;
}

/**
 * Runs fusermount3. `socket`: the socket over which it passes the /dev/fuse descriptor.
 * @throws QdfsError LOCAL_FILE with its error output
 */
async function runFusermount(args: readonly string[], socket?: number): Promise<void> {
  const child = Bun.spawn([fusermount(), ...args], {
    env: socket === undefined ? {} : { _FUSE_COMMFD: "3" },
    stdio: ["ignore", "ignore", "pipe", socket ?? "ignore"],
  });
  const [said, exit] = await Promise.all([new Response(child.stderr).text(), child.exited]);
  if (exit !== 0) throw failure(said.trim() || `fusermount3 has ended with exit code ${exit}`);
}

/** Returns the descriptor on which the kernel sends its requests. @throws QdfsError LOCAL_FILE */
export async function attach(options: AttachOptions): Promise<number> {
  const flags = [
    "nodev" as const,
    ...(options.isReadOnly ? ["ro" as const] : []),
    ...(options.allowsSetId ? [] : ["nosuid" as const]),
    ...(options.allowsExec ? [] : ["noexec" as const]),
  ];
  // The kernel checks modes and owners. Never `auto_unmount`: after a crash, programs would go on writing to the local disk.
  const settings = ["default_permissions", `max_read=${TRANSFER_BYTES_MAX}`, ...(options.allowsOthers ? ["allow_other"] : [])];
  if (!isRoot()) return await attachAsUser(options, [...flags, ...settings]);
  const device = openDevice();
  const bits = flags.reduce((all, flag) => all | MountFlag[flag], 0);
  const all = [`fd=${device}`, "rootmode=40000", `user_id=${process.getuid?.()}`, `group_id=${process.getgid?.()}`, ...settings];
  const error = mount(options.source, options.point, `fuse.${SUBTYPE}`, bits, all.join());
  if (error === undefined) return device;
  closeSync(device);
  throw failure(
    `the kernel refuses to mount at ${options.point}: ${error}`,
    /EPERM|EACCES/.test(error) ? IN_CONTAINER : undefined,
  );
}

function openDevice(): number {
  try {
    return openSync(DEVICE, "r+");
  } catch (error) {
    throw failure(`${DEVICE} cannot be opened: ${systemCode(error)}`, `${IN_CONTAINER}. Without it, ${WITHOUT_MOUNT}`);
  }
}

async function attachAsUser({ point, source }: AttachOptions, settings: readonly string[]): Promise<number> {
  const sockets = socketPair();
  if (sockets === undefined) throw failure("too many open files");
  try {
    const all = [`fsname=${source.replace(/[\\,]/g, "\\$&")}`, `subtype=${SUBTYPE}`, ...settings];
    await runFusermount(["-o", all.join(), "--", point], sockets[1]);
    const device = receiveDescriptor(sockets[0]);
    if (device === undefined) throw failure(`fusermount3 has not passed ${DEVICE} on`);
    return device;
  } finally {
    for (const socket of sockets) closeSync(socket);
  }
}

/** Unmounts, even if programs still have files open. @throws QdfsError LOCAL_FILE */
export async function detach(point: string): Promise<void> {
  if (!isRoot()) return await runFusermount(["-u", "-z", "--", point]);
  const error = unmount(point);
  if (error !== undefined) throw failure(`the kernel refuses to unmount ${point}: ${error}`);
}

/**
 * Removes what a killed `qdfs mount` has left at the mount point. Returns whether there was such a mount.
 * @throws QdfsError LOCAL_FILE: a live mount is there
 */
export async function removeDeadMount(point: string): Promise<boolean> {
  const found = mountAt(point);
  if (found?.type !== `fuse.${SUBTYPE}`) return false;
  // The kernel never answers statfs from a cache.
  const asked = statfs(point).then(() => "", systemCode);
  const answer = await withTimeout(realTimers, ALIVE_AFTER_MS, asked);
  if (answer === undefined) {
    const hint = `if its process has ended, root can remove it with \`${shellCommand`umount -f ${point}`}\``;
    throw failure(`${found.source} is already mounted at ${point}, and does not answer`, hint);
  }
  if (answer !== "ENOTCONN" && answer !== "ECONNABORTED") {
    const command = isRoot() ? shellCommand`umount ${point}` : shellCommand`fusermount3 -u ${point}`;
    throw failure(`${found.source} is already mounted at ${point}`, `\`${command}\` ends that mount`);
  }
  await detach(point);
  await removeDeadMount(point);
  return true;
}
