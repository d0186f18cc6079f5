/**
 * Prepares a cluster for S3 clients: its buckets, the account of its users, and its root key. Every way to start a cluster uses
 * this: `qdfs up`, `qdfs server`, and the Helm chart through `qdfs provision`.
 */
import type { AccessReport } from "../../frontends/iam/gains/report.ts";
import { AccessWatch } from "./access-watch.ts";
import type { Administrator } from "./administrator.ts";
import { type RootKeyOptions, storeRootKey } from "./root-key.ts";
import type { StartLog, StartSource } from "./start-record.ts";
import { type PostponeBucket, provisionBuckets, type WantedBucket } from "./wanted-buckets.ts";

export const NO_LOG: StartLog = { notice() {}, warning() {} };

export interface ProvisionOptions extends RootKeyOptions {
  /** All buckets that the source declares. Undefined: this call is not about buckets. */
  readonly buckets?: readonly WantedBucket[] | undefined;
  readonly postponeBucket?: PostponeBucket | undefined;
  readonly source?: StartSource | undefined;
  readonly log?: StartLog | undefined;
}

export interface Provisioned {
  readonly access: AccessReport;
  /** Whether the store remembers the buckets that the source has declared. */
  readonly isRecorded: boolean;
}

/**
 * Idempotent: a call that was interrupted can be repeated. The root key is stored last, because the machines of a new cluster
 * wait for it before they serve. The log names whoever gains access, even if a later step fails.
 * @throws QdfsError ACCESS_DENIED, CLUSTER_WAITING; ALREADY_EXISTS: another account has the access key
 */
export async function provision(admin: Administrator, options: ProvisionOptions): Promise<Provisioned> {
  const { buckets, postponeBucket, source, log = NO_LOG } = options;
  const watch = new AccessWatch(admin);
  let isRecorded = false;
  try {
    if (buckets !== undefined) isRecorded = await provisionBuckets({ ...admin, source, log }, buckets, watch, postponeBucket);
    await storeRootKey(admin, options, log, watch);
  } catch (error) {
    await watch.report(log);
    throw error;
  }
  return { access: await watch.report(log), isRecorded };
}
