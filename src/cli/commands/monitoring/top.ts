import { Command } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { Exit } from "../../../core/base/errors.ts";
import { isLeaderless } from "../../../core/cluster/map/supernodes.ts";
import { type Order, orderAfter, type Top, topLines, topOf } from "../../../core/views/top.ts";
import { newestMap } from "../../administration/newest-map.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { showOnScreen } from "../../output/live.ts";
import type { Output } from "../../output/output.ts";
import { hasScreen } from "../../output/screen.ts";

const SPAN_MS = 120_000;
const EVENTS_MAX = 50;
/** The number of lines in a snapshot, which has no screen to limit it. */
const SNAPSHOT_ROWS = 40;

export class TopCommand extends ClientCommand {
  static override paths = [["top"]];
  static override usage = Command.Usage({
    details: `
      Shows the cluster's load, its latency and the health of its DataNodes on one screen, and refreshes it every second. \`s\`
      sorts the DataNodes by another column, and \`q\` quits. If the output is not a terminal, or with --json, the command
      prints one snapshot.

      \`p99 latency\` is the 99th percentile of recent reads or writes, measured at their DataNode. \`store\` is the write
      latency of a DataNode: how long the others wait until it has a change on its disk. \`behind\` is its replication lag: the
      changes of other DataNodes that it still has to compare. \`if it failed\` shows what would become unavailable without it.
      Once some partitions cannot be read, any S3 request may fail, because they also hold bucket settings, users and keys.
    `,
    examples: [
      ["Watch the cluster", "$0 top"],
      ["Print JSON, for scripts", "$0 top --json"],
    ],
  });
  protected override readonly reportsOutage = true;

  override async run(output: Output): Promise<Exit> {
    return await this.withClient(async (client) => {
      if (hasScreen(output)) await watch(client);
      else {
        const top = await read(client);
        output.row(top, topLines(top, "name", SNAPSHOT_ROWS).join("\n"));
      }
      return Exit.DONE;
    });
  }
}

async function read(client: Client): Promise<Top> {
  const status = await client.status({ eventual: true, partitions: true, peers: true });
  // Only a leader has the history and the events. Without one, still show the rest of the screen, which matters most then.
  const [history, events] = isLeaderless(status)
    ? [{ stepMs: 0, endMs: 0, series: [] }, []]
    : await Promise.all([client.history({ spanMs: SPAN_MS, nodes: false }), client.events({ limit: EVENTS_MAX })]);
  const map = await newestMap(client, status);
  return topOf({ map, status, history, events, wallMs: Date.now() });
}

/** Shows the live view until the user quits. */
async function watch(client: Client): Promise<void> {
  let order: Order = "name";
  const lines = (top: Top, rows: number) => topLines(top, order, rows).slice(0, rows);
  const onKey = (key: string) => {
    if (key === "s") order = orderAfter(order);
  };
  await showOnScreen({ read: () => read(client) }, { lines, onKey, keys: () => `s sort (now by ${order})` });
}
