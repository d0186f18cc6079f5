/** Reads the named policies of the register `users`, of an export and of a backup. Pure. */
import { createHash } from "node:crypto";
import type { NamedPolicy } from "./model.ts";

interface StoredPolicies {
  readonly policies: readonly (Omit<NamedPolicy, "needsReview"> & { readonly needsReview?: boolean | undefined })[];
  /** Old policies lack `needsReview`. Those that use claims need one unless this list has the digest of their text. */
  readonly reviewedPolicies?: readonly Readonly<Record<"name" | "digest", string>>[] | undefined;
}

export function decodePolicies({ policies, reviewedPolicies = [] }: StoredPolicies): readonly NamedPolicy[] {
  const reviewed = new Map(reviewedPolicies.map(({ name, digest }) => [name, digest]));
  return policies.map((policy) => ({
    ...policy,
    needsReview: policy.needsReview ?? (mayUseClaims(policy.text) && reviewed.get(policy.name) !== digestOf(policy.text)),
  }));
}

/** JSON can spell any letter with an escape. */
function mayUseClaims(text: string): boolean {
  return /jwt:|\\u00[3-7]/i.test(text);
}

function digestOf(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 32);
}
