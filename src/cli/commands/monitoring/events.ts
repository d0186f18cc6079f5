import { Command, Option } from "clipanion";
import { Exit } from "../../../core/base/errors.ts";
import { withPlace } from "../../../core/cluster/membership/places.ts";
import { eventLine, eventRow } from "../../../core/views/events.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { checkMoment, parseMoment } from "../../flags/at-flag.ts";
import { poll } from "../../output/live.ts";
import type { Output } from "../../output/output.ts";

const SINCE_DEFAULT = "7d";

export class EventsCommand extends ClientCommand {
  static override paths = [["events"]];
  static override usage = Command.Usage({
    details: `
      Shows the event log of the cluster: DataNodes that joined, failed or returned, repairs and data movement, alarms that were
      raised or cleared, and outages. The SuperNode keeps the last 10,000 events, also across restarts.

      \`!!\` marks an outage, in which files could not be read or written. \`!\` marks a warning.
    `,
    examples: [
      ["The last week", "$0 events"],
      ["Follow new events", "$0 events --since 0s --follow"],
      ["Print JSON, for scripts", "$0 events --since 1h --json"],
    ],
  });

  readonly since = Option.String("--since", {
    description: `TIME how far back to look, as in 1h or 2026-12-01 (default: ${SINCE_DEFAULT})`,
  });
  readonly follow = Option.Boolean("--follow", false, { description: "wait for more events, until you press Ctrl-C" });

  override async run(output: Output): Promise<Exit> {
    checkMoment(this.since, "--since");
    return await this.withClient(async (client) => {
      const sinceMs = Math.max(0, parseMoment(this.since ?? SINCE_DEFAULT, "--since", await client.freshTimeMs()));
      let last = 0;
      const read = async () => await client.events({ after: last, sinceMs });
      const onError = ({ message }: Error) => output.notice(`waiting: ${message}`);
      for await (const events of poll({ read }, onError)) {
        for (const event of events) {
          const row = eventRow(event);
          output.row(row, eventLine({ ...row, words: withPlace(client.map, row.words) }));
          last = event.serial;
        }
        await output.drained();
        if (!this.follow) break;
      }
      return Exit.DONE;
    });
  }
}
