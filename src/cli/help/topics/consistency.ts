/** `qdfs help consistency`: the promise, and what can break it. */
import { paragraphs } from "../layout.ts";

export function consistency(): string {
  return [...paragraphs(CONSISTENCY), "", ...paragraphs(FAULTS)].join("\n");
}

/** The guarantees. */
const CONSISTENCY = `
Guarantees
* Every operation on one file (put, get, delete, conditional put, restore) is linearizable (strong consistency): it takes effect
  atomically between the request and the response, and all clients see the same order. Only the permanent deletion of an
  old version in a bucket with versioning takes two steps: a restore can still succeed until the deletion has finished.
* When a put returns, the file is on stable storage (fsync) at W DataNodes.
* If fewer than R or W replicas of a file can be reached, an operation on it fails and says why.
* While R replicas can be reached, but not W, a file that was being written when the others failed may be unreadable. Listings
  and settings then show such a change, although it may still be undone if it was never acknowledged.
* If the outcome of an operation cannot be known, the error says so.
* A listing shows every put that had returned before it began. If too few DataNodes answer, it shows what is known, and fails.
* No file is lost if the disks of all SuperNodes are lost.
* You can choose eventual consistency or an earlier acknowledgement for each operation. The result names its guarantee.`;

/** The fault model. docs/internals/protocol/membership.md has the rules behind it (P33 to P36). */
const FAULTS = `
What may go wrong

The guarantees hold through any crashes, pauses, delays, network partitions, power losses and clock
skew, and with full disks and corrupt copies. If no good copy of a file is left, reading it fails.

These mistakes are detected, on DataNodes and on the SuperNode:
  * A data directory was copied, and both copies run.
  * A data directory was rolled back to an older state.

A refused server says what to do and stops with exit code 7 or 8. A disk that has lost only chunk
files is not refused: it fetches them again from the other replicas.

These cannot be detected, or not in time, and acknowledged writes may be lost:
  * An older copy of a disk starts, and reaches no server that knows of the lost writes.
  * A copy answers at the address of a server that still runs (through a proxy or a DNS name).
  * A copy of all directories of a cluster runs where no server of the original reaches it.
  * Two copies of a SuperNode's directory start at the same moment and reach different DataNodes.
  * An operator confirms that a server is gone (qdfs admit, qdfs remove --dead), but it still runs.
  * A machine reports data as safely stored (fsync) when it is not.`;
