/**
 * The steps by which a replica changes how one chunk is stored (next-step.ts). Each is one attempt (chunks/stripe-records.ts),
 * and may fail at any point: what it leaves behind are shards that nobody needs, and their holders collect these.
 *
 *     copy  --code-->  copy and stripe  --drop-copy-->  stripe  --rebuild, move, recode-->  stripe  --restore-copy-->  copy
 *                            a writer's stripe  --check-->  stripe or copy
 */

import { checksumOf } from "../../core/base/checksum.ts";
import { codeOf, ignoreFailure, isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import { type ChunkId, type NodeNumber, nodeName } from "../../core/base/ids.ts";
import type { AllocateBytes } from "../../core/base/memory/buffer-pool.ts";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import { isSameCode, shardHoldersOf } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, configurationOf, nodeOf, replicasOf } from "../../core/cluster/map/map.ts";
import type { ChunkRow, NodeStore, StripeRow } from "../../core/datanode-ports.ts";
import { type EncodedStripe, encodeStripe, shardsMatchChunk } from "../../core/erasure/encode-stripe.ts";
import { hasRightFolds } from "../../core/erasure/parity-folds.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { partsOfId } from "../../core/wire/extents.ts";
import { type ChunkAt, type ClusterMap, NodeState, type Stripe } from "../../core/wire/generated/messages.ts";
import { sectionBytesOf } from "../../core/wire/sections.ts";
import {
  awaitsScrub,
  checksumOfShard,
  isValidStripe,
  isWritersStripe,
  NO_HOLDER,
  type ShardName,
  shardBytesOf,
  shardName,
} from "../../core/wire/stripe.ts";
import type { ChunkBuffers } from "../chunks/chunk-buffers.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import type { HolderAnswer, Holders, ShardSpace } from "../chunks/shard-holders.ts";
import type { Attempt, StripeRecords } from "../chunks/stripe-records.ts";
import type { RepairSpace } from "../health/repair-space.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { ChunkDigests } from "./chunk-digests.ts";
import { type ChunkState, encodes, type NextStep, nextStep } from "./next-step.ts";
import { asUnchecked, type Verdict, type WriterStripes, withMarks } from "./writer-stripes.ts";

export interface StripeStepsParts {
  readonly repairSpace: RepairSpace;
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly chunks: ChunkStore;
  readonly buffers: ChunkBuffers;
  readonly digests: ChunkDigests;
  readonly holders: Holders;
  readonly stripeRecords: StripeRecords;
  readonly writerStripes: WriterStripes;
}

/** `copy`: the replica needs a full copy after all. `wait`: it has to ask again when the other replicas have rebuilt a shard. */
type TakeOver = "taken" | "copy" | "wait";

type Target = Pick<Stripe, "k" | "m" | "holders">;

export class StripeSteps {
  readonly #parts: StripeStepsParts;
  /** Bytes of shards that this node has sent in place of lost ones, since the process started. */
  rebuiltBytes = 0;
  /** Bytes of shards that this node has fetched from their old holders, since the process started. */
  movedBytes = 0;

  constructor(parts: StripeStepsParts) {
    this.#parts = parts;
  }

  get situation(): ChunkState {
    const { holders, maps, repairSpace, runtime } = this.#parts;
    const { map, self } = maps;
    return { map, self, wallMs: runtime.clock.wallMs(), isUp: (node) => holders.isUp(node), isLow: repairSpace.isLow };
  }

  /** Takes the next step with a chunk, if there is one that need not wait. @throws QdfsError if it has failed */
  async take(chunk: ChunkId): Promise<void> {
    const { buffers, chunks } = this.#parts;
    await buffers.stripeSteps.run(() => this.#take(chunk), chunks.held(chunk)[0]?.sizeBytes);
  }

  async #take(chunk: ChunkId): Promise<void> {
    const { buffers, chunks, maps, stripeRecords } = this.#parts;
    await stripeRecords.attempt(chunk, async (attempt) => {
      const [row] = chunks.held(chunk);
      if (row === undefined || maps.numberOfPartition(chunkPartitionOf(maps.map, chunk)) === undefined) return;
      const recorded = stripeRecords.of(chunk);
      const next = nextStep(this.situation, chunk, row.sizeBytes, recorded);
      if (next === undefined || next.waitMs > 0 || next.waitsFor.length > 0) return;
      const target = targetOf(maps.map, chunk, next);
      if (recorded === undefined || encodes(next.step))
        await buffers.lendToEncode(row.sizeBytes, (allocate) => this.#code(attempt, row, recorded, target, allocate));
      else if (next.step === "drop-copy") await this.#dropCopy(attempt, row, recorded);
      else if (next.step === "restore-copy") await this.#restoreCopy(attempt, row, recorded);
      else if (next.step === "check") await this.#checkWriters(attempt, row, recorded);
      else await buffers.lend((allocate) => this.#move(attempt, row, recorded, next, allocate));
    });
  }

  /**
   * Encodes the chunk, sends its shards and records the stripe (P40). The bytes come from this replica's copy, or from its stripe
   * of another code (P78). Every replica encodes them itself, so none relies on parity that another has computed.
   */
  async #code(
    attempt: Attempt,
    row: ChunkRow,
    recorded: StripeRow | undefined,
    target: Target,
    allocate: AllocateBytes,
  ): Promise<void> {
    const { chunks, maps } = this.#parts;
    const code = maps.map.storage;
    if (code?.directShards !== undefined && isSameCode(target, code))
      await this.#parts.writerStripes.requireNoneElsewhere(row.chunk);
    const bytes = await (recorded === undefined ? chunks.readCopy(row, allocate) : this.#read(row, recorded));
    if (bytes === undefined) return;
    const digest = await this.#parts.digests.digestOf(row.chunk, bytes);
    const sectionBytes = sectionBytesOf(maps.map.policy);
    const { stripe, shards } = encodeStripe(bytes, target, { allocate, digest, checksum: row.checksum, sectionBytes });
    if (!shardsMatchChunk({ stripe, shards }, bytes) || !hasRightFolds(shards, stripe.k))
      throw new QdfsError("CORRUPT", "wrong shards were computed, and were not stored; test the memory of this machine");
    const placed = { ...stripe, holders: target.holders };
    // No copy stays beside a stripe that replaces another, so the first replica has the holders read what they have already
    // (P65).
    const mustRead = recorded !== undefined && this.#replicasOf(row.chunk)[0] === maps.self;
    const { vouching, failure } = await this.#ensureShardsStored(
      row.chunk,
      mustRead ? placed : stripe,
      target.holders,
      [...shards.keys()],
      async (place) => shards[place],
      { repairBytes: shardBytesOf(stripe), encoding: true },
    );
    if (vouching.size < shards.length) throw failure;
    await this.#record(attempt, placed, recorded === undefined);
    if (recorded !== undefined) freeBytes(bytes);
  }

  /**
   * Deletes the whole copy once all holders confirm their shards (P41). They read the shards first (P65). Only the first
   * replica insists on that if another one has already dropped its copy, and so has had them read.
   */
  async #dropCopy(attempt: Attempt, row: ChunkRow, recorded: StripeRow): Promise<void> {
    const { chunks, holders, maps, stripeRecords } = this.#parts;
    const { chunk, stripe } = recorded;
    const isHome = replicasOf(configurationOf(maps.map, chunkPartitionOf(maps.map, chunk)))[0] === maps.self;
    const mustRead = isHome || (await this.#stripeOfOthers(row))?.digest !== stripe.digest;
    const answers = await holders.vouchAll(chunk, stripe, stripe.holders, mustRead);
    if (answers.every((answer) => answer === "held"))
      await chunks.dropCopy(chunk, () => stripeRecords.write(attempt, { stripes: [{ ...recorded, hasCopy: false }] }));
    else if ((await this.#unassignMissing(attempt, recorded, answers)) === 0)
      throw noAnswerError(stripe.holders[answers.indexOf("silent")]);
  }

  /** Checks a stripe that a writer has made, and turns it into a copy unless it is right and the only one (P58). */
  async #checkWriters(attempt: Attempt, row: ChunkRow, recorded: StripeRow): Promise<void> {
    const { holders, writerStripes } = this.#parts;
    const { chunk, stripe } = recorded;
    const verdict = await writerStripes.check(chunk, stripe).catch(async (error: unknown) => {
      // Shards that are missing or damaged are rebuilt before the next try.
      if (codeOf(error) === "CHUNKS_MISSING")
        await this.#unassignMissing(attempt, recorded, await holders.vouchAll(chunk, stripe, stripe.holders, true));
      throw error;
    });
    if (verdict === "restore-copy") await this.#giveUp(attempt, row, recorded);
    else if (verdict !== "wait") await this.#record(attempt, withMarks(stripe, verdict), false);
  }

  /**
   * The scrub's check of a stripe of which only the fingerprints were checked (P68). If it cannot be finished now, the stripe is
   * marked as unchecked, so that the stripe keeper goes on with it. Resolves with the number of bytes that were read.
   * @throws QdfsError if the check has failed, or has found a stripe that does not give its chunk
   */
  async checkForScrub(row: ChunkRow): Promise<number> {
    const { buffers, stripeRecords } = this.#parts;
    const due = (): StripeRow | undefined => {
      const recorded = stripeRecords.of(row.chunk);
      return recorded !== undefined && awaitsScrub(recorded.stripe) ? recorded : undefined;
    };
    if (due() === undefined) return 0;
    const check = (): Promise<number> =>
      stripeRecords.attempt(row.chunk, async (attempt) => {
        const recorded = due();
        return recorded === undefined ? 0 : await this.#checkForScrub(attempt, row, recorded);
      });
    return await buffers.stripeSteps.run(check, row.sizeBytes);
  }

  async #checkForScrub(attempt: Attempt, row: ChunkRow, recorded: StripeRow): Promise<number> {
    const { holders, maps, writerStripes } = this.#parts;
    const { chunk, stripe } = recorded;
    const isAway = (node: NodeNumber): boolean => !holders.isUp(node) || nodeOf(maps.map, node).state === NodeState.DOWN;
    const check = async (): Promise<Verdict> => {
      // Otherwise the scrub would wait for a frozen DataNode once for each stripe.
      const away = [...stripe.holders, ...this.#replicasOf(chunk)].find(isAway);
      if (away !== undefined) throw noAnswerError(away);
      return await writerStripes.check(chunk, stripe);
    };
    const verdict = await check().catch(async (error: unknown) => {
      if (isOperatingFailure(error)) await this.#record(attempt, { ...stripe, unchecked: true }, false);
      throw error;
    });
    if (verdict === "wait") return 0;
    if (verdict === "restore-copy") await this.#giveUp(attempt, row, recorded);
    else await this.#record(attempt, withMarks(stripe, verdict), false);
    return row.sizeBytes;
  }

  /**
   * Turns a writer's stripe that has failed its check into a copy. The shards may not be the chunk, so all replicas must stop
   * serving ranges of them, even if no copy can be made (P68).
   */
  async #giveUp(attempt: Attempt, row: ChunkRow, recorded: StripeRow): Promise<void> {
    const { maps, writerStripes } = this.#parts;
    if (recorded.stripe.parityChecked) await this.#record(attempt, asUnchecked(recorded.stripe), false);
    for (const node of this.#replicasOf(row.chunk)) if (node !== maps.self) writerStripes.askToCheckAgain(node, row.chunk);
    await this.#restoreCopy(attempt, row, recorded);
  }

  #replicasOf(chunk: ChunkId): readonly NodeNumber[] {
    const { map } = this.#parts.maps;
    return replicasOf(configurationOf(map, chunkPartitionOf(map, chunk)));
  }

  /** Turns a stripe back into a whole copy. The stripe's record is deleted only when a verified copy is on disk (P41). */
  async #restoreCopy(attempt: Attempt, row: ChunkRow, recorded: StripeRow): Promise<void> {
    const { chunks, stripeRecords } = this.#parts;
    if (!recorded.hasCopy) this.#parts.repairSpace.reserve(row.sizeBytes, "file");
    const bytes = await this.#read(row, recorded);
    if (recorded.hasCopy) await stripeRecords.write(attempt, { droppedStripes: [row.chunk] });
    else if (!attempt.isVoid) await chunks.restoreCopy(row, bytes);
  }

  /**
   * Sends shards to the holders that the map assigns (P43). A shard is fetched from its old holder, or else rebuilt from the
   * chunk.
   */
  async #move(
    attempt: Attempt,
    row: ChunkRow,
    recorded: StripeRow,
    { places }: NextStep,
    allocate: AllocateBytes,
  ): Promise<void> {
    const { holders } = this.#parts;
    const { chunk, stripe } = recorded;
    const wanted = holders.wantedFor(chunk, stripe);
    let reading: Promise<Uint8Array> | undefined;
    let encoding: Promise<EncodedStripe> | undefined;
    const shardOf = async (place: number): Promise<Uint8Array | undefined> => {
      const moved = await holders.fetch(stripe.holders[place] ?? NO_HOLDER, shardName(chunk, stripe, place), {
        isOptional: true,
      });
      this.movedBytes += moved?.length ?? 0;
      if (moved !== undefined) return moved;
      // The read has verified the bytes, and only the shards are used, so the chunk is not hashed again.
      const options = { allocate, digest: stripe.digest, checksum: stripe.checksum };
      reading ??= this.#read(row, recorded, allocate);
      encoding ??= reading.then((bytes) => encodeStripe(bytes, stripe, options));
      const rebuilt = (await encoding).shards[place];
      this.rebuiltBytes += rebuilt?.length ?? 0;
      return rebuilt;
    };
    const space = this.#parts.repairSpace.spaceForShard(chunk, stripe);
    const { vouching, failure, hasWrongShard } = await this.#ensureShardsStored(chunk, stripe, wanted, places, shardOf, space);
    if (hasWrongShard) {
      await this.#restoreCopy(attempt, row, recorded);
      throw failure;
    }
    const isComplete = vouching.size === places.length;
    const moves = (node: NodeNumber, place: number): boolean => vouching.has(place) && (isComplete || !holders.isUp(node));
    const next = stripe.holders.map((node, place) => (moves(node, place) ? (wanted[place] ?? node) : node));
    if (stripe.holders.some(moves)) await this.#record(attempt, { ...stripe, holders: next }, recorded.hasCopy);
    if (!isComplete) throw failure;
    // A chunk that was put together from shards is not in a lent buffer.
    if (reading !== undefined && !recorded.hasCopy) freeBytes(await reading);
  }

  /**
   * Asks the nodes whether they have the shards at these positions of the stripe, and sends the missing ones. Returns the
   * positions whose shards are confirmed, and the last error. The caller must throw that error in the end, so that the buffer
   * of a failed send is not reused. With `space`, holders refuse shards that would take the room that they keep for clients.
   *
   * A writer can store other bytes under the names of its own shards, so these are read back and compared (P58).
   */
  async #ensureShardsStored(
    chunk: ChunkId,
    stripe: Stripe,
    nodes: readonly NodeNumber[],
    places: readonly number[],
    shardOf: (place: number) => Promise<Uint8Array | undefined>,
    space: ShardSpace | undefined,
  ): Promise<{ readonly vouching: ReadonlySet<number>; readonly failure: unknown; readonly hasWrongShard: boolean }> {
    const { holders } = this.#parts;
    const vouching = new Set<number>();
    let failure: unknown;
    let hasWrongShard = false;
    const wrongShard = (shard: ShardName): QdfsError => {
      hasWrongShard = true;
      return new QdfsError("CORRUPT", `a client has written a wrong shard ${shard}`);
    };
    const supplyWriters = async (node: NodeNumber, shard: ShardName, bytes: Uint8Array, isHeld: boolean): Promise<void> => {
      if (checksumOf(bytes) !== checksumOfShard(shard)) throw wrongShard(shard);
      if (!isHeld) await holders.send(node, shard, bytes);
      const stored = await holders.fetch(node, shard);
      if (stored === undefined) throw noAnswerError(node);
      if (Buffer.compare(stored, bytes) !== 0) throw wrongShard(shard);
    };
    const questions: Promise<unknown>[] = [];
    const supply = async (place: number): Promise<void> => {
      const [node, shard] = [nodes[place] ?? NO_HOLDER, shardName(chunk, stripe, place)];
      try {
        // The old holder deletes its shard after a move, so one that the new holder has already must be intact (P65).
        const question = holders.vouch(node, [shard], holders.isUp(stripe.holders[place] ?? NO_HOLDER), space);
        questions.push(question);
        const [answer] = await question;
        // A part of a new stripe frees nothing, so no shard is sent if any holder has no room.
        if (space?.encoding) await Promise.all(questions);
        const needsBytes = answer === "missing" || (answer === "held" && isWritersStripe(stripe));
        const bytes = needsBytes && holders.exists(node) ? await shardOf(place) : undefined;
        if (bytes !== undefined && isWritersStripe(stripe)) await supplyWriters(node, shard, bytes, answer === "held");
        // The holder refuses bytes that do not match the name (P44).
        else if (bytes !== undefined) await holders.send(node, shard, bytes);
        else if (answer !== "held") throw noAnswerError(node);
        vouching.add(place);
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        failure = error;
      }
    };
    await Promise.all(places.map(supply));
    return { vouching, failure, hasWrongShard };
  }

  /** The chunk's verified bytes. If they are lost here, the chunk is repaired from other replicas. @throws as readStripe */
  async #read(row: ChunkRow, { stripe, hasCopy }: StripeRow, allocate?: AllocateBytes): Promise<Uint8Array> {
    const { chunks, holders, stripeRecords } = this.#parts;
    if (hasCopy) {
      const bytes = await chunks.readCopy(row, allocate);
      if (bytes === undefined) throw new QdfsError("CORRUPT", `the copy of chunk ${row.chunk} is being repaired`);
      return bytes;
    }
    try {
      return await holders.readToStore(row.chunk, stripe);
    } catch (error) {
      // Holders delete the shards of a former replica, which may not have heard yet that the partition has left it.
      if (codeOf(error) === "CORRUPT" && !chunks.bad.has(row.chunk)) await this.#parts.maps.seekNewer();
      if (codeOf(error) === "CORRUPT" && stripeRecords.of(row.chunk)?.hasCopy === false)
        chunks.bad.add(row, `fewer than ${stripe.k} of its shards are left`);
      throw error;
    }
  }

  /**
   * Asks the holders of a chunk's stripe to confirm their shards, and removes those that lack theirs from the stripe's record.
   * Resolves with the number of removed holders.
   */
  async check(chunk: ChunkId, verify: boolean): Promise<number> {
    const { holders, stripeRecords } = this.#parts;
    return await stripeRecords.attempt(chunk, async (attempt) => {
      const recorded = stripeRecords.of(chunk);
      if (recorded === undefined) return 0;
      const { stripe } = recorded;
      const asked = stripe.holders.map((node) => (holders.isUp(node) ? node : NO_HOLDER));
      const answers = await holders.vouchAll(chunk, stripe, asked, verify);
      const known = answers.map((answer, place) => (asked[place] === NO_HOLDER ? "silent" : answer));
      return await this.#unassignMissing(attempt, recorded, known);
    });
  }

  /**
   * Whether at least k shards of a chunk were read and found intact (P65). If too few are left, the chunk is repaired from the
   * copies of other replicas.
   */
  async hasIntactShards(row: ChunkRow): Promise<boolean> {
    const { holders, stripeRecords } = this.#parts;
    const recorded = stripeRecords.of(row.chunk);
    if (recorded === undefined) return false;
    const { stripe } = recorded;
    // The checksums of a writer's shards do not prove that they give the chunk (P58).
    if (!stripe.unchecked && !awaitsScrub(stripe)) {
      const asked = stripe.holders.map((node) => (holders.isUp(node) ? node : NO_HOLDER));
      const answers = await holders.vouchAll(row.chunk, stripe, asked, true);
      if (answers.filter((answer) => answer === "held").length >= stripe.k) return true;
    }
    return (await this.#read(row, recorded).catch(ignoreFailure)) !== undefined;
  }

  async #unassignMissing(attempt: Attempt, { stripe, hasCopy }: StripeRow, answers: readonly HolderAnswer[]): Promise<number> {
    const holders = stripe.holders.map((node, place) => (answers[place] === "missing" ? NO_HOLDER : node));
    const struck = holders.filter((node, place) => node !== stripe.holders[place]).length;
    if (struck > 0) await this.#record(attempt, { ...stripe, holders }, hasCopy);
    return struck;
  }

  async #record(attempt: Attempt, stripe: Stripe, hasCopy: boolean): Promise<void> {
    const { runtime, stripeRecords } = this.#parts;
    const recordedAtMs = runtime.clock.wallMs();
    await stripeRecords.write(attempt, { stripes: [{ chunk: attempt.chunk, stripe, hasCopy, recordedAtMs }] });
  }

  /**
   * P43: gets a chunk that this replica lacks by recording the stripe of another replica that has dropped its copy. So a disk
   * that joins needs no room for copies.
   */
  async takeOver(wanted: ChunkAt): Promise<TakeOver> {
    const { holders, maps, runtime, store, stripeRecords } = this.#parts;
    const { chunk, owner, checksum } = wanted;
    if (!maps.map.storage) return "copy";
    return await stripeRecords.attempt(chunk, async (attempt) => {
      const stripe = store.rowsOfChunk(chunk, 1).length > 0 ? undefined : await this.#stripeOfOthers(wanted);
      if (stripe === undefined) return "copy";
      const answers = await holders.vouchAll(chunk, stripe, stripe.holders);
      const held = stripe.holders.map((node, place) => (answers[place] === "held" ? node : NO_HOLDER));
      if (held.filter((node) => node !== NO_HOLDER).length < stripe.k) return "copy";
      // A holder that does not answer is left out of the record, and can be found again only if the map assigns it this position.
      const known = holders.wantedFor(chunk, stripe);
      const successors = stripe.holders.flatMap((node, place) =>
        answers[place] === "silent" && known[place] !== node ? [known[place] ?? NO_HOLDER] : [],
      );
      if (successors.length > 0) return successors.includes(NO_HOLDER) ? "copy" : "wait";
      // The other replicas may have given up a writer's stripe meanwhile, so this one compares again (P58).
      const taken = { ...(isWritersStripe(stripe) ? asUnchecked(stripe) : stripe), holders: held };
      const row = { chunk, stripe: taken, hasCopy: false, recordedAtMs: runtime.clock.wallMs() };
      const chunks = [{ chunk, owner, checksum, sizeBytes: stripe.sizeBytes }];
      return (await stripeRecords.write(attempt, { chunks, stripes: [row] })) ? "taken" : "copy";
    });
  }

  /** The stripe that the first answering replica has recorded for the chunk. Undefined if that replica still has a whole copy. */
  async #stripeOfOthers({ chunk, owner, checksum }: ChunkAt): Promise<Stripe | undefined> {
    const { maps, peers } = this.#parts;
    const configuration = configurationOf(maps.map, chunkPartitionOf(maps.map, chunk));
    const { upload, index } = partsOfId(chunk);
    const confirm = { path: owner, upload, indexes: [index], configurations: [configuration.number], stripes: true };
    for (const node of peers.inOrder(replicasOf(configuration))) {
      if (node === maps.self) continue;
      try {
        const { confirmed } = await peers.call(node, 0, { confirm }, QUORUM_TIMEOUT_MS);
        if (!confirmed || confirmed.missing.length > 0) continue;
        const [found] = confirmed.stripes ?? [];
        if (found === undefined || found.hasCopy) return undefined;
        const { stripe } = found;
        return isValidStripe(stripe) && stripe.checksum === checksum ? stripe : undefined;
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
      }
    }
    return undefined;
  }
}

/** The code and the holders of the stripe that a step would make. */
function targetOf(map: ClusterMap, chunk: ChunkId, { places }: NextStep): Target {
  const holders = shardHoldersOf(map, chunkPartitionOf(map, chunk)).filter((_, place) => places.includes(place));
  const m = map.storage?.m ?? 0;
  return { k: holders.length - m, m, holders };
}

function noAnswerError(node: NodeNumber = NO_HOLDER): QdfsError {
  return new QdfsError("NODE_SILENT", node === NO_HOLDER ? "a place has no holder" : `${nodeName(node)} does not answer`);
}
