/** Keeps the state of the mirrors for the cluster status. Listing them reads every bucket, so the status never waits for it. */

import type { Client } from "../../../client/client.ts";
import { messageOf } from "../../../core/base/errors.ts";
import type { MirrorStatus } from "../../../core/cluster/health/mirror-status.ts";
import type { Runtime } from "../../../core/ports.ts";
import { Mirrors } from "../../buckets/mirrors.ts";

const KNOWN_MS = 5_000;
/** An older result is not shown. It remains from an earlier visit, or the cluster is slow to answer. */
const STALE_MS = 30_000;

export class MirrorWatch {
  readonly #runtime: Runtime;
  #known: { readonly mirrors: readonly MirrorStatus[] | undefined; readonly atMs: number } | undefined;
  #isListing = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Returns the latest result, and starts a new listing if one is due. Undefined: the state is unknown. */
  latest(client: Client): readonly MirrorStatus[] | undefined {
    const ageMs = this.#runtime.clock.monotonicMs() - (this.#known?.atMs ?? Number.NEGATIVE_INFINITY);
    if (ageMs >= KNOWN_MS && !this.#isListing) void this.#list(client);
    return ageMs < STALE_MS ? this.#known?.mirrors : undefined;
  }

  async #list(client: Client): Promise<void> {
    const { clock, log } = this.#runtime;
    this.#isListing = true;
    const mirrors = await new Mirrors(client, this.#runtime).listIfPossible().catch((error: unknown) => {
      log.warn("the web console cannot list the mirrors because of a bug in qdfs", { why: messageOf(error) });
      return undefined;
    });
    this.#known = { mirrors, atMs: clock.monotonicMs() };
    this.#isListing = false;
  }
}
