/** The position of a DataNode's scrub. It is stored in the database as JSON, so that a restart continues there. */

import * as v from "valibot";
import type { ChunkId } from "../../core/base/ids.ts";
import { parseJson } from "../../core/base/json.ts";
import { BEFORE_ALL_ROWS } from "../../core/datanode-ports.ts";

export interface ScrubState {
  /** Counts the passes of this disk, from 1. */
  readonly pass: number;
  /** Started by an operator. */
  readonly forced: boolean;
  /** By the wall clock. A wrong clock only makes a pass come early or late. */
  readonly startedAtMs: number;
  /** 0 until the pass has ended. */
  readonly finishedAtMs: number;
  /** Whether the database has checked itself, which it does before the phases. */
  isChecked?: boolean;
  /** Why this pass had to leave something out. */
  skipped?: string | undefined;
  /** Rows of the database come first, then chunk files, then shards. */
  phase: "rows" | "chunks" | "shards";
  /** The last row that was read, and the last one that belongs to this pass. Later rows belong to the next pass. */
  afterRow: number;
  readonly throughRow: number;
  /** The last chunk or shard that was read. */
  afterChunk: ChunkId;
  /** The most that the node has stored during this pass, without its shards and in them. */
  peakBytes?: number;
  peakShardBytes?: number;
  /** Counts what was read so far. */
  bytes: number;
  files: number;
  contents: number;
  chunks: number;
  /** Copies found bad or missing, and those repaired, up to the last restart. */
  found: number;
  repaired: number;
}

export function newPass(pass: number, forced: boolean, startedAtMs: number, throughRow: number): ScrubState {
  const counts = { bytes: 0, files: 0, contents: 0, chunks: 0, found: 0, repaired: 0 };
  const position = { phase: "rows", afterRow: BEFORE_ALL_ROWS, throughRow, afterChunk: "" } as const;
  return { pass, forced, startedAtMs, finishedAtMs: 0, ...position, ...counts };
}

export function formatScrubState(state: ScrubState): string {
  return JSON.stringify(state);
}

const Integer = v.pipe(v.number(), v.safeInteger());
const StoredState = v.object({
  ...v.entriesFromList(["pass", "startedAtMs", "finishedAtMs", "afterRow", "throughRow"], Integer),
  ...v.entriesFromList(["bytes", "files", "contents", "chunks", "found", "repaired"], Integer),
  ...v.entriesFromList(["peakBytes", "peakShardBytes"], v.exactOptional(Integer)),
  forced: v.boolean(),
  isChecked: v.exactOptional(v.boolean()),
  skipped: v.exactOptional(v.string()),
  phase: v.picklist(["rows", "chunks", "shards"]),
  afterChunk: v.string(),
});

/** Undefined if there is no state or it is damaged. The scrub then begins again. */
export function parseScrubState(text: string | undefined): ScrubState | undefined {
  if (text === undefined) return undefined;
  const value = parseJson(text);
  return v.is(StoredState, value) ? value : undefined;
}
