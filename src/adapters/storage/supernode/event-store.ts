/**
 * The format of a SuperNode's events.db (`PRAGMA user_version` 1):
 *
 *   events    serial INTEGER PRIMARY KEY, at_ms INTEGER (Unix epoch), kind TEXT, node INTEGER, severity TEXT, words TEXT
 *   table_sums   the checksum of `events`, which is written when the SuperNode stops (table-sums.ts)
 *
 * Only the newest EVENTS_KEPT_MAX are kept. Nothing depends on them, so the file may be deleted while the SuperNode is down.
 */

import { isOperatingFailure, messageOf } from "../../../core/base/errors.ts";
import { EVENTS_KEPT_MAX } from "../../../core/limits.ts";
import type { EventStore } from "../../../core/supernode-ports.ts";
import type { ClusterEvent, EventsRequest } from "../../../core/wire/generated/messages.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { checkIntegrity, needsReplacing, type OnDamage, openReplaceable, setAsideDatabase } from "../sqlite/replaceable.ts";
import { Database, damaged, SMALL_PAGE_BYTES } from "../sqlite/sqlite.ts";
import { TableSums } from "../sqlite/table-sums.ts";
import { isCount, storedCount } from "../stored-values.ts";

export const EVENT_MIGRATIONS = [
  `CREATE TABLE events (
    serial INTEGER PRIMARY KEY,
    at_ms INTEGER NOT NULL,
    kind TEXT NOT NULL,
    node INTEGER NOT NULL,
    severity TEXT NOT NULL,
    words TEXT NOT NULL
  ) STRICT;`,
];

type Row = readonly [serial: number, atMs: number, kind: string, node: number, severity: string, words: string];

function statements(database: Database) {
  return {
    last: database.prepare<[number | null]>("SELECT max(serial) FROM events"),
    add: database.prepare<[]>("INSERT OR REPLACE INTO events VALUES (?, ?, ?, ?, ?, ?)"),
    cut: database.prepare<[]>("DELETE FROM events WHERE serial >= ?"),
    trim: database.prepare<[]>("DELETE FROM events WHERE serial <= ?"),
    newest: database.prepare<Row>("SELECT * FROM events WHERE serial > ? AND at_ms >= ? ORDER BY serial DESC LIMIT ?"),
  };
}

interface EventFile {
  readonly database: Database;
  readonly sql: ReturnType<typeof statements>;
  /** The highest serial number when the file was opened. */
  readonly last: number;
}

function openFile(path: string, key: SealingKey | undefined): EventFile {
  const database = Database.open(path, { synchronous: "NORMAL", pageBytes: SMALL_PAGE_BYTES, migrations: EVENT_MIGRATIONS, key });
  try {
    checkIntegrity(database);
    new TableSums(database).verify("events");
    const sql = statements(database);
    return { database, sql, last: storedCount(database.reading(() => sql.last.row())?.[0] ?? 0, "last event", path) };
  } catch (error) {
    database.close();
    throw error;
  }
}

function eventIn([serial, atMs, kind, node, severity, words]: Row): ClusterEvent {
  const sane = [serial, Math.abs(atMs), node].every(isCount) && [kind, severity, words].every((text) => typeof text === "string");
  if (!sane) throw damaged("events.db", `event ${serial}`);
  return { serial, atMs, kind, node, severity, words };
}

export class SqliteEventStore implements EventStore {
  readonly #open: () => EventFile;
  readonly #onDamage: OnDamage | undefined;
  /** Undefined while a damaged file has no replacement, for example because the disk is full. */
  #file: EventFile | undefined;
  #last: number;
  #isClosed = false;

  /**
   * Opens or creates the event store. A damaged file is replaced, now or later. `key` is the directory's key, if it is encrypted.
   * @throws QdfsError DATA_DIR_UNUSABLE (of a newer format), DATA_DIR_LOCKED, STORAGE_FULL
   */
  static open(path: string, key?: SealingKey, onDamage?: OnDamage): SqliteEventStore {
    return new SqliteEventStore(() => openReplaceable(path, () => openFile(path, key), onDamage), onDamage);
  }

  private constructor(open: () => EventFile, onDamage: OnDamage | undefined) {
    this.#open = open;
    this.#onDamage = onDamage;
    this.#file = open();
    this.#last = this.#file.last;
  }

  /** Runs `work`, and runs it again on an empty file if it meets damage. */
  #use<T>(work: (file: EventFile) => T): T {
    this.#file ??= this.#open();
    const { database } = this.#file;
    try {
      return work(this.#file);
    } catch (error) {
      if (!needsReplacing(error)) throw error;
      this.#onDamage?.(messageOf(error));
    }
    this.#file = undefined;
    database.close();
    setAsideDatabase(database.path);
    this.#file = this.#open();
    return work(this.#file);
  }

  async add(event: Omit<ClusterEvent, "serial">): Promise<void> {
    if (this.#isClosed) return; // the SuperNode has stopped, and only reports what it was doing
    this.replace([{ ...event, serial: this.#last + 1 }]);
    await this.#file?.database.sync();
  }

  replace(events: readonly ClusterEvent[]): void {
    const [first] = events;
    if (first === undefined || this.#isClosed) return;
    const last = events.reduce((highest, { serial }) => Math.max(highest, serial), 0);
    const sizeBytes = events.reduce((sum, { words }) => sum + words.length, 0);
    this.#use(({ database, sql }) => {
      database.transaction(
        () => {
          sql.cut.run(first.serial);
          for (const { serial, atMs, kind, node, severity, words } of events)
            sql.add.run(serial, atMs, kind, node, severity, words);
          sql.trim.run(last - EVENTS_KEPT_MAX);
        },
        2 * (database.pageBytes + sizeBytes),
      );
      this.#last = last;
      database.maintain();
    });
  }

  get last(): number {
    return this.#last;
  }

  find({ after, sinceMs, limit }: EventsRequest): readonly ClusterEvent[] {
    return this.#use(({ database, sql }) =>
      database
        .reading(() => sql.newest.rows(after, sinceMs, limit || EVENTS_KEPT_MAX))
        .reverse()
        .map(eventIn),
    );
  }

  close(): void {
    const database = this.#isClosed ? undefined : this.#file?.database;
    this.#isClosed = true;
    try {
      database?.transaction(() => new TableSums(database).update("events"), 0);
    } catch (error) {
      if (!isOperatingFailure(error) && !needsReplacing(error)) throw error; // the events stay without a checksum
    } finally {
      database?.close();
    }
  }
}
