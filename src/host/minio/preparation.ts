/** `--prepare`: stores the content of MinIO's objects while MinIO serves. Whatever changes meanwhile is left to the move. */
import type { DriveSpace } from "../../adapters/storage/files/drive-space.ts";
import type { Client } from "../../client/client.ts";
import type { PreparedPut } from "../../client/objects.ts";
import { inParallel } from "../../core/base/concurrency/parallel.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf, messageOf } from "../../core/base/errors.ts";
import { DAY_MS, formatMany, formatSize } from "../../core/base/units.ts";
import { MIB } from "../../core/limits.ts";
import { describeDowntime } from "./downtime.ts";
import { Headroom } from "./headroom.ts";
import { readInventory } from "./inventory.ts";
import { readSteadily } from "./live-changes.ts";
import { Move, type MoveParts } from "./migration.ts";
import { countPreparableBytes, isWithinVersionLimit, MANY_VERSIONS } from "./preparable.ts";
import { nameOf, type PreparedContent } from "./prepared-content.ts";
import { type Amount, sumOf } from "./progress.ts";
import type { SpaceEstimate } from "./room.ts";
import type { Survey } from "./survey.ts";
import { isEncrypted } from "./transform.ts";
import { reasonOf } from "./unreadable.ts";
import { unsealObject } from "./unseal.ts";
import { readVoted, type VotedObject } from "./vote.ts";
import type { StoredContent } from "./xl-meta.ts";

/** Few large objects are read at a time, because MinIO needs the same disks. The weight is in bytes. */
const OBJECTS_IN_FLIGHT = { count: 32, weight: 32 * MIB };
const OBJECT_WEIGHT_MAX = 8 * MIB;
/** The free space is measured whenever this much has been read. */
const MEASURE_AFTER_BYTES = MIB;
/** A wait for the rate limit notices a signal after this time. */
const PAUSE_MS_MAX = 200;

export interface PreparationParts extends MoveParts {
  readonly client: Client;
  readonly prepared: PreparedContent;
  /** Undefined: there is no limit. */
  readonly bytesPerSec: number | undefined;
  /** The move has founded the cluster, which therefore takes MinIO's setting for compression. */
  readonly isInPlace?: boolean;
  /** What to do if the copy does not fit. */
  readonly roomHint: string;
  /** Makes the further checks of the move that is being prepared, before any content is stored. */
  readonly check?: (found: { move: Move; survey: Survey; estimate: SpaceEstimate }) => Promise<void> | void;
  readonly measureDrive?: (root: string) => DriveSpace;
}

export interface PreparationResult {
  /** All content that is prepared now, and the part of it that this run has copied. */
  readonly ready: Amount;
  readonly copied: Amount;
  /** The number of things that MinIO has changed while they were read. */
  readonly changed: number;
  readonly obstacles: number;
}

/** @throws QdfsError STORAGE_FULL, LOCAL_FILE, INTERRUPTED; and errors of the cluster */
export async function prepareContent(parts: PreparationParts): Promise<PreparationResult> {
  const { client, drives, prepared, progress } = parts;
  const counts = { changed: 0, obstacles: 0 };
  // An object that cannot be read now may be readable at the move, so its content stays.
  const onChanged = (path: string): void => {
    counts.changed += 1;
    prepared.keepAll(nameOf(path));
  };
  const onObstacle: MoveParts["onObstacle"] = (obstacle) => {
    counts.obstacles += 1;
    if (obstacle.kind === "object") prepared.keepAll(obstacle.name);
    parts.onObstacle(obstacle);
  };
  const move = new Move({ ...parts, onChanged, onObstacle });
  const survey = await move.survey();
  if (parts.isInPlace) await move.adoptCompression(survey, client);
  const preparableBytes = await countPreparableBytes(parts, survey, client.map);
  const workload = { all: sumOf(survey.buckets), inFiles: survey.unverified, preparableBytes, drives: drives.roots.length };
  for (const line of describeDowntime(workload)) parts.output.notice(line);
  await prepared.reconcile("preparation");
  const kept = prepared.amountIn();
  const { measureDrive } = await import("../../adapters/storage/files/drive-space.ts");
  const headroom = new Headroom(drives.roots, await move.nodesWithSpace(client), parts.measureDrive ?? measureDrive);
  const estimate = await move.requireRoom(survey, client, parts.roomHint, headroom.keepBytes);
  await parts.check?.({ move, survey, estimate });
  progress.begin("preparing", survey.unverified);
  progress.spare(kept);
  const copied = await new ContentPass({ ...parts, onChanged, onObstacle }, headroom).run(survey);
  await prepared.awaitFreed();
  return { ready: sumOf([kept, copied]), copied, ...counts };
}

class ContentPass {
  readonly #parts: PreparationParts;
  readonly #headroom: Headroom;
  readonly #copied = { versions: 0, sizeBytes: 0 };
  #unmeasuredBytes = MEASURE_AFTER_BYTES;
  /** The monotonic time from which the bytes that were read so far are within the rate. */
  #paidMs = 0;
  #renewedMs: number;
  /** The number of versions that are prepared, or are being stored. */
  #count: number;
  #skippedCount = 0;
  #encryption: Promise<unknown> | undefined;

  constructor(parts: PreparationParts, headroom: Headroom) {
    this.#parts = parts;
    this.#headroom = headroom;
    this.#count = parts.prepared.amountIn().versions;
    this.#renewedMs = parts.runtime.clock.monotonicMs();
  }

  async run({ buckets }: Survey): Promise<Amount> {
    const { inventory, pace, prepared, output } = this.#parts;
    for (const { range } of buckets)
      await inParallel(
        readInventory(inventory, range),
        OBJECTS_IN_FLIGHT,
        ([, , , details]) => Math.min(OBJECT_WEIGHT_MAX, details?.versionBytes.reduce((a, b) => Math.max(a, b), 0) ?? 0),
        async ([path, , partTimesMs]) => {
          await pace.next();
          if (partTimesMs.length > 0) await this.#prepareObject(path);
        },
      );
    await prepared.renewAll();
    if (this.#skippedCount > 0) {
      const skipped = `${formatMany(this.#skippedCount, "version")} under ${formatSize(MANY_VERSIONS.sizeBytesMin)}`;
      output.notice(`the limit of ${formatMany(MANY_VERSIONS.count, "prepared version")} leaves ${skipped} to the move`);
    }
    return this.#copied;
  }

  async #prepareObject(path: string): Promise<void> {
    try {
      await readSteadily(this.#parts, path, () => this.#prepareVersions(path));
    } catch (error) {
      // Other failures are those of the cluster.
      if (codeOf(error) !== "CORRUPT") throw error;
      this.#parts.onObstacle({ kind: "object", name: nameOf(path), why: messageOf(error) });
    }
  }

  async #prepareVersions(path: string): Promise<void> {
    const { prepared, progress, onChanged } = this.#parts;
    const object = this.#read(path);
    if (object === undefined) return onChanged?.(path);
    let previous: PreparedPut | undefined;
    for (const { content } of object.versions) {
      if (content === undefined || content.inline !== undefined) continue;
      const found = prepared.find(path, content);
      if (found !== undefined) previous = found;
      else if (prepared.canPrepare(content) && this.#takePlace(content))
        previous = await this.#store(path, object, content, previous);
      else progress.spare({ versions: 1, sizeBytes: content.sizeBytes });
    }
  }

  #takePlace({ sizeBytes }: StoredContent): boolean {
    const isAllowed = isWithinVersionLimit(this.#count, sizeBytes);
    if (isAllowed) this.#count += 1;
    else this.#skippedCount += 1;
    return isAllowed;
  }

  /** Undefined if the object can no longer be read, although the survey could. */
  #read(path: string): VotedObject | undefined {
    try {
      return unsealObject(readVoted(this.#parts.drives, path), path, this.#parts);
    } catch (error) {
      reasonOf(error);
      return undefined;
    }
  }

  async #store(path: string, { directory }: VotedObject, content: StoredContent, previous?: PreparedPut): Promise<PreparedPut> {
    const { client, prepared, progress } = this.#parts;
    if (isEncrypted(content.transform)) {
      // From now on, no unencrypted DataNode can join and receive what MinIO had encrypted.
      this.#encryption ??= client.requireEncryption();
      await this.#encryption;
    }
    const stored = await prepared.store({ path, directory, content, previous, onRead: (sizeBytes) => this.#admit(sizeBytes) });
    this.#copied.versions += 1;
    this.#copied.sizeBytes += content.sizeBytes;
    progress.advance(1, 0);
    return stored;
  }

  /** Resolves when these bytes may be stored. */
  async #admit(sizeBytes: number): Promise<void> {
    const { runtime, pace, progress, prepared, roomHint } = this.#parts;
    await pace.next();
    await this.#limitRate(sizeBytes);
    this.#unmeasuredBytes += sizeBytes;
    if (this.#unmeasuredBytes >= MEASURE_AFTER_BYTES) {
      this.#headroom.require(roomHint);
      this.#unmeasuredBytes = 0;
    }
    if (runtime.clock.monotonicMs() - this.#renewedMs >= DAY_MS) {
      this.#renewedMs = runtime.clock.monotonicMs();
      await prepared.renewAll();
    }
    progress.advance(0, sizeBytes);
  }

  async #limitRate(sizeBytes: number): Promise<void> {
    const { runtime, pace, bytesPerSec } = this.#parts;
    if (bytesPerSec === undefined) return;
    // The time for reading and storing a block counts, but a longer stall earns no burst.
    const dueMs = Math.max(this.#paidMs, runtime.clock.monotonicMs() - PAUSE_MS_MAX) + (1_000 * sizeBytes) / bytesPerSec;
    this.#paidMs = dueMs;
    while (runtime.clock.monotonicMs() < dueMs) {
      await sleep(runtime.timers, Math.min(PAUSE_MS_MAX, Math.ceil(dueMs - runtime.clock.monotonicMs())));
      await pace.next();
    }
  }
}
