/**
 * What listings show: the stored catalogue, in which each file that is in doubt is replaced by its newest value (P73). Those
 * values are never stored, because they may not become chosen, and watchers must not hear of them.
 *
 * A directory stays in a listing while its last file has a deletion that is in doubt.
 */

import type { Path } from "../../core/base/ids.ts";
import { isAtOrBelow, isMarker, markerOf, unmarked } from "../../core/base/register-name.ts";
import { addSavings, savingsOf } from "../../core/base/savings.ts";
import { compareUtf8 } from "../../core/base/utf8-order.ts";
import { formatBallot } from "../../core/register/ballot.ts";
import type {
  CatalogueFile,
  CataloguePage,
  CatalogueQuery,
  CatalogueStore,
  CatalogueUsage,
  FoundNames,
  NamesQuery,
} from "../../core/supernode-ports.ts";
import { Kind, type ListEntry, ListKind, type NameEntry } from "../../core/wire/generated/messages.ts";
import { isOnlyOldName } from "../../core/wire/rename-record.ts";

type Source = Pick<CatalogueStore, "entry" | "list" | "names" | "subdirectories" | "usage">;

const NO_FILE = { sizeBytes: 0, version: 0, writtenAtMs: 0, modifiedAtMs: 0, checksum: "" };

export class ShownFiles implements Source {
  readonly #store: Source;
  readonly #doubtful: () => readonly CatalogueFile[];

  /** `doubtful` returns the newest values of the files that are in doubt. One with version 0 says that the file is absent. */
  constructor(store: Source, doubtful: () => readonly CatalogueFile[]) {
    this.#store = store;
    this.#doubtful = doubtful;
  }

  entry(path: Path): CatalogueFile | undefined {
    const file = this.#doubtful().find((one) => one.path === path) ?? this.#store.entry(path);
    return file?.version === 0 ? undefined : file;
  }

  list(query: CatalogueQuery): CataloguePage {
    const doubtful = this.#below(markerOf(query.prefix));
    if (doubtful.length === 0) return this.#store.list(query);
    const paths = new Set(doubtful.map(({ path }) => path));
    const page = this.#store.list({ ...query, limit: query.limit + doubtful.length });
    const kept = page.entries.filter(({ path, directory }) => (directory && !query.recursive) || !paths.has(path));
    const added = doubtful.flatMap((file) => listedAs(query, file) ?? []);
    // A directory comes after a file of the same name, and shares its page.
    const keyOf = ({ path, directory }: ListEntry): string => (directory ? `${path}\0` : path);
    const all = merged(kept, added, keyOf, page.more ? `${page.entries.at(-1)?.path}\0` : undefined);
    const count = all[query.limit - 1]?.path === all[query.limit]?.path ? query.limit + 1 : query.limit;
    return { entries: all.slice(0, count), more: page.more || all.length > count };
  }

  names(query: NamesQuery): FoundNames {
    const doubtful = this.#below(query.prefix);
    if (doubtful.length === 0) return this.#store.names(query);
    const paths = new Set(doubtful.map(({ path }) => path));
    const page = this.#store.names({ ...query, limit: query.limit + doubtful.length });
    const last = page.more ? page.entries.at(-1) : undefined;
    const kept = page.entries.filter(({ name, group }) => group || !paths.has(name));
    const added = doubtful.flatMap((file) => namedAs(query, file) ?? []);
    const all = merged(kept, added, ({ name }) => name, last?.name);
    // A page can be short because it has skipped many deleted files. Its reader needs a name to continue after.
    if (all.length === 0 && last !== undefined) return this.names({ ...query, after: last.name });
    return { entries: all.slice(0, query.limit), more: page.more || all.length > query.limit };
  }

  subdirectories(marker: Path, limit: number): readonly NameEntry[] {
    const stored = this.#store.subdirectories(marker, limit);
    const query = { prefix: marker, delimiter: "/", after: "", deleted: false, limit };
    const added = this.#below(marker).flatMap((file) => namedAs(query, file) ?? []);
    const groups = added.filter(({ group }) => group);
    return groups.length === 0 ? stored : merged(stored, groups, ({ name }) => name, undefined).slice(0, limit);
  }

  usage(prefix: Path): CatalogueUsage {
    const { savedBytes, allSavedBytes, ...usage } = this.#store.usage(prefix);
    let savings = savingsOf(savedBytes ?? 0, allSavedBytes ?? 0);
    const count = (file: CatalogueFile | undefined, sign: 1 | -1): void => {
      if (file === undefined || file.tombstone || file.version === 0) return;
      usage.files += sign;
      usage.sizeBytes += sign * file.sizeBytes;
      usage.storedBytes += sign * file.storedBytes;
      usage.oldVersions += sign * file.oldVersions;
      savings = addSavings(savings, file, sign);
    };
    for (const file of this.#doubtful().filter(({ path }) => !isMarker(path) && isAtOrBelow(path, prefix))) {
      count(this.#store.entry(file.path), -1);
      count(file, 1);
    }
    return { ...usage, ...savings };
  }

  #below(prefix: string): readonly CatalogueFile[] {
    return this.#doubtful().filter(({ path }) => path.startsWith(prefix));
  }
}

/** The entries in the order of their keys, one for each key. Those after `lastKey` belong to a later page, and are left out. */
function merged<Entry>(
  stored: readonly Entry[],
  added: readonly Entry[],
  keyOf: (entry: Entry) => string,
  lastKey: string | undefined,
): readonly Entry[] {
  const onPage = added.filter((entry) => lastKey === undefined || compareUtf8(keyOf(entry), lastKey) <= 0);
  const byKey = new Map([...onPage, ...stored].map((entry) => [keyOf(entry), entry]));
  return [...byKey.values()].sort((a, b) => compareUtf8(keyOf(a), keyOf(b)));
}

/** The entry that a file below the directory of the query has in its listing, if any. */
function listedAs(query: CatalogueQuery, file: CatalogueFile): ListEntry | undefined {
  const below = markerOf(query.prefix);
  if (file.version === 0 || file.path === below || file.tombstone !== (query.kind === ListKind.TRASH)) return undefined;
  if (query.partitions?.has(file.partition) === false) return undefined;
  const end = query.recursive ? -1 : file.path.indexOf("/", below.length);
  if (end === -1 && ((query.restorable && file.oldVersions === 0) || (query.withoutMoved && isOnlyOldName(file))))
    return undefined;
  const directory = { ...NO_FILE, path: unmarked(file.path.slice(0, end + 1)), directory: true, by: "", link: false };
  const entry = end === -1 ? listEntry(file) : directory;
  return compareUtf8(entry.path, query.after) > 0 ? entry : undefined;
}

/** The entry that a file with the prefix of the query has among its names, if any. */
function namedAs({ prefix, delimiter, after, deleted, stamps }: NamesQuery, file: CatalogueFile): NameEntry | undefined {
  const { path, tombstone, sizeBytes, version, writtenAtMs, modifiedAtMs, checksum, etag, labels } = file;
  if (version === 0 || (tombstone && !deleted) || compareUtf8(path, after) <= 0) return undefined;
  const at = delimiter === "" ? -1 : path.indexOf(delimiter, prefix.length);
  if (at !== -1) {
    const name = path.slice(0, at + delimiter.length);
    return name === after ? undefined : { ...NO_FILE, name, group: true, deleted: false, etag: "" };
  }
  const entry = { name: path, group: false, deleted: tombstone, sizeBytes, version, writtenAtMs, modifiedAtMs, checksum, etag };
  return { ...entry, ...(labels && { labels }), ...(stamps && delimiter === "" && { stamp: formatBallot(file.ballot) }) };
}

export function listEntry(file: CatalogueFile): ListEntry {
  const { path, sizeBytes, version, modifiedAtMs, writtenAtMs, by, checksum, kind, moved } = file;
  const [directory, link] = [isMarker(path), kind === Kind.LINK];
  return { path, directory, sizeBytes, version, modifiedAtMs, writtenAtMs, by, checksum, link, ...(moved && { moved }) };
}
