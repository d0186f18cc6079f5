/**
 * A cluster of real processes for `qdfs chaos`, all children of this one. The network between them fails on demand: it consists
 * of network namespaces, or of proxies in this process (network.ts).
 */

import { Agent, get } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { realRuntime } from "../../../adapters/runtime/runtime.ts";
import { withShiftedWall } from "../../../adapters/runtime/shifted-wall.ts";
import { assert, QdfsError } from "../../../core/base/errors.ts";
import { superNodeName } from "../../../core/cluster/map/supernodes.ts";
import type { Random, Runtime } from "../../../core/ports.ts";
import { ChildServer } from "../../../host/supervisor/child-server.ts";
import type { S3Service } from "../../s3/service.ts";
import type { ClusterUnderTest, Undo } from "../cluster.ts";
import { CLIENT, type FaultKind, type ServerName, SUPERNODE } from "../faults.ts";
import { STRIPES_SPEED } from "../recoding.ts";
import { holderOf } from "./callers.ts";
import { damageChunkFile, damageDatabaseFile, damageRecord } from "./damage.ts";
import { Gateway, serviceOf } from "./gateway.ts";
import { NamespaceNetwork } from "./namespace-network.ts";
import type { Network } from "./network.ts";
import { isMoved } from "./own-namespaces.ts";
import { ProxyNetwork } from "./proxy-network.ts";
import { mountSmallDisk, type SmallDisk } from "./small-disk.ts";

/** The size of the in-memory disk: enough for more than an hour of chunks. It uses memory only as it fills. */
const SMALL_DISK_BYTES = 6 * 2 ** 30;

const METRICS_MS = 3_000;

export interface ProcessClusterOptions {
  /** An existing directory, used by this cluster alone. */
  readonly dir: string;
  readonly supernodes: number;
  readonly nodes: number;
  /** The DataNodes take turns to claim one of so many machines. Undefined: all name this machine. */
  readonly machines?: number | undefined;
  /** Undefined: the SuperNode's default. */
  readonly quorum: string | undefined;
  /** Put one DataNode on a disk that can be filled, if this machine allows it. */
  readonly wantsSmallDisk: boolean;
  /** Receives what servers write to stderr, and other events outside the plan. */
  readonly log: (line: string) => void;
}

interface Member {
  readonly child: ChildServer;
  readonly dataDir: string;
  /** The HOST:PORT at which other processes reach this server. */
  readonly address: string;
}

export class ProcessCluster implements ClusterUnderTest {
  readonly supernodes: readonly ServerName[];
  readonly nodes: readonly ServerName[];
  readonly fillable: readonly ServerName[];
  /** Servers that ended without a fault, and other things that must not happen. */
  readonly incidents: string[] = [];
  /** Why no disk can be filled; empty: one disk can. */
  readonly noSmallDisk: string;
  readonly #options: ProcessClusterOptions;
  readonly #members = new Map<ServerName, Member>();
  readonly #gateways = new Map<ServerName, Gateway>();
  /** The latest start or kill of each process: the next one waits for it. */
  readonly #last = new Map<ServerName, Promise<unknown>>();
  readonly #network: Network;
  readonly #disk: SmallDisk | undefined;
  #fillings = 0;
  #clientShiftMs = 0;

  constructor(options: ProcessClusterOptions) {
    this.#options = options;
    const { supernodes } = options;
    this.supernodes = supernodes === 1 ? [SUPERNODE] : Array.from({ length: supernodes }, (_, index) => superNodeName(index + 1));
    this.nodes = Array.from({ length: options.nodes }, (_, index) => `dn-${index + 1}`);
    this.#network = isMoved()
      ? new NamespaceNetwork((line) => this.incidents.push(`a link could not be changed: ${line}`))
      : new ProxyNetwork((port, proxyPort) => this.#callerOf(port, proxyPort));
    const last = this.nodes.at(-1) ?? "";
    const disk = options.wantsSmallDisk
      ? mountSmallDisk(join(options.dir, "small-disk"), SMALL_DISK_BYTES)
      : { refused: "not wanted" };
    this.noSmallDisk = "refused" in disk ? disk.refused : "";
    this.#disk = "refused" in disk ? undefined : disk;
    this.fillable = this.#disk === undefined ? [] : [last];
    // Kill the servers on exit even if `stop` is never called: a suspended child does not notice that its parent has ended.
    process.on("exit", () => {
      for (const pid of this.#pids().values()) process.kill(pid, "SIGKILL");
      for (const gateway of this.#gateways.values()) void gateway.kill();
    });
  }

  get gateways(): readonly ServerName[] {
    return [...this.#gateways.keys()];
  }

  get impossible(): ReadonlySet<FaultKind> {
    return this.#network.impossible;
  }

  /** A short description of the network between the servers. */
  get networkDescription(): string {
    return this.#network.description;
  }

  /** The addresses of all servers, for clients. */
  get addresses(): readonly string[] {
    return [...this.#members.values()].map(({ address }) => address);
  }

  /** The runtime of the clients, whose wall clock can be shifted. */
  get clientRuntime(): Runtime {
    return withShiftedWall(realRuntime("quiet"), () => this.#clientShiftMs);
  }

  /** Starts the SuperNodes, then the DataNodes. Resolves when all of them serve. @throws QdfsError */
  async startAll(): Promise<void> {
    const { quorum, nodes, machines } = this.#options;
    const [first = SUPERNODE, ...others] = this.supernodes;
    const flags = ["--expect", String(nodes), ...(quorum === undefined ? [] : ["--quorum", quorum])];
    await this.#add(first, flags);
    for (const name of others) await this.#add(name, [...flags, "--join", this.#member(first).address]);
    for (const [at, name] of this.nodes.entries()) {
      const machine = machines === undefined ? [] : ["--host-id", `machine-${(at % machines) + 1}`];
      const id = await this.#add(name, ["--supernode", this.#member(first).address, ...machine]);
      assert(id === name, "DataNodes that start one by one get their numbers in that order");
    }
  }

  /** Starts S3 gateways for the running cluster, and creates a bucket. @throws QdfsError */
  async startGateways(count: number): Promise<S3Service> {
    const key = { accessKey: "chaos", secretKey: realRuntime("quiet").random.hex(32) };
    for (let number = 1; number <= count; number++) {
      const name = `s3-${number}`;
      const gateway = new Gateway({
        name,
        key,
        addresses: this.addresses,
        say: (written) => this.#heard(written, name),
        onDeath: (how) => this.incidents.push(`${name} ended by itself: ${how}`),
      });
      this.#gateways.set(name, gateway);
      await gateway.start();
    }
    return await serviceOf([...this.#gateways.values()]);
  }

  /** Kills all servers. The files stay. */
  async stop(): Promise<void> {
    await Promise.all([...this.#members.keys(), ...this.gateways].map((server) => this.#process(server).kill()));
    this.#network.close();
  }

  /** Unmounts the small disk. The data on it is lost. */
  unmount(): void {
    this.#disk?.[Symbol.dispose]();
  }

  kill(server: ServerName): Promise<void> {
    return this.#serialized(server, (child) => child.kill());
  }

  start(server: ServerName): Promise<void> {
    return this.#serialized(server, async (child) => {
      if (child.pid === undefined) await child.start();
    });
  }

  async freeze(server: ServerName, lastsMs: number): Promise<void> {
    const { pid } = this.#process(server);
    if (pid === undefined) return;
    // A separate process wakes the server, even if this one ends meanwhile. The server then notices that its parent is gone.
    const freezer = Bun.spawn(
      ["sh", "-c", 'kill -STOP "$1" && sleep "$2"; kill -CONT "$1"', "sh", String(pid), String(lastsMs / 1000)],
      {
        stdio: ["ignore", "ignore", "ignore"],
      },
    );
    await freezer.exited;
  }

  cut(from: ServerName, to: ServerName): Undo {
    return this.#network.cut((source, sink) => source === from && sink === to);
  }

  isolate(server: ServerName): Undo {
    return this.#network.cut((source, sink) => source === server || sink === server);
  }

  delay(server: ServerName, delayMs: number): Undo {
    return this.#network.delay((source, sink) => source === server || sink === server, delayMs);
  }

  reset(server: ServerName): void {
    this.#network.reset((source, sink) => source === server || sink === server);
  }

  fillDisk(server: ServerName): Undo {
    const disk = this.#disk;
    assert(disk !== undefined && this.fillable.includes(server), "only a small disk is filled");
    this.#fillings++;
    disk.fill();
    return () => {
      this.#fillings--;
      if (this.#fillings === 0) disk.empty();
    };
  }

  /** The request has its own agent, so that it ignores the proxies in the environment. */
  metrics(supernode: ServerName): Promise<string | undefined> {
    const { pid, serving } = this.#member(supernode).child;
    if (pid === undefined || serving === undefined) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const options = { agent: new Agent(), signal: AbortSignal.timeout(METRICS_MS) };
      const fail = (): void => resolve(undefined);
      get(`http://${serving.http}/metrics`, options, (response) => text(response).then(resolve, fail)).on("error", fail);
    });
  }

  damageChunk(server: ServerName, random: Random): string | undefined {
    return damageChunkFile(this.#member(server).dataDir, random);
  }

  damageRecord(server: ServerName, random: Random): string {
    return damageRecord(this.#member(server).dataDir, random);
  }

  damageDatabase(server: ServerName, random: Random): { readonly description: string; readonly undo: Undo } {
    return damageDatabaseFile(this.#member(server).dataDir, join(this.#options.dir, `${server}.before-damage`), random);
  }

  shiftClock(server: ServerName | typeof CLIENT, shiftMs: number): void {
    if (server === CLIENT) this.#clientShiftMs = shiftMs;
    else this.#member(server).child.tell(`wall-shift-ms ${Math.round(shiftMs)}`);
  }

  async #add(name: ServerName, args: readonly string[]): Promise<string> {
    const { dir } = this.#options;
    const role = this.supernodes.includes(name) ? "supernode" : "datanode";
    const dataDir = this.fillable.includes(name) && this.#disk !== undefined ? join(this.#disk.path, "data") : join(dir, name);
    const { command, port, args: hostArgs, address } = await this.#network.host(name, (port) => child.serving?.[port]);
    const child: ChildServer = new ChildServer({
      role,
      name,
      port,
      command,
      args: ["--data", dataDir, ...(role === "supernode" ? ["--insecure"] : []), ...hostArgs, ...args],
      parent: "chaos",
      env: { QDFS_STRIPES_SPEED: `${STRIPES_SPEED}` },
      say: (written, server) => this.#heard(written, server),
      onDeath: (_, how) => this.incidents.push(`${name} ended by itself: ${how}`),
    });
    this.#members.set(name, { child, dataDir, address });
    const { id } = await child.start();
    return id;
  }

  #heard(written: string, server: ServerName): void {
    const line = `${server}: ${written}`;
    this.#options.log(line);
    if (line.includes("bug in qdfs")) this.incidents.push(line);
  }

  #process(server: ServerName): ChildServer | Gateway {
    return this.#gateways.get(server) ?? this.#member(server).child;
  }

  #serialized(server: ServerName, work: (child: ChildServer | Gateway) => Promise<unknown>): Promise<void> {
    const child = this.#process(server);
    const last = this.#last.get(server) ?? Promise.resolve();
    const done = last.then(() => work(child)).then(() => undefined);
    this.#last.set(
      server,
      done.catch(() => undefined),
    );
    return done;
  }

  #member(server: ServerName): Member {
    const member = this.#members.get(server);
    if (member === undefined) throw new QdfsError("BUG", `there is no server ${server}`);
    return member;
  }

  #pids(): ReadonlyMap<ServerName, number> {
    return new Map(
      [...this.#members].flatMap(([name, { child }]) => (child.pid === undefined ? [] : [[name, child.pid] as const])),
    );
  }

  #callerOf(port: number, proxyPort: number): ServerName | undefined {
    const pids = this.#pids();
    const holder = holderOf([...pids.values()], port, proxyPort);
    return holder === undefined ? undefined : [...pids].find(([, pid]) => pid === holder)?.[0];
  }
}
