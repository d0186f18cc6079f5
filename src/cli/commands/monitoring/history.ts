import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { parseDuration } from "../../../core/base/units.ts";
import { parseNodeSelector } from "../../../core/cluster/membership/node-names.ts";
import { HISTORY_COLUMNS, historyRows } from "../../../core/views/history.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { parseLocally } from "../../flags/relative-disk.ts";
import { type Output, table } from "../../output/output.ts";

const SINCE_DEFAULT = "5m";

export class HistoryCommand extends ClientCommand {
  static override paths = [["history"]];
  static override usage = Command.Usage({
    details: `
      Shows past load and latency. \`p50\` is the median latency of reads or writes, and \`p99\` is the 99th percentile. Both
      are measured at the DataNode, so they include neither the network time to the client nor the transfer of the chunks of
      large files.

      The SuperNode keeps 15 minutes at a resolution of 5 seconds, and a day at a resolution of a minute. The history is lost
      when the SuperNode restarts or fails over.
    `,
    examples: [
      ["The last five minutes", "$0 history"],
      ["One DataNode since yesterday", "$0 history --since 1d --node dn-2"],
      ["Print JSON, for scripts", "$0 history --since 15m --json"],
    ],
  });

  readonly since = Option.String("--since", {
    description: `AGE how far back to look, at most 1d (default: ${SINCE_DEFAULT})`,
  });
  readonly node = Option.String("--node", { description: "NODE only the operations of this DataNode, as in dn-2" });

  override async run(output: Output): Promise<Exit> {
    const spanMs = parseDuration(this.since ?? SINCE_DEFAULT);
    const select = this.node === undefined ? undefined : await parseLocally(this.node, parseNodeSelector);
    return await this.withClient(async (client) => {
      const node = select?.(client.map) ?? 0;
      const reply = await client.history({ spanMs, nodes: node !== 0 });
      const series = reply.series.find((one) => one.node === node);
      if (series === undefined) throw new QdfsError("NOT_FOUND", `the SuperNode has not heard of ${nodeName(node)} lately`);
      const rows = historyRows(reply, series);
      for (const row of rows) output.row(row);
      if (rows.length > 0) output.text(table(rows, HISTORY_COLUMNS));
      if (rows.length === 0) output.notice("the SuperNode has just started, and remembers nothing yet");
      return Exit.DONE;
    });
  }
}
