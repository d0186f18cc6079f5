/** A table of what operations cost, in Markdown for docs/performance.md. */
import { medianOf } from "../../../base/median.ts";
import { markdownTable } from "../../markdown.ts";

/** What one operation cost on average, in one run. */
export interface Spent {
  readonly operation: string;
  readonly inFlight: number;
  /** By name, with the unit. */
  readonly costs: Readonly<Record<string, number>>;
}

/** A cell has the median of all runs, for each number of operations in flight. */
export function budgetTable(runs: readonly Spent[]): readonly string[] {
  const operations = [...new Set(runs.map(({ operation }) => operation))];
  const inFlight = [...new Set(runs.map((run) => run.inFlight))];
  const cell = (operation: string, cost: string) =>
    inFlight
      .map((count) => runs.filter((run) => run.operation === operation && run.inFlight === count))
      .map((same) => figure(medianOf(same.map(({ costs }) => costs[cost] ?? Number.NaN))))
      .join("; ");
  const costs = Object.keys(runs[0]?.costs ?? {});
  return markdownTable(
    [`${inFlight.join("; ")} in flight`, ...operations],
    costs.map((cost) => [cost, ...operations.map((operation) => cell(operation, cost))]),
  );
}

/** Three significant digits, and at most two decimal places. */
function figure(value: number): string {
  return String(Number(value.toFixed(value >= 100 ? 0 : value >= 10 ? 1 : 2)));
}
