/** Describes the actions of disks and processes for a trace. */

import type { NodeWrites } from "../../core/datanode-ports.ts";
import { formatBallot } from "../../core/register/ballot.ts";
import { readableHead } from "../../core/wire/codec.ts";
import { type AnswerBody, type Request, Want } from "../../core/wire/generated/messages.ts";

function versionOf(head: Uint8Array): string {
  return head.length === 0 ? "" : ` version ${readableHead(head)?.current.version ?? "damaged"}`;
}

/** Undefined for commits without accepts, stripes and shards. */
export function formatCommit(writes: NodeWrites): string | undefined {
  const { accepts, stripes = [], droppedStripes = [], shards = [], droppedShards = [] } = writes;
  const restored = droppedStripes.filter((chunk) => !writes.chunks.some((row) => row.chunk === chunk));
  const words = [
    ...accepts.map(
      ({ path, ballot, head, chosen }) => `${chosen ? "learns" : "accepts"} ${path}${versionOf(head)} at ${formatBallot(ballot)}`,
    ),
    ...stripes.map(
      ({ chunk, stripe, hasCopy }) => `records ${chunk} at ${stripe.holders.join(" ")}${hasCopy ? " and here" : ""}`,
    ),
    ...restored.map((chunk) => `drops the stripe of ${chunk}`),
    ...shards.map(({ shard }) => `stores ${shard}`),
    ...droppedShards.map((shard) => `deletes ${shard}`),
  ];
  return words.length === 0 ? undefined : words.join(", ");
}

/** Undefined for requests that are not about a file's register. */
export function formatAnswer(request: Request, answer: AnswerBody): string | undefined {
  const { prepare, accept, read, mutate, settle } = request;
  const about = prepare ?? accept ?? read ?? mutate ?? settle;
  if (!about) return undefined;
  const [kind, details] = prepare
    ? ["prepare", formatBallot(prepare.ballot)]
    : accept
      ? ["accept", `${formatBallot(accept.ballot)}${accept.next ? ` and promise ${accept.next}` : ""}`]
      : read
        ? ["read", read.want === Want.BALLOT || read.want === Want.SHARD ? "ballot" : "head"]
        : mutate
          ? ["mutate", `attempt ${mutate.attempt}`]
          : ["settle", ""];
  return `${kind} ${about.path} ${details}: ${formatOutcome(answer)}`;
}

function formatOutcome({ failure, promised, accepted, refused, held, mutated, settled }: AnswerBody): string {
  if (failure) return failure.code;
  const value = promised ?? held;
  if (value)
    return `${promised ? "promised, holds" : "holds"} ${formatBallot(value.ballot)}${versionOf(value.head)}${value.chosen ? ", chosen" : ""}`;
  if (accepted) return "accepted";
  if (refused) return `refused, floor ${formatBallot(refused.floor)}`;
  if (mutated) return mutated.outcome.refusal || `version ${mutated.outcome.version}, ${mutated.acks} acks`;
  if (settled) return `settled ${formatBallot(settled.ballot)}${versionOf(settled.head)}`;
  return "answered";
}
