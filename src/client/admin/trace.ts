/** Reads the requests of all gateways from the SuperNodes (supernode/monitoring/trace-relay.ts), and says what may be missing. */

import { Pauses, pause } from "../../core/base/concurrency/sleep.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { codeOf, ignoreFailure, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { formatMany } from "../../core/base/units.ts";
import { MIB } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { ReadTraceReply, ReadTraceRequest, TracedRequest, TraceFilter } from "../../core/wire/generated/messages.ts";

/** A reader may fall behind by this much. Further requests are dropped. */
export const UNREAD_CHARS_MAX = 8 * MIB;
const UNREAD_NOTICES_MAX = 1_000;
const RETRY_MS = 500;
/** How often the map is fetched, to find SuperNodes that have joined. */
const MAP_MS = 10_000;
const END_MS = 500;

export type TraceNotice =
  | { readonly kind: "dropped"; readonly count: number; readonly message: string }
  /** Requests are missing from now on, are no longer missing, or were missing for a while. */
  | { readonly kind: "silent" | "heard" | "gap"; readonly message: string };

export type TraceEvent = TraceNotice | { readonly kind: "request"; readonly request: TracedRequest };

/** The SuperNodes, as a trace uses them. */
export interface TraceSources {
  readonly runtime: Pick<Runtime, "clock" | "timers" | "random">;
  addresses(): readonly string[];
  refreshAddresses(): Promise<unknown>;
  read(address: string, request: ReadTraceRequest): Promise<ReadTraceReply>;
}

interface Source {
  /** The last reply, unless the last call has failed. */
  reply?: ReadTraceReply | undefined;
  failure?: unknown;
  /** As in ReadTraceReply. Undefined until the first reply. */
  count?: number;
}

export class Trace {
  readonly #ports: TraceSources;
  readonly #filter: TraceFilter;
  readonly #sources = new Map<string, Source>();
  readonly #closed = new AbortController();
  readonly #waiting: Pauses;
  readonly #opened = Promise.withResolvers<void>();
  /** For each gateway process, whether it is heard, as far as the reader knows. Undefined until the trace is open. */
  #isHeard: ReadonlyMap<string, boolean> | undefined;
  #unread: TraceEvent[] = [];
  #unreadChars = 0;
  #unreadNotices = 0;
  #dropped = 0;
  #failure: { readonly error: unknown } | undefined;

  private constructor(ports: TraceSources, filter: Omit<TraceFilter, "id">) {
    this.#ports = ports;
    this.#filter = { ...filter, id: ports.runtime.random.hex(32) };
    this.#waiting = new Pauses(ports.runtime.timers);
  }

  /**
   * Resolves when each gateway is heard, or is known to be silent. The caller must close the trace.
   * @throws QdfsError ACCESS_DENIED, OVERLOADED; CLUSTER_UNREACHABLE: no SuperNode answers
   */
  static async open(ports: TraceSources, filter: Omit<TraceFilter, "id">): Promise<Trace> {
    const trace = new Trace(ports, filter);
    trace.#followMap().catch((error: unknown) => trace.#fail(error));
    await trace.#opened.promise;
    return trace;
  }

  /** The gateway processes that are heard. */
  get heard(): readonly string[] {
    return [...(this.#isHeard ?? [])].flatMap(([name, isHeard]) => (isHeard ? name : []));
  }

  /** Returns what has happened since the last call. Waits for at most `waitMs` if that is nothing. @throws as `open` */
  async take(waitMs: number): Promise<readonly TraceEvent[]> {
    if (this.#unread.length === 0 && this.#dropped === 0 && this.#failure === undefined) await this.#waiting.for(waitMs);
    if (this.#failure !== undefined) throw this.#failure.error;
    const [events, count] = [this.#unread, this.#dropped];
    [this.#unread, this.#unreadChars, this.#unreadNotices, this.#dropped] = [[], 0, 0, 0];
    if (count === 0) return events;
    const message = `up to ${formatMany(count, "request")} could not be passed on in time, and are missing from this trace`;
    return [...events, { kind: "dropped", count, message }];
  }

  /** Lets the gateways stop collecting. Otherwise they do so after a few seconds. */
  async close(): Promise<void> {
    if (this.#closed.signal.aborted) return;
    this.#closed.abort();
    this.#waiting.end();
    const request = { filter: this.#filter, isLast: true };
    const ended = [...this.#sources].map(
      ([address, { reply }]) => reply && this.#ports.read(address, request).catch(ignoreFailure),
    );
    await withTimeout(this.#ports.runtime.timers, END_MS, Promise.all(ended));
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#opened.reject(error);
    void this.close();
  }

  async #followMap(): Promise<void> {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      for (const address of this.#ports.addresses()) {
        if (this.#sources.has(address)) continue;
        const source: Source = {};
        this.#sources.set(address, source);
        this.#follow(address, source).catch((error: unknown) => this.#fail(error));
      }
      await pause(this.#ports.runtime.timers, MAP_MS, signal);
      if (!signal.aborted) await this.#ports.refreshAddresses().catch(ignoreFailure);
    }
  }

  async #follow(address: string, source: Source): Promise<void> {
    const { signal } = this.#closed;
    do {
      try {
        this.#received(address, source, await this.#ports.read(address, { filter: this.#filter }));
      } catch (error) {
        if (!isOperatingFailure(error) || codeOf(error) === "ACCESS_DENIED" || codeOf(error) === "OVERLOADED") throw error;
        const message = `the SuperNode at ${address} does not answer, so requests may be missing: ${messageOf(error)}`;
        if (source.failure === undefined) this.#notify({ kind: "silent", message });
        [source.reply, source.failure] = [undefined, error];
      }
      this.#compareCoverage();
      if (source.failure !== undefined) await pause(this.#ports.runtime.timers, RETRY_MS, signal);
    } while (!signal.aborted && this.#ports.addresses().includes(address));
    this.#sources.delete(address);
  }

  #received(address: string, source: Source, reply: ReadTraceReply): void {
    if (source.failure !== undefined) this.#notify({ kind: "heard", message: `the SuperNode at ${address} answers again` });
    else if (reply.isNew && source.count !== undefined)
      this.#notify({ kind: "gap", message: "the trace was interrupted, so requests may be missing" });
    // This also counts the requests of a reply that was lost.
    this.#dropped += Math.max(0, reply.count - (reply.isNew ? 0 : (source.count ?? 0)) - reply.requests.length);
    Object.assign(source, { reply: { ...reply, requests: [] }, failure: undefined, count: reply.count });
    for (const request of reply.requests) {
      if (this.#unreadChars >= UNREAD_CHARS_MAX) this.#dropped += 1;
      else this.#unread.push({ kind: "request", request });
      this.#unreadChars += request.details.length;
    }
    if (this.#unread.length > 0 || this.#dropped > 0) this.#waiting.end();
  }

  /** A gateway that has restarted, or has turned to another SuperNode, is known twice. It is heard if either entry says so. */
  #compareCoverage(): void {
    const sources = [...this.#sources.values()];
    const all = (state: "heard" | "awaited" | "silent") => new Set(sources.flatMap(({ reply }) => reply?.[state] ?? []));
    const [heard, before] = [all("heard"), this.#isHeard];
    const awaited = all("awaited").difference(heard);
    if (before === undefined) {
      const failure = sources.every((one) => one.failure !== undefined) && sources[0]?.failure;
      if (failure) throw failure;
      if (awaited.size > 0 || sources.some((one) => (one.reply ?? one.failure) === undefined)) return;
      this.#opened.resolve();
    }
    const now = new Map([...(before ?? [])].filter(([name]) => awaited.has(name)));
    for (const name of all("silent").difference(awaited).union(heard)) {
      const isHeard = heard.has(name);
      now.set(name, isHeard);
      if (isHeard === before?.get(name)) continue;
      if (!isHeard) this.#notify({ kind: "silent", message: `the gateway ${name} cannot be heard, so its requests are missing` });
      else if (before !== undefined) this.#notify({ kind: "heard", message: `the gateway ${name} is heard from now on` });
    }
    this.#isHeard = now;
  }

  #notify(notice: TraceNotice): void {
    if (this.#unreadNotices++ < UNREAD_NOTICES_MAX) this.#unread.push(notice);
    this.#waiting.end();
  }
}
