/**
 * Looks for a newer map when a request uses one. It asks the SuperNode and every peer that answers, because a DataNode gives its
 * map to nodes with an older one (P5). So a change that has begun reaches all nodes even while the SuperNode is away.
 */
import { NO_BYTES } from "../../core/base/bytes.ts";
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { isNewerMap } from "../../core/cluster/map/map.ts";
import { PROBE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { mapCodec } from "../../core/wire/codec.ts";
import type { MapAsk, MapAt } from "../../core/wire/generated/messages.ts";
import type { AdoptedMap } from "./adopted-map.ts";
import type { Peers } from "./peers.ts";

/** Pause after a search for a newer map that found none. */
const SEEK_PAUSE_MS = 50;

export class MapRefresh {
  readonly #runtime: Runtime;
  readonly #maps: AdoptedMap;
  readonly #peers: Peers;
  /** Asks the SuperNode, and adopts the map in its answer. Never rejects. */
  readonly #askSuperNode: () => Promise<void>;
  #seeking: Promise<void> | undefined;
  /** The pending request to the SuperNode. It may outlast the search that started it. */
  #asking: Promise<void> | undefined;
  #found: () => void = () => undefined;

  constructor(runtime: Runtime, maps: AdoptedMap, peers: Peers, askSuperNode: () => Promise<void>) {
    this.#runtime = runtime;
    this.#maps = maps;
    this.#peers = peers;
    this.#askSuperNode = askSuperNode;
    maps.watch(() => this.#found());
  }

  /**
   * Resolves when a newer map is in force, or when none can be found now. One search runs at a time, and a search that found
   * nothing is followed by a pause.
   */
  seek(): Promise<void> {
    this.#seeking ??= this.#search().finally(() => {
      this.#seeking = undefined;
    });
    return this.#seeking;
  }

  /** Answers a node that asks for the map. If that node knows a newer one, this node first adopts it or looks for it. */
  async answer({ generation, version, map: issued = NO_BYTES }: MapAsk): Promise<MapAt> {
    const theirs = { ...this.#maps.map, generation, version };
    if (isNewerMap(theirs, this.#maps.map)) {
      if (issued.length > 0) await this.#maps.take(issued);
      if (isNewerMap(theirs, this.#maps.map)) await this.seek();
    }
    const { map } = this.#maps;
    const bytes = isNewerMap(map, theirs) ? mapCodec.encode(map) : NO_BYTES;
    return { generation: map.generation, version: map.version, map: bytes };
  }

  async #search(): Promise<void> {
    const before = this.#maps.map;
    const newer = this.#newer(PROBE_MS);
    const others = before.nodes.map(({ number }) => number).filter((number) => number !== this.#maps.self);
    this.#asking ??= this.#askSuperNode().finally(() => {
      this.#asking = undefined;
    });
    const asked = [this.#asking, ...others.map((number) => this.#ask(number))];
    await Promise.race([newer, Promise.all(asked)]);
    this.#found(); // cancels the timer of `newer`
    if (this.#maps.map !== before) return;
    await this.#newer(SEEK_PAUSE_MS);
  }

  /** Resolves when a newer map is in force, or after `timeoutMs`. */
  #newer(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#runtime.timers.after(timeoutMs, resolve);
      this.#found = () => {
        cancel();
        resolve();
      };
    });
  }

  async #ask(peer: NodeNumber): Promise<void> {
    if (this.#peers.doubtful(peer)) return;
    const { generation, version } = this.#maps.map;
    try {
      const { map } = await this.#peers.call(peer, 0, { map: { generation, version } }, PROBE_MS);
      if (map && map.map.length > 0) await this.#maps.take(map.map, peer);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#runtime.log.debug(`could not get a newer map from ${nodeName(peer)}`, { why: messageOf(error) });
    }
  }
}
