/**
 * Settings, policies and users are cached for a second, and a change is answered only when no old copy is left. The gateways on
 * one port form a *cache group*. In a cluster with one DataNode, they drop their copies instead of waiting for that second (P64).
 */

import { sleep } from "../../core/base/concurrency/sleep.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { SETTINGS_KNOWN_MS } from "../../core/limits.ts";
import type { Timers } from "../../core/ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import type { Peers } from "./peers.ts";

/** This process's part of a cache group. Every cache that is filled through its client must follow `generation`. */
export class CacheGroup {
  /** All members send this ID with their reads of settings. */
  readonly id: string;
  readonly #timers: Timers;
  readonly #dropOthers: () => Promise<boolean>;
  readonly #holds = new Set<object>();
  /** Each function is called with every hold that ends. */
  readonly #waiting = new Set<(ended: object) => void>();
  #generation = 0;

  /** `dropOthers` resolves to true if `drop` has succeeded in every other process that has this ID. */
  constructor(id: string, timers: Timers, dropOthers: () => Promise<boolean> = async () => true) {
    this.id = id;
    this.#timers = timers;
    this.#dropOthers = dropOthers;
  }

  /** A cached value is valid only in the generation in which its read began. */
  get generation(): number {
    return this.#generation;
  }

  /** Registers work that may act on the settings that it has seen, until the returned function is called. */
  hold(): () => void {
    const hold = {};
    this.#holds.add(hold);
    return () => {
      this.#holds.delete(hold);
      for (const onEnd of this.#waiting) onEnd(hold);
    };
  }

  /** Invalidates the caches of this process. Resolves to true when all earlier holds have ended, or to false after a second. */
  async drop(): Promise<boolean> {
    this.#generation += 1;
    const earlier = new Set(this.#holds);
    if (earlier.size === 0) return true;
    return await new Promise((resolve) => {
      const finish = (): void => {
        cancel();
        this.#waiting.delete(onEnd);
        resolve(earlier.size === 0);
      };
      const onEnd = (ended: object): void => {
        if (earlier.delete(ended) && earlier.size === 0) finish();
      };
      const cancel = this.#timers.after(SETTINGS_KNOWN_MS, finish);
      this.#waiting.add(onEnd);
    });
  }

  /** Runs `drop` in all members, and returns whether all have succeeded. */
  async dropEverywhere(): Promise<boolean> {
    return (await Promise.all([this.drop(), this.#dropOthers()])).every(Boolean);
  }
}

/** Returns true if no process has cached settings from before this call any more. */
export async function dropCachedSettings(group: CacheGroup | undefined, map: ClusterMap, peers: Peers): Promise<boolean> {
  const [node, other] = map.nodes;
  if (group === undefined || node === undefined || other !== undefined) return false;
  const asking = peers.call(node.number, { number: 0 }, { uncache: { cacheGroup: group.id } }, SETTINGS_KNOWN_MS);
  const [answer, isDropped] = await Promise.all([asking.catch(ignoreFailure), group.dropEverywhere()]);
  return isDropped && answer?.uncached?.exclusive === true;
}

interface CachingClient {
  readonly cacheGroup: CacheGroup | undefined;
  dropCachedSettings(): Promise<boolean>;
}

/** Call this after a change is stored. It resolves when no cache holds the earlier state, at the latest after `knownMs`. */
export async function untilUncached(client: CachingClient, timers: Timers, knownMs: number): Promise<void> {
  const expired = sleep(timers, knownMs);
  if (client.cacheGroup === undefined) return await expired;
  await Promise.race([expired, client.dropCachedSettings().then((isDropped) => (isDropped ? undefined : expired))]);
}
