/** Counts what compression saves. The catalogue keeps these figures beside its sizes, which all describe the content. */

/** Bytes in one copy. A field is absent if it is 0. */
export interface Savings {
  /** By how much the stored bytes are fewer than `sizeBytes`. */
  readonly savedBytes?: number | undefined;
  /** The same for `storedBytes`, which has all kept versions. */
  readonly allSavedBytes?: number | undefined;
}

export function savingsOf(savedBytes: number, allSavedBytes: number): Savings {
  return { ...(savedBytes !== 0 && { savedBytes }), ...(allSavedBytes !== 0 && { allSavedBytes }) };
}

export function addSavings(base: Savings | undefined, change: Savings, sign: 1 | -1 = 1): Savings {
  return savingsOf(
    (base?.savedBytes ?? 0) + sign * (change.savedBytes ?? 0),
    (base?.allSavedBytes ?? 0) + sign * (change.allSavedBytes ?? 0),
  );
}
