/** `--memory`: the memory budget of a command and all its child processes. */
import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import {
  type MemoryRole,
  memoryBytesMin,
  type ProcessCounts,
  setProcessMemory,
  shareOf,
} from "../../core/base/memory/memory-budget.ts";
import { formatMany, formatSize, parseSize } from "../../core/base/units.ts";
import { MIB } from "../../core/limits.ts";
import { type AvailableMemory, availableMemory } from "../../host/supervisor/machine-limits.ts";
import type { Output } from "../output/output.ts";
import { collectGarbageNear } from "../process/memory-watch.ts";

/** A container's limit also counts socket buffers, the page cache and the executable, so the default leaves room for them. */
const OF_LIMIT = 0.8;
const OF_MACHINE = 0.5;

export function memoryOption() {
  return Option.String("--memory", {
    description: `SIZE memory budget for all processes of this command, as in 512MiB (default: ${100 * OF_LIMIT}% of the container's limit, else ${100 * OF_MACHINE}% of the machine's memory)`,
  });
}

interface Budget {
  readonly budgetBytes: number;
  readonly warning?: string;
}

/** @throws QdfsError BAD_USAGE: the typed size is malformed or too small */
export function budgetOf(typed: string | undefined, counts: ProcessCounts, { sizeBytes, isLimit }: AvailableMemory): Budget {
  const bytesMin = memoryBytesMin(counts);
  const needs = `the minimum for ${formatCounts(counts)} is ${bytesMin / MIB}MiB`;
  const has = `${isLimit ? "the memory limit is" : "this machine has"} ${formatSize(sizeBytes)}`;
  const risk = "The system may kill the server under load";
  if (typed === undefined) {
    const budgetBytes = Math.max(bytesMin, Math.floor(sizeBytes * (isLimit ? OF_LIMIT : OF_MACHINE)));
    return sizeBytes < bytesMin ? { budgetBytes, warning: `${has}, but ${needs}. ${risk}` } : { budgetBytes };
  }
  const budgetBytes = parseSize(typed);
  if (budgetBytes < bytesMin) {
    const hint = /^\d+$/.test(typed)
      ? "a number without a unit means bytes; add one, as in 512MiB"
      : `${typed} is ${formatSize(budgetBytes)}`;
    throw new QdfsError("BAD_USAGE", `--memory ${typed} is too small: ${needs}`, /\d$|[mg]b$/i.test(typed) ? { hint } : {});
  }
  if (budgetBytes <= sizeBytes) return { budgetBytes };
  return { budgetBytes, warning: `--memory is ${formatSize(budgetBytes)}, but ${has}. ${risk}` };
}

/** The budget before it is known which processes share it. @throws QdfsError BAD_USAGE */
export function budgetBytesOf(typed: string | undefined): number {
  return budgetOf(typed, {}, availableMemory()).budgetBytes;
}

function formatCounts({ gateway = 0, datanode = 0, supernode = 0 }: ProcessCounts): string {
  const named = Object.entries({ gateway, DataNode: datanode, SuperNode: supernode }).filter(([, count]) => count > 0);
  const list = named.map(([name, count]) => formatMany(count, name)).join(", ");
  return list.replace(/, (?=[^,]*$)/, " and ");
}

/**
 * Divides the budget, and applies the share of this process, whose role is `own`. Returns a function that gives the value of
 * `--memory` for a child process.
 * @throws QdfsError BAD_USAGE
 */
export function applyMemory(
  typed: string | undefined,
  own: MemoryRole,
  counts: ProcessCounts,
  output: Output,
): (child: MemoryRole) => string {
  const { budgetBytes, warning } = budgetOf(typed, counts, availableMemory());
  if (warning !== undefined) output.notice(warning);
  const ownBytes = shareOf(own, budgetBytes, counts);
  setProcessMemory(own, ownBytes);
  collectGarbageNear(ownBytes);
  return (child) => `${Math.floor(shareOf(child, budgetBytes, counts) / MIB)}MiB`;
}
