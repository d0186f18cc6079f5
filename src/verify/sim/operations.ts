/** Performs one planned operation through a client and records it. */

import type { Client } from "../../client/client.ts";
import type { ReadResult } from "../../client/types.ts";
import { type ErrorCode, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { ListEntry } from "../../core/wire/generated/messages.ts";
import { failedChange } from "../check/failure.ts";
import type { Precondition } from "../check/history.ts";
import { contentOf, valueIdOf, writerOf } from "./contents.ts";
import { COPY, type PlannedOperation } from "./plan.ts";
import type { Call, OperationEnding, Recorder } from "./recorder.ts";
import type { Violations } from "./violation.ts";

export const DIRECTORY = "/d";
/** This share of the reads of chunked versions is followed by ranged reads. */
const RANGED_SHARE = 0.5;

/** What an operation needs in addition to its plan. */
export interface OperationContext {
  readonly client: Client;
  readonly recorder: Recorder;
  readonly violations: Violations;
  /** The number of replicas of a file. */
  readonly n: number;
  /** Whether every version stays until a client discards it. */
  readonly versioned?: boolean | undefined;
  /** The newest version of each file that this client knows. */
  readonly known: Map<string, number>;
  /** The value of each version of COPY that a copy made. Undefined if files are erased, because versions begin at 1 again. */
  readonly copied: Map<number, string | null> | undefined;
  /** True if the client has died. Then nothing is recorded any more. */
  readonly over: () => boolean;
}

/** An operation in progress. */
export interface RunningOperation {
  readonly call: Call | undefined;
  readonly ended: Promise<string>;
}

/** Starts the operation. `ended` resolves with a short description of the result and never rejects. */
export function start(operation: PlannedOperation, context: OperationContext): RunningOperation {
  const { kind } = operation;
  if (kind === "ls") return { call: undefined, ended: list(operation, context) };
  const planned = callOf(operation, context);
  const call: Call = { ...planned, callNs: context.recorder.moment() };
  return { call, ended: call.kind === "get" ? read(operation, call, context) : change(operation, call, context) };
}

function callOf({ kind, client, path, index, choice }: PlannedOperation, { known }: OperationContext): Omit<Call, "callNs"> {
  const near = (spread: number): number => Math.max(1, (known.get(path) ?? 0) - Math.floor(choice * spread));
  const expected = (): Precondition => ({ version: choice < 0.8 ? Math.max(1, known.get(path) ?? 1) : near(3) + 1 });
  const put = { client, path, kind: "put", valueId: valueIdOf(index) } as const;
  switch (kind) {
    case "put":
    case "put-early":
      return put;
    case "put-absent":
      return { ...put, precondition: { absent: true } };
    case "put-version":
      return { ...put, precondition: expected() };
    case "copy":
      return { client, path, kind: "put" };
    case "rm":
      return { client, path, kind: "rm" };
    case "rm-version":
      return { client, path, kind: "rm", precondition: expected() };
    case "restore":
      return { client, path, kind: "restore", of: near(4) };
    case "discard":
      return { client, path, kind: "discard", of: near(8) };
    case "get-version":
      return { client, path, kind: "get", of: near(4) };
    case "get-eventual":
      return { client, path, kind: "get", guarantee: "eventual" };
    default:
      return { client, path, kind: "get" };
  }
}

// ------------------------------------------------------------------------------------------------------------ changes

async function change(operation: PlannedOperation, call: Call, context: OperationContext): Promise<string> {
  const { recorder, known } = context;
  let ending: OperationEnding;
  let words: string;
  try {
    const { version, guarantee } = await applyChange(operation, call, context);
    ending = { outcome: "ok", version: call.kind === "discard" ? null : version, guarantee };
    words = `version ${version}${guarantee === "linearizable" ? "" : ` ${guarantee}`}`;
    known.set(call.path, Math.max(version, known.get(call.path) ?? 0));
  } catch (error) {
    const code = operatingCode(error, context);
    if (context.over()) return code;
    ending = failedChange(error);
    if (operation.kind === "copy") ending = { outcome: ending.outcome, version: null }; // a refusal is about the source
    words = formatError(code, error);
    if (code === "CORRUPT" || code === "BAD_REQUEST") bug(error, context);
  }
  if (!context.over()) recorder.operation(call, ending);
  return words;
}

async function applyChange(
  { kind, budgetMs, sizeBytes, isRarelyEdited, index, choice, from }: PlannedOperation,
  { path, precondition, of = 1 }: Call,
  context: OperationContext,
): Promise<{ version: number; guarantee: "linearizable" | "early-ack" | "eventual" }> {
  const { client, n, copied } = context;
  const timeoutMs = budgetMs;
  const guarantee = "linearizable";
  const ifVersion = precondition && "version" in precondition ? { ifVersion: { version: precondition.version } } : {};
  switch (kind) {
    case "rm":
    case "rm-version":
      return { ...(await client.remove(path, { timeoutMs, ...ifVersion })), guarantee };
    case "copy": {
      const { version, bytes } = await client.read(from, { timeoutMs });
      const made = await client.copy(from, path, { timeoutMs, version: version.version });
      copied?.set(made.version, contentRead(from, bytes, context));
      return made;
    }
    case "restore":
      return { ...(await client.restore(path, of, { timeoutMs })), guarantee };
    case "discard": {
      const [kept] = await client.versions(path, { timeoutMs, below: of + 1, limit: 1 });
      if (kept?.version !== of) throw new QdfsError("NOT_FOUND", `version ${of} of ${path} is not kept`);
      return { ...(await client.removeVersion(path, { version: of, random: kept.operation.random }, { timeoutMs })), guarantee };
    }
    default: {
      const ack = kind === "put-early" ? { ack: 1 + Math.floor(choice * n) } : {};
      const ifAbsent = precondition !== undefined && "absent" in precondition;
      // A file keeps the size of its chunks, so its first writer must know of the code.
      if (isRarelyEdited && !client.map.storage) await client.refreshMap();
      return await client.put(path, contentOf(index, sizeBytes), { timeoutMs, ifAbsent, isRarelyEdited, ...ifVersion, ...ack });
    }
  }
}

// -------------------------------------------------------------------------------------------------------------- reads

export async function read(operation: PlannedOperation, call: Call, context: OperationContext): Promise<string> {
  const { recorder, known } = context;
  try {
    const { whole, gaps = [], ...found } = await readFile(operation, call, context);
    if (context.over()) return "";
    recorder.operation(call, { outcome: "ok", ...found });
    for (const of of gaps) recorder.operation({ ...call, of }, { outcome: "ok", ...NOTHING });
    if (found.version !== null && call.of === undefined) known.set(call.path, Math.max(found.version, known.get(call.path) ?? 0));
    if (whole !== undefined && operation.choice < RANGED_SHARE) await readRanges(operation, whole, context);
    return found.version === null ? "nothing" : `version ${found.version}${found.valueId ? ` ${found.valueId}` : ""}`;
  } catch (error) {
    const code = operatingCode(error, context);
    if (context.over()) return code;
    if (code === "NOT_FOUND") recorder.operation(call, { outcome: "ok", version: null, valueId: null });
    else recorder.operation(call, { outcome: "fail", version: null });
    if (code === "CORRUPT") bug(error, context);
    return formatError(code, error);
  }
}

interface Found {
  readonly version: number | null;
  readonly valueId: string | null;
  readonly whole?: ReadResult;
  /** Numbers that a listing of versions has skipped. Each counts as a read that has not found that version. */
  readonly gaps?: readonly number[];
}
const NOTHING: Found = { version: null, valueId: null };

async function readFile({ kind, budgetMs }: PlannedOperation, { path, of = 0 }: Call, context: OperationContext): Promise<Found> {
  const { client } = context;
  const timeoutMs = budgetMs;
  switch (kind) {
    case "stat": {
      const { version } = await client.stat(path, { timeoutMs });
      return { version: version.version, valueId: null };
    }
    case "versions": {
      const kept = await client.versions(path, { timeoutMs });
      const [current] = kept;
      const numbers = Array.from({ length: context.versioned ? (current?.version ?? 0) : 0 }, (_, at) => at + 1);
      const gaps = numbers.filter((number) => !kept.some(({ version }) => version === number));
      return { version: current === undefined || current.tombstone ? null : current.version, valueId: null, gaps };
    }
    default: {
      const consistency = kind === "get-eventual" ? "eventual" : "strong";
      const whole = await client.read(path, { timeoutMs, version: of, consistency });
      const { version, bytes } = whole;
      const valueId = contentRead(path, bytes, context);
      if (path !== COPY) return { version: version.version, valueId, whole };
      // An eventual read may return a version that was never chosen. Another copy then has its number.
      if (consistency === "strong") checkCopy(version.version, valueId, context);
      return { version: version.version, valueId: null, whole }; // the checker assumes that no two puts write the same value
    }
  }
}

/** I10: reads a range of each chunk of a version that was just read whole, and compares the bytes. Never rejects. */
async function readRanges({ choice, budgetMs }: PlannedOperation, whole: ReadResult, context: OperationContext): Promise<void> {
  const { client, violations } = context;
  const { path, version, bytes } = whole;
  const { chunkSizeBytes, inlineLimitBytes } = client.map.policy;
  if (bytes.length <= inlineLimitBytes) return;
  // Ranges begin in the first quarter of a chunk, where bits are flipped, or shortly before the chunk.
  const shift = Math.floor((choice / RANGED_SHARE - 0.25) * (chunkSizeBytes / 4));
  const sizeBytes = 1 + (Math.floor(choice * 1e6) % (chunkSizeBytes / 2));
  try {
    for (let at = shift; at < bytes.length && !context.over(); at += chunkSizeBytes) {
      const range = { start: Math.max(0, at), end: Math.max(0, at) + sizeBytes - 1 };
      const found = await client.get(path, { timeoutMs: budgetMs, version: version.version, range });
      if (found.version.operation.random !== version.operation.random) return; // the number belongs to another version now
      const pieces: Uint8Array[] = [];
      for await (const piece of found.body) pieces.push(piece);
      if (!Buffer.concat(pieces).equals(bytes.subarray(range.start, range.end + 1)))
        violations.found("I10", `bytes ${range.start}-${range.end} of ${path}@${version.version} differ from the whole version`);
    }
  } catch (error) {
    if (operatingCode(error, context) === "CORRUPT" && !context.over()) bug(error, context);
  }
}

/** I10: damaged bytes never reach a user. */
function contentRead(path: string, bytes: Uint8Array, { violations }: OperationContext): string | null {
  const writer = writerOf(bytes);
  if (writer !== undefined) return valueIdOf(writer);
  violations.found("I10", `a read of ${path} returned ${bytes.length} bytes that no put wrote`);
  return null;
}

/** A copy has the content of the version that it was made from. */
function checkCopy(version: number, valueId: string | null, { copied, violations }: OperationContext): void {
  const expected = copied?.get(version) ?? valueId;
  if (valueId !== expected) violations.found("I10", `${COPY}@${version} was copied from ${expected}, but reads as ${valueId}`);
}

async function list({ client: number }: PlannedOperation, context: OperationContext): Promise<string> {
  const { client, recorder } = context;
  const callNs = recorder.moment();
  try {
    const { entries, incomplete } = await listAll(client);
    if (!context.over()) recorder.listing({ client: number, path: DIRECTORY, callNs, entries, complete: incomplete === "" });
    return `${entries.length} files${incomplete === "" ? "" : ", perhaps not all"}`;
  } catch (error) {
    return formatError(operatingCode(error, context), error);
  }
}

export async function listAll(client: Client): Promise<{ readonly entries: readonly ListEntry[]; readonly incomplete: string }> {
  const listing = client.list(DIRECTORY, { recursive: true, allowIncomplete: true });
  const entries: ListEntry[] = [];
  for await (const entry of listing) if (!entry.directory) entries.push(entry);
  return { entries, incomplete: listing.incomplete };
}

// ----------------------------------------------------------------------------------------------------------- failures

function formatError(code: ErrorCode, error: unknown): string {
  return `${code}: ${messageOf(error)}`;
}

function operatingCode(error: unknown, context: OperationContext): ErrorCode {
  if (error instanceof QdfsError && error.code !== "BUG") return error.code;
  bug(error, context);
  return "BUG";
}

function bug(error: unknown, { violations }: OperationContext): void {
  const words = error instanceof Error ? `${error.message}` : String(error);
  violations.found("bug", `an operation ended with ${words}`);
}
