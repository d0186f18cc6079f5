import type { NodeNumber } from "../base/ids.ts";
import type { Configuration } from "../wire/generated/messages.ts";
import { reaches, readNeed, type Tally } from "./quorum.ts";

/** Chooses the replicas for a read or a phase 1: R of every set, best first, and more if some fail or are late. */
export class QuorumSelector {
  /** The replicas that were asked, in the order of asking. */
  readonly asked: NodeNumber[] = [];
  readonly #configuration: Configuration;
  readonly #order: readonly NodeNumber[];
  readonly #tally: Tally;
  readonly #ask: (node: NodeNumber) => void;

  /** `order`: every replica, best first. */
  constructor(configuration: Configuration, order: readonly NodeNumber[], tally: Tally, ask: (node: NodeNumber) => void) {
    this.#configuration = configuration;
    this.#order = order;
    this.#tally = tally;
    this.#ask = ask;
  }

  get hasMore(): boolean {
    return this.asked.length < this.#order.length;
  }

  /** Asks the next replica, and returns its number. Returns undefined if all have been asked. */
  askNext(): NodeNumber | undefined {
    const node = this.#order[this.asked.length];
    if (node === undefined) return undefined;
    this.asked.push(node);
    this.#ask(node);
    return node;
  }

  /** Asks replicas until those that have not failed are enough. While joint, one failure can leave both sets one short. */
  askEnough(): void {
    const hoped = new Set(this.asked.filter((node) => !this.#tally.failed(node)));
    while (!reaches(this.#configuration, readNeed, hoped)) {
      const node = this.askNext();
      if (node === undefined) return;
      hoped.add(node);
    }
  }

  /** The replicas that have neither answered nor failed. */
  late(answers: ReadonlyMap<NodeNumber, unknown>): readonly NodeNumber[] {
    return this.asked.filter((node) => !answers.has(node) && !this.#tally.failed(node));
  }
}
