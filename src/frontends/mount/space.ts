/** What `df` shows. */

import type { Client } from "../../client/client.ts";
import { isOperatingFailure } from "../../core/base/errors.ts";
import { holdableBytesOf, roomBytesOf } from "../../core/cluster/capacity/total-space.ts";
import { fittingBytesOf } from "../../core/cluster/capacity/usable-space.ts";
import type { Clock } from "../../core/ports.ts";
import { NodeState, type StatusReply } from "../../core/wire/generated/messages.ts";
import type { Quota } from "./quotas.ts";
import type { Space } from "./types.ts";

/** How long the result of statfs is cached, because many programs call it often. */
const KEPT_MS = 5_000;

/** The space of the cluster, as it looks inside a bucket that may have a quota. */
export function withinQuota(space: Space, quota: Quota | undefined): Space {
  if (quota === undefined) return space;
  const freeBytes = Math.floor(Math.max(0, Math.min(space.freeBytes, quota.quotaBytes - quota.usedBytes)));
  return { ...space, totalBytes: quota.quotaBytes, freeBytes };
}

export class SpaceMeter {
  readonly #client: Client;
  readonly #clock: Clock;
  #known: { readonly space: Space; readonly atMs: number } | undefined;
  #asking: Promise<Space> | undefined;

  constructor(client: Client, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  /** The cluster's capacity and free space. While no SuperNode answers, returns the last known values. */
  async read(): Promise<Space> {
    const known = this.#known;
    if (known !== undefined && (this.#asking !== undefined || this.#clock.monotonicMs() - known.atMs < KEPT_MS))
      return known.space;
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return await this.#asking;
  }

  async #ask(): Promise<Space> {
    let space = this.#known?.space;
    try {
      space = this.#spaceOf(await this.#client.status({ eventual: true }));
    } catch (error) {
      if (space === undefined || !isOperatingFailure(error)) throw error;
    }
    this.#known = { space, atMs: this.#clock.monotonicMs() };
    return space;
  }

  #spaceOf({ nodes, policy, files }: StatusReply): Space {
    const map = { ...this.#client.map, policy };
    const up = nodes.filter(({ node }) => node.state !== NodeState.DOWN);
    const totalBytes = fittingBytesOf(map, up, holdableBytesOf);
    return { totalBytes, freeBytes: Math.min(totalBytes, fittingBytesOf(map, up, roomBytesOf)), files };
  }
}
