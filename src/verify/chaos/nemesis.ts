/**
 * Applies the faults of a plan to a cluster, and reverts every one of them. A process has at most one fault of its own at a time
 * (killed, suspended or damaged). Faults of links, disks and clocks are independent of that.
 */

import { REST_AFTER_MS } from "../../core/base/concurrency/rest.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf, messageOf, QdfsError } from "../../core/base/errors.ts";
import { formatDuration } from "../../core/base/units.ts";
import type { Random, Runtime } from "../../core/ports.ts";
import type { ClusterUnderTest, Undo } from "./cluster.ts";
import type { Fault, FaultKind, ServerName } from "./faults.ts";

/** If a server does not start, try again at this interval, and give up after START_TIMEOUT_MS. */
const START_AGAIN_MS = 500;
const START_TIMEOUT_MS = 60_000;
/** The load goes on if the cluster does not rest within this time, as while a DataNode is held back or is being repaired. */
const REST_TIMEOUT_MS = 3 * REST_AFTER_MS;
const REST_LOOK_MS = 500;

export interface NemesisPorts {
  readonly cluster: ClusterUnderTest;
  readonly runtime: Runtime;
  /** Determines the kind of damage. */
  readonly random: Random;
  /** Adds a line to the timeline. */
  readonly say: (text: string) => void;
  /** Reports a violation that no fault excuses, such as a server that does not start again. */
  readonly blame: (text: string) => void;
}

export class Nemesis {
  readonly #ports: NemesisPorts;
  readonly #counts = new Map<FaultKind, number>();
  readonly #active = new Set<Promise<void>>();
  /** Servers whose process has a fault. */
  readonly #troubled = new Set<ServerName>();
  readonly #clockShiftMs = new Map<ServerName, number>();
  readonly #bugs: unknown[] = [];
  #ending = false;
  #pausesLoad = false;
  readonly #wakers = new Set<() => void>();

  constructor(ports: NemesisPorts) {
    this.#ports = ports;
  }

  /** The number of faults so far, by kind. */
  counts(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#counts].sort(([a], [b]) => a.localeCompare(b)));
  }

  /** True after a bug in the test itself. The rest of the run is then pointless. */
  get broken(): boolean {
    return this.#bugs.length > 0;
  }

  /** While it returns true, the load must begin no operation, so that the cluster can rest. */
  readonly pausesLoad = (): boolean => this.#pausesLoad;

  /** Applies faults until `heal` is called. */
  async run(plan: Iterator<Fault, never>): Promise<void> {
    while (!this.#ending) {
      const fault = plan.next().value;
      await this.#sleep(fault.afterMs);
      if (fault.kind === "rest") await this.#rest(fault, plan.next().value);
      else this.#apply(fault);
    }
  }

  #apply(fault: Fault): void {
    if (this.#ending) return;
    const active = this.#begin(fault)
      .catch((error) => void this.#bugs.push(error))
      .finally(() => this.#active.delete(active));
    this.#active.add(active);
  }

  /** Pauses the load until the cluster rests, and for a while after the next fault has begun. */
  async #rest(fault: Fault, next: Fault): Promise<void> {
    const { runtime, say } = this.#ports;
    this.#pausesLoad = true;
    await Promise.all(this.#active);
    const untilMs = runtime.clock.monotonicMs() + REST_TIMEOUT_MS;
    let isResting = false;
    while (!isResting && !this.#ending && runtime.clock.monotonicMs() < untilMs) {
      isResting = await this.#isResting();
      await this.#sleep(REST_LOOK_MS); // the DataNodes follow with their next heartbeat
    }
    if (isResting) this.#count(fault, "the load has paused, and the cluster rests");
    else if (!this.#ending) say(`the load has paused, but the cluster is still at work after ${formatDuration(REST_TIMEOUT_MS)}`);
    this.#apply(next);
    await this.#sleep(fault.lastsMs);
    this.#pausesLoad = false;
  }

  async #isResting(): Promise<boolean> {
    const { cluster } = this.#ports;
    const texts = await Promise.all(cluster.supernodes.map((name) => cluster.metrics(name)));
    return texts.every((text) => /^qdfs_resting 1$/m.test(text ?? ""));
  }

  /** Stops applying faults and reverts the current ones. Resolves when all servers run without faults. Rejects only on bugs. */
  async heal(): Promise<void> {
    this.#ending = true;
    for (const wake of this.#wakers) wake();
    await Promise.all(this.#active);
    if (this.broken) throw this.#bugs[0];
    const { supernodes, nodes, gateways } = this.#ports.cluster;
    await Promise.all([...supernodes, ...nodes, ...gateways].map((server) => this.#startAgain(server)));
    for (const server of this.#clockShiftMs.keys()) this.#ports.cluster.shiftClock(server, 0);
  }

  /** Resolves when the fault is over, or at once if it is not possible now. */
  async #begin(fault: Fault): Promise<void> {
    const { cluster } = this.#ports;
    const { kind, servers, lastsMs, amountMs } = fault;
    const [first = "", second = ""] = servers;
    const forMs = `for ${formatDuration(lastsMs)}`;
    switch (kind) {
      case "kill":
      case "kill-supernode":
      case "kill-gateway":
      case "kill-all":
        return this.#alone(fault, `${servers.join(", ")} killed, down ${forMs}`, () => this.#kill(servers, lastsMs));
      case "freeze":
        return this.#alone(fault, `${first} frozen ${forMs}`, () => cluster.freeze(first, lastsMs));
      case "record-rot":
        return this.#alone(fault, `${first} killed to damage a record`, () => this.#damageRecord(first, lastsMs));
      case "database-rot":
        return this.#alone(fault, `${first} killed, its database damaged`, () => this.#damageDatabase(first, lastsMs));
      case "partition":
        return this.#lasting(fault, `${first} cut off from all others ${forMs}`, cluster.isolate(first));
      case "cut":
        return this.#lasting(
          fault,
          `link ${first} = ${second} cut ${forMs}`,
          both(cluster.cut(first, second), cluster.cut(second, first)),
        );
      case "one-way":
        return this.#lasting(fault, `link ${first} → ${second} cut one way ${forMs}`, cluster.cut(first, second));
      case "delay":
        return this.#lasting(fault, `links of ${first} slower by ${amountMs} ms ${forMs}`, cluster.delay(first, amountMs));
      case "disk-full":
        return this.#lasting(fault, `disk of ${first} full ${forMs}`, cluster.fillDisk(first));
      case "rest":
        return; // the cluster is resting already
      case "reset":
        cluster.reset(first);
        return this.#count(fault, `all connections of ${first} broken`);
      case "bit-rot": {
        const words = cluster.damageChunk(first, this.#ports.random);
        return words === undefined ? undefined : this.#count(fault, `${first}: ${words}`);
      }
      case "clock": {
        const shiftMs = (this.#clockShiftMs.get(first) ?? 0) + amountMs;
        this.#clockShiftMs.set(first, shiftMs);
        cluster.shiftClock(first, shiftMs);
        return this.#count(fault, `wall clock of ${first} jumps by ${signed(amountMs)}`);
      }
    }
  }

  async #lasting(fault: Fault, words: string, undo: Undo): Promise<void> {
    this.#count(fault, words);
    try {
      await this.#sleep(fault.lastsMs);
    } finally {
      undo();
    }
    this.#ports.say(`  over: ${words.split(" for ")[0]}`);
  }

  /** Applies a fault to processes, unless one of them already has one. */
  async #alone(fault: Fault, words: string, work: () => Promise<void>): Promise<void> {
    const { servers } = fault;
    if (servers.some((server) => this.#troubled.has(server))) return;
    for (const server of servers) this.#troubled.add(server);
    this.#count(fault, words);
    await work();
    for (const server of servers) this.#troubled.delete(server);
    this.#ports.say(`  over: ${servers.join(", ")} ${servers.length === 1 ? "runs" : "run"} again`);
  }

  async #kill(servers: readonly ServerName[], lastsMs: number): Promise<void> {
    await Promise.all(servers.map((server) => this.#ports.cluster.kill(server)));
    await this.#sleep(lastsMs);
    await Promise.all(servers.map((server) => this.#startAgain(server)));
  }

  async #damageRecord(server: ServerName, lastsMs: number): Promise<void> {
    const { cluster, random, say } = this.#ports;
    await cluster.kill(server);
    say(`  ${server}: ${cluster.damageRecord(server, random)}`);
    await this.#sleep(lastsMs);
    await this.#startAgain(server);
  }

  async #damageDatabase(server: ServerName, lastsMs: number): Promise<void> {
    const { cluster, random, say } = this.#ports;
    await cluster.kill(server);
    const { description, undo } = cluster.damageDatabase(server, random);
    say(`  ${server}: ${description}`);
    await this.#sleep(lastsMs);
    try {
      await this.#start(server);
      say(`  ${server} starts nevertheless`);
    } catch (error) {
      if (codeOf(error) !== "DATA_DIR_UNUSABLE") throw error;
      say(`  ${server} refuses to start, as it must: ${messageOf(error)}`);
      await cluster.kill(server);
      undo();
      await this.#startAgain(server);
    }
  }

  async #start(server: ServerName): Promise<void> {
    await this.#ports.cluster.start(server);
    const shiftMs = this.#clockShiftMs.get(server);
    if (shiftMs !== undefined) this.#ports.cluster.shiftClock(server, shiftMs);
  }

  /** Other faults, such as a full disk, may keep a server from starting. */
  async #startAgain(server: ServerName): Promise<void> {
    const { runtime, say, blame } = this.#ports;
    const untilMs = runtime.clock.monotonicMs() + START_TIMEOUT_MS;
    for (;;) {
      try {
        await this.#start(server);
        return;
      } catch (error) {
        if (!(error instanceof QdfsError)) throw error;
        say(`  ${server} does not start yet: ${error.code}: ${error.message}`);
        if (runtime.clock.monotonicMs() > untilMs) {
          blame(`${server} does not start again: ${error.code}: ${error.message}`);
          return;
        }
      }
      await sleep(runtime.timers, START_AGAIN_MS);
    }
  }

  #count({ kind }: Fault, words: string): void {
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
    this.#ports.say(words);
  }

  /** Ends early when the faults are to be reverted. */
  #sleep(delayMs: number): Promise<void> {
    if (this.#ending) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = () => {
        cancel();
        this.#wakers.delete(wake);
        resolve();
      };
      const cancel = this.#ports.runtime.timers.after(delayMs, wake);
      this.#wakers.add(wake);
    });
  }
}

function both(...undos: readonly Undo[]): Undo {
  return () => {
    for (const undo of undos) undo();
  };
}

function signed(ms: number): string {
  return `${ms < 0 ? "-" : "+"}${formatDuration(Math.abs(ms))}`;
}
