/**
 * Inspects the processes that use a mount, through /proc. A process that closes descriptors in exec or exit waits for the mount
 * while holding kernel locks that a reader of /proc may need. To avoid a deadlock, reads run on other threads and have a timeout.
 */
import { readlinkSync } from "node:fs";
import { access, readdir, readFile } from "node:fs/promises";
import { constants } from "node:os";
import { type MountEntry, parseMountTable } from "../../../adapters/runtime/mount-table.ts";
import { realTimers } from "../../../adapters/runtime/runtime.ts";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { type ClosingDescriptor, UNKNOWN_PID } from "../types.ts";
import type { Processes } from "./operations.ts";
import { O } from "./requests.ts";

const TIMEOUT_MS = 1_000;
/** Only this many of a process's lowest file descriptors are inspected. Shell redirections use low numbers. */
const DESCRIPTORS_MAX = 1024;
const DESCRIPTORS_AT_ONCE = 16;
/** Maximum number of related processes to search for another descriptor of a file. */
const RELATIVES_MAX = 64;

/** Signals whose default action does not terminate a process. */
const HARMLESS = signalMask(["CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG", "WINCH"]);
/** Signals that ask a process to terminate, which it usually does even if it has a handler. */
const ENDING = signalMask(["INT", "TERM", "QUIT"]);

type Mount = Pick<MountEntry, "id" | "device">;

export function processesOf(mount: Mount): Processes {
  const isOurs = isProcOfOurNamespace();
  const known = (pid: number): number => (isOurs ? pid : UNKNOWN_PID);
  return {
    closer: (pid) => ({
      pid: known(pid),
      isOtherProcess: async (thread) => known(pid) !== UNKNOWN_PID && (await orElse(false, isOtherProcess(pid, thread))),
      // If /proc times out, assume that the file is still open. The final RELEASE commits it.
      isOpenElsewhere: (closed) => orElse(true, hasRelativeOpen(pid, closed, mount)),
    }),
    hasMapped: async (pid, inode) => known(pid) !== UNKNOWN_PID && (await orElse(false, hasMapped(pid, inode, mount))),
    isInterrupted: async (pid) => known(pid) !== UNKNOWN_PID && (await orElse(false, read(pid, "status").then(hasEndingSignal))),
  };
}

/** After `unshare --pid`, /proc may still show the outer namespace, in which the same ids stand for other processes. */
function isProcOfOurNamespace(): boolean {
  try {
    return readlinkSync("/proc/self") === String(process.pid);
  } catch {
    return false;
  }
}

function orElse(unknown: boolean, answer: Promise<boolean>): Promise<boolean> {
  const orUnknown = (): boolean => unknown;
  return withTimeout(realTimers, TIMEOUT_MS, answer.catch(orUnknown), orUnknown);
}

/** Reads a file in /proc/PID. Returns "" if the process has exited or belongs to another user. */
function read(pid: number, name: string): Promise<string> {
  return readFile(`/proc/${pid}/${name}`, "latin1").catch(() => "");
}

async function numbersIn(pid: number, directory: string): Promise<number[]> {
  return (await readdir(`/proc/${pid}/${directory}`).catch(() => [])).map(Number);
}

async function isOtherProcess(pid: number, thread: number): Promise<boolean> {
  const hasThread = (owner: number): Promise<boolean> =>
    access(`/proc/${owner}/task/${thread}`).then(
      () => true,
      () => false,
    );
  // Check in this order, so that a thread of the same process that exits meanwhile is not attributed to another process.
  return !(await hasThread(pid)) && (await hasThread(thread));
}

/**
 * Whether a related process still has the file open: the opener, the closer, their descendants, or the closer's parent. A parent
 * may close its descriptor before its child writes.
 */
async function hasRelativeOpen(closer: number, closed: ClosingDescriptor, mount: Mount): Promise<boolean> {
  const { opener } = closed;
  const relatives = new Set([opener, closer]);
  for (const pid of relatives) {
    if (await hasOpen(pid, closed, mount)) return true;
    const threads = (await numbersIn(pid, "task")).slice(0, RELATIVES_MAX);
    const children = await Promise.all(threads.map((thread) => read(pid, `task/${thread}/children`)));
    for (const child of children.join(" ").match(/\d+/g) ?? []) if (relatives.size < RELATIVES_MAX) relatives.add(Number(child));
  }
  // The thread that opened the file may have ended.
  return closer !== opener && (await hasOpen(Number(fieldOf(await read(closer, "status"), "PPid")), closed, mount));
}

function fieldOf(text: string, name: string): string | undefined {
  return new RegExp(`^${name}:\\s*(\\w+)`, "m").exec(text)?.[1];
}

async function hasOpen(pid: number, { inode, appends }: ClosingDescriptor, mount: Mount): Promise<boolean> {
  const descriptors = (await numbersIn(pid, "fdinfo")).sort((a, b) => a - b).slice(0, DESCRIPTORS_MAX);
  const describe = (descriptor: number) => read(pid, `fdinfo/${descriptor}`);
  for (let at = 0; at < descriptors.length; at += DESCRIPTORS_AT_ONCE) {
    for (const text of await Promise.all(descriptors.slice(at, at + DESCRIPTORS_AT_ONCE).map(describe))) {
      const flags = Number.parseInt(fieldOf(text, "flags") ?? "0", 8);
      // fdinfo has `ino` since Linux 5.14. O_APPEND must match, so that a server appending to its log does not delay `: > log`.
      if (fieldOf(text, "ino") !== String(inode) || !(flags & O.ACCMODE) || Boolean(flags & O.APPEND) !== appends) continue;
      // Compare mounts too: other mounts of the cluster have the same inode numbers. In a container, this mount has another ID.
      const id = Number(fieldOf(text, "mnt_id"));
      if (id === mount.id) return true;
      const table = parseMountTable(await read(pid, "mountinfo"));
      if (table.some((entry) => entry.id === id && entry.device === mount.device)) return true;
    }
  }
  return false;
}

/** A line of /proc/PID/maps has the permissions, the offset, the device in hex, and the inode number. */
async function hasMapped(pid: number, inode: bigint, { device }: Mount): Promise<boolean> {
  const hex = device.replace(/\d+/g, (number) => Number(number).toString(16).padStart(2, "0"));
  return new RegExp(`^\\S+ .w.s \\S+ ${hex} ${inode} `, "m").test(await read(pid, "maps"));
}

function signalMask(names: readonly string[]): bigint {
  const numbers = Object.entries(constants.signals).filter(([name]) => names.includes(name.slice("SIG".length)));
  return numbers.reduce((mask, [, number]) => mask | (1n << BigInt(number - 1)), 0n);
}

/** Whether a pending signal would end the program. One that it handles, such as a timer, does not. `status`: /proc/PID/status. */
export function hasEndingSignal(status: string): boolean {
  const mask = (name: string) => BigInt(`0x${fieldOf(status, name) ?? 0}`);
  const survived = HARMLESS | mask("SigBlk") | mask("SigIgn") | (mask("SigCgt") & ~ENDING);
  return ((mask("SigPnd") | mask("ShdPnd")) & ~survived) !== 0n;
}
