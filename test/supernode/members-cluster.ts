/** Several real SuperNodes and three real DataNodes, in memory and in virtual time. */

import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { MemoryCatalogueStore, MemoryEventStore, MemoryMapStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import { MemoryControlDialer } from "../../src/adapters/transport/memory/control.ts";
import { type MemoryListener, MemoryNetwork } from "../../src/adapters/transport/memory/network.ts";
import { MemorySessionDialer } from "../../src/adapters/transport/memory/session.ts";
import { SessionBudget } from "../../src/adapters/transport/session/budget.ts";
import { codeOf } from "../../src/core/base/errors.ts";
import { votersOf } from "../../src/core/cluster/map/supernodes.ts";
import type { Retention } from "../../src/core/cluster/retention/retention.ts";
import { HeardCounter } from "../../src/core/register/heard-counter.ts";
import type { ClusterMap } from "../../src/core/wire/generated/messages.ts";
import type { DataNode } from "../../src/datanode/datanode.ts";
import { SuperNodeFront } from "../../src/supernode/front.ts";
import { beginMap } from "../../src/supernode/recovery/begin.ts";
import { SuperNode } from "../../src/supernode/supernode.ts";
import { dataNodeOn } from "../../src/verify/sim/data-host.ts";
import { Disk } from "../../src/verify/sim/disk.ts";
import { firstDiskId, firstMap } from "../../src/verify/sim/first-map.ts";
import { SimProcess } from "../../src/verify/sim/process.ts";
import { checkMap, signed } from "../../src/verify/sim/signed-maps.ts";

const SHAPE = {
  n: 3,
  w: 2,
  r: 2,
  nodes: 3,
  partitions: 2,
  inlineLimitBytes: 64,
  chunkSizeBytes: 128,
  keepVersions: 1,
  changingMax: 2,
};

interface Machine {
  readonly host: string;
  proc?: SimProcess;
  listener?: MemoryListener;
}

export interface Member extends Machine {
  readonly diskId: string;
  readonly maps: MemoryMapStore;
  readonly events: MemoryEventStore;
  superNode?: SuperNode;
  /** The error with which its last process ended by itself. */
  ended?: Error;
}

export interface StartFlags {
  readonly join?: readonly string[];
  readonly withoutOthers?: boolean;
  readonly recoverFrom?: readonly string[];
  readonly retention?: Retention;
  readonly isEncrypted?: boolean;
  /** The address that it names, if that is not where it listens. */
  readonly advertise?: string;
}

export class MembersCluster {
  readonly runtime: FakeRuntime;
  readonly network: MemoryNetwork;
  readonly members: Member[] = [];
  readonly dataNodes: (Machine & { node?: DataNode; readonly disk: Disk })[] = [];
  /** The DataNodes that have ended, which none should. */
  readonly failures: unknown[] = [];
  /** Every map that was signed, and so could be adopted. */
  readonly signed: ClusterMap[] = [];
  #starts = 0;

  constructor(seed: number) {
    this.runtime = new FakeRuntime(seed);
    const hostOf = (endpoint: string) => endpoint.replace(/[:/].*/, "");
    const roleOf = (host: string) => (host.startsWith("dn") ? "datanode" : host === "admin" ? "admin" : "supernode");
    const grantOf = (host: string) => ({ name: host, role: roleOf(host), prefixes: ["/"] });
    this.network = new MemoryNetwork(this.runtime, () => 0.1 + this.runtime.random.unit(), hostOf, { grantOf, checkMap });
  }

  /** A cluster in which this many SuperNodes have joined, and the voters have changed to match. */
  static async of(count: number, seed = 1): Promise<MembersCluster> {
    const cluster = new MembersCluster(seed);
    const first = cluster.addMember();
    first.maps.map = firstMap({ ...SHAPE, repairedBy: "comparing" }, "s1:1");
    await cluster.start(first, {}, first.maps.map);
    for (let number = 1; number <= SHAPE.nodes; number++) await cluster.until(cluster.#startDataNode(number));
    for (let joined = 1; joined < count; joined++) await cluster.start(cluster.addMember(), { join: ["s1:1"] });
    cluster.runtime.advance(2_000);
    return cluster;
  }

  /** A machine with an empty directory, by default a new one. */
  addMember(host = `s${this.members.length + 1}`): Member {
    const member = {
      host,
      diskId: `super-${this.members.length + 1}`,
      maps: new MemoryMapStore(),
      events: new MemoryEventStore(),
    };
    this.members.push(member);
    return member;
  }

  /** Starts its process as serve.ts does. Rejects if the start is refused. */
  async start(member: Member, flags: StartFlags = {}, first?: ClusterMap): Promise<SuperNode> {
    const { host, diskId, maps, events } = member;
    const { retention, isEncrypted, advertise: address = `${host}:1` } = flags;
    const runtime = this.#begin(member);
    const front = new SuperNodeFront(runtime, { diskId });
    member.listener = this.network.listen(`${host}:1`, { control: front.calls });
    member.ended = undefined;
    const control = new MemoryControlDialer(this.network, runtime.endpoint, runtime);
    const onFatal = (error: Error) => {
      member.ended = error;
      this.kill(member);
    };
    const started = async () => {
      const join = flags.join && { addresses: flags.join, retention, isEncrypted };
      const own = { diskId, incarnation: runtime.endpoint, alone: true, early: front, address, timeoutMs: 5_000 };
      const map = first ?? (await beginMap({ runtime, control, maps, ...flags, join, ...own }));
      const counter = new HeardCounter();
      const hello = () => ({ clusterId: map.clusterId, node: 0, version: "test" });
      const dialer = new MemorySessionDialer(this.network, runtime.endpoint, runtime, counter, hello);
      const sign = (issued: ClusterMap) => signed(this.#noted(issued));
      const stores = { maps, events, catalogue: new MemoryCatalogueStore(this.#starts.toString(16)) };
      const settings = { diskId, isEncrypted, retention, sign, checkMap, onFatal };
      const superNode = new SuperNode({ runtime, ...stores, dialer, control, counter, map, ...settings });
      await superNode.start(address);
      front.serve(superNode);
      member.superNode = superNode;
      return superNode;
    };
    return await this.until(started()).catch((error) => {
      onFatal(error);
      throw error;
    });
  }

  #noted(map: ClusterMap): ClusterMap {
    this.signed.push(map);
    return map;
  }

  async #startDataNode(number: number): Promise<void> {
    const { network, runtime } = this;
    const disk = new Disk({ diskId: firstDiskId(number), timers: runtime.timers, random: runtime.random, onDurable: () => {} });
    const machine = { host: `dn-${number}`, disk };
    this.dataNodes.push(machine);
    const addresses = { grpc: `${machine.host}:1`, http: `${machine.host}:2`, supernodes: () => ["s1:1"] };
    const program = { clusterId: "simulated", repairedBy: "comparing", version: "test" };
    const onFatal = (error: unknown) => void this.failures.push(error);
    const node = await dataNodeOn({ disk, proc: this.#begin(machine), network, ...addresses, ...program, onFatal });
    const sessions = {
      handler: node,
      hello: () => node.greeting(),
      counter: node.counter,
      disks: node.disks,
      budget: new SessionBudget(),
    };
    Object.assign(machine, { node, listener: network.listen(addresses.grpc, { sessions, control: node }) });
    node.start();
  }

  #begin(machine: Machine): SimProcess {
    this.#starts += 1;
    const { runtime } = this;
    const say = (message: string) => runtime.log.info(`${machine.host}: ${message}`);
    const own = { endpoint: `${machine.host}/${this.#starts}`, random: seededRandom(runtime.random.unit() * 2 ** 31) };
    machine.proc = new SimProcess({
      runtime,
      ...own,
      wall: { skewMs: 0, driftShare: 0 },
      log: { debug() {}, info: say, warn: say },
    });
    return machine.proc;
  }

  kill(...machines: readonly (Machine | Member)[]): void {
    for (const machine of machines) {
      const { proc, listener } = machine;
      Object.assign(machine, { proc: undefined, listener: undefined, superNode: undefined });
      if (proc === undefined) continue;
      this.network.silence(proc.endpoint);
      proc.end();
      listener?.close();
    }
  }

  freeze({ host, proc }: Machine): void {
    proc?.freeze();
    this.network.hold(host);
  }

  thaw({ host, proc }: Machine): void {
    proc?.thaw();
    this.network.release(host);
  }

  /** Cuts or restores the links between a member and these machines; by default, all other SuperNodes. */
  cut(member: Member, isCut = true, from: readonly Machine[] = this.members): void {
    for (const { host } of from) if (host !== member.host) this.network.setCut(member.host, host, isCut);
  }

  /** A connection of an administrator. */
  at({ host }: Machine) {
    return new MemoryControlDialer(this.network, "admin", this.runtime).connect(`${host}:1`);
  }

  /** Those that take themselves for the leader. */
  get leaders(): readonly Member[] {
    return this.members.filter(({ superNode, proc }) => superNode?.leads && !proc?.frozen);
  }

  /** Waits until exactly one leads, and it is none of these. */
  leader(...except: readonly Member[]): Member {
    const found = () => this.leaders.filter((member) => !except.includes(member));
    if (!this.runtime.advanceUntil(() => found().length === 1, 20_000)) throw new Error(this.runtime.lines.slice(-20).join("\n"));
    return found()[0];
  }

  /** The voters in the leader's map, as in "1,2,3". */
  get voters(): string {
    return votersOf(this.leader().superNode.map).join(" and ");
  }

  /** Has the cluster make a map with this mark, through this member. It is in the place of a time of retention. */
  mark({ host, superNode }: Member, mark: number) {
    const connection = new MemoryControlDialer(this.network, "another-member", this.runtime).connect(`${host}:1`);
    const retention = { tombstoneGraceMs: [], orphanAgeMs: [], keepVersions: [], keepForMs: [mark] };
    return connection.joinSuperNode({ member: superNode.map.members[0], dryRun: false, retention });
  }

  until<T>(promise: Promise<T>): Promise<T> {
    return this.runtime.until(promise, 60_000);
  }
}

/** The code with which the promise rejects; undefined: it resolves. */
export function codeFrom(promise: Promise<unknown>) {
  return promise.then(() => undefined, codeOf);
}
