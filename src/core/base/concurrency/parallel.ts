/** Runs tasks concurrently. Their number and total weight are limited, so memory is bounded for any number of items. */

export interface Bounds {
  /** Number of items at a time. */
  readonly count: number;
  /** Total weight at a time. An item that is heavier than this runs alone. */
  readonly weight: number;
}

/**
 * Runs `work` on every item. After the first rejection no new items are started; it is thrown when the running ones have ended.
 * `work` must handle failures itself if they are not to stop the rest. A failure of `items` also waits for the running ones.
 */
export async function inParallel<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  bounds: Bounds,
  weigh: (item: Item) => number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const running = new Set<Promise<void>>();
  let weight = 0;
  let failed = false;
  let failure: unknown;
  let oneEnded = (): void => {};
  try {
    for await (const item of items) {
      const own = Math.min(Math.max(weigh(item), 0), bounds.weight);
      while (!failed && (running.size >= bounds.count || (running.size > 0 && weight + own > bounds.weight)))
        await new Promise<void>((resolve) => {
          oneEnded = resolve;
        });
      if (failed) break;
      weight += own;
      const run: Promise<void> = work(item)
        .catch((error: unknown) => {
          if (!failed) failure = error;
          failed = true;
        })
        .finally(() => {
          weight -= own;
          running.delete(run);
          oneEnded();
        });
      running.add(run);
    }
  } finally {
    await Promise.all(running);
  }
  if (failed) throw failure;
}

/** Runs `work` on every item, at most `count` at a time. Failures are handled as in `inParallel`. */
export function forEachConcurrently<Item>(
  items: Iterable<Item>,
  count: number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  return inParallel(items, { count, weight: 0 }, () => 0, work);
}
