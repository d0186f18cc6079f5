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

import { type Base, Draft, type DraftPorts } from "../../client/files/draft.ts";
import type { Path } from "../../core/base/ids.ts";
import { Journal } from "../../core/base/journal.ts";
import { MIB } from "../../core/limits.ts";
import type { Spool } from "../../core/ports.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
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

/** What triggers a commit. `write-back`: a timer, for appends to an open file. A version from `sync` is never replaced. */
export type CommitReason = "close" | "release" | "sync" | "write-back";

export interface OpenHandle extends OpenFlags {
  readonly id: HandleId;
}

/** A write-back whose outcome is unknown, and the size that the file had. */
export interface UnconfirmedWriteBack {
  readonly operation: string;
  readonly sizeBytes: number;
}

/** A version that the next commit may replace (P49). */
interface Provisional {
  readonly operation: string;
  /** The handle that made all changes in this version. Undefined if there were several. */
  readonly handle: OpenHandle | undefined;
  /** False if a write-back created the version and no writing handle has been released since. */
  readonly isClosed: boolean;
}

/** The `flock` and `fcntl` locks of the file on this mount. */
export interface Guard {
  /** Whether no program holds a lock. */
  readonly isEmpty: boolean;
  /** Whether an exclusive lock on a part of the file covers these bytes. */
  hasRangeLock(first: number, last: number): boolean;
}

/** A half-open byte range: `end` is exclusive. */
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
  /** The version of the last commit, if that was a write-back that no close or fsync has confirmed yet. */
  writtenBack: Version | undefined;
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
  /** The IDs of the threads that made the uncommitted changes. */
  readonly #writers = new Set<number>();
  #hasAppends = false;
  /** The uncommitted changes, if all were written under locks on their own byte ranges. Otherwise undefined. */
  #lockedWrites: ByteRange[] | undefined = [];
  /** The file was truncated to zero. Even if it was already empty, the next write then counts as replacing the file. */
  #wasEmptied = false;
  #provisional: Provisional | undefined;
  #unconfirmed: readonly UnconfirmedWriteBack[] = [];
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

  /** The local journal of uncommitted changes, from which a rescue file is made if they cannot be stored. */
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

  /** Write-backs with an unknown outcome, oldest first. All had the same precondition, so at most one was applied. */
  get unconfirmed(): readonly UnconfirmedWriteBack[] {
    return this.#unconfirmed;
  }

  /** The file lost a write conflict and continues as a conflict file. Every close then fails with ESTALE. */
  get hasConflict(): boolean {
    return this.#hasConflict;
  }

  /** The error of a failed commit. The changes were abandoned, and every further call fails with this error. */
  get failure(): MountError | undefined {
    return this.#failure;
  }

  isChangedThrough(handle: HandleId): boolean {
    return this.#changers.values().some(({ id }) => id === handle);
  }

  // ---------------------------------------------------------------------------------------------------- changes

  /** Records that `handle` created the file. `stored`: the empty version, if the file was created with O_EXCL. */
  created(handle: OpenHandle, stored: Version | undefined): void {
    if (stored !== undefined) this.#provisional = { operation: stored.operation.random, handle, isClosed: true };
    // Without O_TRUNC, creation counts as an empty append, so it does not overwrite a file that is created concurrently.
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
      await this.#draft.write(at, bytes, { isScratch: this.#isUnlinked });
    } catch (error) {
      // A failed write may still have extended the file. Those bytes stay, so the journal needs them too.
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

  /** Truncates or extends the file. Returns false if nothing changed. @throws as Draft.resize */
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

  /** Rebuilds the draft as `base` (empty if the file was deleted), followed by the current draft's bytes from offset `from`. */
  async moveAppends(path: Path, from: number, base: Base | undefined): Promise<void> {
    const end = base?.version.sizeBytes ?? 0;
    await this.#replay(path, base, [{ start: from, end: this.#draft.sizeBytes }], end - from);
    this.#edit = { kind: "appended", from: end };
    this.#lockedWrites = undefined;
  }

  /**
   * Rebuilds the draft as `base` plus the bytes that were written under range locks (P54). Returns false, and does nothing, if
   * there are other changes.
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

  /** Commits a new, empty file without overwriting one that another mount has created, even if it was opened with O_TRUNC. */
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

  /** Records a successful commit. `operation`: the ID of the operation that created the version, if one was needed. */
  committed(operation: string | undefined, reason: CommitReason): void {
    this.#provisional = operation ? { operation, handle: this.#soleChanger, isClosed: reason !== "write-back" } : undefined;
    if (reason === "sync") this.synced();
    this.#forgetChanges();
  }

  /** Records the empty version that was stored so that a new file could be locked. The save in progress replaces it. */
  reserved({ operation }: Version): void {
    this.#provisional = { operation: operation.random, handle: this.#soleChanger, isClosed: true };
  }

  /** Records an fsync: later commits must not replace the current version. */
  synced(): void {
    this.#provisional = undefined;
  }

  /** Records a write-back whose outcome is unknown. */
  doubt(operation: string): void {
    this.#unconfirmed = [...this.#unconfirmed, { operation, sizeBytes: this.#draft.sizeBytes }].slice(-UNCONFIRMED_MAX);
  }

  /** Resolves the unconfirmed write-backs once the file has a newer version. `applied`: the one that took effect, if any. */
  settle(applied: UnconfirmedWriteBack | undefined): void {
    this.#unconfirmed = [];
    if (applied === undefined) return;
    if (this.#edit.kind === "appended") this.#edit = { kind: "appended", from: applied.sizeBytes };
    this.#provisional = { operation: applied.operation, handle: this.#soleChanger, isClosed: false };
  }

  lostConflict(): void {
    this.#hasConflict = true;
  }

  /** Discards the uncommitted changes, and makes further calls fail with `failure`. */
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

  /** Removes a handle. Returns true if it was the last one, in which case the draft and journal are freed. */
  release(handle: OpenHandle): boolean {
    this.handles.delete(handle);
    if (handle.writes && this.#provisional !== undefined) this.#provisional = { ...this.#provisional, isClosed: true };
    if (this.handles.size > 0) return false;
    this.#draft.close();
    this.#removeJournal();
    return true;
  }
}
