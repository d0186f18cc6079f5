/**
 * What /proc says about the processes that use a mount. A process that closes descriptors in exec or exit holds locks that a
 * reader of /proc may need, while it waits for the mount. So other threads do the reading, and nobody waits long for them.
 */
import { readdir, readFile } from "node:fs/promises";
import { constants } from "node:os";
import { type MountEntry, parseMountTable } from "./mount-table.ts";
import type { Processes } from "./operations.ts";
import { O } from "./requests.ts";

const PATIENCE_MS = 1_000;
/** Only the lowest are looked at. They are where a shell redirects to. */
const DESCRIPTORS_MAX = 256;
const DESCRIPTORS_AT_ONCE = 16;

/** Shells, profilers and the runtimes of languages get these all the time, and go on afterwards. */
const HARMLESS = ["CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG", "VTALRM", "PROF", "WINCH", "IO", "PWR"] as const;

export function processesOf(mount: Pick<MountEntry, "id" | "device">): Processes {
  return {
    hasOpen: (pid, inode) => orElse(false, hasOpen(pid, inode, mount)),
    isInterrupted: (pid) => orElse(true, readFile(`/proc/${pid}/status`, "latin1").then(hasEndingSignal)),
  };
}

/** The process may have ended, or belong to another user or another namespace. */
function orElse(unknown: boolean, answer: Promise<boolean>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, PATIENCE_MS, unknown);
    void answer.then(resolve, () => resolve(unknown)).finally(() => clearTimeout(timer));
  });
}

function fieldOf(text: string, name: string): string | undefined {
  return new RegExp(`^${name}:\\s*(\\w+)`, "m").exec(text)?.[1];
}

async function hasOpen(pid: number, inode: bigint, mount: Pick<MountEntry, "id" | "device">): Promise<boolean> {
  const all = (await readdir(`/proc/${pid}/fdinfo`)).map(Number);
  const descriptors = all.sort((a, b) => a - b).slice(0, DESCRIPTORS_MAX);
  const describe = (descriptor: number) => readFile(`/proc/${pid}/fdinfo/${descriptor}`, "latin1").catch(() => "");
  for (let at = 0; at < descriptors.length; at += DESCRIPTORS_AT_ONCE) {
    for (const text of await Promise.all(descriptors.slice(at, at + DESCRIPTORS_AT_ONCE).map(describe))) {
      // Linux names the inode since 5.14.
      if (fieldOf(text, "ino") !== String(inode) || !(Number.parseInt(fieldOf(text, "flags") ?? "0", 8) & O.ACCMODE)) continue;
      // Another mount of the cluster has the same inodes. A container sees this one under another id.
      const id = Number(fieldOf(text, "mnt_id"));
      if (id === mount.id) return true;
      const table = parseMountTable(await readFile(`/proc/${pid}/mountinfo`, "utf8"));
      if (table.some((entry) => entry.id === id && entry.device === mount.device)) return true;
    }
  }
  return false;
}

/** `status`: the text of /proc/PID/status. */
export function hasEndingSignal(status: string): boolean {
  const mask = (name: string) => BigInt(`0x${fieldOf(status, name) ?? 0}`);
  const harmless = HARMLESS.reduce((all, name) => all | (1n << BigInt(constants.signals[`SIG${name}`] - 1)), 0n);
  return ((mask("SigPnd") | mask("ShdPnd")) & ~mask("SigBlk") & ~harmless) !== 0n;
}
