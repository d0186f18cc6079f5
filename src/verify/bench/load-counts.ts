/** Counts per kind of operation and per node. Counts of other processes and intervals can be added. */
import { type ErrorCode, isErrorCode } from "../../core/base/errors.ts";
import { type CurvePoint, Latencies, type LatencySummary } from "./latency.ts";
import { KINDS, type OperationKind } from "./mix.ts";

export interface KindResult extends LatencySummary {
  /** Completed operations. Latencies, bytes and rates only cover these. */
  readonly count: number;
  /** Operations that failed, or may have failed: the sum of errorCodes, including `unknown`. */
  readonly errors: number;
  /** Operations with OUTCOME_UNKNOWN: they may or may not have been done. */
  readonly unknown: number;
  readonly errorCodes: Readonly<Partial<Record<ErrorCode, number>>>;
  /** Refused because of the file's state. Neither done nor an error. */
  readonly refused: number;
  readonly perSec: number;
  /** Content bytes written or read. */
  readonly bytes: number;
  readonly bytesPerSec: number;
  readonly percentiles: readonly CurvePoint[];
}

export interface NodeCounts {
  /** Puts and all other changes. */
  puts: number;
  gets: number;
}

export interface KindCountsWire {
  /** Null if no operation was completed. */
  readonly latencies: string | null;
  readonly maxUs: number;
  readonly bytes: number;
  readonly refused: number;
  readonly errorCodes: Readonly<Partial<Record<ErrorCode, number>>>;
}

/** The encoding for other processes. */
export interface LoadCountsWire {
  readonly kinds: Readonly<Partial<Record<OperationKind, KindCountsWire>>>;
  readonly nodes: Readonly<Record<string, NodeCounts>>;
}

export class KindCounts {
  /** Created when needed, because an empty histogram takes about 100 KB. */
  #latencies: Latencies | undefined;
  readonly errorCodes: Partial<Record<ErrorCode, number>> = {};
  bytes = 0;
  refused = 0;

  /** Undefined if no operation was completed. */
  get latencies(): Latencies | undefined {
    return this.#latencies;
  }

  get count(): number {
    return this.#latencies?.count ?? 0;
  }

  /** Done, refused or failed. */
  get ended(): number {
    return this.count + this.refused + this.errors;
  }

  get errors(): number {
    return Object.values(this.errorCodes).reduce((sum, count) => sum + count, 0);
  }

  done(latencyMs: number, bytes: number): void {
    this.#latencies ??= Latencies.empty();
    this.#latencies.record(latencyMs);
    this.bytes += bytes;
  }

  failed(code: ErrorCode, count = 1): void {
    this.errorCodes[code] = (this.errorCodes[code] ?? 0) + count;
  }

  add({ latencies, maxUs, bytes, refused, errorCodes }: KindCountsWire | KindCounts): void {
    if (latencies !== undefined && latencies !== null) {
      this.#latencies ??= Latencies.empty();
      this.#latencies.add(typeof latencies === "string" ? Latencies.decoded(latencies, maxUs) : latencies);
    }
    this.bytes += bytes;
    this.refused += refused;
    for (const [code, count] of Object.entries(errorCodes)) if (isErrorCode(code)) this.failed(code, count);
  }

  get maxUs(): number {
    return this.#latencies?.maxUs ?? 0;
  }

  wire(): KindCountsWire {
    const { maxUs, bytes, refused, errorCodes } = this;
    return { latencies: this.#latencies?.encoded() ?? null, maxUs, bytes, refused, errorCodes };
  }

  result(durationSec: number): KindResult {
    const { count, errors, errorCodes, refused, bytes } = this;
    const latencies = this.#latencies ?? Latencies.empty();
    return {
      count,
      errors,
      unknown: errorCodes.OUTCOME_UNKNOWN ?? 0,
      errorCodes,
      refused,
      perSec: perSecOf(count, durationSec),
      bytes,
      bytesPerSec: Math.round(perSecOf(bytes, durationSec)),
      ...latencies.summary(),
      percentiles: latencies.curve(),
    };
  }
}

/** Rounded to a tenth. 0 if no time has passed. */
export function perSecOf(count: number, durationSec: number): number {
  return durationSec > 0 ? Math.round((count / durationSec) * 10) / 10 : 0;
}

function ofEach<Value>(make: (kind: OperationKind) => Value): Record<OperationKind, Value> {
  return {
    put: make("put"),
    get: make("get"),
    ls: make("ls"),
    rm: make("rm"),
    create: make("create"),
    replace: make("replace"),
    restore: make("restore"),
  };
}

export class LoadCounts {
  readonly kinds: Readonly<Record<OperationKind, KindCounts>> = ofEach(() => new KindCounts());
  readonly #nodes = new Map<string, NodeCounts>();

  constructor(nodes: readonly string[]) {
    for (const node of nodes) this.#countsOf(node);
  }

  /** The inverse of `wire`. */
  static of(nodes: readonly string[], wire: LoadCountsWire): LoadCounts {
    const counts = new LoadCounts(nodes);
    for (const kind of KINDS) {
      const counted = wire.kinds[kind];
      if (counted !== undefined) counts.kinds[kind].add(counted);
    }
    counts.#addNodes(Object.entries(wire.nodes));
    return counts;
  }

  /** Counts a put or any other change. */
  put(latencyMs: number, node: string, bytes: number, kind: OperationKind = "put"): void {
    this.kinds[kind].done(latencyMs, bytes);
    this.#countsOf(node).puts++;
  }

  get(latencyMs: number, node: string, bytes: number): void {
    this.kinds.get.done(latencyMs, bytes);
    this.#countsOf(node).gets++;
  }

  ls(latencyMs: number): void {
    this.kinds.ls.done(latencyMs, 0);
  }

  refused(kind: OperationKind): void {
    this.kinds[kind].refused++;
  }

  error(kind: OperationKind, code: ErrorCode): void {
    this.kinds[kind].failed(code);
  }

  /** Number of completed operations. */
  get count(): number {
    return KINDS.reduce((sum, kind) => sum + this.kinds[kind].count, 0);
  }

  /** Adds the counts of another process or interval, including the histograms. */
  add(other: LoadCounts): void {
    for (const kind of KINDS) this.kinds[kind].add(other.kinds[kind]);
    this.#addNodes(other.#nodes);
  }

  wire(): LoadCountsWire {
    const ran = KINDS.filter((kind) => this.kinds[kind].ended > 0);
    return { kinds: Object.fromEntries(ran.map((kind) => [kind, this.kinds[kind].wire()])), nodes: this.perNode() };
  }

  operations(durationSec: number): Record<OperationKind, KindResult> {
    return ofEach((kind) => this.kinds[kind].result(durationSec));
  }

  perNode(): Record<string, NodeCounts> {
    return Object.fromEntries([...this.#nodes].sort(([a], [b]) => a.localeCompare(b, "en", { numeric: true })));
  }

  #addNodes(nodes: Iterable<readonly [string, NodeCounts]>): void {
    for (const [node, { puts, gets }] of nodes) {
      const counts = this.#countsOf(node);
      counts.puts += puts;
      counts.gets += gets;
    }
  }

  #countsOf(node: string): NodeCounts {
    let counts = this.#nodes.get(node);
    if (counts === undefined) {
      counts = { puts: 0, gets: 0 };
      this.#nodes.set(node, counts);
    }
    return counts;
  }
}
