/** Applies the same loads to qdfs and to MinIO in turns, and notes their rates and costs. */
import { KIB } from "../../core/limits.ts";
import type { Block } from "../markdown.ts";
import { Figures, inTurns } from "./figures.ts";
import type { Schedule } from "./headlines.ts";
import { applyLoad, type Load, titleOf, unitsOf } from "./load.ts";
import { flushFileSystem, processorMs } from "./machine.ts";
import { say } from "./section.ts";
import type { Cluster } from "./store.ts";

export interface Side extends Cluster {
  readonly name: string;
  /** The bytes that the store's machines have sent to each other so far, if it has several. */
  sentBytes?(): number;
}

/** Says how long a store keeps working after a load. Its CPU time in that period counts towards the load. */
export type Settling = (side: Side, load: Load) => number;

export class Comparison {
  readonly #dataDir: string;
  readonly #schedule: Schedule;
  readonly #settleMsOf: Settling;
  readonly #rates = new Figures();

  constructor(dataDir: string, schedule: Schedule, settleMsOf: Settling = () => 0) {
    this.#dataDir = dataDir;
    this.#schedule = schedule;
    this.#settleMsOf = settleMsOf;
  }

  /** Warms both stores up, and then measures all rounds. `condition` begins the titles of the rows. */
  async measure(sides: readonly Side[], loads: readonly Load[], condition = ""): Promise<void> {
    const rows = loads.map((load) => ({ load, ...this.#schedule(condition + titleOf(load)) }));
    say(`${condition}warming up`);
    for (const { load, seconds } of rows) for (const { client } of sides) await applyLoad(client, load, 500 * seconds);
    const rounds = Math.max(...rows.map((row) => row.rounds));
    for (let round = 0; round < rounds; round++) {
      say(`${condition}round ${round + 1} of ${rounds}`);
      for (const { load } of rows.filter((row) => round < row.rounds))
        for (const side of inTurns(sides, round)) await this.#apply(side, load, condition + titleOf(load));
    }
  }

  table(): Block {
    return this.#rates.comparison("rates");
  }

  async #apply(side: Side, load: Load, row: string): Promise<void> {
    await flushFileSystem(this.#dataDir);
    const { seconds } = this.#schedule(row);
    const pids = side.pids();
    const before = { serversMs: processorMs(pids), sentBytes: side.sentBytes?.() ?? 0 };
    const { count, perSec } = await applyLoad(side.client, load, 1000 * seconds);
    await Bun.sleep(this.#settleMsOf(side, load));
    this.#rates.note(row, side.name, unitsOf(load, perSec), seconds);
    const noteCost = (title: string, total: number): void => {
      this.#rates.cost(title).note(row, side.name, Math.max(0, Math.round(total / unitsOf(load, count))));
    };
    noteCost("CPU µs", 1000 * (processorMs(pids) - before.serversMs));
    if (side.sentBytes) noteCost("KiB between machines", (side.sentBytes() - before.sentBytes) / KIB);
  }
}
