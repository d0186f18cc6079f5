/** Short forms of the policies in the tests of claims. */
import { putPolicy } from "../../../../src/frontends/iam/users/changes.ts";

export const rule = (Effect, name, Condition = undefined) => ({
  Effect,
  Action: "s3:GetObject",
  Resource: `arn:aws:s3:::${name}`,
  Condition,
});
export const has = (claim, value) => ({ "ForAnyValue:StringEquals": { [`jwt:${claim}`]: value } });
export const lacks = (claim, value) => ({ StringNotEquals: { [`jwt:${claim}`]: value } });
export const textOf = (...Statement) => JSON.stringify({ Version: "2012-10-17", Statement });
export const stored = (name, ...statements) => putPolicy(name, textOf(...statements));

/** Stores a policy in the old form, which lacks `needsReview`. */
export const storedEarlier =
  (name, ...statements) =>
  (before) => {
    const policy = { name, text: textOf(...statements), createdAtMs: 1, updatedAtMs: 1 };
    return { ...before, policies: new Map(before.policies).set(name, policy) };
  };

/** The IDs of groups as Entra ID sends them, which hardly compress. */
export const groupIds = (count) => Array.from({ length: count }, () => crypto.randomUUID());

/** What Entra ID sends instead of more than 200 groups. */
export const OVERAGE = {
  _claim_names: { groups: "src1" },
  _claim_sources: { src1: { endpoint: "https://graph.invalid/users/1/getMemberObjects" } },
};
