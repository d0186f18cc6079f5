import { Command } from "clipanion";
import { Exit } from "../../../core/base/errors.ts";
import { untilAlarmsEnd } from "../../administration/alarms-end.ts";
import { ClientCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";

export class ConfirmRestoreCommand extends ClientCommand {
  static override paths = [["confirm-restore"]];
  static override usage = Command.Usage({
    details: `
      Confirms that you have restored a server's data directory on purpose. When a server with one DataNode finds that its
      directory was replaced by an older copy, it serves that data. To protect the restored files, it pauses lifecycle rules,
      the expiry of the trash and the deletion of unreferenced chunks until you run this command.

      First check that this is the right backup: \`qdfs doctor\` shows its age. Keys and users that you revoked after the backup
      work again, so revoke them once more. After this command, everything that has expired in the meantime is deleted.

      \`qdfs salvage\` causes the same pause. Bring back what it has named with \`qdfs restore-backup\` before you confirm.
    `,
    examples: [["The restored data is what you expected", "$0 confirm-restore"]],
  });

  protected override get needsNamedStore(): boolean {
    return true;
  }

  override async run(output: Output): Promise<Exit> {
    return await this.withClient(async (client) => {
      const changed = await client.confirmRestore();
      const nodes = client.map.nodes.map(({ number }) => number);
      if (changed) await untilAlarmsEnd(client, nodes, "restored");
      output.row({ changed }, changed ? "expiry and garbage collection run again" : "there was no restore to confirm");
      return Exit.DONE;
    });
  }
}
