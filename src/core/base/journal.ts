/**
 * The journal of an open file: its uncommitted changes, in a local file that outlives the process. If they never reach the
 * cluster, a rescue file is made from it. It is written through, but not synced, and a commit removes it.
 *
 *   header    4 doubles: the length of the subject, and then a range of changes that are not recorded (from, to), and the
 *             size of the file after them
 *   subject   JSON: the file's path, and the number and size of the version that was changed
 *   records   3 doubles: WRITE, offset, length, and then the bytes; or RESIZE, size, 0
 */

import { MIB } from "../limits.ts";
import { codeOf } from "./errors.ts";

/** A journal may hold FREE_BYTES, plus BYTES_PER_MS for its age. Journaling every byte would slow down a large, fast copy. */
const FREE_BYTES = 32 * MIB;
const BYTES_PER_MS = (8 * MIB) / 1000;

const [HEADER_BYTES, RECORD_BYTES] = [32, 24];
const [WRITE, RESIZE] = [1, 2];
/** The most missing ranges that a log line lists. The note beside the rescue file lists all of them. */
const LOGGED_RANGES_MAX = 8;

/** The local files that journals need. */
export interface JournalStore {
  /** Creates an empty journal file, which outlives the process unless it is removed. */
  createJournal(): JournalFile;
  /** Creates an empty rescue file. `name` may be any text. @throws QdfsError LOCAL_FILE, STORAGE_FULL */
  createRescue(name: string): RescueFile;
}

export interface JournalFile {
  /** Returns false if the space for journals is full, or the local disk has failed. Some bytes may have been written. */
  write(offset: number, parts: readonly Uint8Array[]): boolean;
  /** Reads a range, which is short only at the end of the file. @throws QdfsError LOCAL_FILE */
  read(offset: number, sizeBytes: number): Uint8Array;
  remove(): void;
}

/** A local file from which a user can recover changes that never reached the cluster. It fails as a SpoolFile does. */
export interface RescueFile {
  write(offset: number, bytes: Uint8Array): void;
  resize(sizeBytes: number): void;
  /** Makes the file durable, writes the note beside it, and returns the file's path. */
  finish(note: string | undefined): string;
  /** Deletes an unfinished rescue file. */
  remove(): void;
}

interface Clock {
  monotonicMs(): number;
}

export interface Subject {
  readonly path: string;
  /** The stored version that the changes apply to, or 0 if nothing of a stored version is left in the file. */
  readonly version: number;
  readonly sizeBytes: number;
}

/** The bytes from `from` up to, but not including, `to`. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** A rescue file that is being made. */
export interface Rescue {
  readonly subject: Subject;
  readonly file: RescueFile;
  readonly sizeBytes: number;
  /** Ranges that the rescue file lacks because they were not changed. The stored version has them. */
  readonly unchanged: readonly Range[];
  /** Ranges that were changed, but whose changes the journal did not record. */
  readonly lost: readonly Range[];
}

/** Records the changes of one open file. If the local disk fails, writes do not throw: the unrecorded range is noted instead. */
export class Journal {
  readonly #spool: JournalStore;
  readonly #clock: Clock;
  readonly #subject: Subject;
  readonly #beganMs: number;
  readonly #file: JournalFile;
  #fileBytes = 0;
  #sizeBytes: number;
  /** One range that covers all unrecorded changes. After the first of them, no later change is recorded. */
  #lost: Range | undefined;

  constructor(spool: JournalStore, clock: Clock, subject: Subject) {
    this.#spool = spool;
    this.#clock = clock;
    this.#subject = subject;
    this.#beganMs = clock.monotonicMs();
    this.#file = spool.createJournal();
    this.#sizeBytes = subject.sizeBytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    const to = offset + bytes.length;
    this.#sizeBytes = Math.max(this.#sizeBytes, to);
    if (!this.#append([doubles(WRITE, offset, bytes.length), bytes])) this.#lose({ from: offset, to });
  }

  resize(sizeBytes: number): void {
    const range = { from: Math.min(sizeBytes, this.#sizeBytes), to: Math.max(sizeBytes, this.#sizeBytes) };
    this.#sizeBytes = sizeBytes;
    if (!this.#append([doubles(RESIZE, sizeBytes, 0)])) this.#lose(range);
  }

  #append(record: readonly Uint8Array[]): boolean {
    if (this.#lost !== undefined) return false;
    const parts = this.#fileBytes === 0 ? [...this.#start(), ...record] : record;
    const fileBytes = parts.reduce((sum, { length }) => sum + length, this.#fileBytes);
    if (fileBytes > FREE_BYTES + BYTES_PER_MS * (this.#clock.monotonicMs() - this.#beganMs)) return false;
    if (!this.#file.write(this.#fileBytes, parts)) return false;
    this.#fileBytes = fileBytes;
    return true;
  }

  #lose({ from, to }: Range): void {
    this.#lost = { from: Math.min(from, this.#lost?.from ?? from), to: Math.max(to, this.#lost?.to ?? to) };
    this.#file.write(0, this.#start());
  }

  #start(): readonly Uint8Array[] {
    const subject = Buffer.from(JSON.stringify(this.#subject));
    const { from, to } = this.#lost ?? { from: -1, to: -1 };
    return [doubles(subject.length, from, to, this.#sizeBytes), subject];
  }

  /** Builds a rescue file from the recorded changes. @throws QdfsError LOCAL_FILE, STORAGE_FULL */
  rescue(): Rescue {
    const [subject, sizeBytes] = [this.#subject, this.#sizeBytes];
    const create = (): RescueFile => this.#spool.createRescue(subject.path);
    try {
      if (this.#fileBytes > 0)
        return replay(this.#file, create(), { subject, lost: this.#lost, sizeBytes, recordsAt: this.#recordsAt });
    } catch (error) {
      if (codeOf(error) !== "LOCAL_FILE") throw error; // somebody has cleared the spool directory
    }
    return { subject, file: create(), sizeBytes, unchanged: [], lost: [{ from: 0, to: sizeBytes }] };
  }

  get #recordsAt(): number {
    return this.#start().reduce((sum, { length }) => sum + length, 0);
  }

  remove(): void {
    this.#file.remove();
  }
}

type Readable = Pick<JournalFile, "read">;

interface Header {
  readonly subject: Subject;
  readonly lost: Range | undefined;
  /** The file's size after the unrecorded changes. Valid only if `lost` is set. */
  readonly sizeBytes: number;
  readonly recordsAt: number;
}

/**
 * Builds a rescue file from a killed mount's journal. Undefined if it has no header. @throws QdfsError LOCAL_FILE, STORAGE_FULL
 */
export function rescueOf(journal: Readable, createRescue: JournalStore["createRescue"]): Rescue | undefined {
  const [subjectBytes = 0, from = -1, to = -1, sizeBytes = 0] = readDoubles(journal, 0, HEADER_BYTES);
  if (!isCount(subjectBytes) || subjectBytes > MIB || !isCount(sizeBytes)) return undefined;
  const subject = parseSubject(journal.read(HEADER_BYTES, subjectBytes));
  if (subject === undefined) return undefined;
  const lost = isCount(from) && isCount(to) ? { from, to } : undefined;
  return replay(journal, createRescue(subject.path), { subject, lost, sizeBytes, recordsAt: HEADER_BYTES + subjectBytes });
}

function parseSubject(bytes: Uint8Array): Subject | undefined {
  try {
    const { path, version, sizeBytes } = JSON.parse(Buffer.from(bytes).toString());
    return typeof path === "string" && isCount(version) && isCount(sizeBytes) ? { path, version, sizeBytes } : undefined;
  } catch {
    return undefined;
  }
}

/** Applies the records up to the first that is incomplete, which is of a write that never returned. */
function replay(journal: Readable, file: RescueFile, header: Header): Rescue {
  const { subject, lost } = header;
  const written: Range[] = lost === undefined ? [] : [lost];
  let [sizeBytes, baseBytes] = [subject.sizeBytes, subject.sizeBytes];
  try {
    for (let at = header.recordsAt; ;) {
      const [kind, offset = -1, length = -1] = readDoubles(journal, at, RECORD_BYTES);
      if ((kind !== WRITE && kind !== RESIZE) || !isCount(offset) || !isCount(length)) break;
      const bytes = journal.read(at + RECORD_BYTES, length);
      if (bytes.length < length) break;
      at += RECORD_BYTES + length;
      if (kind === WRITE) {
        file.write(offset, bytes);
        written.push({ from: offset, to: offset + length });
        sizeBytes = Math.max(sizeBytes, offset + length);
      } else {
        file.resize(offset);
        [sizeBytes, baseBytes] = [offset, Math.min(baseBytes, offset)];
      }
    }
  } catch (error) {
    file.remove();
    throw error;
  }
  if (lost !== undefined) sizeBytes = header.sizeBytes;
  const within = lost === undefined ? [] : [{ from: lost.from, to: Math.min(lost.to, sizeBytes) }];
  const unchanged = gapsIn(written, Math.min(baseBytes, sizeBytes));
  return { subject, file, sizeBytes, unchanged, lost: within.filter(({ from, to }) => from < to) };
}

/** The ranges below `end` that none of these covers. */
function gapsIn(ranges: readonly Range[], end: number): readonly Range[] {
  const gaps: Range[] = [];
  let at = 0;
  for (const { from, to } of [...ranges.toSorted((a, b) => a.from - b.from), { from: end, to: end }]) {
    if (Math.min(from, end) > at) gaps.push({ from: at, to: Math.min(from, end) });
    at = Math.max(at, to);
  }
  return gaps;
}

/** What the log says about a rescue file. */
export type RescueReport = Readonly<Record<string, string | boolean>>;

/** Makes the rescue file durable, with a note beside it if it lacks anything. @throws QdfsError LOCAL_FILE, STORAGE_FULL */
export function finishRescue({ subject, file, sizeBytes, unchanged, lost }: Rescue): RescueReport {
  const format = ({ from, to }: Range): string => `${from}-${to - 1}`;
  const missing = [
    ...lost.map((range) => ({ range, why: "were changed, and the changes are lost" })),
    ...unchanged.map((range) => ({ range, why: `were not changed: take them from version ${subject.version}` })),
  ].sort((a, b) => a.range.from - b.range.from);
  const lines = missing.map(({ range, why }) => `bytes ${format(range)} ${why}\n`);
  const note = `These ranges of ${JSON.stringify(subject.path)} are missing from its rescue file:\n${lines.join("")}`;
  try {
    file.resize(sizeBytes);
    if (missing.length === 0) return { kept: file.finish(undefined), complete: true };
    const ranges = missing.slice(0, LOGGED_RANGES_MAX).map(({ range }) => format(range));
    const more = missing.length > LOGGED_RANGES_MAX ? ` and ${missing.length - LOGGED_RANGES_MAX} more` : "";
    const kept = file.finish(note);
    return { kept, missing: `bytes ${ranges.join(", ")}${more}`, note: kept + NOTE_SUFFIX };
  } catch (error) {
    file.remove();
    throw error;
  }
}

/** The suffix that turns the name of a rescue file into the name of its note. */
export const NOTE_SUFFIX = ".missing.txt";

function doubles(...values: readonly number[]): Uint8Array {
  return new Uint8Array(Float64Array.from(values).buffer);
}

/** Reads 64-bit floats from the journal. Returns an empty array if the journal is too short. */
function readDoubles(journal: Readable, offset: number, sizeBytes: number): readonly number[] {
  const bytes = journal.read(offset, sizeBytes);
  return bytes.length < sizeBytes ? [] : [...new Float64Array(Uint8Array.from(bytes).buffer)];
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}
