/** Facts about a healthy cluster. Tests change them for the worse. */
import type { Observations, ServerAnswer } from "../../../src/core/doctor/observations.ts";
import type { NodeStatus, StatusReply } from "../../../src/core/wire/generated/messages.ts";
import { type ClusterMap, type Configuration, NodeState } from "../../../src/core/wire/generated/messages.ts";

export interface World {
  readonly nodes?: number;
  readonly n?: number;
  readonly w?: number;
  readonly r?: number;
  /** The host of each node, in order. If left out, the hosts are unknown. */
  readonly hosts?: readonly string[];
  /** Nodes that do not answer. */
  readonly dead?: readonly number[];
  /** Nodes that answer, but refuse new data. */
  readonly full?: readonly number[];
  readonly partitions?: readonly Configuration[];
  readonly answers?: Readonly<Record<number, Partial<ServerAnswer>>>;
  readonly statuses?: Readonly<Record<number, Partial<NodeStatus>>>;
  readonly status?: Partial<StatusReply>;
  readonly files?: Observations["files"];
  /** True if the SuperNode does not answer. */
  readonly headless?: boolean;
}

const GIB = 2 ** 30;
const ANSWER: ServerAnswer = { version: "1.0.0", clockAheadMs: 0, clockErrorMs: 1, generation: 1, mapVersion: 5 };

export function mapOf({ nodes = 4, n = 3, w = 2, r = 2, dead = [], full = [], partitions, hosts = [] }: World): ClusterMap {
  const numbers = Array.from({ length: nodes }, (_, index) => index + 1);
  return {
    clusterId: "c",
    generation: 1,
    version: 5,
    policy: {
      n,
      w,
      r,
      name: "custom",
      chunkSizeBytes: 4,
      inlineLimitBytes: 2,
      keepVersions: 1,
      tombstoneGraceMs: 0,
      orphanAgeMs: 0,
      keepForMs: 0,
    },
    nodes: numbers.map((number) => ({
      number,
      grpc: `h${number}:7${number}`,
      http: `h${number}:8${number}`,
      zone: "",
      weight: 1,
      state: dead.includes(number) ? NodeState.DOWN : NodeState.UP,
      diskId: `d${number}`,
      held: false,
      full: full.includes(number),
      hostId: hosts[number - 1] ?? "",
    })),
    partitions:
      partitions ??
      numbers.map((first) =>
        single(
          Array.from({ length: n }, (_, i) => ((first - 1 + i) % nodes) + 1),
          w,
          r,
        ),
      ),
    supernodes: ["s:7000"],
    waitingFor: "",
    nextNode: nodes + 1,
  };
}

export function single(nodes: readonly number[], w: number, r: number): Configuration {
  return { number: 1, sets: [{ nodes, w, r }] };
}

export function observationsOf(world: World = {}): Observations {
  const map = mapOf(world);
  const { dead = [], answers = {}, headless = false } = world;
  return {
    wallMs: 1_000_000_000_000,
    map,
    superNodes: [{ name: "SuperNode s:7000", address: "s:7000", answer: headless ? "refused" : ANSWER }],
    nodes: new Map(
      map.nodes.map(({ number, grpc }) => [
        number,
        { name: `dn-${number}`, address: grpc, answer: dead.includes(number) ? "refused" : { ...ANSWER, ...answers[number] } },
      ]),
    ),
    status: headless ? undefined : statusOf(map, world),
    files: headless ? undefined : (world.files ?? { checked: 40, isAll: true, thin: [], sameNames: [] }),
  };
}

function statusOf(map: ClusterMap, { dead = [], statuses = {}, status = {} }: World): StatusReply {
  return {
    clusterId: map.clusterId,
    mapVersion: map.version,
    policy: map.policy,
    state: "ok",
    files: 10 * map.partitions.length,
    bytes: 0,
    nodes: map.nodes.map((node) => ({
      node,
      partitions: 1,
      files: 10,
      bytes: 10,
      capacityBytes: 100 * GIB,
      usedBytes: 10 * GIB,
      freeBytes: 90 * GIB,
      leads: 1,
      opsPerSec: 0,
      catchingUp: 0,
      badCopiesFound: 0,
      badCopiesRepaired: 0,
      suspicion: dead.includes(node.number) ? 20 : 0,
      flaps: 0,
      heldForMs: 0,
      version: "1.0.0",
      peers: [],
      ...statuses[node.number],
    })),
    alarms: [],
    waitingFor: "",
    incomplete: "",
    rebalance: null,
    adaptive: null,
    quorums: [],
    raised: dead.map((node) => ({ node, alarm: { kind: "down", count: 1, words: ["down, no heartbeat for 9 s"] } })),
    version: "1.0.0",
    partitionFiles: map.partitions.map(() => 10),
    joint: [],
    standstillMs: 0,
    backedUpAtMs: 0,
    ...status,
  };
}

export interface Members extends World {
  /** The host of each SuperNode. */
  readonly at?: readonly string[];
  readonly away?: readonly number[];
  /** Those that the answering SuperNode does not hear; by default, those that are away. */
  readonly unheard?: readonly number[];
  /** 0: none. */
  readonly leader?: number;
}

/** A cluster with several SuperNodes. */
export function observedMembers({
  at = ["h1", "h2", "h3"],
  away = [],
  unheard = away,
  leader = 1,
  ...world
}: Members): Observations {
  const { map, status, superNodes, ...rest } = observationsOf(world);
  const members = at.map((host, index) => ({ number: index + 1, address: `${host}:700${index}` }));
  const numbers = members.map(({ number }) => number).slice(0, at.length - 1 + (at.length % 2));
  const supernodes = members.map(({ number, address }) => {
    return { number, address, leads: number === leader, votes: numbers.includes(number), up: !unheard.includes(number) };
  });
  return {
    ...rest,
    map: { ...map, members, supernodes: members.map(({ address }) => address), voters: [{ numbers }] },
    status: status && { ...status, supernodes, supernodesMayFail: Math.max(0, (numbers.length - 1) / 2 - unheard.length) },
    superNodes: members.map(({ number, address }) => {
      return { name: `sn-${number}`, address, answer: away.includes(number) ? "refused" : superNodes[0].answer };
    }),
  };
}
