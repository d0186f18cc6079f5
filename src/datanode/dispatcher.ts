/** Dispatches the requests of a DataNode: checks them, and passes each kind to the part that answers it. */

import { AssertionFailed, messageOf, QdfsError } from "../base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../base/ids.ts";
import { checkedName, isBucket } from "../base/register-name.ts";
import { isBehind } from "../cluster/stale.ts";
import { OPERATION_BUDGET_MS } from "../limits.ts";
import type { Caller, Runtime } from "../ports.ts";
import type { BallotCounter } from "../register/counter.ts";
import { failureAnswer } from "../wire/failure.ts";
import type { HeardDisk } from "../wire/messages.ts";
import { type Accept, type Request, type RequestBody, Want } from "../wire/messages.ts";
import {
  authored,
  ballotFlaw,
  checkAccept,
  checkConfirm,
  checkMutate,
  checkRelease,
  checkTake,
  olderCallerError,
  outsiderFlaw,
} from "./check-request.ts";
import type { ChunkStore } from "./chunks/chunk-store.ts";
import type { Coordinator } from "./coordinator/coordinator.ts";
import type { GarbageCollector } from "./garbage/garbage-collector.ts";
import type { Alarms } from "./health/alarms.ts";
import type { LoadMeter } from "./health/load-meter.ts";
import { OperationMeter } from "./health/operation-meter.ts";
import type { AdoptedMap } from "./membership/adopted-map.ts";
import type { MapRefresh } from "./membership/map-refresh.ts";
import type { Backfill } from "./migration/backfill.ts";
import type { InventoryService } from "./migration/inventory-service.ts";
import type { PartitionMigration } from "./migration/partition-migration.ts";
import type { Repairs } from "./repair/repairs.ts";
import type { ChangeLog } from "./replica/change-log.ts";
import type { Reply } from "./replica/commit-batch.ts";
import type { Replica } from "./replica/replica.ts";
import { StampLeaps } from "./stamp-leaps.ts";
import { step } from "./steps.ts";

/** How long a request that was sent under a newer map waits for that map to arrive. */
export const MAP_WAIT_MS = 100;

export interface DispatcherParts {
  readonly runtime: Runtime;
  readonly maps: AdoptedMap;
  readonly counter: BallotCounter;
  readonly replica: Replica;
  readonly coordinator: Coordinator;
  readonly chunks: ChunkStore;
  readonly changes: ChangeLog;
  /** What was heard of the disk of another DataNode. */
  readonly heardOf: (node: NodeNumber) => HeardDisk | undefined;
  readonly backfill: Backfill;
  readonly inventory: InventoryService;
  readonly migration: PartitionMigration;
  readonly mapRefresh: MapRefresh;
  readonly repairs: Repairs;
  readonly garbage: GarbageCollector;
  readonly load: LoadMeter;
  readonly alarms: Alarms;
  readonly onFatal: (error: unknown) => void;
}

export class Dispatcher {
  readonly #parts: DispatcherParts;
  /** Strong reads and mutations received. */
  reads = 0;
  writes = 0;
  readonly operations: OperationMeter;
  readonly #leaps: StampLeaps;
  #stopping = false;

  constructor(parts: DispatcherParts) {
    this.#parts = parts;
    this.operations = new OperationMeter(parts.runtime);
    this.#leaps = new StampLeaps(parts.runtime.clock);
  }

  /** Accepts no more operations. Requests to this node's replica are still answered. */
  stop(): void {
    this.#stopping = true;
  }

  /**
   * Answers once, now or later, also in case of an error. If the request uses a newer map than ours (P5), it waits for that map
   * for up to MAP_WAIT_MS. During a change of replicas the map is already on its way, and a refused client would have to start
   * again.
   */
  request(request: Request, reply: Reply, caller: Caller): void {
    if (request.trace) {
      const { request: asked, reply: answer } = this.#step(request, reply);
      this.#received(asked, answer, caller);
    } else this.#received(request, reply, caller);
  }

  #step<Asked extends RequestBody>(request: Asked, reply: Reply) {
    const { maps, runtime } = this.#parts;
    return step(runtime.tracer, nodeName(maps.self), request, reply);
  }

  #received(request: Request, reply: Reply, caller: Caller): void {
    const answer = this.operations.timed(request, reply, caller);
    const flaw = ballotFlaw(request, caller);
    if (flaw !== undefined) answer(failureAnswer(flaw));
    else if (request.mutate) this.#answer({ ...request, mutate: authored(request.mutate, caller) }, answer, caller, true);
    else this.#answer(request, answer, caller, true);
  }

  #answer(request: Request, answer: Reply, caller: Caller, mayWait: boolean): void {
    try {
      const { map } = this.#parts.maps;
      const flaw = outsiderFlaw(request, caller, map) ?? olderCallerError(request, caller, map);
      if (flaw !== undefined) throw flaw;
      this.#dispatch(request, answer);
    } catch (error) {
      if (mayWait && isBehind(error)) void this.#withNewerMap().then(() => this.#answer(request, answer, caller, false));
      else answer(this.#failed(error));
    }
  }

  #withNewerMap(): Promise<void> {
    const { maps, runtime } = this.#parts;
    return new Promise((resolve) => {
      const cancel = runtime.timers.after(MAP_WAIT_MS, resolve);
      void maps.seekNewer().then(() => {
        cancel();
        resolve();
      });
    });
  }

  #dispatch(request: Request, answer: Reply): void {
    const { mutate, settle, configuration } = request;
    const coordinated = mutate ?? settle;
    if (coordinated) {
      if (this.#stopping) throw new QdfsError("SHUTTING_DOWN", `${nodeName(this.#parts.maps.self)} is stopping`);
      this.#parts.maps.check(coordinated.path, configuration);
      this.#parts.load.count();
    }
    if (mutate) {
      this.writes += 1;
      const { counter } = this.#parts;
      checkMutate(mutate, this.#parts.maps.map.policy);
      this.#leaps.allow(mutate.operation.stamp, counter.current());
      counter.observe(mutate.operation.stamp); // otherwise new operations could have lower stamps than old ones (P12)
      this.#answerLater(this.#parts.coordinator.mutate(mutate, request.trace), (mutated) => answer({ mutated }), answer);
    } else if (settle) {
      const budgetMs = Math.min(settle.budgetMs || OPERATION_BUDGET_MS, OPERATION_BUDGET_MS);
      const settling = settle.anew
        ? this.#parts.coordinator.settleAnew(settle.path, budgetMs, request.trace)
        : this.#parts.coordinator.settle(settle.path, budgetMs, request.trace);
      this.#answerLater(settling, (settled) => answer({ settled }), answer);
    } else if (request.rescan) {
      answer({ rescanned: this.#parts.migration.order(request.rescan.of) });
    } else {
      const { prepare, accept, read, fetch, confirm } = request;
      const about = prepare ?? accept ?? read ?? fetch ?? request.erase;
      if (about) {
        this.#parts.maps.check(about.path, configuration);
        if (accept) checkAccept(accept);
        if (read) {
          this.#parts.load.count();
          // Count a strong read once: only one of its R requests asks for more than the ballot.
          if (read.want !== Want.BALLOT && !read.age) this.reads += 1;
        }
      }
      if (confirm) checkConfirm(confirm);
      if (request.take) checkTake(request.take);
      this.#local(request, read?.age ? this.#withAge(read.path, answer) : answer);
    }
  }

  #withAge(path: Path, answer: Reply): Reply {
    return (body) => {
      const ageMs = body.held ? this.#parts.repairs.freshness.ageMs(path) : undefined;
      answer(body.held && ageMs !== undefined ? { held: { ...body.held, ageKnown: true, ageMs } } : body);
    };
  }

  /** Answers a request that this node has sent to itself. */
  own(body: Omit<Request, "id">, reply: Reply): void {
    if (body.trace) {
      const { request, reply: answer } = this.#step(body, reply);
      this.#local(request, answer);
    } else this.#local(body, reply);
  }

  /** Answers requests that need no coordinator. */
  #local(body: Omit<Request, "id">, reply: Reply): void {
    const { confirm, accept, prepare, complete } = body;
    const proposal = prepare ?? accept;
    // P5: only ballots of the adopted configuration are allowed, also from our own coordinator.
    if (proposal) this.#parts.maps.check(proposal.path, proposal.ballot.configuration);
    if (accept && this.#parts.alarms.databaseFull && this.#addsBytes(accept)) this.#parts.alarms.requireRoom();
    if (this.#parts.replica.submit(body, reply)) return;
    if (confirm?.from)
      this.#answerLater(this.#parts.chunks.share(confirm), (missing) => reply({ confirmed: { missing } }), reply);
    else if (confirm) reply({ confirmed: { missing: this.#parts.chunks.missing(confirm) } });
    else if (body.changes) this.#parts.changes.answer(body.changes, reply);
    else if (body.sequence) reply(this.#parts.changes.sequence(this.#parts.heardOf(body.sequence.about ?? 0)));
    else if (complete)
      this.#answerLater(this.#parts.backfill.complete(complete, body.configuration), (completed) => reply({ completed }), reply);
    else if (body.erase) this.#parts.replica.erase({ ...body.erase, configuration: body.configuration }, reply);
    else if (body.remember)
      this.#answerLater(this.#parts.backfill.remember(body.remember), () => reply({ remembered: {} }), reply);
    else if (body.scan) this.#parts.inventory.answer(body.scan, reply);
    else if (body.compare)
      this.#answerLater(this.#parts.repairs.ranges.answer(body.compare), (compared) => reply({ compared }), reply);
    else if (body.take) this.#answerLater(this.#parts.backfill.take(body.take), (taken) => reply({ taken }), reply);
    else if (body.map) this.#answerLater(this.#parts.mapRefresh.answer(body.map), (map) => reply({ map }), reply);
    else if (body.suspect) {
      this.#parts.repairs.files.suspect(checkedName(body.suspect.path));
      reply({ noted: {} });
    } else if (body.release) {
      checkRelease(body.release);
      this.#parts.garbage.release.receive(body.release);
      reply({ noted: {} });
    } else throw new QdfsError("BAD_REQUEST", "this version does not know the type of the request");
  }

  /**
   * A full disk takes every accept that brings no new inline bytes. So files can still be deleted, lose their old versions, and
   * be settled, which collecting their chunks needs (P22). A bucket's settings can still be changed, so that it keeps less.
   */
  #addsBytes({ path, random, inline, combined = [] }: Accept): boolean {
    if (isBucket(path)) return false;
    return combined.length > 0 || (inline && this.#parts.replica.content(path, random) === undefined);
  }

  #answerLater<T>(work: Promise<T>, done: (result: T) => void, answer: Reply): void {
    work.then(done, (error) => answer(this.#failed(error)));
  }

  /** An expected error is sent as the answer. A broken invariant ends the process. */
  #failed(error: unknown): ReturnType<typeof failureAnswer> {
    if (error instanceof QdfsError) return failureAnswer(error);
    if (error instanceof AssertionFailed) this.#parts.onFatal(error);
    this.#parts.runtime.log.warn("a request failed because of a bug in qdfs", { why: messageOf(error) });
    return failureAnswer(new QdfsError("BUG", messageOf(error)));
  }
}
