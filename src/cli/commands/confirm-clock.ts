import { Command, Option } from "clipanion";
import { parseDate } from "../../base/date.ts";
import { Exit, QdfsError } from "../../base/errors.ts";
import { ClientCommand } from "../base-command.ts";
import type { Output } from "../output/output.ts";

const OUTCOMES = {
  confirmed: "follows its clock again",
  unchanged: "had no jump to confirm",
  absent: "does not answer; when it starts, it takes the time from the other DataNodes",
} as const;

export class ConfirmClockCommand extends ClientCommand {
  static override paths = [["confirm-clock"]];
  static override usage = Command.Usage({
    details: `
      A cluster of one or two machines does not follow a large jump of its clock, because a wrong clock would expire objects and
      end object locks. \`qdfs doctor\` reports such a jump. If the clock is wrong, set it. If it is right, confirm it with this
      command. Everything that has expired by the confirmed time is then deleted.

      Versions that were written since the jump keep their dates, so they then count as older by the size of the jump. Lifecycle
      rules expire them early, and their default retention ends early. If that matters, first disable the rules, and extend the
      retention.

      DATE is today's date, with or without the time. A server whose clock is more than a day from it refuses.
    `,
    examples: [["The server was off for half a year", "$0 confirm-clock 2027-06-30"]],
  });

  readonly date = Option.String({ name: "DATE" });

  override async run(output: Output): Promise<Exit> {
    const timeMs = parseDate(this.date);
    if (timeMs === undefined) throw new QdfsError("BAD_USAGE", "DATE must be today's date, in the form 2027-06-30");
    return await this.withClient(async (client) => {
      for (const row of await client.confirmClock(timeMs)) output.row(row, `${row.node} ${OUTCOMES[row.outcome]}`);
      return Exit.DONE;
    });
  }
}
