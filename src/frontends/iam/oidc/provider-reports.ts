/** What a gateway reports about its providers, for `qdfs doctor`. Only a gateway can tell whether it reaches them. */
import { createHash } from "node:crypto";
import { isExpected } from "../../../core/base/errors.ts";
import type { ProviderReport } from "../../../core/wire/generated/messages.ts";
import { NO_ACCOUNT } from "../signed-sessions.ts";
import { policyNamed } from "../users/named-policies.ts";
import { configuredPolicies } from "../users/sign-ins.ts";
import { summaryOf } from "./config.ts";
import type { Provider } from "./provider.ts";
import type { SingleSignOn } from "./single-sign-on.ts";
import { quoteUntrusted } from "./token.ts";

/** This also records the providers in the cluster, and fetches keys that are due, so that a sign-in rarely waits for either. */
export function providerReports(sso: SingleSignOn): Promise<readonly ProviderReport[]> {
  return Promise.all(
    sso.providers.map(async (provider) => ({
      name: provider.config.name,
      fingerprint: createHash("sha256")
        .update(JSON.stringify(summaryOf(provider.config)))
        .digest("hex")
        .slice(0, 8),
      problem: (await Promise.all([provider.problem(), problemInCluster(sso, provider)])).find(Boolean) ?? "",
    })),
  );
}

async function problemInCluster(sso: SingleSignOn, { config }: Provider): Promise<string> {
  try {
    const directory = await sso.source.users();
    if (sso.source.register() === undefined) return NO_ACCOUNT;
    const { users } = await sso.withRecordOf(config, directory);
    const missing = configuredPolicies(config).filter((name) => policyNamed(users, name) === undefined);
    return missing.length === 0
      ? ""
      : `The provider ${config.name} grants policies that do not exist: ${quoteUntrusted(missing)}.`;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return ""; // other findings say why the users cannot be read
  }
}
