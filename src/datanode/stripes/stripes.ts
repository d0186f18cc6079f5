/**
 * Builds and connects the parts of erasure coding (P40 to P44). As a *replica* of a chunk, a DataNode records its
 * stripe: which shards it has, and who holds them. As a *holder*, it stores shards for replicas. Without a code, all of it is
 * idle.
 */
import { isTrustedWriter } from "../../core/access/table.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { ignoreFailure, isOperatingFailure } from "../../core/base/errors.ts";
import type { ChunkId, NodeNumber } from "../../core/base/ids.ts";
import { fileOf } from "../../core/base/register-name.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import type { ChunkRow } from "../../core/datanode-ports.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { BulkHandler } from "../../core/ports.ts";
import type { Finding, Recheck, StorageReport } from "../../core/wire/generated/messages.ts";
import { chunkOfShard, isShardName, NO_HOLDER } from "../../core/wire/stripe.ts";
import type { CopyFault, CopyFaults, RecordedFault } from "../health/copy-faults.ts";
import type { LoadMeter } from "../health/load-meter.ts";
import type { ShardHealth } from "../health/own-health.ts";
import { ChunkDigests } from "./chunk-digests.ts";
import { ParityKeys } from "./parity-keys.ts";
import { ShardCollector, type ShardCollectorParts } from "./shard-collector.ts";
import { ShardStore, type ShardStoreParts } from "./shard-store.ts";
import { StripeAudit, type StripeAuditParts } from "./stripe-audit.ts";
import { StripeKeeper, type StripeKeeperParts } from "./stripe-keeper.ts";
import { StripeSteps, type StripeStepsParts } from "./stripe-steps.ts";
import { UploadGate } from "./upload-gate.ts";
import { Vouchers } from "./vouchers.ts";
import { WriterStripes } from "./writer-stripes.ts";

/** How long a report waits for the names of the files whose shards are damaged. */
const NAMING_MS = 1_000;

type AllParts = ShardStoreParts & ShardCollectorParts & StripeStepsParts & StripeKeeperParts & StripeAuditParts;
export type StripesParts = Omit<
  AllParts,
  "shards" | "parityKeys" | "digests" | "writerStripes" | "stripeSteps" | "hasTransfers"
> & {
  readonly copyFaults: CopyFaults;
  readonly clientLoad: LoadMeter;
};

export class Stripes {
  readonly #parts: StripesParts;
  readonly shards: ShardStore;
  readonly steps: StripeSteps;
  readonly writers: WriterStripes;
  readonly audit: StripeAudit;
  readonly uploads: UploadGate;
  readonly collector: ShardCollector;
  readonly #keeper: StripeKeeper;
  /** The handler of HTTP transfers. It passes each request to the chunk store or the shard store, depending on the name. */
  readonly bulk: BulkHandler;
  /** Stripes that `repair` has reported, and that still lack shards. */
  readonly #reported = new Map<ChunkId, CopyFault>();
  #transfers = 0;
  #busyUntilMs = 0;

  constructor(parts: StripesParts) {
    const { chunks, holders, maps, runtime } = parts;
    const parityKeys = new ParityKeys(parts);
    const shards = new ShardStore({ ...parts, parityKeys });
    const digests = new ChunkDigests(parts);
    this.writers = new WriterStripes({ ...parts, digests, parityKeys, vouchers: new Vouchers(parts) });
    const stripeSteps = new StripeSteps({ ...parts, digests, writerStripes: this.writers });
    const hasTransfers = (): boolean => runtime.clock.monotonicMs() < this.#busyUntilMs;
    this.#parts = parts;
    this.shards = shards;
    this.steps = stripeSteps;
    this.audit = new StripeAudit({ ...parts, stripeSteps });
    this.collector = new ShardCollector({ ...parts, shards });
    this.#keeper = new StripeKeeper({ ...parts, stripeSteps, hasTransfers });
    parts.repairSpace.watchPendingCopies(() => this.#keeper.survey);
    this.uploads = new UploadGate({ ...parts, keeper: this.#keeper });
    this.bulk = {
      putChunk: (name, owner, body, checksum, caller) => {
        const isShard = isShardName(name);
        if (isShard && owner === "") return shards.put(name, body);
        return this.uploads.admit(
          name,
          () =>
            isShard
              ? shards.put(name, body, caller && isTrustedWriter(caller) ? "trusted" : "limited")
              : chunks.putChunk(name, owner, body, checksum),
          () => (isShard ? parts.store.shardBytes(name) !== undefined : chunks.held(name).length > 0),
        );
      },
      openChunk: async (name) => await (isShardName(name) ? shards.open(name) : chunks.openChunk(name)),
      reportChunk: async (name) => {
        if (isShardName(name)) return await shards.report(name);
        if (parts.stripeRecords.of(name) !== undefined) this.audit.hint([name]);
        await chunks.reportChunk(name);
      },
      noteClientBytes: (sizeBytes) => parts.clientLoad.countBytes(sizeBytes),
    };
    holders.onMissing((chunk) => this.audit.hint([chunk]));
    shards.onBad((shard) => {
      const chunk = chunkOfShard(shard);
      const replicas = replicasOf(configurationOf(maps.map, chunkPartitionOf(maps.map, chunk)));
      for (const node of replicas) holders.hint(node, { chunks: [chunk], shards: [] });
      this.collector.hint([shard]); // perhaps nobody needs it
    });
    maps.watch((map, before) => {
      this.collector.lookAgain();
      // A DataNode may restart too quickly to be missed, or on a copy of its disk (P35).
      const incarnations = new Set(before.nodes.map(({ run }) => run?.id));
      if (map.nodes.some(({ run }) => !incarnations.has(run?.id))) this.audit.again();
    });
  }

  /** Wakes the workers, frees idle buffers, and clears the faults of stripes that are complete again. Call this regularly. */
  tick(): void {
    const { buffers, chunks, copyFaults, runtime, stripeTiming } = this.#parts;
    buffers.tick();
    this.uploads.freeingBytes();
    if (chunks.transfers !== this.#transfers) this.#busyUntilMs = runtime.clock.monotonicMs() + stripeTiming.transferBusyMs;
    this.#transfers = chunks.transfers;
    for (const { worker } of [this.#keeper, this.audit, this.collector]) if (!worker.isRunning) worker.wake();
    for (const [chunk, fault] of this.#reported) {
      if (this.#lacksShards(chunk)) continue;
      this.#reported.delete(chunk);
      if (this.#parts.store.rowsOfChunk(chunk, 1).length === 0) copyFaults.obsolete(fault);
      else copyFaults.repaired(fault);
    }
  }

  /** Call this when a DataNode is reachable again. It may have lost shards, and may have missed reports of unneeded ones. */
  peerIsBack(): void {
    this.audit.again();
    this.collector.lookAgain();
    this.#keeper.retryNow();
  }

  /** Tries failed rebuilds again now. */
  retryNow(): void {
    this.#keeper.retryNow();
  }

  recheck({ chunks, shards, copies = [], encoded = [] }: Recheck): void {
    this.#keeper.follow(encoded);
    for (const chunk of copies) this.#keeper.worker.track(this.writers.checkAgain(chunk));
    this.audit.hint(chunks);
    this.collector.hint(shards);
  }

  /** For `qdfs repair`: makes the holders verify the shards of a chunk, and replaces damaged or missing ones now. */
  async repair({ chunk, owner }: ChunkRow): Promise<void> {
    const { copyFaults, stripeRecords } = this.#parts;
    if (stripeRecords.of(chunk) === undefined) return;
    const fault = { what: "chunk", path: owner, name: chunk, why: "shards of it are damaged or missing" } as const;
    try {
      const failedCount = await this.steps.check(chunk, true);
      if (!this.#lacksShards(chunk)) return;
      // A place may also be empty because its holder was down during the write.
      if (failedCount > 0) copyFaults.damaged(fault);
      else copyFaults.missed(fault);
      this.#reported.set(chunk, fault);
      await this.steps.take(chunk);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error; // the keeper goes on trying
    }
    if (!this.#lacksShards(chunk) && this.#reported.delete(chunk)) copyFaults.repaired(fault);
  }

  /** How many stripes are being checked, or rebuilt for the first times. A scrub waits for them. */
  get untried(): number {
    return this.shards.untried + this.audit.untried + this.#keeper.untried;
  }

  /** The stripes that have lost shards which are not rebuilt yet, and findings for some of those that no fault names. */
  get incomplete(): { readonly count: number; readonly findings: readonly Finding[] } {
    const { incomplete = 0, incompleteSample = [] } = this.#keeper.survey ?? {};
    const why = "shards of it are not rebuilt yet";
    const findings = incompleteSample.flatMap((chunk) => {
      const [row] = this.#reported.has(chunk) ? [] : this.#parts.store.rowsOfChunk(chunk, 1);
      return row ? [{ what: "chunk", path: row.owner, name: chunk, why, repaired: false }] : [];
    });
    return { count: Math.max(0, incomplete - this.#reported.size), findings };
  }

  /** Asks the replicas which files these damaged shards belong to. Without an answer, the next call asks again. */
  async nameFiles(faults: readonly RecordedFault[]): Promise<void> {
    const { holders, maps, peers, runtime } = this.#parts;
    const unnamed = faults.filter(({ what, path, isObsolete }) => what === "shard" && path === "" && !isObsolete);
    const replicasFor = (shard: string) => replicasOf(configurationOf(maps.map, chunkPartitionOf(maps.map, chunkOfShard(shard))));
    const ask = async (node: NodeNumber): Promise<void> => {
      const asked = unnamed.filter(({ name }) => replicasFor(name).includes(node));
      const reclaim = { ownersOf: asked.map(({ name }) => chunkOfShard(name)) };
      const answer = await peers.call(node, 0, { reclaim }, QUORUM_TIMEOUT_MS).catch(ignoreFailure);
      for (const fault of asked) {
        const owners = answer?.reclaimed?.owners?.filter(({ chunk }) => chunk === chunkOfShard(fault.name)) ?? [];
        fault.path ||= owners.map(({ owner }) => fileOf(owner)).find((path) => path.startsWith("/")) ?? "";
      }
    };
    const nodes = [...new Set(unnamed.flatMap(({ name }) => replicasFor(name)))].filter((node) => holders.isUp(node));
    if (nodes.length > 0) await withTimeout(runtime.timers, NAMING_MS, Promise.all(nodes.map(ask)));
  }

  #lacksShards(chunk: ChunkId): boolean {
    return this.#parts.stripeRecords.of(chunk)?.stripe.holders.includes(NO_HOLDER) ?? false;
  }

  /** Whether this replica has a chunk that cannot be read, because too few of its shards are reachable. */
  get health(): ShardHealth {
    const { survey } = this.#keeper;
    return survey?.unreadable ? { lacksShards: true, outOfReach: survey.outOfReach } : { lacksShards: false };
  }

  /**
   * The erasure-coding statistics for heartbeats. Undefined if the map has no erasure code, and this node has no stripe or shard
   * and is not converting thin rows.
   */
  report(convertingRows = false): StorageReport | undefined {
    const { maps, store, stripeRecords } = this.#parts;
    const { shards, sizeBytes } = store.shardUsage();
    if (!maps.map.storage && shards + this.shards.inFlight === 0 && stripeRecords.isEmpty && !convertingRows) return undefined;
    const { survey, waitsFor } = this.#keeper;
    return {
      copyBytes: survey?.copyBytes ?? 0,
      waitingBytes: survey ? survey.waitingBytes + survey.widthBytes : 0,
      droppingBytes: survey?.droppingBytes ?? 0,
      codedBytes: survey?.codedBytes ?? 0,
      restoringBytes: survey?.restoringBytes ?? 0,
      uncheckedBytes: survey?.uncheckedBytes ?? 0,
      moving: survey?.moving ?? 0,
      unreadable: survey?.unreadable ?? 0,
      unanswered: survey?.unanswered ?? 0,
      spares: survey?.spares ?? [],
      mapVersion: survey?.mapVersion ?? 0,
      waitsFor,
      shards: shards + this.shards.inFlight,
      shardBytes: sizeBytes,
      rebuiltBytes: this.steps.rebuiltBytes,
      collectedBytes: this.collector.collectedBytes,
      stale: this.#keeper.isStale,
      collecting: this.collector.isBusy,
      collectingWaitsFor: [...this.collector.waitsFor],
      ...(convertingRows && { convertingRows }),
    };
  }
}
