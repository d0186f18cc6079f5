/**
 * The audit log of a server in a secure cluster: who did what, from where, with which outcome. Each change has its own line. It
 * is written in the same turn of the event loop as the answer, so a crash of the process does not lose it. Once a second, a seal
 * ends the batch (audit-chain.ts), and the file is flushed. A power loss may discard what was written since then.
 *
 * Requests that were refused or failed are gathered until the seal. Identical requests share a line that counts them, and a batch
 * has a limited number of such lines. Otherwise, somebody without any rights could fill the disk. audit-reads.ts gathers the
 * reads, and stranger-budget.ts limits the lines that unauthenticated callers cause.
 *
 * If the log cannot be written, the server goes on and raises an alarm. A later line says how many are missing.
 */

import { messageOf, QdfsError } from "../base/errors.ts";
import { isoTime } from "../base/units.ts";
import { authorFor } from "../cluster/user-authors.ts";
import { PATH_BYTES_MAX } from "../limits.ts";
import type { AuditEvent, AuditFiles, Caller, Cancel, Runtime } from "../ports.ts";
import type { AuditedRequests, AuditPage, AuditRequest, Seal } from "../wire/generated/messages.ts";
import { anchorLine, Batch, BEGINNING, lastSealIn, removedLine } from "./audit-chain.ts";
import { type AuditEntry, lineOf } from "./audit-entry.ts";
import { GatheredReads } from "./audit-reads.ts";
import { StrangerBudget } from "./stranger-budget.ts";

/** A batch is sealed this long after its first line. */
const BATCH_MS = 1_000;
/** Maximum number of lines per batch for requests that were refused or failed. */
const FAILURES_MAX = 20;
/** The same for the authenticated requests that gateways report. One server may get those of the whole cluster. */
const REPORTED_FAILURES_MAX = 200;
/** Minimum interval between two recorded seals of another server. */
const ANCHOR_MS = 10_000;
const HASH = /^[0-9a-f]{64}$/;

export interface AuditOptions {
  readonly noted: "all" | "writes" | "off";
  /** The oldest part beyond this size is removed. */
  readonly sizeBytesMax: number;
}

export interface AuditLogParts {
  readonly runtime: Runtime;
  readonly files: AuditFiles;
  /** The name of this server, as in "dn-3". */
  readonly server: string;
  /** Whether reads are logged too. */
  readonly reads: boolean;
}

export class AuditLog {
  readonly #parts: AuditLogParts;
  /** Lines to write at the end of the current event loop iteration. */
  #text = "";
  #batch = new Batch();
  /** The last batch that was written, and the last one that is durable. */
  #written: Seal;
  #flushed: Seal;
  #flushing: Promise<void> = Promise.resolve();
  readonly #failures = new Failures(FAILURES_MAX);
  readonly #reportedFailures = new Failures(REPORTED_FAILURES_MAX);
  readonly #ofStrangers = new Failures(FAILURES_MAX);
  readonly #budget: StrangerBudget;
  /** Requests that have no line. Their number is written with the next batch, and does not cause one. */
  #dropped = 0;
  readonly #reads: GatheredReads;
  readonly #anchored = new Map<string, { readonly batch: number; readonly atMs: number }>();
  #cancelSeal: Cancel | undefined;
  #lostLines = 0;
  #trouble = "";

  /** Continues where the last run ended. */
  constructor(parts: AuditLogParts) {
    this.#parts = parts;
    this.#reads = new GatheredReads(parts.runtime.clock);
    this.#budget = new StrangerBudget(parts.files);
    const { end } = parts.files;
    const { seal = BEGINNING, rest = end } = lastSealIn(end) ?? {};
    this.#written = seal;
    this.#flushed = seal;
    if (rest !== "") this.#batch.add(rest);
    if (rest !== "" && !rest.endsWith("\n")) this.#write("\n"); // a power loss has torn the last line
    this.#write(this.#ownLine({ what: "start", outcome: "done" }));
  }

  /** The last batch that is durable. */
  get sealed(): Seal {
    return this.#flushed;
  }

  /** Why lines are being lost. Empty if none are. */
  get trouble(): string {
    return this.#trouble;
  }

  /** Records an event. Never throws, and never waits. */
  note(caller: Caller, event: AuditEvent): void {
    const { what, version, value, outcome, isRead } = event;
    // DataNodes read all the time, to repair copies.
    if (isRead && outcome !== "ACCESS_DENIED" && (!this.#parts.reads || caller.node !== 0)) return;
    // A gateway uses its own account for requests that nobody has signed.
    const isGateway = caller.grant?.role === "gateway";
    const path = event.path?.slice(0, PATH_BYTES_MAX); // it may be whatever a client has sent
    if (isRead && outcome === "done") {
      if (isGateway && !this.#admits({ path })) return;
      this.#sealLater();
      this.#reads.add(caller, what, path);
      return;
    }
    const { address: from, grant } = caller;
    const who = grant === undefined ? "" : authorFor(grant, event.by);
    const fields = { who, from, what, path, source: event.source?.slice(0, PATH_BYTES_MAX), version, value, outcome };
    if (!isRead && (outcome === "done" || outcome === "OUTCOME_UNKNOWN")) this.#writeChange(this.#now(), fields);
    else this.#gather(who === "" || isGateway ? this.#ofStrangers : this.#failures, fields, () => this.#now());
  }

  /** Records requests that a gateway has answered. @throws QdfsError ACCESS_DENIED: the caller has not authenticated */
  noteRequests({ grant }: Caller, { requests, dropped }: AuditedRequests): void {
    if (grant === undefined) throw new QdfsError("ACCESS_DENIED", "only a gateway with a token may add to the audit log");
    this.#dropped += dropped;
    for (const { timeMs, who, from, what, outcome, ...optional } of requests) {
      const known = Object.fromEntries(Object.entries(optional).filter(([, text]) => text !== ""));
      const fields = { who, from, what, outcome, ...known, via: grant.name };
      const time = isoTime(Math.min(timeMs, this.#parts.runtime.clock.wallMs())) ?? this.#now();
      if (who !== "" && outcome === "done") this.#writeChange(time, fields);
      else this.#gather(who === "" ? this.#ofStrangers : this.#reportedFailures, fields, () => time);
    }
  }

  #writeChange(time: string, fields: object): void {
    const line = lineOf(time, fields);
    this.#budget.earn(line);
    this.#write(line);
  }

  #gather(failures: Failures, fields: FailureFields, time: () => string): void {
    if (failures === this.#ofStrangers && !this.#admits(fields)) return;
    this.#sealLater();
    failures.add(fields, time);
  }

  #admits(fields: object): boolean {
    const isAdmitted = this.#budget.spend(fields);
    if (!isAdmitted) this.#dropped += 1;
    return isAdmitted;
  }

  /** Records the latest seal of another server's log, after which nobody can rewrite that log undetected. */
  anchor(server: string, seal: Seal): void {
    if (!HASH.test(seal.hash)) return; // with a long hash, a compromised DataNode could push out older lines
    const nowMs = this.#parts.runtime.clock.monotonicMs();
    const last = this.#anchored.get(server);
    if (seal.batch === (last?.batch ?? 0) || nowMs - (last?.atMs ?? Number.NEGATIVE_INFINITY) < ANCHOR_MS) return;
    this.#anchored.set(server, { batch: seal.batch, atMs: nowMs });
    this.#write(anchorLine(this.#now(), server, seal));
  }

  /** Reads a part of the log. Before the first part is read, everything that was noted so far is written. */
  async page({ from, sinceMs }: AuditRequest, caller: Caller): Promise<AuditPage> {
    if (from === "") {
      this.note(caller, { what: "audit", outcome: "done", isRead: true });
      this.#seal();
    }
    const written = this.#written;
    return { ...(await this.#parts.files.read(from, sinceMs)), written };
  }

  /** Writes everything that was noted, and closes the files. */
  async close(): Promise<void> {
    this.#seal();
    this.#cancelSeal?.();
    await this.#flushing;
    this.#parts.files.close();
  }

  #now(): string {
    return isoTime(this.#parts.runtime.clock.wallMs()) ?? "";
  }

  #ownLine(fields: object): string {
    return lineOf(this.#now(), { who: this.#parts.server, from: "", ...fields });
  }

  #write(lines: string): void {
    if (this.#text === "") this.#parts.runtime.timers.soon(() => this.#append());
    this.#text += lines;
    this.#sealLater();
  }

  #append(): void {
    if (this.#text === "" && this.#lostLines === 0) return;
    const lost = this.#lostLines === 0 ? "" : this.#ownLine({ what: "lose lines", times: this.#lostLines, outcome: "done" });
    const bytes = Buffer.from(lost + this.#text);
    try {
      this.#parts.files.append(bytes);
      this.#batch.add(bytes);
      this.#lostLines = 0;
    } catch (error) {
      this.#lostLines += this.#text.split("\n").length - 1;
      this.#failed(error);
    }
    this.#text = "";
  }

  #sealLater(): void {
    this.#cancelSeal ??= this.#parts.runtime.timers.after(BATCH_MS, () => this.#seal());
  }

  #seal(): void {
    this.#cancelSeal?.();
    this.#cancelSeal = undefined;
    const { files } = this.#parts;
    const { surplus } = files;
    const now = this.#now();
    for (const failures of [this.#failures, this.#reportedFailures, this.#ofStrangers]) this.#text += failures.take(now);
    if (this.#dropped > 0)
      this.#text += lineOf(now, { who: "", from: "", what: "other requests", outcome: "not recorded" }, this.#dropped);
    this.#dropped = 0;
    this.#text += this.#reads.take(now) + (surplus === 0 ? "" : removedLine(now, surplus));
    this.#append();
    if (this.#batch.isEmpty) return;
    const { seal, line } = this.#batch.sealAfter(this.#written);
    try {
      files.append(Buffer.from(line));
    } catch (error) {
      this.#failed(error);
      return;
    }
    this.#written = seal;
    this.#batch = new Batch();
    this.#flushing = this.#flush(seal, surplus);
    files.beginBatch(seal.batch + 1);
  }

  /** Files may only be removed once the log durably records their removal. */
  async #flush(seal: Seal, surplus: number): Promise<void> {
    try {
      await this.#parts.files.flush();
      this.#flushed = seal;
      if (surplus > 0) this.#parts.files.remove(surplus);
      if (this.#lostLines === 0) this.#trouble = "";
    } catch (error) {
      this.#failed(error);
    }
  }

  /** Records a write error and schedules a retry. */
  #failed(error: unknown): void {
    if (!(error instanceof QdfsError)) throw error;
    this.#sealLater();
    if (this.#trouble === "") this.#parts.runtime.log.warn("the audit log cannot be written", { why: error.message });
    this.#trouble = `the audit log cannot be written, so lines are missing: ${messageOf(error)}`;
  }
}

/** @throws QdfsError NOT_ALLOWED: this server keeps no log */
export async function pageOf(log: AuditLog | undefined, request: AuditRequest, caller: Caller): Promise<AuditPage> {
  if (log === undefined) throw new QdfsError("NOT_ALLOWED", "this server keeps no audit log (--audit)");
  return await log.page(request, caller);
}

type FailureFields = Pick<AuditEntry, "who" | "from" | "what" | "outcome" | "path" | "accessKey">;

/** Counts identical lines. */
class Failures {
  readonly #lines = new Map<string, { readonly time: string; readonly fields: object; times: number }>();
  #otherTimes = 0;
  readonly #linesMax: number;

  constructor(linesMax: number) {
    this.#linesMax = linesMax;
  }

  add(fields: FailureFields, now: () => string): void {
    const { who, accessKey, from, what, outcome, path } = fields;
    const key = `${who} ${accessKey} ${from} ${what} ${outcome} ${path}`;
    const known = this.#lines.get(key);
    if (known !== undefined) known.times += 1;
    else if (this.#lines.size < this.#linesMax) this.#lines.set(key, { time: now(), fields, times: 1 });
    else this.#otherTimes += 1;
  }

  /** Returns the lines so far, and starts over. */
  take(now: string): string {
    if (this.#lines.size === 0) return "";
    let text = "";
    for (const { time, fields, times } of this.#lines.values()) text += lineOf(time, fields, times);
    if (this.#otherTimes > 0)
      text += lineOf(now, { who: "", from: "", what: "other requests", outcome: "not done" }, this.#otherTimes);
    this.#lines.clear();
    this.#otherTimes = 0;
    return text;
  }
}
