/**
 * P63, as a client sees it: at every time inside a bucket's window, each key has what the acknowledged history says. A writer and
 * a reader run throughout, while an operator changes `--keep`, purges, discards and imports, and while clocks and disks fail.
 */

import type { Client } from "../../../client/client.ts";
import type { FileVersion } from "../../../client/types.ts";
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import { codeOf, ignoreFailure, messageOf } from "../../../core/base/errors.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { DAY_MS } from "../../../core/base/units.ts";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import { exactnessAt, windowOf } from "../../../core/cluster/retention/window.ts";
import type { Random } from "../../../core/ports.ts";
import { Buckets } from "../../../frontends/buckets/buckets.ts";
import { protectWindow, WRITE_RULES } from "../../../frontends/buckets/object-writes.ts";
import { keptVersions, storedId } from "../../../frontends/buckets/versions.ts";
import { Windows } from "../../../frontends/buckets/windows.ts";
import type { SimCluster } from "../cluster.ts";
import { between, pick, stream } from "../plan.ts";
import type { Trace } from "../trace.ts";
import type { Violations } from "../violation.ts";

const BUCKET = "kept";
const KEYS = [`/${BUCKET}/hot`, `/${BUCKET}/hot`, `/${BUCKET}/other`];
const [SHORT_MS, LONG_MS] = [5_000, 60_000];
const EVENTS = 3;
const CHECK_MS_MAX = 300_000;
const DISCARD_ALL = { id: "all", prefix: "", tags: {}, discardAfterMs: 1, expireMarkers: true };

/** From `atMs` on, a key had this text. Undefined stands for a deletion. */
interface Entry {
  readonly atMs: number;
  readonly text: string | undefined;
}

export function checkWindow(cluster: SimCluster, seed: number, violations: Violations, trace: Trace): void {
  let isDone = false;
  cluster.startClient("client-window", (client) => {
    if (client === undefined) return;
    new WindowCheck(cluster, client, seed, violations, trace)
      .run()
      .catch((error: unknown) => violations.found("bug", `the check of the window ended with ${messageOf(error)}`))
      .finally(() => {
        isDone = true;
      });
  });
  if (!cluster.runtime.advanceUntil(() => isDone, CHECK_MS_MAX)) violations.found("liveness", "the operator has not finished");
}

class WindowCheck {
  readonly #cluster: SimCluster;
  readonly #client: Client;
  readonly #seed: number;
  readonly #random: Random;
  readonly #violations: Violations;
  readonly #trace: Trace;
  readonly #buckets: Buckets;
  readonly #windows: Windows;
  readonly #history = new Map<string, Entry[]>(KEYS.map((path) => [path, []]));
  #comparisons = 0;
  #isOver = false;

  readonly #events: Readonly<Record<string, () => Promise<unknown>>> = {
    "a longer window": async () => {
      await this.#windows.setKeep(BUCKET, SHORT_MS, "");
      await this.#pause(SHORT_MS);
      await this.#windows.setKeep(BUCKET, LONG_MS, "");
    },
    "off and on": async () => {
      for (const forMs of [0, LONG_MS]) await this.#windows.setKeep(BUCKET, forMs, "");
    },
    purges: async () => {
      const kinds = { trash: true, versions: true };
      await this.#client.purge("/", kinds);
      await this.#pause(1_000);
      const untilMs = this.#client.timeMs() - between(this.#random, 0, 1_000);
      await this.#windows.purge("/", { ...kinds, untilMs, versioned: [`/${BUCKET}`] }, "", this.#say);
    },
    "a discard": async () => {
      const path = pick(KEYS, this.#random.unit());
      const [version] = await this.#oldVersions(path);
      if (version !== undefined) await this.#windows.discard(path, version, "", this.#say);
    },
    "an import": () =>
      this.#windows.rewriting(BUCKET, "", this.#say, async (beforeRewrite) => {
        await beforeRewrite();
        const path = `/${BUCKET}/imported-${this.#history.size}`;
        this.#history.set(path, [{ atMs: this.#client.timeMs(), text: "imported" }]);
        await this.#client.put(path, Buffer.from("imported"), { originalAtMs: this.#client.timeMs() - DAY_MS });
      }),
    "deletions by a gateway": async () => {
      const path = pick(KEYS, this.#random.unit());
      for (const version of await this.#oldVersions(path)) {
        try {
          await protectWindow({ client: this.#client, buckets: this.#buckets }, WRITE_RULES.s3, path, version);
          await this.#client.removeVersion(path, storedId(version));
        } catch (error) {
          if (!(error instanceof BucketError) && codeOf(error) !== "NOT_FOUND") throw error;
        }
      }
    },
    "a full disk": async () => {
      const { files } = pick(this.#cluster.dataHosts, this.#random.unit()).disk;
      const { bytesMax } = files;
      files.bytesMax = 1;
      // Automatic purging spares what was replaced in the last half minute in any case.
      await this.#pause(pick([3_000, 3_000, 40_000], this.#random.unit()));
      files.bytesMax = bytesMax;
    },
    "a wrong clock": async () => {
      const { wall } = pick(this.#cluster.dataHosts, this.#random.unit());
      const stepMs = pick([-400, -1, 1, 400], this.#random.unit()) * DAY_MS;
      wall.skewMs += stepMs;
      await this.#pause(3_000);
      wall.skewMs -= stepMs;
    },
    "a crash": async () => {
      const host = pick(this.#cluster.dataHosts, this.#random.unit());
      this.#cluster.kill(host, "kill");
      await this.#pause(1_000);
      this.#cluster.startDataNode(host);
    },
  };

  constructor(cluster: SimCluster, client: Client, seed: number, violations: Violations, trace: Trace) {
    this.#cluster = cluster;
    this.#client = client;
    this.#seed = seed;
    this.#random = stream(seed, "window");
    this.#violations = violations;
    this.#trace = trace;
    this.#buckets = new Buckets(client, cluster.runtime);
    this.#windows = new Windows(client, cluster.runtime, this.#buckets);
  }

  async run(): Promise<void> {
    for (const { wall } of this.#cluster.dataHosts) wall.skewMs += between(this.#random, 0, 200);
    await this.#buckets.create(BUCKET, "", false, { lifecycle: [DISCARD_ALL] });
    await Promise.all([this.#operate(), this.#write(), this.#read(), this.#collect()]);
    this.#trace.event(`${this.#comparisons} reads of the past were compared`);
    this.#violations.check(this.#comparisons > 0, "liveness", () => "no time of the bucket's past was ever exact");
  }

  async #operate(): Promise<void> {
    await this.#pause(between(this.#random, 1_000, 2_000));
    await this.#windows.setKeep(BUCKET, pick([SHORT_MS, LONG_MS], this.#random.unit()), "");
    for (let count = 0; count < EVENTS; count += 1) {
      await this.#pause(1_500);
      const [name, event] = pick(Object.entries(this.#events), stream(this.#seed, "window event", count).unit());
      this.#say(`the window meets ${name}`);
      await event();
    }
    await this.#pause(1_500);
    this.#isOver = true;
  }

  async #write(): Promise<void> {
    const client = this.#client;
    for (let count = 0; !this.#isOver; count += 1) {
      const path = pick(KEYS, this.#random.unit());
      const entries = this.#history.get(path) ?? [];
      const isDeletion = entries.at(-1)?.text !== undefined && this.#random.unit() < 0.2;
      const text = isDeletion ? undefined : `write ${count}`.padEnd(pick([0, 0, 0, 2_000], this.#random.unit()));
      if (!(await this.#change(path, text))) continue;
      // Without --keep, the lifecycle rule may already have removed a deletion.
      const [current] = await keptVersions({ client }, path, { limit: 1 });
      entries.push({ atMs: current?.writtenAtMs ?? client.timeMs(), text });
      await this.#pause(between(this.#random, 20, 400));
    }
  }

  /**
   * Returns whether the change was made. A purge of many versions can push a slow change out of the file's records, so that its
   * outcome is unknown. Nobody else writes this text, so the content tells.
   */
  async #change(path: string, text: string | undefined): Promise<boolean> {
    try {
      await (text === undefined ? this.#client.remove(path) : this.#client.put(path, Buffer.from(text)));
      return true;
    } catch (error) {
      if (codeOf(error) !== "OUTCOME_UNKNOWN") throw error;
      const read = await ifFound(this.#client.read(path));
      return (read && Buffer.from(read.bytes).toString()) === text;
    }
  }

  /** Reads like a gateway, which has its own cache of the settings, and checks the window again after a read. */
  async #read(): Promise<void> {
    const windows = new Windows(this.#client, this.#cluster.runtime);
    while (!this.#isOver) {
      await this.#pause(400);
      const window = windowOf(await windows.facts(BUCKET));
      if (window === undefined) continue;
      for (const [path, entries] of this.#history) {
        const changesMs = entries.map(({ atMs }) => atMs).filter((atMs) => atMs > window.fromMs);
        for (const atMs of [window.fromMs + 100, pick([window.fromMs, ...changesMs], this.#random.unit())]) {
          // A write that is not acknowledged yet may still appear after the last entry.
          if (atMs >= (entries.at(-1)?.atMs ?? 0)) continue;
          const expected = entries.findLast((entry) => entry.atMs <= atMs)?.text;
          const found = await this.#textAt(path, atMs);
          this.#comparisons += 1;
          if (found === expected || !exactnessAt(await windows.facts(BUCKET), atMs).isExact) continue;
          const [had, has] = [expected, found].map((text) => text?.trim() ?? "nothing");
          this.#violations.found("P63", `at ${atMs}, inside the window, ${path} had ${had}, but its past shows ${has}`);
        }
      }
    }
  }

  async #textAt(path: string, atMs: number): Promise<string | undefined> {
    const { version } = await this.#client.versionAtTime(path, atMs);
    if (version === undefined) return undefined;
    const read = await this.#client.read(path, { version: version.version }).catch(ignoreFailure);
    return read === undefined ? "an unreadable version" : Buffer.from(read.bytes).toString();
  }

  /** The collectors would otherwise run only every ten minutes. */
  async #collect(): Promise<void> {
    while (!this.#isOver) {
      await this.#pause(between(this.#random, 300, 1_000));
      for (const { node } of this.#cluster.dataHosts) node?.workers.wake("lifecycle");
    }
  }

  async #oldVersions(path: string): Promise<readonly FileVersion[]> {
    return (await keptVersions({ client: this.#client }, path, {})).slice(1);
  }

  readonly #say = (text: string): void => this.#trace.event(text);

  #pause(ms: number): Promise<void> {
    return sleep(this.#cluster.runtime.timers, ms);
  }
}
