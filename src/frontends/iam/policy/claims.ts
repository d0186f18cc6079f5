/**
 * The claims of an OpenID Connect token, as policies use them in `${jwt:CLAIM}` and in conditions on `jwt:CLAIM`. Claims do not
 * change during a session, so they are put into its statements when these are parsed. Whatever evaluates or analyses a statement
 * then sees only ordinary patterns and conditions. The keys `ldap:…` of a person from a directory work in the same way. Pure.
 */
import { claimsAt, valuesIn } from "./claim-paths.ts";

/**
 * The values of each claim, by its name in lower case. An empty list means that the token lacked the claim. A claim without an
 * entry was not recorded at the sign-in, so it might have had any value.
 */
export type Claims = ReadonlyMap<string, readonly string[]>;

/** "any" is for questions about everybody who might sign in. Such statements must not decide real requests. */
export interface ClaimSource {
  get(name: string): readonly string[] | "any" | undefined;
  /** The names that `aws:username` stands for, if not only that of the caller. As a variable, it is the first one. */
  readonly userNames?: readonly string[] | undefined;
  /** The claims that MinIO takes for absent. They must give no right that their absence would not give. */
  readonly hiddenOnMinio?: readonly string[] | undefined;
  /** The claims that are present, but have no values that could be compared. Only the operator Null can decide about them. */
  readonly opaque?: readonly string[] | undefined;
  /** Why `get` has no result for this claim, as a clause for a refusal. */
  whyUnknown?(name: string): string | undefined;
  /** Whether a condition on a claim without recorded values holds, if that is known. `question` identifies the condition. */
  outcomeOf?(name: string, question: string): boolean | undefined;
  /** Hears of each condition on a claim that has several values. */
  noteOutcome?(question: string, holdsFor: (userName: string) => boolean): void;
}

/** The claims that a policy from MinIO can name, apart from `groups`. */
const TEXTS_ON_MINIO = `address aud birthdate client_id email family_name gender given_name iss jti middle_name name nickname
  phone_number picture preferred_username profile scope sub upn website`.split(/\s+/);

/** Whether OpenID Connect defines the claim as a text that needs at most the scopes `profile` and `email`. */
export function isUsualText(name: string): boolean {
  return (TEXTS_ON_MINIO.includes(name) && name !== "address") || name === "azp" || name === "email_verified";
}

/** MinIO ignores such a claim unless it is a string, and `groups` if it has an object. */
export function isHiddenOnMinio(payload: Readonly<Record<string, unknown>>, name: string): boolean {
  const values = Object.entries(payload).flatMap(([spelled, value]) => (spelled.toLowerCase() === name ? [value] : []));
  if (name === "groups") return values.flat().some((value) => typeof value === "object");
  return TEXTS_ON_MINIO.includes(name) && values.some((value) => typeof value !== "string");
}

/** For callers that have signed in with a key. */
export const NO_CLAIMS: ClaimSource = { get: () => [] };
export const ANY_CLAIMS: ClaimSource = { get: () => "any" };

/** No claim that a policy names with `jwt:` has a space in its name. */
export const LDAP_CLAIMS = { user: "ldap user", username: "ldap username", groups: "ldap groups" } as const;

/** The name of the claim in a condition key or a variable. Undefined: the key is about something else. */
export function claimNamedBy(key: string): string | undefined {
  if (/^ldap:(?:user|username|groups)$/i.test(key)) return key.toLowerCase().replace(":", " ");
  return /^jwt:([^\s,{}]+)$/i.exec(key)?.[1]?.toLowerCase();
}

/** The claims that a text uses as variables. */
export function claimVariablesIn(text: string): readonly string[] {
  return [...text.matchAll(/\$\{([^{}]*)\}/g)].flatMap(([, key = ""]) => claimNamedBy(key) ?? []);
}

/** Undefined: the variable is missing. An empty value, or one with a slash, could name the folder of somebody else. */
export function variableValue(claims: ClaimSource, name: string): string | undefined {
  const values = claims.get(name);
  if (values === "any" || values?.length !== 1 || claims.hiddenOnMinio?.includes(name)) return undefined;
  return values.find((value) => value !== "" && !value.includes("/") && value.isWellFormed());
}

interface UsingClaims {
  readonly statements: readonly { readonly usedClaims?: readonly string[] }[];
}

/** The names of the claims that a session with these policies must record. */
export function claimsUsedBy(policies: readonly UsingClaims[]): readonly string[] {
  return [...new Set(policies.flatMap(({ statements }) => statements.flatMap(({ usedClaims = [] }) => usedClaims)))].sort();
}

/** Takes the named claims from a verified token. A name that fits several claims, or an unreadable object, is not recorded. */
export function recordClaims(payload: Readonly<Record<string, unknown>>, names: readonly string[]): Claims {
  const claims = new Map<string, readonly string[]>();
  for (const name of names) {
    const found = claimsAt(payload, name, (spelled) => spelled.toLowerCase());
    const values = found.flatMap(valuesIn);
    if (found.length <= 1 && values.every((value) => value !== undefined)) claims.set(name, values);
  }
  return claims;
}
