/**
 * What must hold for stripes at every commit, and whenever a file is deleted. I6 and I7 count rows (registers.ts). These checks
 * make sure that each row stands for the chunk's bytes.
 *
 * - I7: No stripe at a current replica names a shard that its holder has deleted or never had. The last instance of a shard stays
 *   while an empty place needs it. A copy goes only after a stripe without one is on disk, and that only after a copy is back.
 * - P40, P41: A copy is coded with all holders, and dropped only with all of them, after the time in the map.
 * - P43: A stripe that is taken over has k holders. A node that is removed holds no shard that a stripe names.
 * - P57, P58: A writer's stripe replaces neither a copy nor another stripe, and has a different holder for each shard. It counts
 *   as checked only if its parity is right. P68: The same holds for a stripe that is recorded after a check of fingerprints.
 *   Only a trusted writer that vouches for its shards spares them the scrub's check.
 * - P78: A stripe is replaced only by one of another code that a replica has made, with all holders.
 *
 * Shards that a fault has harmed are exempt. So are disks of which a copy has served, because each knows only its own past.
 */
import { checksumOf } from "../../../core/base/checksum.ts";
import { type ChunkId, type NodeNumber, nodeName } from "../../../core/base/ids.ts";
import { isSameCode } from "../../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, configurationOf, isReplica, joinedWith, replicasOf } from "../../../core/cluster/map/map.ts";
import type { NodeWrites, StripeRow } from "../../../core/datanode-ports.ts";
import { encodeStripe } from "../../../core/erasure/encode-stripe.ts";
import type { Clock } from "../../../core/ports.ts";
import type { Stripe } from "../../../core/wire/generated/messages.ts";
import {
  awaitsScrub,
  chunkOfShard,
  hasSameShards,
  hasUsableShards,
  isShardName,
  isWritersStripe,
  NO_HOLDER,
  type ShardName,
  shardName,
} from "../../../core/wire/stripe.ts";
import type { Disk } from "../disk.ts";
import { hasUntrustedWriter, LIARS_FILE } from "../lying-writer.ts";
import type { Violations } from "../violation.ts";
import type { DiskView } from "./disk-view.ts";

/** What replicas and holders do. A recipe that never reaches one of these proves nothing about it. */
export const STRIPE_STEPS = [
  "code",
  "drop-copy",
  "move",
  "rebuild",
  "strike",
  "take-over",
  "recode",
  "restore-copy",
  "collect",
  "direct",
  "check",
  "fingerprints",
  "first-scrub",
  "trust",
] as const;
export type StripeStep = (typeof STRIPE_STEPS)[number];

export class StripeInvariants {
  readonly #violations: Violations;
  readonly #view: DiskView;
  readonly #clock: Clock;
  readonly #dropCopiesAfterMs: number;
  /** The durable stripes of each disk. Its store also shows those that are being flushed. */
  readonly #stripes = new Map<Disk, Map<ChunkId, StripeRow>>();
  /** Ids of disks of which a copy has served. */
  readonly #forked = new Set<string>();
  /** The digests of the writers' stripes that a replica has recorded. */
  readonly #written = new Set<string>();
  readonly steps = new Map<StripeStep, number>();

  constructor(violations: Violations, view: DiskView, clock: Clock, dropCopiesAfterMs: number) {
    this.#violations = violations;
    this.#view = view;
    this.#clock = clock;
    this.#dropCopiesAfterMs = dropCopiesAfterMs;
  }

  serves(disk: Disk): void {
    if (disk.key !== disk.diskId) this.#forked.add(disk.diskId);
  }

  durable(disk: Disk, writes: NodeWrites): void {
    if (disk.key !== disk.diskId) return;
    const stripes = this.#stripes.get(disk) ?? new Map<ChunkId, StripeRow>();
    this.#stripes.set(disk, stripes);
    const touched = [...(writes.stripes ?? []), ...writes.droppedChunks].map(({ chunk }) => chunk);
    for (const chunk of new Set([...touched, ...(writes.droppedStripes ?? [])])) {
      const [before, now] = [stripes.get(chunk), disk.store.stripeOf(chunk)];
      if (now === undefined) stripes.delete(chunk);
      else stripes.set(chunk, now);
      if (now !== undefined && now !== before) this.#recorded(disk, before, now);
      else if (now === undefined && before !== undefined) this.#dropped(disk, before);
    }
    if (writes.droppedShards?.length) this.#count("collect", writes.droppedShards.length);
    if (writes.map !== undefined) for (const row of stripes.values()) this.#checkHolders(disk, row);
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it checks each possible change of a stripe
  #recorded(disk: Disk, before: StripeRow | undefined, now: StripeRow): void {
    const { chunk, stripe, hasCopy } = now;
    const held = stripe.holders.filter((node) => node !== NO_HOLDER).length;
    const needs = (least: number, rule: string, step: StripeStep): void => {
      this.#count(step);
      this.#violations.check(held >= least, rule, () => `${disk.key} took the step ${step} with ${held} shards of ${chunk}`);
    };
    if (before !== undefined && isRecoded(disk, before.stripe, stripe) && !before.hasCopy && !isWritersStripe(stripe)) {
      needs(stripe.k + stripe.m, "P78", "recode");
      this.#checkParity(disk, now);
      this.#checkHolders(disk, now);
      return;
    }
    if (before !== undefined && !hasSameShards(before.stripe, stripe))
      this.#violations.found("P57", `${disk.key} replaced its stripe of ${chunk} with another one`);
    if (!hasCopy && hasUsableShards(stripe) && (before === undefined || before.stripe.unchecked)) this.#checkParity(disk, now);
    if (before?.stripe.unchecked && !stripe.unchecked) this.#count("check");
    if (before === undefined && awaitsScrub(stripe)) this.#count("fingerprints");
    if (before === undefined && stripe.trusted) this.#count("trust");
    if (stripe.trusted && (hasUntrustedWriter(chunk) || disk.store.rowsOfChunk(chunk).some(({ owner }) => owner === LIARS_FILE)))
      this.#violations.found("P68", `${disk.key} takes the word of an untrusted writer for the stripe of ${chunk}`);
    if (before !== undefined && awaitsScrub(before.stripe) && stripe.chunkDigest) this.#count("first-scrub");
    if (before === undefined) {
      if (isWritersStripe(stripe)) this.#recordedWriters(disk, now);
      if (hasCopy) needs(stripe.k + stripe.m, "P40", "code");
      else needs(stripe.k, "P43", isWritersStripe(stripe) ? "direct" : "take-over");
    } else if (before.hasCopy && !hasCopy) {
      needs(stripe.k + stripe.m, "P41", "drop-copy");
      const keptMs = this.#clock.wallMs() - before.recordedAtMs;
      const isDue = keptMs >= this.#dropCopiesAfterMs;
      this.#violations.check(isDue, "P41", () => `${disk.key} dropped its copy of ${chunk} after ${keptMs} ms`);
    } else {
      for (const [place, was] of before.stripe.holders.entries()) {
        if (stripe.holders[place] === was) continue;
        if (stripe.holders[place] === NO_HOLDER) this.#count("strike");
        else this.#count(this.#view.diskOfNode(was) === undefined ? "rebuild" : "move");
      }
    }
    this.#checkHolders(disk, now);
  }

  /** The first replica that records a writer's stripe has it from the writer. Later ones may have taken it over. */
  #recordedWriters(disk: Disk, { chunk, stripe }: StripeRow): void {
    if (this.#written.has(stripe.digest)) return;
    this.#written.add(stripe.digest);
    const isSpread = new Set(stripe.holders).size === stripe.k + stripe.m && !stripe.holders.includes(NO_HOLDER);
    this.#violations.check(isSpread, "P57", () => `${disk.key} recorded a writer's stripe of ${chunk} at ${stripe.holders}`);
  }

  /** Encodes the data shards again, if they are intact, and compares the result with the stripe. */
  #checkParity(disk: Disk, { chunk, stripe }: StripeRow): void {
    const data = stripe.holders.slice(0, stripe.k).flatMap((node, place) => {
      const bytes = this.#view.diskOfNode(node)?.files.peek(shardName(chunk, stripe, place));
      return bytes !== undefined && checksumOf(bytes) === stripe.checksums[place] ? [bytes] : [];
    });
    if (data.length < stripe.k) return;
    const made = encodeStripe(Buffer.concat(data).subarray(0, stripe.sizeBytes), stripe, { digest: stripe.digest });
    const isRight = hasSameShards(made.stripe, stripe);
    this.#violations.check(
      isRight,
      stripe.parityChecked ? "P68" : "P58",
      () => `${disk.key} relies on a stripe of ${chunk} whose parity is wrong`,
    );
  }

  #dropped(disk: Disk, { chunk, hasCopy }: StripeRow): void {
    if (hasCopy || disk.store.rowsOfChunk(chunk).length === 0) return;
    this.#count("restore-copy");
    const isBack = disk.files.peek(chunk) !== undefined;
    this.#violations.check(isBack, "I7", () => `${disk.key} dropped its stripe of ${chunk}, and has no copy`);
  }

  #checkHolders(disk: Disk, { chunk, stripe }: StripeRow): void {
    if (!this.#isCurrent(disk, chunk)) return;
    for (const [place, node] of stripe.holders.entries()) {
      const [holder, shard] = [this.#view.diskOfNode(node), shardName(chunk, stripe, place)];
      if (holder === undefined || holder.lost.has(shard) || this.#forked.has(holder.diskId)) continue;
      const isHeld = holder.store.shardBytes(shard) !== undefined && holder.files.peek(shard) !== undefined;
      this.#violations.check(isHeld, "I7", () => `a stripe of ${disk.key} names ${nodeName(node)}, which lacks ${shard}`);
    }
  }

  /** A process is about to delete a file of its disk. */
  deletes(disk: Disk, name: string): void {
    if (this.#forked.has(disk.diskId) || disk.key !== disk.diskId || disk.files.peek(name) === undefined) return;
    if (isShardName(name)) {
      if (!disk.lost.has(name)) this.#deletesShard(disk, name);
      return;
    }
    const isNeeded = disk.store.rowsOfChunk(name).length > 0 && this.#stripes.get(disk)?.get(name)?.hasCopy !== false;
    this.#violations.check(!isNeeded, "I7", () => `${disk.key} deleted its copy of ${name}, for which no stripe stands in`);
  }

  #deletesShard(holder: Disk, shard: ShardName): void {
    const chunk = chunkOfShard(shard);
    const { map } = this.#view;
    const others = map.nodes.flatMap(({ number }) => (number === holder.number ? [] : (this.#view.diskOfNode(number) ?? [])));
    const hasIt = ({ files, lost }: Disk): boolean => files.peek(shard) !== undefined || lost.has(shard);
    const hasCopy = [holder, ...others].some(({ files }) => files.peek(chunk) !== undefined);
    const isLast = !hasCopy && !others.some(hasIt) && others.length === map.nodes.length - 1;
    for (const node of replicasOf(configurationOf(map, chunkPartitionOf(map, chunk)))) {
      const disk = this.#view.diskOfNode(node);
      const stripe = disk && this.#isCurrent(disk, chunk) ? this.#stripes.get(disk)?.get(chunk)?.stripe : undefined;
      const holders = stripe === undefined ? [] : holdersOfShard(stripe, shard);
      if (holders.includes(holder.number) || (isLast && holders.includes(NO_HOLDER)))
        this.#violations.found("I7", `${holder.key} deleted ${shard}, which a stripe of ${nodeName(node)} needs`);
    }
  }

  /** The operator was told that this disk is not needed any more. */
  removed(holder: Disk): void {
    if (this.#forked.has(holder.diskId)) return;
    for (const [disk, stripes] of this.#stripes) {
      for (const { chunk, stripe } of stripes.values()) {
        const needs = (node: NodeNumber, place: number): boolean =>
          node === holder.number && !holder.lost.has(shardName(chunk, stripe, place));
        if (stripe.holders.some(needs) && this.#isCurrent(disk, chunk))
          this.#violations.found("P43", `${holder.key} was removed, although ${disk.key} needs its shard of ${chunk}`);
      }
    }
  }

  /** Whether the disk is a replica of the chunk, and keeps what it has when it adopts the newest map (P15). */
  #isCurrent(disk: Disk, chunk: ChunkId): boolean {
    const { map } = this.#view;
    const partition = chunkPartitionOf(map, chunk);
    const configuration = configurationOf(map, partition);
    const adopted = disk.store.diskState.map?.partitions[partition]?.number ?? 0;
    const isMember = isReplica(configuration, disk.number) && adopted >= joinedWith(configuration, disk.number);
    return isMember && !this.#forked.has(disk.diskId) && this.#view.diskOfNode(disk.number) === disk;
  }

  #count(step: StripeStep, count = 1): void {
    this.steps.set(step, (this.steps.get(step) ?? 0) + count);
  }
}

/** The holders of the places that have this shard. */
export function holdersOfShard(stripe: Stripe, shard: ShardName): readonly NodeNumber[] {
  return stripe.holders.filter((_, place) => shardName(chunkOfShard(shard), stripe, place) === shard);
}

/** P78: a stripe gets another code, or a narrow stripe that has lost a shard is replaced by another of the same width. */
function isRecoded(disk: Disk, before: Stripe, now: Stripe): boolean {
  const code = disk.store.diskState.map?.storage;
  return !isSameCode(before, now) || (Boolean(code) && !isSameCode(before, code) && !hasSameShards(before, now));
}
