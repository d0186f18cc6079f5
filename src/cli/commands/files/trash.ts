import { Command, Option } from "clipanion";
import { Exit } from "../../../core/base/errors.ts";
import { parseDirectoryPath } from "../../../core/base/path.ts";
import { lineOf } from "../../../core/base/table.ts";
import { isoTime, parseCount } from "../../../core/base/units.ts";
import { TRASH_COLUMNS } from "../../../core/views/files.ts";
import { ClientCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";

export class TrashCommand extends ClientCommand {
  static override paths = [["trash"]];
  static override usage = Command.Usage({
    details: `
      Lists deleted files under DIR (default: /), each with its last version before the deletion. \`qdfs restore PATH\`
      undeletes a file, and \`qdfs purge\` empties the trash.

      A moved file is not in the trash. Its versions stay at its old name for as long as deleted files stay in the trash, and
      can be restored in the same way. If a file was deleted under that name before, the trash still lists that one, and
      \`qdfs restore PATH\` brings it back. With --moved, each name is listed with its newest file.
    `,
    examples: [
      ["All deleted files", "$0 trash"],
      ["Restore one", "$0 restore /draft.txt"],
    ],
  });

  readonly limit = Option.String("--limit", { description: "K list at most this many files" });
  readonly moved = Option.Boolean("--moved", false, { description: "also list the old names of moved files" });
  readonly prefix = Option.String({ name: "DIR", required: false });

  override async run(output: Output): Promise<Exit> {
    const prefix = parseDirectoryPath(this.prefix ?? "/");
    const limit = this.limit === undefined ? undefined : parseCount(this.limit, "--limit", 1);
    return await this.withClient(async (client) => {
      let listed = 0;
      for await (const entry of client.trash(prefix, { limit, withMoved: this.moved })) {
        const { path, version, sizeBytes, modifiedAtMs, writtenAtMs, by } = entry;
        const row = {
          path,
          version,
          sizeBytes,
          modifiedAt: isoTime(modifiedAtMs),
          deletedAt: isoTime(writtenAtMs),
          deleted: true,
          by,
          ...(entry.moved && { moved: true }),
        };
        output.row(row, `${lineOf(entry, TRASH_COLUMNS)}${entry.moved ? "  (moved)" : ""}`);
        listed += 1;
        if (listed % 100 === 0) await output.drained();
      }
      return Exit.DONE;
    });
  }
}
