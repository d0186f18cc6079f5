/**
 * Whether a change of replicas or quorums has to copy anything (P16), or needs only its barrier. Pure.
 *
 * The new set must see everything that was chosen in the old set, or returned by a read there. A chosen value is on W old
 * replicas. A value that was only read is on N-R+1 of them (P11). Let `left` be the number of old replicas that leave.
 * Nothing has to be copied if no replica joins and both of these hold:
 * * from.w - left >= to.w. Then a chosen value is on as many replicas as the new W promises, and these meet every new R,
 *   because R + W > N.
 * * to.r >= from.r. A value that was read is on N - left - from.r + 1 of the N - left replicas that stay. These meet
 *   every R that is at least from.r.
 *
 * Then every phase 1 and every read of the new set finds what the old set would have shown. The bytes are there, too,
 * because the same W replicas confirmed the chunks and accepted the inline bytes. No scan is needed: the barrier alone
 * keeps old quorums from forming beside new ones.
 *
 * So a change to a larger R (write-optimized) is cheap. The opposite change is expensive: if R shrinks or W grows, the
 * new R may miss a value that the old W chose. So every file is first settled and copied to the new W.
 */
import type { ReplicaSet } from "../../wire/generated/messages.ts";

export function mustCopy(from: ReplicaSet, to: ReplicaSet): boolean {
  const left = from.nodes.filter((node) => !to.nodes.includes(node)).length;
  const joins = to.nodes.some((node) => !from.nodes.includes(node));
  return joins || from.w - left < to.w || to.r < from.r;
}
