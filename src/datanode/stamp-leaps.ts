/**
 * Limits how far the stamps of clients raise the counter of this DataNode (P4). Without a limit, a client could use up all
 * counters within a day, and then nothing could be written any more. With it, that takes centuries.
 *
 * A stamp is a counter that the client has heard from another DataNode. That node can be further ahead, because its counter rises
 * by CEILING_STEP with each restart. Then the client tries again with the counter of this DataNode. It also does so if it has
 * heard a wrong counter from a compromised node.
 */
import { QdfsError } from "../base/errors.ts";
import { CEILING_STEP } from "../limits.ts";
import type { Clock } from "../ports.ts";

const PERIOD_MS = 1_000;

export class StampLeaps {
  readonly #clock: Clock;
  #beganMs = 0;
  /** The sum of the leaps since `#beganMs`. */
  #leaped = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws QdfsError STALE_STAMP: the clients have raised the counter by too much in this second. Detail: `counter` */
  allow(stamp: number, counter: number): void {
    if (stamp <= counter) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#beganMs >= PERIOD_MS) {
      this.#beganMs = nowMs;
      this.#leaped = 0;
    }
    const leaped = this.#leaped + stamp - counter;
    if (leaped > CEILING_STEP)
      throw new QdfsError("STALE_STAMP", "the operation's stamp is far ahead of this DataNode; nothing was done", { counter });
    this.#leaped = leaped;
  }
}
