/**
 * The lines of an audit log, and the chain that shows whether any of them was changed. Lines are NDJSON. After some of them, a
 * seal ends the batch. Its hash covers the lines of the batch and the previous hash. So whoever changes a line must also change
 * all later seals, and some of these are known elsewhere: the SuperNode writes the seals of all DataNodes into its own log, as
 * anchors.
 *
 *   {"time":"2026-10-01T12:00:00.000Z","who":"anna","from":"10.0.0.5","what":"put","path":"/a","version":3,"outcome":"done"}
 *   {"batch":17,"after":"<hash of batch 16>","hash":"<SHA-256 of this batch, including this line up to here>"}
 *   {"time":"…","anchor":"dn-3","batch":17,"hash":"…"}      what another server said about its own log
 *   {"time":"…","removed":16}                               the files with batches up to 16 were removed to save space
 */
import { createHash } from "node:crypto";
import type { Seal } from "../wire/generated/messages.ts";

const SEAL = /^{"batch":(\d+),"after":"([0-9a-f]{64}|)","hash":"([0-9a-f]{64})"}$/;
const ANCHOR = /^{"time":"([^"]+)","anchor":"([^"]+)","batch":(\d+),"hash":"([0-9a-f]{64})"}$/;
const REMOVED = /^{"time":"([^"]+)","removed":(\d+)}$/;
const TIME = /^{"time":"([^"]+)"/;
/** Only a seal begins like this, and no other line contains it: in JSON texts, quotes are escaped. */
const SEAL_START = '{"batch":';

export function isSeal(line: string): boolean {
  return line.startsWith(SEAL_START);
}

/** The seal that precedes the first batch. */
export const BEGINNING: Seal = { batch: 0, hash: "" };

/** The lines since the last seal. */
export class Batch {
  readonly #hash = createHash("sha256");
  #isEmpty = true;

  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  /** `text`: whole lines. */
  add(text: string | Uint8Array): void {
    this.#hash.update(text);
    this.#isEmpty = false;
  }

  /** The seal after the lines so far, and its line. */
  sealAfter({ batch, hash: after }: Seal): { readonly seal: Seal; readonly line: string } {
    const start = `${SEAL_START}${batch + 1},"after":"${after}"`;
    const hash = this.#hash.copy().update(start).digest("hex");
    return { seal: { batch: batch + 1, hash }, line: `${start},"hash":"${hash}"}\n` };
  }
}

/** The last whole seal in a text, and what follows it. Undefined: there is none. */
export function lastSealIn(text: string): { readonly seal: Seal; readonly start: number; readonly rest: string } | undefined {
  for (
    let start = text.lastIndexOf(SEAL_START);
    start !== -1;
    start = start === 0 ? -1 : text.lastIndexOf(SEAL_START, start - 1)
  ) {
    const end = text.indexOf("\n", start);
    const [, batch, , hash = ""] = SEAL.exec(text.slice(start, end)) ?? [];
    if (end !== -1 && batch !== undefined) return { seal: { batch: Number(batch), hash }, start, rest: text.slice(end + 1) };
  }
  return undefined;
}

export function anchorLine(time: string, server: string, { batch, hash }: Seal): string {
  return `${JSON.stringify({ time, anchor: server, batch, hash })}\n`;
}

export function removedLine(time: string, removed: number): string {
  return `${JSON.stringify({ time, removed })}\n`;
}

/** The seals of each server's log that were recorded elsewhere, against which the log is verified. */
export class Anchors {
  readonly #hashes = new Map<string, Map<number, string>>();

  /** Lines other than anchors are ignored. Returns whether this is one. */
  take(line: string): boolean {
    const [, , server, batch, hash] = ANCHOR.exec(line.replace(/\s/g, "")) ?? [];
    if (server === undefined || hash === undefined) return false;
    this.add(server, { batch: Number(batch), hash });
    return true;
  }

  /** Keeps only the first hash for each batch, because a rewritten log has new seals with the old batch numbers. */
  add(server: string, { batch, hash }: Seal): void {
    const known = this.#knownOf(server);
    if (!known.has(batch)) known.set(batch, hash);
  }

  /** The hashes of a server's log, by batch, including those that are added later. */
  of(server: string): ReadonlyMap<number, string> {
    return this.#knownOf(server);
  }

  #knownOf(server: string): Map<number, string> {
    const known = this.#hashes.get(server) ?? new Map<number, string>();
    this.#hashes.set(server, known);
    return known;
  }
}

/** What was found in a log. */
export interface ChainReport {
  /** Lines that are covered by seals. */
  readonly lines: number;
  /** The time of the first line; "": there is none. */
  readonly since: string;
  /** When the server last removed older lines, because the log was too large; "": never. */
  readonly removedAt: string;
  /** Human-readable descriptions of what is wrong. */
  readonly flaws: readonly string[];
}

/** Reads a log from its beginning, and finds each batch in which a line was changed, added, removed or moved. */
export class ChainCheck {
  readonly #anchors: ReadonlyMap<number, string>;
  readonly #problems: string[] = [];
  /** What is missing at the beginning. The server may have removed it. */
  #missing: { readonly upTo: number; readonly problem: string } | undefined;
  #batch = new Batch();
  #last = BEGINNING;
  #lines = 0;
  #sealedLines = 0;
  /** The last batch that the server has removed. */
  #removed = 0;
  #removedAt = "";
  #since = "";
  /** The time of the last line. */
  #time = "";
  #isForged = false;

  /** `anchors`: the known hashes, by batch. */
  constructor(anchors: ReadonlyMap<number, string>) {
    this.#anchors = anchors;
  }

  /** `line`: without its line break. */
  take(line: string): void {
    const [, batch, after = "", hash = ""] = SEAL.exec(line) ?? [];
    if (batch !== undefined) {
      this.#seal(Number(batch), after, hash);
      return;
    }
    this.#batch.add(`${line}\n`);
    this.#lines += 1;
    this.#time = TIME.exec(line)?.[1] ?? this.#time;
    this.#since ||= this.#time;
    const [, removedAt, removed] = REMOVED.exec(line) ?? [];
    if (removedAt === undefined) return;
    this.#removedAt = removedAt;
    this.#removed = Math.max(this.#removed, Number(removed));
  }

  #seal(batch: number, after: string, hash: string): void {
    const before = { batch: batch - 1, hash: after };
    const last = this.#last;
    const at = `${this.#time} (batch ${batch})`;
    if (this.#batch.sealAfter(before).seal.hash !== hash)
      this.#problems.push(`lines were changed, added, removed or moved: ${at}`);
    if (before.batch > last.batch) {
      const problem = `${before.batch - last.batch} batches are missing before ${at}`;
      // Servers only remove the beginning. If one does so during this check, the next check is sound again.
      if (last.batch === 0) this.#missing = { upTo: before.batch, problem };
      else this.#problems.push(problem);
    } else if (before.batch < last.batch || after !== last.hash)
      this.#problems.push(`these lines do not follow those before them: ${at}`);
    const anchor = this.#anchors.get(batch);
    if (anchor !== undefined && anchor !== hash && !this.#isForged) {
      this.#isForged = true; // so all later batches have other hashes, too
      this.#problems.push(`the log was rewritten, at least in part, up to ${at}`);
    }
    this.#last = { batch, hash };
    this.#batch = new Batch();
    this.#sealedLines = this.#lines;
  }

  /** Lines after the last seal are not checked: their server is still writing the batch. */
  report(): ChainReport {
    const end = this.#last.batch;
    let known = 0;
    for (const batch of this.#anchors.keys()) known = Math.max(known, batch);
    const problems = [...this.#problems];
    if (this.#missing && this.#missing.upTo > this.#removed) problems.push(this.#missing.problem);
    if (known > end) problems.push(`the end is missing: batch ${known} was written, but the last one here is ${end}`);
    return { lines: this.#sealedLines, since: this.#since, removedAt: this.#removedAt, flaws: problems };
  }
}
