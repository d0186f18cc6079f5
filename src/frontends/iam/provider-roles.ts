/**
 * Imaginary callers that stand for those who can sign in through a provider, for reports about access. Nobody knows these people
 * in advance, so there is one caller for each way in which a token selects policies. Pure.
 */
import { ANY_CLAIMS, type ClaimSource, LDAP_CLAIMS } from "./policy/claims.ts";
import { listOf, type Statement } from "./policy/parse.ts";
import { type KnownUser, UserDirectory } from "./user-directory.ts";
import { ldapMappings } from "./users/ldap-mappings.ts";
import { isPersonName, LDAP } from "./users/ldap-people.ts";
import type { ProviderRules, Users } from "./users/model.ts";
import { allPolicies, policyNamed } from "./users/named-policies.ts";
import { revokedName, subjectName } from "./users/sign-ins.ts";

export interface ProviderRole {
  /** PROVIDER, or PROVIDER=SUBJECT for somebody whom a policy names. */
  readonly name: string;
  /** Says which tokens are meant, as in `tokens whose groups has "staff"`. */
  readonly selection: string;
  readonly match?: ClaimMatch | undefined;
  readonly caller: KnownUser;
}

/** The claim and the value that a selection names. */
export type ClaimMatch = Readonly<Record<"claim" | "value", string>>;

export const ALL_TOKENS = "every session";

interface Selection {
  readonly selection: string;
  readonly policies: readonly string[];
  readonly match?: ClaimMatch | undefined;
  readonly subject?: string | undefined;
}

export function providerRoles(all: Users, providers: readonly ProviderRules[]): readonly ProviderRole[] {
  const exact = new UserDirectory(all);
  return providers.flatMap((provider) => {
    const general = new UserDirectory(withNameAs(all, `${provider.name}=\${jwt:sub}`));
    return selectionsOf(all, provider).flatMap(({ policies: selected, subject, ...which }): ProviderRole[] => {
      const policies = [...new Set([...provider.rolePolicies, ...selected])];
      const callerIn = (directory: UserDirectory, name: string, claims: ClaimSource = ANY_CLAIMS): KnownUser =>
        directory.ofProvider(provider, { name, policies, claims });
      if (subject !== undefined) {
        const claims: ClaimSource = { get: (claim) => (claim === "sub" ? [subject] : "any") };
        return [{ name: provider.name, ...which, caller: callerIn(exact, subjectName(provider.name, subject), claims) }];
      }
      const named = subjectsNamedIn(policies.map((name) => policyNamed(all, name)?.text).join(), provider.name);
      return [
        { name: provider.name, ...which, caller: callerIn(general, `${provider.name}=(anybody)`) },
        ...named.map((name) => ({ name, ...which, caller: callerIn(exact, name) })),
      ];
    });
  });
}

/** The same for an LDAP directory, with one caller for each person or group that has policies. */
export function directoryRoles(all: Users): readonly ProviderRole[] {
  const mappings = ldapMappings(all);
  if (mappings.length === 0) return [];
  const general = new UserDirectory(withNameAs(all, `\${ldap:username}`));
  const ldapClaims: readonly string[] = Object.values(LDAP_CLAIMS);
  const claims: ClaimSource = { get: (claim) => (ldapClaims.includes(claim) ? "any" : []) };
  const callerWith = (policies: readonly string[]): KnownUser =>
    general.ofProvider({ name: LDAP, isFromMinio: false }, { name: `${LDAP}=(anybody)`, policies, claims });
  return [
    { name: LDAP, selection: ALL_TOKENS, caller: callerWith([]) },
    ...mappings.map(({ kind, dn, policies }) => ({
      name: LDAP,
      selection: kind === "group" ? `the members of ${dn}` : `the person ${dn}`,
      match: { claim: kind, value: dn },
      caller: callerWith(policies),
    })),
  ];
}

function selectionsOf(all: Users, { policyClaim, grants }: ProviderRules): readonly Selection[] {
  const having = (claim: string, value: string): string => `tokens whose ${claim} has ${JSON.stringify(value)}`;
  const byClaim =
    policyClaim === undefined ? [] : allPolicies(all).map(({ name }) => ({ claim: policyClaim, value: name, policy: name }));
  const groups = [...Map.groupBy([...grants, ...byClaim], ({ claim, value }) => having(claim, value))];
  return [
    { selection: ALL_TOKENS, policies: [] },
    ...groups.map(([selection, group]) => ({
      selection,
      match: group[0] && { claim: group[0].claim, value: group[0].value },
      policies: group.map(({ policy }) => policy),
      subject: group.find(({ claim }) => claim === "sub")?.value,
    })),
  ];
}

/** The name of an unknown person can be almost any, so it is analysed like a claim. */
function withNameAs(all: Users, variable: string): Users {
  const rewritten = (text: string): string => text.replace(/\$\{aws:user(?:name|id)\}/gi, () => variable);
  return { ...all, policies: new Map([...all.policies].map(([name, one]) => [name, { ...one, text: rewritten(one.text) }])) };
}

/** Whether the name is PROVIDER=SUBJECT for a provider in use, and is encoded as the names of sessions are. */
export function isSubjectOf({ oidc }: Users, name: string): boolean {
  const provider = /^([^=]+)=./s.exec(name)?.[1];
  return oidc?.providers.some((one) => one.name === provider) === true && revokedName(name) === name;
}

/** Whether a bucket policy can name this subject of a provider or person of the directory. Neither needs to be stored. */
export function isExternalPrincipal(all: Users, name: string): boolean {
  return isSubjectOf(all, name) || (isPersonName(name) && name !== `${LDAP}=` && revokedName(name) === name);
}

/** The name in the ID that `UserDirectory.ofProvider` gives a subject. Undefined: the ID is that of a stored user. */
export function subjectWithId(userId: string): string | undefined {
  return /oidc-(.+=.+)$/.exec(userId)?.[1];
}

/** The names of a provider's subjects that the text of a policy has as principals, or as values of conditions. */
export function subjectsNamedIn(text: string, provider: string): readonly string[] {
  const names = text.match(/(?<="|:user\/)[\w.~%=*?-]+(?=")/g) ?? [];
  return [...new Set(names.filter((name) => name.startsWith(`${provider}=`)))];
}

/**
 * Whether a statement that covers both paths for some claims may need different claims for each, as with the home folders of two
 * people. It compares the paths down to the level of the last variable.
 */
export function separatesPeople({ source, usedClaims }: Statement, from: string, to: string): boolean {
  if (usedClaims === undefined) return false;
  return listOf(source.Resource ?? source.NotResource ?? []).some((arn) => {
    const before = /^(.*)\$\{(?:jwt|ldap):/is.exec(arn)?.[1];
    if (before === undefined) return false;
    const levels = /[*?]/.test(before) ? undefined : before.split("/").length + 1;
    return from.split("/", levels).join("/") !== to.split("/", levels).join("/");
  });
}
