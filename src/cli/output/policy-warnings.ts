import type { Output } from "./output.ts";

/** Warns about the statements of a user's policy that never match. The parser is loaded only when there is a policy. */
export async function printPolicyWarnings(output: Output, text: string | null | undefined): Promise<void> {
  if (typeof text !== "string") return;
  const { userPolicyWarnings } = await import("../../frontends/iam/users/policy-warnings.ts");
  for (const warning of userPolicyWarnings("the policy", text)) output.warning(warning, { policyWarning: warning });
}
