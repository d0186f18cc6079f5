/** Reads the versions of one file from the store, and saves the content that the backup does not have yet. */
import type { Client } from "../../../client/client.ts";
import { hasMetDamage } from "../../../client/files/damaged-record.ts";
import type { FoundFile } from "../../../client/files/get.ts";
import { retry } from "../../../core/base/concurrency/retry.ts";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { assert, codeOf, type ErrorCode, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { BufferPool } from "../../../core/base/memory/buffer-pool.ts";
import { isKept, type Periods } from "../../../core/cluster/retention/versioning.ts";
import { RACE_ATTEMPTS_MAX } from "../../../core/limits.ts";
import { Kind, type NameEntry, type Version } from "../../../core/wire/generated/messages.ts";
import { hasBegun, idOf } from "../../../frontends/buckets/versions.ts";
import { PIECE_BYTES_MAX, type Piece, type SavedVersion } from "../format/records.ts";
import type { PackWriter } from "./pack-writer.ts";
import type { Rewind } from "./snapshot.ts";
import type { StoredPacks } from "./stored-packs.ts";

/** A download counts with its size, up to this. Two large ones run at a time, so one covers the start of the other. */
const DOWNLOAD_BYTES = 2 * PIECE_BYTES_MAX;
/** The client waits only a few seconds for silent replicas. That suits a person, but the next backup may be a day away. */
const RETRIED_CODES: readonly (ErrorCode | undefined)[] = ["NOT_FOUND", "CONFLICT", "QUORUM_UNAVAILABLE"];

export interface ChangedFile {
  readonly path: string;
  /** What the listing has shown. */
  readonly entry: NameEntry;
  readonly periods: Periods;
  readonly rewind: Rewind;
  /** The versions that earlier runs have saved. */
  readonly known: readonly SavedVersion[];
  /** Whether the listing suggests that the current version has unsaved content. */
  readonly hasNewContent: boolean;
}

export interface SavedFile {
  /** Oldest first. Empty if the file is gone. */
  readonly versions: readonly SavedVersion[];
  /** Why an old version is missing. */
  readonly problem: string | undefined;
}

export class FileSaver {
  readonly #client: Client;
  readonly #stored: StoredPacks;
  readonly #packs: PackWriter;
  readonly #onRead: (sizeBytes: number) => void;
  readonly #downloads = new Semaphore(2 * DOWNLOAD_BYTES);
  readonly #buffers = new BufferPool(2 * PIECE_BYTES_MAX);

  constructor(client: Client, stored: StoredPacks, packs: PackWriter, onRead: (sizeBytes: number) => void) {
    this.#client = client;
    this.#stored = stored;
    this.#packs = packs;
    this.#onRead = onRead;
  }

  /** Starts again if a version disappears or the store stalls during the read. @throws QdfsError of the store or the target */
  save(file: ChangedFile): Promise<SavedFile> {
    const known = new Map(file.known.map((saved) => [contentId(saved.random, saved), saved.pieces]));
    const on = (error: unknown): boolean => RETRIED_CODES.includes(codeOf(error)) && !hasMetDamage(error);
    return retry({ limit: RACE_ATTEMPTS_MAX, on }, (tries) => this.#saveOnce(file, known, file.hasNewContent || tries > 1));
  }

  /** `opensFirst` reads the head with the content, which is a single request for a small file, and cannot lose a race. */
  async #saveOnce(
    { path, entry, periods, rewind }: ChangedFile,
    known: Map<string, readonly Piece[]>,
    opensFirst: boolean,
  ): Promise<SavedFile> {
    const current = opensFirst ? await ifFound(this.#client.get(path)) : undefined;
    const isAll = current !== undefined && (periods.length === 0 || current.isOnlyVersion);
    const versions: SavedVersion[] = [];
    let problem: string | undefined;
    const present = isAll ? [current.version] : await this.#presentVersions(path, periods);
    const mayBeLost = (present[0]?.version ?? 0) < entry.version && (!entry.deleted || known.size > 0);
    if (mayBeLost && (await this.#client.records.isMissing(entry)))
      throw new QdfsError("CORRUPT", "the file is listed, but no DataNode can find its record; `qdfs doctor` says what to do");
    for (const version of visibleVersions(await rewind(present), periods)) {
      const id = contentId(version.operation.random, version);
      try {
        const pieces = await this.#piecesOf(path, version, known.get(id), current);
        known.set(id, pieces);
        versions.push(savedVersion(version, periods, pieces));
      } catch (error) {
        // A lost old version must not keep all later ones out of the backup.
        if (codeOf(error) !== "CORRUPT" || versions.length === 0) throw error;
        problem = `version ${version.version}: ${messageOf(error)}`;
        const pieces = known.get(id);
        if (pieces?.every(this.#stored.exists)) versions.push(savedVersion(version, periods, pieces));
      }
    }
    return { versions: versions.reverse(), problem };
  }

  /** Newest first. Unlike `shownVersions`, this reads the head once, so that a concurrent put hides nothing. */
  async #presentVersions(path: string, periods: Periods): Promise<readonly Version[]> {
    return (await ifFound(this.#client.versions(path, periods.length === 0 ? { limit: 1 } : {}))) ?? [];
  }

  async #piecesOf(path: string, version: Version, known?: readonly Piece[], current?: FoundFile): Promise<Piece[]> {
    if (version.tombstone || version.sizeBytes === 0) return [];
    const isReusable = (piece: Piece): boolean => this.#stored.isReusable(piece) || this.#packs.sizes.has(piece.pack);
    if (known?.every(isReusable)) return [...known];
    const isSame = (found: FoundFile): boolean => found.version.operation.random === version.operation.random;
    const found = current && isSame(current) ? current : await this.#client.get(path, { version: version.version });
    if (!isSame(found)) throw new QdfsError("CONFLICT", `${path} was replaced while it was being read`);
    if (!known?.some(isReusable)) return await this.#download(found, version.sizeBytes);
    const pieces: Piece[] = [];
    for (const [index, piece] of known.entries()) {
      const [start, end] = [index * PIECE_BYTES_MAX, Math.min((index + 1) * PIECE_BYTES_MAX, version.sizeBytes)];
      pieces.push(...(isReusable(piece) ? [piece] : await this.#download(found.withRange({ start, end: end - 1 }), end - start)));
    }
    return pieces;
  }

  /** A sealed version is saved as it is stored, and its seal is among its headers. */
  #download(found: FoundFile, sizeBytes: number): Promise<Piece[]> {
    return this.#downloads.run(() => this.#cut(found.asStored().passingBody, sizeBytes), Math.min(sizeBytes, DOWNLOAD_BYTES));
  }

  /** Cuts content into pieces of the full size, and a rest. Only a piece that arrives in several parts is copied. */
  async #cut(body: AsyncIterable<Uint8Array>, sizeBytes: number): Promise<Piece[]> {
    const pieces: Piece[] = [];
    let gathered: Uint8Array | undefined;
    let filled = 0;
    for await (let rest of body) {
      this.#onRead(rest.length);
      while (rest.length > 0) {
        const length = Math.min(PIECE_BYTES_MAX, sizeBytes - pieces.length * PIECE_BYTES_MAX);
        assert(length > 0, "a download is not longer than its version");
        const part = rest.subarray(0, length - filled);
        rest = rest.subarray(part.length);
        if (part.length < length) gathered ??= this.#buffers.take(length);
        gathered?.set(part, filled);
        filled += part.length;
        if (filled < length) break;
        pieces.push(await this.#packs.add(gathered ?? part));
        if (gathered !== undefined) this.#buffers.give(gathered);
        [gathered, filled] = [undefined, 0];
      }
    }
    assert(pieces.length === Math.ceil(sizeBytes / PIECE_BYTES_MAX), "a download is not shorter than its version");
    return pieces;
  }
}

function contentId(random: string, { sizeBytes, checksum }: Pick<Version, "sizeBytes" | "checksum">): string {
  return `${random} ${sizeBytes} ${checksum}`;
}

/** The versions that S3 shows, newest first. */
function visibleVersions(stored: readonly Version[], periods: Periods): readonly Version[] {
  const newestNull = stored.find(({ writtenAtMs }) => !isKept(periods, writtenAtMs));
  return stored.filter((version) =>
    version === newestNull ? !version.tombstone || hasBegun(periods, version.writtenAtMs) : isKept(periods, version.writtenAtMs),
  );
}

/** These fields describe the store, not the file. Any other field of `Version` that is not saved is a compile error below. */
type Unsaved = "extents" | "fileId" | "claim" | "replaced" | "unclosed" | "receivedAtMs";

function savedVersion(version: Version, periods: Periods, pieces: readonly Piece[]): SavedVersion {
  const liveKind = version.kind === Kind.LINK ? "link" : "file";
  return {
    version: version.version,
    random: version.operation.random,
    versionId: idOf(periods, version),
    kind: version.tombstone ? "deleted" : liveKind,
    sizeBytes: version.tombstone ? 0 : version.sizeBytes,
    writtenAtMs: version.writtenAtMs,
    modifiedAtMs: version.modifiedAtMs,
    modifiedNs: version.modifiedNs,
    checksum: version.checksum,
    contentType: version.contentType,
    metadata: version.metadata,
    headers: version.headers,
    mode: version.mode,
    owner: version.owner ? { uid: version.owner.uid, gid: version.owner.gid } : undefined,
    by: version.by,
    pieces: [...pieces],
  } satisfies SavedVersion & Record<Exclude<keyof Version, Unsaved | "tombstone" | "operation">, unknown>;
}
