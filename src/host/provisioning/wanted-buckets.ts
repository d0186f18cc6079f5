/** The buckets of `--bucket`, `MINIO_DEFAULT_BUCKETS` and the chart. */
import { backoff, deadline, retry } from "../../core/base/concurrency/retry.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { asQdfsError, BucketError, isUnavailable } from "../../core/bucket-settings/bucket-error.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { ownStoreFlags } from "../../core/doctor/other-port.ts";
import { Buckets } from "../../frontends/buckets/buckets.ts";
import {
  claimOf,
  type ProvisionRecord,
  provisionRegister,
  RECORD_TIMEOUT_MS,
  standingOf,
} from "../../frontends/buckets/provision-record.ts";
import { endLeftOverGrants } from "../../frontends/iam/grants/ending.ts";
import type { AccessWatch } from "./access-watch.ts";
import type { Administrator } from "./administrator.ts";
import { findReasonToStayPrivate } from "./deleted-bucket.ts";
import { among, namesIn } from "./outline.ts";
import { applyOnce, POSTPONED, PUBLIC, type Standing, type Starter, warnNotApplied } from "./start-record.ts";

const LISTING_WAIT_MS = 30_000;

export interface WantedBucket {
  readonly name: string;
  /** Undefined: a new bucket is private, and one that exists stays as it is, unless its source had declared it public. */
  readonly publicRead: boolean | undefined;
  /** It comes from MINIO_DEFAULT_BUCKETS, which may be older than the access that the bucket has in MinIO. */
  readonly isFromMinio?: boolean;
}

/** Decides whether the start goes on without a bucket that could not be provisioned. The caller must then try again later. */
export type PostponeBucket = (name: string, error: unknown) => boolean;

/**
 * Creates the missing buckets and closes the private ones at every start, but only an edit opens an existing bucket. Returns
 * whether the declarations are recorded.
 */
export function provisionBuckets(
  admin: Administrator & Starter,
  wanted: readonly WantedBucket[],
  watch: AccessWatch,
  postpone?: PostponeBucket,
): Promise<boolean> {
  const access = new Map<string, boolean | undefined>();
  for (const { name, publicRead } of wanted) access.set(name, publicRead ?? access.get(name));
  const chosen = new Set(wanted.flatMap(({ name, publicRead, isFromMinio }) => (publicRead && !isFromMinio ? name : [])));
  const declared = new Map([...access].map(([name, publicRead]) => [name, publicRead ? PUBLIC : "not public"]));
  return applyOnce(admin, "buckets", declared, (name, standing) =>
    provisionBucket(admin, { name, publicRead: access.get(name), isFromMinio: !chosen.has(name) }, standing, watch).catch(
      async (error: unknown) => {
        if (postpone !== undefined && (access.get(name) === false || standing === "withdrawn"))
          await requireClosed(admin, name, error);
        if (postpone?.(name, error)) return POSTPONED;
        throw asQdfsError(error, name);
      },
    ),
  );
}

/** A bucket that is declared private is never served while it is public. `failure` is why it could not be provisioned. */
async function requireClosed({ client, runtime }: Administrator, name: string, failure: unknown): Promise<void> {
  if (!(await new Buckets(client, runtime).readSettings(name))?.publicRead) return;
  const error = asQdfsError(failure);
  if (!(error instanceof QdfsError)) throw error;
  throw new QdfsError(
    error.code,
    `the public bucket ${name} cannot be made private, as declared: ${error.message}`,
    error.details,
  );
}

async function provisionBucket(
  admin: Administrator & Starter,
  wanted: WantedBucket,
  standing: Standing,
  watch: AccessWatch,
): Promise<void> {
  const { client, runtime, by, log } = admin;
  const { name, publicRead, isFromMinio } = wanted;
  const buckets = new Buckets(client, runtime);
  const publish = shellCommand`qdfs bucket set ${name} --public read ${ownStoreFlags(client.map)}`;
  const created = await createIfMissing(admin, buckets, wanted, standing);
  if (created?.whyPrivate !== undefined) {
    const what = `the bucket ${name} is declared public, but was created again as a private one`;
    return log.warning(`${what}, because ${created.whyPrivate}. To publish it, run: ${publish}`, {
      notApplied: what,
      command: publish,
    });
  }
  if (created !== undefined && standing !== "edited")
    log.notice(
      `the bucket ${name} was missing, and has been created as declared: ${publicRead ? "anybody may read its objects" : "it is private"}`,
    );
  if (publicRead === undefined) return standing === "withdrawn" ? await endPublicRead(admin, buckets, name, watch) : undefined;
  const settings = await buckets.require(name);
  if (!publicRead && settings.publicGrants !== undefined) await watch.beginClosing(name);
  if (publicRead && settings.publicRead && settings.isPublicByMinioVariable && !isFromMinio)
    await buckets.setPublicRead(name, true, by);
  if (settings.publicRead === publicRead) return;
  if (publicRead && standing !== "edited")
    return warnNotApplied(log, `the bucket ${name} is declared public, but keeps its access`, standing, publish);
  await watch.begin();
  await buckets.setPublicRead(name, publicRead, by, originOf(wanted));
  log.notice(`the bucket ${name} is now ${publicRead ? "public" : "private"}, as declared`);
}

/** What a policy or an ACL grants does not come from the flag, and stays. So does what a provisioning file declares. */
async function endPublicRead(
  { client, by, log }: Administrator & Starter,
  buckets: Buckets,
  name: string,
  watch: AccessWatch,
): Promise<void> {
  if (!(await buckets.require(name)).publicRead) return;
  const record = (await provisionRegister(client).read(RECORD_TIMEOUT_MS))?.value;
  if (record !== undefined && isPublicByFile(record, name)) return;
  await watch.beginClosing(name);
  await buckets.change(name, () => ({ publicRead: false }), by);
  log.notice(`the bucket ${name} is no longer declared public, so its public reading has ended`);
}

function isPublicByFile(record: ProvisionRecord, name: string): boolean {
  const isStated = among(namesIn(...(record.files ?? []).map(({ stated }) => stated)));
  const claim = claimOf(record, "buckets", name, "public", "read");
  return isStated({ kind: "buckets", name, field: "public" }) && standingOf(record, claim) === "latest";
}

function originOf({ isFromMinio }: WantedBucket): Partial<BucketSettings> {
  return isFromMinio ? { isPublicByMinioVariable: true } : {};
}

/** Returns undefined if it exists. A new bucket needs a complete listing, which a cluster may lack just after its start. */
async function createIfMissing(
  { client, runtime, by }: Administrator,
  buckets: Buckets,
  wanted: WantedBucket,
  standing: Standing,
): Promise<{ readonly whyPrivate: string | undefined } | undefined> {
  const { name, publicRead = false } = wanted;
  const exhausted = () => new QdfsError("CLUSTER_WAITING", `the bucket ${name} cannot be created until all DataNodes respond`);
  const limit = deadline(runtime.clock, LISTING_WAIT_MS);
  try {
    return await retry({ limit, on: isUnavailable, between: backoff(runtime, 50, 1_000), exhausted }, async () => {
      const whyPrivate = publicRead && standing !== "edited" ? await findReasonToStayPrivate(client, name) : undefined;
      await buckets.create(
        name,
        by,
        false,
        publicRead && whyPrivate === undefined ? { publicRead, ...originOf(wanted) } : { publicRead: false },
        () => endLeftOverGrants({ client, runtime, by }, [name]),
      );
      return { whyPrivate };
    });
  } catch (error) {
    if (!(error instanceof BucketError) || error.code !== "BucketAlreadyOwnedByYou") throw error;
    return undefined;
  }
}
