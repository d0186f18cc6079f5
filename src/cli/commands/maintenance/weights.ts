import { Command, Option } from "clipanion";
import { Exit } from "../../../core/base/errors.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { formatCount, formatDuration, formatMany, formatSize } from "../../../core/base/units.ts";
import type { NodeWeight, SetWeightsReply } from "../../../core/wire/generated/messages.ts";
import { formatWaits, waitsOf } from "../../administration/plan-waits.ts";
import { ignoreSpaceFlag } from "../../administration/room-check.ts";
import { setWeights, withWeightsOf } from "../../administration/set-weights.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { isBySize } from "../../flags/weights-rule.ts";
import { type Output, table } from "../../output/output.ts";

export class WeightsCommand extends ClientCommand {
  static override paths = [["weights"]];
  static override usage = Command.Usage({
    details: `
      Sets the weights of all DataNodes, which decide their shares of the data. The cluster then rebalances in the background.
      \`qdfs nodes\` shows the current weights.

      With \`qdfs weights size\`, disks of unequal size fill evenly, as far as the copies of a file can still go to different
      machines and disks. The size of a DataNode is that of its file system, or its --capacity. DataNodes that join later get a
      weight by their size, too, and --weight has no effect. Existing weights never change by themselves, so run the command
      again after you have resized a disk. A cluster that \`qdfs server\` creates from a list of directories has this rule from
      the start.

      With \`qdfs weights equal\`, every weight becomes 1. The --weight of a DataNode applies again from its next start.
    `,
    examples: [
      ["Show what weights by size would gain, and how much would move", "$0 weights size --dry-run"],
      ["Let the disks fill evenly", "$0 weights size"],
    ],
  });

  readonly rule = Option.String({ name: "RULE" });
  readonly dryRun = Option.Boolean("--dry-run", false, { description: "show the plan and do nothing" });
  readonly ignoreSpace = ignoreSpaceFlag();

  protected override readonly mutates = true;
  protected override readonly changesCluster = true;

  override async run(output: Output): Promise<Exit> {
    const { rule, dryRun } = this;
    const bySize = isBySize(rule);
    const [reply, waitsFor] = await this.withClient(async (client) => {
      const plan = await setWeights(client, output, { bySize, dryRun }, { onlyWarn: this.ignoreSpace });
      return [plan, await waitsOf(client, (map) => withWeightsOf(plan, map))] as const;
    });
    const nodes = reply.nodes.map((row) => ({ ...row, node: nodeName(row.node) }));
    output.row({ ...reply, nodes, limiting: nodeName(reply.limiting), rule, dryRun }, formatWeights(reply, waitsFor, dryRun));
    return Exit.DONE;
  }
}

function formatWeights(reply: SetWeightsReply, waitsFor: readonly string[], dryRun: boolean): string {
  const { nodes, fitsBytes, fitsBytesBefore, limiting, partitions, sizeBytes, aboutMs } = reply;
  const total = nodes.reduce((sum, { share }) => sum + share, 0);
  const percent = (share: number): string => `${((100 * share) / total).toFixed(1)}%`;
  const rows = table<NodeWeight>(nodes, [
    { title: "node", cell: ({ node }) => nodeName(node) },
    { title: "size", cell: ({ capacityBytes }) => formatSize(capacityBytes), right: true },
    { title: "old weight", cell: ({ weightBefore }) => formatCount(weightBefore), right: true },
    { title: "new weight", cell: ({ weight }) => formatCount(weight), right: true },
    { title: "old share", cell: ({ shareBefore }) => percent(shareBefore), right: true },
    { title: "new share", cell: ({ share }) => percent(share), right: true },
  ]);
  const moves = `${formatMany(partitions, "partition")} to move, about ${formatSize(sizeBytes)} and ${formatDuration(aboutMs)}`;
  return [
    rows,
    `${formatSize(fitsBytes)} of files fit until the first disk (${nodeName(limiting)}) is full; with the old weights, ${formatSize(fitsBytesBefore)}`,
    partitions === 0 ? "no partition has to move" : moves + formatWaits(waitsFor),
    dryRun ? "nothing was changed" : "the weights are set; `qdfs status` shows the rebalancing",
  ].join("\n");
}
