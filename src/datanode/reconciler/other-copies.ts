/** What the other replicas of a file hold, to compare it with our own copy. */
import { isOperatingFailure } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import { CONTROL_CALL_MS, QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { compareBallots, sameBallot } from "../../core/register/ballot.ts";
import type { Ballot, Configuration, Want } from "../../core/wire/generated/messages.ts";
import type { Peers } from "../membership/peers.ts";

export interface OtherCopy {
  readonly node: NodeNumber;
  readonly ballot: Ballot;
  /** The encoded head. Empty if only the ballot was requested. */
  readonly head: Uint8Array;
}

/** The answers of the other replicas, the newest value first. Those that do not answer are left out. */
export async function otherCopies(
  peers: Peers,
  path: Path,
  configuration: Configuration,
  want: Want,
): Promise<readonly OtherCopy[]> {
  const ask = async (node: NodeNumber): Promise<OtherCopy | undefined> => {
    try {
      const timeoutMs = peers.doubtful(node) ? QUORUM_TIMEOUT_MS : CONTROL_CALL_MS;
      const { held } = await peers.call(node, configuration.number, { read: { path, want, version: 0 } }, timeoutMs);
      return held ? { node, ballot: held.ballot, head: held.head } : undefined;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return undefined;
    }
  };
  const others = replicasOf(configuration).filter((node) => node !== peers.self);
  const answers = await Promise.all(others.map(ask));
  return answers.filter((answer) => answer !== undefined).sort((a, b) => compareBallots(b.ballot, a.ballot));
}

/** The most common head among the copies with this ballot, and the number of copies that have it. The first one wins a tie. */
export function mostCommonHead(
  copies: readonly OtherCopy[],
  ballot: Ballot,
): { readonly head: Uint8Array; readonly count: number } | undefined {
  const heads = copies.filter((copy) => sameBallot(copy.ballot, ballot)).map(({ head }) => head);
  let most: { head: Uint8Array; count: number } | undefined;
  for (const head of heads) {
    const count = heads.filter((other) => Buffer.compare(other, head) === 0).length;
    if (most === undefined || count > most.count) most = { head, count };
  }
  return most;
}
