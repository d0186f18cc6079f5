/** The regular work of a SuperNode: it lists what the change logs reported, has old changes settled, and stores the progress. */
import { messageOf } from "../../core/base/errors.ts";

import type { Runtime } from "../../core/ports.ts";
import type { CatalogueStore } from "../../core/supernode-ports.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { Catalogue } from "./catalogue.ts";
import type { CatalogueSettler } from "./catalogue-settler.ts";
import type { ListingWait } from "./listing-wait.ts";
import type { LogFollowers } from "./log-followers.ts";

/** How often the SuperNode does deferred work: storing cursors, checkpoints. */
const SUPERNODE_MAINTENANCE_MS = 1_000;
/** How often waiting changes are checked for overdue ones. Nothing runs while no change waits. */
const SWEEP_MS = 100;

export interface HousekeepingParts {
  readonly runtime: Runtime;
  readonly workers: Workers;
  readonly store: CatalogueStore;
  readonly catalogue: Catalogue;
  readonly settler: CatalogueSettler;
  readonly listingWait: ListingWait;
  readonly followers: LogFollowers;
  readonly isWatched: () => boolean;
  /** Further work, done whenever the progress is stored. */
  readonly onMaintenance: () => void;
}

export class Housekeeping {
  readonly #parts: HousekeepingParts;
  readonly #sweeper: Worker;
  readonly #maintainer: Worker;
  /** When the next sweep is due, monotonic. Infinite if none is scheduled. */
  #sweepAtMs = Number.POSITIVE_INFINITY;

  constructor(parts: HousekeepingParts) {
    this.#parts = parts;
    this.#sweeper = parts.workers.add({
      name: "catalogue-sweep",
      unit: "rounds",
      step: () => this.#sweep(),
    });
    this.#maintainer = parts.workers.add({
      name: "catalogue-checkpoint",
      unit: "rounds",
      step: () => this.#maintain(),
      intervalMs: () => SUPERNODE_MAINTENANCE_MS,
    });
    parts.listingWait.onWait(() => this.#hurry());
    parts.catalogue.onWaiting(() => this.#scheduleSweep());
  }

  start(): void {
    this.#maintainer.start();
  }

  /** Stops the workers, and stores the cursors one last time. */
  stop(): void {
    this.#sweeper.stop();
    this.#maintainer.stop();
    this.#storeProgress();
  }

  /** A listing waits, so do all pending work now. */
  #hurry(): void {
    const { followers, catalogue, settler } = this.#parts;
    followers.hurry();
    this.#progress(this.#sweeper, () => catalogue.commit());
    settler.sweep(true);
  }

  #scheduleSweep(): void {
    const { runtime, catalogue, isWatched } = this.#parts;
    const isAwaited = catalogue.hasReady && isWatched();
    if (!isAwaited && Number.isFinite(this.#sweepAtMs)) return;
    const delayMs = isAwaited ? Math.min(SWEEP_MS, Math.max(0, Math.ceil(catalogue.dueInMs(true)))) : SWEEP_MS;
    const atMs = runtime.clock.monotonicMs() + delayMs;
    if (atMs >= this.#sweepAtMs) return;
    this.#sweepAtMs = atMs;
    this.#sweeper.schedule(delayMs);
  }

  #sweep(): void {
    this.#sweepAtMs = Number.POSITIVE_INFINITY;
    const { catalogue, settler, listingWait, isWatched } = this.#parts;
    this.#progress(this.#sweeper, () => catalogue.commitWhenDue(isWatched()));
    settler.sweep(listingWait.hurried);
    this.#sweeper.advance();
    if (catalogue.hasWaiting) this.#scheduleSweep();
  }

  #maintain(): void {
    this.#storeProgress();
    this.#parts.onMaintenance();
    this.#maintainer.advance();
    // This work advances by one step in each round, so it keeps its pace during a rest (P71).
    if (this.#parts.store.hasWorkLeft) this.#maintainer.schedule(SUPERNODE_MAINTENANCE_MS);
  }

  #storeProgress(): void {
    const { catalogue, store } = this.#parts;
    this.#progress(this.#maintainer, () => {
      catalogue.commit();
      catalogue.storeCursors();
      store.maintain();
    });
  }

  /** Stores progress. If that fails, nothing is lost, and it is tried again later. */
  #progress(worker: Worker, store: () => void): void {
    try {
      store();
    } catch (error) {
      worker.recordOrThrow(error);
      this.#parts.runtime.log.warn("the catalogue could not be stored, and will be tried again", { error: messageOf(error) });
    }
  }
}
