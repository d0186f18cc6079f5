/**
 * What must hold of the maps of several SuperNodes. A map is *shown* when a SuperNode signs it or stores it as the one in force,
 * or when a DataNode adopts it. The checks use none of the code that makes and compares maps.
 *
 * - I12: there is one map of each version, and each was built on the ones before.
 * - I14: a majority of each set of voters has had the map on its disks.
 * - P29: the voters change from one set to both, and from both to the new one, each in a map of its own.
 * - P32: the first map of a member that goes on alone has configuration numbers that no other map had.
 */
import { mapCodec } from "../../../core/wire/codec.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import type { Violations } from "../violation.ts";

export class ChosenMaps {
  /** Each map that was the newest when it was first shown, in that order. */
  readonly history: ClusterMap[] = [];
  readonly #violations: Violations;
  readonly #shown = new Map<number, { readonly map: ClusterMap; readonly hash: bigint }>();
  /** The disks that have accepted a map, by its hash. */
  readonly #accepted = new Map<bigint, Set<string>>();
  readonly #listeners: ((map: ClusterMap) => void)[] = [];
  #newest: ClusterMap;

  constructor(violations: Violations, first: ClusterMap) {
    this.#violations = violations;
    this.#newest = first;
    this.history.push(first);
  }

  get newest(): ClusterMap {
    return this.#newest;
  }

  onNewest(run: (map: ClusterMap) => void): void {
    this.#listeners.push(run);
  }

  /** A vote for the map has become durable on this disk. */
  accepted(diskId: string, map: ClusterMap): void {
    const hash = hashOf(map);
    this.#accepted.set(hash, (this.#accepted.get(hash) ?? new Set<string>()).add(diskId));
  }

  /** `how` completes a sentence, as in "dn-1 adopts". */
  shown(how: string, map: ClusterMap): void {
    const hash = hashOf(map);
    const known = this.#shown.get(map.version);
    if (known !== undefined) {
      this.#violations.check(known.hash === hash, "I12", () => `${how} ${nameOf(map)}, which differs from ${nameOf(known.map)}`);
      return;
    }
    this.#violations.check(this.#isChosen(map, hash), "I14", () => `${how} ${nameOf(map)}, which no majority has accepted`);
    for (const { map: other } of this.#shown.values()) {
      const [earlier, later] = other.version < map.version ? [other, map] : [map, other];
      this.#violations.check(isBuiltOn(later, earlier), "I12", () => `${nameOf(later)} is not built on ${nameOf(earlier)}`);
    }
    this.#shown.set(map.version, { map, hash });
    if (map.version <= this.#newest.version) return;
    this.#checkStep(this.#newest, map);
    this.#newest = map;
    this.history.push(map);
    for (const run of this.#listeners) run(map);
  }

  #isChosen({ voters = [], members = [] }: ClusterMap, hash: bigint): boolean {
    if (voters.length <= 1 && (voters[0]?.numbers.length ?? 1) === 1) return true; // a sole voter needs no other votes
    const disks = this.#accepted.get(hash);
    const has = (voter: number): boolean => members.some(({ number, diskId }) => number === voter && disks?.has(diskId));
    return voters.every(({ numbers }) => 2 * numbers.filter(has).length > numbers.length);
  }

  #checkStep(before: ClusterMap, map: ClusterMap): void {
    const [was, is] = [setsOf(before), setsOf(map)];
    const isEven = map.voters?.some(({ numbers }) => numbers.length % 2 === 0) ?? false;
    this.#violations.check(!isEven, "P29", () => `the voters of ${nameOf(map)} are ${is.join(" and ")}`);
    if (map.version !== before.version + 1 || was.length === 0 || map.members?.length === 1) return;
    const isStep = was.join(" ") === is.join(" ") || (was.length !== is.length && was.at(-1) === is[0]);
    this.#violations.check(isStep, "P29", () => `in ${nameOf(map)}, voters ${was.join(" and ")} become ${is.join(" and ")}`);
  }

  /** Called when a member has issued this map without the other members. `before` is the newest map until then. */
  wentOnAlone(before: ClusterMap, map: ClusterMap): void {
    const kept = map.partitions.findIndex(({ number }, partition) => number <= (before.partitions[partition]?.number ?? 0));
    this.#violations.check(kept === -1, "P32", () => `partition ${kept} has no new number in ${nameOf(map)}`);
  }
}

function hashOf(map: ClusterMap): bigint {
  const sent = mapCodec.decode(mapCodec.encode({ ...map, signature: null })); // the network fills in fields that may be left out
  return Bun.hash.xxHash64(mapCodec.encode(sent));
}

function nameOf({ version, lives }: ClusterMap): string {
  return `map ${version} of ${lives?.at(-1)?.id}`;
}

function setsOf({ voters = [] }: ClusterMap): readonly string[] {
  return voters.map(({ numbers }) => numbers.join());
}

/** Each incarnation in a map says from which version it went on. */
function isBuiltOn({ lives = [] }: ClusterMap, earlier: ClusterMap): boolean {
  const at = lives.findIndex(({ id }) => id === earlier.lives?.at(-1)?.id);
  return at >= 0 && (lives[at + 1]?.from ?? earlier.version) >= earlier.version;
}
