/**
 * `qdfs encrypt` for all directories of a stopped machine. Each step is done for all servers before the next one begins. So from
 * the first change to the last, some directory is marked as partly encrypted, and no server starts (server-directories.ts).
 */
import { existsSync, readdirSync, realpathSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { filesAt } from "../../adapters/storage/encrypt/contents.ts";
import { Conversion, type Room } from "../../adapters/storage/encrypt/conversion.ts";
import { syncDirectoryNow } from "../../adapters/storage/files/directory-sync.ts";
import { diskSpace } from "../../adapters/storage/files/disk-space.ts";
import { fileFailure } from "../../adapters/storage/files/file-failure.ts";
import { readStoredIdentity } from "../../adapters/storage/files/identity.ts";
import { type KeyFiles, readKeyFile, requireOutside } from "../../adapters/storage/files/key-file.ts";
import { isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import { andList } from "../../core/base/text.ts";
import { formatSize } from "../../core/base/units.ts";
import { isVolumeEntry } from "../../core/base/volume-entries.ts";
import { CLUSTER_DIRECTORY, readMoveRecord, SYSTEM } from "../minio/migration-record.ts";
import { LOCAL_MACHINE, parseMachineList } from "./machines/machine-list.ts";
import { hasSealedRecord, type MachineRecord, readMachineRecord, writeMachineRecord } from "./machines/machine-record.ts";
import { serverDirectoriesIn } from "./server-directories.ts";
import {
  asDataDirFailure,
  CHOSEN_PORT,
  clusterRootOf,
  GENERATED_SECRETS,
  MACHINE_FILE,
  NODE_COUNT,
  OWN_TOKEN,
} from "./up-directory.ts";

/** These files beside the servers' directories hold no data of users, or are sealed or taken off the disk. */
const KNOWN_FILES: readonly string[] = [
  MACHINE_FILE,
  OWN_TOKEN,
  GENERATED_SECRETS,
  NODE_COUNT,
  CHOSEN_PORT,
  "served_https",
  "moved.json",
];

export interface ConversionOptions {
  /** Directories, ranges or URLs, as a server takes them. */
  readonly words: readonly string[];
  readonly keyFiles: KeyFiles;
  /** Whether disks of the machine may be missing. */
  readonly skipsMissing: boolean;
}

/** A directory in the list. */
interface Listed {
  readonly path: string;
  /** Where the servers' directories are. Undefined if the directory is that of a single server. */
  readonly root: string | undefined;
  readonly servers: readonly string[];
  readonly record: MachineRecord | undefined;
}

export interface ServerPlan {
  readonly dataDir: string;
  readonly found: Conversion["found"];
  readonly files: number;
  readonly sizeBytes: number;
}

export class StoreConversion implements Disposable {
  readonly plan: readonly ServerPlan[];
  /** The listed directories that hold nothing, and the disks of the machine that were not found. */
  readonly missing: readonly string[];
  readonly #listed: readonly Listed[];
  /** The DataNodes come first. */
  readonly #servers: readonly Conversion[];
  readonly #keyFiles: KeyFiles;
  readonly #locks: DisposableStack;

  /**
   * Locks all directories, and checks the key and the room. This changes nothing.
   * @throws QdfsError BAD_USAGE, DATA_DIR_LOCKED, DATA_DIR_UNUSABLE, LOCAL_FILE, STORAGE_FULL, WRONG_KEY
   */
  constructor({ words, keyFiles, skipsMissing }: ConversionOptions) {
    const paths = ownDirectories(words, keyFiles);
    this.#keyFiles = keyFiles;
    this.#listed = paths.map((path) => inspect(path, keyFiles));
    const servers = [...new Map(this.#listed.flatMap((one) => one.servers).map((path) => [realpathSync(path), path])).values()];
    if (servers.length === 0) throw new QdfsError("BAD_USAGE", `there is no data of qdfs in ${andList(paths)}`);
    readKeyFile(keyFiles.current, !servers.some((path) => readStoredIdentity(path)?.dataKey));
    for (const { path } of this.#listed) if (existsSync(path)) requireOutside(path, keyFiles.current);
    using locks = new DisposableStack();
    const opened = servers.map((path) => locks.use(at(path, () => new Conversion(path, keyFiles))));
    this.#servers = opened.toSorted((a, b) => a.identity.role.localeCompare(b.identity.role));
    this.missing = this.#findMissing();
    if (this.missing.length > 0 && !skipsMissing) {
      const hint = "name all directories of the server, and mount their disks. If a disk has failed for good, add --skip-missing";
      const message = `the data of ${andList(this.missing)} is missing. Nothing was changed`;
      throw new QdfsError("BAD_USAGE", message, { missing: this.missing, hint });
    }
    const surveys = this.#servers.map((server) => ({ server, ...at(server.path, () => server.survey()) }));
    requireRoom(surveys.flatMap(({ rooms }) => rooms));
    this.plan = surveys.map(({ server, files, sizeBytes }) => ({ dataDir: server.path, found: server.found, files, sizeBytes }));
    this.#locks = locks.move();
  }

  /** Whether other machines may serve meanwhile. */
  get mayHavePeers(): boolean {
    return this.#listed.some(({ root, record }) => root === undefined || (record !== undefined && record.name !== LOCAL_MACHINE));
  }

  /** The directories in which a server may have saved its generated secrets. */
  get roots(): readonly string[] {
    return this.#listed.map(({ root, path }) => root ?? path);
  }

  get hasMinioFiles(): boolean {
    return this.#listed.some(({ path }) => existsSync(join(path, SYSTEM)));
  }

  /** @throws QdfsError DATA_DIR_UNUSABLE, STORAGE_FULL. Another run continues the work. */
  async run(advance: (bytes: number) => void): Promise<void> {
    const encrypting = { directories: this.#listed.map(({ path }) => path), keyFile: this.#keyFiles.current };
    for (const server of this.#servers) at(server.path, () => server.prepare());
    let current: Conversion | undefined;
    try {
      // The SuperNodes are marked first and released last, because `qdfs up` starts with them.
      for (current of this.#servers.toReversed()) current.begin(encrypting);
      for (current of this.#servers) current.encryptDatabases(advance);
    } catch (error) {
      this.#cancel(current);
      throw fileFailure(error, current?.path ?? "");
    }
    for (const server of this.#servers)
      await server.encryptFiles(advance).catch((error: unknown) => Promise.reject(fileFailure(error, server.path)));
    for (const { root, record } of this.#listed) {
      if (root === undefined) continue;
      at(root, () => rmSync(join(root, OWN_TOKEN), { force: true })); // The next start writes a sealed one.
      if (record === undefined) continue;
      at(root, () => (hasSealedRecord(root) ? syncDirectoryNow(root) : writeMachineRecord(root, record, this.#keyFiles)));
    }
    for (const server of this.#servers) at(server.path, () => server.finish());
  }

  /** The files that are not converted, and may have readable data. MinIO's old files are among them. */
  readableFiles(): readonly string[] {
    const others = this.#listed.flatMap(({ path, root, servers }) => {
      if (root === undefined || !existsSync(root)) return [];
      const known = [root, ...servers, ...KNOWN_FILES.map((name) => join(root, name))];
      const names = (folder: string): string[] => at(folder, () => readdirSync(folder)).filter((name) => !isVolumeEntry(name));
      const entries = [...new Set([path, root])].flatMap((folder) => names(folder).map((name) => join(folder, name)));
      return entries.filter((entry) => !known.includes(entry)).flatMap(filesAt);
    });
    return [...this.#servers.flatMap((server) => at(server.path, () => server.readableFiles())), ...others.sort()];
  }

  [Symbol.dispose](): void {
    this.#locks.dispose();
  }

  /** If nothing is encrypted yet, the server can start again. Otherwise, the failed directory can at least be salvaged. */
  #cancel(failed: Conversion | undefined): void {
    const open = this.#servers.filter(({ found }) => found !== "encrypted");
    try {
      const untouched = open.filter((server) => server.isUntouched());
      for (const server of untouched) if (untouched.length === open.length || server === failed) server.cancel();
    } catch (error) {
      if (!isOperatingFailure(fileFailure(error, ""))) throw error; // the mark stays, and the first failure is reported
    }
  }

  #findMissing(): readonly string[] {
    const found = new Set(this.#servers.map(({ identity }) => identity.diskId));
    const records = this.#listed.flatMap(({ record }) => record ?? []).sort((a, b) => a.revision - b.revision);
    const newest = new Map(records.map((record) => [`${record.clusterId} ${record.name}`, record]));
    const disks = [...newest.values()].flatMap(({ disks = {} }) => Object.entries(disks));
    const empty = this.#listed.filter(({ servers, record }) => servers.length === 0 && record === undefined);
    const absent = disks.filter(([, diskId]) => !found.has(diskId)).map(([place]) => dirname(place));
    return [...new Set([...empty.map(({ path }) => path), ...absent])];
  }
}

/** Runs a step, and translates the failures of system calls. */
function at<Result>(path: string, step: () => Result): Result {
  try {
    return step();
  } catch (error) {
    throw fileFailure(error, path);
  }
}

/** Of a list with several machines, the directories of the one whose record is here. */
function ownDirectories(words: readonly string[], keyFiles: KeyFiles): readonly string[] {
  const list = parseMachineList(words);
  if (list.length === 1) return list[0].directories;
  const [own, another] = list.filter(({ name, directories }) =>
    directories.some((path) => recordIn(clusterRootOf(path), keyFiles)?.name === name),
  );
  if (own !== undefined && another === undefined) return own.directories;
  throw new QdfsError("BAD_USAGE", "it is unclear which machine of the list this is. Name only its directories, without a host");
}

function recordIn(root: string, keyFiles: KeyFiles): MachineRecord | undefined {
  return readMachineRecord(root, hasSealedRecord(root) ? keyFiles : undefined);
}

function inspect(path: string, keyFiles: KeyFiles): Listed {
  try {
    if (readStoredIdentity(path) !== undefined) {
      refusePart(path);
      return { path, root: undefined, servers: [path], record: undefined };
    }
    const root = clusterRootOf(path);
    if (readMoveRecord(root)?.state === "copying") {
      const hint = "let `qdfs server` finish the move first";
      throw new QdfsError("DATA_DIR_UNUSABLE", `${path} holds an unfinished copy of MinIO's data. Nothing was changed`, { hint });
    }
    const servers = existsSync(root) ? serverDirectoriesIn(root).filter((one) => existsSync(join(one, "identity.json"))) : [];
    return { path, root, servers, record: recordIn(root, keyFiles) };
  } catch (error) {
    throw asDataDirFailure(error, path);
  }
}

/** The servers in one directory of `qdfs server` or `qdfs up` start with the same key, or not at all. */
function refusePart(path: string): void {
  const root = dirname(path);
  if (![NODE_COUNT, MACHINE_FILE].some((name) => existsSync(join(root, name))) || !serverDirectoriesIn(root).includes(path))
    return;
  const whole = basename(root) === CLUSTER_DIRECTORY ? dirname(root) : root;
  throw new QdfsError("BAD_USAGE", `${path} is only a part of a store. Name ${whole} instead`, { path });
}

/** Growth adds up on a file system, but its copies exist one after another. @throws QdfsError STORAGE_FULL */
function requireRoom(rooms: readonly Room[]): void {
  for (const shared of Map.groupBy(rooms, ({ path }) => at(path, () => statSync(path).dev)).values()) {
    const { path, copyBytes } = shared.reduce((largest, room) => (room.copyBytes > largest.copyBytes ? room : largest));
    const needBytes = shared.reduce((sum, { growthBytes }) => sum + growthBytes, copyBytes);
    const { freeBytes } = at(path, () => diskSpace(path));
    if (freeBytes >= needBytes) continue;
    const why = `encrypting ${path} needs ${formatSize(needBytes)} of free space, but its disk has ${formatSize(freeBytes)}`;
    const hint = "free some space. With the server running, `qdfs purge / --dry-run` shows what deleted files take";
    throw new QdfsError("STORAGE_FULL", `${why}. Nothing was changed`, { path, needBytes, freeBytes, hint });
  }
}
