/** Reads and caches the rules of buckets for a writer. It may go on without them only if it has last seen that none binds it. */
import type { Client } from "../../client/client.ts";
import type { ReadOptions } from "../../client/types.ts";
import { covers } from "../../core/access/table.ts";
import { codeOf, QdfsError } from "../../core/base/errors.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { bucketName } from "../../core/base/register-name.ts";
import { bindingRules } from "../../core/bucket-settings/binding.ts";
import { type BucketSettings, decodeSettings } from "../../core/bucket-settings/settings.ts";
import { SETTINGS_KNOWN_MS } from "../../core/limits.ts";
import type { Clock } from "../../core/ports.ts";

const BUCKETS_MAX = 10_000;
/** A write that may go on without the settings waits this long for them, and at most for this share of its own time limit. */
const OPTIONAL_READ = { timeoutMs: 2_000, share: 0.25 };

export interface KnownSettings {
  /** The result of the last successful read. */
  readonly settings: BucketSettings | undefined;
  /** Why the last read has failed. */
  readonly failure?: QdfsError;
  /** No read has succeeded, so any rule may bind the writer. */
  readonly isUnknown?: boolean;
  readonly untilMs: number;
}

export function hasBindingRule(settings: BucketSettings | undefined): boolean {
  return settings !== undefined && Object.values(bindingRules(settings)).includes(true);
}

export function mayBind({ settings, isUnknown = false }: KnownSettings): boolean {
  return isUnknown || hasBindingRule(settings);
}

export class KnownRules {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #known = new BoundedCache<string, KnownSettings>(BUCKETS_MAX);
  readonly #reading = new Map<string, Promise<KnownSettings>>();

  constructor(client: Client, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  /** Whether the cache says that the bucket has none of the three rules. */
  hasNone(bucket: string): boolean {
    const known = this.#known.get(bucket);
    if (known === undefined || known.failure !== undefined || this.#clock.monotonicMs() >= known.untilMs) return false;
    const { settings } = known;
    return (settings?.quotaBytes ?? settings?.objectLock?.mode ?? settings?.copyOf) === undefined;
  }

  /** `budgetMs` is the time limit of the write. */
  async of(bucket: string, budgetMs: number): Promise<KnownSettings> {
    const last = this.#known.get(bucket);
    const nowMs = this.#clock.monotonicMs();
    if (last !== undefined && nowMs < last.untilMs) return last;
    const reading = this.#reading.get(bucket) ?? this.#refresh(bucket, last, budgetMs);
    this.#reading.set(bucket, reading);
    // While the settings stay unreadable, a busy writer does not wait for each new attempt.
    const isStillFailing = last?.failure !== undefined && nowMs < last.untilMs + 2 * OPTIONAL_READ.timeoutMs;
    return isStillFailing && !mayBind(last) ? last : await reading;
  }

  async #refresh(bucket: string, last: KnownSettings | undefined, budgetMs: number): Promise<KnownSettings> {
    try {
      // A write that waits for restarting DataNodes must wait for its rules, too, or it would bypass them.
      const isPatient = hasBindingRule(last?.settings) || this.#client.waitsForNodes;
      const shortMs = Math.min(OPTIONAL_READ.timeoutMs, Math.ceil(budgetMs * OPTIONAL_READ.share));
      let known = await this.#attempt(bucket, last, { timeoutMs: isPatient ? budgetMs : shortMs });
      if (known.isUnknown) {
        // What a single replica has is as good as an earlier read, so an outage of the others stops no bucket without rules.
        const { settings, isUnknown } = await this.#attempt(bucket, known, { timeoutMs: shortMs, consistency: "eventual" });
        known = { ...known, settings, isUnknown };
        if (mayBind(known) && !isPatient) known = await this.#attempt(bucket, known, { timeoutMs: budgetMs });
      }
      this.#known.set(bucket, known);
      return known;
    } finally {
      this.#reading.delete(bucket);
    }
  }

  async #attempt(bucket: string, last: KnownSettings | undefined, options: ReadOptions): Promise<KnownSettings> {
    const untilMs = this.#clock.monotonicMs() + SETTINGS_KNOWN_MS;
    try {
      return { settings: await this.#read(`/${bucket}`, options), untilMs };
    } catch (failure) {
      if (!(failure instanceof QdfsError)) throw failure;
      // Whoever may not ask for the rules may not write either, and the refusal of the write says why.
      const isUnknown = (last === undefined || last.isUnknown) && failure.code !== "ACCESS_DENIED";
      return { settings: last?.settings, failure, isUnknown, untilMs };
    }
  }

  async #read(directory: string, options: ReadOptions): Promise<BucketSettings | undefined> {
    const client = this.#client;
    try {
      if (client.grant === undefined || covers(client.grant, directory))
        return decodeSettings((await client.read(bucketName(directory), options)).bytes);
    } catch (error) {
      if (codeOf(error) === "NOT_FOUND" || codeOf(error) === "BAD_PATH") return undefined;
      if (codeOf(error) !== "ACCESS_DENIED") throw error;
    }
    return decodeSettings(await client.bucketRules(directory));
  }
}
