/**
 * The steps that encrypt the directory of one stopped server in place. They are called in the order in which they stand here.
 *
 * From `begin` until `finish`, identity.json has the new data key and a format that no server accepts. In between, every file is
 * either wholly unencrypted or wholly encrypted, and shows which. So the steps can be repeated after a crash at any moment.
 */
import { closeSync, existsSync, openSync, readSync, renameSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { assert, QdfsError } from "../../../core/base/errors.ts";
import { MIB, rewriteRoomBytes } from "../../../core/limits.ts";
import { checkDirectory, lockDirectory } from "../data-dir.ts";
import { clearDirectory } from "../files/clear-directory.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { shareOwner } from "../files/file-copy.ts";
import { requireClaim } from "../files/held-claims.ts";
import { type Encrypting, readStoredIdentity, type StoredIdentity, writeIdentity } from "../files/identity.ts";
import { type KeyFiles, newDataKey, openDataKey } from "../files/key-file.ts";
import { moveFileNow } from "../files/move-file.ts";
import { SEAL_BYTES, type SealingKey } from "../files/sealing-key.ts";
import { withDamageAdvice } from "../salvage-advice.ts";
import { logFileBytes } from "../sqlite/copy-guard.ts";
import { needsReplacing, setAsideDatabase } from "../sqlite/replaceable.ts";
import { encryptDatabase, removeUnfinishedRewrite, usedBytesIn, withDatabase } from "../sqlite/rewrite.ts";
import { inspectDatabase, QUICK_CHECK_BYTES_MAX } from "../sqlite/sqlite.ts";
import { DATABASES, type Entry, filesAt, foldersOf, quarantinedChunk, type StoredDatabase, UNREAD } from "./contents.ts";
import { FILES_AT_ONCE, linkTargetOf, sealInPlace, UnreadableFile } from "./seal-in-place.ts";

const PLAIN_HEADER = Buffer.from("SQLite format 3\0");
const BLOCK_BYTES = 4096;
/** The unit of `st_blocks`. */
const STAT_BLOCK_BYTES = 512;
/** The files that are converted at a time have at most this size together, unless one alone is larger. */
const BYTES_AT_ONCE = 48 * MIB;

/** The room that is needed on the file system of `path`. */
export interface Room {
  readonly path: string;
  /** Encrypted files are a little larger, have no holes, and cannot be compressed. */
  readonly growthBytes: number;
  /** The room for the copies that exist beside their originals. */
  readonly copyBytes: number;
}

export interface Survey {
  /** The number and the size of the files to convert. After an interruption, this includes chunks that only need a check. */
  readonly files: number;
  readonly sizeBytes: number;
  readonly rooms: readonly Room[];
}

type SealedEntry = Entry & { readonly sizeBytes: number };

export class Conversion implements Disposable {
  readonly path: string;
  /** The state in which the directory was found. */
  readonly found: "unencrypted" | "partly encrypted" | "encrypted";
  readonly #identity: StoredIdentity;
  readonly #dataKey: string;
  readonly #key: SealingKey;
  readonly #unlock: () => void;

  /** Locks the directory, and checks the key. @throws QdfsError DATA_DIR_LOCKED, DATA_DIR_UNUSABLE, WRONG_KEY, LOCAL_FILE */
  constructor(path: string, keyFiles: KeyFiles) {
    this.path = path;
    this.#unlock = lockDirectory(path).undo;
    try {
      const stored = readStoredIdentity(path);
      if (stored === undefined) throw new QdfsError("DATA_DIR_UNUSABLE", `${path} has no identity.json`, { path });
      const { encrypting, dataKey, ...identity } = stored;
      this.#identity = identity;
      this.found = dataKey === undefined ? "unencrypted" : encrypting ? "partly encrypted" : "encrypted";
      this.#dataKey = dataKey ?? newDataKey(keyFiles);
      const opened = openDataKey(this.#dataKey, keyFiles);
      if (opened === undefined)
        throw new QdfsError("WRONG_KEY", `${keyFiles.current} is not the key of ${path}, which is ${this.found}`, { path });
      this.#key = opened.key;
    } catch (error) {
      this.#unlock();
      throw error;
    }
  }

  get identity(): StoredIdentity {
    return this.#identity;
  }

  /** Measures the work, and changes nothing. */
  survey(): Survey {
    const databases = this.#databases().filter(({ path }) => this.found === "unencrypted" || isPlainDatabase(path));
    const rooms: Room[] = databases.map(({ path }) => ({
      path: dirname(path),
      growthBytes: logFileBytes(path),
      copyBytes: rewriteRoomBytes(usedBytesOf(path)),
    }));
    let files = databases.length;
    let sizeBytes = databases.reduce((sum, { path }) => sum + statSync(path).size, 0);
    for (const folder of foldersOf(this.path, this.#identity.role)) {
      const room = { path: folder.path, growthBytes: 0, copyBytes: 0 };
      let folderBytes = 0;
      for (const { kind, path } of folder.entries.filter((entry) => this.#needsSealing(entry))) {
        const { size, blocks } = statSync(path);
        const sealedBytes = Math.ceil(((kind === "audit" ? size * 1.34 : size) + SEAL_BYTES) / BLOCK_BYTES) * BLOCK_BYTES;
        files += 1;
        sizeBytes += size;
        folderBytes += sealedBytes;
        room.growthBytes += Math.max(0, sealedBytes - blocks * STAT_BLOCK_BYTES);
        room.copyBytes = Math.max(room.copyBytes, sealedBytes, Math.min(folderBytes, BYTES_AT_ONCE));
      }
      if (folderBytes > 0) rooms.push(room);
    }
    return { files, sizeBytes, rooms };
  }

  /** Checks the databases, and applies their logs. A server can still use the directory afterwards. */
  prepare(): void {
    if (this.found !== "unencrypted") return;
    const { role } = this.#identity;
    const { mapDamage } = checkDirectory(this.path, this.#identity, undefined);
    if (mapDamage !== undefined) shareOwner(join(this.path, "identity.json"), join(this.path, "map.db"));
    for (const { name, path, options } of this.#databases()) {
      const isEssential = name === DATABASES[role][0].name;
      try {
        removeUnfinishedRewrite(path);
        // A start does not check a large database. Damage must be found now, while a salvage is still simple.
        if (!isEssential || statSync(path).size > QUICK_CHECK_BYTES_MAX) inspectDatabase(path, true);
        withDatabase(path, options, () => undefined);
        syncDirectoryNow(dirname(path));
      } catch (error) {
        if (isEssential || !needsReplacing(error)) throw withDamageAdvice(error, this.path, this.#identity);
        setAsideDatabase(path);
      }
    }
  }

  begin(encrypting: Encrypting): void {
    if (this.found !== "encrypted") writeIdentity(this.path, { ...this.#identity, dataKey: this.#dataKey, encrypting });
  }

  /** Whether nothing is encrypted yet. The essential database is converted first, so it tells. */
  isUntouched(): boolean {
    const essential = join(this.path, DATABASES[this.#identity.role][0].name);
    return this.found !== "encrypted" && existsSync(essential) && isPlainDatabase(essential);
  }

  /** Takes `begin` back. */
  cancel(): void {
    assert(this.isUntouched(), "the data key is dropped only if nothing depends on it");
    writeIdentity(this.path, this.#identity);
  }

  encryptDatabases(advance: (bytes: number) => void): void {
    for (const { path, options } of this.#databases().filter((one) => isPlainDatabase(one.path))) {
      const { size } = statSync(path);
      try {
        encryptDatabase(path, { ...options, key: this.#key });
      } catch (error) {
        throw withDamageAdvice(error, this.path, this.#identity);
      }
      advance(size);
    }
    // An earlier run may have been killed between a rename and its flush.
    for (const { path } of this.#databases()) syncDirectoryNow(dirname(path));
  }

  async encryptFiles(advance: (bytes: number) => void): Promise<void> {
    const folders = new Set<string>();
    const bounds = { count: FILES_AT_ONCE, weight: BYTES_AT_ONCE };
    await inParallel(
      this.#entriesToSeal(folders),
      bounds,
      ({ sizeBytes }) => sizeBytes,
      async (entry) => {
        await this.#seal(entry);
        advance(entry.sizeBytes);
      },
    );
    for (const folder of folders) syncDirectoryNow(folder);
  }

  finish(): void {
    if (this.found !== "encrypted") writeIdentity(this.path, { ...this.#identity, dataKey: this.#dataKey });
  }

  /** The files that are not converted, and may have readable data. */
  readableFiles(): readonly string[] {
    const folders = foldersOf(this.path, this.#identity.role);
    const left = folders.flatMap(({ entries }) => entries.filter(({ kind }) => kind === "unknown" || kind === "unread"));
    return [...left.flatMap(({ path }) => filesAt(path))];
  }

  [Symbol.dispose](): void {
    this.#unlock();
  }

  /** A linked database is converted where it is. */
  #databases(): readonly (StoredDatabase & { readonly path: string })[] {
    if (this.found === "encrypted") return [];
    const present = DATABASES[this.#identity.role].filter(({ name }) => existsSync(join(this.path, name)));
    return present.map((database) => ({ ...database, path: linkTargetOf(join(this.path, database.name)) }));
  }

  #needsSealing({ kind, path }: Entry): boolean {
    if (kind === "unknown" || kind === "temporary") return false;
    if (this.found === "encrypted") return kind === "unread";
    // An empty file in the quarantine only says that a copy is missing.
    return kind !== "quarantined" || statSync(path).size > 0;
  }

  /** Deletes temporary files on its way, and adds the folders that need a flush to `folders`. */
  *#entriesToSeal(folders: Set<string>): Generator<SealedEntry, undefined> {
    for (const { path, entries } of foldersOf(this.path, this.#identity.role)) {
      const wanted = entries.filter((entry) => this.#needsSealing(entry));
      const temporary = entries.filter(({ kind }) => kind === "temporary");
      // Even an empty folder is flushed, because a killed run may have deleted or moved its files.
      if (existsSync(path) && (this.found !== "encrypted" || wanted.length + temporary.length > 0)) folders.add(path);
      for (const entry of temporary) clearDirectory(entry.path);
      for (const entry of wanted) yield { ...entry, sizeBytes: statSync(entry.path).size };
    }
  }

  async #seal(entry: Entry): Promise<void> {
    const { kind, path } = entry;
    const sealedAs = "sealedAs" in entry ? entry.sealedAs : undefined;
    const mayBeSealed = this.found !== "unencrypted";
    requireClaim(this.path);
    try {
      await sealInPlace(path, { key: this.#key, sealedAs, mayBeSealed });
      // From there, the server takes it back if it is intact.
      if (kind === "unread") renameSync(path, this.#freeNameInQuarantine(path, ""));
    } catch (error) {
      if (!(error instanceof UnreadableFile)) throw error;
      if (kind === "chunk" || kind === "quarantined") this.#quarantine(path);
      else if (kind !== "unread") {
        const hint = "put a copy of this file in its place, or move it out of the directory. Then run this command again";
        throw new QdfsError("DATA_DIR_UNUSABLE", `${path} cannot be read: ${error.message}`, { path, hint });
      }
    }
  }

  /** Keeps the file for the next run. An empty one tells the server to fetch the chunk again (chunk-files.ts). */
  #quarantine(path: string): void {
    const folder = join(this.path, "quarantine");
    moveFileNow(path, this.#freeNameInQuarantine(path, UNREAD));
    writeFileSync(dirname(path) === folder ? path : this.#freeNameInQuarantine(path, ""), "");
    syncDirectoryNow(folder);
  }

  #freeNameInQuarantine(path: string, suffix: string): string {
    const first = join(this.path, "quarantine", quarantinedChunk(basename(path)));
    let free = first + suffix;
    for (let copy = 1; existsSync(free); copy += 1) free = `${first}.${copy}${suffix}`;
    return free;
  }
}

/** An encrypted database begins with random bytes. The database must not be open. */
function isPlainDatabase(path: string): boolean {
  const header = Buffer.alloc(PLAIN_HEADER.length);
  const file = openSync(path, "r");
  try {
    readSync(file, header, 0, header.length, 0);
  } finally {
    closeSync(file);
  }
  return header.equals(PLAIN_HEADER);
}

/** The size without free pages, or that of the file if it is damaged. `prepare` reports the damage. */
function usedBytesOf(path: string): number {
  try {
    return usedBytesIn(path, undefined);
  } catch (error) {
    if (!needsReplacing(error)) throw error;
    return statSync(path).size;
  }
}
