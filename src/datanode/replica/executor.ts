/**
 * Executes one request at the replica. The acceptor decides it against the committed data plus the writes that its batch has
 * staged. What it writes is staged, too, and an answer that depends on a staged write waits for the commit (replica.ts).
 */

import { NO_BYTES } from "../../core/base/bytes.ts";
import { assert, isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import type { AcceptWrite, Erasure, NodeStore, VersionBytes } from "../../core/datanode-ports.ts";
import { Acceptor } from "../../core/register/acceptor.ts";
import { compareBallots, isAbsent, sameBallot } from "../../core/register/ballot.ts";
import { broughtBy } from "../../core/register/combined.ts";
import type { BallotCounter } from "../../core/register/counter.ts";
import { Erasures } from "../../core/register/erased.ts";
import { headAlone, keptVersion } from "../../core/register/head.ts";
import { headCodec } from "../../core/wire/codec.ts";
import { failureAnswer } from "../../core/wire/failure.ts";
import { type Accept, type AnswerBody, type Fetch, type Prepare, type Read, Want } from "../../core/wire/generated/messages.ts";
import { currentSizeBytes, operationsNamed } from "../../core/wire/head-summary.ts";
import {
  type AcceptedValue,
  type CommitBatch,
  type ContentRefill,
  type Entry,
  type LearnedValue,
  NOTHING,
  type TombstoneErasure,
} from "./commit-batch.ts";
import { EraseExecutor, type ReplicaMaps } from "./erase-executor.ts";
import type { VersionTrimmer } from "./version-trimmer.ts";

export interface ExecutorParts {
  readonly store: NodeStore;
  readonly counter: BallotCounter;
  readonly maps: ReplicaMaps;
  readonly trimmer: VersionTrimmer;
  /** Queues a request again, so that it runs after the commit of its batch. */
  readonly postpone: (entry: Entry) => void;
}

export class Executor {
  readonly #store: NodeStore;
  readonly #counter: BallotCounter;
  readonly #maps: ReplicaMaps;
  readonly #trimmer: VersionTrimmer;
  readonly #postpone: (entry: Entry) => void;
  readonly #acceptor: Acceptor;
  readonly #erasing: EraseExecutor;
  readonly erasures: Erasures;

  constructor({ store, counter, maps, trimmer, postpone }: ExecutorParts) {
    this.#store = store;
    this.#counter = counter;
    this.#maps = maps;
    this.#trimmer = trimmer;
    this.#postpone = postpone;
    this.erasures = new Erasures(store.erasures());
    this.#erasing = new EraseExecutor(this.erasures, maps);
    this.#acceptor = new Acceptor(counter, undefined, (path) => this.#erasureAt(path));
  }

  /** The file's accepted value as of the last commit, and whether it is known to be chosen. */
  accepted(path: Path): AcceptedValue {
    return this.#store.register(path) ?? NOTHING;
  }

  /** Call this when the writes of a batch are durable, before its answers are sent. */
  committed(batch: CommitBatch): void {
    for (const [path, accepted] of batch.staged) {
      this.#acceptor.accepted(path, accepted.ballot);
      if (accepted.chosen) this.#trimmer.chosen(path);
    }
  }

  /**
   * Executes one request of a batch. If it fails, for example because a stored head does not decode, the others are not affected.
   */
  execute(entry: Entry, batch: CommitBatch): void {
    try {
      this.#dispatch(entry, batch);
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      entry.reply(failureAnswer(error));
    }
  }

  #dispatch(entry: Entry, batch: CommitBatch): void {
    switch (entry.kind) {
      case "accept":
        this.#accept(entry, entry.request, batch);
        break;
      case "prepare":
        this.#prepare(entry, entry.request, batch);
        break;
      case "read":
        this.#read(entry, entry.request, batch);
        break;
      case "fetch":
        this.#fetch(entry, entry.request, batch);
        break;
      case "erase":
        this.#erase(entry, entry.request, batch);
        break;
      case "forgottenFloor":
        this.#erasing.storeForgottenFloor(entry, entry.request, batch);
        break;
      case "learn":
        this.#learn(entry, entry.request, batch);
        break;
      case "fill":
        this.#fill(entry, entry.request, batch);
        break;
      case "write":
        batch.extra.push(entry.writes());
        batch.waiting.push({ entry, answer: {} });
        break;
      default:
        entry satisfies never;
    }
  }

  /** The file's accepted value, including the uncommitted writes of this batch. */
  #view(path: Path, batch: CommitBatch): AcceptedValue {
    return batch.staged.get(path) ?? this.accepted(path);
  }

  /** Answers now, or after the commit if the answer depends on a staged write. */
  #answer(entry: Entry, path: Path, batch: CommitBatch, answer: AnswerBody): void {
    if (batch.staged.has(path)) batch.waiting.push({ entry, answer });
    else entry.reply(answer);
  }

  /**
   * P5: checks the configuration again, because a newer map may have been adopted while the request waited. An accept of the old
   * configuration after that would be missed by the barrier and the scan of P16.
   */
  #requireCurrentConfiguration(path: Path, configuration: number): void {
    if (this.#maps.numberOf(path) === configuration) return;
    throw new QdfsError(
      "CONFIGURATION_STALE",
      `the configuration of ${path} has changed since the request was sent; it was ${configuration}`,
    );
  }

  #prepare(entry: Entry, { path, ballot }: Prepare, batch: CommitBatch): void {
    this.#requireCurrentConfiguration(path, ballot.configuration);
    const accepted = this.#view(path, batch);
    const verdict = this.#acceptor.prepare(path, ballot, accepted);
    if (verdict.kind === "refused") {
      this.#answer(entry, path, batch, { refused: { floor: verdict.floor } });
      return;
    }
    const answer = this.promised(path, accepted);
    if (ballot.counter >= this.#counter.ceiling) {
      batch.raiseAbove(this.#counter, ballot.counter);
      batch.waiting.push({ entry, answer });
    } else this.#answer(entry, path, batch, answer);
  }

  #accept(entry: Entry, accept: Accept, batch: CommitBatch): void {
    const { path, ballot } = accept;
    this.#requireCurrentConfiguration(path, ballot.configuration);
    const accepted = this.#view(path, batch);
    const verdict = accept.base
      ? this.#acceptor.acceptWithPrepare(path, ballot, accept.base, accepted, accept.forgotten, accept.next)
      : this.#acceptor.accept(path, ballot, accepted, accept.next);
    if (verdict.kind === "refused") {
      this.#answer(entry, path, batch, { refused: { floor: verdict.floor } });
      return;
    }
    if (accept.next) batch.raiseAbove(this.#counter, accept.next);
    const content = accept.inline ? accept.content : null;
    const write = { path, ballot, head: accept.head, operationId: accept.random, content, chosen: false };
    this.#stage({ ...write, earlier: combinedBytes(accept) }, accepted, batch);
    batch.waiting.push({ entry, answer: { accepted: {} } });
  }

  #learn(entry: Entry, { configuration, ...learned }: LearnedValue, batch: CommitBatch): void {
    this.#requireCurrentConfiguration(learned.path, configuration);
    const accepted = this.#view(learned.path, batch);
    const repairs = learned.repairs === true && sameBallot(learned.ballot, accepted.ballot);
    if (repairs || this.#acceptor.learns(learned.path, learned.ballot, accepted))
      this.#stage({ ...learned, chosen: true }, accepted, batch);
    batch.waiting.push({ entry, answer: {} });
  }

  #fill(entry: Entry, { configuration, ...content }: ContentRefill, batch: CommitBatch): void {
    const { path, operationId } = content;
    this.#requireCurrentConfiguration(path, configuration);
    const accepted = this.#view(path, batch);
    // Store the bytes only if the head still names their version. Otherwise nothing would ever delete them.
    if (!isAbsent(accepted.ballot) && operationsNamed(accepted.head).includes(operationId)) {
      batch.contents.push(content);
      batch.staged.set(path, accepted); // marks the file as being written
    }
    batch.waiting.push({ entry, answer: {} });
  }

  #stage(write: AcceptWrite, before: AcceptedValue, batch: CommitBatch): void {
    assert(compareBallots(write.ballot, before.ballot) >= 0, "what is accepted only rises (P2)");
    batch.accepts.push(write);
    const { path, ballot, head, chosen } = write;
    batch.staged.set(path, { ballot, head, chosen });
    if (!isAbsent(before.ballot)) this.#trimmer.replaced(path, before.head, head);
  }

  /**
   * Builds the answer to a successful prepare. For an absent file, `forgotten` comes from the erased tombstones of its partition
   * (P14). Any other file has that value in its head.
   */
  promised(path: Path, { ballot, head, chosen }: AcceptedValue): AnswerBody {
    const { forgotten } = this.#erasureAt(path);
    return { promised: { ballot, head, chosen, forgotten } };
  }

  #erase(entry: Entry, erasing: TombstoneErasure, batch: CommitBatch): void {
    if (batch.staged.has(erasing.path)) {
      this.#postpone(entry); // decide this after the staged write is committed
      return;
    }
    this.#requireCurrentConfiguration(erasing.path, erasing.configuration);
    this.#erasing.erase(entry, erasing, this.accepted(erasing.path), batch);
  }

  #read(entry: Entry, { path, want, version }: Read, batch: CommitBatch): void {
    const accepted = this.#view(path, batch);
    const { ballot } = accepted;
    // Without the mark, readers and repairs have the file settled, which compares the heads of all replicas (P34).
    const chosen = accepted.chosen && !this.#maps.awaitsComparison(path, ballot);
    const forgotten = isAbsent(ballot) ? this.#erasureAt(path).forgotten : undefined;
    const mayHaveShard = want === Want.SHARD && sizeIn(accepted, version) >= this.#maps.thinBytesMin;
    if (want === Want.BALLOT || (want === Want.SHARD && !mayHaveShard)) {
      const held = { ballot, head: NO_BYTES, chosen, content: NO_BYTES, contentHeld: false, forgotten };
      this.#answer(entry, path, batch, { held });
      return;
    }
    if (want !== Want.HEAD && batch.staged.has(path)) {
      this.#postpone(entry); // its bytes are not on disk yet; read them after this commit
      return;
    }
    const stored = want === Want.HEAD ? undefined : inlineBytes(this.#store, path, accepted, version);
    const content = mayHaveShard && stored !== undefined && stored.length >= sizeIn(accepted, version) ? undefined : stored;
    const head = mayHaveShard ? NO_BYTES : accepted.head;
    const contentHeld = content !== undefined;
    this.#answer(entry, path, batch, {
      held: { ballot, head, chosen, content: content ?? NO_BYTES, contentHeld, forgotten },
    });
  }

  #fetch(entry: Entry, { path, random }: Fetch, batch: CommitBatch): void {
    if (batch.staged.has(path)) {
      this.#postpone(entry);
      return;
    }
    const content = this.#store.content(path, random);
    entry.reply({ fetched: { content: content ?? NO_BYTES, held: content !== undefined } });
  }

  #erasureAt(path: Path): Erasure {
    return this.erasures.of(this.#maps.partitionOf(path));
  }
}

/**
 * The inline bytes of version `number` for an answer to a read. 0 is the current version. Undefined if this replica does not hold
 * them.
 */
function inlineBytes(store: NodeStore, path: Path, { ballot, head }: AcceptedValue, number: number): Uint8Array | undefined {
  if (isAbsent(ballot)) return undefined;
  if (number === 0) return store.current(path)?.content ?? undefined;
  const version = keptVersion(headCodec.decode(head), number);
  return version === undefined ? undefined : store.content(path, version.operation.random);
}

/** The size of version `number`. It is 0 if the head lacks it, or is damaged: the ballot is still of use to the reader. */
function sizeIn({ head }: AcceptedValue, number: number): number {
  try {
    return number === 0 ? currentSizeBytes(head) : (keptVersion(headCodec.decode(head), number)?.sizeBytes ?? 0);
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return 0;
  }
}

/** The inline bytes that an accept brings for earlier versions, oldest first (P38). */
function combinedBytes({ head, inline, combined = [] }: Accept): readonly VersionBytes[] {
  if (combined.length === 0) return [];
  const versions = broughtBy(headCodec.decode(head)).slice(inline ? 1 : 0);
  const found = versions.flatMap((version, at) => {
    const content = combined[at];
    const { random } = version.operation;
    return content === undefined ? [] : [{ operationId: random, head: headCodec.encode(headAlone(version)), content }];
  });
  return found.reverse();
}
