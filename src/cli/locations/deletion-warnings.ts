/** The warnings of commands that delete or move whole buckets. They never prompt, and never make the command fail. */

import type { Clocks } from "../../client/admin/examine.ts";
import type { Client } from "../../client/connect.ts";
import { type FileAccess, isDirect } from "../../client/file-access.ts";
import { covers } from "../../core/access/table.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT, typedName } from "../../core/base/path.ts";
import { bucketName } from "../../core/base/register-name.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { oneLine } from "../../core/base/text.ts";
import { isoTime } from "../../core/base/units.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { Buckets } from "../../frontends/buckets/buckets.ts";
import { keepsDeleted } from "../../frontends/buckets/keeping.ts";
import { ambiguityOf } from "../../frontends/past/coverage.ts";
import { isDirectory } from "../../host/sync/existence.ts";
import type { Output } from "../output/output.ts";
import { looksLikePattern } from "./patterns.ts";
import { type ClusterChoice, sameClusterFlags } from "./same-cluster.ts";
import type { Paths } from "./top-directory.ts";

/** The longest wait for the slowest clock of the DataNodes. Clocks that differ more may still be changing. */
const CLOCK_WAIT_MS_MAX = 1_000;

export interface Deletion extends ClusterChoice {
  readonly dryRun: boolean;
}

interface Move {
  readonly what: string;
  readonly sources: Paths;
  readonly to: Path;
}

interface TrashCheck {
  readonly withoutTrash: readonly string[];
  readonly isComplete: boolean;
  readonly mayKeepAny: boolean;
}

/** Call this before the first change. `what` is the object of "this command deletes". */
export async function warnOfEmptying(client: FileAccess, output: Output, deletion: Deletion, what: string): Promise<void> {
  const headline = `warning: this command ${deletion.dryRun ? "would delete" : "deletes"} ${what}`;
  if (isDirect(client)) return await warnWithRestore(client, output, deletion, headline);
  const lines = [headline, "With --grpc, the settings of buckets cannot be read, so they may have no trash."];
  if (!deletion.dryRun)
    lines.push(
      "To bring the files back, run this on a machine that reaches all ports of this cluster: qdfs restore -r /",
      "That restores the whole trash, including files that were deleted earlier. Preview it with --dry-run.",
    );
  output.warning(lines.join("\n  "), { emptied: ROOT });
}

/** Call this before the first change. Moving back is the better undo, because it needs no trash and leaves no copies. */
export async function warnOfMoving(client: Client, output: Output, deletion: Deletion, move: Move): Promise<void> {
  const headline = oneLine(
    `warning: this command ${deletion.dryRun ? "would move" : "moves"} ${move.what}, to ${typedName(move.to)}`,
  );
  if (deletion.dryRun) return output.warning(headline, { emptied: ROOT });
  if (!(await canMoveBack(client, move).catch(ignoreFailure)))
    return await warnWithRestore(client, output, deletion, headline, ["--moved"]);
  // The files return to buckets that may be public, as they were before.
  const undo = shellCommand`qdfs mv ${sameClusterFlags(deletion)} --accept-wider-access ${`${move.to}/*`} /`;
  output.warning(`${headline}\n  To move the files back: ${oneLine(undo)}`, { emptied: ROOT, undo });
}

/** Whether the target will hold only entries of the top directory, and a pattern can name them. */
async function canMoveBack(client: Client, { sources, to }: Move): Promise<boolean> {
  if (sources.length < 2 || typedName(to) !== to || looksLikePattern(to)) return false;
  return sources.every(({ path }) => !path.includes("/", 1)) && !(await isDirectory(client, to));
}

/** `trashFlags` make `restore -r` find the files without a time. */
async function warnWithRestore(
  client: Client,
  output: Output,
  deletion: Deletion,
  headline: string,
  trashFlags: readonly string[] = [],
): Promise<void> {
  const { withoutTrash = [], isComplete = false, mayKeepAny = true } = (await checkTrash(client).catch(ignoreFailure)) ?? {};
  const lines = [headline];
  if (client.map.policy.keepVersions === 0) lines.push("The cluster has no trash, because it runs with --keep-versions 0.");
  if (withoutTrash.length > 0)
    lines.push(`Files cannot be restored in these buckets, which have no trash: ${withoutTrash.join(", ")}`);
  if (!isComplete) lines.push("The settings of some buckets cannot be read, so they may have no trash.");
  if (!mayKeepAny) lines.push("The trash will keep none of these files.");
  let undo: string | undefined;
  if (mayKeepAny && !deletion.dryRun) {
    const time = await timeBeforeChanges(client);
    undo = shellCommand`qdfs restore ${sameClusterFlags(deletion)} -r ${time === undefined ? trashFlags : ["--at", time]} /`;
    lines.push(
      `To bring the files back: ${undo}`,
      time === undefined
        ? "The servers' clocks are unreliable, so that restores the whole trash, and no overwritten files. See `qdfs doctor`."
        : "That also reverts later changes in all buckets, but leaves new files. Preview it with --dry-run.",
    );
  }
  output.warning(lines.map(oneLine).join("\n  "), { emptied: ROOT, withoutTrash, undo });
}

/** A token for a part of a bucket may not, and its attempt would appear as a refusal in the audit log. */
function mayReadSettings({ grant }: Client, name: string): boolean {
  return !grant || covers(grant, bucketName(`/${name}`));
}

async function checkTrash(client: Client): Promise<TrashCheck> {
  const buckets = new Buckets(client, await quietRuntime());
  const hasTrash = async (name: string): Promise<boolean> => keepsDeleted(client, await buckets.readSettings(name));
  const names: string[] = [];
  let keepsTopFile = false;
  for await (const { path, directory } of client.list(ROOT)) {
    if (directory && !path.includes("/", 1)) names.push(path.slice(1));
    else keepsTopFile = client.map.policy.keepVersions > 0;
  }
  const answers = new Map<string, boolean | undefined>();
  await forEachConcurrently(names, FILES_IN_FLIGHT, async (name) => {
    if (mayReadSettings(client, name)) answers.set(name, await hasTrash(name).catch(ignoreFailure));
  });
  return {
    withoutTrash: names.filter((name) => answers.get(name) === false),
    isComplete: names.every((name) => answers.get(name) !== undefined),
    mayKeepAny: keepsTopFile || names.some((name) => answers.get(name) !== false),
  };
}

/** Returns the present cluster time once every DataNode's clock has passed it, so that all deletions get a later date. */
async function timeBeforeChanges(client: Client): Promise<string | undefined> {
  const clocks = await client.clocks();
  if (!canUndoByTime(clocks)) return undefined;
  await sleep((await quietRuntime()).timers, clocks.fastestMs - clocks.slowestMs + 1);
  return `${isoTime(clocks.fastestMs)}`;
}

/** Only the time of the fastest clock includes all recent files. The others must reach it soon, and `restore` must accept it. */
function canUndoByTime(clocks: Clocks): boolean {
  return clocks.fastestMs - clocks.slowestMs <= CLOCK_WAIT_MS_MAX && ambiguityOf(clocks, clocks.fastestMs) === undefined;
}

async function quietRuntime(): Promise<Runtime> {
  return (await import("../../adapters/runtime/runtime.ts")).realRuntime("quiet");
}
