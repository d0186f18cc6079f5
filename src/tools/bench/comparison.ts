/** Applies the same loads to qdfs and to MinIO in turns, and notes their rates and costs. */
import { KIB } from "../../core/limits.ts";
import type { Block } from "../markdown.ts";
import { Figures, inTurns } from "./figures.ts";
import { applyLoad, type Load, titleOf, unitsOf } from "./load.ts";
import { flushFileSystem, processorMs } from "./machine.ts";
import { say } from "./section.ts";
import type { Cluster } from "./store.ts";

export interface Side extends Cluster {
  readonly name: string;
  /** The bytes that the store's machines have sent to each other so far, if it has several. */
  sentBytes?(): number;
}

type Settings = Readonly<Record<"rounds" | "seconds", number>>;

export class Comparison {
  readonly #dataDir: string;
  readonly #settings: Settings;
  readonly #rates = new Figures();
  readonly #costs: Record<string, Figures> = {};

  constructor(dataDir: string, settings: Settings) {
    this.#dataDir = dataDir;
    this.#settings = settings;
  }

  /** Warms both stores up, and then measures all rounds. `condition` begins the titles of the rows. */
  async measure(sides: readonly Side[], loads: readonly Load[], condition = ""): Promise<void> {
    const { rounds, seconds } = this.#settings;
    say(`${condition}warming up`);
    for (const load of loads) for (const { client } of sides) await applyLoad(client, load, 500 * seconds);
    for (let round = 0; round < rounds; round++) {
      say(`${condition}round ${round + 1} of ${rounds}`);
      for (const load of loads)
        for (const side of inTurns(sides, round)) await this.#apply(side, load, condition + titleOf(load));
    }
  }

  table(): Block {
    return this.#rates.comparison("rates", this.#costs);
  }

  async #apply(side: Side, load: Load, row: string): Promise<void> {
    await flushFileSystem(this.#dataDir);
    const pids = side.pids();
    const before = { serversMs: processorMs(pids), sentBytes: side.sentBytes?.() ?? 0, client: process.cpuUsage() };
    const { count, perSec } = await applyLoad(side.client, load, 1000 * this.#settings.seconds);
    const { user, system } = process.cpuUsage(before.client);
    this.#rates.note(row, side.name, unitsOf(load, perSec));
    const noteCost = (title: string, total: number): void => {
      this.#costs[title] ??= new Figures();
      this.#costs[title].note(row, side.name, Math.max(0, Math.round(total / unitsOf(load, count))));
    };
    noteCost("servers' CPU time, µs", 1000 * (processorMs(pids) - before.serversMs));
    noteCost("client's CPU time, µs", user + system);
    if (side.sentBytes) noteCost("KiB between machines", (side.sentBytes() - before.sentBytes) / KIB);
  }
}
