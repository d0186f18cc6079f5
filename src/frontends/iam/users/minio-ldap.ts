/** Converts what MinIO has stored about an LDAP directory: the policies of people and groups, and the owners of keys. Pure. */
import { isDeepStrictEqual } from "node:util";
import { andList } from "../../../core/base/text.ts";
import { ATTACHED_POLICIES_MAX } from "../../../core/limits.ts";
import { dnKey, normalDn, ownValues } from "../policy/dn.ts";
import { checkedName } from "./changes.ts";
import { unstoredPerson } from "./ldap-people.ts";
import { type LdapHolder, type LdapMapping, mappingKey, type NamedPolicy, type Person } from "./model.ts";
import { checkPolicy } from "./named-policies.ts";
import { UsersError } from "./users-error.ts";

/** The document that takes the place of a policy that cannot be moved, and that may have had a Deny. */
export const LEFT_OUT_POLICY: string = JSON.stringify({
  Version: "2012-10-17",
  Statement: [{ Sid: "LeftOutOfTheMoveFromMinIO", Effect: "Deny", Action: "*", Resource: "*" }],
});
const LEFT_OUT_NAME = "left-out-of-the-move";
const NAMES_SHOWN_MAX = 5;

export interface MinioMapping extends LdapHolder {
  readonly policies: readonly string[];
}

export interface ConvertedMappings {
  readonly mappings: ReadonlyMap<string, LdapMapping>;
  /** The given policies, and the one that denies everything if a mapping needs it. */
  readonly policies: ReadonlyMap<string, NamedPolicy>;
  readonly leftOut: readonly string[];
}

/**
 * Only the directory knows the members of a group, so they cannot be disabled. An entry that loses a policy is denied instead.
 */
export function convertMappings(
  found: readonly MinioMapping[],
  stored: ReadonlyMap<string, NamedPolicy>,
  nowMs: number,
): ConvertedMappings {
  const unusable = new Set(
    found.length === 0 ? [] : stored.values().flatMap((policy) => (isUsable(policy) ? [] : [policy.name])),
  );
  const mappings = new Map<string, LdapMapping>();
  const leftOut: string[] = [];
  const withPolicies = found.filter(({ policies }) => policies.length > 0);
  for (const [key, [first, ...others]] of Map.groupBy(withPolicies, mappingKey)) {
    if (first === undefined) continue;
    const mapping = { ...first, dn: normalDn(first.dn) ?? first.dn, updatedAtMs: nowMs };
    const why = whyLeftOut(first, others, unusable);
    mappings.set(key, why === undefined ? mapping : { ...mapping, policies: [LEFT_OUT_NAME] });
    if (why !== undefined)
      leftOut.push(
        `the LDAP ${first.kind} ${JSON.stringify(mapping.dn)}: ${why}. It can only get the policy ${LEFT_OUT_NAME}, which denies everything`,
      );
  }
  const standIn = { name: LEFT_OUT_NAME, text: LEFT_OUT_POLICY, needsReview: false, createdAtMs: nowMs, updatedAtMs: nowMs };
  return { mappings, policies: leftOut.length === 0 ? stored : new Map(stored).set(LEFT_OUT_NAME, standIn), leftOut };
}

function whyLeftOut(
  { policies }: MinioMapping,
  others: readonly MinioMapping[],
  unusable: ReadonlySet<string>,
): string | undefined {
  if (others.some((other) => !isDeepStrictEqual(other.policies, policies)))
    return "several spellings of this DN have different policies, and MinIO has applied only one of them";
  if (policies.length > ATTACHED_POLICIES_MAX) return `it has more than ${ATTACHED_POLICIES_MAX} policies`;
  const lost = policies.find((name) => unusable.has(name));
  return lost === undefined ? undefined : `it depends on the policy ${JSON.stringify(lost)}, which is left out`;
}

function isUsable({ name, text }: NamedPolicy): boolean {
  try {
    checkedName("policy", name);
    checkPolicy(text);
    return true;
  } catch (error) {
    if (!(error instanceof UsersError)) throw error;
    return false;
  }
}

export interface MinioKey {
  readonly accessKey: string;
  /** The DN of the owner. */
  readonly parent: string;
  readonly groups: readonly string[];
  /** The name as it was typed when the key was made. */
  readonly typedName: unknown;
}

/**
 * Returns the owner of each key, by access key. MinIO keeps a name and a list of groups for each key, and they may disagree. So
 * they are only shown until the directory has described the person.
 */
export function ownersOf(keys: readonly MinioKey[], nowMs: number): ReadonlyMap<string, Person> {
  const owners = new Map<string, Person>();
  for (const [number, own] of [...Map.groupBy(keys, ({ parent }) => dnKey(parent)).values()].entries()) {
    const dn = normalDn(own[0]?.parent ?? "") ?? "";
    // Lower case sorts last.
    const loginName = (spellingsIn(own).sort().at(-1) ?? ownValues(dn)[0] ?? "").toWellFormed();
    const groups = [...new Set(own.flatMap((key) => key.groups.flatMap((group) => normalDn(group) ?? [])))].sort();
    const blank = unstoredPerson({ loginName, dn, groups, suspension: "unchecked" }, true);
    // Several entries may have had the same login name. `mergeUsers` assigns the final names.
    const person = { ...blank, name: `${blank.name}=${number}`, createdAtMs: nowMs, updatedAtMs: nowMs };
    for (const { accessKey } of own) owners.set(accessKey, person);
  }
  return owners;
}

function spellingsIn(keys: readonly MinioKey[]): string[] {
  return keys.flatMap(({ typedName }) => (typeof typedName === "string" ? typedName : []));
}

/** What changes for those who have used MinIO with LDAP. `disabled` are the local users that were enabled. */
export function ldapWarnings(keys: readonly MinioKey[], disabled: readonly string[]): readonly string[] {
  const odd = keys.filter(({ typedName }) => typeof typedName === "string" && typedName !== typedName.trim().toLowerCase());
  const spelled = odd.map(({ accessKey, typedName }) => `${JSON.stringify(accessKey)} of ${JSON.stringify(typedName)}`);
  return [
    disabled.length > 0 &&
      `MinIO gives its local users no rights while it uses LDAP, so they arrive disabled: ${someOf(disabled.map((name) => JSON.stringify(name)))}. ` +
        "`qdfs user enable NAME` gives one its rights and keys back",
    odd.length > 0 &&
      "qdfs spells a login name as the directory does, and MinIO as it was typed. " +
        `So \${ldap:username} may name another folder for these keys: ${someOf(spelled)}`,
  ].filter((text) => text !== false);
}

function someOf(names: readonly string[]): string {
  const shown = names.slice(0, NAMES_SHOWN_MAX);
  return andList(names.length > shown.length ? [...shown, `${names.length - shown.length} more`] : shown);
}
