/**
 * The replica writes requests that arrived together in one commit (group commit, P1). Requests that write wait in a queue. A
 * batch takes them in order, and each stages its writes (executor.ts). These are committed with one fsync, and only then are the
 * answers that depend on them sent. The next batch collects during the commit.
 *
 * A prepare, read or fetch is answered at once from memory or the store, unless an accept of the same file is waiting or being
 * committed. Then it waits behind it. A prepare also waits if it needs a higher ceiling on disk (P3). So uncommitted data is
 * never shown, the promise check and the write are one step, and no request waits for the fsync of another file.
 */
import { assert, codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { Histogram } from "../../core/base/metrics/histogram.ts";
import type { Erasure, NodeStore, NodeWrites } from "../../core/datanode-ports.ts";
import { isKnownDamage } from "../../core/datanode-ports.ts";
import { COMMIT_REQUESTS_MAX } from "../../core/limits.ts";
import type { Runtime, Span, Tracer } from "../../core/ports.ts";
import type { BallotCounter } from "../../core/register/counter.ts";
import { errorOf, failureAnswer } from "../../core/wire/failure.ts";
import type { Chosen, RequestBody } from "../../core/wire/generated/messages.ts";
import {
  type AcceptedValue,
  CommitBatch,
  type ContentRefill,
  type Entry,
  entryOf,
  type ForgottenFloor,
  type LearnedValue,
  type Reply,
  type TombstoneErasure,
} from "./commit-batch.ts";
import { CommitQueue } from "./commit-queue.ts";
import type { ReplicaMaps } from "./erase-executor.ts";
import { Executor } from "./executor.ts";
import { VersionTrimmer } from "./version-trimmer.ts";

const NO_SPANS: readonly Span[] = [];

/** A shared, empty batch for executing read-only requests. Nothing is ever staged in it. */
const READ_ONLY_BATCH = new CommitBatch();

/** Commits that take longer are logged, with the operations that had to wait. */
const SLOW_COMMIT_MS = 1_000;

export interface ReplicaParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly counter: BallotCounter;
  readonly maps: ReplicaMaps;
  readonly onFatal: (error: unknown) => void;
  /** Returns additional writes for the next commit, which are not worth a commit of their own. */
  readonly alongside?: (addsChunks: boolean, hasAccepts: boolean) => Partial<NodeWrites> | undefined;
}

export class Replica {
  readonly #runtime: Runtime;
  readonly #store: NodeStore;
  readonly #counter: BallotCounter;
  readonly #executor: Executor;
  readonly #queue = new CommitQueue();
  /** The batch that is being committed. */
  #committing: CommitBatch | undefined;
  readonly #betweenCommits: (() => void)[] = [];
  /** Hints that a value is chosen, which arrived before its accept was committed. They are applied again after each commit. */
  #early: Chosen[] = [];
  readonly #trimmer: VersionTrimmer;
  readonly #watchers = new Set<(writes: NodeWrites) => void>();
  readonly #chunkWatchers: ((rows: NodeWrites["chunks"]) => void)[] = [];
  #beforeCommit: (writes: NodeWrites) => (() => void) | undefined = () => undefined;
  #scheduled = false;
  #running: Promise<void> = Promise.resolve();
  readonly #onFatal: (error: unknown) => void;
  readonly #alongside: ReplicaParts["alongside"];
  /** Whether the last commit failed because the disk was full. */
  full = false;
  /** How long commits take, with their flush, and how many requests waited for each. */
  readonly commitTimes = new Histogram();
  readonly commitSizes = new Histogram();

  constructor({ runtime, store, counter, maps, onFatal, alongside }: ReplicaParts) {
    this.#runtime = runtime;
    this.#store = store;
    this.#counter = counter;
    this.#alongside = alongside;
    this.#onFatal = onFatal;
    this.#trimmer = new VersionTrimmer(store, runtime.log);
    this.#executor = new Executor({ store, counter, maps, trimmer: this.#trimmer, postpone: (entry) => this.#queue.push(entry) });
  }

  /** Executes a prepare, accept, read or fetch, and replies once the answer is durable (I1). */
  submit(body: RequestBody, reply: Reply): void {
    const entry = entryOf(body, reply);
    assert(entry !== undefined, "only requests to a replica are submitted");
    this.#enqueue(entry);
  }

  /** Learns a value that is known to be chosen. Resolves when it is durable, or at once if this replica's value is as new. */
  learn(learned: LearnedValue): Promise<void> {
    return this.#durable((reply) => ({ kind: "learn", request: learned, reply }));
  }

  /**
   * Replaces the bytes of a version: damaged or missing ones, or whole ones by a shard. Resolves when they are durable, or when
   * the accepted head does not name the version. Rejects if that head is damaged.
   */
  fill(filling: ContentRefill): Promise<void> {
    return this.#durable((reply) => ({ kind: "fill", request: filling, reply }));
  }

  /** Executes one round of erasing a tombstone (P14). The reply says whether this replica is ready for that, or has erased it. */
  erase(erasing: TombstoneErasure, reply: Reply): void {
    this.#enqueue({ kind: "erase", request: erasing, reply });
  }

  /** This replica's summary of the tombstones that it has erased in a partition (P14). */
  erasureOf(partition: number): Erasure {
    return this.#executor.erasures.of(partition);
  }

  /** Stores a partition's deduplication watermark, as reported by its previous replicas (P16). */
  storeForgottenFloor(floor: ForgottenFloor): Promise<void> {
    return this.#durable((reply) => ({ kind: "forgottenFloor", request: floor, reply }));
  }

  /**
   * Makes node-level writes (chunk rows, the map, cursors) durable in the next commit. If `writes` is a function, it is called
   * when the entry is executed. `committed` is called when the writes are durable, before any answer that depends on them is
   * sent.
   */
  write(writes: Partial<NodeWrites> | (() => Partial<NodeWrites>), committed?: () => void): Promise<void> {
    const decided = typeof writes === "function" ? writes : () => writes;
    return this.#durable((reply) => ({ kind: "write", writes: decided, committed, reply }));
  }

  /** Takes a coordinator's hint that the file's value at `ballot` is chosen. */
  chosen(hint: Chosen): void {
    if (!this.#choose(hint) && this.#scheduled && this.#early.length < COMMIT_REQUESTS_MAX) this.#early.push(hint);
  }

  /**
   * Marks the accepted value as chosen. False if the hint is about another ballot. A hint about a damaged row is dropped, which
   * costs a settle at most.
   */
  #choose({ path, ballot }: Chosen): boolean {
    try {
      if (!this.#store.choose(path, ballot)) return false;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return false;
    }
    this.#trimmer.chosen(path);
    return true;
  }

  /**
   * Called by the scrub with a file's head, and the operations whose inline bytes are stored. A later commit deletes the bytes
   * that the head no longer names.
   */
  found(path: Path, head: Uint8Array, held: readonly string[]): void {
    this.#trimmer.found(path, head, held);
  }

  /** The files that may keep bytes of dropped versions, until `chosen` is called for them. */
  untrimmed(): readonly Path[] {
    return this.#trimmer.waiting;
  }

  /** Whether `flush` would delete bytes of dropped versions. */
  get hasTrims(): boolean {
    return this.#trimmer.hasTrims;
  }

  /** The file's accepted value as of the last commit, and whether it is known to be chosen. */
  accepted(path: Path): AcceptedValue {
    return this.#executor.accepted(path);
  }

  content(path: Path, operationId: string): Uint8Array | undefined {
    return this.#store.content(path, operationId);
  }

  /** Whether an accept of the file is waiting for the disk. All requests about the file wait behind it. */
  isWriting(path: Path): boolean {
    return this.#queue.writes(path) || this.#committing?.staged.has(path) === true;
  }

  /** Calls `run` after every commit that changed a file. Returns a function that cancels this. */
  watch(run: (writes: NodeWrites) => void): () => void {
    this.#watchers.add(run);
    return () => void this.#watchers.delete(run);
  }

  /** Calls `run` with the rows that each commit has added to the chunk index. */
  watchChunks(run: (rows: NodeWrites["chunks"]) => void): void {
    this.#chunkWatchers.push(run);
  }

  /** Calls `before` ahead of each commit, and its result as soon as that commit has succeeded. Both may read the store. */
  aroundCommits(before: (writes: NodeWrites) => (() => void) | undefined): void {
    this.#beforeCommit = before;
  }

  /** Resolves when everything submitted so far is committed and answered, hints included. */
  async flush(): Promise<void> {
    await this.write({});
    await this.#running;
  }

  /** Calls `run` now, or after the running commit. Use it to read more than single files from the store. */
  betweenCommits(run: () => void): void {
    if (this.#committing === undefined) run();
    else this.#betweenCommits.push(run);
  }

  /**
   * Calls `read` between two commits and returns its result. It yields to the event loop first, so that a long scan of many pages
   * does not block other work.
   */
  readBetweenCommits<T>(read: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#runtime.timers.soon(() =>
        this.betweenCommits(() => {
          try {
            resolve(read());
          } catch (error) {
            reject(error);
          }
        }),
      );
    });
  }

  get depth(): number {
    return this.#queue.size;
  }

  /** Raises the stored upper bound of this node's ballot counters (the ceiling, P3), so that it can issue more ballots. */
  async raiseCeiling(): Promise<void> {
    await this.write({ ceiling: this.#counter.ceilingFor(this.#counter.ceiling) });
  }

  #durable(entryWith: (reply: Reply) => Entry): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#enqueue(entryWith(({ failure: failed }) => (failed ? reject(errorOf(failed)) : resolve())));
    });
  }

  #enqueue(entry: Entry): void {
    if (this.#isReadOnly(entry)) {
      this.#executor.execute(entry, READ_ONLY_BATCH);
      assert(READ_ONLY_BATCH.isEmpty && READ_ONLY_BATCH.waiting.length === 0, "a request that skips the queue needs no commit");
      return;
    }
    if (this.#queue.isFull) {
      entry.reply(failureAnswer(new QdfsError("OVERLOADED", "the replica's queue is full")));
      return;
    }
    this.#queue.push(entry);
    this.#schedule();
  }

  /** Whether the request writes nothing and does not depend on a write under way. */
  #isReadOnly(entry: Entry): boolean {
    if (entry.kind !== "prepare" && entry.kind !== "read" && entry.kind !== "fetch") return false;
    if (this.isWriting(entry.request.path)) return false;
    return entry.kind !== "prepare" || entry.request.ballot.counter < this.#counter.ceiling;
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true; // until the queue is empty and everything is committed
    const { timers } = this.#runtime;
    const run = (): void => {
      this.#running = this.#run().catch(this.#onFatal);
    };
    // A commit blocks the event loop, so the answers that are ready are sent first.
    timers.soon(() => timers.soon(run));
  }

  async #run(): Promise<void> {
    try {
      do {
        await this.#executeBatch(this.#queue.take());
      } while (this.#queue.size > 0);
    } finally {
      this.#scheduled = false;
    }
  }

  async #executeBatch(entries: readonly Entry[]): Promise<void> {
    assert(this.#committing === undefined, "a batch is executed only after the previous commit has ended (P1)");
    const batch = new CommitBatch();
    for (const entry of entries) this.#executor.execute(entry, batch);
    const writes = this.#writes(batch);
    if (writes === undefined) {
      assert(batch.staged.size === 0, "a staged write is committed before it is answered (P1)");
      for (const { entry, answer } of batch.waiting) entry.reply(answer);
      return;
    }
    const afterCommit = this.#beforeCommit(writes);
    this.#committing = batch;
    const startMs = this.#runtime.clock.monotonicMs();
    const spans = commitSpans(this.#runtime.tracer, batch);
    try {
      await this.#store.commit(writes);
      endAll(spans, "done");
    } catch (error) {
      endAll(spans, codeOf(error) ?? "BUG");
      if (codeOf(error) !== "STORAGE_FULL" && !isKnownDamage(error)) throw error;
      this.#committing = undefined;
      this.#refuseAll(batch, error);
      if (this.full) this.#commitTrimsOnly(batch, writes);
      for (const run of this.#betweenCommits.splice(0)) run();
      return;
    } finally {
      this.#committing = undefined;
    }
    this.full = false;
    const tookMs = this.#runtime.clock.monotonicMs() - startMs;
    this.commitTimes.observe(tookMs);
    if (tookMs >= SLOW_COMMIT_MS)
      this.#runtime.log.warn("a commit was slow", { tookMs: Math.round(tookMs), operations: batch.operations });
    this.commitSizes.observe(batch.waiting.length);
    afterCommit?.();
    this.#committed(batch, writes);
    for (const run of this.#betweenCommits.splice(0)) run();
  }

  #committed(batch: CommitBatch, writes: NodeWrites): void {
    if (writes.ceiling !== undefined && writes.ceiling > this.#counter.ceiling) this.#counter.raise(writes.ceiling);
    assert((batch.ceiling ?? 0) <= this.#counter.ceiling, "promises are answered only after their ceiling is durable (P3)");
    this.#executor.committed(batch);
    for (const path of [...(writes.dropped ?? []), ...(writes.erased ?? []).map((erased) => erased.path)])
      if (!writes.accepts.some((accept) => accept.path === path)) this.#trimmer.dropped(path);
    for (const run of this.#chunkWatchers) run(writes.chunks);
    for (const { entry } of batch.waiting) if (entry.kind === "write") entry.committed?.();
    const early = this.#early;
    this.#early = [];
    for (const hint of early) if (!this.#choose(hint) && this.#queue.writes(hint.path)) this.#early.push(hint);
    for (const { entry, answer } of batch.waiting) entry.reply(answer);
    if (batch.accepts.length + batch.contents.length + batch.erased.length > 0) for (const run of this.#watchers) run(writes);
  }

  /**
   * The disk is full or the database is damaged, and nothing of the batch was written. Requests that write fail. A promise is
   * still valid, and is answered with the committed value if the disk is only full. A read is executed again.
   */
  #refuseAll(batch: CommitBatch, error: unknown): void {
    this.full = !isKnownDamage(error);
    const refusal =
      this.full || !(error instanceof QdfsError)
        ? new QdfsError("STORAGE_FULL", `no room on this DataNode: ${messageOf(error)}`)
        : error;
    this.#runtime.log.warn("commit refused", { reason: messageOf(error), operations: batch.operations });
    for (const { entry, answer } of batch.waiting) {
      if (this.full && entry.kind === "prepare" && entry.request.ballot.counter < this.#counter.ceiling) {
        entry.reply(answer.promised ? this.#executor.promised(entry.request.path, this.accepted(entry.request.path)) : answer);
      } else if (entry.kind === "read") this.#queue.push(entry);
      else entry.reply(failureAnswer(refusal));
    }
  }

  /** Commits only the deletions of old inline bytes, because they free space and must not fail with writes that need space. */
  #commitTrimsOnly(batch: CommitBatch, { trims }: NodeWrites): void {
    this.#trimmer.again(trims);
    if (trims.length === 0 || batch.accepts.length === 0) return;
    this.write({}).catch((error: unknown) => {
      if (codeOf(error) !== "STORAGE_FULL" && !isKnownDamage(error)) this.#onFatal(error);
    });
  }

  #writes(batch: CommitBatch): NodeWrites | undefined {
    if (batch.isEmpty) return undefined;
    const addsChunks = batch.extra.some(({ chunks }) => chunks?.length);
    const more = this.#alongside?.(addsChunks, batch.accepts.length > 0);
    if (more !== undefined) batch.extra.push(more);
    if (batch.ceiling === undefined && this.#counter.wantsRoom) batch.ceiling = this.#counter.ceilingFor(this.#counter.ceiling);
    return batch.writes(this.#trimmer.takeTrims(), this.#counter.ceiling);
  }
}

/** Begins a tracing span of the commit for each traced request that waits for it. */
function commitSpans(tracer: Tracer | undefined, { waiting }: CommitBatch): readonly Span[] {
  if (tracer === undefined) return NO_SPANS;
  return waiting.flatMap(({ entry: { trace } }) => {
    if (!trace) return [];
    const attributes = { "qdfs.requests": waiting.length };
    return tracer.begin({ name: "commit", kind: "internal", parent: trace, attributes }) ?? [];
  });
}

function endAll(spans: readonly Span[], outcome: string): void {
  for (const span of spans) span.end(outcome);
}
