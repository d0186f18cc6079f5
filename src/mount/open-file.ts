/**
 * The state that all handles of a file share, as they share the kernel's pages: its content, and what has changed since the last
 * commit.
 *
 *   clean --write, resize--> dirty --committed--> clean
 *                            dirty --failed write-back--> dirty
 *                            dirty --failed close or fsync--> failed, until its last handle is released
 *
 * The caller of every method that changes it must hold the lock on the file's path.
 */
import type { Path } from "../base/ids.ts";
import { Journal } from "../base/journal.ts";
import { type Base, Draft, type DraftPorts } from "../client/files/draft.ts";
import { MIB } from "../limits.ts";
import type { Spool } from "../ports.ts";
import type { Version } from "../wire/messages.ts";
import type { MountError } from "./errors.ts";
import { type HandleId, type OpenFlags, UNKNOWN_PID } from "./types.ts";

/** How the content has changed since the last commit. That decides what happens if another writer was faster (commit.ts). */
export type Edit =
  | { readonly kind: "none" }
  /** Only bytes from this offset on were added, each at the end. */
  | { readonly kind: "appended"; readonly from: number }
  /** Nothing of the stored version is left. */
  | { readonly kind: "replaced" }
  | { readonly kind: "in place" };

/** `write-back`: a timer stores appended bytes while the file stays open. `sync` makes a version that is never replaced. */
export type CommitReason = "close" | "release" | "sync" | "write-back";

export interface OpenHandle extends OpenFlags {
  readonly id: HandleId;
}

/** A write-back whose outcome is unknown, and the size that the file had. */
export interface Unconfirmed {
  readonly operation: string;
  readonly sizeBytes: number;
}

/** A version that the next commit may replace (P49). */
interface Provisional {
  readonly operation: string;
  /** The handle that made all of its changes. Undefined: there were several. */
  readonly handle: OpenHandle | undefined;
  /** False: a write-back made it, and no writer has left since. */
  readonly isClosed: boolean;
}

/** The `flock` and `fcntl` locks of the file on this mount. */
export interface Guard {
  /** Whether an exclusive lock on a part of the file covers these bytes. */
  hasRangeLock(first: number, last: number): boolean;
}

/** `end` is the first byte after it. */
interface ByteRange {
  readonly start: number;
  end: number;
}

type Ports = DraftPorts & { readonly spool: Spool };

const NO_EDIT: Edit = { kind: "none" };
const WRITERS_MAX = 64;
const UNCONFIRMED_MAX = 64;
const LOCKED_WRITES_MAX = 65_536;

export class OpenFile {
  readonly handles = new Set<OpenHandle>();
  /** Programs coordinate their writes with locks. So the file follows newer versions although it is open for writing. */
  followsLocks = false;
  guard: Guard | undefined;
  /** The inode number that programs saw before the file turned out to be one that another mount had created, too. */
  keptInode: bigint | undefined;
  readonly #ports: Ports;
  #path: Path;
  #draft: Draft;
  /** The version that the draft began with. Undefined: there was none, or nothing of it is left. */
  #base: Base | undefined;
  /** Undefined: nothing was written since the draft began. */
  #journal: Journal | undefined;
  #isUnlinked = false;
  #edit = NO_EDIT;
  /** The handles through which the uncommitted changes were made. */
  readonly #changers = new Set<OpenHandle>();
  /** The threads that made them. */
  readonly #writers = new Set<number>();
  #hasAppends = false;
  /** The uncommitted changes, if all were written under locks on their own byte ranges. Otherwise undefined. */
  #lockedWrites: ByteRange[] | undefined = [];
  /** It was to be emptied while it was empty. That changes nothing, but what is written next replaces the file. */
  #wasEmptied = false;
  #provisional: Provisional | undefined;
  #unconfirmed: readonly Unconfirmed[] = [];
  #hasConflict = false;
  #failure: MountError | undefined;

  constructor(ports: Ports, path: Path, base: Base | undefined) {
    this.#ports = ports;
    this.#path = path;
    this.#base = base;
    this.#draft = new Draft(ports, path, base);
  }

  get draft(): Draft {
    return this.#draft;
  }

  /** The uncommitted changes, as they would be rescued. */
  get journal(): Journal {
    this.#journal ??= this.#newJournal(this.#path, this.#base);
    return this.#journal;
  }

  #newJournal(path: Path, base: Base | undefined): Journal {
    const { version = 0, sizeBytes = 0 } = base?.version ?? {};
    const journal = new Journal(this.#ports.spool, this.#ports.clock, { path, version, sizeBytes });
    if (base?.inline?.length) journal.write(0, base.inline);
    return journal;
  }

  get edit(): Edit {
    return this.#edit;
  }

  /** The ids of the threads that have made the uncommitted changes. UNKNOWN_PID stands for all that are not known. */
  get writers(): readonly number[] {
    return [...this.#writers];
  }

  /** Whether some of the uncommitted bytes were written with O_APPEND. */
  get hasAppends(): boolean {
    return this.#hasAppends;
  }

  /** Oldest first. All had the same condition, so at most one of them was applied. */
  get unconfirmed(): readonly Unconfirmed[] {
    return this.#unconfirmed;
  }

  /** It has lost a conflict, and goes on under another name. Every close says so. */
  get hasConflict(): boolean {
    return this.#hasConflict;
  }

  /** A commit has failed. Its changes are given up, and every further call gets this. */
  get failure(): MountError | undefined {
    return this.#failure;
  }

  isChangedThrough(handle: HandleId): boolean {
    return this.#changers.values().some(({ id }) => id === handle);
  }

  // ---------------------------------------------------------------------------------------------------- changes

  /** `stored`: the empty version that O_EXCL has made. */
  created(handle: OpenHandle, stored: Version | undefined): void {
    if (stored !== undefined) this.#provisional = { operation: stored.operation.random, handle, isClosed: true };
    // Unless it is written or was to be emptied, it gives way to a file that somebody else creates meanwhile.
    else this.#note(handle, handle.truncates ? { kind: "replaced" } : { kind: "appended", from: 0 }, undefined);
  }

  /** `stored`: the version that is being changed. @throws as Draft.write */
  async write(
    handle: OpenHandle,
    writer: number,
    offset: number | "end",
    bytes: Uint8Array,
    stored: Version | undefined,
  ): Promise<void> {
    const at = offset === "end" ? this.#draft.sizeBytes : offset;
    this.#note(handle, offset === "end" ? { kind: "appended", from: at } : { kind: "in place" }, stored);
    this.#writers.add(this.#writers.size < WRITERS_MAX ? writer : UNKNOWN_PID);
    this.#hasAppends ||= offset === "end";
    this.#noteRange(at, at + bytes.length);
    const { sizeBytes } = this.#draft;
    try {
      await this.#draft.write(at, bytes);
    } catch (error) {
      // What has made the file longer stays in it, although the write fails.
      const keptBytes = this.#draft.sizeBytes - at;
      if (this.#draft.sizeBytes > sizeBytes && !this.#isUnlinked)
        this.journal.write(at, bytes.subarray(0, Math.max(0, keptBytes)));
      throw error;
    }
    if (!this.#isUnlinked) this.journal.write(at, bytes);
  }

  #noteRange(start: number, end: number): void {
    const writes = this.#lockedWrites;
    const last = writes?.at(-1);
    if (writes?.length === LOCKED_WRITES_MAX || !this.guard?.hasRangeLock(start, end - 1)) this.#lockedWrites = undefined;
    else if (last?.end === start) last.end = end;
    else writes?.push({ start, end });
  }

  /** False: nothing has changed. @throws as Draft.resize */
  async resize(handle: OpenHandle, sizeBytes: number, stored: Version | undefined): Promise<boolean> {
    this.#wasEmptied ||= sizeBytes === 0;
    // Emptying an empty file must make no version. Shells do that to the files that they lock.
    if (sizeBytes === this.#draft.sizeBytes && this.#edit.kind === "none") return false;
    await this.#draft.resize(sizeBytes);
    this.#lockedWrites = undefined;
    this.#note(handle, { kind: sizeBytes === 0 ? "replaced" : "in place" }, stored);
    if (sizeBytes > 0) {
      this.#writers.add(UNKNOWN_PID);
      if (!this.#isUnlinked) this.journal.resize(sizeBytes);
    } else {
      this.#writers.clear();
      this.#hasAppends = false;
      this.#base = undefined;
      this.#removeJournal();
    }
    return true;
  }

  #note(handle: OpenHandle, edit: Edit, stored: Version | undefined): void {
    const before = this.#edit.kind;
    const isBlank = stored === undefined || (this.#wasEmptied && stored.sizeBytes === 0);
    if (edit.kind === "in place" && isBlank) this.#edit = { kind: "replaced" };
    else if (before === "none" || edit.kind === "replaced" || (before === "appended" && edit.kind === "in place"))
      this.#edit = edit;
    this.#changers.add(handle);
  }

  /** Begins a new draft from a stored version. */
  rebase(path: Path, base: Base): void {
    this.#begin(path, base, new Draft(this.#ports, path, base));
  }

  #begin(path: Path, base: Base | undefined, draft: Draft): void {
    this.#draft.close();
    this.#removeJournal();
    this.#path = path;
    this.#base = base;
    this.#draft = draft;
  }

  /** A program has removed the file, so nothing of it is to be rescued. */
  unlinked(): void {
    this.#isUnlinked = true;
    this.#removeJournal();
  }

  #removeJournal(): void {
    this.#journal?.remove();
    this.#journal = undefined;
  }

  /** Begins the draft anew: `base`, or nothing if the file is gone, and then the bytes from `from` on. */
  async moveAppends(path: Path, from: number, base: Base | undefined): Promise<void> {
    const end = base?.version.sizeBytes ?? 0;
    await this.#replay(path, base, [{ start: from, end: this.#draft.sizeBytes }], end - from);
    this.#edit = { kind: "appended", from: end };
    this.#lockedWrites = undefined;
  }

  /**
   * Begins the draft anew: `base`, and on top of it the bytes that were written under range locks (P54). False: there are other
   * changes, so nothing was done.
   */
  async moveLockedWrites(path: Path, base: Base): Promise<boolean> {
    if (this.#lockedWrites === undefined) return false;
    await this.#replay(path, base, this.#lockedWrites, 0);
    return true;
  }

  /** Replaces the draft with one of `base`, into which these ranges are copied, `shiftBytes` further on. */
  async #replay(path: Path, base: Base | undefined, ranges: readonly ByteRange[], shiftBytes: number): Promise<void> {
    const draft = new Draft(this.#ports, path, base);
    const journal = this.#newJournal(path, base);
    try {
      for (const { start, end } of ranges) {
        for (let at = start; at < end; at += MIB) {
          const piece = Buffer.concat(await this.#draft.read(at, Math.min(MIB, end - at)));
          journal.write(at + shiftBytes, piece);
          await draft.write(at + shiftBytes, piece);
        }
      }
    } catch (error) {
      draft.close();
      journal.remove();
      throw error;
    }
    this.#begin(path, base, draft);
    this.#journal = journal;
  }

  /** Commits a new, empty file so that it gives way to one that another mount has created, even if it was opened with O_TRUNC. */
  async asCreatedOnly(commit: () => Promise<void>): Promise<void> {
    const wasEmptied = this.#edit.kind === "replaced";
    this.#edit = { kind: "appended", from: 0 };
    await commit();
    this.#wasEmptied = wasEmptied;
  }

  // ---------------------------------------------------------------------------------------------------- commits

  /**
   * Whether the next version is to take the place of this one, because both belong to one save. A version that only a write-back
   * has made also gives way to appends through other handles, which keep all of its bytes. A write-back itself replaces a
   * closed version only if it keeps all of its bytes.
   */
  mayReplace({ operation, sizeBytes }: Version, reason: CommitReason): boolean {
    const last = this.#provisional;
    if (last?.operation !== operation.random) return false;
    if (reason === "write-back" && last.isClosed && sizeBytes > 0 && this.#edit.kind !== "appended") return false;
    const isSameSave = last.handle !== undefined && last.handle === this.#soleChanger;
    return isSameSave || (!last.isClosed && this.#edit.kind === "appended");
  }

  get #soleChanger(): OpenHandle | undefined {
    return this.#changers.size === 1 ? this.#changers.values().next().value : undefined;
  }

  /** The changes are in the version that this operation has made. Undefined: they needed no version. */
  committed(operation: string | undefined, reason: CommitReason): void {
    this.#provisional = operation ? { operation, handle: this.#soleChanger, isClosed: reason !== "write-back" } : undefined;
    if (reason === "sync") this.synced();
    this.#forgetChanges();
  }

  /** A lock has given the new file an empty version. The save that is in progress replaces it. */
  reserved({ operation }: Version): void {
    this.#provisional = { operation: operation.random, handle: this.#soleChanger, isClosed: true };
  }

  /** The current version must stay, whatever is written next. */
  synced(): void {
    this.#provisional = undefined;
  }

  /** A write-back may or may not have been applied. */
  doubt(operation: string): void {
    this.#unconfirmed = [...this.#unconfirmed, { operation, sizeBytes: this.#draft.sizeBytes }].slice(-UNCONFIRMED_MAX);
  }

  /** The file has a newer version, so the unconfirmed write-backs are decided. `applied`: the one that was applied. */
  settle(applied: Unconfirmed | undefined): void {
    this.#unconfirmed = [];
    if (applied === undefined) return;
    if (this.#edit.kind === "appended") this.#edit = { kind: "appended", from: applied.sizeBytes };
    this.#provisional = { operation: applied.operation, handle: this.#soleChanger, isClosed: false };
  }

  lostConflict(): void {
    this.#hasConflict = true;
  }

  /** Gives up the changes. */
  fail(failure: MountError): void {
    this.#failure = failure;
    this.#draft.close();
    this.#removeJournal();
    this.#forgetChanges();
  }

  #forgetChanges(): void {
    this.#edit = NO_EDIT;
    this.#changers.clear();
    this.#writers.clear();
    this.#hasAppends = false;
    this.#lockedWrites = [];
    this.#wasEmptied = false;
    this.#unconfirmed = [];
  }

  /** True: that was the last handle, and the file has ended. */
  release(handle: OpenHandle): boolean {
    this.handles.delete(handle);
    if (handle.writes && this.#provisional !== undefined) this.#provisional = { ...this.#provisional, isClosed: true };
    if (this.handles.size > 0) return false;
    this.#draft.close();
    this.#removeJournal();
    return true;
  }
}
