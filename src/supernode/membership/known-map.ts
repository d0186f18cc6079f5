/** The newest map that this SuperNode knows to be committed, whether it issued the map itself or received it from the leader. */
import { codeOf, messageOf } from "../../core/base/errors.ts";
import { isNewerMap } from "../../core/cluster/map/map.ts";
import type { Log } from "../../core/ports.ts";
import type { MapStore } from "../../core/supernode-ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";

export class KnownMap {
  readonly #log: Log;
  readonly #store: MapStore;
  readonly #onFatal: (error: unknown) => void;
  readonly #listeners: (() => void)[] = [];
  #map: ClusterMap;
  #stopped = false;

  /** `onFatal` is called when the disk fails. */
  constructor(log: Log, store: MapStore, map: ClusterMap, onFatal: (error: unknown) => void) {
    this.#log = log;
    this.#store = store;
    this.#map = map;
    this.#onFatal = onFatal;
  }

  get map(): ClusterMap {
    return this.#map;
  }

  /** `run` is called with every new map. */
  onChange(run: () => void): void {
    this.#listeners.push(run);
  }

  /** Records a map that this SuperNode has committed and stored itself, and notifies the listeners. */
  issued(map: ClusterMap): void {
    if (!isNewerMap(map, this.#map)) return;
    this.#map = map;
    for (const run of this.#listeners) run();
  }

  /**
   * Takes a map of another SuperNode, which continues this one (GenerationGuard.learn). Nothing waits for the disk: a majority of
   * the voters has that map, so it is learned again after a crash.
   */
  take(map: ClusterMap): void {
    if (this.#stopped) return;
    this.#store.save(map).catch((error: unknown) => {
      if (codeOf(error) === "STORAGE_FULL") this.#log.warn("the cluster map could not be stored", { error: messageOf(error) });
      else this.#onFatal(error);
    });
    this.issued(map);
  }

  /** Stops storing maps, so that the store can be closed while replies with maps may still arrive. */
  stop(): void {
    this.#stopped = true;
  }
}
