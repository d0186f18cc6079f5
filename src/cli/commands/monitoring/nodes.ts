import { Command } from "clipanion";
import { Exit } from "../../../core/base/errors.ts";
import { tableLines } from "../../../core/base/table.ts";
import { formatRebalance, formatUnconfirmed, nodeColumns, nodeNews, nodeRow } from "../../../core/views/cluster.ts";
import type { StatusReply } from "../../../core/wire/generated/messages.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { watchFlag } from "../../flags/options.ts";
import { type Moment, show } from "../../output/live.ts";
import type { Output } from "../../output/output.ts";

export class NodesCommand extends ClientCommand {
  static override paths = [["nodes"]];
  static override usage = Command.Usage({
    details: `
      Lists the DataNodes.

      \`bytes\` is what the DataNode stores, including old versions, the trash, shards and its database. With --json, the field is
      \`usedBytes\`. \`files\` counts the files that it should hold, even while it is down; \`qdfs ls -r --node\` checks which
      of them it does hold. The chunks of large files are spread over all DataNodes.

      \`home\` is the number of partitions whose writes this DataNode coordinates. The home of a partition is its first replica
      that is up and has free space. With --json, the field is \`leads\`.

      \`phi\` is the suspicion level of the failure detector: the higher it is, the less likely the DataNode is still alive (2 =
      suspect, 8 = down).

      \`flaps\` counts how often the DataNode went down recently. From the third time on, it is held back until it has been up
      for a while: it still serves, but other DataNodes are preferred.

      Without a terminal, --watch prints a DataNode again when it goes up or down, has caught up, is repaired or empty, or runs
      another version. Changes of its load or free disk space do not print it again.
    `,
    examples: [
      ["All DataNodes", "$0 nodes"],
      ["Watch them go up and down", "$0 nodes --watch"],
      ["For scripts, one line per DataNode", "$0 nodes --json"],
    ],
  });

  readonly watch = watchFlag();
  protected override readonly reportsOutage = true;

  override async run(output: Output): Promise<Exit> {
    return await this.withClient(async (client) => {
      const read = async () => momentOf(await client.status({ eventual: this.watch }), this.watch, output.options.json);
      await show(output, { read }, this.watch);
      return Exit.DONE;
    });
  }
}

function momentOf({ nodes, rebalance }: StatusReply, isWatched: boolean, isJson: boolean): Moment {
  if (nodes.length === 0) return { rows: [], remarks: { empty: "no DataNode has joined yet" } };
  const all = nodes.map(nodeRow);
  // A watch needs one line for each DataNode. Otherwise the last row takes the lines that a narrow terminal adds.
  const [title, ...lines] = tableLines(all, nodeColumns(all), isWatched ? Number.POSITIVE_INFINITY : undefined);
  const rows = all.map((node, index) => ({
    key: node.id,
    json: node,
    words: lines.slice(index, index === all.length - 1 ? undefined : index + 1).join("\n"),
    news: nodeNews(node),
  }));
  const remarks = {
    ...(!isJson && formatUnconfirmed(all)),
    ...(rebalance && { rebalance: formatRebalance(rebalance).join("\n") }),
  };
  return { title, rows, remarks };
}
