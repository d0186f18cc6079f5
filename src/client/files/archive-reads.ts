/**
 * Reads many archived versions of a file with one request to each of R replicas (P37). This is the fast read (P11) for the usual
 * case, in which all R hold the same value. Every other register is left to an ordinary strong read.
 */
import { ignoreFailure } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { isAbsent } from "../../core/register/ballot.ts";
import { newestIn } from "../../core/register/newest.ts";
import { reaches, readNeed } from "../../core/register/quorum.ts";
import { decidesRead } from "../../core/register/reader.ts";
import { readableHead } from "../../core/wire/codec.ts";
import { type Head, type Held, Want } from "../../core/wire/generated/messages.ts";
import type { ReadPorts } from "./read.ts";

/** The head of each version's register, or undefined where the answers do not decide it. */
export async function agreedHeads(
  { holder, router, peers }: ReadPorts,
  path: Path,
  archived: readonly number[],
  budgetMs: number,
): Promise<readonly (Head | undefined)[]> {
  const configuration = await holder.configurationOf(path);
  const quorum = new Set<NodeNumber>();
  for (const node of router.readOrder(replicasOf(configuration))) if (!reaches(configuration, readNeed, quorum)) quorum.add(node);
  const timeoutMs = Math.min(budgetMs, QUORUM_TIMEOUT_MS);
  const answers = await Promise.all(
    [...quorum].map(async (node, at) => {
      const read = { path, want: at === 0 ? Want.HEAD : Want.BALLOT, version: 0, archived };
      const answer = await peers.call(node, configuration, { read }, timeoutMs).catch(ignoreFailure);
      return { node, registers: answer?.heldArchive?.registers ?? [] };
    }),
  );
  return (answers[0]?.registers ?? []).map((first, at) => {
    const shown = new Map<NodeNumber, Held>();
    for (const { node, registers } of answers) if (registers[at] !== undefined) shown.set(node, registers[at]);
    const newest = newestIn(shown, (held) => held);
    const isAgreed = newest.holders.size === quorum.size && !isAbsent(newest.ballot);
    return isAgreed && decidesRead(newest, configuration) ? readableHead(first.head) : undefined;
  });
}
