/** Reports when any process on this machine opens or closes a file. This uses Linux's inotify, with one instance per process. */

import { constants } from "node:fs";
import { dirname } from "node:path";
import { tryLoadLibc } from "../../runtime/libc.ts";
import { IN_CLOEXEC, IN_CLOSE, IN_OPEN, IN_Q_OVERFLOW } from "../../runtime/linux.ts";

/** "overflow" means that the kernel has dropped events. */
export type OpenEvent = "open" | "close" | "overflow";
type Listener = (event: OpenEvent) => void;

/** An event has four 32-bit fields: the watch, the mask, a cookie, and the length of the name that follows. */
const EVENT_BYTES = 16;

interface Inotify {
  /** Returns the number of the watch, or -1. */
  add(path: string): number;
  remove(watch: number): void;
  read(target: Buffer): number;
}

let inotify: Inotify | undefined;
const listeners = new Set<{ readonly watch: number; readonly listener?: Listener }>();
const events = Buffer.alloc(4096);

function openInotify(): Inotify | undefined {
  const libc = tryLoadLibc(["inotify_init1", "inotify_add_watch", "inotify_rm_watch", "read"]);
  if (libc === undefined) return undefined;
  const instance = libc.inotify_init1(constants.O_NONBLOCK | IN_CLOEXEC);
  if (instance < 0) return undefined;
  return {
    add: (path) => libc.inotify_add_watch(instance, Buffer.from(`${path}\0`), IN_OPEN | IN_CLOSE),
    remove: (watch) => void libc.inotify_rm_watch(instance, watch),
    read: (target) => libc.read(instance, target, target.length),
  };
}

/** Returns a function that ends the watch, or undefined if the file cannot be watched. Only `pollOpens` calls the listener. */
export function watchOpens(path: string, listener: Listener): (() => void) | undefined {
  inotify ??= openInotify();
  if (inotify === undefined) return undefined;
  // The kernel merges equal events in a row. The directory's events come between those of the file and prevent that.
  const added = [{ watch: inotify.add(dirname(path)) }, { watch: inotify.add(path), listener }];
  for (const one of added) listeners.add(one);
  const stop = (): void => {
    for (const one of added) {
      if (listeners.delete(one) && ![...listeners].some(({ watch }) => watch === one.watch)) inotify?.remove(one.watch);
    }
  };
  if (added.every(({ watch }) => watch >= 0)) return stop;
  stop();
  return undefined;
}

/** Delivers all events up to this moment, without waiting. */
export function pollOpens(): void {
  if (inotify === undefined) return;
  for (let end = inotify.read(events); end > 0; end = inotify.read(events)) {
    for (let at = 0; at < end; at += EVENT_BYTES + events.readUInt32LE(at + 12)) {
      const mask = events.readUInt32LE(at + 4);
      for (const { watch, listener } of listeners) {
        if (mask & IN_Q_OVERFLOW) listener?.("overflow");
        else if (watch === events.readInt32LE(at) && mask & (IN_OPEN | IN_CLOSE)) listener?.(mask & IN_OPEN ? "open" : "close");
      }
    }
  }
}
