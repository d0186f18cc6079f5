/**
 * The content that was copied while MinIO still served. Each version is an unfinished put of its future name. No name, version,
 * tag, lock or user comes from here, so the move has nothing to undo if MinIO has changed them since.
 */

import { createHash } from "node:crypto";
import { existsSync, rmSync } from "node:fs";
import * as v from "valibot";
import type { IndexEntry, PreparedIndex } from "../../adapters/storage/prepared-index.ts";
import type { Client } from "../../client/client.ts";
import type { PreparedPut } from "../../client/objects.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf } from "../../core/base/errors.ts";
import type { Reporter } from "../../core/base/reporter.ts";
import { DAY_MS, formatMany, formatSize } from "../../core/base/units.ts";
import { inlineLimitOf } from "../../core/cluster/capacity/inline-limit.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { chunkCountOf } from "../../core/wire/extents.ts";
import { asLocalFailure } from "../local/local-failure.ts";
import type { Pace } from "./pace.ts";
import { type Amount, type MoveProgress, sumOf } from "./progress.ts";
import { etagOf, type StoredObject } from "./stored-object.ts";
import { type EtagRules, verifiedBlocks } from "./verify-version.ts";
import { keyAt } from "./walk.ts";
import type { StoredContent } from "./xl-meta.ts";

/** Puts of this age are renewed. The move renews only those that could expire while it runs, because S3 is down meanwhile. */
const RENEW_AFTER_MS = { preparation: 3_600_000, move: 5 * DAY_MS };
/** The DataNodes free released chunks after a few seconds. */
const FREEING_POLLS = { count: 120, pauseMs: 250 };
const NOTHING: Amount = { versions: 0, sizeBytes: 0 };

const Base64 = v.pipe(
  v.string(),
  v.transform((text): Uint8Array => Buffer.from(text, "base64")),
);
const Put = v.object({
  register: v.string(),
  upload: v.string(),
  renewedAtMs: v.number(),
  sizeBytes: v.number(),
  checksum: v.string(),
  /** The ETag for the copy, which may depend on the content. */
  etag: v.string(),
  /** Empty until all of the content is verified and stored. */
  extents: v.pipe(
    v.array(
      v.object({
        upload: v.string(),
        chunkSizeBytes: v.number(),
        checksums: Base64,
        compressedSizes: v.optional(Base64),
        first: v.number(),
        sizeBytes: v.number(),
      }),
    ),
    v.readonly(),
  ),
});
type Put = v.InferOutput<typeof Put>;
type Place = Pick<IndexEntry, "name" | "key">;

interface VersionToStore {
  readonly path: string;
  readonly directory: string;
  readonly content: StoredContent;
  /** The content of the object's version before this one. */
  readonly previous: PreparedPut | undefined;
  /** Awaited before each block is stored. */
  readonly onRead: (sizeBytes: number) => Promise<void>;
}

export interface PreparedParts extends EtagRules {
  readonly client: Client;
  readonly runtime: Runtime;
  readonly pace: Pace;
  readonly progress: MoveProgress;
  readonly output: Pick<Reporter, "notice">;
}

/** In all methods, `path` is that of an object in MinIO's directory, and its content must be unsealed. */
export class PreparedContent implements Disposable {
  readonly #directory: string;
  readonly #index: PreparedIndex;
  readonly #parts: PreparedParts;
  readonly #ready = new Map<string, Amount>();
  #lastReleased: Put | undefined;
  #hasReleased = false;
  #isClosed = false;

  /** Creates the directory of the index if it is missing. @throws QdfsError as `PreparedIndex.open` */
  static async open(directory: string, parts: PreparedParts): Promise<PreparedContent> {
    const { PreparedIndex } = await import("../../adapters/storage/prepared-index.ts");
    const onDamage = (why: string): void => parts.output.notice(`the prepared content is copied again, because ${why}`);
    return new PreparedContent(directory, PreparedIndex.open(directory, onDamage), parts);
  }

  /** Undefined if nothing was prepared there. */
  static async openExisting(directory: string | undefined, parts: PreparedParts): Promise<PreparedContent | undefined> {
    return directory !== undefined && existsSync(directory) ? await PreparedContent.open(directory, parts) : undefined;
  }

  private constructor(directory: string, index: PreparedIndex, parts: PreparedParts) {
    this.#directory = directory;
    this.#index = index;
    this.#parts = parts;
  }

  /** Inline content would gain nothing, because it is read or written together with its metadata. */
  canPrepare(content: StoredContent): boolean {
    return !content.inline && content.sizeBytes > inlineLimitOf(this.#parts.client.map);
  }

  find(path: string, content: StoredContent): Put | undefined {
    const put = this.canPrepare(content) ? this.#get(placeOf(path, content)) : undefined;
    return put && isComplete(put) ? put : undefined;
  }

  /** Notes that MinIO still has these versions. */
  keep(path: string, { versions }: StoredObject): void {
    for (const { content } of versions)
      if (content && this.canPrepare(content)) this.#index.mark(nameOf(path), placeOf(path, content).key);
  }

  /** Keeps all content of `BUCKET/KEY`, whose versions cannot be read at the moment. */
  keepAll(name: string): void {
    this.#index.mark(name);
  }

  /** Releases the content that the survey has not kept, renews the rest, and forgets what the cluster no longer holds. */
  async reconcile(purpose: keyof typeof RENEW_AFTER_MS): Promise<void> {
    const { client, progress, output } = this.#parts;
    let lost = NOTHING;
    progress.begin("checking the prepared content");
    await this.#forEach(async (entry, put) => {
      // Only another preparation resumes an interrupted put.
      if (!entry.isMarked || (!isComplete(put) && purpose === "move")) return await this.#release(entry, put);
      if (!isComplete(put)) return;
      await this.#renew(entry, put, RENEW_AFTER_MS[purpose]);
      const [bucket = ""] = entry.name.split("/", 1);
      const amount = { versions: 1, sizeBytes: put.sizeBytes };
      if ((await client.preparedPuts.countMissing(put)) === 0) this.#ready.set(bucket, sumOf([this.amountIn(bucket), amount]));
      else {
        lost = sumOf([lost, amount]);
        await this.#release(entry, put);
      }
      progress.advance(1, put.sizeBytes);
    });
    if (lost.versions > 0)
      output.notice(`the prepared content of ${formatAmount(lost)} has expired or is gone, and is copied again`);
    if (this.#ready.size > 0) output.notice(`the content of ${formatAmount(this.amountIn())} is prepared already`);
  }

  /** A preparation that runs for days calls this now and then. */
  renewAll(): Promise<void> {
    return this.#forEach((entry, put) => this.#renew(entry, put, RENEW_AFTER_MS.preparation));
  }

  /** What `reconcile` has found ready, in one bucket or in all. */
  amountIn(bucket?: string): Amount {
    return bucket === undefined ? sumOf([...this.#ready.values()]) : (this.#ready.get(bucket) ?? NOTHING);
  }

  /** Takes the sizes of an object's versions, and returns what each of them has left to store. */
  unpreparedBytes(path: string, versionBytes: readonly number[]): readonly number[] {
    const complete = this.#index.getAll(nameOf(path)).map(parsePut).filter(isComplete);
    const bySize = Map.groupBy(complete, ({ sizeBytes }) => sizeBytes);
    return versionBytes.map((sizeBytes) => (bySize.get(sizeBytes)?.pop() ? 0 : sizeBytes));
  }

  /** Gives up the interrupted puts. Returns whether this run has released anything, so that more space may become free. */
  async releaseIncomplete(): Promise<boolean> {
    await this.#forEach(async (entry, put) => (isComplete(put) ? undefined : this.#release(entry, put)));
    return this.#hasReleased;
  }

  /** Reads the content once, and verifies it on the way. @throws QdfsError CORRUPT, LOCAL_FILE; and errors of the cluster */
  async store({ path, directory, content, previous, onRead }: VersionToStore): Promise<PreparedPut> {
    const { client, hasRandomEtags } = this.#parts;
    const place = placeOf(path, content);
    const unfinished = await client.preparedPuts.open(`/${place.name}`, place.key);
    const opened = {
      ...unfinished,
      renewedAtMs: client.timeMs(),
      sizeBytes: content.sizeBytes,
      checksum: "",
      etag: "",
      extents: [],
    };
    // With this entry, a later run can free the chunks of an interrupted put.
    this.#set(place, opened);
    async function* blocks(): AsyncGenerator<Uint8Array> {
      for await (const block of verifiedBlocks(directory, content, { hasRandomEtags }, (etag) =>
        Object.assign(opened, { etag }),
      )) {
        await onRead(block.length);
        yield block;
      }
    }
    try {
      const stored = await client.preparedPuts.store(unfinished, blocks(), content.sizeBytes, previous);
      this.#set(place, { ...opened, ...stored });
      return stored;
    } catch (error) {
      if (codeOf(error) === "CORRUPT") await this.#release(place, opened);
      throw error;
    }
  }

  /** Notes that the move has made the content a version. */
  noteUsed(path: string, content: StoredContent): void {
    const { name, key } = placeOf(path, content);
    this.#index.delete(name, key);
  }

  /** Waits until the DataNodes have freed the released chunks. If they were stopped before, they would keep them for an hour. */
  async awaitFreed(): Promise<void> {
    const { client, runtime, pace, progress, output } = this.#parts;
    const last = this.#lastReleased;
    if (last === undefined) return;
    progress.begin("freeing the content that MinIO no longer has");
    for (let polls = 0; polls < FREEING_POLLS.count; polls++) {
      if ((await client.preparedPuts.countMissing(last)) === chunkCountOf(last)) return;
      await sleep(runtime.timers, FREEING_POLLS.pauseMs);
      await pace.next();
    }
    output.notice("some content that MinIO no longer has still takes space. The garbage collection frees it later");
  }

  /** After the move, releases what it has not used, and deletes the index. @throws QdfsError LOCAL_FILE */
  async finish(): Promise<void> {
    await this.#forEach((entry, put) => this.#release(entry, put));
    this[Symbol.dispose]();
    try {
      rmSync(this.#directory, { recursive: true, force: true });
    } catch (error) {
      throw asLocalFailure(error, this.#directory);
    }
  }

  [Symbol.dispose](): void {
    if (!this.#isClosed) this.#index.close();
    this.#isClosed = true;
  }

  #forEach(work: (entry: IndexEntry, put: Put) => Promise<void>): Promise<void> {
    return forEachConcurrently(this.#index.entries(), FILES_IN_FLIGHT, async (entry) => {
      await this.#parts.pace.next();
      await work(entry, parsePut(entry.value));
    });
  }

  async #renew(place: Place, put: Put, ageMs: number): Promise<void> {
    const { client } = this.#parts;
    const renewedAtMs = client.timeMs();
    if (renewedAtMs - put.renewedAtMs < ageMs) return;
    await client.preparedPuts.renew(put);
    // A running put may have completed its entry meanwhile.
    this.#set(place, { ...(this.#get(place) ?? put), renewedAtMs });
  }

  async #release({ name, key }: Place, put: Put): Promise<void> {
    await this.#parts.client.preparedPuts.release(put);
    this.#index.delete(name, key);
    this.#hasReleased = true;
    if (isComplete(put)) this.#lastReleased = put;
  }

  #get({ name, key }: Place): Put | undefined {
    const value = this.#index.get(name, key);
    return value === undefined ? undefined : parsePut(value);
  }

  #set({ name, key }: Place, put: Put): void {
    const extents = put.extents.map(({ checksums, compressedSizes, ...extent }) => ({
      ...extent,
      checksums: checksums.toBase64(),
      compressedSizes: compressedSizes?.toBase64(),
    }));
    this.#index.set(name, key, JSON.stringify({ ...put, extents }));
  }
}

function isComplete({ extents }: Put): boolean {
  return extents.length > 0;
}

function parsePut(value: string): Put {
  return v.parse(Put, JSON.parse(value));
}

/** `BUCKET/KEY` */
export function nameOf(path: string): string {
  return `${path.slice(0, path.indexOf("/"))}/${keyAt(path)}`;
}

/** A part's file name has the ID of its data directory, which is new for every upload. Old formats have only the ETag. */
function placeOf(path: string, content: StoredContent): Place {
  const parts = content.parts.map(({ file, sizeBytes }) => [file, sizeBytes]);
  const identity = JSON.stringify([parts, etagOf(content), content.sizeBytes]);
  return { name: nameOf(path), key: createHash("sha256").update(identity).digest("base64") };
}

export function formatAmount({ versions, sizeBytes }: Amount): string {
  return `${formatMany(versions, "version")} (${formatSize(sizeBytes)})`;
}
