/** The warnings of commands that delete whole buckets. They never prompt, and never make the command fail. */

import type { Client } from "../../client/connect.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { ROOT } from "../../core/base/path.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { oneLine } from "../../core/base/text.ts";
import { isoTime } from "../../core/base/units.ts";
import { describeLeftover, leftoverRemedies } from "../../core/bucket-settings/leftover.ts";
import { isKeeping } from "../../core/cluster/retention/mirror-keep.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { Buckets } from "../../frontends/buckets/buckets.ts";
import { leftoversAmong, mayReadSettings } from "../../frontends/buckets/leftovers.ts";
import { statusOf } from "../../frontends/buckets/versions.ts";
import type { Output } from "../output/output.ts";
import { type ClusterChoice, sameClusterFlags } from "./same-cluster.ts";

/** The longest wait for the slowest clock of the DataNodes. */
const CLOCK_WAIT_MS_MAX = 1_000;

export interface Deletion extends ClusterChoice {
  readonly dryRun: boolean;
}

/** Call this before the first change. `what` is the object of "this command deletes". */
export async function warnOfEmptying(client: Client, output: Output, deletion: Deletion, what: string): Promise<void> {
  const { withoutTrash = [], isComplete = false } = (await checkTrash(client).catch(ignoreFailure)) ?? {};
  const lines = [`warning: this command ${deletion.dryRun ? "would delete" : "deletes"} ${what}`];
  if (client.map.policy.keepVersions === 0) lines.push("The cluster has no trash, because it runs with --keep-versions 0.");
  if (withoutTrash.length > 0)
    lines.push(`Files cannot be restored in these buckets, which have no trash: ${withoutTrash.join(", ")}`);
  if (!isComplete) lines.push("The settings of some buckets cannot be read, so they may have no trash.");
  const undo = deletion.dryRun
    ? undefined
    : shellCommand`qdfs restore ${sameClusterFlags(deletion)} -r --at ${await timeBeforeChanges(client)} /`;
  if (undo !== undefined) lines.push(`To bring the files back from the trash: ${undo}`);
  output.warning(lines.map(oneLine).join("\n  "), { emptied: ROOT, withoutTrash, undo });
}

/** Call this after deleting the top-level directories that have these names. */
export async function warnOfLeftovers(
  client: Client,
  output: Output,
  deletion: Deletion,
  names: readonly string[],
): Promise<void> {
  for (const leftover of await leftoversAmong(client, await quietRuntime(), names, deletion.dryRun)) {
    const fix = leftoverRemedies(leftover, sameClusterFlags(deletion));
    const lines = [`warning: ${describeLeftover(leftover, deletion.dryRun)}`, ...fix];
    output.warning(lines.join("\n  "), { bucket: leftover.name, leftSettings: leftover.settings, fix });
  }
}

async function checkTrash(client: Client): Promise<{ readonly withoutTrash: readonly string[]; readonly isComplete: boolean }> {
  const buckets = new Buckets(client, await quietRuntime());
  const hasTrash = async (name: string): Promise<boolean> => {
    const { hasNoTrash, versioned = [], keep } = (await buckets.readSettings(name)) ?? {};
    if (statusOf(versioned) === "Enabled" || isKeeping(keep, client.timeMs())) return true;
    return !hasNoTrash && client.map.policy.keepVersions > 0;
  };
  const listing = client.list(ROOT);
  const names: string[] = [];
  for await (const { path, directory } of listing) if (directory && !path.includes("/", 1)) names.push(path.slice(1));
  const answers = new Map<string, boolean | undefined>();
  await forEachConcurrently(names, FILES_IN_FLIGHT, async (name) => {
    if (mayReadSettings(client, name)) answers.set(name, await hasTrash(name).catch(ignoreFailure));
  });
  return {
    withoutTrash: names.filter((name) => answers.get(name) === false),
    isComplete: listing.incomplete === "" && names.every((name) => answers.get(name) !== undefined),
  };
}

/** Returns the present cluster time once every DataNode's clock has passed it, so that all deletions get a later date. */
async function timeBeforeChanges(client: Client): Promise<string> {
  const { slowestMs, fastestMs } = await client.clocks();
  const waitMs = Math.min(fastestMs - slowestMs, CLOCK_WAIT_MS_MAX);
  await sleep((await quietRuntime()).timers, waitMs + 1);
  return `${isoTime(slowestMs + waitMs)}`;
}

async function quietRuntime(): Promise<Runtime> {
  return (await import("../../adapters/runtime/runtime.ts")).realRuntime("quiet");
}
