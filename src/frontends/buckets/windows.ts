/**
 * Sets `--keep` on buckets, and reads and moves their windows (core/cluster/retention/window.ts). A window never overstates: it
 * opens only after all servers keep versions, and it shrinks everywhere before anything in it is deleted or added.
 */
import type { Client } from "../../client/client.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import type { Keep } from "../../core/cluster/retention/mirror-keep.ts";
import { earliestKeptMs, type WindowClocks, type WindowFacts } from "../../core/cluster/retention/window.ts";
import { SETTINGS_KNOWN_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { Buckets } from "./buckets.ts";
import { completeAtMs, Mirrors } from "./mirrors.ts";

type Ports = Pick<Runtime, "clock" | "timers">;

export class Windows {
  readonly #client: Client;
  readonly #runtime: Ports;
  readonly #buckets: Buckets;

  constructor(client: Client, runtime: Ports, buckets: Buckets = new Buckets(client, runtime)) {
    this.#client = client;
    this.#runtime = runtime;
    this.#buckets = buckets;
  }

  /** The input of `windowOf` and `exactnessAt`. Without `clocks`, it asks every DataNode for its time. */
  async facts(name: string, clocks?: WindowClocks): Promise<WindowFacts> {
    const known = clocks ?? (await this.#client.clocks());
    const { keep, copyOf } = (await this.#buckets.settings(name)) ?? {};
    if (keep === undefined || (keep.isOwn && copyOf === undefined)) return { keep, clocks: known };
    const state = await new Mirrors(this.#client, this.#runtime).state(name);
    return { keep, clocks: known, completeAtMs: state === undefined ? 0 : completeAtMs(state) };
  }

  /**
   * Makes the bucket keep its past for `forMs`, or no longer if that is 0. It takes a few seconds, and may be repeated.
   * @throws BucketError NoSuchBucket, InvalidBucketState: the bucket has no trash; QdfsError WRONG_STATE: servers are too old
   */
  async setKeep(name: string, forMs: number, by: string): Promise<void> {
    const { keep, copyOf } = await this.#buckets.requireCurrent(name);
    if (forMs === 0 && keep === undefined) return;
    if (forMs > 0) await this.#client.requireFeature("mirrorKeep", "a bucket can keep its past");
    const { fastestMs } = await this.#client.clocks();
    await this.store(name, forMs, by, (running) => ({ isOwn: true, beganAtMs: running?.beganAtMs ?? fastestMs }));
    // The mirror opens the window of its copy when that is complete.
    if (copyOf === undefined) await this.open(name, by);
  }

  /** Stores a new length, and the fields that `more` returns. An open window stays open for what both lengths cover. */
  async store(name: string, forMs: number, by: string, more?: (running: Keep | undefined) => Partial<Keep>): Promise<void> {
    const before = (await this.#buckets.readSettings(name))?.keep;
    const shrink = async (): Promise<void> => {
      if (before?.sinceMs === undefined || before.forMs === forMs) return;
      if (forMs === 0) await this.close(name, by);
      else await this.moveStart(name, earliestKeptMs(Math.min(before.forMs, forMs), await this.#client.clocks()), by);
    };
    const changed = (keep: Keep | undefined): Keep => {
      const running = forMs > 0 && isRunning(keep) ? keep : undefined;
      // If another operator has changed the length meanwhile, it is unknown what was kept.
      const sinceMs = running?.forMs === before?.forMs ? running?.sinceMs : undefined;
      return { ...running, ...more?.(running), forMs, sinceMs };
    };
    await shrink();
    await this.#buckets.changeEverywhere(name, ({ keep }) => ({ keep: changed(keep) }), by);
    // The collectors have used the old length until now.
    await shrink();
  }

  /** Opens the window now, unless it is open or the bucket keeps nothing. All servers must already know that it keeps versions. */
  async open(name: string, by: string): Promise<void> {
    const seen = (await this.#buckets.readSettings(name))?.keep;
    if (!isRunning(seen) || seen.sinceMs !== undefined) return;
    const { fastestMs } = await this.#client.clocks();
    const isSame = (keep: Keep): boolean => isRunning(keep) && keep.beganAtMs === seen.beganAtMs;
    await this.#setStart(name, by, (keep) => (isSame(keep) ? Math.max(keep.sinceMs ?? 0, fastestMs) : keep.sinceMs));
  }

  /** Makes no time exact until `open`. Versions are still kept. Returns whether the window was open. */
  async close(name: string, by: string): Promise<boolean> {
    return await this.#setStart(name, by, () => undefined);
  }

  /** Call this before versions that were current before `toMs` are deleted. Returns whether the start of a window has moved. */
  async moveStart(name: string, toMs: number, by: string): Promise<boolean> {
    return await this.#setStart(name, by, ({ sinceMs }) => (sinceMs === undefined ? undefined : Math.max(sinceMs, toMs)));
  }

  /**
   * Runs work that changes the bucket's past, such as writes with original times. The window is closed meanwhile, and starts again
   * afterwards. If the process dies, it stays closed until the work or `setKeep` is repeated. `say` tells the operator.
   */
  async rewriting<Result>(name: string, by: string, say: (text: string) => void, work: () => Promise<Result>): Promise<Result> {
    if (await this.close(name, by)) say(`this changes the past of the bucket ${name}, so its window (--keep) starts again`);
    try {
      return await work();
    } finally {
      const { keep, copyOf } = (await this.#buckets.readSettings(name)) ?? {};
      // Somebody else may have opened the window meanwhile.
      if (keep?.sinceMs !== undefined) await this.moveStart(name, (await this.#client.clocks()).fastestMs, by);
      else if (keep?.isOwn && copyOf === undefined) {
        await sleep(this.#runtime.timers, SETTINGS_KNOWN_MS);
        await this.open(name, by);
      }
    }
  }

  /** Resolves when all servers know the new start. Returns false if it is the old one. */
  async #setStart(name: string, by: string, startOf: (keep: Keep) => number | undefined): Promise<boolean> {
    const seen = (await this.#buckets.readSettings(name))?.keep;
    if (seen === undefined || startOf(seen) === seen.sinceMs) return false;
    await this.#buckets.changeEverywhere(name, ({ keep }) => ({ keep: keep && { ...keep, sinceMs: startOf(keep) } }), by);
    return true;
  }
}

/** Whether versions that are superseded now are kept. */
function isRunning(keep: Keep | undefined): keep is Keep {
  return keep !== undefined && keep.forMs > 0 && keep.endedAtMs === undefined;
}
