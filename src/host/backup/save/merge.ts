/**
 * Merges the store's listing with the lines of earlier runs. A line with an unchanged stamp is copied. The other files are saved
 * concurrently, in batches that bound both the memory and the work that an interruption loses.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Client } from "../../../client/client.ts";
import { hasMetDamage } from "../../../client/files/damaged-record.ts";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { HeapCollector } from "../../../core/base/memory/heap-collector.ts";
import { isMarker } from "../../../core/base/register-name.ts";
import { FILES_IN_FLIGHT, KIB, MIB } from "../../../core/limits.ts";
import type { Progress } from "../../sync/progress.ts";
import type { Line, Piece, Problem } from "../format/records.ts";
import type { EarlierLines } from "./earlier-lines.ts";
import { FileSaver } from "./file-saver.ts";
import { type EncodedLine, encoded, type ListWriter } from "./list-writer.ts";
import type { BackupLock } from "./lock.ts";
import { Losses } from "./losses.ts";
import { insideStore } from "./outside-store.ts";
import type { PackWriter } from "./pack-writer.ts";
import type { ListedFile } from "./store-listing.ts";
import type { StoredPacks } from "./stored-packs.ts";
import { WriteQueue } from "./write-queue.ts";

const BATCH_VERSIONS = 1_000;
/** A batch and a list end after this much new content. */
const CHECKPOINT_BYTES = 256 * MIB;
/** Reading and sealing a file leaves about this much garbage, whatever its size. */
const GARBAGE_BYTES = 16 * KIB;
/** After this many files in a row were unavailable, the store counts as down. */
const UNAVAILABLE_MAX = FILES_IN_FLIGHT;

interface MergeParts {
  readonly client: Client;
  readonly lock: BackupLock;
  /** Whether the store reports damage. The records of unchanged files are then read too, so that the run names those it hits. */
  readonly hasDamage: boolean;
  readonly previous: EarlierLines;
  readonly interrupted: readonly EarlierLines[];
  readonly stored: StoredPacks;
  readonly packs: PackWriter;
  readonly lists: ListWriter;
  readonly progress: Pick<Progress, "spare" | "expect">;
  readonly onRead: (sizeBytes: number) => void;
  readonly onProblem: (problem: Problem) => void;
}

interface Item {
  readonly file: ListedFile;
  readonly previous: EncodedLine | undefined;
  /** The lines of the interrupted runs, and then the previous one. */
  readonly earlier: readonly EncodedLine[];
  line: EncodedLine | undefined;
}

export class Merge {
  readonly losses = new Losses();
  /** The number of files that are new, or differ from the previous generation. */
  changedFiles = 0;
  readonly #parts: MergeParts;
  readonly #saver: FileSaver;
  readonly #collector = new HeapCollector({ monotonicMs: () => performance.now() }, () => Bun.gc(true));
  #unavailable = 0;
  #checkpointBytes = 0;

  constructor(parts: MergeParts) {
    this.#parts = parts;
    this.#saver = new FileSaver(parts.client, parts.stored, parts.packs, parts.onRead);
  }

  /** When this resolves, all packs and lists are durable. After a failure, the finished ones remain for the next run. */
  async run(pages: AsyncIterable<readonly ListedFile[]>): Promise<void> {
    const { previous, packs, lists } = this.#parts;
    const saving = new WriteQueue();
    try {
      for await (const batch of this.#batches(pages)) {
        await saving.untilAtMost(0);
        saving.start(this.#saveBatch(batch));
        await nextTurn(); // sends its requests, so that the store answers while the next batch is matched
      }
      await saving.untilAtMost(0);
      await previous.seek(undefined, this.#onGone);
      await packs.finish();
      await lists.finish();
    } catch (error) {
      await saving.untilAtMost(0).catch(ignoreFailure);
      await packs.abandon();
      await lists.finish().catch(ignoreFailure);
      throw error;
    }
  }

  readonly #onGone = (line: Line): void => this.losses.compare(line.path, line, undefined);

  async *#batches(pages: AsyncIterable<readonly ListedFile[]>): AsyncGenerator<readonly Item[]> {
    for await (const page of pages) {
      await nextTurn(); // sends the request for the next page
      let batch: Item[] = [];
      let fullness = 0;
      for (const file of page) {
        const item = await this.#match(file);
        batch.push(item);
        const versionsMax = item.line?.versions.length ?? (file.periods.length === 0 ? 1 : file.entry.version);
        fullness += versionsMax / BATCH_VERSIONS + (item.line ? 0 : file.entry.sizeBytes / CHECKPOINT_BYTES);
        if (fullness < 1) continue;
        yield batch;
        [batch, fullness] = [[], 0];
      }
      if (batch.length > 0) yield batch;
    }
  }

  async #match(file: ListedFile): Promise<Item> {
    const { interrupted, stored, lock } = this.#parts;
    const path = file.entry.name;
    if (path.endsWith(lock.name)) throw insideStore();
    const earlier: EncodedLine[] = [];
    for (const lines of interrupted) {
      const line = await lines.seek(path);
      if (line !== undefined) earlier.push(line);
    }
    const previous = await this.#parts.previous.seek(path, this.#onGone);
    if (previous !== undefined) earlier.push(previous);
    const line = earlier.find((one) => one.stamp !== "" && one.stamp === file.stamp && everyPiece(one, stored.isReusable));
    return { file, previous, earlier, line: this.#parts.hasDamage ? undefined : line };
  }

  async #saveBatch(batch: readonly Item[]): Promise<void> {
    const { lock, packs, lists, progress } = this.#parts;
    lock.requireHeld();
    const offeredBefore = packs.offeredBytes;
    const changed = batch.filter(({ line }) => line === undefined);
    await forEachConcurrently(changed, FILES_IN_FLIGHT, async (item) => {
      item.line = await packs.saved.expecting(item.earlier, () => this.#saveFile(item));
    });
    for (const { file, previous, line } of batch) {
      this.losses.compare(file.entry.name, previous, line);
      if (line === undefined) continue;
      if (line !== previous && !isMarker(line.path) && !previous?.bytes.equals(line.bytes)) this.changedFiles += 1;
      lists.add(line);
      if (lists.isFull) await lists.cut();
    }
    this.#collector.moved(changed.length * GARBAGE_BYTES);
    // The progress began with the size of all current versions. Replace this batch's share of that with what was really read.
    progress.expect(packs.offeredBytes - offeredBefore);
    progress.spare(batch.reduce((sum, { file: { entry } }) => sum + (entry.deleted ? 0 : entry.sizeBytes), 0));
    if (packs.offeredBytes - this.#checkpointBytes < CHECKPOINT_BYTES / 2) return;
    this.#checkpointBytes = packs.offeredBytes;
    await lists.cut();
  }

  /** An unreadable file keeps its earlier line. */
  async #saveFile({ file: { entry, periods, stamp, rewind }, earlier }: Item): Promise<EncodedLine | undefined> {
    const { packs, stored, onProblem } = this.#parts;
    const path = entry.name;
    const known = earlier.toReversed().flatMap(({ versions }) => versions);
    const isKnown = known.some(({ version, writtenAtMs }) => version === entry.version && writtenAtMs === entry.writtenAtMs);
    try {
      const { versions, problem } = await this.#saver.save({
        path,
        entry,
        periods,
        rewind,
        known,
        hasNewContent: !entry.deleted && !isKnown,
      });
      this.#unavailable = 0;
      if (problem !== undefined) onProblem({ path, why: problem });
      return versions.length === 0 ? undefined : encoded({ path, stamp: problem ? "" : stamp, versions: [...versions] });
    } catch (error) {
      packs.throwIfFailed();
      if (!(error instanceof QdfsError)) throw error;
      if (!hasMetDamage(error) && ++this.#unavailable >= UNAVAILABLE_MAX) throw error;
      onProblem({ path, why: error.message });
      return earlier.find((line) => everyPiece(line, stored.exists));
    }
  }
}

function everyPiece({ versions }: Line, holds: (piece: Piece) => boolean): boolean {
  return versions.every(({ pieces }) => pieces.every(holds));
}
