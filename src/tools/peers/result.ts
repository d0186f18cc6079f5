/** The figures of a run. They are written as JSON, and the documents are generated from them. */
import { medianOf } from "../../base/median.ts";
import type { Fault } from "./failure.ts";
import type { Way } from "./system.ts";

export type Kind = "put" | "get";

/** One kind of load. */
export interface Cell {
  readonly system: string;
  readonly way: Way;
  readonly kind: Kind;
  readonly inFlight: number;
}

/** What one load measured. */
export interface Figures {
  readonly perSec: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Operations that failed. They do not count in the other figures. */
  readonly failed: number;
  /** Written by all servers, per operation. Null if the platform does not say. */
  readonly writtenBytes: number | null;
}

export type Sample = Cell & Figures;

export interface SystemFacts {
  readonly name: string;
  readonly version: string;
  readonly copies: string;
  readonly flushes: boolean;
  /** All servers together. Null if the platform does not say. */
  readonly idleMib: number | null;
  readonly loadedMib: number | null;
  /** The longest time between two acknowledged puts. Missing if the system has a single storage process. */
  readonly longestWaitMs: Readonly<Partial<Record<Fault, number>>>;
}

export interface Result {
  /** `2026-12-24` */
  readonly date: string;
  readonly commit: string;
  readonly machine: string;
  readonly rounds: number;
  /** The size of each object. */
  readonly sizeBytes: number;
  readonly durationMs: number;
  readonly awayMs: number;
  readonly systems: readonly SystemFacts[];
  readonly loads: readonly Sample[];
}

/** `put, 32 in flight` */
export function titleOf({ kind, inFlight }: Cell): string {
  return `${kind}, ${inFlight} in flight`;
}

/** The medians of all samples of the same cell, in the order of the first ones. Failures are added up. */
export function mediansOf(samples: readonly Sample[]): readonly Sample[] {
  const cells = Map.groupBy(samples, ({ system, way, kind, inFlight }) => `${system} ${way} ${kind} ${inFlight}`);
  return [...cells.values()].flatMap((same) => {
    const [first] = same;
    if (first === undefined) return [];
    const median = (figure: (sample: Sample) => number) => medianOf(same.map(figure));
    return [
      {
        ...first,
        perSec: median(({ perSec }) => perSec),
        p50Ms: median(({ p50Ms }) => p50Ms),
        p99Ms: median(({ p99Ms }) => p99Ms),
        failed: same.reduce((sum, { failed }) => sum + failed, 0),
        writtenBytes: first.writtenBytes === null ? null : median(({ writtenBytes }) => writtenBytes ?? Number.NaN),
      },
    ];
  });
}
