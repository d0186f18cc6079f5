/** Names the users, service accounts and bucket policies that get less here than on MinIO, and says how to restore it. Pure. */

import type { NarrowedRights } from "../../../client/user-types.ts";
import { ACTIONS, POLICY_CHANGES } from "../policy/actions.ts";
import { FOR_SOME_CLAIMS } from "../policy/claim-binding.ts";
import { ANY_CLAIMS, type ClaimSource, NO_CLAIMS } from "../policy/claims.ts";
import { bindsCaller } from "../policy/decide.ts";
import { stricterConditions } from "../policy/minio-conditions.ts";
import { type Loss, lossesOf, restoringStatements } from "../policy/minio-rights.ts";
import { listOf, type Policy, type Statement } from "../policy/parse.ts";
import { parseUserPolicy, withClaims } from "../policy/user-dialect.ts";
import { ROOT_USER } from "./changes.ts";
import { ldapMappings, mappingsFor } from "./ldap-mappings.ts";
import { keyOwners } from "./ldap-people.ts";
import { membershipsOf, type ProviderRules, type Users } from "./model.ts";
import { policyNamed } from "./named-policies.ts";
import { configuredPolicies } from "./sign-ins.ts";

const quoted = (value: unknown): string => JSON.stringify(value);
const distinct = <Item>(items: readonly Item[]): Item[] => [...new Set(items)];

/** The statements of a user or of a service account's own policy, and what the holder loses. */
interface Comparison {
  readonly own: readonly Statement[];
  readonly losses: readonly Loss[];
}

/** `all` must have passed `mergeUsers`, which leaves out the policies that cannot be parsed. */
export function narrowedUsers(all: Users): readonly NarrowedRights[] {
  const memberships = membershipsOf(all);
  const keysByUser = Map.groupBy(all.serviceAccounts.values(), ({ user }) => user);
  const compare = cachedComparison(all);
  const keysOf = (user: string, names: readonly string[], compareWith: typeof compare): readonly NarrowedRights[] => {
    const ofUser = compareWith(names);
    const adminActions = user === ROOT_USER ? ["admin:*"] : adminActionsIn(ofUser.own);
    return (keysByUser.get(user) ?? []).flatMap(({ accessKey, policy }) => {
      const title = `the key ${quoted(accessKey)} of the user ${quoted(user)}`;
      const ofKey = policy === undefined ? { ...ofUser, own: [] } : compareWith(names, policy);
      const lost = policy === undefined || adminActions.length === 0 ? adminActions : adminActionsIn(ofKey.own);
      return [...described(title, ofKey), ...adminOfKey(title, lost)].map((one) => ({ user, accessKey, ...one }));
    });
  };
  const ofHolder = (user: string, subject: string, comparison: Comparison): readonly NarrowedRights[] =>
    [...described(subject, comparison), ...adminOfUser(subject, comparison.own)].map((one) => ({ user, ...one }));
  const local = [...all.users.values()].flatMap(({ name: user, policies }) => {
    const ofGroups = (memberships.get(user) ?? []).flatMap((group) => all.groups.get(group)?.policies ?? []);
    const names = distinct([...policies, ...ofGroups]).sort();
    return [...ofHolder(user, `the user ${quoted(user)}`, compare(names)), ...keysOf(user, names, compare)];
  });
  const compareForAnybody = cachedComparison(all, ANY_CLAIMS);
  const mapped = ldapMappings(all).flatMap(({ kind, dn, policies }) =>
    ofHolder(dn, `the LDAP ${kind} ${quoted(dn)}`, compareForAnybody(policies)),
  );
  const ofPeople = keyOwners(all).flatMap((person) => {
    const own = mappingsFor(all, person);
    const names = distinct(own.flatMap(({ policies }) => policies)).sort();
    // Several mappings together can lose a right that none of them loses alone.
    const combined = own.length > 1 ? described(`the user ${quoted(person.name)}`, compareForAnybody(names)) : [];
    return [...combined.map((one) => ({ user: person.name, ...one })), ...keysOf(person.name, names, compareForAnybody)];
  });
  return [...local, ...mapped, ...ofPeople];
}

/** Compares each policy that a token can select. Which of them a token combines is not known. */
export function narrowedForProviders(all: Users, providers: readonly ProviderRules[]): readonly NarrowedRights[] {
  const compare = cachedComparison(all, ANY_CLAIMS);
  const selectable = providers.flatMap((one) =>
    one.policyClaim === undefined ? configuredPolicies(one) : [...all.policies.keys()],
  );
  return distinct(selectable).flatMap((policy) => {
    const [subject, comparison] = [`a provider's session with the policy ${quoted(policy)}`, compare([policy])];
    return [...described(subject, comparison), ...adminOfUser(subject, comparison.own)].map((one) => ({ policy, ...one }));
  });
}

/** MinIO applies the policy of a bucket only to anonymous requests. */
export function narrowedByBucketPolicy(bucket: string, policy: Policy): readonly NarrowedRights[] {
  const own = policy.statements.filter((one) => bindsCaller(one, undefined));
  const losses = lossesOf([own]).filter(
    ({ action, onMinio }) => !POLICY_CHANGES.some((change) => change === action || change === onMinio),
  );
  const found = [...described(`anonymous access to the bucket ${bucket}`, { own, losses })];
  const denying = policy.statements.filter(({ effect }) => effect === "Deny");
  if (denying.length > 0) {
    const denies = denying.map(({ source }) => source);
    const actions = distinct(denying.flatMap((one) => [...one.actions].map((action) => `s3:${action}`)));
    const why = "MinIO applied it only to anonymous requests, but here it binds users, too, and the root key";
    const how = `To exempt them, add the condition {"StringEquals":{"aws:PrincipalType":"Anonymous"}} to ${quoted(denies)}`;
    found.push({ actions, statements: [], denies, what: `the policy of ${bucket} has a Deny. ${why}. ${how}` });
  }
  return found.map((one) => ({ bucket, ...one }));
}

/** Many users have the same policies, so each combination is compared once. */
function cachedComparison(all: Users, claims: ClaimSource = NO_CLAIMS): (names: readonly string[], ofKey?: string) => Comparison {
  const known = new Map<string, Comparison>();
  // An Allow is compared for somebody whose claims meet it.
  const asMet = (one: Statement): Statement =>
    one.effect === "Deny" ? one : { ...one, conditions: one.conditions.filter((condition) => condition !== FOR_SOME_CLAIMS) };
  const parsed = (text: string | undefined) =>
    text === undefined ? [] : withClaims(parseUserPolicy(text, true).statements, claims).map(asMet);
  // A Deny of `*` is parsed into a second statement for the actions outside S3, which has no resources of its own.
  const isOfS3 = ({ actions }: Statement): boolean => actions.size === 0 || ACTIONS.some((action) => actions.has(action));
  return (names, ofKey) => {
    const id = quoted([names, ofKey]);
    const cached = known.get(id);
    if (cached !== undefined) return cached;
    const granting = names.flatMap((name) => parsed(policyNamed(all, name)?.text));
    const own = ofKey === undefined ? granting : parsed(ofKey);
    const comparison = { own, losses: lossesOf(distinct([granting, own]).map((layer) => layer.filter(isOfS3))) };
    known.set(id, comparison);
    return comparison;
  };
}

function described(subject: string, comparison: Comparison): readonly NarrowedRights[] {
  const ofConditions = comparison.own.flatMap(stricterConditions).map(({ statement: { effect, source }, actions, why }) => ({
    actions: actions.map((action) => `s3:${action}`),
    statements: [],
    denies: effect === "Deny" ? [source] : [],
    what: `${subject} may do less than on MinIO, because a condition is stricter here: ${why}. If it needs such requests, relax the condition of ${quoted(source)}`,
  }));
  return [...describedLosses(subject, comparison), ...ofConditions];
}

function describedLosses(subject: string, { own, losses }: Comparison): readonly NarrowedRights[] {
  if (losses.length === 0) return [];
  const ownLosses = losses.filter(({ statement }) => own.includes(statement));
  const statements = restoringStatements(ownLosses);
  const denies = distinct(ownLosses.flatMap(({ statement }) => (statement.effect === "Deny" ? [statement.source] : [])));
  const lacking = distinct(losses.map(({ action, purpose }) => `s3:${action}${purpose === undefined ? "" : ` (${purpose})`}`));
  const sentences = [
    `${subject} may do less than on MinIO, because it lacks ${lacking.join(", ")}`,
    statements.length > 0 && `If it needs that, add to its policy: ${quoted(statements)}`,
    denies.length > 0 && `These statements deny more here, unless you take those actions out of them: ${quoted(denies)}`,
    ownLosses.length < losses.length && "The policies of its user need the change that is listed for that user",
  ];
  const actions = distinct(losses.map(({ action }) => `s3:${action}`));
  return [{ actions, statements, denies, what: sentences.filter(Boolean).join(". ") }];
}

function adminActionsIn(statements: readonly Statement[]): readonly string[] {
  const allowed = statements.flatMap(({ effect, source }) => (effect === "Allow" ? listOf(source.Action ?? []) : []));
  return distinct(allowed.filter((name) => name.startsWith("admin:")));
}

function adminOfUser(subject: string, own: readonly Statement[]): readonly NarrowedRights[] {
  const actions = adminActionsIn(own);
  const denies = own.filter((one) => one.effect === "Deny" && one.actions.has("Manage")).map(({ source }) => source);
  const statements = actions.includes("admin:*") ? [] : [{ Effect: "Allow", Action: ["admin:*"] }];
  if (actions.length === 0 || statements.length + denies.length === 0) return [];
  const steps = [...statements.map((one) => `add ${quoted(one)}`), ...denies.map((one) => `remove ${quoted(one)}`)];
  const why = "because qdfs grants all admin actions or none";
  const what = `${subject} loses ${actions.join(", ")}, ${why}. To let it manage all users and their rights, ${steps.join(" and ")}`;
  return [{ actions, statements, denies, what }];
}

function adminOfKey(subject: string, actions: readonly string[]): readonly NarrowedRights[] {
  const what = `${subject} loses ${actions.join(", ")}, which service accounts never have. Use the root key or a user with admin:*`;
  return actions.length === 0 ? [] : [{ actions, statements: [], denies: [], what }];
}
