/**
 * Which process may act for a disk (P33, P34). Each start of a server on its data directory is an *incarnation* with a random id.
 * Messages call it `run` for a DataNode and `life` for a SuperNode; the message `Run` describes either.
 * The disk lists its incarnations, each with the disk's commit count at that moment. Other servers remember the latest
 * incarnation of the disk and the highest commit count that they heard. This reveals two mistakes of operators:
 *
 * * The data directory was copied, and both copies run. Each has an incarnation that the other does not list.
 * * The data directory was put back to an older state. Then an incarnation began at a lower count than the one before had already
 *   reported.
 */

import { type NodeNumber, nodeName } from "../../base/ids.ts";
import type { NodeWrites } from "../../datanode-ports.ts";
import type { HeardCommits } from "../../supernode-ports.ts";
import type { ClusterMap, Run } from "../../wire/generated/messages.ts";
import { NO_ADDRESS, nodeOf } from "./map.ts";

/** Enough for a DataNode that was away while another one restarted often. The list is sent with every session. */
const INCARNATIONS_KEPT_MAX = 64;

/** How many commits of its old process a DataNode that has moved may lack. Change logs remember erased files for longer (P14). */
const LACKING_MAX = 1_000;

/** True if a commit holds state that must not be lost but is not in the change log. Such a commit raises the commit count. */
export function isRemembered({ ceiling, map, followed, erasures = [] }: NodeWrites): boolean {
  return ceiling !== undefined || map !== undefined || followed !== undefined || erasures.length > 0;
}

/** The form of the ids of incarnations and disks. Ids from other servers end up in our files and messages. */
const ID = /^\S{0,64}$/;

export function isId(text: string): boolean {
  return ID.test(text);
}

export function areIncarnations(incarnations: readonly Run[]): boolean {
  return incarnations.length <= INCARNATIONS_KEPT_MAX && incarnations.every(({ id }) => id !== "" && isId(id));
}

export type LineageError = "copied" | "older";

/**
 * What an incarnation in the map says about its disk: the disk has reported at least the count at which the incarnation began.
 */
export function heardOf(incarnation: Run | null | undefined): HeardCommits | undefined {
  return incarnation ? { run: incarnation.id, commits: incarnation.from } : undefined;
}

/**
 * Why the last of these incarnations may not act for the disk; undefined: it may. `heard`: what was last heard of the disk.
 * `incarnations`: oldest first.
 */
export function validateLineage(heard: HeardCommits | undefined, incarnations: readonly Run[]): LineageError | undefined {
  if (heard === undefined || heard.run === "") return undefined;
  const at = incarnations.findIndex(({ id }) => id === heard.run);
  // A full list has dropped its first incarnations. The incarnation that was heard may be one of them.
  if (at < 0)
    return incarnations.length >= INCARNATIONS_KEPT_MAX && !lacks(incarnations[0], heard.commits) ? undefined : "copied";
  return lacks(incarnations[at + 1], heard.commits) ? "older" : undefined;
}

/** Whether this incarnation began without commits that the previous incarnation had reported. */
function lacks(incarnation: Run | undefined, commits: number): boolean {
  return incarnation !== undefined && incarnation.from < commits - (incarnation.moved ? LACKING_MAX : 0);
}

/**
 * True if the map does not list this incarnation of its generation. The incarnation then belongs to another SuperNode than the
 * map (P36).
 */
export function isAnotherIncarnation({ lives = [] }: ClusterMap, incarnation: string): boolean {
  return incarnation !== "" && lives.length > 0 && !lives.some(({ id }) => id === incarnation);
}

/** Returns the incarnations with the last one marked as having moved to another address. */
export function withMoved(incarnations: readonly Run[]): readonly Run[] {
  return incarnations.map((incarnation, at) => (at === incarnations.length - 1 ? { ...incarnation, moved: true } : incarnation));
}

/** Adds an incarnation that begins at this commit count. */
export function withIncarnation(incarnations: readonly Run[], id: string, from: number): readonly Run[] {
  return [...incarnations, { id, from }].slice(-INCARNATIONS_KEPT_MAX);
}

/** The message for the operator of a refused DataNode. The directory may hold the only copy of a write. */
export function formatDiskRefusal(map: ClusterMap, number: NodeNumber, problem: LineageError): string {
  const name = nodeName(number);
  const { grpc } = nodeOf(map, number);
  const at = grpc === NO_ADDRESS ? "" : `, last at ${grpc}`;
  const why =
    problem === "copied"
      ? `is a copy or an old backup. Another process has been started as ${name} since${at}. If that one is running, keep it`
      : `was put back to an older copy. It lacks changes that ${name} has confirmed. If there is a newer directory that was not refused, put it back`;
  const otherwise =
    map.policy.n === 1
      ? `Otherwise, to continue with the data in this directory, ${RESTORE_STEPS}`
      : `Do not empty this directory. Start all other servers, and run \`qdfs doctor\`, which says whether they have everything. Only if you must continue with this directory, copy all data directories first, ${RESTORE_STEPS}`;
  return `${name} is refused: this data directory ${why}. ${otherwise}. See \`qdfs help recovery\``;
}

export const RESTORE_STEPS = "stop all servers, start one SuperNode or machine once with --restored, and then start the others";

/**
 * The reason for which a server's directory was refused, if a restore can end that refusal. Undefined for all other reasons, such
 * as a removal. This reads the message, because every release stores a refusal as its message.
 */
export function lineageErrorIn(refusal: string): LineageError | undefined {
  if (refusal.includes("data directory was put back to an older copy")) return "older";
  return /data directory (at \S+ )?is a copy/.test(refusal) ? "copied" : undefined;
}
