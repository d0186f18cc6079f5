/**
 * Generations of cluster maps (P17). A SuperNode that lost its state, or was restored from a backup, cannot know which
 * maps it has issued. If it went on, it could issue two maps with the same version. So it opens a new generation. It
 * issues that generation's first map only after enough replicas follow the generation: they have handed over their newest map,
 * and refuse maps of older generations from then on.
 *
 * **How many followers.** Let k = min(R,W). N-k+1 replicas of a set meet every read and every write quorum of it. So if
 * anything was chosen, read or settled under a map, one of the followers had adopted that map. But a *barrier* of P16
 * also has N-k+1 replicas, and the followers may miss it if 2k > N+1. Example: N=3, W=R=3, old set {1,2,3}. A change to
 * {4,5,6} passes its barrier with node 1 alone, finds no file to settle, and the new set serves. A SuperNode that is
 * rebuilt from node 2 alone has never heard of the change and hands the partition back to {1,2,3}. Everything that
 * {4,5,6} acknowledged is lost. So k followers are needed as well, because N-k+1 and k of N replicas always share one.
 * Any two such groups of followers also share a replica, since 2 max(N-k+1, k) >= N+1. A replica follows one SuperNode
 * per generation, so two SuperNodes that are rebuilt at the same time never issue maps of the same generation.
 *
 * **Maps that no follower has heard of.** Let M be the newest map found, and c the configuration of a partition in M. The
 * next change begins with a joint configuration, whose barrier in the set that it leaves meets the followers. So if the
 * followers have not heard of a change, its scan has not ended. The lost SuperNode can only have issued these steps
 * after c: the end of c, or taking it back, if c is joint; then the beginning of another change; then any number of
 * redirections of that change to other replicas (rebalance-plan.ts), because these wait for nothing. Nothing was chosen in any
 * of these configurations: the followers meet every W of each set of c, have not adopted them, and never will.
 *
 * **Joint configurations.** The followers must meet both sets of a joint configuration. Two SuperNodes that recover at
 * the same time find newest maps that are at most one such step apart, and neighbouring configurations share a set. Their
 * followers meet in that set, so the two do not open the same generation.
 *
 * A joint configuration that is found is treated as if it had just been issued. Barrier and scan begin again under its
 * new number, so that earlier reports and work under way do not count. It can end only in the new set alone. It is never
 * taken back or redirected, and the map says so (`recovered`), because later SuperNodes must obey this, too. Example: a
 * partition moves from {1,2,3} to {1,2,4}. The lost SuperNode issued the end of the change, only node 3 heard of it, and
 * dropped its data. Recovery finds the joint configuration, so node 3 counts in the old set again, with nothing. This is
 * harmless while the new set is needed as well, because the new set holds everything. The old set alone would have lost
 * what only 2 and 3 had.
 *
 * **Configuration numbers.** The last configurations of an older generation may have reached too few replicas to be
 * found, and these replicas may have promised ballots in them. So a new generation gives every configuration a number
 * higher than any that older generations may have issued, with the same sets. The configuration number is the highest
 * part of a ballot. For the replicas this is one more step up with the same quorums, as after a refusal. It needs no
 * barrier and no scan, unlike a change of sets.
 *
 * **Joining empty (P15).** A replica drops its data of a partition if the configuration with which it joined (`since`)
 * has a higher number than the one that it had adopted. `since` keeps its number in a new generation:
 * * A replica that had adopted the configuration `since`, or a later one on the way to c, has received everything from
 *   then on, and keeps it.
 * * A replica that had not done so drops its data, as it would have without the recovery.
 * * A replica that had adopted a configuration that no follower has heard of keeps its data. That number is above every
 *   `since` of c, and nothing was chosen there without this replica.
 * * A replica that joins later does so with a higher number than all of these. So it drops whatever the lost SuperNode
 *   had copied to it.
 *
 * If `since` were renumbered, too, each replica that ever joined would drop the very data that it is counted for.
 */
import { assert } from "../../base/errors.ts";
import type { ClusterMap, Configuration, ReplicaSet } from "../../wire/generated/messages.ts";

/** Configuration numbers per generation; 2^16 generations share the 32 bits. */
const CONFIGURATIONS_OF_GENERATION = 2 ** 16;
/**
 * Exceeds the number of configurations that one SuperNode issues for a partition without any follower hearing of them. Usually
 * that is the end of a change and the beginning of another. An operator can redirect a change several times meanwhile.
 */
const CONFIGURATIONS_UNHEARD_MAX = 256;
/**
 * An upper bound on the map versions that a SuperNode issues without any follower hearing of them. The version also rises
 * whenever the state of a DataNode changes.
 */
const VERSIONS_UNHEARD_MAX = 2 ** 16;
/** An upper bound on the new DataNode numbers that a SuperNode assigns without any follower hearing of them. */
const NODES_UNHEARD_MAX = 16;
/** A restore allows for this many incarnations that its map does not know, such as those on the other side of a fork. */
const INCARNATIONS_UNHEARD_MAX = 32;
export const GENERATION_MAX = 2 ** 16 - 1;

/** How many replicas of a set must follow a new generation before a map of it may be issued. */
export function followNeed({ nodes, w, r }: ReplicaSet): number {
  const least = Math.min(r, w);
  return Math.max(nodes.length - least + 1, least);
}

/** The first map of a generation, based on the newest map that a follower has. `incarnation`, `address`: the new SuperNode's. */
export function openGeneration(
  newest: ClusterMap,
  generation: number,
  incarnation: string,
  address: string,
  nextNode: number,
): ClusterMap {
  assert(generation > newest.generation && generation <= GENERATION_MAX, "a new generation is above all that were seen");
  return {
    ...newest,
    generation,
    // Higher than all versions before, so that code which compares versions alone gets the same order.
    version: newest.version + 1,
    partitions: newest.partitions.map((configuration) => renumberedFor(configuration, newest.generation, generation)),
    supernodes: [address],
    ...(newest.members?.length ? { members: [], leader: null, voters: [] } : {}), // the others must join again (P32)
    nextNode,
    lives: [{ id: incarnation, from: newest.version }],
  };
}

/**
 * The map with a new version and new configuration numbers, higher than any that another incarnation of this generation may
 * have issued (P36). A joint configuration can then end only in its new set, as after a recovery. If the other incarnation may
 * still run, new DataNodes get higher numbers, too: two disks with one number would issue the same ballots (I3).
 */
export function renumberedIncarnation(map: ClusterMap, isOtherOver: boolean): ClusterMap {
  const partitions = map.partitions.map((configuration) =>
    raised(configuration, configuration.number + CONFIGURATIONS_UNHEARD_MAX),
  );
  const nextNode = map.nextNode + (isOtherOver ? 0 : NODES_UNHEARD_MAX);
  return { ...map, version: map.version + VERSIONS_UNHEARD_MAX, partitions, nextNode };
}

/** No configuration of this generation has a lower number. */
export function firstConfigurationOf(generation: number): number {
  return (generation - 1) * CONFIGURATIONS_OF_GENERATION + 1;
}

/**
 * The first later generation whose configuration numbers are all unused, so that a ballot shows whether it is from before it
 * (P34). That is the next one, unless a few hundred incarnations have used up the numbers of this one.
 */
export function nextUnusedGeneration({ generation, partitions }: ClusterMap): number {
  const highest = Math.max(0, ...partitions.map(({ number }) => number)) + INCARNATIONS_UNHEARD_MAX * CONFIGURATIONS_UNHEARD_MAX;
  return Math.max(generation, Math.ceil(highest / CONFIGURATIONS_OF_GENERATION)) + 1;
}

/** If a generation has used up its numbers, the next one continues as closely above them as is safe. */
function renumberedFor(configuration: Configuration, before: number, generation: number): Configuration {
  const first = firstConfigurationOf(generation);
  return raised(configuration, Math.max(first, configuration.number + (generation - before) * CONFIGURATIONS_UNHEARD_MAX));
}

function raised(configuration: Configuration, number: number): Configuration {
  return configuration.sets.length > 1 ? { ...configuration, number, recovered: true } : { ...configuration, number };
}
