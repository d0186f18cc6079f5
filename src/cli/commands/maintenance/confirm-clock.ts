import { Command, Option } from "clipanion";
import { ADMINS, requireRole } from "../../../core/access/table.ts";
import { parseDate } from "../../../core/base/date.ts";
import { Exit, ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { asQdfsError } from "../../../core/bucket-settings/bucket-error.ts";
import { Buckets } from "../../../frontends/buckets/buckets.ts";
import { dueByClock } from "../../../frontends/buckets/due-by-clock.ts";
import { ClientCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";

const OUTCOMES = {
  confirmed: "follows its clock again",
  unchanged: "had no jump to confirm",
  absent: "does not answer; when it starts, it takes the time from the other DataNodes",
} as const;

function ignoreUnavailable(error: unknown): undefined {
  return ignoreFailure(asQdfsError(error));
}

export class ConfirmClockCommand extends ClientCommand {
  static override paths = [["confirm-clock"]];
  static override usage = Command.Usage({
    details: `
      In a cluster of one or two machines, a large jump of the clock does not count towards the age of data or the end of object
      locks, because the clock may be wrong. \`qdfs doctor\` reports such jumps. If the clock is wrong, set it. If the clock is
      right, run this command to make the skipped time count. The command shows what expires as a result, and the cluster then
      deletes that data. Use --dry-run to look first.

      DATE is today's date, with or without the time. A server refuses the confirmation if its clock differs from DATE by more
      than a day.
    `,
    examples: [["The server was off for half a year", "$0 confirm-clock 2027-06-30"]],
  });

  readonly date = Option.String({ name: "DATE" });
  readonly dryRun = Option.Boolean("--dry-run", false, { description: "only show what would expire" });

  protected override get needsNamedStore(): boolean {
    return !this.dryRun;
  }

  override async run(output: Output): Promise<Exit> {
    const timeMs = parseDate(this.date);
    if (timeMs === undefined) throw new QdfsError("BAD_USAGE", "DATE must be today's date, in the form 2027-06-30");
    const { realRuntime } = await import("../../../adapters/runtime/runtime.ts");
    return await this.withClient(async (client) => {
      requireRole("confirm the clock", ADMINS, client.grant);
      const { steps, fastestMs } = await client.clocks();
      const buckets =
        steps.jumps.length === 0 ? [] : await new Buckets(client, realRuntime("quiet")).list().catch(ignoreUnavailable);
      const expiring = [
        ...dueByClock(steps, fastestMs, client.map.policy, buckets ?? []),
        ...(buckets === undefined ? ["whatever is due by the locks and rules of the buckets, which cannot be listed now"] : []),
      ];
      const preview = [`confirming the clock expires${expiring.length === 0 ? " nothing now" : ":"}`, ...expiring].join("\n  ");
      if (this.dryRun) {
        output.row({ dryRun: true, expiring }, preview);
        return Exit.DONE;
      }
      output.notice(preview);
      for (const row of await client.confirmClock(timeMs)) output.row(row, `${row.node} ${OUTCOMES[row.outcome]}`);
      return Exit.DONE;
    });
  }
}
