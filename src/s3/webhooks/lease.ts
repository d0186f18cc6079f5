/**
 * Decides which gateway notifies a webhook, and stores its progress. Both are in one register, which acts as a lease: the active
 * gateway rewrites it every few seconds. If that stops, another gateway takes over, and resumes at the last position.
 *
 * The clocks need not agree: other gateways check only whether the register has changed, by their own clock. A gateway that
 * was frozen may go on for a moment, although another one has taken over. Then the webhook gets some notifications twice. But it
 * misses none: a gateway replaces only positions that it has read, so they never go back, and none is skipped.
 */

import { codeOf, ignoreFailure, lostRace } from "../../base/errors.ts";
import { webhookName } from "../../base/register-name.ts";
import { pause } from "../../base/sleep.ts";
import { json, StoredValue } from "../../buckets/stored-value.ts";
import { storedId } from "../../buckets/versions.ts";
import { type Progress, type ProgressByBucket, StoredLease } from "../../buckets/webhook-progress.ts";
import type { Client } from "../../client/client.ts";
import type { ExpectedVersion } from "../../client/types.ts";
import { withoutBookmarks } from "../../cluster/position.ts";
import type { Runtime } from "../../ports.ts";

/** How often the active gateway renews its lease by writing the register, and how often the others read it. */
export const BEAT_MS = 5_000;
/** Lease timeout: if the register is unchanged for this long, another gateway takes over. */
const SILENT_MS = 15_000;
const GATEWAY_DIGITS = 16;
/** If the register has no room for all refused objects, it keeps this many of each bucket, for `qdfs doctor`. */
const EXAMPLES_MAX = 3;

interface Stored {
  /** The ID of the gateway that holds the lease. Empty if the last one has released it. */
  readonly gateway: string;
  readonly places: ProgressByBucket;
  readonly version: ExpectedVersion;
}

export class WebhookLease {
  readonly #client: Client;
  readonly #runtime: Runtime;
  readonly #webhook: string;
  readonly #register: string;
  readonly #gateway: string;
  /** What this gateway last wrote. */
  #written: ExpectedVersion | undefined;

  constructor(client: Client, runtime: Runtime, webhook: string) {
    this.#client = client;
    this.#runtime = runtime;
    this.#webhook = webhook;
    this.#register = webhookName(webhook);
    this.#gateway = runtime.random.hex(GATEWAY_DIGITS);
  }

  /** Waits until this gateway has acquired the lease, and returns the stored progress. Undefined if aborted first. */
  async take(signal: AbortSignal): Promise<ProgressByBucket | undefined> {
    const { clock, timers, log } = this.#runtime;
    let seen: string | undefined;
    let seenMs = 0;
    let hasFailed = false;
    while (!signal.aborted) {
      try {
        const stored = await readLease(this.#client, this.#webhook);
        const operationId = stored?.version.random;
        if (operationId !== seen) [seen, seenMs] = [operationId, clock.monotonicMs()];
        const isFree = stored === undefined || ["", this.#gateway].includes(stored.gateway);
        if (isFree || clock.monotonicMs() - seenMs >= SILENT_MS) {
          const { places = {}, version } = stored ?? {};
          await this.#write(this.#gateway, places, version);
          return places;
        }
      } catch (error) {
        if (codeOf(error) === undefined) throw error;
        if (!hasFailed && !lostRace(error)) log.warn("a webhook cannot be notified now", { register: this.#register, error });
        hasFailed ||= !lostRace(error);
      }
      await pause(timers, BEAT_MS, signal);
    }
    return undefined;
  }

  /** Renews the lease and saves the progress. Returns false if another gateway is known to have taken over. */
  async keep(cursors: ProgressByBucket): Promise<boolean> {
    try {
      await this.#write(this.#gateway, cursors, this.#written);
      return true;
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      return !lostRace(error) || (await this.#hasWritten());
    }
  }

  /** Saves the progress and releases the lease, so that another gateway can take over at once. */
  async leave(cursors: ProgressByBucket): Promise<void> {
    // If the write fails, other gateways wait for the lease to expire.
    await this.#write("", cursors, this.#written).catch(ignoreFailure);
  }

  /** Whether the register has changed only because an earlier write succeeded, although there was no answer. */
  async #hasWritten(): Promise<boolean> {
    try {
      const stored = await readLease(this.#client, this.#webhook);
      if (stored?.gateway !== this.#gateway) return false;
      this.#written = stored.version;
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
    }
    return true;
  }

  async #write(gateway: string, cursors: ProgressByBucket, before: ExpectedVersion | undefined): Promise<void> {
    const bytes = encodeLease(gateway, cursors, this.#client.map.policy.inlineLimitBytes);
    const condition = before === undefined ? { ifAbsent: true } : { ifVersion: before };
    const { version, random } = await this.#client.put(this.#register, bytes, { ...condition, timeoutMs: BEAT_MS });
    this.#written = { version, random };
  }
}

/** Undefined: no gateway has notified this webhook yet. @throws QdfsError CORRUPT, and as a read does */
export async function readLease(client: Client, webhook: string): Promise<Stored | undefined> {
  const stored = await new StoredValue(client, webhookName(webhook), json(StoredLease, "the state of a webhook")).read(BEAT_MS);
  return stored && { ...stored.value, version: storedId(stored.version) };
}

/** Ways to make the register smaller, in the order in which they are tried. None loses a notification, but some repeat them. */
const SHORTENINGS: readonly ((progress: Progress) => Progress)[] = [
  // The bookmarks (P31) of `since` are not needed, because it is only compared.
  (progress) => ({ ...progress, since: withoutBookmarks(progress.since) }),
  ({ refused, ...rest }) => ({
    ...rest,
    ...(refused && { refused: { ...refused, objects: refused.objects.slice(0, EXAMPLES_MAX) } }),
  }),
  ({ since, position }) => ({ since, position }),
  // Without bookmarks, only the SuperNode that issued a position can continue it.
  ({ since, position }) => ({ since, position: withoutBookmarks(position) }),
];

/** Gateways may not store chunks, so the register is shortened as far as necessary to have at most `bytesMax`. */
export function encodeLease(gateway: string, cursors: ProgressByBucket, bytesMax: number): Uint8Array {
  const places = { ...cursors };
  const encode = (value: object): Uint8Array => new TextEncoder().encode(JSON.stringify(value));
  let excessBytes = encode({ gateway, places }).length - bytesMax;
  for (const shorten of SHORTENINGS) {
    for (const [bucket, progress] of Object.entries(places)) {
      if (excessBytes <= 0) break;
      const shorter = shorten(progress);
      places[bucket] = shorter;
      excessBytes -= encode(progress).length - encode(shorter).length;
    }
  }
  return encode({ gateway, places });
}
