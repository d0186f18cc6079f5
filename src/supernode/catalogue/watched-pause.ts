/** How long the catalogue and the log followers collect changes while somebody watches, such as a webhook's notifier. */

const AFTER_ONE_MS = 2;
const PAUSE_MS_MAX = 50;

/**
 * The pause after a batch of this many changes. Single changes are passed on at once. The pause grows with the square of the
 * batch, so a stream of a few hundred changes a second soon reaches the longest one, and is handled in batches, which are
 * cheaper.
 */
export function watchedPauseMs(changes: number): number {
  return Math.min(PAUSE_MS_MAX, AFTER_ONE_MS * changes ** 2);
}
