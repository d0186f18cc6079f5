/** Yields the items in slices. The event loop runs between two slices, so that long work does not stall other requests. */
export async function* inSlices<Item>(
  timers: { soon(run: () => void): void },
  items: readonly Item[],
  size: number,
): AsyncGenerator<readonly Item[], undefined> {
  for (let start = 0; start < items.length; start += size) {
    if (start > 0) await new Promise<void>((resolve) => timers.soon(resolve));
    yield items.slice(start, start + size);
  }
}
