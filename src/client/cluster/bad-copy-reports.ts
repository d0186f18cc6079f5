/**
 * Read repair: tells a DataNode that a reader found its copy of a file missing, outdated or damaged. The DataNode then checks and
 * repairs it in the background. (A read that needs a settle for its guarantee waits for that itself.) Reports are best effort and
 * nothing waits for them. Their rate is limited, because under load a reader often meets a replica that is a moment behind.
 */

import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { PROBE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Peers } from "./peers.ts";

/** Reports per second that a client sends about replicas that are merely behind. Under load, these are common. */
const BAD_COPY_REPORTS_PER_SEC = 10;
/** The same report is not repeated within this time. */
const REPEAT_MS = 2_000;
const REMEMBERED_MAX = 1_000;

export class BadCopyReports {
  readonly #runtime: Runtime;
  readonly #peers: Peers;
  readonly #told = new BoundedCache<string, number>(REMEMBERED_MAX);
  #windowMs = 0;
  #inWindow = 0;

  constructor(runtime: Runtime, peers: Peers) {
    this.#runtime = runtime;
    this.#peers = peers;
  }

  /** The node's copy of the file was missing or damaged. */
  bad(node: NodeNumber, path: Path): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    const key = `${node} ${path}`;
    if (nowMs - (this.#told.get(key) ?? Number.NEGATIVE_INFINITY) < REPEAT_MS) return;
    this.#told.set(key, nowMs);
    this.#runtime.log.debug("a copy is missing, outdated or damaged", { node, path });
    this.#peers
      .session(node)
      .call(0, { suspect: { path } }, PROBE_MS)
      .catch(() => {});
  }

  /** These nodes answered with an older value than the others, or with none. */
  behind(nodes: readonly NodeNumber[], path: Path): void {
    if (nodes.length === 0) return;
    const nowMs = this.#runtime.clock.monotonicMs();
    if (nowMs - this.#windowMs >= 1_000) {
      this.#windowMs = nowMs;
      this.#inWindow = 0;
    }
    for (const node of nodes) {
      if (this.#inWindow >= BAD_COPY_REPORTS_PER_SEC) return;
      this.#inWindow += 1;
      this.bad(node, path);
    }
  }
}
