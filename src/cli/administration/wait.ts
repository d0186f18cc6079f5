/** Waits for a change of the cluster (client/admin/goals.ts), and reports the progress on stderr. */

import { chunksOutOfReach, type Goal, untilReached } from "../../client/admin/goals.ts";
import { type Rebuild, untilSafeToWipe } from "../../client/admin/wipe-check.ts";
import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { typedName } from "../../core/base/path.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatCount } from "../../core/base/units.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import { formatMissingNodes } from "../../core/cluster/membership/missing-nodes.ts";
import { DOCTOR_EXAMPLES_MAX } from "../../core/doctor/finding.ts";
import type { Runtime } from "../../core/ports.ts";
import { NodeState, type StatusReply } from "../../core/wire/generated/messages.ts";
import type { Output } from "../output/output.ts";
import { adviseIfInterrupted } from "../process/signals.ts";

/** How many files are searched for those that cannot be read. */
const SEARCHED_FILES_MAX = 10_000;
/** The pause between two reports of progress is the time so far, within these bounds. Nobody watches a pipe. */
const REPORT_PAUSE = { msMin: 5_000, msMax: 60_000, msMaxInPipe: 900_000 };

export type WaitingClient = Pick<Client, "status" | "examine">;

export interface Progress {
  /** The lines that describe what is left to do. They are printed when they have changed. */
  readonly lines: (status: StatusReply) => readonly string[];
  /** The command that shows the progress after this one was interrupted. */
  readonly shownBy: string;
}

/** Resolves with the status that proves the goal. @throws QdfsError as untilReached */
export async function waitFor(client: WaitingClient, output: Output, goal: Goal, progress: Progress): Promise<StatusReply> {
  const { realRuntime } = await import("../../adapters/runtime/runtime.ts");
  const runtime = realRuntime("quiet");
  const say = progressPrinter(output, runtime);
  let hasSearched = false;
  const named = new Set<number>();
  const onProgress = async (status: StatusReply): Promise<void> => {
    say(progress.lines(status).join("\n"));
    const down = status.nodes.map(({ node }) => node).filter((node) => node.state === NodeState.DOWN && !isGone(node));
    if (down.some(({ number }) => !named.has(number))) output.notice(formatMissingNodes(down));
    for (const { number } of down) named.add(number);
    const isBlocked = lacksShards(status);
    const advice = isBlocked && !hasSearched ? await unreadableFiles(client) : [];
    if (advice.length > 0) output.notice(advice.join("\n"));
    hasSearched = Boolean(status.storage?.unreadable) && (hasSearched || advice.length > 0);
  };
  adviseIfInterrupted(`the cluster continues; \`${progress.shownBy}\` shows how much is left`);
  try {
    const status = () => client.status({ eventual: true });
    return await untilReached(goal, {
      status,
      runtime,
      onProgress,
      onTrouble: (why) => say(`waiting: ${why}`),
    });
  } finally {
    adviseIfInterrupted(undefined);
  }
}

/**
 * Waits until the data of dead DataNodes is rebuilt and, unless a loss is accepted, until their disks may be wiped.
 * @throws QdfsError as untilSafeToWipe
 */
export async function waitForRebuild(
  client: WaitingClient & Pick<Client, "scrub" | "refreshMap">,
  output: Output,
  rebuild: Rebuild & { readonly acceptLoss: boolean },
  progress: Progress,
): Promise<StatusReply> {
  if (rebuild.acceptLoss) return await waitFor(client, output, rebuild.goal, progress);
  const { realRuntime } = await import("../../adapters/runtime/runtime.ts");
  const runtime = realRuntime("quiet");
  const wait = async (goal: Goal): Promise<StatusReply> => {
    const status = await waitFor(client, output, goal, progress);
    await client.refreshMap(); // the new DataNodes are asked next
    return status;
  };
  const onProgress = progressPrinter(output, runtime);
  return await untilSafeToWipe({ runtime, wait, onProgress, scrub: (node, start) => client.scrub(node, { start }) }, rebuild);
}

/** Prints changed progress less and less often. A rebuild can take days, and its figures change with every status. */
export function progressPrinter(output: Pick<Output, "notice">, { clock }: Pick<Runtime, "clock">): (text: string) => void {
  const beganMs = clock.monotonicMs();
  const pauseMsMax = process.stderr.isTTY ? REPORT_PAUSE.msMax : REPORT_PAUSE.msMaxInPipe;
  let dueMs = beganMs;
  let printed = "";
  return (text) => {
    const nowMs = clock.monotonicMs();
    if (text === "" || text === printed || nowMs < dueMs) return;
    output.notice(text);
    printed = text;
    dueMs = nowMs + Math.min(pauseMsMax, Math.max(REPORT_PAUSE.msMin, nowMs - beganMs));
  };
}

/** Counts from before the newest map may be from a time when a DataNode was still starting. */
function lacksShards({ storage }: StatusReply): boolean {
  return Boolean(storage?.current) && chunksOutOfReach(storage) > 0;
}

/** Names the files with too few shards, because their chunks can be neither moved nor turned into copies. */
async function unreadableFiles(client: WaitingClient): Promise<readonly string[]> {
  const observations = await client.examine(SEARCHED_FILES_MAX).catch(ignoreFailure);
  const { fewShards = [], isAll = false } = observations?.files ?? {};
  const advice = "Chunks with too few shards stay as they are. Start the DataNodes that are down";
  const [first] = fewShards;
  if (first === undefined) {
    // The search may have found nothing because the shards are back. Purging would then destroy intact versions.
    const status = await client.status({ eventual: true }).catch(ignoreFailure);
    if (status === undefined || !lacksShards(status)) return [];
    return isAll
      ? [
          `${advice}. No current file has such a chunk, so it may belong to an old version or the trash. Only if \`qdfs doctor\` keeps reporting it, see \`qdfs help purge\``,
        ]
      : [`${advice}. \`qdfs doctor --limit K\` names their files, if K covers all files`];
  }
  const more = fewShards.length - DOCTOR_EXAMPLES_MAX;
  return [
    `${advice}. These files cannot be read:`,
    ...fewShards.slice(0, DOCTOR_EXAMPLES_MAX).map((path) => `  ${typedName(path)}`),
    ...(more > 0 ? [`  and ${formatCount(more)} more`] : []),
    `If the shards cannot be recovered, save the earlier versions that you need (see \`qdfs versions\`). Then delete each file with all its versions: ${shellCommand`qdfs rm ${typedName(first)}`}, then ${shellCommand`qdfs purge --trash ${typedName(first)}`}`,
  ];
}
