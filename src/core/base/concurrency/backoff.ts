/** A random pause before another try: between half and all of base × 2^tries, at most `maximumMs`. */
export function backoffMs(random: { unit(): number }, baseMs: number, tries: number, maximumMs: number): number {
  return exponentialMs(baseMs, tries, maximumMs) * (0.5 + random.unit() / 2);
}

/** Exponential backoff without jitter: base × 2^tries, at most `maximumMs`. */
export function exponentialMs(baseMs: number, tries: number, maximumMs = Number.POSITIVE_INFINITY): number {
  return Math.min(maximumMs, baseMs * 2 ** Math.min(tries, 20));
}
