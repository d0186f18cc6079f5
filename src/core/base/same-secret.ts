import { timingSafeEqual } from "node:crypto";

/** Compares in constant time, so that nobody can guess a secret byte by byte. */
export function isSameSecret(given: string, secret: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(secret)];
  return a.length === b.length && timingSafeEqual(a, b);
}
