/** The system calls of a FUSE mount. Numbers and layouts are those of Linux on x64 and arm64. */

import { ptr, read } from "bun:ffi";
import { constants } from "node:os";
import { type LibcCalls, loadLibc } from "../../../adapters/runtime/libc.ts";
import {
  AF_UNIX,
  F_GETFL,
  F_SETFL,
  MNT_DETACH,
  MSG_CMSG_CLOEXEC,
  MSG_DONTWAIT,
  O_NONBLOCK,
  POLLERR,
  POLLIN,
  POLLNVAL,
  SCM_RIGHTS,
  SOCK_CLOEXEC,
  SOCK_STREAM,
  SOL_SOCKET,
  UMOUNT_NOFOLLOW,
} from "../../../adapters/runtime/linux.ts";

const CALLS = ["socketpair", "recvmsg", "mount", "umount2", "fcntl", "poll", "read", "setsid", "__errno_location"] as const;
type Libc = LibcCalls<(typeof CALLS)[number]>;

let loaded: Libc | undefined;

/** Loads glibc on first use, because other systems have no libc.so.6. */
function libc(): Libc {
  loaded ??= loadLibc(CALLS);
  return loaded;
}

/** Runs a libc call that returns -1 on failure. Returns the errno name, such as "EPERM", or undefined on success. */
function attempt(call: () => number): string | undefined {
  const location = libc().__errno_location();
  if (call() !== -1) return undefined;
  const errno = location === null ? 0 : read.i32(location);
  return Object.entries(constants.errno).find(([, number]) => number === errno)?.[0] ?? `error ${errno}`;
}

const cString = (text: string): Buffer => Buffer.from(`${text}\0`);

export const MountFlag = { ro: 1, nosuid: 2, nodev: 4, noexec: 8 } as const;

/** Returns the name of the error, if any. */
export function mount(source: string, point: string, type: string, flags: number, options: string): string | undefined {
  return attempt(() => libc().mount(cString(source), cString(point), cString(type), flags, cString(options)));
}

/** Removes a mount, even if it is in use. Returns the name of the error, if any. */
export function unmount(point: string): string | undefined {
  return attempt(() => libc().umount2(cString(point), MNT_DETACH | UMOUNT_NOFOLLOW));
}

/** Calls setsid, so that signals from the terminal and the parent's process group no longer reach this process. */
export function leaveSession(): void {
  libc().setsid();
}

export function makeNonBlocking(descriptor: number): void {
  libc().fcntl(descriptor, F_SETFL, libc().fcntl(descriptor, F_GETFL, 0) | O_NONBLOCK);
}

/** Returns the number of bytes read, or -1. Unlike `readSync`, it does not throw if there is nothing to read. */
export function readInto(descriptor: number, buffer: Uint8Array): number {
  return libc().read(descriptor, buffer, buffer.length);
}

/** Two `struct pollfd`. */
const polled = new Int32Array(4);

/**
 * Waits until the kernel has a request, for at most `timeoutMs` (-1: for ever), or until `other` can be read. "gone": the file
 * system was unmounted.
 */
export function pollDevice(device: number, timeoutMs: number, other = -1): "ready" | "nothing" | "gone" {
  polled[0] = device;
  polled[1] = POLLIN;
  polled[2] = other;
  polled[3] = POLLIN;
  if (libc().poll(polled, 2, timeoutMs) <= 0) return "nothing";
  const events = polled[1] >>> 16;
  if (events & (POLLERR | POLLNVAL)) return "gone";
  return events & POLLIN ? "ready" : "nothing";
}

/** Two connected sockets. Undefined: this process has no descriptors left. */
export function socketPair(): readonly [number, number] | undefined {
  const pair = new Int32Array(2);
  if (libc().socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) !== 0) return undefined;
  const [one = -1, other = -1] = pair;
  return [one, other];
}

/** The descriptor that another process has sent over this socket, if it has. */
export function receiveDescriptor(socket: number): number | undefined {
  // A single buffer holds msghdr, iovec, cmsghdr and one data byte, so that no part is garbage-collected during the call.
  const memory = Buffer.from(new ArrayBuffer(4096));
  const [IOVEC, CONTROL, CONTROL_BYTES, DATA] = [64, 96, 24, 128];
  const base = ptr(memory);
  const fields = [
    [16, base + IOVEC],
    [24, 1],
    [32, base + CONTROL],
    [40, CONTROL_BYTES],
    [IOVEC, base + DATA],
    [IOVEC + 8, 1],
  ] as const;
  for (const [at, value] of fields) memory.writeBigUInt64LE(BigInt(value), at);
  if (libc().recvmsg(socket, memory, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 1) return undefined;
  const hasRights = memory.readInt32LE(CONTROL + 8) === SOL_SOCKET && memory.readInt32LE(CONTROL + 12) === SCM_RIGHTS;
  return hasRights ? memory.readInt32LE(CONTROL + 16) : undefined;
}
