/**
 * The lease (buckets/lease.ts) that decides which gateway notifies a target. A gateway that takes over resumes at the last
 * stored position, so the target may get some notifications twice, but it misses none.
 *
 * A resting gateway that has no progress to store renews the lease half as often, and says so in the register. Another gateway
 * that waits for the lease objects there. The holder then renews it as usual, so one failed renewal does not lose the lease.
 */

import type { Client } from "../../../client/client.ts";
import { pause } from "../../../core/base/concurrency/sleep.ts";
import { isOperatingFailure } from "../../../core/base/errors.ts";
import { webhookName } from "../../../core/base/register-name.ts";
import { type Progress, type ProgressByBucket, StoredLease } from "../../../core/bucket-settings/webhook-progress.ts";
import { withoutBookmarks } from "../../../core/cluster/map/position.ts";
import type { Runtime } from "../../../core/ports.ts";
import { LEASE_RENEW_MS, Lease, type LeaseCodec } from "../../buckets/lease.ts";
import { json, StoredValue } from "../../buckets/stored-value.ts";

/** If the register has no room for all refused objects, it keeps this many of each bucket, for `qdfs doctor`. */
const EXAMPLES_MAX = 3;

/** A resting gateway skips a renewal only if the last one is younger than this, so it skips every other one. */
const RESTING_SKIP_MS = 1.5 * LEASE_RENEW_MS;

interface Stored {
  readonly gateway: string;
  readonly pace?: string | undefined;
  readonly places: ProgressByBucket;
}

const CODEC: LeaseCodec<Stored> = {
  holderOf: ({ gateway }) => gateway,
  withHolder: ({ places, pace }, gateway) => ({ gateway, places, pace }),
};

export class WebhookLease {
  readonly #runtime: Runtime;
  readonly #register: string;
  readonly #lease: Lease<Stored>;

  constructor(client: Client, runtime: Runtime, target: string) {
    this.#runtime = runtime;
    this.#register = webhookName(target);
    this.#lease = new Lease(runtime, webhookRegister(client, target), CODEC, { timeoutMs: LEASE_RENEW_MS });
  }

  /**
   * Waits until `prepare` has succeeded and this gateway has acquired the lease, and returns the stored progress. Undefined if
   * aborted first.
   */
  async take(signal: AbortSignal, prepare?: () => Promise<unknown>): Promise<ProgressByBucket | undefined> {
    const { timers, log } = this.#runtime;
    for (let hasFailed = false; !signal.aborted; await pause(timers, LEASE_RENEW_MS, signal)) {
      try {
        await prepare?.();
        const found = await this.#lease.read();
        const stored = await this.#lease.tryAcquire(found, { gateway: "", places: found?.value.places ?? {} });
        if (stored !== undefined) return stored.places;
        if (found?.value.pace === "resting") await this.#lease.amend(found, { ...found.value, pace: "awaited" });
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        if (!hasFailed) log.warn("a target cannot be notified now", { register: this.#register, error });
        hasFailed = true;
      }
    }
    return undefined;
  }

  /** As `Lease.whileHeld`. `places` returns the progress to store. */
  whileHeld(work: (lost: AbortSignal) => Promise<void>, places: () => ProgressByBucket): Promise<void> {
    const { clock, rest } = this.#runtime;
    let last = { text: "", atMs: 0 };
    const renew = async (): Promise<void> => {
      const progress = places();
      const now = { text: JSON.stringify(progress), atMs: clock.monotonicMs() };
      const isResting = rest.isResting && now.text === last.text;
      if (isResting && now.atMs - last.atMs < RESTING_SKIP_MS && (await this.#isUnawaited())) return;
      const paceOf = ({ pace }: Stored) => (pace === "awaited" ? pace : isResting ? "resting" : undefined);
      await this.#lease.update((before) => ({ ...before, places: progress, pace: paceOf(before) }));
      last = now;
    };
    return this.#lease.whileHeld(work, { progress: () => ({ places: places() }), renew });
  }

  async #isUnawaited(): Promise<boolean> {
    const stored = (await this.#lease.read())?.value;
    return this.#lease.isHeldIn(stored) && stored.pace === "resting";
  }
}

function webhookRegister(client: Client, target: string): StoredValue<Stored> {
  return new StoredValue<Stored>(client, webhookName(target), {
    ...json(StoredLease, "the state of a notification target"),
    encode: ({ gateway, places, pace }) => encodeLease(gateway, places, client.map.policy.inlineLimitBytes, pace),
  });
}

/** Undefined: no gateway has notified this target yet. @throws QdfsError CORRUPT, and as a read does */
export async function readLease(client: Client, target: string): Promise<Stored | undefined> {
  return (await webhookRegister(client, target).read(LEASE_RENEW_MS))?.value;
}

/** Ways to make the register smaller, in the order in which they are tried. None loses a notification, but some repeat them. */
const SHORTENINGS: readonly ((progress: Progress) => Progress)[] = [
  // The bookmarks (P31) of `since` are not needed, because it is only compared.
  (progress) => ({ ...progress, since: withoutBookmarks(progress.since) }),
  ({ refused, ...rest }) => ({
    ...rest,
    ...(refused && { refused: { ...refused, objects: refused.objects.slice(0, EXAMPLES_MAX) } }),
  }),
  ({ since, position, waitingSinceMs }) => ({ since, position, waitingSinceMs }),
  // Without bookmarks, only the SuperNode that issued a position can continue it.
  ({ since, position }) => ({ since, position: withoutBookmarks(position) }),
];

/** Gateways may not store chunks, so the register is shortened as far as necessary to have at most `bytesMax`. */
export function encodeLease(gateway: string, cursors: ProgressByBucket, bytesMax: number, pace?: string): Uint8Array {
  const places = { ...cursors };
  const encode = (value: object): Uint8Array => new TextEncoder().encode(JSON.stringify(value));
  let excessBytes = encode({ gateway, places, pace }).length - bytesMax;
  for (const shorten of SHORTENINGS) {
    for (const [bucket, progress] of Object.entries(places)) {
      if (excessBytes <= 0) break;
      const shorter = shorten(progress);
      places[bucket] = shorter;
      excessBytes -= encode(progress).length - encode(shorter).length;
    }
  }
  return encode({ gateway, places, pace });
}
