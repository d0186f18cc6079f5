/**
 * A policy that needs a review was written when qdfs saw fewer claims. It must not grant more because it would see them now, so
 * all but the usual claims are unknown to it: an Allow on such a claim does not apply, and a Deny does. Pure.
 */
import { type ClaimSource, claimsUsedBy, isUsualText } from "./claims.ts";
import type { Policy } from "./parse.ts";

const STORE_AGAIN = "the policy sees it only after an administrator has reviewed the policy, and stored it again";

export function withUsualClaimsOnly(claims: ClaimSource): ClaimSource {
  return {
    ...claims,
    opaque: [],
    get: (name) => (isUsualText(name) || claims.get(name) === "any" ? claims.get(name) : undefined),
    whyUnknown: (name) => (isUsualText(name) ? claims.whyUnknown?.(name) : STORE_AGAIN),
    outcomeOf: (name, question) => (isUsualText(name) ? claims.outcomeOf?.(name, question) : undefined),
  };
}

export function reviewWarnings(title: string, policy: Policy): readonly string[] {
  const unknown = claimsUsedBy([policy]).filter((name) => !isUsualText(name));
  return unknown.map(
    (name) =>
      `${title} does not see jwt:${name}, so an Allow on that claim never applies, and a Deny always does. Review the policy, and store it again`,
  );
}
