/** The progress and the results of `qdfs salvage`, for people. */

import type { DataDir } from "../../adapters/storage/data-dir.ts";
import type { Loss } from "../../adapters/storage/salvage/loss.ts";
import type { RunStep } from "../../adapters/storage/salvage/rebuild.ts";
import type { SalvageResult } from "../../adapters/storage/salvage/salvage.ts";
import { nodeName } from "../../core/base/ids.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { andList, oneLine } from "../../core/base/text.ts";
import { formatCount } from "../../core/base/units.ts";
import type { Output } from "./output.ts";
import { startProgress } from "./progress.ts";

/** The work is synchronous, so it pauses this often for the progress line, signals and the garbage collector. */
const PAUSE_EVERY_MS = 20;

export function stepsWithProgress(output: Output): RunStep {
  return async (label, unit, total, work) => {
    if (!output.options.json && process.stderr.isTTY !== true) output.notice(label);
    const progress = startProgress(output, label, unit, total);
    let pauseAtMs = 0;
    try {
      for (const amount of work) {
        progress.advance(amount);
        if (performance.now() < pauseAtMs) continue;
        await new Promise(setImmediate);
        pauseAtMs = performance.now() + PAUSE_EVERY_MS;
      }
    } finally {
      progress.stop();
    }
  };
}

function remarkOn({ kind, state, version, deleted, hasOldVersions }: Loss): string {
  if (kind === "version") return `version ${version}`;
  if (hasOldVersions)
    return `${deleted ? "it was deleted; " : ""}old versions are intact: \`qdfs repair --give-up\` recovers them before a restore`;
  if (deleted) return state === "lost" ? "it was deleted; this affects its old versions" : "it was deleted, and may be back";
  if (kind !== "users" && kind !== "keys") return "";
  const what = kind === "users" ? "users, groups and their policies" : "access keys";
  if (state !== "older") return `all ${what}; their names were only in this record`;
  return `it is not known which ${what} had changed; revoked keys may work again`;
}

export function formatLoss(loss: Loss): string {
  const remark = remarkOn(loss);
  return `${loss.state.padEnd(7)}  ${loss.kind.padEnd(8)}  ${oneLine(loss.path)}${remark && `  (${remark})`}`;
}

export function formatSalvage({ key, identity }: DataDir, result: SalvageResult): string {
  const { records, losses, unknown, notes, needs, changed, original } = result;
  const isComplete = losses === 0 && unknown.length === 0;
  const lines = [`Intact records: ${formatCount(records)}. Named losses: ${formatCount(losses)}`, ...unknown, ...notes];
  if (needs.includes("--accept-loss"))
    lines.push(
      `If other disks have intact copies, use \`${shellCommand`qdfs replace ${nodeName(identity.node)}`}\` instead, which loses nothing`,
    );
  if (changed) {
    lines.push(`The new database is in place. The original is in ${original}`);
    if (losses > 0)
      lines.push(
        key ? "Save this list: an encrypted store keeps no names in the clear" : "The losses are listed there in lost.jsonl",
      );
    const restore = isComplete ? "" : " bring back what was lost with `qdfs restore-backup`,";
    lines.push(`Start the server,${restore} and then run \`qdfs confirm-restore\``);
  } else lines.push(`Nothing was changed${needs.length > 0 ? `. The salvage needs ${andList(needs)}` : ""}`);
  return lines.map((line) => `${line}.`).join("\n");
}
