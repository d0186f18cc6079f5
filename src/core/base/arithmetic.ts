/** Arithmetic that many parts of the program share. */

export function sum(numbers: Iterable<number>): number {
  return sumBy(numbers, (number) => number);
}

export function sumBy<Item>(items: Iterable<Item>, amountOf: (item: Item) => number): number {
  let total = 0;
  for (const item of items) total += amountOf(item);
  return total;
}

/** Returns the smallest whole number that is more than half of `count`. */
export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}
