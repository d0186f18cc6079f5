/**
 * Chunks as files. `chunks/<first two digits of the id>/<id>` holds only the chunk's bytes. In an encrypted directory, they are
 * sealed under the name `chunk <id>` (sealing-key.ts). A shard is stored in the same way, under its own name.
 *
 * A chunk is hashed while it is written to `chunks/incoming/`, and then renamed. When `write` resolves, file and directory are
 * durable. So a chunk with a row in the index always has a complete file. The next start removes what a crash leaves in
 * `incoming`. A gateway on the same machine may write the file itself, into the staging directory (own-files.ts).
 *
 * A bad copy moves to `quarantine/<id>` (or `<id>.1`, `<id>.2`, …) for people to look at. For a missing copy, an empty file is
 * created there. So the names in `quarantine` that have no file in `chunks` show after a restart which copies must be replaced.
 * A quarantined file that turns out to be intact moves back.
 */

import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  type StatsFs,
  statfsSync,
  statSync,
} from "node:fs";
import { readdir, readFile, rename, rm, unlink, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { NO_BYTES } from "../../../core/base/bytes.ts";
import { checksumOf, type StreamingChecksum, streamingChecksum } from "../../../core/base/checksum.ts";
import { codeOf, ignoreFailure, messageOf, QdfsError, systemCode } from "../../../core/base/errors.ts";
import type { ChunkId } from "../../../core/base/ids.ts";
import type { Inodes } from "../../../core/base/inodes.ts";
import { type AllocateBytes, copyOf } from "../../../core/base/memory/buffer-pool.ts";
import { freeBytes } from "../../../core/base/memory/free-bytes.ts";
import { isVolumeEntry } from "../../../core/base/volume-entries.ts";
import type { ChunkFiles } from "../../../core/datanode-ports.ts";
import type { ChunkBody, SealedBlob, StagedChunk } from "../../../core/ports.ts";
import { RANGE_REQUEST_BYTES_MAX } from "../../../core/wire/blocks.ts";
import { hasZerosIndex } from "../../../core/wire/extents.ts";
import type { FileSystemUse } from "../../../core/wire/generated/messages.ts";
import { isShardName } from "../../../core/wire/stripe.ts";
import { realRuntime } from "../../runtime/runtime.ts";
import { CachedReader } from "../files/cached-read.ts";
import { clearDirectory } from "../files/clear-directory.ts";
import { readDirectly, readFileRange } from "../files/direct-read.ts";
import { DirectorySync, syncDirectoryNow } from "../files/directory-sync.ts";
import { spaceIn, usedBytesIn } from "../files/disk-space.ts";
import { fileFailure, isOutOfSpace } from "../files/file-failure.ts";
import { FolderSize } from "../files/folder-size.ts";
import { GroupFlush } from "../files/group-flush.ts";
import { requireClaim } from "../files/held-claims.ts";
import { InodeCounter, inodesIn } from "../files/inodes.ts";
import { moveFile, moveFileNow } from "../files/move-file.ts";
import { NewFile } from "../files/new-file.ts";
import { prefetch } from "../files/prefetch.ts";
import { directoryRemoved } from "../files/removed-directory.ts";
import { appendSealed, readSealed } from "../files/sealed-file.ts";
import { SealedRanges } from "../files/sealed-ranges.ts";
import { SEAL_BYTES, type SealingCipher, type SealingKey } from "../files/sealing-key.ts";
import { SpaceSampler, statfsByDescriptor } from "../files/space-sampler.ts";
import { volumeOf } from "../files/volume.ts";

const CHUNK_ID = /^[0-9a-f]{16}-(0|[1-9]\d{0,8})$/;
/** The directories in `chunks`. */
const PREFIXES = Array.from({ length: 256 }, (_, prefix) => prefix.toString(16).padStart(2, "0"));
/** A staged file that is this much older than a new one was left behind by a gateway that has died. */
const STAGED_AGE_MS_MAX = 10 * 60_000;

/** Whether this is a chunk's id or a shard's name. */
export function isChunkName(name: string): boolean {
  return CHUNK_ID.test(name) || isShardName(name);
}

/** @throws QdfsError BAD_REQUEST if this is neither a chunk id nor a shard's name. Such a name must not become a file name. */
export function checkChunkId(chunk: string): ChunkId {
  if (!isChunkName(chunk)) throw new QdfsError("BAD_REQUEST", `${JSON.stringify(chunk.slice(0, 80))} is not a chunk id`);
  return chunk;
}

/** @throws QdfsError BAD_REQUEST */
export function chunkPath(dataDir: string, chunk: ChunkId): string {
  return join(dataDir, "chunks", checkChunkId(chunk).slice(0, 2), chunk);
}

/**
 * Where a gateway on the same machine writes chunks for the DataNode with this disk ID. The name also depends on the directory's
 * key, so a gateway that has another key, or none, does not find it.
 */
export function stagingDirectory(dataDir: string, diskId: string, key?: SealingKey): string {
  const ofKey = key === undefined ? "" : `-${Buffer.from(key.derived("staging directory")).toString("hex", 0, 16)}`;
  return join(dataDir, "chunks", "incoming", `for-${encodeURIComponent(diskId)}${ofKey}`);
}

export class DiskChunkFiles implements ChunkFiles {
  readonly #dataDir: string;
  readonly #chunks: string;
  readonly #incoming: string;
  /** Undefined: staged files are not accepted. */
  readonly #staging: string | undefined;
  readonly #quarantine: string;
  readonly #quarantineSize: FolderSize;
  readonly #key: SealingKey | undefined;
  readonly #sealedRanges: SealedRanges | undefined;
  readonly #directories = new DirectorySync();
  readonly #rounds: GroupFlush;
  readonly #cached = new CachedReader();
  readonly #inodes: InodeCounter;
  readonly #device: string;
  /** Only set on a network or FUSE volume. */
  readonly #remoteSpace: SpaceSampler<StatsFs> | undefined;
  /** The number of writes, removals and moves to the quarantine that have ended. */
  #changes = 0;
  #serial = 0;
  #supportsWriteOut = true;
  /** The modification time of the staged file that caused the last search for leftovers. */
  #sweptMs = 0;

  /**
   * Opens `chunks/` and `quarantine/` of a data directory. `key`: the directory's key, if it is encrypted. With a `diskId`,
   * staged files are accepted. `flushMs` returns how long the disk needs for a flush. `databaseStamp` returns a text that changes
   * when the database beside the chunks does.
   * @throws QdfsError DATA_DIR_UNUSABLE, STORAGE_FULL
   */
  static open(
    dataDir: string,
    key?: SealingKey,
    diskId?: string,
    flushMs: () => number = () => 0,
    databaseStamp: () => string = () => "",
  ): DiskChunkFiles {
    try {
      return new DiskChunkFiles(dataDir, key, diskId, flushMs, databaseStamp);
    } catch (error) {
      throw fileFailure(error, dataDir);
    }
  }

  private constructor(
    dataDir: string,
    key: SealingKey | undefined,
    diskId: string | undefined,
    flushMs: () => number,
    databaseStamp: () => string,
  ) {
    this.#rounds = new GroupFlush(realRuntime(), flushMs);
    this.#dataDir = dataDir;
    this.#key = key;
    this.#sealedRanges = key && new SealedRanges(key);
    this.#chunks = join(dataDir, "chunks");
    this.#inodes = new InodeCounter(this.#chunks);
    this.#incoming = join(this.#chunks, "incoming");
    this.#quarantine = join(dataDir, "quarantine");
    this.#quarantineSize = new FolderSize(this.#quarantine, realRuntime().clock);
    for (const path of [this.#chunks, this.#incoming, this.#quarantine]) mkdirSync(path, { recursive: true });
    // The directory itself stays, because a pool could create it again on a disk that lacks the other directories.
    for (const name of readdirSync(this.#incoming)) clearDirectory(join(this.#incoming, name));
    this.#staging = diskId === undefined ? undefined : madeIfRoom(stagingDirectory(dataDir, diskId, key));
    const stamp = (): string => `${this.#serial} ${this.#changes} ${databaseStamp()}`;
    const isLocal = volumeOf(this.#chunks).kind === "local";
    this.#remoteSpace = isLocal ? undefined : new SpaceSampler(realRuntime().clock, statfsByDescriptor(this.#chunks), stamp);
    this.#device = String(statSync(this.#chunks).dev);
    const there = new Set(readdirSync(this.#chunks));
    for (const prefix of PREFIXES) if (!there.has(prefix)) mkdirSync(join(this.#chunks, prefix));
    for (const path of [this.#chunks, dataDir]) syncDirectoryNow(path);
  }

  async write(chunk: ChunkId, body: ChunkBody, checksum: string, sizeBytesMax: number, indexed: boolean): Promise<number> {
    const path = this.#pathOf(chunk);
    requireClaim(this.#dataDir);
    this.#serial += 1;
    const incoming = join(this.#incoming, `${chunk}.${this.#serial}`);
    try {
      const { staged } = body;
      const file = staged
        ? await this.#takeStaged(staged, incoming)
        : await NewFile.create(incoming, { isSparse: hasZerosIndex(chunk) });
      try {
        const sizeBytes = staged
          ? checkStaged(file.sizeBytes - (this.#key === undefined ? 0 : SEAL_BYTES), staged, checksum, sizeBytesMax)
          : await receive(file, body, checksum, sizeBytesMax, this.#key?.sealing(sealedNameOf(chunk)));
        await this.#publish(file, incoming, path, indexed);
        requireClaim(this.#dataDir);
        return sizeBytes;
      } finally {
        file.close();
      }
    } catch (error) {
      await rm(incoming, { force: true });
      throw fileFailure(error, path);
    } finally {
      this.#changes += 1;
    }
  }

  /** Moves a staged file to `incoming`, where its gateway cannot remove it any more. @throws QdfsError NOT_FOUND */
  async #takeStaged({ name }: StagedChunk, incoming: string): Promise<NewFile> {
    if (this.#staging === undefined) throw new QdfsError("NOT_FOUND", "this DataNode has no staging directory");
    try {
      // A rename can wait for the file system's journal. On a fast disk, that takes less time than a switch of threads.
      await (this.#rounds.isDiskSlow ? rename : renameSync)(join(this.#staging, name), incoming);
    } catch (error) {
      throw systemCode(error) === "ENOENT" ? new QdfsError("NOT_FOUND", `there is no staged file ${name}`) : error;
    }
    this.#sweep(this.#staging, statSync(incoming).mtimeMs);
    return NewFile.takeOver(incoming);
  }

  /** Removes old staged files, at most once in STAGED_AGE_MS_MAX. If one is still wanted, its gateway sends the bytes instead. */
  #sweep(staging: string, nowMs: number): void {
    if (Math.abs(nowMs - this.#sweptMs) < STAGED_AGE_MS_MAX) return;
    this.#sweptMs = nowMs;
    for (const path of readdirSync(staging)
      .filter((name) => !isVolumeEntry(name))
      .map((name) => join(staging, name))) {
      const writtenMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? nowMs;
      if (nowMs - writtenMs > STAGED_AGE_MS_MAX) rmSync(path, { recursive: true, force: true });
    }
  }

  async read(chunk: ChunkId, allocate?: AllocateBytes): Promise<Uint8Array | undefined> {
    return await this.#readAt(this.#pathOf(chunk), chunk, allocate);
  }

  #readAt(path: string, chunk: ChunkId, allocate?: AllocateBytes): Promise<Uint8Array | undefined> {
    const key = this.#key;
    if (key === undefined) return reading(path, () => (allocate ? readDirectly(path, allocate) : readFile(path)));
    return reading(path, () => readSealed(path, key, sealedNameOf(chunk), (bytes) => copyOf(bytes, allocate)));
  }

  async readRange(chunk: ChunkId, start: number, target: Uint8Array, isBackground = false): Promise<void> {
    const isQuick = this.#key === undefined && !isBackground && target.length <= RANGE_REQUEST_BYTES_MAX;
    if (isQuick && this.#cached.read(this.#pathOf(chunk), start, target)) return;
    const isRead = await reading(this.#pathOf(chunk), async (path) => {
      if (this.#sealedRanges === undefined) return await readFileRange(path, start, target, isBackground, isShardName(chunk));
      await this.#sealedRanges.read(path, sealedNameOf(chunk), start, target);
      return true;
    });
    if (isRead === undefined) throw new QdfsError("NOT_FOUND", `chunk ${chunk} has no file`);
    if (!isRead) throw new QdfsError("CORRUPT", `the file of chunk ${chunk} is too short`);
  }

  async #blobOfRange(chunk: ChunkId, start: number, end: number): Promise<Blob> {
    const bytes = new Uint8Array(end + 1 - start);
    await this.readRange(chunk, start, bytes);
    const blob = new Blob([bytes]);
    freeBytes(bytes);
    return blob;
  }

  blob(chunk: ChunkId): Blob | SealedBlob | undefined {
    const path = this.#pathOf(chunk);
    const key = this.#key;
    let size: number;
    try {
      accessSync(path, constants.R_OK);
      if (key === undefined) return Bun.file(path);
      size = statSync(path).size;
    } catch {
      return undefined; // `read` tells why
    }
    const open: SealedBlob["open"] = async (range) => {
      if (range !== undefined) return await this.#blobOfRange(chunk, range.start, range.end);
      const blob = await reading(path, () => readSealed(path, key, sealedNameOf(chunk), (bytes) => new Blob([bytes])));
      if (blob === undefined) throw new QdfsError("NOT_FOUND", `chunk ${chunk} was deleted in the meantime`);
      return blob;
    };
    return { size: Math.max(0, size - SEAL_BYTES), open };
  }

  async prefetch(chunk: ChunkId, start: number, length: number): Promise<string | undefined> {
    const path = this.#pathOf(chunk);
    // An error of the disk is left to the read that follows.
    const hasWaited = await reading(path, () => prefetch(this.#cached, path, start, length)).catch(ignoreFailure);
    if (hasWaited !== false && !existsSync(path)) throw new QdfsError("NOT_FOUND", `chunk ${chunk} was deleted in the meantime`);
    // On such a volume, even opening and closing a cached file waits for its server, which would block the gateway.
    if (this.#remoteSpace !== undefined) return undefined;
    return hasWaited !== undefined && this.#cached.isSupported ? resolve(path) : undefined;
  }

  async quarantine(chunk: ChunkId): Promise<void> {
    requireClaim(this.#dataDir);
    let name = chunk;
    for (let copy = 1; existsSync(join(this.#quarantine, name)); copy += 1) name = `${chunk}.${copy}`;
    const path = this.#pathOf(chunk);
    try {
      moveFileNow(path, join(this.#quarantine, name)); // at once, so that it cannot move a replacement of the file
      this.#changes += 1;
    } catch (error) {
      if (systemCode(error) !== "ENOENT") throw fileFailure(error, path);
      if (name === chunk) await writeFile(join(this.#quarantine, name), "");
    }
  }

  async reinstate(chunk: ChunkId, checksum: string): Promise<boolean> {
    const path = this.#pathOf(chunk);
    let failure: unknown;
    for (let copy = 0; ; copy += 1) {
      const aside = join(this.#quarantine, copy === 0 ? chunk : `${chunk}.${copy}`);
      try {
        const bytes = await this.#readAt(aside, chunk);
        if (bytes === undefined) break;
        if (checksumOf(bytes) !== checksum) continue;
        requireClaim(this.#dataDir);
        await moveFile(aside, path);
        await this.#directories.durable(join(path, ".."));
        return true;
      } catch (error) {
        if (codeOf(error) !== "CORRUPT") failure = fileFailure(error, aside);
        if (!existsSync(aside)) break;
      }
    }
    if (failure !== undefined) throw failure;
    return false;
  }

  quarantined(): readonly ChunkId[] {
    const chunks = readdirSync(this.#quarantine).map((name) => name.replace(/\.\d+$/, ""));
    return [...new Set(chunks)].filter((chunk) => CHUNK_ID.test(chunk));
  }

  async remove(chunk: ChunkId): Promise<void> {
    requireClaim(this.#dataDir);
    await this.#unlessMissing(chunk, (path) => unlink(path));
    this.#changes += 1;
  }

  async *list(): AsyncGenerator<readonly ChunkId[], undefined> {
    for (const prefix of PREFIXES) {
      const directory = join(this.#chunks, prefix);
      const names = await readdir(directory).catch((error) => Promise.reject(fileFailure(error, directory)));
      yield names.filter((name) => name.startsWith(prefix) && isChunkName(name));
    }
  }

  freeBytes(): number {
    return this.#measure(spaceIn).freeBytes;
  }

  fileSystem(): FileSystemUse | undefined {
    const usedBytes = this.#measure(usedBytesIn);
    if (usedBytes === undefined) return undefined;
    const quarantinedBytes = this.#quarantineSize.bytes(this.#changes, usedBytes);
    return {
      device: this.#device,
      usedBytes,
      dataDir: resolve(this.#dataDir),
      ...(quarantinedBytes > 0 && { quarantinedBytes }),
    };
  }

  inodes(): Inodes {
    return this.#measure((stats) => this.#inodes.count(inodesIn(stats)));
  }

  /** @throws QdfsError DATA_DIR_UNUSABLE */
  #measure<T>(read: (stats: StatsFs) => T): T {
    try {
      return read(this.#remoteSpace?.read() ?? statfsSync(this.#chunks));
    } catch (error) {
      throw systemCode(error) === "ENOENT" ? directoryRemoved(this.#chunks) : fileFailure(error, this.#chunks);
    }
  }

  #pathOf(chunk: ChunkId): string {
    return chunkPath(this.#dataDir, chunk);
  }

  /**
   * If the index has no row for this chunk yet, we rename first and flush afterwards. Then one commit of the file system's
   * journal covers bytes and name; flushing first would cost a second one. If there is a row, it must never point to unflushed
   * bytes after a crash, so we flush first.
   *
   * File and directory are flushed at the same time only if the bytes have been written out. Otherwise the commit for the name
   * would begin too early to cover them.
   *
   * If there was an earlier copy and the flush fails, the file stays: chunks never change, so it is just as good.
   */
  async #publish(file: NewFile, incoming: string, path: string, indexed: boolean): Promise<void> {
    const replaces = existsSync(path);
    const flushesFirst = indexed || replaces;
    const isWrittenOut = await this.#writeOut(file);
    if (flushesFirst) await this.#rounds.run(file.sizeBytes, () => file.flush());
    requireClaim(this.#dataDir);
    await moveFile(incoming, path);
    try {
      const flushName = (): Promise<void> => this.#directories.durable(join(path, ".."));
      if (flushesFirst) await flushName();
      else
        await this.#rounds.run(file.sizeBytes, () =>
          isWrittenOut ? both(file.flush(), flushName()) : file.flush().then(flushName),
        );
    } catch (error) {
      requireClaim(this.#dataDir);
      if (!replaces) await rm(path, { force: true });
      throw error;
    }
  }

  /** Prepares a file for a shared flush. Returns whether its bytes have been written out. */
  async #writeOut(file: NewFile): Promise<boolean> {
    if (!this.#rounds.isDiskSlow || !this.#supportsWriteOut) return false;
    const isDone = await file.writeOut();
    if (isDone === false) this.#supportsWriteOut = false;
    return isDone === true;
  }

  async #unlessMissing(chunk: ChunkId, act: (path: string) => Promise<void>): Promise<void> {
    const path = this.#pathOf(chunk);
    try {
      await act(path);
    } catch (error) {
      if (systemCode(error) !== "ENOENT") throw fileFailure(error, path);
    }
  }
}

/** Waits for both flushes even if one fails, because their files must stay open until then. */
async function both(first: Promise<void>, second: Promise<void>): Promise<void> {
  for (const result of await Promise.allSettled([first, second])) if (result.status === "rejected") throw result.reason;
}

/** Runs `read` on a file. Returns undefined if it does not exist. A failed system call is never reported as damage. */
async function reading<T>(path: string, read: (path: string) => Promise<T>): Promise<T | undefined> {
  try {
    return await read(path);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    const failure = fileFailure(error, path);
    throw codeOf(failure) === "DATA_DIR_UNUSABLE" ? new QdfsError("CHUNKS_MISSING", messageOf(failure), { path }) : failure;
  }
}

/** The name that a chunk's encryption is bound to, so that one chunk cannot be substituted for another. */
export function sealedNameOf(chunk: ChunkId): string {
  return `chunk ${chunk}`;
}

/** Creates a directory. Returns undefined if the disk is full, because a DataNode must start then, too. */
function madeIfRoom(directory: string): string | undefined {
  try {
    mkdirSync(directory, { recursive: true });
    return directory;
  } catch (error) {
    if (isOutOfSpace(error)) return undefined;
    throw error;
  }
}

/** Returns the size of a staged chunk. Its file is not read again: the gateway has computed the checksum of what it wrote. */
function checkStaged(sizeBytes: number, staged: StagedChunk, checksum: string, sizeBytesMax: number): number {
  if (sizeBytes > sizeBytesMax) throw new QdfsError("BAD_REQUEST", `a chunk has at most ${sizeBytesMax} bytes`);
  if (sizeBytes !== staged.sizeBytes || staged.checksum !== checksum)
    throw new QdfsError("CORRUPT", "the staged file does not have the size and the checksum of the chunk");
  return sizeBytes;
}

/** Writes a stream to a file and checks its size and checksum. */
async function receive(
  file: NewFile,
  body: AsyncIterable<Uint8Array>,
  checksum: string,
  sizeBytesMax: number,
  sealing: SealingCipher | undefined,
): Promise<number> {
  const hash = new PiecesChecksum(checksum);
  for await (const piece of body) {
    if (file.sizeBytes + piece.length > sizeBytesMax) {
      throw new QdfsError("BAD_REQUEST", `a chunk has at most ${sizeBytesMax} bytes`);
    }
    if (sealing === undefined) await file.append(piece);
    else await appendSealed(file, sealing, piece);
    // The piece may be a client's memory (shared-memory-body.ts). Hashing it last notices a change during the write.
    await hash.update(piece);
  }
  const found = hash.digest();
  if (found !== checksum)
    throw new QdfsError("CORRUPT", `the chunk was damaged in transit: its checksum is ${found}, not ${checksum}`, {
      found,
      checksum,
    });
  const { sizeBytes } = file;
  if (sealing !== undefined) await file.append(sealing.end());
  return sizeBytes;
}

/**
 * Checksum of a body that arrives in pieces. Most bodies arrive as one piece, and hashing it at once is far cheaper. So a first
 * piece that has the expected checksum is taken for the whole body.
 */
class PiecesChecksum {
  readonly #expected: string;
  #isComplete = false;
  #streaming: StreamingChecksum | undefined;

  constructor(expected: string) {
    this.#expected = expected;
  }

  /** @throws QdfsError CORRUPT */
  async update(piece: Uint8Array): Promise<void> {
    if (piece.length === 0) return;
    if (this.#isComplete) throw new QdfsError("CORRUPT", "the chunk was damaged in transit: more bytes follow its end");
    this.#isComplete = this.#streaming === undefined && checksumOf(piece) === this.#expected;
    if (this.#isComplete) return;
    this.#streaming ??= await streamingChecksum();
    this.#streaming.update(piece);
  }

  digest(): string {
    return this.#isComplete ? this.#expected : (this.#streaming?.digest() ?? checksumOf(NO_BYTES));
  }
}
