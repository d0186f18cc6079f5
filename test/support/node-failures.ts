/** Kills and freezes the DataNodes of a cluster in turn, one at a time, until it is told to end. */
import type { LocalCluster } from "../../src/tools/local-cluster.ts";

const DOWN_MS = 1_000;

export class NodeFailures {
  readonly #cluster: LocalCluster;
  readonly #ended: Promise<void>;
  #isOver = false;

  constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
    this.#ended = this.#fail();
    this.#ended.catch(() => {}); // `end` reports it
  }

  /** Resolves when all DataNodes work again. */
  async end(): Promise<void> {
    this.#isOver = true;
    await this.#ended;
  }

  async #fail(): Promise<void> {
    const { nodes } = this.#cluster;
    for (let turn = 0; !this.#isOver; turn++) {
      const node = this.#cluster.node(turn % nodes.length);
      if (turn % 2 === 0) {
        await node.stop("SIGKILL");
        await Bun.sleep(DOWN_MS);
        await node.start();
      } else {
        node.signal("SIGSTOP");
        await Bun.sleep(DOWN_MS);
        node.signal("SIGCONT");
      }
      await this.#cluster.waitFor(({ state }) => state === "ok");
    }
  }
}
