/**
 * Combined changes (P38). While writers wait in the queue of a file, its coordinator proposes several of their changes at once.
 * Each change is decided on the head that the previous one yields. Only the last head is proposed, so the changes become chosen
 * together, or not at all.
 *
 * To the rest of the protocol, this is a single change. A change function may compute anything from the head that phase 1 showed,
 * also several versions. Each client gets the answer that it would have got if its change had been proposed alone, right after
 * the one before it.
 *
 * Inline bytes need care. When a head is proposed, the bytes of its earlier versions are usually on W replicas, because the head
 * before was chosen. But the bytes of the combined versions are nowhere yet. So they are sent with the accept. The head says how
 * many such versions there are. Whoever settles the head finds them there, and sends their bytes again (P6).
 */
import type { Head, Version } from "../wire/generated/messages.ts";
import { isInline } from "./head.ts";

/** The versions whose inline bytes an accept of this head must contain, newest first. */
export function broughtBy({ current, history, combined = 0 }: Head): readonly Version[] {
  return [current, ...history.slice(0, combined)].filter(isInline);
}
