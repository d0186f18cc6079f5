/** The bucket settings that a mount must respect. Every top-level directory of the cluster is a bucket. */

import type { Client } from "../../client/client.ts";
import type { Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { ownKeepMs } from "../../core/cluster/retention/mirror-keep.ts";
import { SETTINGS_KNOWN_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { BestEffortRequests } from "../buckets/best-effort.ts";
import { bucketOf } from "../buckets/bucket-name.ts";
import { Buckets } from "../buckets/buckets.ts";
import { hasBindingRule } from "../buckets/known-rules.ts";
import { bindingSettings, rulesForFolderToken, WRITE_RULES } from "../buckets/object-writes.ts";
import { RecentValues } from "../buckets/recent.ts";
import { readOnlyRefusal } from "../buckets/rule-guard.ts";

const BUCKETS_MAX = 10_000;
/** How long a write waits for the bucket's settings before it uses the last known ones. */
const TIMEOUT_MS = 1_000;

export class BucketRules {
  readonly #client: Client;
  readonly #buckets: Buckets;
  readonly #log: Runtime["log"];
  readonly #bestEffort: BestEffortRequests;
  readonly #recent: RecentValues<BucketSettings | undefined>;
  /** The result of the last successful read of each bucket's settings. */
  readonly #last = new BoundedCache<
    string,
    { readonly settings?: BucketSettings | undefined; readonly isDenied?: true; readonly isCopy?: boolean }
  >(BUCKETS_MAX);
  readonly #warned = new BoundedCache<string, null>(BUCKETS_MAX);

  constructor(client: Client, runtime: Runtime) {
    this.#client = client;
    this.#buckets = new Buckets(client, runtime);
    this.#log = runtime.log;
    this.#bestEffort = new BestEffortRequests(runtime.timers, TIMEOUT_MS);
    this.#recent = new RecentValues(runtime.clock, SETTINGS_KNOWN_MS);
  }

  /** The settings for a file or marker, at most a second old. Undefined: there are none. @throws QdfsError as a read */
  async of(path: Path): Promise<BucketSettings | undefined> {
    const bucket = bucketOf(path);
    return bucket === undefined ? undefined : await this.#recent.get(bucket, () => this.#read(bucket));
  }

  /** Like `of`, but while the cluster does not answer, it returns the last known settings. Writes to the spool go on then. */
  async lastKnown(path: Path): Promise<BucketSettings | undefined> {
    await this.#bestEffort.ask(() => this.of(path));
    return this.#last.get(bucketOf(path) ?? "")?.settings;
  }

  /** Call this before a change. @throws QdfsError NOT_ALLOWED: the bucket is a mirror's read-only target */
  async requireWritable(path: Path): Promise<void> {
    const bucket = bucketOf(path);
    if (bucket === undefined) return;
    const isRead = await this.#bestEffort.ask(() => this.of(path).then(() => true));
    const { settings, isCopy } = this.#last.get(bucket) ?? {};
    if (settings?.copyOf !== undefined) throw readOnlyRefusal(bucket);
    if (isCopy) this.#warnOnce("the bucket is the target of a mirror, and may now differ from its source", bucket);
    if (!isRead && !hasBindingRule(settings))
      this.#warnOnce("the bucket's settings cannot be read, so writes may bypass its rules", bucket);
  }

  /** Call this before a version is stored. @throws QdfsError as `requireWritable`; as `of` if a rule may bind all writers */
  async requireStorable(path: Path): Promise<void> {
    const last = this.#last.get(bucketOf(path) ?? "");
    if (last === undefined || hasBindingRule(last.settings)) await this.of(path);
    await this.requireWritable(path);
  }

  #warnOnce(message: string, bucket: string): void {
    if (this.#warned.get(`${bucket}/${message}`) === undefined) this.#log.warn(message, { bucket });
    this.#warned.set(`${bucket}/${message}`, null);
  }

  async #read(bucket: string): Promise<BucketSettings | undefined> {
    try {
      const stored = await this.#buckets.readSettings(bucket);
      const settings = stored && bindingSettings(WRITE_RULES.mount, stored);
      if (ownKeepMs(settings?.keep) && !ownKeepMs(this.#last.get(bucket)?.settings?.keep))
        this.#log.warn("the bucket keeps every write-back (--keep), so logs and databases can take much space", { bucket });
      this.#last.set(bucket, { settings, isCopy: stored?.copyOf !== undefined });
      return settings;
    } catch (error) {
      const settings = await rulesForFolderToken(this.#client, WRITE_RULES.mount, bucket, error);
      if (!this.#last.get(bucket)?.isDenied)
        this.#log.warn("the token does not cover the whole bucket, so only the rules that bind all writers apply", {
          bucket,
        });
      this.#last.set(bucket, { settings, isDenied: true });
      return settings;
    }
  }
}
