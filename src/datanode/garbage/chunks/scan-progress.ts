/**
 * The stored progress of a long scan of the chunk index, so that a restart does not repeat it. It is a hint: a wrong one only
 * leaves some garbage to the next day's scan.
 */
export const SCAN_HINT = "chunk-scan";

export interface ScanProgress {
  /** The number of the last daily maintenance when the scan began. */
  readonly day: number;
  readonly unfinished: { chunks: number; sizeBytes: number };
  /** The time that the scan's work takes at its rate limit. */
  costMs: number;
  /** The wall time at which the scan ended, or 0. */
  endedAtMs: number;
  /** The rows up to this name have been examined. */
  after: string;
}

export function encodeProgress({ day, unfinished, costMs, endedAtMs, after }: ScanProgress): string {
  return [...[day, unfinished.chunks, unfinished.sizeBytes, costMs, endedAtMs].map(Math.ceil), after].join(" ");
}

/** Undefined if the hint is missing or malformed. */
export function decodeProgress(hint: string | undefined): ScanProgress | undefined {
  const [, numbers, after = ""] = /^((?:\d{1,16} ){5})(.*)$/s.exec(hint ?? "") ?? [];
  if (numbers === undefined) return undefined;
  const [day = 0, chunks = 0, sizeBytes = 0, costMs = 0, endedAtMs = 0] = numbers.split(" ").map(Number);
  return { day, unfinished: { chunks, sizeBytes }, costMs, endedAtMs, after };
}
