/** Counts how much of a command's work is done, for the progress line (stderr.ts). */

import type { Content } from "../../client/types.ts";
import { oneLine } from "../../core/base/text.ts";
import { formatCount, formatDuration, formatSize } from "../../core/base/units.ts";
import type { Progress } from "../../host/sync/progress.ts";
import type { Output } from "./output.ts";
import { showProgress, stopProgress } from "./stderr.ts";

const BAR_WIDTH = 20;
/** Until this much time has passed, the speed would only be a guess. */
const SPEED_MS_MIN = 1_000;
/** Items that are read ahead of the work. They take about 20 MB. */
const AHEAD_MAX = 50_000;

type Unit = "bytes" | "files";

const NONE: Progress = {
  ahead: (items) => items,
  through: <Passed>(content: Passed) => content,
  advance: () => {},
  expect: () => {},
  spare: () => {},
  stop: () => {},
};

export interface ProgressPoint {
  readonly done: number;
  /** The total amount of work, or undefined if it is unknown. */
  readonly total: number | undefined;
  /** The time since the first byte or file. */
  readonly elapsedMs: number;
}

/** `[=====     ] 50%  1.0 GiB of 2.0 GiB  100 MiB/s  10 s left` */
export function formatProgress(unit: Unit, { done, total, elapsedMs }: ProgressPoint): string {
  const show = (amount: number) => (unit === "bytes" ? formatSize(Math.round(amount)) : formatCount(Math.round(amount)));
  const words: string[] = [];
  if (total === undefined || total <= 0) words.push(unit === "bytes" ? show(done) : `${show(done)} files`);
  else {
    const part = Math.min(1, done / total);
    const bar = "=".repeat(Math.round(BAR_WIDTH * part)).padEnd(BAR_WIDTH);
    words.push(`[${bar}] ${Math.floor(100 * part)}%`, `${show(done)} of ${show(total)}${unit === "files" ? " files" : ""}`);
  }
  if (elapsedMs >= SPEED_MS_MIN && done > 0) {
    words.push(`${show((1_000 * done) / elapsedMs)}/s`);
    if (total !== undefined && total > done) words.push(`${formatTimeLeft((elapsedMs * (total - done)) / done)} left`);
  }
  return words.join("  ");
}

function formatTimeLeft(ms: number): string {
  return ms < 59_000 ? `${Math.ceil(ms / 1_000)} s` : formatDuration(ms);
}

/**
 * Shows how much is done, how fast, and how long the rest takes. Shows nothing if stderr is not a terminal, or with -q or --json.
 * @param total undefined if it is unknown, or if `ahead` finds it out
 */
export function startProgress(output: Output, label: string, unit: Unit, total?: number): Progress {
  const { json, quiet } = output.options;
  if (json || quiet || process.stderr.isTTY !== true || process.env.TERM === "dumb") return NONE;
  let done = 0;
  let found = total ?? 0;
  let isAllFound = total !== undefined;
  let beganMs = Number.POSITIVE_INFINITY;
  const advance = (amount: number): void => {
    beganMs = Math.min(beganMs, performance.now());
    done += amount;
  };
  function through(content: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>;
  function through(content: Content): Content;
  function through(content: Content): Content {
    if (!(content instanceof Uint8Array)) return counted(content, advance);
    advance(content.length);
    return content;
  }
  showProgress(() => {
    const elapsedMs = Math.max(0, performance.now() - beganMs);
    const words = formatProgress(unit, { done, total: isAllFound ? found : undefined, elapsedMs });
    return `${words}  ${oneLine(label)}`;
  });
  return {
    ahead: (items, amountOf) =>
      readAhead(items, (item) => {
        if (item === undefined) isAllFound = true;
        else found += amountOf(item);
      }),
    through,
    advance,
    expect: (amount) => {
      found += amount;
    },
    spare: (amount) => {
      found -= amount;
    },
    stop: stopProgress,
  };
}

async function* counted(content: AsyncIterable<Uint8Array>, advance: (bytes: number) => void): AsyncIterable<Uint8Array> {
  for await (const piece of content) {
    yield piece;
    advance(piece.length);
  }
}

/** `read` gets each item as soon as it is read, and undefined at the end. */
function readAhead<Item>(items: AsyncIterable<Item>, read: (item: Item | undefined) => void): AsyncIterable<Item> {
  const iterator = items[Symbol.asyncIterator]();
  return new ReadableStream<Item>(
    {
      pull: async (controller) => {
        const next = await iterator.next();
        read(next.done ? undefined : next.value);
        if (next.done) controller.close();
        else controller.enqueue(next.value);
      },
      cancel: async () => void (await iterator.return?.()),
    },
    { highWaterMark: AHEAD_MAX },
  );
}
