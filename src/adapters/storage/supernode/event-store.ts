/**
 * The format of a SuperNode's events.db (`PRAGMA user_version` 1):
 *
 *   events    serial INTEGER PRIMARY KEY, at_ms INTEGER (Unix epoch), kind TEXT, node INTEGER, severity TEXT, words TEXT
 *
 * Only the newest EVENTS_KEPT_MAX are kept. Nothing depends on them, so the file may be deleted while the SuperNode is down.
 */
import { EVENTS_KEPT_MAX } from "../../../core/limits.ts";
import type { EventStore } from "../../../core/supernode-ports.ts";
import type { ClusterEvent, EventsRequest } from "../../../core/wire/messages.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { openReplaceable } from "../sqlite/replaceable.ts";
import { Database, SMALL_PAGE_BYTES } from "../sqlite/sqlite.ts";
import { storedCount } from "../stored-values.ts";

const MIGRATIONS = [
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

export class SqliteEventStore implements EventStore {
  readonly #database: Database;
  readonly #sql: ReturnType<typeof statements>;
  #last: number;
  #isClosed = false;

  /**
   * Opens or creates the event store. A damaged file is replaced. `key` is the directory's key, if it is encrypted.
   * @throws QdfsError DATA_DIR_UNUSABLE (of a newer format), DATA_DIR_LOCKED, STORAGE_FULL
   */
  static open(path: string, key?: SealingKey): SqliteEventStore {
    return openReplaceable(path, () => new SqliteEventStore(path, key));
  }

  private constructor(path: string, key: SealingKey | undefined) {
    this.#database = Database.open(path, { synchronous: "NORMAL", pageBytes: SMALL_PAGE_BYTES, migrations: MIGRATIONS, key });
    try {
      this.#sql = statements(this.#database);
      this.#last = storedCount(this.#database.reading(() => this.#sql.last.row())?.[0] ?? 0, "last event", path);
    } catch (error) {
      this.#database.close();
      throw error;
    }
  }

  async add(event: Omit<ClusterEvent, "serial">): Promise<void> {
    if (this.#isClosed) return; // the SuperNode has stopped, and only reports what it was doing
    this.replace([{ ...event, serial: this.#last + 1 }]);
    await this.#database.sync();
  }

  replace(events: readonly ClusterEvent[]): void {
    const [first] = events;
    if (first === undefined || this.#isClosed) return;
    const last = events.reduce((highest, { serial }) => Math.max(highest, serial), 0);
    const sizeBytes = events.reduce((sum, { words }) => sum + words.length, 0);
    this.#database.transaction(
      () => {
        this.#sql.cut.run(first.serial);
        for (const { serial, atMs, kind, node, severity, words } of events)
          this.#sql.add.run(serial, atMs, kind, node, severity, words);
        this.#sql.trim.run(last - EVENTS_KEPT_MAX);
      },
      2 * (this.#database.pageBytes + sizeBytes),
    );
    this.#last = last;
    this.#database.maintain();
  }

  get last(): number {
    return this.#last;
  }

  find({ after, sinceMs, limit }: EventsRequest): readonly ClusterEvent[] {
    const rows = this.#database.reading(() => this.#sql.newest.rows(after, sinceMs, limit || EVENTS_KEPT_MAX));
    return rows.reverse().map(([serial, atMs, kind, node, severity, words]) => ({ serial, atMs, kind, node, severity, words }));
  }

  close(): void {
    this.#isClosed = true;
    this.#database.close();
  }
}
