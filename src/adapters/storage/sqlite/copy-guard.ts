/**
 * Postpones checkpoints while another program, such as tar, reads a database or its write-ahead log. Only checkpoints change the
 * database file, so the program gets a consistent copy of it.
 */
import { openSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { formatSize } from "../../../core/base/units.ts";
import { LOW_SPACE_BYTES, MIB } from "../../../core/limits.ts";
import { diskSpace } from "../files/disk-space.ts";
import { type OpenEvent, pollOpens, watchOpens } from "../files/open-watch.ts";

/** After closing one of the two files, a program has this long to open the other. */
const GRACE_MS = 3_000;
const POSTPONED_MS_MAX = 3_600_000;
const LOG_BYTES_MAX = 1024 * MIB;
/** The log has about this size in normal operation, so it may have it on a low disk, too. */
const LOW_DISK_LOG_BYTES_MAX = 8 * MIB;
const LAPSE_REPORTED_MS = 24 * 3_600_000;

export const LOW_DISK = "the disk was low on space";

export class CopyGuard {
  readonly #path: string;
  readonly #nowMs: () => number;
  readonly #watches: readonly ((() => void) | undefined)[];
  /** How many times other programs have each file open. */
  readonly #readers = { "": 0, "-wal": 0 };
  #closedAtMs = Number.NEGATIVE_INFINITY;
  #postponedAtMs: number | undefined;
  /** Why the next checkpoint does not wait. */
  #reason: string | undefined;
  /** Whether the database was open in another program at any time since the last checkpoint began. */
  #wasRead = false;
  /** Whether the database has changed under all of its current readers, so that waiting for them is useless. */
  #isSpoiled = false;
  #lapse: { readonly text: string; readonly atMs: number } | undefined;

  /** SQLite must have opened both files already. `nowMs` is a monotonic clock. */
  constructor(path: string, nowMs: () => number) {
    this.#path = path;
    this.#nowMs = nowMs;
    this.#watches = (["", "-wal"] as const).map((suffix) => watchOpens(path + suffix, (event) => this.#note(suffix, event)));
  }

  #note(suffix: "" | "-wal", event: OpenEvent): void {
    if (event === "overflow") {
      if (suffix === "" && this.#readers[""] > 0) this.#spoil("the kernel has dropped inotify events");
      this.#readers[suffix] = 0;
    } else if (event === "open") {
      this.#readers[suffix] += 1;
      if (suffix !== "" || this.#readers[""] === 0) return;
      this.#wasRead = true;
      this.#isSpoiled = false;
    } else if (this.#readers[suffix] > 0) {
      this.#readers[suffix] -= 1;
      this.#closedAtMs = this.#nowMs();
      if (suffix === "" && this.#readers[""] === 0 && !this.#isSpoiled) this.#lapse = undefined;
    }
  }

  /** Opens the database or its log without counting as a reader. The descriptor must stay open as long as this guard. */
  openOwn(suffix: "" | "-wal", flags: "r" | "r+" = "r"): number {
    pollOpens();
    const file = openSync(this.#path + suffix, flags);
    this.#readers[suffix] -= 1;
    pollOpens();
    return file;
  }

  /** Whether a checkpoint that is due has to wait. */
  postpones(): boolean {
    pollOpens();
    const nowMs = this.#nowMs();
    const isRead = this.#readers[""] > 0 || this.#readers["-wal"] > 0 || nowMs - this.#closedAtMs < GRACE_MS;
    if (!isRead || this.#isSpoiled) {
      this.#postponedAtMs = undefined;
      return false;
    }
    this.#postponedAtMs ??= nowMs;
    this.#reason ??= this.#exceededLimit(nowMs - this.#postponedAtMs);
    return this.#reason === undefined;
  }

  #exceededLimit(postponedMs: number): string | undefined {
    if (postponedMs >= POSTPONED_MS_MAX) return "the reading took more than an hour";
    const logBytes = logFileBytes(this.#path);
    if (logBytes >= LOG_BYTES_MAX) return `the write-ahead log had grown to ${formatSize(LOG_BYTES_MAX)}`;
    const isLow = logBytes > LOW_DISK_LOG_BYTES_MAX && diskSpace(dirname(this.#path)).freeBytes < LOW_SPACE_BYTES + logBytes;
    return isLow ? LOW_DISK : undefined; // the checkpoint may need as much space again as the log
  }

  /** Lets the next checkpoint run in spite of readers. */
  giveUp(reason: string): void {
    this.#reason = reason;
  }

  /** Runs a checkpoint, and records a lapse if another program has the database open meanwhile. */
  during(checkpoint: () => void): void {
    pollOpens();
    this.#wasRead = this.#readers[""] > 0;
    try {
      checkpoint();
    } finally {
      pollOpens();
      if (this.#wasRead && !this.#isSpoiled) this.#spoil(this.#reason ?? "the program opened it during a checkpoint");
      this.#reason = undefined;
      this.#postponedAtMs = undefined;
    }
  }

  #spoil(reason: string): void {
    const what = `${basename(this.#path)} changed at ${new Date().toISOString()} while another program was reading it`;
    this.#isSpoiled = true;
    this.#lapse = { text: `${what}, because ${reason}. A file copy from that time may not start`, atMs: this.#nowMs() };
  }

  /** Why a copy may be inconsistent, or "". A lapse is reported for a day, or until the database is read undisturbed. */
  get lapse(): string {
    pollOpens();
    if (process.platform === "linux" && this.#watches.includes(undefined))
      return "file copies of this running server may not start, because inotify is unavailable. Raise fs.inotify.max_user_instances and fs.inotify.max_user_watches, and restart the server";
    return this.#lapse !== undefined && this.#nowMs() - this.#lapse.atMs < LAPSE_REPORTED_MS ? this.#lapse.text : "";
  }

  close(): void {
    for (const stop of this.#watches) stop?.();
  }
}

/** The size of the file with the write-ahead log of a database, or 0 if there is none. */
export function logFileBytes(path: string): number {
  return statSync(`${path}-wal`, { throwIfNoEntry: false })?.size ?? 0;
}
