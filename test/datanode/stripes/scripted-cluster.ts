/** DataNodes with one chunk. Their chunk stores and the parts of erasure coding are real; the test carries their messages. */

import { expect } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { MemoryChunkFiles } from "../../../src/adapters/storage/memory/memory-chunk-files.ts";
import { MemoryNodeStore } from "../../../src/adapters/storage/memory/memory-node-store.ts";
import { once } from "../../../src/core/base/bytes.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { isReplica } from "../../../src/core/cluster/map/map.ts";
import { encodeStripe } from "../../../src/core/erasure/encode-stripe.ts";
import { shardBytesOf, shardName } from "../../../src/core/wire/stripe.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { ChunkBuffers } from "../../../src/datanode/chunks/chunk-buffers.ts";
import { ChunkStore } from "../../../src/datanode/chunks/chunk-store.ts";
import { Holders } from "../../../src/datanode/chunks/shard-holders.ts";
import { StripeRecords } from "../../../src/datanode/chunks/stripe-records.ts";
import { ChunkDigests } from "../../../src/datanode/stripes/chunk-digests.ts";
import { ShardCollector } from "../../../src/datanode/stripes/shard-collector.ts";
import { ShardStore } from "../../../src/datanode/stripes/shard-store.ts";
import { StripeSteps } from "../../../src/datanode/stripes/stripe-steps.ts";
import { stripeTiming } from "../../../src/datanode/stripes/stripe-timing.ts";
import { Vouchers } from "../../../src/datanode/stripes/vouchers.ts";
import { WriterStripes } from "../../../src/datanode/stripes/writer-stripes.ts";

export const CHUNK = "0123456789abcdef-0";
export const BYTES = Uint8Array.from({ length: 200 }, (_, at) => at);
export const OTHER_BYTES = BYTES.toReversed();
export const ROW = { chunk: CHUNK, owner: "/f", checksum: checksumOf(BYTES), sizeBytes: BYTES.length };
export const { stripe: STRIPE, shards: SHARD_BYTES } = encodeStripe(BYTES, { k: 2, m: 1 });
export const SHARDS = [0, 1, 2].map((place) => shardName(CHUNK, STRIPE, place));

/** One partition with these sets of replicas. dn-1 to dn-3 can be replicas, and dn-4 to dn-8 holders. */
export function mapOf({ number = 1, sets = [[1, 2]], holders = [4, 5, 6] } = {}) {
  return {
    policy: { chunkSizeBytes: 256 },
    nodes: [1, 2, 3, 4, 5, 6, 7, 8].map((node) => ({ number: node, diskId: `disk-${node}`, http: `${node}`, state: 0 })),
    partitions: [{ number, sets: sets.map((nodes) => ({ nodes, w: 1, r: nodes.length })) }],
    storage: { k: 2, m: 1, dropCopiesAfterMs: 0, holders },
  };
}
export const JOINT = mapOf({ number: 2, sets: [[1, 2], [3]] });

export class Cluster {
  readonly nodes = new Map(mapOf().nodes.map(({ number }) => [number, this.#node(number)]));
  /** Nodes that seem to be up, and do not answer. */
  readonly silent = new Set<number>();
  #holds = [];

  at(number: number) {
    return this.nodes.get(number);
  }

  adopt(map, numbers = [...this.nodes.keys()]) {
    for (const number of numbers) this.at(number).maps.map = map;
  }

  /** Holds back the next answer of this kind from a node. Resolves, once it was given, with a function that delivers it. */
  hold(kind: string, from: number): Promise<() => void> {
    return new Promise((held) => this.#holds.push({ kind, from, held }));
  }

  async #ask(from: number, kind: string, answer) {
    if (this.silent.has(from)) throw new QdfsError("NODE_SILENT", "no answer");
    const answered = await answer(this.at(from));
    const hold = this.#holds.find((one) => one.kind === kind && one.from === from);
    this.#holds = this.#holds.filter((one) => one !== hold);
    if (hold) await new Promise((deliver) => hold.held(deliver));
    return answered;
  }

  #node(self: number) {
    const [store, files] = [new MemoryNodeStore(), new MemoryChunkFiles()];
    const maps = {
      self,
      map: mapOf(),
      checkPartition: (_, number) => {
        if (number !== maps.numberOfPartition()) throw new QdfsError("CONFIGURATION_STALE", "another configuration");
      },
      numberOfPartition: () => (isReplica(maps.map.partitions[0], self) ? maps.map.partitions[0].number : undefined),
    };
    const replica = {
      readBetweenCommits: async (read) => read(),
      watchChunks: () => {},
      write: async (writes, committed) => {
        await store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], ...(writes.call ? writes() : writes) });
        committed?.();
      },
    };
    const call = (node, _, body) =>
      this.#ask(node, Object.keys(body)[0], async ({ chunks, shards, stripeRecords, writerStripes }) => ({
        inspected: body.inspect && (await writerStripes.inspect(body.inspect.chunk)),
        vouched: body.vouch && (await shards.answer(body.vouch)),
        vouchedParity: body.vouchParity && (await shards.vouchParity(body.vouchParity)),
        needed: body.needs && (await stripeRecords.needed(body.needs)),
        confirmed: body.confirm && { missing: chunks.rowOf(ROW) ? [] : [0], stripes: chunks.stripesOf(body.confirm) },
      }));
    const bulk = {
      putChunk: (http, shard, _, bytes) => this.#ask(Number(http), "put", ({ shards }) => shards.put(shard, once(bytes))),
      getChunk: (http, shard, { allocate }) =>
        this.#ask(Number(http), "get", async (holder) => {
          if ((await holder.shards.open(shard)) === undefined) throw new QdfsError("NOT_FOUND", "no such shard");
          return holder.files.read(shard, allocate);
        }),
      reportChunk: async () => {},
    };
    const runtime = new FakeRuntime(self);
    const base = {
      ...{ store, files, maps, replica, bulk },
      runtime,
      diskId: `disk-${self}`,
      buffers: new ChunkBuffers(runtime.clock),
      stripeTiming: stripeTiming(),
      parityKeys: { own: `${self}`.repeat(32), keyFor: async () => "0123456789abcdef".repeat(2) },
      workers: new Workers({ runtime, hasClients: () => false, onFatal: (error) => Promise.reject(error) }),
      peers: { call, doubtful: () => false, inOrder: (nodes) => nodes },
      alarms: { requireRoom: () => {}, raise: () => {}, clear: () => {} },
      repairSpace: { reserve: () => {}, spaceForShard: (_chunk, stripe) => ({ repairBytes: shardBytesOf(stripe) }) },
      copyFaults: { damaged: () => {}, repaired: () => {}, obsolete: () => {} },
      onFatal: (error) => Promise.reject(error),
    };
    const holders = new Holders(base);
    const stripeRecords = new StripeRecords({ ...base, holders });
    const chunks = new ChunkStore({ ...base, holders, stripeRecords });
    const digests = new ChunkDigests({ ...base, holders });
    const parts = { ...base, digests, holders, stripeRecords, chunks, shards: new ShardStore(base) };
    const writerStripes = new WriterStripes({ ...parts, vouchers: new Vouchers(parts) });
    const steps = new StripeSteps({ ...parts, writerStripes });
    return {
      ...parts,
      steps,
      writerStripes,
      put: (bytes = BYTES) => chunks.putChunk(CHUNK, ROW.owner, once(bytes), checksumOf(bytes)),
      step: () => steps.take(CHUNK).catch((error) => expect(error).toBeInstanceOf(QdfsError)),
      dropRow: () => chunks.drop([ROW], () => replica.write({ droppedChunks: [ROW] })),
      named: () => store.stripeOf(CHUNK)?.stripe.holders,
      hasCopy: () => files.peek(CHUNK) !== undefined,
      holds: (place) => files.peek(SHARDS[place]) !== undefined,
      /** Resolves when the holder has asked about the shard, and has deleted it if it may. */
      collect: (place) => {
        const collector = new ShardCollector(parts);
        collector.hint([SHARDS[place]]);
        collector.worker.wake();
        collector.worker.stop();
        return collector.worker.idle();
      },
    };
  }
}

/** dn-1 has the chunk, and has taken so many steps: one codes it, and the second drops the copy. */
export async function after(steps: number) {
  const cluster = new Cluster();
  await cluster.at(1).put();
  for (let step = 0; step < steps; step += 1) await cluster.at(1).step();
  return cluster;
}

/** dn-1 has a copy, and dn-4 has a shard that no stripe names. */
export async function withStrayShard() {
  const cluster = await after(0);
  await cluster.at(4).shards.put(SHARDS[0], once(SHARD_BYTES[0]));
  return cluster;
}

/** Makes the node's next read of a file fail. CHUNKS_MISSING is an I/O error, and OVERLOADED a lack of file descriptors. */
export function failNextRead({ files }, code: "CHUNKS_MISSING" | "OVERLOADED"): void {
  const { read } = files;
  files.read = () => {
    files.read = read;
    return Promise.reject(new QdfsError(code, "the read has failed"));
  };
}
