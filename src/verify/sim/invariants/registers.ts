/**
 * What must hold for every register at every commit. It is checked from outside, by the accepts that become durable on the disks
 * and the answers that leave the processes.
 *
 * - I1: An answer never claims more than the disks hold at that moment.
 * - I2: No disk accepts a ballot below one that it accepted or promised before, not even after a restart.
 * - I3: One ballot stands for one value. The chosen heads form one chain. From one to the next, the current version stays (a
 *   settle, a recorded refusal, or an amendment), or gets the next unused number (after those of combined changes, P38), or gives
 *   way to an earlier one (a discard).
 * - I5: An answered change is in the heads of as many disks as the answer says.
 * - I6: When a head first appears, W stores hold all chunks that it names. The only exception is a late head whose chunks were
 *   already collected. Such a head is never chosen.
 * - I7: While the newest chosen head of a file names a chunk, no disk that is a replica of the chunk deletes it, unless W others
 *   hold it. When a head becomes the newest chosen one, W stores hold all chunks that it names.
 * - I8: No disk accepts a ballot of an older configuration than the one that it has adopted.
 * - I9: No disk accepts or learns a ballot at or below one that it has erased for the same file.
 */

import { nodeName, type Path } from "../../../core/base/ids.ts";
import { isArchivedName } from "../../../core/base/register-name.ts";
import { chunkPartitionOf, configurationOf, partitionOf, replicasOf } from "../../../core/cluster/map/map.ts";
import type { AcceptWrite, NodeWrites } from "../../../core/datanode-ports.ts";
import { lastNumber } from "../../../core/register/archived.ts";
import { compareBallots, formatBallot } from "../../../core/register/ballot.ts";
import { fileIdOf } from "../../../core/register/file-id.ts";
import { sameOperation } from "../../../core/register/head.ts";
import { reaches, writeNeed } from "../../../core/register/quorum.ts";
import { headCodec } from "../../../core/wire/codec.ts";
import { chunksOf } from "../../../core/wire/extents.ts";
import type {
  AnswerBody,
  Ballot,
  ClusterMap,
  Configuration,
  Head,
  Mutated,
  OperationId,
  Request,
  Version,
} from "../../../core/wire/generated/messages.ts";
import { type OwnedChunk, rowName } from "../../../core/wire/owned-chunk.ts";
import type { Disk } from "../disk.ts";
import type { Violations } from "../violation.ts";
import type { DiskView } from "./disk-view.ts";
import { GarbageInvariants } from "./garbage.ts";

interface Value {
  readonly ballot: Ballot;
  readonly bytes: Uint8Array;
  readonly head: Head;
  /** Node numbers. */
  readonly holders: Set<number>;
  chosen: boolean;
}

interface Register {
  readonly values: Map<string, Value>;
  /** In rising order of ballots. */
  readonly chain: Value[];
}

export class RegisterInvariants {
  readonly #violations: Violations;
  readonly #view: DiskView;
  readonly #keepVersions: number;
  readonly #registers = new Map<Path, Register>();
  /** The highest ballot that a disk has promised to another process, by disk and path. */
  readonly #promises = new Map<string, Ballot>();
  /** The map that each disk has adopted. */
  readonly #adopted = new Map<string, ClusterMap>();
  /** The disk that stored a chunk for an owner last, by node. */
  readonly #storedBy = new Map<string, Disk>();
  readonly #garbage: GarbageInvariants;

  constructor(violations: Violations, view: DiskView, keepVersions: number) {
    this.#violations = violations;
    this.#view = view;
    this.#keepVersions = keepVersions;
    this.#garbage = new GarbageInvariants(violations);
  }

  /** The chosen heads of a file, oldest first. */
  chain(path: Path): readonly { readonly ballot: Ballot; readonly head: Head }[] {
    return this.#registers.get(path)?.chain ?? [];
  }

  durable(disk: Disk, writes: NodeWrites): void {
    const { accepts, map: adopts } = writes;
    this.#garbage.erased(disk, writes);
    if (writes.skipsFlush && (accepts.length > 0 || adopts !== undefined || writes.ceiling !== undefined))
      this.#violations.found("I1", `${disk.key} has skipped the flush of more than rows of chunks (P70)`);
    for (const accept of accepts) {
      this.#garbage.accepted(disk, accept);
      this.#accepted(disk, accept);
    }
    for (const row of writes.chunks) this.#storedBy.set(`${disk.number} ${rowName(row)}`, disk);
    const map = this.#adopted.get(disk.key) ?? this.#view.map;
    this.#garbage.deleted(disk, writes, map, this.#newest(), (row) => {
      const lately = this.#view.latestOf(chunkPartitionOf(map, row.chunk));
      return lately.some((configuration) => this.#hold(configuration, row, disk));
    });
    if (adopts !== undefined) this.#adopted.set(disk.key, adopts);
  }

  #accepted(disk: Disk, { path, ballot, head, chosen }: AcceptWrite): void {
    const promised = this.#promises.get(`${disk.key} ${path}`);
    // Learning a value is not a vote: it was chosen before (Acceptor.learns).
    if (!chosen && promised !== undefined && compareBallots(ballot, promised) < 0) {
      this.#violations.found(
        "I2",
        `${disk.key} accepted ${path} at ${formatBallot(ballot)} after it promised ${formatBallot(promised)}`,
      );
    }
    const { map } = this.#view;
    const partition = partitionOf(map, path);
    const adopted = this.#adopted.get(disk.key)?.partitions[partition]?.number ?? 0;
    if (!chosen && ballot.configuration < adopted)
      this.#violations.found("I8", `${disk.key} accepted ${path} at ${formatBallot(ballot)} after it adopted ${adopted}`);
    const register = this.#register(path);
    const value = this.#value(register, path, ballot, head);
    value.holders.add(disk.number);
    const configuration = this.#view.configuration(partition, ballot.configuration);
    if (value.chosen || configuration === undefined || !reaches(configuration, writeNeed, value.holders)) return;
    value.chosen = true;
    this.#choose(register, path, value);
  }

  /** The newest chosen head of each file. */
  *#newest(): Generator<readonly [Path, Head]> {
    for (const [path, { chain }] of this.#registers) {
      const head = chain.at(-1)?.head;
      if (head !== undefined) yield [path, head];
    }
  }

  #register(path: Path): Register {
    let register = this.#registers.get(path);
    if (register === undefined) {
      register = { values: new Map(), chain: [] };
      this.#registers.set(path, register);
    }
    return register;
  }

  #value(register: Register, path: Path, ballot: Ballot, bytes: Uint8Array): Value {
    const key = formatBallot(ballot);
    const known = register.values.get(key);
    if (known !== undefined) {
      const same = Buffer.compare(known.bytes, bytes) === 0;
      this.#violations.check(same, "I3", () => `two values of ${path} were accepted at ${key}`);
      return known;
    }
    const value: Value = { ballot, bytes, head: headCodec.decode(bytes), holders: new Set(), chosen: false };
    register.values.set(key, value);
    this.#checkChunks(path, value.head, "I6");
    return value;
  }

  /** The minimum number of holders for a value to be chosen. This is unknown while the configuration is changing. */
  #writeNeed(path: Path): number {
    const { number, sets } = configurationOf(this.#view.map, partitionOf(this.#view.map, path));
    const before = this.#view.configuration(partitionOf(this.#view.map, path), number - 1);
    const ws = [...sets, ...(before?.sets ?? [])].map(({ w }) => w);
    return sets.length > 1 ? Number.POSITIVE_INFINITY : Math.max(...ws);
  }

  // ------------------------------------------------------------------------------------------------ I3: one chain

  #choose(register: Register, path: Path, value: Value): void {
    const { chain } = register;
    let at = chain.length;
    while (at > 0 && compareBallots(chain[at - 1]?.ballot ?? value.ballot, value.ballot) > 0) at -= 1;
    chain.splice(at, 0, value);
    const [before, after] = [chain[at - 1], chain[at + 1]];
    if (before !== undefined) this.#checkLink(path, before, value);
    else if (value.head.current.version > 1 + (value.head.combined ?? 0)) {
      this.#violations.found("I3", `the first chosen head of ${path} is version ${value.head.current.version}`);
    }
    if (after !== undefined) this.#checkLink(path, value, after);
    else this.#checkChunks(path, value.head, "I7");
  }

  #checkLink(path: Path, older: Value, newer: Value): void {
    const [from, to] = [older.head.current, newer.head.current];
    const last = lastNumber(older.head);
    const { combined = 0 } = newer.head;
    const words = (): string =>
      `${path}: version ${to.version} chosen at ${formatBallot(newer.ballot)} does not follow version ${from.version} chosen at ${formatBallot(older.ballot)}`;
    if (this.#garbage.mayBeginAnew(path, older, newer)) return;
    if (to.version < from.version) {
      const [before] = older.head.history;
      const follows = before === undefined || sameOperation(before.operation, to.operation);
      this.#violations.check(follows && lastNumber(newer.head) === last, "I3", words);
    } else if (to.version === from.version) {
      this.#violations.check(sameOperation(from.operation, to.operation), "I3", words);
    } else if (to.version === last + 1 + combined) {
      const parent = newer.head.history[combined];
      if ([to, ...newer.head.history][combined]?.replaced) {
        const wrong = (): string => `${path}: more than a part of one save was replaced at ${formatBallot(newer.ballot)} (P49)`;
        this.#violations.check(combined > 0 || replacesOwn(newer.head, older.head), "I3", wrong);
        return;
      }
      const follows =
        from.version === 0 ||
        this.#keepVersions <= combined ||
        isArchivedName(path) ||
        hasDropped(newer.head, from) ||
        // P49: a full history drops a write-back that another one has extended. In a combined change, that shifts `parent`.
        (combined > 0 ? [to, ...newer.head.history].some(({ unclosed }) => unclosed) : from.unclosed && to.unclosed) ||
        (parent && sameOperation(parent.operation, from.operation));
      this.#violations.check(follows === true, "I3", words);
    } else this.#violations.found("I3", words());
  }

  // ----------------------------------------------------------------------------------------------------- I6: chunks

  #checkChunks(path: Path, { current }: Head, of: "I6" | "I7"): void {
    const { map } = this.#view;
    for (const { chunk } of chunksOf(current)) {
      const row = { chunk, owner: path };
      const partition = chunkPartitionOf(map, chunk);
      const { number } = configurationOf(map, partition);
      // The coordinator, and the stores that confirmed the chunk, may have used a slightly older map.
      const lately = this.#view.latestOf(partition);
      const collected = of === "I6" && this.#garbage.wasDeleted(row);
      this.#violations.check(
        collected || lately.some((configuration) => this.#hold(configuration, row)),
        of,
        () => `version ${current.version} of ${path} names chunk ${chunk}, which W stores do not hold in ${number} or before`,
      );
    }
  }

  /** True if W stores hold the chunk for this owner, not counting `without`. */
  #hold(configuration: Configuration, { chunk, owner }: OwnedChunk, without?: Disk): boolean {
    const holders = replicasOf(configuration).filter((node) => {
      if (node === without?.number) return false;
      const disk = this.#view.diskOfNode(node);
      // A disk that was wiped since may have held the chunk, so it counts as a holder. So does a disk whose copy was later found
      // damaged, or that an operator replaced with an earlier copy: anti-entropy brings the chunk to that copy.
      if (disk === undefined || disk.files.quarantined().includes(chunk)) return true;
      if (disk.store.isUnflushed({ chunk, owner })) return false;
      const storedBy = this.#storedBy.get(`${node} ${rowName({ chunk, owner })}`) ?? disk;
      return storedBy !== disk || disk.store.rowsOfChunk(chunk).some((row) => row.owner === owner);
    });
    return reaches(configuration, writeNeed, new Set(holders));
  }

  // ------------------------------------------------------------------------------------------- I1, I2, I5: answers

  served(disk: Disk, { prepare, accept, mutate }: Request, answer: AnswerBody): void {
    if (prepare && answer.promised) this.#promised(disk, prepare.path, prepare.ballot);
    if (accept && answer.accepted) {
      const held = disk.store.register(accept.path);
      const durable = held !== undefined && compareBallots(held.ballot, accept.ballot) >= 0;
      this.#violations.check(
        durable,
        "I1",
        () => `${disk.key} answered an accept of ${accept.path} at ${formatBallot(accept.ballot)} that is not on its disk`,
      );
      if (accept.next) this.#promised(disk, accept.path, { ...accept.ballot, counter: accept.next });
    }
    if (mutate && answer.mutated) this.#mutated(mutate.path, mutate.attempt, answer.mutated);
  }

  #promised(disk: Disk, path: Path, { configuration, counter, node }: Ballot): void {
    const key = `${disk.key} ${path}`;
    const before = this.#promises.get(key);
    const ballot = { configuration, counter, node };
    if (before !== undefined && compareBallots(ballot, before) <= 0) {
      this.#violations.found("I2", `${disk.key} promised ${formatBallot(ballot)} for ${path} after ${formatBallot(before)}`);
    }
    this.#promises.set(key, ballot);
  }

  /** An answered change must be on as many disks as the answer says. A recorded refusal (P13) must be in a chosen head. */
  #mutated(path: Path, attempt: number, { outcome, acks: claimed, chosen }: Mutated): void {
    if (outcome.refusal !== "") {
      // This uses the W of the configuration in which the refusal was recorded, which may differ from the current one.
      const recorded = attempt <= 1 || this.chain(path).some(({ head }) => remembers(head, outcome.operation));
      this.#violations.check(
        recorded,
        "I5",
        () => `${path}: operation ${outcome.operation.random} was finally refused, but no chosen head records it`,
      );
      return;
    }
    const need = this.#writeNeed(path);
    // An answer that is not chosen is provisional (P9): another value may replace it at any time.
    if (!chosen || claimed < need || need === Number.POSITIVE_INFINITY) return;
    // The newest map may be that of a copied SuperNode, which does not know the newest DataNodes.
    const { map } = this.#view;
    const known = [...map.nodes, ...(map.gone ?? [])].map(({ number }) => number);
    const lately = this.#view.latestOf(partitionOf(map, path)).flatMap(replicasOf);
    const held = [...new Set([...known, ...lately])].filter((number) => this.#holds(number, path, outcome.operation)).length;
    const words = (): string =>
      `${path}: operation ${outcome.operation.random} was answered with ${claimed} acks, but ${held} disks hold it`;
    this.#violations.check(held >= claimed, "I5", words);
  }

  /**
   * A wiped disk may have held the operation. So may a disk that lost rows of the file, or whose head has forgotten operations
   * this old.
   */
  #holds(node: number, path: Path, operation: OperationId): boolean {
    const disk = this.#view.diskOfNode(node);
    if (disk === undefined || disk.lost.has(path)) return true;
    const stored = disk.store.register(path);
    if (stored === undefined) return this.#garbage.forgot(disk, path, partitionOf(this.#view.map, path), operation);
    const head = this.#registers.get(path)?.values.get(formatBallot(stored.ballot))?.head;
    if (head === undefined) {
      this.#violations.found("I3", `${nodeName(node)} holds a value of ${path} that was never accepted`);
      return false;
    }
    return remembers(head, operation);
  }
}

/** Whether the current version has taken the place of one of the same file and author, and the history has stayed as it was. */
function replacesOwn({ current, history }: Head, older: Head): boolean {
  const isSameFileAndAuthor = current.by === older.current.by && fileIdOf(current) === fileIdOf(older.current);
  const numbers = (versions: readonly Version[]): string => versions.map(({ version }) => version).join();
  return isSameFileAndAuthor && numbers(history) === numbers(older.history);
}

/** Whether a removal without the trash may have dropped this version. Then no version of its file is left. */
function hasDropped({ current, history, combined = 0 }: Head, version: Version): boolean {
  const isRemoval = [current, ...history][combined]?.tombstone === true;
  return isRemoval && history.slice(combined).every((one) => fileIdOf(one) !== fileIdOf(version));
}

/** True also if the head has forgotten operations this old. */
function remembers({ forgotten, window }: Head, operation: OperationId): boolean {
  return forgotten >= operation.stamp || window.some((outcome) => sameOperation(outcome.operation, operation));
}
