/**
 * Detects a process that hangs on its disk. Reading the directory does not show that, because the page cache still answers. As in
 * the kernel's hung task detector, a thread is blocked if it is in uninterruptible sleep, and has not run since the last sample.
 * A thread that waits for a FUSE program can be interrupted, so it is recognized by the kernel function in which it sleeps.
 */
import { readdirSync, readFileSync } from "node:fs";

const SAMPLE_MS = 10_000;

export class BlockedThreads {
  readonly #read: (pid: number) => readonly string[];
  #sampledMs = Number.NEGATIVE_INFINITY;
  /** The ID and the number of context switches of each sleeping thread. */
  #sleeping: readonly string[] = [];
  #isBlocked = false;

  /** `read` returns the status files of a process's threads, each followed by its `wchan` file. */
  constructor(read: (pid: number) => readonly string[] = threadStatuses) {
    this.#read = read;
  }

  /** Takes a sample if one is due. While the process is blocked, each call does, so that its recovery shows at once. */
  isBlocked(pid: number | undefined, nowMs: number): boolean {
    if (!this.#isBlocked && nowMs - this.#sampledMs < SAMPLE_MS) return false;
    const statuses = (pid === undefined ? [] : this.#read(pid)).filter((status) =>
      /^(State:\s+D|request_wait_answer)/m.test(status),
    );
    const sleeping = statuses.map((status) => String(status.match(/^(Pid|voluntary_ctxt_switches):.*/gm)));
    this.#isBlocked = sleeping.some((thread) => this.#sleeping.includes(thread));
    this.#sleeping = sleeping;
    this.#sampledMs = nowMs;
    return this.#isBlocked;
  }
}

function statusOf(thread: string): string {
  const status = readFileSync(`${thread}/status`, "latin1");
  try {
    return status + readFileSync(`${thread}/wchan`, "latin1");
  } catch {
    return status; // not every kernel has that file
  }
}

function threadStatuses(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/task`).map((thread) => statusOf(`/proc/${pid}/task/${thread}`));
  } catch {
    return []; // a thread has just ended, or this is not Linux
  }
}
