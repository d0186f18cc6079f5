import { Command, Option } from "clipanion";
import { Exit } from "../../../core/base/errors.ts";
import { parseFilePath } from "../../../core/base/path.ts";
import { isoTime } from "../../../core/base/units.ts";
import { VERSION_COLUMNS } from "../../../core/views/files.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { grpcFlag } from "../../flags/options.ts";
import { onFile } from "../../locations/typed-files.ts";
import { type Output, table } from "../../output/output.ts";

export class VersionsCommand extends ClientCommand {
  static override paths = [["versions"]];
  static override usage = Command.Usage({
    details: `
      Lists the stored versions of a file, newest first. \`qdfs get PATH@V FILE\` downloads one, and \`qdfs restore PATH@V\`
      makes it current again.
    `,
    examples: [["A file's versions", "$0 versions /notes.txt"]],
  });

  override readonly grpc = grpcFlag();
  readonly remote = Option.String({ name: "PATH" });

  override async run(output: Output): Promise<Exit> {
    const path = parseFilePath(this.remote);
    return await this.withFiles(async (client) => {
      const versions = await onFile(client, path, () => client.versions(path));
      for (const { version, sizeBytes, modifiedAtMs, writtenAtMs, tombstone, by } of versions) {
        const [modifiedAt, writtenAt] = [isoTime(modifiedAtMs), isoTime(writtenAtMs)];
        output.row({ path, version, sizeBytes, modifiedAt, writtenAt, deleted: tombstone, by });
      }
      output.text(table(versions, VERSION_COLUMNS));
      return Exit.DONE;
    });
  }
}
