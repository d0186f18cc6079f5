/**
 * The two checksums of a row of `files`. One covers the columns that listings show, and is verified by every read. The other
 * covers the rest, and is verified by catalogue-check.ts.
 *
 * They are stored in bits 32 to 52 of the column `kind`. A row in which they are 0 is unchecked. Each is a weighted sum modulo a
 * prime, so that one flipped bit of a number or character changes it.
 */
const [LISTED_PRIME, REST_PRIME] = [2039, 1021];
const [LISTED_UNIT, REST_UNIT] = [2 ** 32, 2 ** 43];
/** The number of listed columns, and the position of `kind` among them (ListedRow). */
const [LISTED_COUNT, KIND_INDEX] = [10, 8];

type Values = readonly unknown[];

function termOf(value: unknown): number {
  if (typeof value !== "string") return Number(value);
  let sum = value.length;
  for (let at = 0; at < value.length; at++) sum += value.charCodeAt(at) * ((at & 511) + 1);
  return sum;
}

/** The operator % is slow for numbers beyond 32 bits, such as times. */
function remainder(sum: number, prime: number): number {
  return ((sum - Math.floor(sum / prime) * prime) >>> 0) % prime;
}

function listedSum(listed: Values): number {
  let sum = 0;
  for (let at = 0; at < LISTED_COUNT; at++) sum += at === KIND_INDEX ? Number(listed[at]) >>> 0 : termOf(listed[at]);
  return remainder(sum, LISTED_PRIME) + 1;
}

function restSum(rest: Values): number {
  let sum = 0;
  for (const value of rest) sum += termOf(value);
  return remainder(sum, REST_PRIME);
}

export function hasSums(kind: number): boolean {
  return kind >= LISTED_UNIT;
}

/** The value of the column `kind` with both checksums. */
export function kindWithSums(listed: Values, rest: Values): number {
  return (Number(listed[KIND_INDEX]) >>> 0) + listedSum(listed) * LISTED_UNIT + restSum(rest) * REST_UNIT;
}

export function matchesListedSum(listed: Values): boolean {
  const kind = Number(listed[KIND_INDEX]);
  return !hasSums(kind) || (Math.floor(kind / LISTED_UNIT) & (REST_UNIT / LISTED_UNIT - 1)) === listedSum(listed);
}
