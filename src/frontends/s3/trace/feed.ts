/** While there are traces, sends the requests of this process to a SuperNode (supernode/monitoring/trace-relay.ts). */

import { Pauses } from "../../../core/base/concurrency/sleep.ts";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { ignoreFailure } from "../../../core/base/errors.ts";
import { isWantedBy } from "../../../core/cluster/trace-filter.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import type { Cancel, Timers } from "../../../core/ports.ts";
import type { FeedTraceReply, FeedTraceRequest, TracedRequest, TraceFilter } from "../../../core/wire/generated/messages.ts";
import type { RequestDetails } from "../log/request-details.ts";
import type { RequestLog } from "../log/request-log.ts";

const GATHER_MS = 20;
/** An idle process calls this often, to show that it is heard, and to learn the filters of new traces. */
const IDLE_MS = 500;
const FLUSH_MS = 1_000;
/** A batch with one more request of the largest size still fits into a call of the control plane. */
const BATCH_BYTES = 512 * KIB;
const DETAILS_BYTES_MAX = 128 * KIB;
export const BATCHES_MAX = (8 * MIB) / BATCH_BYTES;
const OBJECTS_MAX = 20;

/** The `details` of a TracedRequest. Of a batch, it has only the first objects, with the failed ones first. */
export interface TracedDetails extends RequestDetails {
  readonly gateway: string;
  readonly objectCount?: number | undefined;
}

/** Where the processes of a port send their requests. The first one finds that out, and tells the others. */
export interface TraceTarget {
  readonly superNode: string;
  /** As in ReportingGateway. */
  readonly id: string;
  readonly name: string;
}

export interface FeedParts {
  readonly timers: Timers;
  readonly log: Pick<RequestLog, "listen">;
  /** The number of this process on its port. */
  readonly process: number;
  send(superNode: string, request: FeedTraceRequest): Promise<FeedTraceReply>;
}

export class TraceFeed {
  readonly #parts: FeedParts;
  readonly #idle: Pauses;
  readonly #busy: Pauses;
  #target: TraceTarget | undefined;
  #name = "";
  /** Until they are known, all requests are collected. */
  #filters: readonly TraceFilter[] | undefined;
  #batches: { readonly requests: TracedRequest[]; bytes: number }[] = [];
  #dropped = 0;
  #stopCollecting: Cancel | undefined;
  #sending: Promise<void> | undefined;
  #isClosed = false;

  constructor(parts: FeedParts) {
    this.#parts = parts;
    this.#idle = new Pauses(parts.timers);
    this.#busy = new Pauses(parts.timers);
  }

  /** Collects requests until `follow` says whether anybody wants them. So a trace gets the first requests after a start, too. */
  collect(name: string): void {
    this.#name = name;
    this.#stopCollecting ??= this.#parts.log.listen((details) => this.#add(details));
  }

  /** Undefined: there are no traces. */
  follow(target: TraceTarget | undefined): void {
    this.#target = this.#isClosed ? undefined : target;
    if (this.#target !== undefined) {
      this.collect(this.#target.name);
      this.#sending ??= this.#sendAll();
      return;
    }
    this.#stopCollecting?.();
    [this.#stopCollecting, this.#filters, this.#batches, this.#dropped] = [undefined, undefined, [], 0];
    this.#idle.end();
    this.#busy.end();
  }

  /** Tries briefly to send what is queued. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#idle.end();
    if (this.#sending !== undefined) await withTimeout(this.#parts.timers, FLUSH_MS, this.#sending);
    this.follow(undefined);
  }

  #add(all: RequestDetails): void {
    const { user, accessKey, parentKey, displayName, bucket, source, status, durationMs } = all;
    const callers = [user, accessKey, parentKey, displayName].filter((name) => name !== undefined);
    const buckets = [bucket, source?.split("/")[1]].filter((name) => name !== undefined);
    const request = { callers, buckets, status, durationMs };
    if (this.#filters?.some((filter) => isWantedBy(filter, request)) === false) return;
    let batch = this.#batches.at(-1);
    if (batch === undefined || batch.bytes >= BATCH_BYTES) {
      if (this.#batches.length >= BATCHES_MAX) {
        this.#dropped += 1;
        return;
      }
      batch = { requests: [], bytes: 0 };
      this.#batches.push(batch);
    }
    const details = detailsText(all, this.#name);
    batch.requests.push({ ...request, details });
    batch.bytes += Buffer.byteLength(details + callers.join("") + buckets.join(""));
    this.#idle.end();
  }

  async #sendAll(): Promise<void> {
    for (let target = this.#target; target !== undefined; target = this.#target) {
      const { requests = [] } = this.#batches.shift() ?? {};
      const [dropped, traces] = [this.#dropped, (this.#filters ?? []).map(({ id }) => id)];
      this.#dropped = 0;
      const request = { gateway: target.id, process: this.#parts.process, traces, requests, dropped };
      const reply = await this.#parts.send(target.superNode, request).catch(ignoreFailure);
      if (this.#target === undefined || (this.#isClosed && (reply === undefined || this.#batches.length === 0))) break;
      if (reply === undefined) {
        // The batch may have arrived, so it is not sent again.
        this.#dropped += dropped + requests.length;
        await this.#busy.for(IDLE_MS);
        continue;
      }
      this.#filters = reply.filters;
      if (this.#batches.length > 1 || reply.filters.some(({ id }) => !traces.includes(id))) continue;
      if (this.#batches.length === 0) await this.#idle.for(IDLE_MS);
      if (this.#target !== undefined) await this.#busy.for(GATHER_MS);
    }
    this.#sending = undefined;
  }
}

function detailsText(all: RequestDetails, gateway: string): string {
  const objects = all.objects?.toSorted((a, b) => Number(!a.error) - Number(!b.error)).slice(0, OBJECTS_MAX);
  const details: TracedDetails = { ...all, gateway, objects, objectCount: all.objects?.length };
  const text = JSON.stringify(details);
  if (Buffer.byteLength(text) <= DETAILS_BYTES_MAX) return text;
  return JSON.stringify({
    ...details,
    query: [],
    requestHeaders: [],
    responseHeaders: [],
    objects: undefined,
    statement: undefined,
  });
}
