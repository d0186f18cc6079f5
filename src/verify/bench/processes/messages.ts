/**
 * The messages between the processes of a bench: one JSON object per line, over the child's standard streams. Both ends are the
 * same executable, so the shapes are not checked.
 */
import { AssertionFailed } from "../../../core/base/errors.ts";
import type { FleetJob } from "../fleet.ts";
import type { LoadCountsWire } from "../load-counts.ts";
import type { Share } from "../share.ts";

/** Set for the children. Their standard input is a pipe from the parent. It closes when the parent ends. */
export const BENCH_CHILD_ENV = "QDFS_CHILD_OF_BENCH";

/** The descriptor of the file to which a child writes its operations. */
export const RECORD_DESCRIPTOR = 3;

export type ParentMessage =
  | { readonly word: "job"; readonly job: FleetJob; readonly share: Share }
  | { readonly word: "clock" }
  /** `atMs` is a time on the child's clock. */
  | { readonly word: "start"; readonly atMs: number }
  | { readonly word: "stop" };

export type ChildMessage =
  | { readonly word: "ready" }
  | { readonly word: "clock"; readonly nowMs: number }
  | { readonly word: "interval"; readonly index: number; readonly counts: LoadCountsWire; readonly whole: boolean }
  | { readonly word: "done"; readonly endMs: number; readonly found: readonly (readonly [node: string, files: number])[] };

/** @throws AssertionFailed: the parent is another program */
export function parseParentMessage(line: string): ParentMessage {
  const word: ParentMessage = parsed(line);
  return word;
}

/** @throws AssertionFailed: the child is another program */
export function parseChildMessage(line: string): ChildMessage {
  const word: ChildMessage = parsed(line);
  return word;
}

function parsed(line: string) {
  try {
    return JSON.parse(line);
  } catch {
    throw new AssertionFailed(`the processes of a bench exchange JSON, not ${JSON.stringify(line.slice(0, 100))}`);
  }
}
