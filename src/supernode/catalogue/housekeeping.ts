/** The regular work of a SuperNode: it lists what the change logs reported, has old changes settled, and stores the progress. */
import { codeOf, messageOf } from "../../base/errors.ts";

import type { Cancel, Runtime } from "../../ports.ts";
import type { CatalogueStore } from "../../supernode-ports.ts";
import type { Catalogue } from "./catalogue.ts";
import type { CatalogueSettler } from "./catalogue-settler.ts";
import type { ListingWait } from "./listing-wait.ts";
import type { LogFollowers } from "./log-followers.ts";

/** How often the SuperNode does deferred work: storing cursors, checkpoints. */
const SUPERNODE_MAINTENANCE_MS = 1_000;
/** How often waiting changes are checked for overdue ones. */
const SWEEP_MS = 100;

export interface HousekeepingParts {
  readonly runtime: Runtime;
  readonly store: CatalogueStore;
  readonly catalogue: Catalogue;
  readonly settler: CatalogueSettler;
  readonly listingWait: ListingWait;
  readonly followers: LogFollowers;
  /** Further work, done whenever the progress is stored. */
  readonly onMaintenance: () => void;
}

export class Housekeeping {
  readonly #parts: HousekeepingParts;
  #cancelSweep: Cancel = () => undefined;
  #cancelMaintenance: Cancel = () => undefined;

  constructor(parts: HousekeepingParts) {
    this.#parts = parts;
    parts.listingWait.onWait(() => this.#hurry());
  }

  start(): void {
    this.#armSweep();
    this.#armMaintenance();
  }

  /** Stops the timers, and stores the cursors one last time. */
  stop(): void {
    this.#cancelSweep();
    this.#cancelMaintenance();
    this.#storeProgress();
  }

  /** A listing waits, so do all pending work now. */
  #hurry(): void {
    const { followers, catalogue, settler } = this.#parts;
    followers.hurry();
    this.#progress(() => catalogue.commit());
    settler.sweep(true);
  }

  #armSweep(): void {
    const { runtime, catalogue, settler, listingWait } = this.#parts;
    this.#cancelSweep = runtime.timers.after(SWEEP_MS, () => {
      this.#armSweep();
      this.#progress(() => catalogue.commitWhenDue());
      settler.sweep(listingWait.hurried);
    });
  }

  #armMaintenance(): void {
    const { runtime, onMaintenance } = this.#parts;
    this.#cancelMaintenance = runtime.timers.after(SUPERNODE_MAINTENANCE_MS, () => {
      this.#armMaintenance();
      this.#storeProgress();
      onMaintenance();
    });
  }

  #storeProgress(): void {
    const { catalogue, store } = this.#parts;
    this.#progress(() => {
      catalogue.commit();
      catalogue.storeCursors();
      store.maintain();
    });
  }

  /** Stores progress. If that fails, nothing is lost, and it is tried again later. */
  #progress(store: () => void): void {
    try {
      store();
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      this.#parts.runtime.log.warn("the catalogue could not be stored, and will be tried again", { error: messageOf(error) });
    }
  }
}
