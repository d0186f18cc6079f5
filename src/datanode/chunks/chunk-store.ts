/**
 * The chunks of this node. Their bytes are in files. The index in the node's database has a row for each file that owns a chunk,
 * so copying a file only adds rows. A chunk counts as held once a row of it is committed, which is after its bytes and their
 * directory are on disk (I6). The row may reach the disk only with its head (P70). The bytes are deleted with the last row.
 *
 * With an erasure code, a stripe can stand in for the bytes (../stripes). Such a chunk is held and served like any other.
 *
 * A copy that is damaged, missing or unreadable is not held until it proves intact or is replaced (bad-copies.ts).
 */

import { once } from "../../core/base/bytes.ts";
import { checksumOf } from "../../core/base/checksum.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { codeOf, ignoreFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { ChunkId, Path } from "../../core/base/ids.ts";
import type { AllocateBytes } from "../../core/base/memory/buffer-pool.ts";
import { isUpload } from "../../core/base/register-name.ts";
import { chunkPartitionOf } from "../../core/cluster/map/map.ts";
import type { ChunkFiles, ChunkRow, NodeStore } from "../../core/datanode-ports.ts";
import { CHUNK_BYTES_MAX, CHUNK_STALL_MS } from "../../core/limits.ts";
import type { BulkHandler, ChunkBody, OpenedChunk, Receipt, Runtime } from "../../core/ports.ts";
import { chunkId } from "../../core/wire/extents.ts";
import type { ChunkAt, Confirm, RecordedStripe } from "../../core/wire/generated/messages.ts";
import type { OwnedChunk } from "../../core/wire/owned-chunk.ts";
import { rowName } from "../../core/wire/owned-chunk.ts";
import type { Alarms } from "../health/alarms.ts";
import type { CopyFaults } from "../health/copy-faults.ts";
import { isDamaged } from "../health/database-damage.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Replica } from "../replica/replica.ts";
import { BadCopies } from "./bad-copies.ts";
import type { ChunkBuffers } from "./chunk-buffers.ts";
import { findOwner, findRow, rowOfOwner } from "./chunk-owners.ts";
import { FileChecks } from "./file-checks.ts";
import { scanBytesOf, scanFile } from "./scan-file.ts";
import type { Holders } from "./shard-holders.ts";
import type { StripeRecords } from "./stripe-records.ts";

export interface ChunkStoreParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly files: ChunkFiles;
  readonly buffers: ChunkBuffers;
  readonly maps: AdoptedMap;
  readonly alarms: Alarms;
  readonly copyFaults: CopyFaults;
  readonly holders: Holders;
  readonly stripeRecords: StripeRecords;
  readonly diskId: string;
  readonly onFatal: (error: unknown) => void;
}

export class ChunkStore implements Omit<BulkHandler, "metrics"> {
  readonly #parts: ChunkStoreParts;
  /** Chunks whose copy here is known to be damaged or missing. */
  readonly bad: BadCopies;
  readonly #checks: FileChecks;
  /** Chunks whose bytes are being written. */
  readonly #arriving = new Map<ChunkId, Promise<Receipt>>();
  /** Chunks whose rows or copy are being dropped. Their files are deleted after that, so a new copy has to wait. */
  readonly #leaving = new Map<ChunkId, Promise<unknown>>();
  /** The index rows that are marked for deletion ("doomed", P22), by name. This node no longer confirms that it holds them. */
  readonly #doomed: Map<string, OwnedChunk>;
  /** The sizes of the chunks whose rows are all marked. Every heartbeat reports them, so they are not looked up each time. */
  readonly #doomedSizes = new Map<ChunkId, number>();
  #onArrival: (row: OwnedChunk) => void = () => undefined;
  #onConfirm: (confirm: Confirm) => void = () => undefined;
  /** Counters since the process started: uploads and downloads of chunks, and additions and removals of chunks. */
  transfers = 0;
  changes = 0;

  constructor(parts: ChunkStoreParts) {
    this.#parts = parts;
    this.#checks = new FileChecks(parts);
    this.bad = new BadCopies({ ...parts, checks: this.#checks, isDoomed: (row) => this.isDoomed(row) });
    this.#doomed = new Map(parts.store.doomed().map((row) => [rowName(row), row]));
    this.#recountDoomed(this.#doomed.values());
  }

  /** `run` is called when a chunk is put here. */
  onArrival(run: (row: OwnedChunk) => void): void {
    this.#onArrival = run;
  }

  /** Registers a callback for requests that ask which chunks of an upload this node holds. */
  onConfirm(run: (confirm: Confirm) => void): void {
    this.#onConfirm = run;
  }

  // ----------------------------------------------------------------------------------------------- clients and peers

  /** The number of chunk transfers in progress. */
  get inFlight(): number {
    return this.#arriving.size;
  }

  isArriving(chunk: ChunkId): boolean {
    return this.#arriving.has(chunk);
  }

  /** Resolves when the transfer in progress has ended, in whatever way, or has lasted too long to wait for it. */
  async awaitArrival(chunk: ChunkId): Promise<void> {
    const ended = this.#arriving.get(chunk)?.catch(() => undefined); // the sender handles a failure
    if (ended !== undefined) await withTimeout(this.#parts.runtime.timers, CHUNK_STALL_MS, ended);
  }

  #countTransfer(): void {
    this.transfers += 1;
    this.#parts.runtime.rest.use("a chunk is transferred");
  }

  /** Call this before a chunk is stored, as a copy or as a writer's stripe. */
  expect(wanted: OwnedChunk): Promise<void> {
    this.#countTransfer();
    this.#onArrival(wanted);
    return this.stays(wanted);
  }

  /**
   * Stores a chunk; it is on disk when this resolves, except as P70 allows. Chunks never change, so one that is held already is
   * confirmed without writing it again.
   */
  async putChunk(chunk: ChunkId, owner: Path, body: ChunkBody, checksum: string): Promise<Receipt> {
    const wanted = { chunk, owner };
    await this.expect(wanted);
    if (this.held(chunk).length > 0) {
      const isSame = this.rowOf(wanted)?.checksum === checksum;
      for await (const _ of body); // let the sender finish
      if (!isSame) throw otherBytes(chunk);
      await this.stays(wanted);
      const row = this.rowOf(wanted);
      if (row === undefined) throw new QdfsError("CHUNKS_MISSING", `chunk ${chunk} was deleted as garbage in the meantime`);
      return this.#receipt(row);
    }
    const arriving = this.#arriving.get(chunk);
    if (arriving !== undefined) {
      for await (const _ of body);
      await arriving;
      return await this.putChunk(chunk, owner, body, checksum); // it is held now, perhaps for another owner
    }
    this.#parts.alarms.requireRoom();
    if (this.bad.has(chunk) && !this.bad.canReplace(chunk, checksum)) throw otherBytes(chunk);
    return await this.#arrive(chunk, () => this.#keep(wanted, body, checksum));
  }

  async #arrive(chunk: ChunkId, keep: () => Promise<Receipt>): Promise<Receipt> {
    const receipt = this.#parts.stripeRecords.during([chunk], keep);
    this.#arriving.set(chunk, receipt);
    try {
      return await receipt;
    } finally {
      this.#arriving.delete(chunk);
      this.changes += 1;
    }
  }

  #write(chunk: ChunkId, body: ChunkBody, checksum: string): Promise<number> {
    const { files, onFatal, store } = this.#parts;
    const indexed = store.rowsOfChunk(chunk, 1).length > 0;
    return files.write(chunk, body, checksum, CHUNK_BYTES_MAX, indexed).catch((error) => {
      if (codeOf(error) === "DATA_DIR_UNUSABLE") onFatal(error); // treated like a failed commit
      throw error;
    });
  }

  /**
   * Writes a chunk's file and commits its index row. The copy also replaces the chunk's stripe, which may have been the bad part.
   */
  async #keep({ chunk, owner }: OwnedChunk, body: ChunkBody, checksum: string): Promise<Receipt> {
    const { replica } = this.#parts;
    const sizeBytes = await this.#write(chunk, body, checksum);
    const row: ChunkRow = { chunk, owner, sizeBytes, checksum };
    const lacking = this.bad.othersLacking(row);
    const chunks = [row, ...lacking.filter((other) => !this.isDoomed(other))];
    await replica.write(() => ({ chunks, droppedStripes: [chunk], skipsFlush: this.#isFlushedWithHead(row, body) }));
    this.bad.replaced(chunk, [row, ...lacking]);
    return this.#receipt(row);
  }

  /**
   * P70: whether the row of a new chunk may wait for the flush of the head that will name it. The only DataNode confirms the
   * chunk and commits that head itself. The writer of a staged chunk is on this machine, so it loses power with the row.
   */
  #isFlushedWithHead({ chunk, owner }: OwnedChunk, { staged }: ChunkBody): boolean {
    if (staged === undefined || this.#parts.maps.map.nodes.length > 1) return false;
    // A part is acknowledged without a confirmation of its chunks, and a repair without any head.
    return !isUpload(owner) && !this.bad.has(chunk);
  }

  /** Undefined if this node has no intact copy. @throws QdfsError CHUNKS_MISSING if it may have one, but cannot read it now */
  async openChunk(chunk: ChunkId): Promise<OpenedChunk | undefined> {
    if (this.#checks.isUnreadable(chunk)) await this.recheck(chunk);
    this.#checks.requireNoReadError(chunk);
    const [row] = this.held(chunk);
    if (row === undefined) return undefined;
    this.#countTransfer();
    const { files, holders, store, stripeRecords } = this.#parts;
    const opened: Omit<OpenedChunk, "blob"> = {
      owners: [row.owner],
      findOwner: (isWanted, likely) => findOwner(store, chunk, isWanted, likely),
      checksum: row.checksum,
      sizeBytes: row.sizeBytes,
    };
    const recorded = stripeRecords.of(chunk);
    if (recorded?.hasCopy === false) {
      const { stripe } = recorded;
      const open = async ({ start, end } = { start: 0, end: row.sizeBytes - 1 }): Promise<Blob> =>
        new Blob([(await holders.read(chunk, stripe)).subarray(start, end + 1)]);
      return { ...opened, stripe, blob: { size: row.sizeBytes, open } };
    }
    const blob = files.blob(chunk);
    if (blob?.size === row.sizeBytes)
      return { ...opened, blob, prefetch: (start, length) => files.prefetch?.(chunk, start, length) };
    await this.readCopy(row);
    this.#checks.requireNoReadError(chunk);
    if (this.rowOf(row) === undefined) return undefined;
    throw new QdfsError("CHUNKS_MISSING", `the file of chunk ${chunk} could not be opened`);
  }

  /**
   * Handles a reader's report of a damaged copy: verifies the copy, and quarantines it if the reader is right. It reads through
   * the page cache, as the reader did.
   */
  async reportChunk(chunk: ChunkId): Promise<void> {
    const [row] = this.held(chunk);
    if (row !== undefined && !this.isDoomed(row)) await this.#check(row, false);
  }

  /** Reads a copy, and quarantines it if it is damaged. The shards of an erasure-coded chunk are verified by their holders. */
  async verify(row: ChunkRow): Promise<void> {
    if (this.bad.has(row.chunk)) await this.recheck(row.chunk);
    else if (!this.isDoomed(row)) await this.#check(row, true);
  }

  /** A large chunk is verified in pieces. It is read whole only to confirm that it is damaged. */
  #check(row: ChunkRow, isBackground: boolean): Promise<unknown> {
    const { buffers, files } = this.#parts;
    const { chunk, sizeBytes, checksum } = row;
    return buffers.lend(async (allocate) => {
      if (scanBytesOf(sizeBytes) < sizeBytes && files.blob(chunk)?.size === sizeBytes) {
        const scan = scanFile(sizeBytes, allocate(scanBytesOf(sizeBytes)), (piece, start) =>
          files.readRange(chunk, start, piece, isBackground),
        );
        if ((await scan.catch((error: unknown) => codeOf(error) ?? Promise.reject(error))) === checksum) return;
      }
      await this.readCopy(row, isBackground ? allocate : undefined);
    });
  }

  /** Reads and verifies the local copy, and quarantines it if it is damaged. Undefined if there is no usable copy. */
  async readCopy(row: ChunkRow, allocate?: AllocateBytes): Promise<Uint8Array | undefined> {
    if (!this.hasCopy(row.chunk)) return undefined;
    const verdict = await this.#checks.read(row.chunk, row.checksum, allocate);
    if (verdict.kind === "intact") return verdict.bytes;
    if (verdict.kind !== "unknown" && this.held(row.chunk).length > 0 && this.hasCopy(row.chunk))
      await this.bad.setAside(row, verdict);
    return undefined;
  }

  /** Checks the file of a bad copy again, also in the quarantine. Returns true if it is intact, and so is held again. */
  async recheck(chunk: ChunkId, failures = 0): Promise<boolean> {
    const row = this.#rowToRecheck(chunk);
    if (row === undefined) return false;
    const verdict = await this.#checks.recheck(chunk, row.checksum, failures);
    if (verdict.kind === "unknown" || this.#rowToRecheck(chunk)?.checksum !== row.checksum) return false;
    if (verdict.kind !== "intact") {
      await this.bad.setAside(row, verdict);
      return false;
    }
    const owners = [row, ...this.bad.othersLacking(row)];
    this.bad.replaced(chunk, owners);
    this.changes += 1;
    // If the disk is too full for the row of a further owner, the next check of that file adds it.
    for (const owner of owners) if (this.rowOf(owner) === undefined) await this.shareOne(owner).catch(ignoreFailure);
    return true;
  }

  /**
   * Takes a bad copy back if it failed its check only because the checksum in its index row is damaged. `named` comes from the
   * owner's head. A client may have written a wrong checksum there, so the row is corrected only if the bytes agree with it.
   */
  async recheckAgainstHead(named: ChunkRow): Promise<void> {
    const { replica, store } = this.#parts;
    const differs = (): boolean => (rowOfOwner(store, named)?.checksum ?? named.checksum) !== named.checksum;
    if (!differs() || !this.#canRecheck(named.chunk)) return;
    if ((await this.#checks.recheck(named.chunk, named.checksum, 0)).kind !== "intact") return;
    await replica.write(() => ({ chunks: differs() ? [named] : [] }));
    await this.recheck(named.chunk);
  }

  #canRecheck(chunk: ChunkId): boolean {
    return !this.#arriving.has(chunk) && !this.#leaving.has(chunk) && this.hasCopy(chunk);
  }

  /** The row of a needed bad copy, if the index says that its bytes were stored here, and nothing else is changing its file. */
  #rowToRecheck(chunk: ChunkId): ChunkRow | undefined {
    if (!this.#canRecheck(chunk)) return undefined;
    const row = this.bad.neededRow(chunk);
    return row && findRow(this.#parts.store, chunk, ({ checksum }) => checksum === row.checksum) ? row : undefined;
  }

  /** The checksum of the file. Undefined if it is missing or cannot be read. */
  async checksumOnDisk(chunk: ChunkId): Promise<string | undefined> {
    const bytes = await this.#parts.files.read(chunk).catch(ignoreFailure);
    return bytes && checksumOf(bytes);
  }

  #receipt({ chunk, sizeBytes, checksum }: ChunkRow): Receipt {
    const { map } = this.#parts.maps;
    const configuration = map.partitions.length === 0 ? undefined : map.partitions[chunkPartitionOf(map, chunk)]?.number;
    return { chunk, diskId: this.#parts.diskId, sizeBytes, checksum, configuration };
  }

  // --------------------------------------------------------------------------------------------------------- stripes

  /** Whether the chunk is stored as a whole copy. False if an erasure-coded stripe has replaced its bytes. */
  hasCopy(chunk: ChunkId): boolean {
    return this.#parts.stripeRecords.of(chunk)?.hasCopy !== false;
  }

  /** The stripe records of those requested chunks that this node holds for the file. */
  stripesOf({ path, upload, indexes }: Confirm): RecordedStripe[] {
    return indexes.flatMap((index) => {
      const chunk = chunkId(upload, index);
      const recorded = this.rowOf({ chunk, owner: path }) && this.#parts.stripeRecords.of(chunk);
      return recorded === undefined ? [] : [{ index, stripe: recorded.stripe, hasCopy: recorded.hasCopy }];
    });
  }

  /**
   * Runs `commit`, and then deletes the chunk's file if a stripe has replaced it (P41). Without `commit`, it only deletes a file
   * that a crash has left behind.
   */
  async dropCopy(
    chunk: ChunkId,
    commit: () => Promise<unknown> = () => this.#parts.replica.readBetweenCommits(() => {}),
  ): Promise<void> {
    await this.#leave([chunk], commit());
  }

  /** Stores the verified bytes of a chunk that has only a stripe, and then drops the stripe (P41). */
  async restoreCopy(row: ChunkRow, bytes: Uint8Array): Promise<void> {
    const { alarms, files, replica, store } = this.#parts;
    const { chunk, checksum } = row;
    if (this.#leaving.has(chunk) || this.#arriving.has(chunk)) return;
    alarms.requireRoom();
    await this.#arrive(chunk, async () => {
      await this.#write(chunk, once(bytes), checksum);
      await replica.write({ droppedStripes: [chunk] });
      if (store.rowsOfChunk(chunk, 1).length === 0) await files.remove(chunk); // it was collected meanwhile
      return this.#receipt(row);
    });
  }

  // ------------------------------------------------------------------------------------------------------------ rows

  /** The first index row of a chunk whose copy is here and not known to be damaged. Empty otherwise. */
  held(chunk: ChunkId): readonly ChunkRow[] {
    return this.bad.has(chunk) ? [] : this.#parts.store.rowsOfChunk(chunk, 1);
  }

  /** The index row of this chunk and owning file, if the copy is here and not known to be damaged. */
  rowOf(wanted: OwnedChunk): ChunkRow | undefined {
    return this.bad.has(wanted.chunk) ? undefined : rowOfOwner(this.#parts.store, wanted);
  }

  /**
   * The indexes of the upload's chunks that this node does not hold on disk for this owner. For each index, `configurations` has
   * the number of the chunk partition's configuration that the caller uses. It must be the adopted one. Otherwise the copy would
   * count in an older configuration, and the scan for a newer one might miss it (P16).
   * @throws QdfsError CONFIGURATION_STALE
   */
  missing(confirm: Confirm): number[] {
    const { maps } = this.#parts;
    const { path, upload, indexes, configurations } = confirm;
    this.#onConfirm(confirm);
    return indexes.filter((index, at) => {
      const row = { chunk: chunkId(upload, index), owner: path };
      maps.checkPartition(chunkPartitionOf(maps.map, row.chunk), configurations[at] ?? 0);
      if (confirm.stripes && confirm.files && this.#lacksFile(row)) return true;
      return this.isDoomed(row) || this.rowOf(row) === undefined;
    });
  }

  #lacksFile(owned: OwnedChunk): boolean {
    const row = this.rowOf(owned);
    return row !== undefined && this.hasCopy(row.chunk) && this.#parts.files.blob(row.chunk)?.size !== row.sizeBytes;
  }

  /** Makes the file an owner of the chunks that `from` owns here. Returns the indexes of the chunks that the file still lacks. */
  async share(confirm: Confirm): Promise<number[]> {
    const { path, upload, from } = confirm;
    const rows = (): ChunkRow[] =>
      this.missing(confirm).flatMap((index) => this.#shared({ chunk: chunkId(upload, index), owner: path }, from));
    if (rows().length > 0) await this.#parts.replica.write(() => ({ chunks: rows() }));
    return this.missing(confirm);
  }

  /** Adds an index row for this file if the chunk is already stored here for another file. */
  async shareOne(wanted: ChunkAt): Promise<boolean> {
    if (this.#shared(wanted).length === 0) return false;
    await this.#parts.replica.write(() => ({ chunks: this.#shared(wanted) }));
    return this.rowOf(wanted) !== undefined;
  }

  /**
   * Returns the index row that makes a file another owner of a stored chunk. If a checksum is given, the existing row must match
   * it. Otherwise a client could read or replace the data of others, by storing something under the name of their chunk on a node
   * that lacks it.
   *
   * This must be called when the write is executed. Otherwise the chunk's last row could be dropped, and its bytes with it, while
   * the new row waits for its commit (P21).
   */
  #shared({ chunk, owner, checksum }: OwnedChunk & Partial<ChunkAt>, from?: Path): ChunkRow[] {
    const { store, stripeRecords } = this.#parts;
    if (this.held(chunk).length === 0) return [];
    if (stripeRecords.isJoining(chunk) && stripeRecords.of(chunk) !== undefined) return []; // the row would keep the stripe
    const isRight = (row: ChunkRow): boolean => checksum === undefined || row.checksum === checksum;
    const other = from === undefined ? findRow(store, chunk, isRight) : rowOfOwner(store, { chunk, owner: from });
    return other === undefined || !isRight(other) || this.isDoomed({ chunk, owner }) ? [] : [{ ...other, owner }];
  }

  // --------------------------------------------------------------------------------------------------------- garbage

  isDoomed(row: OwnedChunk): boolean {
    return this.#doomed.size > 0 && this.#doomed.has(rowName(row));
  }

  /** The number and size of the chunks whose index rows are all marked for deletion. */
  get doomed(): { readonly chunks: number; readonly sizeBytes: number } {
    return { chunks: this.#doomedSizes.size, sizeBytes: this.#doomedSizes.values().reduce((sum, size) => sum + size, 0) };
  }

  get doomedRows(): number {
    return this.#doomed.size;
  }

  #recountDoomed(changed: Iterable<OwnedChunk>): void {
    for (const { chunk } of changed) {
      const [first] = this.#parts.store.rowsOfChunk(chunk, 1);
      if (first && !findRow(this.#parts.store, chunk, (row) => !this.isDoomed(row)))
        this.#doomedSizes.set(chunk, first.sizeBytes);
      else this.#doomedSizes.delete(chunk);
    }
  }

  /**
   * Marks rows for deletion (P22). From now on they are not confirmed, and damage to chunks without another owner is not
   * reported. The marks are on disk when this resolves.
   */
  async doom(rows: readonly OwnedChunk[]): Promise<void> {
    for (const row of rows) this.#doomed.set(rowName(row), row);
    this.#recountDoomed(rows);
    for (const { chunk } of rows) if (this.bad.neededRow(chunk) === undefined) this.bad.giveUp(chunk);
    await this.#parts.replica.write({ doomed: rows });
  }

  /** Removes the deletion marks of these rows, durably. Rows whose deletion has already begun are deleted anyway. */
  async spare(rows: readonly OwnedChunk[]): Promise<void> {
    if (this.#doomed.size === 0) return;
    const spared = rows.filter((row) => this.#doomed.delete(rowName(row)));
    for (const { chunk } of spared) this.#doomedSizes.delete(chunk);
    if (spared.length > 0) await this.#parts.replica.write({ spared });
    for (const { chunk } of spared) this.bad.spare(chunk);
  }

  /**
   * Deletes the rows that are still marked for deletion when the write is executed, and returns them. The owning file's head must
   * have been settled after they were marked.
   */
  async dropDoomed(rows: readonly ChunkRow[]): Promise<readonly ChunkRow[]> {
    let gone: readonly ChunkRow[] = [];
    await this.drop(rows, () =>
      this.#parts.replica.write(() => {
        gone = rows.filter((row) => this.isDoomed(row));
        return { droppedChunks: gone };
      }),
    );
    for (const row of gone) this.#doomed.delete(rowName(row));
    return gone;
  }

  /** Keeps a chunk that is being uploaded or requested: waits for a deletion in progress, and removes the row's deletion mark. */
  async stays(row: OwnedChunk): Promise<void> {
    await this.#leaving.get(row.chunk);
    await this.spare([row]);
  }

  /** Drops rows. `commit` deletes them; the files of chunks without rows are deleted afterwards. */
  async drop(rows: readonly OwnedChunk[], commit: () => Promise<void>): Promise<void> {
    const chunks = [...new Set(rows.map(({ chunk }) => chunk))];
    await this.#leave(chunks, this.#parts.stripeRecords.during(chunks, commit));
    this.#recountDoomed(rows.filter(({ chunk }) => this.#doomedSizes.has(chunk)));
  }

  /** Waits for the commit, and then deletes the files of those chunks that no longer need them. */
  async #leave(chunks: readonly ChunkId[], commit: Promise<unknown>): Promise<void> {
    const dropped = commit.then(() => this.#removeFiles(chunks));
    const quietly = Promise.allSettled([dropped, ...chunks.flatMap((chunk) => this.#leaving.get(chunk) ?? [])]);
    for (const chunk of chunks) this.#leaving.set(chunk, quietly);
    await quietly;
    for (const chunk of chunks) if (this.#leaving.get(chunk) === quietly) this.#leaving.delete(chunk);
    this.changes += 1;
    await dropped;
  }

  /** Deletes the files of unneeded chunks. A failure is harmless, because a file that remains only takes up space. */
  async #removeFiles(chunks: Iterable<ChunkId>): Promise<void> {
    const { files, runtime, store } = this.#parts;
    for (const chunk of chunks) {
      const isOwned = store.rowsOfChunk(chunk, 1).length > 0;
      if ((isOwned && this.hasCopy(chunk)) || this.#arriving.has(chunk)) continue; // it is needed, or is being put again
      if (isDamaged(store, "chunks")) return; // the index may hide an owner (P66)
      if (!isOwned) this.bad.giveUp(chunk);
      await files.remove(chunk).catch((error) => {
        runtime.log.warn("the file of a dropped chunk could not be deleted", { chunk, why: messageOf(error) });
      });
    }
  }
}

export function otherBytes(chunk: ChunkId): QdfsError {
  return new QdfsError("BAD_REQUEST", `chunk ${chunk} exists with other bytes or for another file: chunks never change`);
}
