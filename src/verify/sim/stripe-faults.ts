/** Faults of erasure coding: operators who change the code, damaged shards, and failures in the middle of a step. */
import { codeOf, isOperatingFailure } from "../../core/base/errors.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import type { Code } from "../../core/cluster/capacity/storage.ts";
import { chunkOfShard } from "../../core/wire/stripe.ts";
import type { SimCluster } from "./cluster.ts";
import type { Disk } from "./disk.ts";
import { LIES, LyingWriter } from "./lying-writer.ts";
import type { Heal, Inject } from "./network-faults.ts";
import { type Plan, type PlannedFault, pick } from "./plan.ts";
import type { ProcessFaults } from "./process-faults.ts";
import type { Trace } from "./trace.ts";

const COPIES: Code = { k: 0, m: 0 };
/** A fault that is aimed at a stripe step fires at one of this many next steps. */
const STEPS_AWAITED_MAX = 30;
/** A process that is killed during a stripe step dies at one of this many next uses of a port. */
const USES_AWAITED_MAX = 8;
/** Maximum number of shards that one fault damages, each of a different chunk. */
const HARMED_MAX = 6;

interface StripeFaultsParts {
  readonly cluster: SimCluster;
  readonly plan: Plan;
  readonly trace: Trace;
  readonly processes: ProcessFaults;
  /** Number of disks that are permanently lost. */
  readonly lostDisks: () => number;
  /** Carries out a fault of another kind now. */
  readonly carryOut: (fault: PlannedFault) => void;
}

export class StripeFaults {
  readonly #parts: StripeFaultsParts;
  /** How many shards of each chunk were harmed. Repairs do not count, because no fault waits for them. */
  readonly #harmed = new Map<ChunkId, number>();
  #ambushes: { stepsLeft: number; readonly fault: PlannedFault }[] = [];

  constructor(parts: StripeFaultsParts) {
    this.#parts = parts;
  }

  /** How many disks may be lost in this run, so that every stripe of every code survives. */
  get disksMayBeLost(): number {
    return this.#parity - Math.max(0, ...this.#harmed.values());
  }

  get #parity(): number {
    return Math.min(...(this.#parts.cluster.shape.coding?.codes ?? []).map(({ m }) => m));
  }

  begin(): void {
    const { coding } = this.#parts.cluster.shape;
    if (coding?.isSetFirst) this.#set(pick(coding.codes, 0));
  }

  end(): void {
    this.#ambushes = [];
  }

  readonly inject = {
    storage: ({ choices: [which, how] }) => {
      const { map, shape } = this.#parts.cluster;
      const code = pick(shape.coding?.codes ?? [], which);
      if (map.storage?.k !== code.k || map.storage.m !== code.m) {
        this.#set(code);
        return undefined;
      }
      if (shape.coding?.directShards && how > 0.5) {
        this.#set(code, !map.storage.directShards);
        return how < 0.8 ? () => this.#set(code) : undefined;
      }
      this.#set(COPIES);
      // If the same code is set again, replicas need exactly the shards that their holders are about to delete.
      return how < 0.7 ? () => this.#set(code) : undefined;
    },
    "shard-loss": (fault) => this.#harm(fault),
    "lying-writer": (fault) => this.#lie(fault),
    ambush: (fault) => {
      this.#ambushes.push({ stepsLeft: 1 + Math.floor(fault.choices[0] * STEPS_AWAITED_MAX), fault });
      return undefined;
    },
  } satisfies Readonly<Record<string, Inject>>;

  #set({ k, m }: Code, directShards: boolean | undefined = this.#parts.cluster.shape.coding?.directShards): void {
    const { cluster, trace } = this.#parts;
    const time = k === 0 ? {} : { dropCopiesAfterMs: cluster.shape.coding?.dropCopiesAfterMs ?? 0 };
    const direct = k === 0 || directShards === undefined ? {} : { directShards };
    const name = k === 0 ? "copies" : `${k}+${m}${directShards ? " with direct shards" : ""}`;
    cluster.superHost.superNode?.setStorage({ k, m, ...time, ...direct, acceptRisk: true }).then(
      () => trace.event(`chunks are to be stored as ${name}`),
      (error) => {
        if (!isOperatingFailure(error)) throw error;
        trace.event(`${name} is refused: ${codeOf(error)}`);
      },
    );
  }

  /** A faulty client writes one chunk. */
  #lie({ index, choices: [which] }: PlannedFault): undefined {
    const { cluster, trace } = this.#parts;
    if (!cluster.map.storage) return;
    const lie = pick(LIES, which);
    const writer = new LyingWriter(cluster.startRawClient(`liar-${index}`), cluster.map);
    trace.event(`a client writes chunk ${writer.chunk} with the lie ${lie}`);
    void writer.tell(lie);
  }

  /** Some shards of a disk are damaged, or lose their files, or lose their rows, too, while the process is dead. */
  #harm({ choices: [whom, how, which, many] }: PlannedFault): Heal | undefined {
    const { cluster, lostDisks, processes, trace } = this.#parts;
    const host = processes.dataHost(whom);
    const { disk } = host;
    const losesRows = how > 0.75;
    if (losesRows) cluster.kill(host, "power");
    for (let count = 0; count <= many * HARMED_MAX; count += 1) {
      const shards = disk.store.shardsAfter("", Number.MAX_SAFE_INTEGER).filter(({ shard }) => {
        const harmed = this.#harmed.get(chunkOfShard(shard)) ?? 0;
        return !disk.lost.has(shard) && harmed + lostDisks() < this.#parity;
      });
      if (shards.length === 0) break;
      const { shard } = pick(shards, (which * (1 + count * Math.PI)) % 1);
      const chunk = chunkOfShard(shard);
      trace.event(`${host.name} ${how < 0.45 ? "damages" : "loses"} shard ${shard}`);
      this.#harmed.set(chunk, (this.#harmed.get(chunk) ?? 0) + 1);
      disk.lost.add(shard);
      if (how < 0.45) disk.files.flipBit(shard, 0);
      else void disk.files.remove(shard);
      if (losesRows) disk.store.loseShard(shard);
    }
    return losesRows ? () => processes.restart(host) : undefined;
  }

  /** The DataNode with this disk has just done something with a stripe or a shard. */
  stepped(disk: Disk): void {
    if (this.#ambushes.length === 0) return;
    for (const ambush of this.#ambushes) {
      ambush.stepsLeft -= 1;
      if (ambush.stepsLeft === 0) this.#spring(disk, ambush.fault);
    }
    this.#ambushes = this.#ambushes.filter(({ stepsLeft }) => stepsLeft > 0);
  }

  /** Kills, freezes or isolates the DataNode that took the step, or another one. */
  #spring(disk: Disk, fault: PlannedFault): void {
    const { carryOut, cluster, processes } = this.#parts;
    const { dataHosts, runtime } = cluster;
    const [, what, whom, when] = fault.choices;
    const host = whom < 0.5 ? processes.dataHost(2 * whom) : dataHosts.find((one) => one.disk === disk);
    const kind = pick(["crash", "power-loss", "freeze", "freeze", "isolate"] as const, what);
    const strike = (): void => {
      const at = host === undefined ? -1 : dataHosts.indexOf(host);
      if (at >= 0) carryOut({ ...fault, kind, choices: [(at + 0.5) / dataHosts.length, when, when, when] });
    };
    if (kind === "crash" || kind === "power-loss") host?.proc?.whenUsed(1 + Math.floor(when * USES_AWAITED_MAX), strike);
    else runtime.timers.soon(strike);
  }
}
