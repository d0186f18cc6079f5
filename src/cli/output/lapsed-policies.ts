import type { Client } from "../../client/connect.ts";
import type { Output } from "./output.ts";

/** Prints a warning for each bucket policy that allows nothing because its author is gone. */
export async function warnOfLapsedPolicies(client: Client, output: Output): Promise<void> {
  const [{ formatLapsed, lapsedPolicies }, { realRuntime }] = await Promise.all([
    import("../../frontends/iam/policy/authors.ts"),
    import("../../adapters/runtime/runtime.ts"),
  ]);
  for (const lapsed of (await lapsedPolicies(client, realRuntime("quiet"))) ?? [])
    output.warning(formatLapsed(lapsed), { lapsedPolicy: lapsed });
}
