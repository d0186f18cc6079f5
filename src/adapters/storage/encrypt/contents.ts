/** Sorts the files of a data directory into those that `qdfs encrypt` converts, those that it need not, and unknown ones. */
import { existsSync, lstatSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { systemCode } from "../../../core/base/errors.ts";
import { isVolumeEntry } from "../../../core/base/volume-entries.ts";
import { CLAIM_FILE } from "../claims/claim-file.ts";
import { LOCK } from "../data-dir.ts";
import { isChunkName, sealedNameOf } from "../datanode/chunk-files.ts";
import { NODE_MIGRATIONS } from "../datanode/node-schema.ts";
import { AUDIT_FILE_NAME } from "../files/audit-files.ts";
import { DIRECTORY_STAMP_FILE } from "../files/directory-stamp.ts";
import { type ServerRole, TEMPORARY_IDENTITY } from "../files/identity.ts";
import { RESERVE_FILE } from "../files/reserve.ts";
import { SECRET_FILES } from "../files/server-keys.ts";
import { type DatabaseOptions, LARGE_PAGE_BYTES, SMALL_PAGE_BYTES } from "../sqlite/sqlite.ts";
import { CATALOGUE_MIGRATIONS } from "../supernode/catalogue-schema.ts";
import { EVENT_MIGRATIONS } from "../supernode/event-store.ts";
import { MAP_COPY } from "../supernode/map-copy.ts";
import { MAP_MIGRATIONS } from "../supernode/map-store.ts";

export interface StoredDatabase {
  readonly name: string;
  readonly options: DatabaseOptions;
}

const database = (name: string, pageBytes: number, migrations: readonly string[]): StoredDatabase => ({
  name,
  options: { synchronous: "FULL", pageBytes, migrations },
});

/** The first database of each role is essential. A server replaces the others if they are damaged. */
export const DATABASES: Readonly<Record<ServerRole, readonly [StoredDatabase, ...StoredDatabase[]]>> = {
  datanode: [database("node.db", LARGE_PAGE_BYTES, NODE_MIGRATIONS)],
  supernode: [
    database("map.db", SMALL_PAGE_BYTES, MAP_MIGRATIONS),
    database("catalogue.db", SMALL_PAGE_BYTES, CATALOGUE_MIGRATIONS),
    database("events.db", SMALL_PAGE_BYTES, EVENT_MIGRATIONS),
  ],
};

/** The suffix of a file while its encrypted copy is written. */
export const UNFINISHED = ".encrypting";
/** The suffix of a quarantined file that could not be read, and is therefore still unencrypted. */
export const UNREAD = ".unencrypted";

const SEALED_AS: ReadonlyMap<string, string> = new Map([...SECRET_FILES, [MAP_COPY, MAP_COPY]]);
const FOLDERS: readonly string[] = ["chunks", "quarantine", "audit"];
/** These hold no data of users, and are unencrypted in every directory. */
const CLEAR_FILES: readonly string[] = [
  "identity.json",
  TEMPORARY_IDENTITY,
  LOCK,
  CLAIM_FILE,
  DIRECTORY_STAMP_FILE,
  RESERVE_FILE,
  "last-seen.json",
];
const DATABASE_SUFFIX = /(-compact)?(-wal|-shm|-journal)?$|-(open|purged|wiped|replaced\.txt|missing-log\.txt)$/;
/** A folder with more files is named instead of them. */
const NAMED_FILES_MAX = 20;

export type Entry =
  | { readonly kind: "chunk" | "quarantined" | "unread" | "secret"; readonly path: string; readonly sealedAs: string }
  /** `temporary`: what an interrupted write has left behind. */
  | { readonly kind: "audit" | "temporary" | "unknown"; readonly path: string };

export interface Folder {
  readonly path: string;
  readonly entries: readonly Entry[];
}

/** Lists one folder at a time, without the databases. @throws the errors of node:fs */
export function* foldersOf(directory: string, role: ServerRole): Generator<Folder, undefined> {
  const isDatabase = (name: string): boolean => DATABASES[role].some((one) => one.name === name.replace(DATABASE_SUFFIX, ""));
  yield folder(directory, (name, path) => {
    const sealedAs = SEALED_AS.get(name);
    if (sealedAs !== undefined) return { kind: "secret", path, sealedAs };
    if (SEALED_AS.has(name.replace(/\.new$/, ""))) return { kind: "temporary", path };
    return FOLDERS.includes(name) || CLEAR_FILES.includes(name) || isDatabase(name) ? undefined : unknown(path);
  });
  yield folder(join(directory, "audit"), (name, path) => (AUDIT_FILE_NAME.test(name) ? { kind: "audit", path } : unknown(path)));
  yield folder(join(directory, "quarantine"), (name, path) => {
    const chunk = quarantinedChunk(name);
    if (!isChunkName(chunk)) return unknown(path);
    return { kind: name.endsWith(UNREAD) ? "unread" : "quarantined", path, sealedAs: sealedNameOf(chunk) };
  });
  const chunks = join(directory, "chunks");
  const isPrefix = (name: string): boolean => /^[0-9a-f]{2}$/.test(name);
  yield folder(chunks, (name, path) => (isPrefix(name) || name === "incoming" ? undefined : unknown(path)));
  // The staging directory must go, too, because it tells gateways that they may use the files directly.
  yield folder(join(chunks, "incoming"), (_, path) => ({ kind: "temporary", path }));
  for (const prefix of namesIn(chunks).filter(isPrefix))
    yield folder(join(chunks, prefix), (name, path) =>
      isChunkName(name) ? { kind: "chunk", path, sealedAs: sealedNameOf(name) } : unknown(path),
    );
}

/** The chunk that a name in `quarantine` stands for. */
export function quarantinedChunk(name: string): string {
  return (name.endsWith(UNREAD) ? name.slice(0, -UNREAD.length) : name).replace(/\.\d+$/, "");
}

const unknown = (path: string): Entry => ({ kind: "unknown", path });

function folder(path: string, classify: (name: string, path: string) => Entry | undefined): Folder {
  const entries = namesIn(path).flatMap((name): Entry | [] => {
    const file = join(path, name);
    const isOurs = name.endsWith(UNFINISHED) && classify(name.slice(0, -UNFINISHED.length), file)?.kind !== "unknown";
    return isOurs ? { kind: "temporary", path: file } : (classify(name, file) ?? []);
  });
  return { path, entries };
}

function namesIn(path: string): readonly string[] {
  const names = existsSync(path) ? readdirSync(path) : [];
  return names.filter((name) => !isVolumeEntry(name)).sort();
}

/** The files at or below a path that are not empty. A large or closed folder is returned itself, with a slash at its end. */
export function filesAt(path: string): readonly string[] {
  const found: string[] = [];
  const isListed = (at: string): boolean => {
    const stats = lstatSync(at);
    if (stats.isDirectory()) return readdirSync(at).every((name) => isListed(join(at, name)));
    if (stats.size > 0) found.push(at);
    return found.length <= NAMED_FILES_MAX;
  };
  try {
    return isListed(path) ? found.sort() : [`${path}/`];
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return [`${path}/`];
  }
}
