/** The catalogue of a running SuperNode, with regular checks. After damage, it answers nothing until `clear` replaces it. */
import { ignoreFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import type { Clock } from "../../../core/ports.ts";
import type {
  CatalogueFile,
  CatalogueLog,
  CataloguePage,
  CatalogueQuery,
  CatalogueStore,
  CatalogueTotals,
  CatalogueUsage,
  CatalogueWrites,
  FoundNames,
  HeardCommits,
  ListedChange,
  NamesQuery,
} from "../../../core/supernode-ports.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { needsReplacing, type OnDamage, setAsideDatabase } from "../sqlite/replaceable.ts";
import { SqliteCatalogueStore } from "./catalogue-store.ts";

/** The first check begins this long after the start, when the disk is still awake. Later ones are rare, so that it can sleep. */
const FIRST_CHECK_MS = 5 * 60_000;
export const CHECK_PAUSE_MS = 7 * 24 * 3_600_000;

/** How long the remains of entries wait for their wipe, which then takes at most this share of the time. */
const WIPE_WAIT_MS = 20_000;
const WIPE_SHARE = 0.02;
/** How long a regular stop goes on wiping. */
const WIPE_AT_STOP_MS = 2_000;

export class ReplaceableCatalogue implements CatalogueStore {
  damage: string | undefined;
  wasReplaced = false;
  readonly #path: string;
  readonly #key: SealingKey | undefined;
  readonly #clock: Pick<Clock, "monotonicMs">;
  #store: SqliteCatalogueStore;
  #checkDueMs: number;
  /** When the next step of a wipe is due. Undefined if there is nothing to wipe. */
  #wipeDueMs: number | undefined;

  /** `onDamage` reports damage that is found while the catalogue is opened. @throws QdfsError as SqliteCatalogueStore.open */
  constructor(path: string, key: SealingKey | undefined, clock: Pick<Clock, "monotonicMs">, onDamage?: OnDamage) {
    this.#path = path;
    this.#key = key;
    this.#clock = clock;
    this.#store = SqliteCatalogueStore.open(path, key, (why) => {
      this.wasReplaced = true;
      onDamage?.(why);
    });
    this.#checkDueMs = clock.monotonicMs() + (this.#store.wasChecked ? CHECK_PAUSE_MS : FIRST_CHECK_MS);
  }

  #use<T>(work: (store: SqliteCatalogueStore) => T): T {
    try {
      if (this.damage === undefined) return work(this.#store);
    } catch (error) {
      if (!needsReplacing(error)) throw error;
      this.damage = messageOf(error);
    }
    throw new QdfsError("CLUSTER_WAITING", `the list of all files is being rebuilt: ${this.damage}`);
  }

  clear(): void {
    if (this.damage === undefined) this.#use((store) => store.clear());
    else this.#replace();
  }

  #replace(): void {
    const heard = this.#store.allHeard;
    this.#store.close();
    setAsideDatabase(this.#path);
    const store = SqliteCatalogueStore.open(this.#path, this.#key);
    try {
      store.apply({ files: [], heard });
    } catch (error) {
      store.close();
      throw error;
    }
    this.#store = store;
    this.#wipeDueMs = undefined;
    this.damage = undefined;
    this.wasReplaced = true;
    this.#checkDueMs = this.#clock.monotonicMs() + CHECK_PAUSE_MS;
  }

  maintain(): void {
    this.#use((store) => {
      const nowMs = this.#clock.monotonicMs();
      if (nowMs >= this.#checkDueMs && store.checkStep()) this.#checkDueMs = nowMs + CHECK_PAUSE_MS;
      store.maintain();
      this.#wipeIfDue(store);
    });
  }

  #wipeIfDue(store: SqliteCatalogueStore): void {
    if (!store.hasRemains) return;
    const startMs = this.#clock.monotonicMs();
    this.#wipeDueMs ??= startMs + WIPE_WAIT_MS;
    if (startMs < this.#wipeDueMs) return;
    const goesOn = store.wipeStep({ isClosing: false });
    const restedMs = startMs + (this.#clock.monotonicMs() - startMs) / WIPE_SHARE;
    this.#wipeDueMs = store.hasRemains ? restedMs + (goesOn ? 0 : WIPE_WAIT_MS) : undefined;
  }

  get hasWorkLeft(): boolean {
    const dueMs = Math.min(this.#checkDueMs, this.#wipeDueMs ?? Number.POSITIVE_INFINITY);
    return this.damage === undefined && this.#clock.monotonicMs() >= dueMs;
  }

  apply(writes: CatalogueWrites): void {
    this.#use((store) => store.apply(writes));
  }

  entry(path: Path): CatalogueFile | undefined {
    return this.#use((store) => store.entry(path));
  }

  list(query: CatalogueQuery): CataloguePage {
    return this.#use((store) => store.list(query));
  }

  names(query: NamesQuery): FoundNames {
    return this.#use((store) => store.names(query));
  }

  subdirectories(marker: Path, limit: number): FoundNames["entries"] {
    return this.#use((store) => store.subdirectories(marker, limit));
  }

  changedAtUs(marker: Path): number {
    return this.#use((store) => store.changedAtUs(marker));
  }

  wholeSince(): ReadonlyMap<string, number> {
    return this.#store.wholeSince();
  }

  usage(prefix: Path): CatalogueUsage {
    return this.#use((store) => store.usage(prefix));
  }

  trashUsage(prefix: Path, beforeMs?: number): CatalogueTotals {
    return this.#use((store) => store.trashUsage(prefix, beforeMs));
  }

  movedUsage(prefix: Path): CatalogueTotals {
    return this.#use((store) => store.movedUsage(prefix));
  }

  changes(after: number, base: number, limit: number): readonly ListedChange[] {
    return this.#use((store) => store.changes(after, base, limit));
  }

  totals(): ReadonlyMap<number, CatalogueTotals> {
    return this.#store.totals();
  }

  get log(): CatalogueLog {
    return this.#store.log;
  }

  cursor(diskId: string): number {
    return this.#store.cursor(diskId);
  }

  heard(diskId: string): HeardCommits | undefined {
    return this.#store.heard(diskId);
  }

  close(): void {
    const endMs = this.#clock.monotonicMs() + WIPE_AT_STOP_MS;
    try {
      while (this.#clock.monotonicMs() < endMs && this.#use((store) => store.wipeStep({ isClosing: true })));
    } catch (error) {
      ignoreFailure(error); // the next start continues
    }
    this.#store.close();
  }
}
