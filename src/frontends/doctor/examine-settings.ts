/** Examines buckets, policies, users and webhooks, for `qdfs doctor` and the overview of the web console. */

import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import { outcomeOf } from "../../core/doctor/exposure.ts";
import { nodesNeedingKeepFree } from "../../core/doctor/keep-free.ts";
import { answering, ledStatus, type Observations } from "../../core/doctor/observations.ts";
import { mayNeedAutoPurge } from "../../core/doctor/trash.ts";
import type { Runtime } from "../../core/ports.ts";
import { bucketOf } from "../buckets/bucket-name.ts";
import { Buckets } from "../buckets/buckets.ts";
import { keepsRecentVersions } from "../buckets/large-files.ts";
import { bucketsWithPausedRules } from "../buckets/paused-rules.ts";
import { provisionProblems } from "../buckets/provision-record.ts";
import { publicAcls } from "../buckets/public-acls.ts";
import { unfinishedRestores } from "../buckets/restore-record.ts";
import { unboundRulesOf } from "../buckets/unbound-rules.ts";
import { endedAllows } from "../iam/ended-allows.ts";
import { allPolicies, lapsedPolicies, type PolicyReader } from "../iam/policy/authors.ts";
import { publicWrites } from "../iam/reach/public.ts";
import { usersProblem } from "../iam/users/account.ts";
import { invalidBuckets } from "./invalid-buckets.ts";
import { keepingBuckets } from "./keeping-buckets.ts";
import { trashOfBuckets } from "./large-trash.ts";
import { purgeableBytes } from "./purgeable.ts";
import { storedPolicyWarnings } from "./stored-policy-warnings.ts";
import { webhookDelays } from "./webhook-delays.ts";
import { webhookRefusals } from "./webhook-refusals.ts";

/** Undefined during an outage, when listing the buckets would only wait for a timeout. */
export async function examineSettings(
  client: Client,
  runtime: Runtime,
  observations: Observations,
): Promise<Partial<Observations> | undefined> {
  if (ledStatus(observations) === undefined) return undefined;
  const live = answering(observations);
  if (live.size < observations.nodes.size) {
    // Each check may wait for the silent DataNode, so only the one runs whose finding cannot wait for the repair.
    const isReadable = outcomeOf(observations.map, live).unreadable.length === 0;
    return isReadable ? { publicWrites: await publicWrites(client, runtime) } : undefined;
  }
  // All checks share one read of the buckets and of their policies.
  const listing = new Buckets(client, runtime).list();
  const lister = { list: () => listing };
  let policies: ReturnType<PolicyReader> | undefined;
  const readPolicies: PolicyReader = () => (policies ??= allPolicies(client, runtime, lister));
  const buckets = await listing.catch((error: unknown) => ignoreFailure(asQdfsError(error)));
  const byName = new Map(buckets?.map((bucket) => [bucket.name, bucket]));
  return {
    publicWrites: await publicWrites(client, runtime, lister),
    purgeableBytes:
      mayNeedAutoPurge(observations) || nodesNeedingKeepFree(observations).length > 0
        ? await purgeableBytes(client, runtime)
        : undefined,
    publicAcls: await publicAcls(client, runtime, lister),
    endedAllows: await endedAllows(client, runtime, readPolicies),
    lapsedPolicies: await lapsedPolicies(client, runtime, readPolicies),
    invalidBuckets: await invalidBuckets(client, runtime, lister),
    keeping: await keepingBuckets(client, runtime, lister),
    withFewerVersions:
      buckets &&
      observations.files?.large?.filter(({ path }) => keepsRecentVersions(byName.get(bucketOf(path) ?? ""), client.timeMs())),
    bucketTrash: await trashOfBuckets(client, runtime, lister),
    policyWarnings: await storedPolicyWarnings(client, runtime, readPolicies),
    withPausedRules: await bucketsWithPausedRules(client, runtime, lister),
    unfinishedRestores: await unfinishedRestores(client),
    withLeftOut: buckets?.filter(({ leftOut }) => leftOut === "pending").map(({ name }) => name),
    unboundRules: buckets?.flatMap(unboundRulesOf),
    usersProblem: await usersProblem(client, runtime),
    provisionProblems: await provisionProblems(client),
    webhookDelays: await webhookDelays(client, lister),
    refusals: await webhookRefusals(client, runtime, lister),
  };
}
