/**
 * Since when the past of each top-level directory is whole. A head tells which of its versions are gone, but an erased file
 * (P14) leaves no trace. So the catalogue records the latest deletion among the files that were erased: at that time and later,
 * none of them existed. Wherever it does not know a deletion's date, it takes the present.
 */
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import { isInternalName, markerOf, topOf } from "../../core/base/register-name.ts";
import type { Clock } from "../../core/ports.ts";
import type { CatalogueStore } from "../../core/supernode-ports.ts";

/** The key of a time that holds for all directories, because the catalogue knows nothing of earlier erasures. */
const EVERYWHERE = "";

export class WholePast {
  /** The times that the next transaction must store. */
  readonly unstored = new Map<string, number>();
  readonly #store: CatalogueStore;
  readonly #clock: Clock;

  constructor(store: CatalogueStore, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
    // A time in the future was stored while the clock was wrong.
    if ((store.wholeSince().get(EVERYWHERE) ?? Infinity) > clock.wallMs()) this.beginAnew();
  }

  /** Call this if the catalogue may have missed erasures. */
  beginAnew(): void {
    this.unstored.set(EVERYWHERE, Math.floor(this.#clock.wallMs()));
  }

  noteErased(name: Path, deletedAtMs: number = Math.ceil(this.#clock.wallMs())): void {
    const top = topOf(name);
    if (!isInternalName(name) && deletedAtMs > this.#timeOf(top)) this.unstored.set(top, deletedAtMs);
  }

  /** No file below this directory that existed at the returned time, or later, has been erased. */
  sinceMs(directory: Path): number {
    const tops =
      directory === ROOT ? [...this.#store.wholeSince().keys(), ...this.unstored.keys()] : [topOf(markerOf(directory))];
    return tops.reduce((latestMs, top) => Math.max(latestMs, this.#timeOf(top)), this.#timeOf(EVERYWHERE));
  }

  #timeOf(key: string): number {
    return this.unstored.get(key) ?? this.#store.wholeSince().get(key) ?? 0;
  }
}
