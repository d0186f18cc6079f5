/** Finds out whether the cluster can replace versions (P49), and raises its store level when a mount first needs that. */

import type { Client } from "../../client/client.ts";
import { isOperatingFailure } from "../../core/base/errors.ts";
import { hasFeature } from "../../core/cluster/levels/features.ts";
import { serversWithout } from "../../core/cluster/levels/store-level.ts";
import type { Clock, Runtime } from "../../core/ports.ts";

/** Timeout for reaching a SuperNode. A close works without one, so it waits only briefly and retries rarely. */
const REACH_MS = 1_000;
const RETRY_MS = 10_000;

export class ReplaceSupport {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #log: Runtime["log"];
  #hasWarned = false;
  #raising: Promise<void> | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(client: Client, clock: Clock, log: Runtime["log"]) {
    this.#log = log;
    this.#client = client;
    this.#clock = clock;
  }

  /** Whether a commit can replace a version. False if a server is too old or no SuperNode answers; commits then add versions. */
  async isPossible(): Promise<boolean> {
    const isInForce = (): boolean => hasFeature(this.#client.map, "replacingVersions");
    if (isInForce()) return true;
    const older = serversWithout(this.#client.map, "replacingVersions");
    if (older.length > 0 && !this.#hasWarned) {
      this.#hasWarned = true;
      this.#log.warn("one save can make several versions until all servers are upgraded", { older: older.join(",") });
    }
    if (older.length > 0 || this.#clock.monotonicMs() < this.#notBeforeMs) return false;
    this.#raising ??= this.#raise().finally(() => {
      this.#raising = undefined;
    });
    await this.#raising;
    return isInForce();
  }

  async #raise(): Promise<void> {
    try {
      await this.#client.requireFeature("replacingVersions", "a save can replace its own version", REACH_MS);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#notBeforeMs = this.#clock.monotonicMs() + RETRY_MS;
    }
  }
}
