/**
 * A client that watches all files, as a webhook does. Now and then it begins again from its last position, so it also meets other
 * SuperNodes than the one that gave it the position. It must get every version, or be told which ones are not kept any more.
 */

import type { Client } from "../../../client/client.ts";
import type { WatchEvent } from "../../../client/types.ts";
import { codeOf, isOperatingFailure, messageOf } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { lastNumber } from "../../../core/register/archived.ts";
import type { SimCluster } from "../cluster.ts";
import { agreedHead } from "../invariants/convergence.ts";
import { DIRECTORY } from "../operations.ts";
import type { Trace } from "../trace.ts";
import type { Violations } from "../violation.ts";

/** Share of the events after which the watcher restarts. */
const RESTART_SHARE = 0.1;
const NOT_KEPT = /^versions? (\d+)(?: to (\d+))? of (\S+) (?:is|are) not kept any more$/;

export class Watcher {
  readonly #cluster: SimCluster;
  readonly #trace: Trace;
  /** The versions that the watcher was told of, as in "/d/a@3". */
  readonly #told = new Set<string>();
  #position: string | undefined;
  /** True if the watcher was told that no SuperNode knows its position. It then only gets the versions that are still kept. */
  #startedOver = false;

  constructor(cluster: SimCluster, violations: Violations, trace: Trace) {
    this.#cluster = cluster;
    this.#trace = trace;
    this.#start(violations);
  }

  /** After an upgrade of the cluster, a new process continues at the same position. */
  #start(violations: Violations): void {
    const restart = (): void => {
      this.#cluster.kill(host, "kill");
      this.#start(violations);
    };
    const host = this.#cluster.startClient("watcher", (client) => {
      if (client === undefined) return restart();
      this.#watch(client).catch((error: unknown) => {
        if (codeOf(error) === "CLIENT_TOO_OLD" && this.#cluster.shape.upgrades) restart();
        else violations.found(isOperatingFailure(error) ? "watch" : "bug", `a watch ended with ${messageOf(error)}`);
      });
    });
  }

  get hasPosition(): boolean {
    return this.#position !== undefined;
  }

  async #watch(client: Client): Promise<void> {
    for (;;) {
      const after = this.#position === undefined ? {} : { after: this.#position };
      for await (const event of client.watch(DIRECTORY, { ...after, onTrouble: () => {} })) {
        this.#take(event);
        if (this.#cluster.runtime.random.unit() < RESTART_SHARE) break;
      }
    }
  }

  #take(event: WatchEvent): void {
    this.#position = event.position;
    if (event.kind === "position") return;
    const what = event.kind === "gap" ? event.gap : `${event.path}@${event.version}`;
    this.#trace.event(`watcher: ${what}, at ${event.position}`);
    if (event.kind === "version") {
      this.#told.add(what);
      return;
    }
    const [, first, last = first, path] = NOT_KEPT.exec(event.gap) ?? [];
    if (path === undefined) this.#startedOver = true;
    for (let version = Number(first); version <= Number(last); version += 1) this.#told.add(`${path}@${version}`);
  }

  /** Returns a version that the watcher missed, or undefined if there is none. The replicas must have converged. */
  missed(paths: readonly Path[]): string | undefined {
    for (const path of paths) {
      const head = agreedHead(this.#cluster, path);
      const last = head === undefined ? 0 : lastNumber(head);
      const first = this.#startedOver ? Math.max(1, last) : 1;
      for (let version = first; version <= last; version += 1) {
        if (!this.#told.has(`${path}@${version}`)) return `${path}@${version}`;
      }
    }
    return undefined;
  }
}
