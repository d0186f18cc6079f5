/**
 * What erasing tombstones leaves behind in each partition (P14): the highest erased ballot, and the newest erased stamp.
 *
 * The ballot is a floor for every file of the partition. The ballot itself is refused too, because its own accept may still be on
 * its way. The stamp is the `forgotten` of every absent file of the partition. A client that repeats an operation from before the
 * erase learns that its outcome is unknown.
 *
 * Both values only rise. For files that were never erased they refuse slightly too much, never too little. They are kept by
 * partition because ballots are comparable only within one: each partition numbers its own configurations.
 */
import type { Path } from "../base/ids.ts";
import type { Erasure } from "../datanode-ports.ts";
import { type AnswerBody, type Ballot, type Head, type RequestBody, Want } from "../wire/generated/messages.ts";
import { ABSENT, highestBallot, sameBallot } from "./ballot.ts";
import { newestStamp } from "./head.ts";

export const NOTHING_ERASED: Erasure = { floor: ABSENT, forgotten: 0 };

export function higher(a: Erasure, b: Erasure): Erasure {
  return { floor: highestBallot(a.floor, b.floor), forgotten: Math.max(a.forgotten, b.forgotten) };
}

/** The erasures that one node knows of. */
export class Erasures {
  readonly #known: Map<number, Erasure>;

  /** `known`: as stored on disk. */
  constructor(known: ReadonlyMap<number, Erasure> = new Map()) {
    this.#known = new Map(known);
  }

  of(partition: number): Erasure {
    return this.#known.get(partition) ?? NOTHING_ERASED;
  }

  /** Takes effect before it is durable, because refusing too early does no harm. Returns the value to write to disk. */
  raise(partition: number, by: Erasure): Erasure {
    const raised = higher(this.of(partition), by);
    this.#known.set(partition, raised);
    return raised;
  }
}

/**
 * Whether the file may have been erased between two answers of one round. `head` is what one replica showed. `forgotten` comes
 * from a replica that holds nothing.
 *
 * The answers come at different moments. After the first replica showed `head`, it may have taken the tombstone that followed,
 * and all replicas may have erased that. Then the highest ballot of the round is not the newest that there was. In this case
 * `forgotten` has reached every stamp in `head`, because stamps only rise along a file's heads. The reverse does not hold: the
 * second replica may never have heard of the file, and have forgotten others.
 *
 * To find out, ask the replica that showed `head` again. Before any replica erases, each one holds the tombstone, or holds
 * nothing and refuses everything below it (tombstone-collector.ts). So if the replica still holds `head` after the other one has
 * answered, nothing was erased in between.
 */
export function mayBeErased(head: Head, forgotten: number): boolean {
  return forgotten > 0 && forgotten >= newestStamp(head);
}

/** Asks a replica that showed the value of `ballot` whether it still holds exactly that. Rejects as `ask` does. */
export async function stillHolds(path: Path, ballot: Ballot, ask: (body: RequestBody) => Promise<AnswerBody>): Promise<boolean> {
  const { held } = await ask({ read: { path, want: Want.BALLOT, version: 0 } });
  return held ? sameBallot(held.ballot, ballot) : false;
}
