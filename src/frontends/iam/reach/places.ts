/** Finds what one caller may do with a file or with all possible files of a folder, and how that differs at another name. */
import { isMarker } from "../../../core/base/register-name.ts";
import { aclsInForce, defaultSettings } from "../../../core/bucket-settings/settings.ts";
import {
  ABILITIES,
  type Ability,
  combined,
  EXTENTS,
  NO_REACH,
  type Reach,
  type ReachChange,
  reachBy,
} from "../../../core/views/reach.ts";
import { hasRight } from "../decider.ts";
import type { AnyCaller, AuditedBucket } from "../effective-grants.ts";
import type { Owners } from "../owners.ts";
import type { Statement } from "../policy/parse.ts";
import { type SampleKeys, sampleEndings } from "../policy/sample-keys.ts";
import { separatesPeople } from "../provider-roles.ts";
import { ACTIONS_OF, Probe } from "./probe.ts";

/** Stands for the files that a search has not reached, so that the result promises neither "all" nor "none". */
export const UNKNOWN_REACH: Reach = reachBy(() => "some");

export interface Place {
  /** The path of a file, or the marker of a folder. */
  readonly name: string;
  readonly key: string;
  /** Undefined if the name is outside all buckets. */
  readonly audited: AuditedBucket | undefined;
}

/** A bucket that does not exist yet is taken as it would be after a file has been moved there. */
export async function placeAt(owners: Owners, name: string, nowMs: number): Promise<Place> {
  const [, bucket, key = ""] = /^\/([^/]+)\/(.*)$/s.exec(name) ?? [];
  if (bucket === undefined) return { name, key, audited: undefined };
  const { buckets, policies } = owners.gateway;
  const [settings = defaultSettings(nowMs), policy] = await Promise.all([buckets.settings(bucket), policies.of(bucket)]);
  return { name, key, audited: { bucket, settings, policy, owners, nowMs } };
}

/** The texts that, appended to each of the places, stand for all files in them. */
function endingsIn(caller: AnyCaller, ...sides: readonly (readonly [Place, Probe | undefined])[]): SampleKeys {
  if (!sides.some(([{ name }]) => isMarker(name))) return { keys: [""], isComplete: true };
  return sampleEndings(
    sides.map(([{ name }, probe]) => ({ beginning: name.slice(1), patterns: probe?.patterns ?? [] })),
    caller?.name,
  );
}

export async function reachAt(place: Place, caller: AnyCaller): Promise<Reach> {
  if (place.audited === undefined) return NO_REACH;
  const probe = new Probe(place.audited, caller);
  const { keys, isComplete } = endingsIn(caller, [place, probe]);
  const found = isComplete ? [] : [UNKNOWN_REACH];
  for (const ending of keys) found.push(await probe.reachOf(place.key + ending));
  return combined(found);
}

/** The statements that allow or deny the caller one of these abilities somewhere in the place. */
function statementsAt(place: Place, caller: AnyCaller, abilities: readonly Ability[]): readonly Statement[] {
  const probe = place.audited && new Probe(place.audited, caller);
  const about = (ending: string) => abilities.flatMap((ability) => probe?.statementsAbout(ability, place.key + ending) ?? []);
  return [...new Set(endingsIn(caller, [place, probe]).keys.flatMap(about))];
}

/** As `reachAt`, but without the abilities that the caller has only because everybody has them. */
export async function ownReachAt(place: Place, caller: NonNullable<AnyCaller>): Promise<Reach> {
  const [reach, ofEverybody] = [await reachAt(place, caller), await reachAt(place, undefined)];
  const isOwn = (ability: Ability): boolean => {
    if (EXTENTS.indexOf(reach[ability]) > EXTENTS.indexOf(ofEverybody[ability])) return true;
    if (caller.kind !== "user") return hasRight(caller, { action: ACTIONS_OF[ability][0], bucket: place.audited?.bucket ?? "" });
    // A limiting policy grants nothing by itself.
    const notOwn = [
      ...statementsAt(place, undefined, [ability]),
      ...caller.policies.limiting.flatMap(({ statements }) => statements),
    ];
    const granting = caller.policies.granting.flatMap(({ statements }) => statements);
    return statementsAt(place, caller, [ability]).some(
      (one) => one.effect === "Allow" && (granting.includes(one) || !notOwn.includes(one)),
    );
  };
  return reachBy((ability) => (reach[ability] !== "none" && isOwn(ability) ? reach[ability] : "none"));
}

/** Names what opens the place to requests without a key. `reach` is what the authorizer allows them there. */
export function publicSources(place: Place, reach: Reach): readonly string[] {
  if (place.audited === undefined) return [];
  const { settings } = place.audited;
  const open = ABILITIES.filter((ability) => reach[ability] !== "none");
  return [
    open.includes("read") && settings.publicRead && "the bucket's setting",
    statementsAt(place, undefined, open).some(({ effect }) => effect === "Allow") && "the bucket's policy",
    open.includes("list") && aclsInForce(settings)?.isListed && "the bucket's ACL",
    open.includes("read") && aclsInForce(settings)?.byObjects && "any public ACLs of files",
  ].filter((source) => typeof source === "string");
}

/** Says why a caller lacks abilities that were granted to it, as a clause. Undefined: it has them for all files. */
export async function obstacleAt(place: Place, caller: AnyCaller, granted: readonly Ability[]): Promise<string | undefined> {
  const reach = await reachAt(place, caller);
  const lacking = granted.filter((ability) => reach[ability] !== "all");
  if (lacking.length === 0) return undefined;
  const { settings, policy } = place.audited ?? {};
  if (caller === undefined && settings?.publicAccessBlock?.restrictPublicBuckets)
    return "the bucket's public access block forbids it";
  if (settings?.copyOf !== undefined && lacking.includes("write")) return "the bucket is the read-only copy of a mirror";
  const deny = statementsAt(place, caller, lacking).find(({ effect }) => effect === "Deny");
  if (deny !== undefined && policy?.denies.includes(deny)) return "a Deny in the bucket's policy limits it";
  const user = caller?.kind === "user" ? caller : undefined;
  const { granting = [], limiting = [] } = user?.policies ?? {};
  const denying = deny && [...granting, ...limiting].find(({ statements }) => statements.includes(deny));
  if (denying !== undefined) return denying.lockout ?? `a Deny in ${denying.title.replace(/^The /, "the ")} limits it`;
  return user?.serviceAccount
    ? `a key never has more rights than its user ${user.name}`
    : "the policies do not allow it for all files";
}

/** Takes the reach of each file before and after a move. */
export function changeOf(pairs: readonly (readonly [Reach, Reach])[], hasOtherConditions = false): ReachChange {
  const rise = (low: Reach, high: Reach): Reach =>
    reachBy((ability) => EXTENTS[EXTENTS.indexOf(high[ability]) - EXTENTS.indexOf(low[ability])] ?? "none");
  return {
    gains: combined(pairs.map(([before, after]) => rise(before, after))),
    losses: combined(pairs.map(([before, after]) => rise(after, before))),
    hasOtherConditions,
  };
}

export async function changeBetween(from: Place, to: Place, caller: AnyCaller): Promise<ReachChange> {
  const [source, target] = [from, to].map(({ audited }) => audited && new Probe(audited, caller, from.audited ?? {}));
  const { keys, isComplete } = endingsIn(caller, [from, source], [to, target]);
  const pairs: (readonly [Reach, Reach])[] = [];
  let hasOtherConditions = !isComplete;
  for (const ending of keys) {
    const [oldKey, newKey] = [from.key + ending, to.key + ending];
    const [before = NO_REACH, after = NO_REACH] = [await source?.reachOf(oldKey), await target?.reachOf(newKey)];
    pairs.push([before, after]);
    hasOtherConditions ||= ABILITIES.some(
      (one) =>
        before[one] === "some" &&
        after[one] === "some" &&
        (conditionsOf(source?.statementsAbout(one, oldKey)) !== conditionsOf(target?.statementsAbout(one, newKey)) ||
          target?.statementsAbout(one, newKey).some((statement) => separatesPeople(statement, from.name, to.name))),
    );
  }
  return changeOf(pairs, hasOtherConditions);
}

function conditionsOf(statements: readonly Statement[] = []): string {
  return [...new Set(statements.map(({ effect, source }) => JSON.stringify([effect, source.Condition])))].sort().join();
}
