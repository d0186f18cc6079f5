/**
 * What many DataNodes cost. Three real SuperNodes run in memory and in virtual time, with DataNodes that only send heartbeats and
 * answer as if they were empty. Processor time is that of all of them together, with messages encoded but without sockets.
 */

import { MemoryControlDialer } from "../../src/adapters/transport/memory/control.ts";
import { SessionBudget } from "../../src/adapters/transport/session/budget.ts";
import { NO_BYTES } from "../../src/core/base/bytes.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { medianOf } from "../../src/core/base/metrics/median.ts";
import { formatSize } from "../../src/core/base/units.ts";
import { replicasOf } from "../../src/core/cluster/map/map.ts";
import { firstAssignment } from "../../src/core/cluster/map/placement.ts";
import { HEARTBEAT_MS } from "../../src/core/limits.ts";
import { HeardCounter } from "../../src/core/register/heard-counter.ts";
import { codecsOf } from "../../src/core/wire/calls.ts";
import { mapCodec } from "../../src/core/wire/codec.ts";
import { ListKind, NodeState } from "../../src/core/wire/generated/messages.ts";
import { firstMap } from "../../src/verify/sim/first-map.ts";
import { MembersCluster } from "../supernode/members-cluster.ts";
import { heartbeat } from "../supernode/scripted-cluster.ts";

const QUORUM = { n: 3, w: 2, r: 2 };
/** The idle time is the median of so many seconds. */
const IDLE_SEC = 5;

/** Addresses and identities have the lengths of real ones. */
function mapOf(count: number) {
  const shape = {
    ...QUORUM,
    nodes: 3,
    partitions: 1,
    inlineLimitBytes: 64,
    chunkSizeBytes: 128,
    keepVersions: 1,
    changingMax: 2,
  };
  const first = firstMap({ ...shape, repairedBy: "comparing" }, "s1:1");
  const nodes = Array.from({ length: count }, (_, index) => {
    const [host, id] = [`10.10.${100 + (index >> 7)}.${100 + (index % 128)}`, String(index).padStart(16, "0")];
    const place = { grpc: `${host}:7101`, http: `${host}:7181`, zone: `rack-${index % 20}`, hostId: id, weight: 1 };
    return { number: index + 1, ...place, state: NodeState.UP, diskId: id, run: { id, from: 1 } };
  });
  return { ...first, nodes, nextNode: count + 1, partitions: firstAssignment(nodes, QUORUM) };
}

class Fleet {
  /** The map version of each DataNode. */
  readonly versions = new Map<number, number>();
  /** Whole maps that DataNodes have got. */
  maps = 0;
  heartbeats = 0;
  /** The last heartbeat that brought no map, and its answer. */
  last;

  constructor(
    readonly cluster: MembersCluster,
    readonly map,
  ) {}

  start({ number, grpc, diskId }): void {
    const { cluster, map, versions } = this;
    const { runtime, network } = cluster;
    const { clusterId, generation } = map;
    const held = { version: map.version, life: "" };
    const learn = (version: number) => {
      this.maps += 1;
      if (version <= held.version) return;
      const signed = cluster.signed.findLast((one) => one.version === version);
      Object.assign(held, { version, life: signed?.lives?.at(-1)?.id ?? "" });
      versions.set(number, version);
    };
    const answerTo = async (body) => {
      const at = { diskId, current: 0, generation, life: held.life };
      if (body.sequence) return { sequence: at };
      if (body.changes)
        return await sleep(runtime.timers, body.changes.waitMs).then(() => ({ changes: { ...at, changes: [], through: 0 } }));
      if (body.map.map.length > 0) learn(body.map.version);
      return { map: { generation, version: held.version, map: NO_BYTES } };
    };
    const handler = { hello() {}, chosen() {}, request: (body, answer) => void answerTo(body).then(answer) };
    const hello = () => ({ clusterId, node: number, version: "test" });
    // A SuperNode that takes over asks for the map.
    const getMap = async () => {
      this.maps += 1;
      return {
        map: cluster.signed.findLast(({ version }) => version <= held.version) ?? map,
        loads: [],
        counter: 1,
        wallMs: 0,
        version: "",
      };
    };
    network.listen(grpc, {
      sessions: { handler, hello, counter: new HeardCounter(), budget: new SessionBudget() },
      control: { getMap },
    });

    const others = new Set(map.partitions.map(replicasOf).flatMap((replicas) => (replicas.includes(number) ? replicas : [])));
    const peers = [...others].map((peer) => ({
      number: peer,
      lookUpMs: 1,
      acceptMs: 2,
      lookUpDeviationMs: 1,
      acceptDeviationMs: 1,
    }));
    const dialer = new MemoryControlDialer(network, `dn-${number}`, runtime);
    const connections = ["s1:1", "s2:1", "s3:1"].map((address) => dialer.connect(address));
    const beat = async () => {
      const request = heartbeat(number, {
        clusterId,
        mapGeneration: generation,
        mapVersion: held.version,
        life: held.life,
        peers,
      });
      try {
        const reply = await connections[0].heartbeat(request);
        this.heartbeats += 1;
        if (reply.map === null) this.last = { request, reply };
        else learn(reply.map.version);
      } catch {
        connections.push(connections.shift());
      }
      runtime.timers.after(HEARTBEAT_MS, () => void beat());
    };
    runtime.timers.after(runtime.random.unit() * HEARTBEAT_MS, () => void beat());
  }
}

async function processorMs(work: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

export async function measureNodes(count: number): Promise<string[][]> {
  const cluster = new MembersCluster(1);
  const { runtime } = cluster;
  const first = cluster.addMember();
  let map: ReturnType<typeof mapOf>;
  const placeMs = await processorMs(() => (map = mapOf(count)));
  const fleet = new Fleet(cluster, map);
  first.maps.map = map;
  for (const node of map.nodes) fleet.start(node);
  await cluster.start(first, {}, map);
  for (let joined = 0; joined < 2; joined += 1) await cluster.start(cluster.addMember(), { join: ["s1:1"] });
  runtime.advance(2_000);
  const isKnown = ({ superNode }) => map.nodes.every(({ number }) => fleet.versions.get(number) === superNode.map.version);
  if (cluster.voters !== "1,2,3" || !isKnown(first)) throw new Error("the cluster is not steady");

  const before = fleet.heartbeats;
  const idleMs: number[] = [];
  while (idleMs.length < IDLE_SEC) idleMs.push(await processorMs(() => runtime.advance(1_000)));
  const heartbeats = Math.round((fleet.heartbeats - before) / IDLE_SEC);
  const codecs = codecsOf("heartbeat");
  const beatBytes = codecs.request.encode(fleet.last.request).length + codecs.answer.encode(fleet.last.reply).length;

  const listing = { prefix: "/", recursive: false, node: 0, limit: 1, after: "", eventual: false, kind: ListKind.FILES };
  const listMs = await processorMs(async () => {
    const { incomplete } = await cluster.until(cluster.at(first).list(listing));
    if (incomplete !== "") throw new Error(incomplete);
  });

  const [mapBytes, mapsBefore, killedMs] = [mapCodec.encode(first.superNode.map).length, fleet.maps, runtime.clock.monotonicMs()];
  const takeOverMs = await processorMs(() => {
    cluster.kill(first);
    const leader = cluster.leader(first);
    for (let waitedMs = 0; !isKnown(leader); waitedMs += 50) {
      if (waitedMs > 10_000) throw new Error("the DataNodes do not get the new map");
      runtime.advance(50);
    }
  });
  const tookSec = (runtime.clock.monotonicMs() - killedMs) / 1000;
  const shares = map.nodes.map(({ number }) => map.partitions.filter((one) => replicasOf(one).includes(number)).length);
  const ms = (value: number) => `${Math.round(value)} ms`;
  return [
    ["size of the map", formatSize(mapBytes)],
    ["heartbeats, each second", `${heartbeats}, ${formatSize(heartbeats * beatBytes)}`],
    ["processor time while idle, each second", ms(medianOf(idleMs))],
    ["processor time of a complete listing", ms(listMs)],
    ["processor time to place all partitions", ms(placeMs)],
    [
      `a take-over, for the ${tookSec.toFixed(1)} s until all have the map`,
      `${ms(takeOverMs)}, ${formatSize((fleet.maps - mapsBefore) * mapBytes)} of maps`,
    ],
    [
      "partitions of a DataNode",
      `${Math.min(...shares)} to ${Math.max(...shares)}; ${shares.filter((share) => share === 0).length} have none`,
    ],
  ];
}
