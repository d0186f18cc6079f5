/** Compares who could reach saved objects with who could reach them in the bucket into which they are restored. Pure. */

import { isDeepStrictEqual } from "node:util";
import { aclsInForce, type BucketSettings } from "../../../core/bucket-settings/settings.ts";
import { LISTINGS, OBJECT_READS } from "../../../frontends/iam/policy/actions.ts";
import { allowsAnonymous, isPublic } from "../../../frontends/iam/policy/decide.ts";
import { parsePolicy, type Statement } from "../../../frontends/iam/policy/parse.ts";
import { fixedBeginning, matchesAllBelow, mayMatchBelow } from "../../../frontends/iam/policy/pattern.ts";
import { type Exposure, exposureOf, openedByCopy } from "../../../frontends/iam/reach/wider-copy.ts";
import { bucketIn, type Placement, placed } from "./placement.ts";
import { type SavedBucket, settingsOf } from "./saved-settings.ts";

const ARN = "arn:aws:s3:::";

type Source = Statement["source"];

/** The statements of the bucket's policy that are in force. @throws BucketError MalformedPolicy */
export function statementsOf(bucket: SavedBucket, effect: Statement["effect"]): readonly Statement[] {
  const { name, policy } = bucket;
  if (policy === undefined) return [];
  const statements = parsePolicy(policy.text, name).statements.filter((one) => one.effect === effect);
  if (effect === "Deny") return statements;
  if (policy.author.kind === "revoked") return [];
  const { publicGrants, publicAccessBlock } = settingsOf(bucket);
  const isBlocked = publicAccessBlock?.restrictPublicBuckets && statements.some(isPublic);
  const isOpen = policy.grantsId !== undefined && policy.grantsId === publicGrants?.id && !isBlocked;
  return statements.filter((one) => isOpen || !allowsAnonymous(one));
}

/**
 * The Deny statements that must cover the restored objects. For a copy under another name, these are those that forbid reading,
 * rewritten for that name. Undefined stands for a statement that cannot be rewritten.
 */
export function requiredDenies(saved: SavedBucket, placement: Placement): readonly (Source | undefined)[] {
  const denies = statementsOf(saved, "Deny").filter((one) => mayConcern(one, saved.name, placement.from));
  if (placement.from === placement.to) return denies.map(({ source }) => source);
  return denies
    .filter(({ actions }) => [...OBJECT_READS, ...LISTINGS].some((action) => actions.has(action)))
    .map((one) => rewritten(one, saved.name, placement));
}

function mayConcern({ resources, isNotResource }: Statement, bucket: string, prefix: string): boolean {
  return isNotResource || resources.some((one) => fixedBeginning(one) === bucket || mayMatchBelow(one, prefix.slice(1)));
}

function rewritten(
  { source, resources, isNotResource, conditions }: Statement,
  bucket: string,
  placement: Placement,
): Source | undefined {
  const { from, to } = placement;
  const keepsKeys = from.slice(bucket.length + 1) === to.slice(bucketIn(to).length + 1) && from !== "/";
  if (isNotResource || /[*?$]/.test(from + to) || (!keepsKeys && conditions.some(({ key }) => key === "s3:prefix")))
    return undefined;
  const texts = [source.Resource].flat().map((one) => `/${String(one).slice(ARN.length)}`);
  const paths: string[] = [];
  for (const [index, pattern] of resources.entries()) {
    const text = texts[index] ?? "";
    if (text === `/${bucket}`) paths.push(`/${bucketIn(to)}`);
    else if (!text.startsWith(`/${bucket}/`)) return undefined;
    else if (text.startsWith(from)) paths.push(placed(placement, text));
    else if (matchesAllBelow(pattern, from.slice(1))) paths.push(`${to}*`);
    else if (mayMatchBelow(pattern, from.slice(1))) return undefined;
  }
  const { Sid, ...rest } = source;
  return paths.length === 0 ? undefined : { ...rest, Resource: paths.map((path) => ARN + path.slice(1)) };
}

/** The ways in which `destination` protects objects less than `saved` did. Each text continues "the bucket NAME …". */
export function weakerProtection(saved: SavedBucket, destination: SavedBucket, placement: Placement): readonly string[] {
  const [before, after] = [settingsOf(saved), settingsOf(destination)];
  const gains = (has: (settings: BucketSettings) => unknown): boolean => Boolean(has(after)) && !has(before);
  const allows = placement.from === placement.to ? statementsOf(saved, "Allow") : [];
  const newAllows = statementsOf(destination, "Allow").filter(
    (one) => mayConcern(one, destination.name, placement.to) && !includes(allows, one.source),
  );
  const opened = openedByCopy(exposureAt(saved, placement.from), exposureAt(destination, placement.to));
  const denies = statementsOf(destination, "Deny");
  // The public ACL of an object names the grants under which it was set, and has no effect under others.
  const honorsSavedAcls = (settings: BucketSettings) =>
    aclsInForce(settings)?.byObjects && settings.publicGrants?.id === before.publicGrants?.id;
  return [
    ...opened.map((ability) => `lets anybody ${ability} objects that were private`),
    gains(honorsSavedAcls) && "honors public ACLs that were ignored",
    newAllows.length > 0 && "has an Allow statement that the saved policy lacks",
    requiredDenies(saved, placement).some((one) => !includes(denies, one)) && "lacks a Deny statement of the saved policy",
    before.objectLock !== undefined &&
      after.objectLock === undefined &&
      "has no object lock, so the objects would lose their locks",
  ].filter((text) => text !== false);
}

/** `folder` is the root, or a folder of the bucket. */
function exposureAt(bucket: SavedBucket, folder: string): Exposure {
  const policy = [...statementsOf(bucket, "Allow"), ...statementsOf(bucket, "Deny")];
  return exposureOf(bucket.name, folder.slice(bucket.name.length + 2), settingsOf(bucket), policy);
}

function includes(statements: readonly Statement[], wanted: Source | undefined): boolean {
  const meaning = ({ Sid, ...rest }: Source) =>
    new Map(Object.entries(rest).map(([name, value]) => [name, new Set([value].flat())]));
  return wanted !== undefined && statements.some(({ source }) => isDeepStrictEqual(meaning(source), meaning(wanted)));
}
