/** Distinguishes files that a replica lacks from files that it has erased. */
import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { newestArchived } from "../../core/register/archived.ts";
import { compareBallots, isAbsent } from "../../core/register/ballot.ts";
import { decodeHeld } from "../../core/register/reader.ts";
import { type Ballot, Want } from "../../core/wire/generated/messages.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { Replica } from "../replica/replica.ts";

/**
 * * `erased`: the file was erased here, or the peer holds nothing by now.
 * * `missing`: the peer holds it, and it was not erased here.
 * * `replaced`: the peer holds something else by now, so we cannot tell any more.
 */
export type Absence = "erased" | "missing" | "replaced";

/**
 * Why this replica has nothing of a file that a peer has accepted. If the peer holds a tombstone at or below this replica's erase
 * floor, the file was erased (P14). The peer is about to erase it, too. If it holds a live value at such a ballot, this replica
 * never had it, or has lost it.
 *
 * The peer is asked which one it is. That takes time, and this replica may hold something newer afterwards.
 * @throws QdfsError if the peer does not answer. Without an answer we cannot tell a tombstone from a live value.
 */
export async function absenceHere(
  here: {
    readonly maps: Pick<AdoptedMap, "partitionOf" | "configurationOf">;
    readonly peers: Pick<Peers, "call">;
    readonly replica: Pick<Replica, "accepted" | "erasureOf">;
  },
  { path, peer, ballot }: { readonly path: Path; readonly peer: NodeNumber; readonly ballot: Ballot },
): Promise<Absence> {
  const { maps, peers, replica } = here;
  if (!isAbsent(replica.accepted(path).ballot)) return "missing";
  if (compareBallots(ballot, replica.erasureOf(maps.partitionOf(path)).floor) > 0) return "missing";
  const request = { read: { path, want: Want.HEAD, version: 0 } };
  const { held } = await peers.call(peer, maps.configurationOf(path).number, request, QUORUM_TIMEOUT_MS);
  if (!held) throw new QdfsError("BAD_REQUEST", `${nodeName(peer)} sent an empty answer to a read`);
  if (isAbsent(held.ballot)) return "erased";
  if (compareBallots(held.ballot, ballot) !== 0) return "replaced";
  const head = decodeHeld(held.head);
  // A tombstone is not erased while it has earlier versions, or the mark of a left-out object (P62).
  const isErasable = head.current.tombstone && head.history.length === 0 && newestArchived(head) === 0 && !head.leftOut;
  return isErasable ? "erased" : "missing";
}
