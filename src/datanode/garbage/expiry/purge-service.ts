/** Answers the requests of `qdfs purge`. A step continues between requests, and is abandoned when the client stops polling. */

import { Pauses } from "../../../core/base/concurrency/sleep.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { checkedName, isInternalName, markerOf } from "../../../core/base/register-name.ts";
import { type PurgeReply, type PurgeRequest, PurgeStep } from "../../../core/wire/generated/messages.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import type { Workers } from "../../../core/workers/workers.ts";
import type { Stripes } from "../../stripes/stripes.ts";
import type { StrayCollector } from "../chunks/stray-collector.ts";
import type { CleanupQueue } from "../scheduling.ts";
import { Purge, type PurgeParts } from "./purge.ts";
import type { Wipe, Wiper } from "./wiper.ts";

/** A request is answered with the progress after this long, well within CONTROL_CALL_MS. */
const ANSWER_MS = 1_000;
/** A purge ends when its client has not asked for this long. */
const ABANDONED_MS = 10_000;
const PURGES_MAX = 16;
const LAST_REPLIES_MAX = 64;

export interface PurgeServiceParts extends PurgeParts {
  readonly workers: Workers;
  readonly wiper: Wiper;
  readonly strays: StrayCollector;
  readonly stripes: Stripes;
  /** The queue in which the chunks of dropped versions are collected. */
  readonly releases: CleanupQueue;
  /** Fetches the changes that this node has missed. */
  readonly catchUp: () => Promise<void>;
}

interface Job {
  readonly purge: Purge;
  /** The bytes of copies and shards that had been deleted when the purge began. */
  readonly collectedBytes: number;
  strayBytes: number;
  /** Begins the wipe. It is set from the first step that may delete something until the purge has ended. */
  wipe: Wipe | undefined;
  unwiped?: string | undefined;
  readonly answers: Pauses;
  /** Monotonic. */
  askedAtMs: number;
  isAbandoned: boolean;
  step: PurgeStep | undefined;
  running: Promise<void> | undefined;
  failure: unknown;
}

export class PurgeService {
  readonly #parts: PurgeServiceParts;
  readonly #jobs = new Map<string, Job>();
  /** The last answers of the purges that have ended, oldest first. Their request may arrive again (P81). */
  readonly #lastReplies = new Map<string, PurgeReply>();
  readonly #worker: Worker;

  constructor(parts: PurgeServiceParts) {
    this.#parts = parts;
    this.#worker = parts.workers.add({ name: "purge", unit: "steps" });
  }

  /**
   * Begins the step, unless it has begun, and reports the progress. A purge that this node has given up or forgotten begins again
   * with this step.
   * @throws QdfsError BAD_PATH, BAD_REQUEST, OVERLOADED, SHUTTING_DOWN
   */
  async answer(request: PurgeRequest): Promise<PurgeReply> {
    const { runtime } = this.#parts;
    this.#requireRunning();
    for (const [id, job] of this.#jobs) if (this.#hasEnded(job) && job.running === undefined) this.#jobs.delete(id);
    const answered = request.step === PurgeStep.WIPE && !this.#jobs.has(keyOf(request)) && this.#lastReplies.get(keyOf(request));
    if (answered) return answered;
    const job = this.#jobs.get(keyOf(request)) ?? this.#begin(request);
    job.askedAtMs = runtime.clock.monotonicMs();
    if (job.running === undefined && job.step !== request.step) this.#start(job, request);
    if (job.running !== undefined) await job.answers.for(ANSWER_MS);
    this.#requireRunning();
    if (job.failure !== undefined) throw job.failure;
    const { counts, skipped, hasMoreSkipped, causes, mayHaveOldNames } = job.purge;
    const done = job.running === undefined && job.step === request.step && !job.isAbandoned;
    const freedBytes = request.dryRun ? 0 : this.#collectedBytes - job.collectedBytes + job.strayBytes;
    const reply = {
      ...counts,
      freedBytes,
      done,
      skipped: [...skipped],
      hasMoreSkipped,
      causes,
      mayHaveOldNames,
      unwiped: job.unwiped,
    };
    if (done && request.step === PurgeStep.WIPE) this.#end(keyOf(request), reply);
    return reply;
  }

  #end(key: string, reply: PurgeReply): void {
    this.#jobs.delete(key);
    this.#lastReplies.set(key, reply);
    for (const old of [...this.#lastReplies.keys()].slice(0, -LAST_REPLIES_MAX)) this.#lastReplies.delete(old);
  }

  /** Whether a step of this purge that deletes something has begun here. */
  isPastBegin(request: PurgeRequest): boolean {
    const job = this.#jobs.get(keyOf(request));
    if (job === undefined) return request.step === PurgeStep.WIPE && this.#lastReplies.has(keyOf(request));
    return (job.step ?? PurgeStep.BEGIN) !== PurgeStep.BEGIN;
  }

  get #collectedBytes(): number {
    return this.#parts.orphans.collectedBytes + this.#parts.stripes.collector.collectedBytes;
  }

  #requireRunning(): void {
    if (this.#worker.isStopped) throw new QdfsError("SHUTTING_DOWN", "this DataNode is stopping");
  }

  #begin(request: PurgeRequest): Job {
    const { runtime } = this.#parts;
    if (!/^[0-9a-f]{16}$/.test(request.id)) throw new QdfsError("BAD_REQUEST", "the id of a purge must have 16 hex digits");
    if (request.prefix !== "/" && isInternalName(checkedName(request.prefix)))
      throw new QdfsError("BAD_PATH", 'a path begins with "/"');
    if (this.#jobs.size >= PURGES_MAX) throw new QdfsError("OVERLOADED", `${PURGES_MAX} purges are running already`);
    const job: Job = {
      purge: new Purge(this.#parts, request, () => this.#hasEnded(job)),
      collectedBytes: this.#collectedBytes,
      strayBytes: 0,
      wipe: undefined,
      answers: new Pauses(runtime.timers),
      askedAtMs: 0,
      isAbandoned: false,
      step: undefined,
      running: undefined,
      failure: undefined,
    };
    this.#jobs.set(keyOf(request), job);
    return job;
  }

  #hasEnded(job: Job): boolean {
    job.isAbandoned ||= this.#worker.isStopped || this.#parts.runtime.clock.monotonicMs() - job.askedAtMs > ABANDONED_MS;
    return job.isAbandoned;
  }

  #start(job: Job, request: PurgeRequest): void {
    job.step = request.step;
    if (job.wipe === undefined && request.step !== PurgeStep.BEGIN && !request.dryRun) {
      job.wipe = this.#parts.wiper.announce(request.prefix);
      this.#wipeIfAbandoned(job);
    }
    job.running = this.#run(job, request)
      .catch((error: unknown) => {
        if (!isOperatingFailure(error)) this.#parts.onFatal(error);
        this.#worker.recordFailure(messageOf(error));
        job.failure = error;
      })
      .finally(() => {
        job.running = undefined;
        job.answers.end();
        this.#worker.advance();
      });
    this.#worker.track(job.running);
  }

  #wipeIfAbandoned(job: Job): void {
    this.#worker.after(ABANDONED_MS, () => {
      if (job.wipe === undefined) return;
      if (this.#hasEnded(job) && job.running === undefined) this.#worker.track(this.#wipe(job));
      else this.#wipeIfAbandoned(job);
    });
  }

  async #wipe(job: Job, noWait: boolean = false): Promise<void> {
    const { wipe } = job;
    job.wipe = undefined;
    job.unwiped = await wipe?.(() => !noWait && !this.#hasEnded(job));
  }

  async #run(job: Job, { step, absent, prefix, strayFiles, dryRun, noWait }: PurgeRequest): Promise<void> {
    const { releases, catchUp, coordinator, strays, stripes } = this.#parts;
    const { purge } = job;
    switch (step) {
      case PurgeStep.BEGIN:
        await catchUp(); // the next steps go by what this node holds
        await coordinator.buckets.of(markerOf(prefix)); // `qdfs bucket set --trash off` relies on this
        return;
      case PurgeStep.HEADS:
        return await purge.heads(absent);
      case PurgeStep.OLD_NAMES:
        return await purge.oldNames(absent);
      case PurgeStep.CHUNKS:
        await releases.drain();
        await purge.chunks();
        if (strayFiles && prefix === "/" && !dryRun) job.strayBytes += await strays.collectNow();
        return await releases.drain();
      case PurgeStep.TOMBSTONES:
        return await purge.tombstones(absent);
      case PurgeStep.WIPE:
        if (!dryRun) await catchUp(); // a quorum may have dropped versions without this node
        if (!dryRun) await stripes.collector.drain(); // the replicas have given up their shards in an earlier step
        return await this.#wipe(job, noWait);
    }
  }
}

/** Rights are checked for each request. So a request must not go on with a purge that has another scope. */
function keyOf({ id, prefix, beforeMs, trash, versions, uploads, versioned, dryRun }: PurgeRequest): string {
  return JSON.stringify([id, prefix, beforeMs, trash, versions, uploads, versioned, dryRun]);
}
