/**
 * Applies the rules of buckets to every change that a client sends for a command, the library or gRPC. object-writes.ts decides
 * which rules bind the writer. A rule that does not bind it causes a warning if the change bypasses it.
 */

import type { Client } from "../../client/client.ts";
import type { Mutation, MutationDone, WriteGuard } from "../../client/files/mutate.ts";
import type { RuleWarning } from "../../client/types.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { isMarker, markerOf } from "../../core/base/register-name.ts";
import { formatSize } from "../../core/base/units.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { LOCK, withoutLock } from "../../core/cluster/retention/locks.ts";
import { countsOldVersions } from "../../core/cluster/retention/mirror-keep.ts";
import { OPERATION_BUDGET_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { bucketOf } from "./bucket-name.ts";
import { BucketSizes } from "./bucket-sizes.ts";
import { isBucketMarker, refuseIfBucketStays, renewIfBucketStays } from "./emptied.ts";
import { KnownRules, mayBind } from "./known-rules.ts";
import { bindingSettings, defaultRetention, fitsQuota, growthBytes, WRITE_RULES } from "./object-writes.ts";
import { RecentValues } from "./recent.ts";
import { currentVersion } from "./versions.ts";

/** A quota that only causes warnings is not worth a count for each write, so the size of its bucket is cached this long. */
const ESTIMATE_KNOWN_MS = 5_000;
/** A write that fits only without this client's other writes waits for their outcome. After that, the count alone decides. */
const RECOUNT = { afterMs: 200, timesMax: 50 };
const BUCKETS_MAX = 10_000;

/** For each kind of writer: which binding rules it bypasses with a warning, and whether it copies versions with their locks. */
const PURPOSES = {
  write: { bypasses: [], copiesOriginals: false },
  import: { bypasses: [], copiesOriginals: true },
  rollback: { bypasses: ["quota", "unreadableSettings"], copiesOriginals: false },
  recovery: { bypasses: ["quota", "unreadableSettings", "readOnlyCopy"], copiesOriginals: true },
} as const;

export type WritePurpose = keyof typeof PURPOSES;
type Time = Pick<Runtime, "clock" | "timers">;
type CheckMove = (from: Path, to: Path) => Promise<void>;
type Warn = (warning: RuleWarning) => void;

/**
 * Returns a client that obeys the rules of buckets. `warn` is called once for each bucket and rule that a change bypassed.
 * `checkMove` may refuse the move of a directory.
 */
export function withBucketRules(
  client: Client,
  runtime: Time,
  purpose: WritePurpose = "write",
  warn?: Warn,
  checkMove?: CheckMove,
): Client {
  return client.guarded(new RuleGuard(client, runtime, purpose, warn, checkMove));
}

export function readOnlyRefusal(bucket: string): QdfsError {
  const message = `the bucket ${bucket} is a read-only copy of another one, until \`qdfs mirror end\` is run for it`;
  return new QdfsError("NOT_ALLOWED", message, { bucket, rule: "readOnlyCopy" });
}

/** The check of one change. */
interface Check {
  readonly bucket: string;
  readonly settings: BucketSettings | undefined;
  /** The settings without the rules that do not bind this writer. */
  readonly binding: BucketSettings | undefined;
  readonly warnings: RuleWarning[];
  /** Frees the room that is reserved for the change. */
  release?: () => void;
}

class RuleGuard implements WriteGuard {
  readonly #client: Client;
  readonly #purpose: { readonly bypasses: readonly RuleWarning["rule"][]; readonly copiesOriginals: boolean };
  readonly #warn: Warn | undefined;
  readonly #checkMove: CheckMove | undefined;
  readonly #rules: KnownRules;
  readonly #sizes: BucketSizes;
  readonly #estimates: RecentValues<{ usedBytes: number }>;
  readonly #timers: Time["timers"];
  /** Running totals for each bucket, which keep the parallel writes of one command from claiming the same room. */
  readonly #reservations = new BoundedCache<string, { reservedBytes: number; releasedBytes: number }>(BUCKETS_MAX);
  readonly #warned = new Set<string>();

  constructor(client: Client, runtime: Time, purpose: WritePurpose, warn: Warn | undefined, checkMove: CheckMove | undefined) {
    this.#checkMove = checkMove;
    this.#client = client;
    this.#purpose = PURPOSES[purpose];
    this.#warn = warn;
    this.#timers = runtime.timers;
    this.#rules = new KnownRules(client, runtime.clock);
    this.#sizes = new BucketSizes(client, runtime);
    this.#estimates = new RecentValues(runtime.clock, ESTIMATE_KNOWN_MS);
  }

  change(
    mutation: Mutation,
    send: (mutation: Mutation) => Promise<MutationDone>,
    bypassed?: RuleWarning[],
  ): Promise<MutationDone> {
    const { path, change } = mutation;
    const checked = (): Promise<MutationDone> => this.#checked(mutation, send, bypassed);
    if (!change.remove || !isBucketMarker(path) || this.#purpose.copiesOriginals) return checked();
    if (!change.remove.moved) return refuseIfBucketStays(this.#client, path).then(checked);
    // A move cannot be refused at its last step, so the bucket gets a new directory. If that fails, it is listed without one.
    return checked().then(async (done) => {
      await renewIfBucketStays(this.#client, path).catch(ignoreFailure);
      return done;
    });
  }

  #checked(
    mutation: Mutation,
    send: (mutation: Mutation) => Promise<MutationDone>,
    bypassed: RuleWarning[] | undefined,
  ): Promise<MutationDone> {
    const bucket = bucketOf(mutation.path);
    if (bucket === undefined || this.#rules.hasNone(bucket)) return send(mutation);
    return this.#begin(bucket, mutation.budgetMs).then(async (check) => {
      const done = await this.#admitted(check, mutation)
        .then((change) => send({ ...mutation, change }))
        .finally(() => check.release?.());
      for (const warning of check.warnings) this.#report(warning, bypassed);
      return done;
    });
  }

  async beforeUpload(path: Path, sizeBytes: number, budgetMs: number): Promise<void> {
    const bucket = bucketOf(path);
    if (bucket === undefined) return;
    const check = await this.#begin(bucket, budgetMs);
    if (this.#isBoundByQuota(check)) await this.#checkQuota(check, path, sizeBytes);
    check.release?.();
  }

  async beforeDirectoryMove(from: Path, to: Path): Promise<void> {
    await this.#checkMove?.(from, to);
    const bucket = bucketOf(markerOf(to));
    if (bucket === undefined) return;
    const check = await this.#begin(bucket, OPERATION_BUDGET_MS);
    if (this.#isBoundByQuota(check) && !isFreeMove(check, markerOf(from)))
      await this.#checkQuota(check, markerOf(to), (await this.#client.usage(from)).sizeBytes);
    check.release?.();
  }

  /** Applies the rules that hold for every change, including deletions. @throws QdfsError NOT_ALLOWED; as a read */
  async #begin(bucket: string, budgetMs: number): Promise<Check> {
    const known = await this.#rules.of(bucket, budgetMs);
    const { settings, failure } = known;
    const binding = settings && bindingSettings(WRITE_RULES.client, settings);
    const { bypasses } = this.#purpose;
    const warnings: RuleWarning[] = [];
    if (failure !== undefined) {
      const [rule, what] = ["unreadableSettings", `the settings of the bucket ${bucket} cannot be read`] as const;
      if (mayBind(known) && !bypasses.includes(rule))
        throw new QdfsError(failure.code, `${what}, so nothing was done: ${failure.message}`, {
          ...failure.details,
          bucket,
          rule,
        });
      warnings.push({ bucket, rule, message: `${what}, so the change may have bypassed its rules: ${failure.message}` });
    }
    if (binding?.copyOf !== undefined && !bypasses.includes("readOnlyCopy")) throw readOnlyRefusal(bucket);
    if (settings?.copyOf !== undefined) {
      const message = `the bucket ${bucket} is the target of a mirror, and may now differ from its source`;
      warnings.push({ bucket, rule: "readOnlyCopy", message });
    }
    return { bucket, settings, binding, warnings };
  }

  /** Applies the rules for new versions, and returns the change to send. @throws QdfsError STORAGE_FULL, NOT_FOUND */
  async #admitted(check: Check, { path, change }: Mutation): Promise<Mutation["change"]> {
    const { bucket, settings, binding } = check;
    const hasRetention = settings?.objectLock?.mode !== undefined && !this.#purpose.copiesOriginals;
    if (!hasRetention && settings?.quotaBytes === undefined) return change;
    const version = await this.#versionMadeBy(path, change);
    if (version === undefined || (isMarker(path) && version.sizeBytes === 0)) return change;
    if (!(change.copy?.move && isFreeMove(check, change.copy.from))) await this.#checkQuota(check, path, version.sizeBytes);
    if (!hasRetention || version.headers[LOCK.MODE] !== undefined) return change;
    if (binding?.objectLock?.mode === undefined) {
      const message = `the default retention of the bucket ${bucket} does not bind this writer, so the new versions are not locked`;
      check.warnings.push({ bucket, rule: "defaultRetention", message });
      return change;
    }
    const lock = defaultRetention(binding.objectLock, await this.#client.freshTimeMs());
    return withNewVersion(path, change, { ...version, headers: { ...version.headers, ...lock } });
  }

  /** The size and attributes of the version that a change stores. Undefined if it stores no content. */
  async #versionMadeBy(path: Path, { put, copy, restore }: Mutation["change"]): Promise<Version | undefined> {
    const version = (copy ?? restore)?.version;
    if (version === undefined || copy?.facts) return put?.version ?? copy?.facts ?? undefined;
    const from = copy?.from ?? path;
    const source = await this.#client.head(from, { version });
    if (source !== undefined) return { ...source, headers: withoutLock(source.headers) };
    throw new QdfsError("NOT_FOUND", `${from} has no version ${version} to ${copy ? "copy" : "restore"}`, { path: from });
  }

  #isBoundByQuota({ binding }: Check): boolean {
    return binding?.quotaBytes !== undefined && !this.#purpose.bypasses.includes("quota");
  }

  async #checkQuota(check: Check, path: Path, sizeBytes: number, recounts: number = 0): Promise<void> {
    const { bucket, settings } = check;
    if (settings?.quotaBytes === undefined || sizeBytes === 0) return;
    const { quotaBytes } = settings;
    const isBound = this.#isBoundByQuota(check);
    const count = async (): Promise<{ usedBytes: number }> => ({
      usedBytes: isBound ? await this.#sizes.require(bucket, settings) : ((await this.#sizes.of(bucket, settings)) ?? 0),
    });
    const totals = this.#reservations.get(bucket) ?? { reservedBytes: 0, releasedBytes: 0 };
    this.#reservations.set(bucket, totals);
    const countedBytes = totals.releasedBytes; // the count includes all writes that have ended before it begins
    const size = await (isBound ? count() : this.#estimates.get(bucket, count));
    const keepsVersions = countsOldVersions(settings);
    const reserve = (bytes: number): boolean => {
      const pendingBytes = isBound && recounts < RECOUNT.timesMax ? totals.reservedBytes - countedBytes : 0;
      if (!fitsQuota(quotaBytes, size.usedBytes + pendingBytes, bytes)) return false;
      totals.reservedBytes += bytes;
      check.release = (): void => {
        totals.releasedBytes += bytes;
      };
      return true;
    };
    if (reserve(sizeBytes)) {
      size.usedBytes += sizeBytes;
      // The estimate takes overwrites for growth, so it is counted again before it could cause a warning.
      if (!fitsQuota(quotaBytes, size.usedBytes, sizeBytes)) this.#estimates.forget(bucket);
      return;
    }
    const replaced = keepsVersions ? undefined : await currentVersion({ client: this.#client }, path);
    const moreBytes = growthBytes(sizeBytes, replaced, keepsVersions);
    if (reserve(moreBytes)) return;
    if (fitsQuota(quotaBytes, size.usedBytes, moreBytes)) {
      await new Promise<void>((resolve) => this.#timers.after(RECOUNT.afterMs, resolve));
      return await this.#checkQuota(check, path, sizeBytes, recounts + 1);
    }
    const quota = `its quota of ${formatSize(quotaBytes)}`;
    if (isBound) {
      const message = `the bucket ${bucket} has no room for ${path}: ${formatSize(size.usedBytes)} of ${quota} are used`;
      const hint = "delete files, or raise the quota with `qdfs bucket set`";
      throw new QdfsError("STORAGE_FULL", message, { bucket, rule: "quota", quotaBytes, usedBytes: size.usedBytes, hint });
    }
    check.warnings.push({
      bucket,
      rule: "quota",
      message: `the bucket ${bucket} exceeds ${quota}, which does not bind this writer`,
    });
  }

  #report(warning: RuleWarning, bypassed: RuleWarning[] | undefined): void {
    const { bucket, rule } = warning;
    if (!bypassed?.some((one) => one.bucket === bucket && one.rule === rule)) bypassed?.push(warning);
    if (this.#warn === undefined || this.#warned.has(`${bucket}/${rule}`)) return;
    this.#warned.add(`${bucket}/${rule}`);
    this.#warn(warning);
  }
}

/** A move within a bucket takes no room, unless the old name keeps its version. */
function isFreeMove({ bucket, settings }: Check, from: Path): boolean {
  return bucketOf(from) === bucket && settings !== undefined && !countsOldVersions(settings);
}

/** Gives the new version these attributes in the change itself, so that it is never unlocked. A restore becomes a copy. */
function withNewVersion(path: Path, { restore, ...change }: Mutation["change"], version: Version): Mutation["change"] {
  if (change.put) return { ...change, put: { ...change.put, version } };
  const copy = restore ? { ...restore, from: path, random: version.operation.random } : change.copy;
  return { ...change, copy: copy && { ...copy, facts: { ...version, extents: [], claim: null } } };
}
