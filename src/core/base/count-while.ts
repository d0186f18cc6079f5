/**
 * Counts the elements that meet a condition, by binary search. The condition must hold for the first elements of the list, and
 * for none after them. So the result is also the index of the first element that does not meet it.
 */
export function countWhile<Element>(list: ArrayLike<Element>, fulfils: (element: Element) => boolean): number {
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const element = list[middle];
    if (element !== undefined && fulfils(element)) low = middle + 1;
    else high = middle;
  }
  return low;
}
