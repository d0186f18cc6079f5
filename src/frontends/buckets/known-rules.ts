/** Reads and caches the rules of buckets for a writer that goes on without them, unless it has last seen one that binds it. */
import type { Client } from "../../client/client.ts";
import { covers } from "../../core/access/table.ts";
import { codeOf, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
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
  readonly failure?: string;
  readonly untilMs: number;
}

export function hasBindingRule(settings: BucketSettings | undefined): boolean {
  return settings !== undefined && Object.values(bindingRules(settings)).includes(true);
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
    const isBound = hasBindingRule(last?.settings);
    // A write that waits for restarting DataNodes must wait for its rules, too, or it would bypass them.
    const timeoutMs =
      isBound || this.#client.waitsForNodes
        ? budgetMs
        : Math.min(OPTIONAL_READ.timeoutMs, Math.ceil(budgetMs * OPTIONAL_READ.share));
    const reading = this.#reading.get(bucket) ?? this.#refresh(bucket, last, timeoutMs);
    this.#reading.set(bucket, reading);
    // While the settings stay unreadable, a busy writer does not wait for each new attempt.
    const isStillFailing = last?.failure !== undefined && nowMs < last.untilMs + 2 * OPTIONAL_READ.timeoutMs;
    return isStillFailing && !isBound ? last : await reading;
  }

  async #refresh(bucket: string, last: KnownSettings | undefined, timeoutMs: number): Promise<KnownSettings> {
    const untilMs = this.#clock.monotonicMs() + SETTINGS_KNOWN_MS;
    let known: KnownSettings;
    try {
      known = { settings: await this.#read(`/${bucket}`, timeoutMs), untilMs };
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      known = { settings: last?.settings, failure: messageOf(error), untilMs };
    } finally {
      this.#reading.delete(bucket);
    }
    this.#known.set(bucket, known);
    return known;
  }

  async #read(directory: string, timeoutMs: number): Promise<BucketSettings | undefined> {
    const client = this.#client;
    try {
      if (client.grant === undefined || covers(client.grant, directory))
        return decodeSettings((await client.read(bucketName(directory), { timeoutMs })).bytes);
    } catch (error) {
      if (codeOf(error) === "NOT_FOUND" || codeOf(error) === "BAD_PATH") return undefined;
      if (codeOf(error) !== "ACCESS_DENIED") throw error;
    }
    return decodeSettings(await client.bucketRules(directory));
  }
}
