/** DataNodes that hold what the test says, in virtual time, around a real SuperNode with stores in memory. */

import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { MemoryCatalogueStore, MemoryEventStore, MemoryMapStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import { NO_BYTES } from "../../src/core/base/bytes.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { codeOf, type ErrorCode, messageOf, QdfsError } from "../../src/core/base/errors.ts";
import type { NodeNumber, Path } from "../../src/core/base/ids.ts";
import { partitionOf } from "../../src/core/cluster/map/map.ts";
import { parseQuorumSpec } from "../../src/core/cluster/quorum/quorum-spec.ts";
import type { Session, SessionDialer } from "../../src/core/ports.ts";
import { ABSENT, compareBallots, sameBallot } from "../../src/core/register/ballot.ts";
import { HeardCounter } from "../../src/core/register/heard-counter.ts";
import type { CatalogueStore, MapStore } from "../../src/core/supernode-ports.ts";
import { headCodec } from "../../src/core/wire/codec.ts";
import type { Carried, HeartbeatRequest, JoinRequest, Moving } from "../../src/core/wire/generated/messages.ts";
import {
  type AnswerBody,
  type Ballot,
  type Changes,
  ListKind,
  type ListReply,
  type ListRequest,
  type RequestBody,
  type Settle,
  type Version,
} from "../../src/core/wire/generated/messages.ts";
import type { SuperNodeParts } from "../../src/supernode/assemble.ts";
import { firstMap } from "../../src/supernode/membership/first-map.ts";
import { SuperNode } from "../../src/supernode/supernode.ts";
import { ScriptedControl } from "../client/fakes.ts";

const LATENCY_MS = 1;

/** Asks for a listing of all files. */
export const EVERYTHING: ListRequest = {
  prefix: "/",
  recursive: true,
  node: 0,
  limit: 0,
  after: "",
  eventual: false,
  kind: ListKind.FILES,
};

export function ballot(counter: number, node = 1, configuration = 1): Ballot {
  return { configuration, counter, node };
}

function versionOf(number: number, sizeBytes: number, changes: Partial<Version> = {}): Version {
  return {
    version: number,
    tombstone: false,
    operation: { stamp: 1, random: "00112233445566aa" },
    sizeBytes,
    modifiedAtMs: 1000 + number,
    writtenAtMs: 2000 + number,
    checksum: "xxh3:0000000000000000",
    contentType: "",
    metadata: {},
    mode: 0,
    by: "ann",
    extents: [],
    kind: 0,
    modifiedNs: 0,
    headers: {},
    ...changes,
  };
}

/** The head of a file whose current version has this number and size. */
export function head(version: number, sizeBytes = version): Uint8Array {
  return headCodec.encode({ current: versionOf(version, sizeBytes), history: [], window: [], forgotten: 0 });
}

/** The head of a file whose version `version - 1` was deleted. */
export function deletedHead(version: number, sizeBytes: number): Uint8Array {
  const current = versionOf(version, 0, { tombstone: true, by: "bob", checksum: "" });
  return headCodec.encode({ current, history: [versionOf(version - 1, sizeBytes)], window: [], forgotten: 0 });
}

interface Entry {
  sequence: number;
  ballot: Ballot;
  head: Uint8Array;
  chosen: boolean;
}

export class ScriptedNode {
  number: NodeNumber = 0;
  readonly diskId: string;
  readonly grpc: string;
  reach: "up" | "unreachable" | "silent" = "up";
  /** Received requests, by kind. */
  readonly taken: Record<string, number> = {};
  sequence = 0;
  /** The ID of its incarnation. */
  run: string | undefined;
  /** Further fields of its heartbeats. */
  report: () => Partial<HeartbeatRequest> = () => ({});
  /** The generation of the SuperNode that it follows. */
  generation = 1;
  /** What a settle does that is sent to this node. By default, the highest value of the reachable nodes becomes chosen. */
  onSettle: ((path: Path) => AnswerBody) | undefined;
  /** Runs before the node answers a request about its change log. */
  onChanges: (() => void) | undefined;
  readonly entries = new Map<Path, Entry>();
  readonly #runtime: FakeRuntime;
  #wake: (() => void)[] = [];

  constructor(runtime: FakeRuntime, diskId: string, grpc: string) {
    this.#runtime = runtime;
    this.diskId = diskId;
    this.grpc = grpc;
  }

  accept(path: Path, at: Ballot, bytes: Uint8Array, chosen = false): void {
    this.sequence += 1;
    this.entries.set(path, { sequence: this.sequence, ballot: at, head: bytes, chosen });
    const wake = this.#wake;
    this.#wake = [];
    for (const run of wake) run();
  }

  answer(body: RequestBody): Promise<AnswerBody> {
    const kind = Object.keys(body)[0] ?? "";
    this.taken[kind] = (this.taken[kind] ?? 0) + 1;
    if (body.changes) return this.#changes(body.changes);
    if (body.sequence)
      return Promise.resolve({ sequence: { diskId: this.diskId, current: this.sequence, generation: this.generation } });
    if (body.map) return Promise.resolve({ map: { ...body.map, map: NO_BYTES } });
    if (body.rescan) return Promise.resolve({ rescanned: { carried: body.rescan.of.map((of) => carriedAt(of)) } });
    if (body.read) return Promise.resolve({ held: this.#held(body.read.path) });
    throw new Error(`not scripted: ${kind}`);
  }

  #held(path: Path) {
    const entry = this.entries.get(path);
    const { ballot: at, head: bytes, chosen } = entry ?? { ballot: ABSENT, head: NO_BYTES, chosen: true };
    return { ballot: at, head: bytes, chosen, content: NO_BYTES, contentHeld: false };
  }

  async #changes({ after, limit, waitMs, heads }: Changes): Promise<AnswerBody> {
    if (this.sequence <= after && waitMs > 0) {
      await new Promise<void>((resolve) => {
        this.#wake.push(resolve);
        this.#runtime.timers.after(waitMs, resolve);
      });
    }
    this.onChanges?.();
    const rows = [...this.entries].filter(([, entry]) => entry.sequence > after).sort(([, a], [, b]) => a.sequence - b.sequence);
    const changes = rows.slice(0, limit).map(([path, entry]) => ({
      sequence: entry.sequence,
      path,
      ballot: entry.ballot,
      chosen: entry.chosen,
      head: heads && entry.ballot.node === this.number ? entry.head : NO_BYTES,
    }));
    const through = rows.length > limit ? (changes.at(-1)?.sequence ?? after) : this.sequence;
    return {
      changes: { changes, diskId: this.diskId, current: this.sequence, through, generation: this.generation, run: this.run },
    };
  }
}

type Settings = Pick<SuperNodeParts, "expect" | "replaceAfterMs" | "retention">;

export class ScriptedCluster implements SessionDialer {
  readonly runtime = new FakeRuntime();
  readonly maps = new MemoryMapStore();
  /** How long the SuperNode takes to store a map. */
  saveMs = 0;
  catalogue: CatalogueStore = new MemoryCatalogueStore();
  readonly events = new MemoryEventStore();
  readonly nodes: ScriptedNode[] = [];
  /** The map that each DataNode reports. */
  readonly control = new ScriptedControl();
  /** The errors with which SuperNodes ended. */
  readonly ended: (ErrorCode | undefined)[] = [];
  readonly #quorum: string;
  readonly #settings: Settings;
  superNode: SuperNode;
  #counter = 1000;

  constructor(quorum = "n=3,w=2,r=2", settings: Settings = {}) {
    this.#quorum = quorum;
    this.#settings = settings;
    this.superNode = this.#boot();
  }

  /** A cluster whose partitions are assigned to its nodes. The nodes send heartbeats by themselves. */
  static async of(count: number, quorum?: string, settings?: Settings): Promise<ScriptedCluster> {
    const cluster = new ScriptedCluster(quorum, settings);
    for (let i = 0; i < count; i++) await cluster.join(cluster.addNode());
    cluster.runtime.advance(50);
    return cluster;
  }

  #boot(): SuperNode {
    const { runtime, maps, catalogue } = this;
    const map = firstMap(maps, parseQuorumSpec(this.#quorum), runtime.random);
    const superNode = new SuperNode({
      ...this.#settings,
      runtime,
      diskId: "super-disk",
      maps: slowStore(maps, async () => (this.saveMs > 0 ? await sleep(runtime.timers, this.saveMs) : undefined)),
      catalogue,
      events: this.events,
      dialer: this,
      control: this.control,
      counter: new HeardCounter(),
      map,
      onFatal: (error) => void this.ended.push(codeOf(error)),
    });
    void superNode.start("super:1");
    runtime.advance(this.saveMs);
    return superNode;
  }

  /**
   * Restarts the SuperNode as after a crash: the old process sends and stores nothing more, and a new one uses the same stores.
   */
  restart(): void {
    const { catalogue } = this;
    this.catalogue = deaf(catalogue);
    Object.assign(catalogue, { apply: () => undefined });
    this.superNode.stop();
    this.superNode = this.#boot();
  }

  addNode(grpc = `node:${this.nodes.length + 1}`): ScriptedNode {
    const node = new ScriptedNode(this.runtime, `disk${this.nodes.length + 1}`, grpc);
    this.nodes.push(node);
    this.#beat(node);
    return node;
  }

  node(number: NodeNumber): ScriptedNode {
    const node = this.nodes.find((candidate) => candidate.number === number);
    if (node === undefined) throw new Error(`no node ${number}`);
    return node;
  }

  async join(node: ScriptedNode, changes: Partial<JoinRequest> = {}): Promise<void> {
    const reply = await this.until(this.superNode.join({ ...joinRequest(node), ...changes }));
    node.number = reply.number;
  }

  #beat(node: ScriptedNode): void {
    this.runtime.timers.after(500, () => {
      this.#beat(node);
      if (node.reach !== "up" || node.number === 0) return;
      this.superNode.heartbeat(heartbeat(node.number, { ...node.report() })).catch(() => undefined);
    });
  }

  /** A path whose home is this node. */
  pathAt(home: NodeNumber): Path {
    for (let i = 0; ; i++) {
      if (this.superNode.map.partitions[partitionOf(this.superNode.map, `/p${i}`)]?.sets[0]?.nodes[0] === home) return `/p${i}`;
    }
  }

  /** Has the nodes with these numbers accept the value. */
  accept(numbers: readonly NodeNumber[], path: Path, at: Ballot, bytes: Uint8Array, chosen = false): void {
    for (const number of numbers) this.node(number).accept(path, at, bytes, chosen);
  }

  until<T>(promise: Promise<T>): Promise<T> {
    return this.runtime.until(promise, 60_000);
  }

  list(changes: Partial<ListRequest> = {}): Promise<ListReply> {
    return this.until(this.superNode.list({ ...EVERYTHING, ...changes }));
  }

  /** What is listed now, without waiting, as `path@version`. */
  async shown(): Promise<string[]> {
    return names(await this.list({ eventual: true }));
  }

  // ------------------------------------------------------------------------------------------------ SessionDialer

  session(address: string): Session {
    return {
      address,
      state: "ready",
      inFlight: 0,
      latencyMs: 0,
      call: (_, body, timeoutMs) => this.#call(address, body, timeoutMs),
      hint: () => undefined,
      close: () => undefined,
    };
  }

  close(): void {}

  async #call(address: string, body: RequestBody, timeoutMs: number): Promise<AnswerBody> {
    await this.#pass(LATENCY_MS);
    const node = this.nodes.findLast((candidate) => candidate.grpc === address);
    if (node === undefined || node.reach === "unreachable") throw new QdfsError("NODE_UNREACHABLE", `${address}: refused`);
    if (node.reach === "up") {
      const answer = body.settle ? this.#settle(node, body.settle) : await node.answer(body);
      if (node.reach === "up") return answer;
    }
    await this.#pass(timeoutMs);
    throw new QdfsError("NODE_SILENT", `${address}: no answer`);
  }

  #pass(ms: number): Promise<void> {
    return new Promise((resolve) => this.runtime.timers.after(ms, resolve));
  }

  #settle(node: ScriptedNode, { path, anew }: Settle): AnswerBody {
    node.taken.settle = (node.taken.settle ?? 0) + 1;
    if (node.onSettle !== undefined) return node.onSettle(path);
    const up = this.nodes.filter((candidate) => candidate.reach === "up" && candidate.number > 0);
    if (up.length < 2) throw new QdfsError("QUORUM_UNAVAILABLE", "prepare needs 2 of 3, got 1");
    const held = up.flatMap((candidate) => candidate.entries.get(path) ?? []);
    const highest = held.reduce<Entry | undefined>(
      (best, entry) => (best === undefined || compareBallots(entry.ballot, best.ballot) > 0 ? entry : best),
      undefined,
    );
    if (highest === undefined) return { settled: { ballot: ABSENT, head: NO_BYTES } };
    if (!anew && held.filter((entry) => sameBallot(entry.ballot, highest.ballot)).length >= 2) {
      return { settled: { ballot: highest.ballot, head: highest.head } };
    }
    this.#counter += 1;
    const at = ballot(this.#counter, node.number);
    for (const candidate of up) candidate.accept(path, at, highest.head);
    return { settled: { ballot: at, head: highest.head } };
  }
}

/** The same store, whose saves first wait. */
export function slowStore(store: MapStore, wait: () => Promise<void>): MapStore {
  return {
    load: () => store.load(),
    save: async (map) => {
      await wait();
      await store.save(map);
    },
    loadVote: () => store.loadVote(),
    saveVote: (vote) => store.saveVote(vote),
    isBackup: store.isBackup,
    close: () => store.close(),
  };
}

/** Every partition is copied as soon as that is asked for. */
function carriedAt(of: Moving): Carried {
  return { of, done: true, files: 1, chunks: 0, sizeBytes: 10, waitsFor: "", verifies: true };
}

/** Another object for the same store. The old process keeps the old object, which is then made to ignore writes. */
function deaf(store: CatalogueStore): CatalogueStore {
  const apply = store.apply.bind(store);
  return new Proxy(store, { get: (target, name) => (name === "apply" ? apply : bound(target, name)) });
}

function bound(target: CatalogueStore, name: string | symbol): unknown {
  const value: unknown = Reflect.get(target, name);
  return typeof value === "function" ? value.bind(target) : value;
}

export function names(reply: ListReply): string[] {
  return reply.entries.map((entry) => (entry.directory ? entry.path : `${entry.path}@${entry.version}`));
}

/** The error with which the promise rejected, as `CODE: message`. */
export async function refusal(promise: Promise<unknown>): Promise<string> {
  const error = await promise.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  return `${codeOf(error)}: ${messageOf(error)}`;
}

export function joinRequest(node: Pick<ScriptedNode, "number" | "diskId" | "grpc">): JoinRequest {
  const { number, diskId, grpc } = node;
  return {
    clusterId: "",
    number,
    diskId,
    grpc,
    http: grpc.replace(/:.*/, ":80"),
    zone: "",
    weight: 1,
    capacityBytes: 0,
    version: "test",
    mapGeneration: 0,
    runs: [],
    alone: false,
  };
}

export function heartbeat(number: NodeNumber, changes: Partial<HeartbeatRequest> = {}): HeartbeatRequest {
  return {
    clusterId: "",
    load: { number, opsPerSec: 10 * number, inFlight: number },
    mapVersion: 0,
    mapGeneration: 0,
    usedBytes: 5,
    badCopiesFound: 0,
    badCopiesRepaired: 0,
    capacityBytes: 2 ** 40,
    freeBytes: 2 ** 39,
    alarms: [],
    version: "test",
    leaving: false,
    run: "",
    commits: 0,
    catchingUp: 0,
    reads: 0,
    writes: 0,
    peers: [],
    ...changes,
  };
}
