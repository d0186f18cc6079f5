/** Counts the occasions on which a defect of a feature could have shown. */
import type { Feature, Step } from "./features.ts";
import { endNs, isChange, overlap, type S3Operation } from "./history.ts";

type History = readonly S3Operation[];

/** A defect that shows on one occasion in ten escapes this many with a probability below 1 in 30,000. */
export const EVIDENCE_WANTED = 100;

export function isLike(step: Step, { kind, expected }: S3Operation): boolean {
  return kind === step.kind && (!step.condition || expected !== undefined);
}

/** The evidence in the history of one key. */
export function evidenceIn({ mix: [tested] }: Feature, history: History): number {
  return tested.condition === undefined ? verifiedWrites(tested, history) : races(tested, history);
}

/** Counts the writes that were read back while only one response was right. A stale read or a lost write shows there. */
function verifiedWrites(tested: Step, history: History): number {
  const changes = history.filter(isChange).sort((a, b) => a.callNs - b.callNs);
  const reads = history.filter((operation) => operation.outcome === "ok" && !isChange(operation));
  const alone = changes.map((write) => write.outcome === "ok" && !changes.some((other) => overlap(write, other)));
  return changes.filter((write, index) => {
    const makesDifference = write.value !== null || (alone[index - 1] && changes[index - 1]?.value !== null);
    const nextNs = changes[index + 1]?.callNs ?? Number.POSITIVE_INFINITY;
    const verifies = (read: S3Operation): boolean =>
      endNs(write) < read.callNs && endNs(read) < nextNs && (isLike(tested, read) || isLike(tested, write));
    return alone[index] && makesDifference && reads.some(verifies);
  }).length;
}

/** Counts the conditional writes that were sent while their condition held, together with a write that ended it. */
function races(tested: Step, history: History): number {
  const done = history.filter((operation) => isChange(operation) && operation.outcome === "ok");
  return history.filter((write) => {
    if (!isLike(tested, write) || !(write.outcome === "ok" || write.outcome === "refused" || write.status === 409)) return false;
    const [last] = done.filter((other) => endNs(other) < write.callNs).sort((a, b) => endNs(b) - endNs(a));
    // In the second half of its time, the other write has probably taken effect already. Two deletes cannot conflict.
    const isRival = (other: S3Operation): boolean =>
      overlap(write, other) && write.callNs < (other.callNs + endNs(other)) / 2 && other.value !== write.value;
    return (last?.value ?? null) === write.expected && done.some(isRival);
  }).length;
}
