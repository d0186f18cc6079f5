/**
 * The checksums of the rows of `accepted`. They have a table of their own, and never leave this disk. A row without checksums is
 * unchecked. Inline content is covered by the checksum in its head.
 */
import { xxHash3, xxHash32 } from "../../../core/base/xxhash.ts";
import { isCount } from "../stored-values.ts";

/** The columns of `accepted` in their order. Further ones are ignored. */
export type SummedRow = readonly [
  sequence: number,
  path: string,
  configuration: number,
  counter: number,
  node: number,
  operationId: string,
  head: Uint8Array,
  ...rest: unknown[],
];

/** The columns of `sums` after the sequence. The path has its own checksum, which shows whose row was lost. */
export type Sums = readonly [path: number, vote: number, head: number, own: number];

/**
 * "head": only the head is wrong. "vote": the path, the ballot or the operation is wrong, so the replica does not know what it
 * has accepted. "unchecked": the columns have the right types, but their checksums are absent or damaged.
 */
export type Verdict = "intact" | "unchecked" | "head" | "vote";

export function pathSum(path: string): number {
  return xxHash32(path) | 0;
}

export function sumsOf([sequence, path, configuration, counter, node, operationId, head]: SummedRow): Sums {
  const ofPath = pathSum(path);
  const ofVote = voteSum(configuration, counter, node, operationId);
  const ofHead = headSum(head);
  return [ofPath, ofVote, ofHead, ownSum(sequence, ofPath, ofVote, ofHead)];
}

/** Whether the checksums are intact themselves. Otherwise one bad sector among them would condemn hundreds of intact rows. */
export function areIntact(sequence: number, sums: readonly unknown[] | undefined): sums is Sums {
  return sums !== undefined && sums[3] === ownSum(sequence, Number(sums[0]), Number(sums[1]), Number(sums[2]));
}

/** Compares a row with its checksums. Both come from the disk, so their columns may have any type. */
export function judge(row: readonly unknown[], sums: readonly unknown[] | undefined): Verdict {
  const [sequence, path, configuration, counter, node, operationId, head] = row;
  if (typeof sequence !== "number" || typeof path !== "string" || typeof operationId !== "string") return "vote";
  if (!isCounter(configuration) || !isCounter(counter) || !isCounter(node)) return "vote";
  if (!areIntact(sequence, sums)) return head instanceof Uint8Array ? "unchecked" : "head";
  if (sums[0] !== pathSum(path) || sums[1] !== voteSum(configuration, counter, node, operationId)) return "vote";
  return head instanceof Uint8Array && sums[2] === headSum(head) ? "intact" : "head";
}

function isCounter(value: unknown): value is number {
  return typeof value === "number" && isCount(value);
}

function voteSum(configuration: number, counter: number, node: number, operationId: string): number {
  return xxHash32(`${configuration} ${counter} ${node} ${operationId}`) | 0;
}

function headSum(head: Uint8Array): number {
  return Number(BigInt.asIntN(32, xxHash3(head)));
}

function ownSum(sequence: number, path: number, vote: number, head: number): number {
  return ~(Math.imul(sequence, 0x9e3779b1) ^ path ^ vote ^ head);
}
