/** Counts how much of a transfer is done. The command line shows this as a progress bar. */
import type { Content } from "../../client/types.ts";

export interface Progress {
  /** Yields the same items, but reads ahead of the work to learn the total. */
  ahead<Item>(items: AsyncIterable<Item>, amountOf: (item: Item) => number): AsyncIterable<Item>;
  /** The same content. Bytes that pass through are counted as done. */
  through(content: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>;
  through(content: Content): Content;
  advance(amount: number): void;
  /** Adds to the total amount of work. */
  expect(amount: number): void;
  /** Subtracts from the total the work that turned out to be unnecessary. */
  spare(amount: number): void;
  stop(): void;
}
