/**
 * The alarms of this node. They are sent with every heartbeat, and appear in `qdfs status`, /metrics and the log. An alarm has a
 * kind (cluster/health/alarm.ts) and the items that it is about, each with its own key. It ends when no item is left.
 */
import { QdfsError } from "../../core/base/errors.ts";
import { FREE_INODES_MIN } from "../../core/base/inodes.ts";
import { formatSize } from "../../core/base/units.ts";
import type { AlarmKind } from "../../core/cluster/health/alarm.ts";
import { REFUSED_FILES } from "../../core/cluster/health/refused-files.ts";
import { FREE_BYTES_MIN } from "../../core/limits.ts";
import type { Log } from "../../core/ports.ts";
import type { Alarm } from "../../core/wire/generated/messages.ts";

/** The maximum number of items that an alarm lists individually. */
export const ALARMS_MAX = 20;

const RESERVE_HINT = `new data is refused until ${formatSize(FREE_BYTES_MIN)} are free`;
/** The error message with which a DataNode refuses new data. */
export const NO_ROOM = `no room on this DataNode: ${RESERVE_HINT}`;
const NO_INODES = `the disk has run out of inodes: large files are refused until ${FREE_INODES_MIN} are free`;

export class Alarms {
  readonly #log: Log;
  readonly #raised = new Map<AlarmKind, Map<string, string>>();
  readonly #found = new Map<AlarmKind, number>();
  #hasRoomInDatabase = false;
  #lacksInodes = false;
  #refusal = NO_ROOM;

  constructor(log: Log) {
    this.#log = log;
  }

  /** Raises an alarm for an item. If the item is known already, only its text is updated. */
  raise(kind: AlarmKind, key: string, words: string): void {
    const things = this.#raised.get(kind) ?? new Map<string, string>();
    const known = things.has(key);
    this.#raised.set(kind, things.set(key, words));
    if (known) return;
    this.#found.set(kind, this.foundCount(kind) + 1);
    this.#log.warn(`alarm: ${words}`, { kind, key });
  }

  /** Removes an item from its alarm, because it is repaired or no longer concerns this node. */
  clear(kind: AlarmKind, key: string): void {
    const things = this.#raised.get(kind);
    if (things?.delete(key) !== true) return;
    if (things.size === 0) this.#raised.delete(kind);
    this.#log.info("alarm cleared", { kind, key });
  }

  isRaised(kind: AlarmKind, key: string): boolean {
    return this.#raised.get(kind)?.has(key) ?? false;
  }

  /** The number of items of this kind that were raised since the process started, including repaired ones. */
  foundCount(kind: AlarmKind): number {
    return this.#found.get(kind) ?? 0;
  }

  list(): readonly Alarm[] {
    return [...this.#raised].map(([kind, things]) => ({
      kind,
      count: things.size,
      words: [...things.values()].slice(0, ALARMS_MAX),
    }));
  }

  // -------------------------------------------------------------------------------------------------------- common alarms

  /** Whether too few bytes or inodes are free, so that new data is refused. */
  get diskFull(): boolean {
    return this.isRaised("disk-full", "");
  }

  /** Whether small files are refused, too. They are stored in the database, which may have room on a full disk. */
  get databaseFull(): boolean {
    return this.diskFull && !this.#hasRoomInDatabase;
  }

  /** @throws QdfsError STORAGE_FULL while new data is refused */
  requireRoom(): void {
    if (this.diskFull) throw new QdfsError("STORAGE_FULL", this.#refusal);
  }

  /** Whether the disk is full because it has too few free bytes. */
  get lacksBytes(): boolean {
    return this.diskFull && this.#refusal === NO_ROOM;
  }

  /** Whether the disk is full only because it has too few free inodes. */
  get lacksInodes(): boolean {
    return this.#lacksInodes;
  }

  setDiskFull(lacksBytes: boolean, hasRoomInDatabase = false, lacksInodes = false, refusesFiles = false): void {
    this.#hasRoomInDatabase = hasRoomInDatabase || !lacksBytes;
    this.#lacksInodes = lacksInodes && !lacksBytes;
    const otherCause = lacksInodes ? NO_INODES : refusesFiles ? REFUSED_FILES : "";
    this.#refusal = lacksBytes ? NO_ROOM : otherCause;
    this.set("disk-full", lacksBytes ? `the disk is full: ${RESERVE_HINT}` : otherCause);
  }

  /** Raises an alarm that is about the node itself and has no items. An empty text clears the alarm. */
  set(kind: AlarmKind, words: string): void {
    if (words === "") this.clear(kind, "");
    else this.raise(kind, "", words);
  }
}
