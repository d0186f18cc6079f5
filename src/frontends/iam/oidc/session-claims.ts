/** What a session keeps of its token's claims, and which claims are unknown to it. Pure. */
import * as v from "valibot";
import { claimsAt, isBelow, valuesIn } from "../policy/claim-paths.ts";
import { type ClaimSource, isHiddenOnMinio, recordClaims } from "../policy/claims.ts";
import type { TokenClaims } from "./config.ts";
import { isTrue, unverifiedClaims } from "./email.ts";

const Names = v.array(v.string());
const Values = v.array(v.tuple([v.string(), v.pipe(Names, v.readonly())]));

export const SessionClaims = v.object({
  claims: Values,
  hiddenOnMinio: v.optional(Names),
  /** See ClaimSource. */
  opaque: v.optional(Names),
  /** The claims that the provider has withheld or does not vouch for, each with the cause. */
  withheld: v.optional(v.array(v.tuple([v.string(), v.picklist(["token", "scope", "address"])]))),
  /** If lists of values are too long for a session, it has the outcomes of the conditions on them instead. */
  outcomes: v.optional(v.array(v.tuple([v.string(), v.boolean()]))),
});
export type SessionClaims = Readonly<v.InferOutput<typeof SessionClaims>>;
export type WithheldClaims = NonNullable<SessionClaims["withheld"]>;

const REASONS = {
  token: "the provider has left it out of the token, as Entra ID does with more than 200 groups",
  scope: "the web console did not ask for the scope of that name, or the provider did not grant it",
  address: "it has an address that the provider has not verified",
  opaque: "it is an object, or several claims have that name. The policy must name one field, as in jwt:realm_access.roles",
  session: "the session did not record it. If the policy has changed since the sign-in, sign in again",
} as const;

const lowerCase = (name: string): string => name.toLowerCase();

/** What the provider's scopes mean for a sign-in to the web console. */
export interface Scopes {
  /** The scopes that the provider offers, and that the console did not ask for or did not get. */
  readonly lacking: readonly string[];
}

/** Those of the claims at `paths` whose true values the token does not show. */
export function withheldClaims(token: TokenClaims, paths: readonly string[], scopes: Scopes | undefined): WithheldClaims {
  // Where a token must fit into a URL, Entra ID sends `hasgroups` instead of an entry in `_claim_names`.
  const listed = [...Object.keys(token._claim_names ?? {}), ...(isTrue(token.hasgroups) ? ["groups"] : [])];
  const unverified = unverifiedClaims(token).map(lowerCase);
  const isSent = (name: string): boolean => claimsAt(token, name, lowerCase).some((value) => value !== null);
  const hasValues = (name: string): boolean => claimsAt(token, name, lowerCase).flatMap(valuesIn).length > 0;
  return [...new Set(paths.map(lowerCase))].flatMap((path): WithheldClaims => {
    const isAmong = (names: readonly string[], has: (name: string) => boolean): boolean =>
      names.map(lowerCase).some((name) => isBelow(path, name) && !has(name) && !has(path));
    if (unverified.includes(path)) return [[path, "address"]];
    return isAmong(listed, hasValues) ? [[path, "token"]] : isAmong(scopes?.lacking ?? [], isSent) ? [[path, "scope"]] : [];
  });
}

/** Undefined: the claim has not been withheld. */
export function whyWithheld(withheld: WithheldClaims | undefined, path: string): string | undefined {
  const cause = withheld?.find(([name]) => name === lowerCase(path))?.[1];
  return cause && REASONS[cause];
}

/** Records the claims `used`, whose names are in lower case. */
export function sessionClaims(
  token: TokenClaims,
  used: readonly string[],
  withheld: WithheldClaims,
  isFromMinio: boolean,
): SessionClaims {
  const shown = used.filter((name) => whyWithheld(withheld, name) === undefined);
  const recorded = recordClaims(token, shown);
  const opaque = shown.filter((name) => !recorded.has(name) && claimsAt(token, name, lowerCase).some((one) => one !== null));
  return {
    claims: [...recorded],
    hiddenOnMinio: isFromMinio ? used.filter((claim) => isHiddenOnMinio(token, claim)) : undefined,
    ...(opaque.length > 0 && { opaque }),
    ...(withheld.length > 0 && { withheld }),
  };
}

/**
 * Replaces each list of several values by the outcomes of the conditions on it, so that the size of a session does not depend on
 * the number of groups. `bind` must put the claims into all policies of the session.
 */
export function withOutcomes(full: SessionClaims, userName: string, bind: (claims: ClaimSource) => void): SessionClaims {
  const source = claimSourceOf(full);
  const isList = (name: string): boolean => (source.get(name)?.length ?? 0) > 1;
  const outcomes = new Map<string, boolean>();
  bind({ ...source, noteOutcome: (question, holdsFor) => outcomes.set(question, holdsFor(userName)) });
  return { ...full, claims: full.claims.filter(([name]) => !isList(name)), outcomes: [...outcomes] };
}

export function claimSourceOf({ claims, hiddenOnMinio, opaque, withheld, outcomes }: SessionClaims): ClaimSource {
  const [values, known] = [new Map(claims), new Map(outcomes)];
  return {
    get: (name) => values.get(name),
    hiddenOnMinio,
    opaque,
    whyUnknown: (name) => whyWithheld(withheld, name) ?? (opaque?.includes(name) ? REASONS.opaque : REASONS.session),
    outcomeOf: (_, question) => known.get(question),
  };
}
