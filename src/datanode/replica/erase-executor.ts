/**
 * What a replica does when a tombstone is erased (P14), as part of a batch. tombstone-collector.ts decides when to erase, and
 * asks the replicas.
 */
import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ABSENT, ballotIn, isAbsent, sameBallot } from "../../core/register/ballot.ts";
import type { Erasures } from "../../core/register/erased.ts";
import { newestStamp } from "../../core/register/head.ts";
import { headCodec } from "../../core/wire/codec.ts";
import type { Ballot } from "../../core/wire/generated/messages.ts";
import {
  type AcceptedValue,
  type CommitBatch,
  type Entry,
  type ForgottenFloor,
  NOTHING,
  type TombstoneErasure,
} from "./commit-batch.ts";

/** The parts of the adopted map that a replica needs. */
export interface ReplicaMaps {
  /** The size from which inline content may be a shard (P75). */
  readonly thinBytesMin: number;
  /** The number of the file's configuration in force. Undefined if this node is not a replica of the file. */
  numberOf(path: Path): number | undefined;
  numberOfPartition(partition: number): number | undefined;
  partitionOf(path: Path): number;
  /** Whether a restore may still replace the value of this ballot by one with a lower ballot (P34). */
  awaitsComparison(path: Path, ballot: Ballot): boolean;
}

export class EraseExecutor {
  readonly #erasures: Erasures;
  readonly #maps: ReplicaMaps;

  constructor(erasures: Erasures, maps: ReplicaMaps) {
    this.#erasures = erasures;
    this.#maps = maps;
  }

  /**
   * Erasing takes two rounds. The first asks whether this replica is ready for the tombstone of `ballot` to be erased. The second
   * erases it.
   *
   * The replica is ready if it holds exactly this tombstone. It is also ready if it holds nothing: it then raises its erase floor
   * and `forgotten` at once, so it will never accept anything at or below that ballot. In both cases it has nothing older that
   * could come back, which is all that the other replicas rely on. A replica that holds nothing has erased the tombstone in an
   * earlier, interrupted round, or has never received the file.
   */
  erase(
    entry: Entry,
    { path, ballot: of, forgotten, remove }: TombstoneErasure,
    accepted: AcceptedValue,
    batch: CommitBatch,
  ): void {
    const ballot = ballotIn(of);
    const absent = isAbsent(accepted.ballot);
    const head = absent ? undefined : headCodec.decode(accepted.head);
    const exactly = head?.current.tombstone === true && sameBallot(accepted.ballot, ballot);
    if (!absent && (!exactly || !remove)) {
      entry.reply({ erased: { ready: exactly } });
      return;
    }
    const partition = this.#maps.partitionOf(path);
    const stamp = head === undefined ? forgotten : Math.max(forgotten, newestStamp(head));
    batch.erasures.push({ partition, ...this.#erasures.raise(partition, { floor: ballot, forgotten: stamp }) });
    if (exactly) {
      batch.erased.push({ path, ballot, deletedAtMs: head.current.writtenAtMs });
      batch.staged.set(path, NOTHING);
    }
    batch.waiting.push({ entry, answer: { erased: { ready: true } } });
  }

  /** Stores the partition's deduplication watermark, as reported by its previous replicas (P16). */
  storeForgottenFloor(entry: Entry, { partition, number, forgotten }: ForgottenFloor, batch: CommitBatch): void {
    if (this.#maps.numberOfPartition(partition) !== number)
      throw new QdfsError("CONFIGURATION_STALE", `the configuration of partition ${partition} has changed in the meantime`);
    batch.erasures.push({ partition, ...this.#erasures.raise(partition, { floor: ABSENT, forgotten }) });
    batch.waiting.push({ entry, answer: {} });
  }
}
