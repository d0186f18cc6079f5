/**
 * Rolls a machine back (P34). Each of three machines has a SuperNode and a DataNode. While one is away, the other two acknowledge
 * a put. They lose power, after a pause or just after another put, and one of them is put back to an earlier snapshot. In every
 * boot order, only that disk may be refused, and the doctor's advice must keep the put. After a fork, the restore must also keep
 * the changes of files that the rolled-back side has only read or repaired, and list the files that both sides have changed.
 *
 * This has a cluster of its own, because a fork breaks the invariants that all other runs check.
 */

import type { FakeRuntime } from "../../adapters/runtime/fake-runtime.ts";
import { MemoryCatalogueStore } from "../../adapters/storage/memory/memory-super-store.ts";
import { replaced } from "../../client/admin/goals.ts";
import type { Client } from "../../client/client.ts";
import { assert, codeOf, messageOf } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { lineageErrorIn } from "../../core/cluster/map/lineage.ts";
import { diagnose } from "../../core/doctor/diagnose.ts";
import { WINDOW_OPERATIONS } from "../../core/register/decide.ts";
import { LeaveStep } from "../../core/wire/generated/messages.ts";
import { type DataHost, SimCluster, type SuperHost } from "./cluster.ts";
import { type Plan, stream } from "./plan.ts";
import type { Trace } from "./trace.ts";
import type { Violations } from "./violation.ts";

type Role = "current" | "stale" | "away";

/** Consecutive seeds take these in turn. */
const BOOT_ORDERS: readonly (readonly Role[])[] = [
  ["stale", "away", "current"],
  ["away", "stale", "current"],
  ["stale", "current", "away"],
  ["away", "current", "stale"],
  ["current", "stale", "away"],
  ["current", "away", "stale"],
];
/** What happens between the snapshot and the put. Each round of boot orders takes the next one. */
const INTERLUDES = ["nothing", "new map", "restart"] as const;
/** By then, a DataNode has stored what it has heard. */
const IDLE_MS = 3_000;
/** By then, the replicas know that a put was chosen. */
const CHOSEN_MS = 50;
/** Long enough for an election, and for DataNodes to join or to count as down. */
const SETTLE_MS = 8_000;
const CALL_MS_MAX = 60_000;
const [EARLIER, LATER] = ["/d/earlier", "/d/later"];
/** Both sides of a fork write this file. */
const CONTESTED = "/d/contested";
/** The absent machine misses all versions of these files, so the rolled-back side has to repair them. */
const [OVERWRITTEN, DELETED, BUSY] = ["/d/overwritten", "/d/deleted", "/d/busy"];
const REPAIRED = [OVERWRITTEN, DELETED, BUSY];

interface Machine {
  readonly superHost: SuperHost;
  readonly dataHost: DataHost;
}

export function checkRollback(runtime: FakeRuntime, plan: Plan, violations: Violations, trace: Trace): void {
  new Rollback(runtime, plan, violations, trace).run(plan.options.seed);
}

class Rollback {
  readonly #cluster: SimCluster;
  readonly #violations: Violations;
  readonly #machines: Readonly<Record<Role, Machine>>;
  #heardWrites = 0;

  constructor(runtime: FakeRuntime, { shape, options: { seed } }: Plan, violations: Violations, trace: Trace) {
    this.#violations = violations;
    const cluster = new SimCluster(runtime, { ...shape, nodes: 3, superNodes: 3 }, seed, trace, {
      durable: (_, { heard }) => {
        if (heard !== undefined) this.#heardWrites += 1;
      },
      served: () => {},
      serves: () => {},
      joined: () => {},
      superNodeEnded: (host, error) => {
        const isBlamed = lineageErrorIn(messageOf(error)) !== undefined;
        this.#check(!isBlamed || host === this.#machines.stale.superHost, `the untouched ${host.name} is blamed`);
      },
      refused: (host) => this.#check(host === this.#machines.stale.dataHost, `the untouched ${host.name} is refused`),
      fatal: (host, error) => violations.found("bug", `${host} ended: ${messageOf(error)}`),
    });
    this.#cluster = cluster;
    cluster.startAll();
    cluster.joinSuperNode();
    cluster.joinSuperNode();
    const first = Math.floor(3 * stream(seed, "roles").unit());
    const machine = (at: number): Machine => {
      const [superHost, dataHost] = [cluster.superHosts[at % 3], cluster.dataHosts[at % 3]];
      assert(superHost !== undefined && dataHost !== undefined, "the cluster has three machines");
      return { superHost, dataHost };
    };
    this.#machines = { current: machine(first), stale: machine(first + 1), away: machine(first + 2) };
    runtime.advance(SETTLE_MS);
  }

  run(seed: number): void {
    const order = BOOT_ORDERS[seed % BOOT_ORDERS.length] ?? [];
    const interlude = INTERLUDES[Math.floor(seed / BOOT_ORDERS.length) % INTERLUDES.length] ?? "nothing";
    this.#loseAPut(interlude, stream(seed, "power").unit() < 0.5);
    const { current, stale } = this.#machines;
    const chance = stream(seed, "fork");
    // A SuperNode that rebuilds its catalogue may settle old values at higher ballots.
    if (chance.unit() < 0.5) stale.superHost.catalogue = new MemoryCatalogueStore();
    const witnessed = this.#witnessed();
    for (const [at, role] of order.entries()) {
      if (at === 2 && role === "current") this.#fork(chance.unit() < 0.5);
      else this.#boot(this.#machines[role]);
    }
    this.#check(this.#witnessed() === witnessed, "the only copy of an acknowledged put was overwritten");
    const isRefused = stale.dataHost.disk.store.diskState.refused !== undefined;
    this.#check(isRefused, `the rolled-back disk still votes after the boot order ${order.join(", ")}`);
    if (!isRefused) return;
    const hasForked = order.at(-1) === "current";
    const { fork } = this.#call((client) => client.examine(0));
    const expected = hasForked ? { rolledBack: [stale.dataHost.index], witnesses: [current.dataHost.index] } : undefined;
    this.#check(JSON.stringify(fork) === JSON.stringify(expected), `the doctor sees the fork ${JSON.stringify(fork)}`);
    // The manual allows a restore also where the doctor advises a replacement, so both are tried.
    if (this.#advisesReplacement(hasForked) && chance.unit() < 0.5) this.#replace();
    else this.#restore(hasForked);
    this.#checkFiles(hasForked);
    this.#checkListed(hasForked);
  }

  #checkFiles(hasForked: boolean): void {
    for (const path of [EARLIER, OVERWRITTEN, BUSY, hasForked ? LATER : CONTESTED])
      this.#check(this.#read(path) === "new", `the acknowledged put of ${path} is lost`);
    this.#check(this.#read(DELETED) === undefined, `the acknowledged deletion of ${DELETED} is lost`);
  }

  /** After a fork, BUSY may be listed or not, because its newer head has forgotten the operations of the older one. */
  #checkListed(hasForked: boolean): void {
    const { raised } = this.#call((client) => client.status());
    const text = raised.flatMap(({ alarm }) => (alarm.kind === "restore-conflict" ? alarm.words : [])).join();
    const listed = [EARLIER, LATER, CONTESTED, ...REPAIRED].filter((path) => text.includes(path));
    const isRight = hasForked ? listed.filter((path) => path !== BUSY).join() === CONTESTED : listed.length === 0;
    this.#check(isRight, `the restore lists ${JSON.stringify(listed)}`);
  }

  /** Writes on the rolled-back side, and then starts the witness, which may meet the third machine alone at first. */
  #fork(isStaleOff: boolean): void {
    const { current, stale } = this.#machines;
    for (const path of REPAIRED) this.#read(path);
    this.#put(LATER, "new");
    this.#put(CONTESTED, "other");
    if (isStaleOff) this.#switchOff(stale);
    this.#boot(current);
    this.#check(this.#call((client) => client.examine(0)).fork !== undefined, "the doctor sees no fork");
    if (isStaleOff) this.#boot(stale);
  }

  /** The heads that only the untouched disk has. */
  #witnessed(): string {
    const { store } = this.#machines.current.dataHost.disk;
    return [EARLIER, CONTESTED].map((path) => store.register(path)?.head.join()).join(" ");
  }

  /** Ends with all machines off, and with the stale one put back. */
  #loseAPut(interlude: (typeof INTERLUDES)[number], isSudden: boolean): void {
    const cluster = this.#cluster;
    const { runtime } = cluster;
    const { current, stale, away } = this.#machines;
    this.#put(EARLIER, "old");
    this.#switchOff(away);
    runtime.advance(SETTLE_MS);
    for (const path of REPAIRED) this.#put(path, "old");
    runtime.advanceUntil(() => !stale.dataHost.disk.store.isFlushing, IDLE_MS);
    const [disk, { map, vote }] = [stale.dataHost.disk.copy(), stale.superHost.maps];
    const catalogue = stale.superHost.catalogue.copy();
    if (interlude === "restart") {
      this.#switchOff(stale);
      this.#boot(stale);
    } else if (interlude === "new map") {
      cluster.kill(current.dataHost, "kill");
      cluster.startDataNode(current.dataHost);
      runtime.advance(SETTLE_MS);
    }
    this.#call(async (client) => {
      for (let count = 0; count < WINDOW_OPERATIONS; count += 1) await client.put(BUSY, Uint8Array.of(count));
    });
    this.#call((client) => client.remove(DELETED));
    for (const path of [BUSY, OVERWRITTEN, EARLIER, CONTESTED]) this.#put(path, "new");
    runtime.advance(isSudden ? CHOSEN_MS : IDLE_MS);
    if (isSudden) this.#put("/d/last", "new");
    this.#switchOff(current);
    this.#switchOff(stale);
    stale.dataHost.disk = disk;
    Object.assign(stale.superHost.maps, { map, vote });
    stale.superHost.catalogue = catalogue;
  }

  /** The doctor must advise a restore. Only without a fork, it may instead replace the rolled-back DataNode. */
  #advisesReplacement(hasForked: boolean): boolean {
    const advice = diagnose(this.#call((client) => client.examine(0))).flatMap(({ fix }) => fix);
    const commands = [...new Set(advice)].filter((line) => !line.startsWith("#"));
    const removals = commands.filter((line) => /empt|--dead/.test(line));
    const removal = shellCommand`qdfs remove --dead ${nodeName(this.#machines.stale.dataHost.disk.number)} `;
    const isRight =
      removals.length === 0
        ? commands[0]?.includes("--restored") === true && (!hasForked || commands.length === 1)
        : !hasForked && removals.every((line) => line.startsWith(removal));
    this.#check(isRight, `the doctor advises ${advice.join("; ")}`);
    return removals.length > 0;
  }

  #replace(): void {
    const cluster = this.#cluster;
    const node = this.#machines.stale.dataHost.disk.number;
    cluster.startDataNode(cluster.addDataHost());
    cluster.runtime.advance(SETTLE_MS);
    this.#call((client) => client.leave({ node, step: LeaveStep.REMOVE_DEAD, dryRun: false, acceptLoss: false }));
    const isReplaced = (): boolean => replaced(node).isReached(this.#call((client) => client.status()));
    for (let waitedMs = 0; waitedMs < CALL_MS_MAX && !isReplaced(); waitedMs += IDLE_MS) cluster.runtime.advance(IDLE_MS);
    this.#check(isReplaced(), "the rolled-back DataNode is not replaced");
  }

  /** Afterwards, the idle DataNodes must stop storing records of each other. */
  #restore(hasForked: boolean): void {
    const cluster = this.#cluster;
    const { current, stale, away } = this.#machines;
    for (const machine of [current, stale, away]) this.#switchOff(machine);
    current.superHost.isRestored = true;
    cluster.startSuperNode(current.superHost);
    cluster.runtime.advance(SETTLE_MS);
    for (const { dataHost } of [current, stale, away]) cluster.startDataNode(dataHost);
    // These reads race with the comparison of the replicas.
    cluster.runtime.advanceUntil(() => cluster.dataHosts.every(({ node }) => node !== undefined), SETTLE_MS);
    this.#checkFiles(hasForked);
    cluster.runtime.advance(4 * SETTLE_MS);
    this.#check(stale.dataHost.node !== undefined, "the restore has not readmitted the rolled-back disk");
    this.#check(this.#call((client) => client.examine(0)).fork === undefined, "the restore has not ended the fork");
    const before = this.#heardWrites;
    cluster.runtime.advance(SETTLE_MS);
    this.#check(this.#heardWrites === before, "idle DataNodes keep storing their records of each other");
  }

  #switchOff({ superHost, dataHost }: Machine): void {
    this.#cluster.kill(superHost, "kill");
    this.#cluster.kill(dataHost, "kill");
  }

  #boot({ superHost, dataHost }: Machine): void {
    this.#cluster.startSuperNode(superHost);
    this.#cluster.startDataNode(dataHost);
    this.#cluster.runtime.advance(SETTLE_MS);
  }

  #put(path: string, text: string): void {
    this.#call((client) => client.put(path, new TextEncoder().encode(text)));
  }

  /** Undefined if the file does not exist. */
  #read(path: string): string | undefined {
    try {
      return new TextDecoder().decode(this.#call((client) => client.read(path)).bytes);
    } catch (error) {
      if (codeOf(error) !== "NOT_FOUND") throw error;
      return undefined;
    }
  }

  /** Runs one call in a new client, and throws if it fails. */
  #call<T>(call: (client: Client) => Promise<T>): T {
    const cluster = this.#cluster;
    const outcomes: PromiseSettledResult<T>[] = [];
    const host = cluster.startClient(`client-rollback-${cluster.clientHosts.length}`, (client) => {
      if (client !== undefined) void Promise.allSettled([call(client)]).then((settled) => outcomes.push(...settled));
    });
    cluster.runtime.advanceUntil(() => outcomes.length > 0, CALL_MS_MAX);
    cluster.kill(host, "kill");
    const [outcome] = outcomes;
    assert(outcome !== undefined, "a client finds the cluster, and its call ends");
    if (outcome.status === "rejected") throw outcome.reason;
    return outcome.value;
  }

  #check(holds: boolean, otherwise: string): void {
    this.#violations.check(holds, "P34", () => otherwise);
  }
}
