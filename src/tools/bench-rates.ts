/** The fields of a `qdfs bench --json` result that the tools read. Tools only use the executable's output, as users do. */

export interface KindRates {
  readonly count: number;
  readonly errors: number;
  readonly perSec: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}
