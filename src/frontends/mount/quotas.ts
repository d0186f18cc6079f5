/**
 * Enforces bucket quotas on a mount. As on a local disk, the write that exceeds the quota fails, so everything that was accepted
 * before it can still be stored.
 */

import type { Client } from "../../client/client.ts";
import type { Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { countsOldVersions } from "../../core/cluster/retention/mirror-keep.ts";
import type { Runtime } from "../../core/ports.ts";
import { BestEffortRequests } from "../buckets/best-effort.ts";
import { bucketOf } from "../buckets/bucket-name.ts";
import { countedBytes, firstCount, SIZE_TIMEOUT_MS } from "../buckets/bucket-sizes.ts";
import { fitsQuota, growthBytes } from "../buckets/object-writes.ts";
import type { BucketRules } from "./bucket-rules.ts";
import { MountError } from "./errors.ts";
import type { Node } from "./node.ts";

const BUCKETS_MAX = 10_000;
/** How long a bucket's size is cached for `df`, and for further writes to a file that has begun to grow. */
const SIZE_KNOWN_MS = 5_000;

interface Size {
  /** What a SuperNode has counted, plus what this mount has stored since that count began. */
  usedBytes: number;
  /** The total number of bytes that this mount has added to the bucket. */
  addedBytes: number;
  /** When the last count began, by the monotonic clock. */
  countedMs: number;
  keepsVersions: boolean;
  /** Whether a count has ever succeeded. */
  isKnown?: true;
}

export interface Quota {
  readonly quotaBytes: number;
  /** The bucket's usage, including uncommitted changes to open files. */
  readonly usedBytes: number;
}

export class Quotas {
  readonly #client: Client;
  readonly #clock: Runtime["clock"];
  readonly #rules: BucketRules;
  readonly #open: ReadonlySet<Node>;
  readonly #bestEffort: BestEffortRequests;
  readonly #sizes = new BoundedCache<string, Size>(BUCKETS_MAX);

  /** `open`: the open files of the mount. */
  constructor(client: Client, runtime: Runtime, rules: BucketRules, open: ReadonlySet<Node>) {
    this.#client = client;
    this.#clock = runtime.clock;
    this.#rules = rules;
    this.#open = open;
    this.#bestEffort = new BestEffortRequests(runtime.timers, SIZE_TIMEOUT_MS);
  }

  /** The quota of the bucket that a file or marker is in. Undefined: there is none. */
  async of(path: Path): Promise<Quota | undefined> {
    const settings = await this.#rules.lastKnown(path);
    if (settings?.quotaBytes === undefined) return undefined;
    return { quotaBytes: settings.quotaBytes, usedBytes: await this.#usedBytes(path, settings, SIZE_KNOWN_MS, "optional") };
  }

  /** To be called before a change that leaves an open file with this size. @throws MountError EDQUOT */
  async requireRoom(node: Node, sizeBytes: number): Promise<void> {
    const { path } = node;
    const settings = await this.#rules.lastKnown(path);
    if (settings?.quotaBytes === undefined || node.standing === "unlinked") return;
    const keepsVersions = countsOldVersions(settings);
    const grownBytes = pendingBytes(node, keepsVersions);
    const moreBytes = growthBytes(sizeBytes, node.stored, keepsVersions) - grownBytes;
    await this.#requireFree(path, settings, moreBytes, grownBytes > 0 ? SIZE_KNOWN_MS : 0);
  }

  /**
   * With versioning or --keep, the old name keeps its version, so a rename adds the file's size. Counts it as stored.
   * @throws MountError EDQUOT
   */
  async reserveForRename(to: Path, sizeBytes: number): Promise<void> {
    const settings = await this.#rules.lastKnown(to);
    if (settings?.quotaBytes === undefined || !countsOldVersions(settings)) return;
    await this.#requireFree(to, settings, sizeBytes, 0);
    this.#add(to, sizeBytes);
  }

  async #requireFree(path: Path, settings: BucketSettings, moreBytes: number, knownMs: number): Promise<void> {
    const { quotaBytes = Number.POSITIVE_INFINITY } = settings;
    if (moreBytes <= 0) return;
    // Before a write is refused, the bucket is counted again, because somebody may just have made room.
    for (const ageMs of [knownMs, 0])
      if (fitsQuota(quotaBytes, await this.#usedBytes(path, settings, ageMs, "required"), moreBytes)) return;
    throw new MountError("EDQUOT", `the bucket ${bucketOf(path)} has no room for more of ${path}`);
  }

  /** To be called when a commit has stored this size, before the node gets the new version. */
  stored(node: Node, sizeBytes: number): void {
    const size = this.#sizes.get(bucketOf(node.path) ?? "");
    if (size !== undefined) this.#add(node.path, growthBytes(sizeBytes, node.stored, size.keepsVersions));
  }

  #add(path: Path, addedBytes: number): void {
    const size = this.#sizes.get(bucketOf(path) ?? "");
    if (size === undefined) return;
    size.usedBytes += addedBytes;
    size.addedBytes += addedBytes;
  }

  /** The bucket's usage, recounted if the last count is `ageMs` old. If no SuperNode answers, the last count is used. */
  async #usedBytes(path: Path, settings: BucketSettings, ageMs: number, count: "required" | "optional"): Promise<number> {
    const bucket = bucketOf(path) ?? "";
    const size = this.#sizes.get(bucket) ?? { usedBytes: 0, addedBytes: 0, countedMs: -Infinity, keepsVersions: false };
    this.#sizes.set(bucket, size);
    size.keepsVersions = countsOldVersions(settings);
    if (count === "required" && !size.isKnown) await firstCount(bucket, this.#count(bucket, settings, size));
    else if (this.#clock.monotonicMs() - size.countedMs >= ageMs)
      await this.#bestEffort.ask(() => this.#count(bucket, settings, size));
    const open = this.#open.values().filter((node) => bucketOf(node.path) === bucket);
    return open.reduce((sum, node) => sum + pendingBytes(node, size.keepsVersions), size.usedBytes);
  }

  async #count(bucket: string, settings: BucketSettings, size: Size): Promise<void> {
    const [beganMs, { addedBytes }] = [this.#clock.monotonicMs(), size];
    try {
      const counted = await countedBytes(this.#client, bucket, settings);
      size.usedBytes = counted + size.addedBytes - addedBytes;
      size.isKnown = true;
    } finally {
      size.countedMs = beganMs;
    }
  }
}

/** What the next commit of an open file will add. */
function pendingBytes(node: Node, keepsVersions: boolean): number {
  const isPending = node.isDirty && node.standing !== "unlinked";
  return isPending ? growthBytes(node.file?.draft.sizeBytes ?? 0, node.stored, keepsVersions) : 0;
}
