/** Decides whether a register is damaged beyond repair. Pure. */
import { readableHead } from "../wire/codec.ts";
import type { Held } from "../wire/generated/messages.ts";
import { ABSENT, compareBallots, highestBallot, isAbsent, sameBallot } from "./ballot.ts";

type Copy = Pick<Held, "ballot" | "head">;

/** Whether no replica can read the newest head. It is false unless all have answered, because one intact copy is enough. */
export function isDamagedEverywhere(copies: readonly Copy[], replicaCount: number): boolean {
  if (copies.length < replicaCount) return false;
  const newest = copies.reduce((highest, { ballot }) => highestBallot(highest, ballot), ABSENT);
  return !isAbsent(newest) && !copies.some(({ ballot, head }) => sameBallot(ballot, newest) && readableHead(head));
}

export function newestIntact(copies: readonly Copy[]): Copy | undefined {
  return copies.toSorted((a, b) => compareBallots(b.ballot, a.ballot)).find(({ head }) => readableHead(head));
}
