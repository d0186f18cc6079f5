import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import type { Path } from "../../../core/base/ids.ts";
import { TwoPathsCommand } from "../../base/two-paths-command.ts";
import { habitualFlag } from "../../flags/options.ts";
import { followed } from "../../locations/links.ts";
import { onFile, type TypedFile } from "../../locations/typed-files.ts";

export class CpCommand extends TwoPathsCommand {
  static override paths = [["cp"]];
  static override usage = Command.Usage({
    details: `
      Copies A to B, as a new version of B. The copy of a large file shares its chunks, so it takes little time and space. If B
      ends with / or is a directory, the copy goes into it under the name of A.

      With -r, symbolic links are copied as links. Without it, their targets are copied, and A@3 means version 3.
    `,
    examples: [
      ["Copy to another name", "$0 cp /report.pdf /report-2024.pdf"],
      ["Copy into another directory", "$0 cp /report.pdf /archive/"],
      ["Copy an earlier version", "$0 cp /report.pdf@3 /report-draft.pdf"],
      ["Copy a whole directory", "$0 cp -r /photos /photos-2024"],
    ],
  });

  readonly recursive = Option.Boolean("-r,-R,-a,--recursive", false, {
    description: "copy directories recursively",
  });
  readonly habitual = habitualFlag("-p,--preserve");

  protected override get refusesDirectory() {
    return this.recursive ? undefined : "use -r to copy it with everything below";
  }

  protected override get takesVersions() {
    return !this.recursive;
  }

  protected override async carry(client: Client, { path: from, version }: TypedFile, to: Path, by: string) {
    if (this.recursive) return await client.copy(from, to, { by });
    const named = await client.get(from, { version });
    const source = await followed(named, (path) => onFile(client, path, () => client.get(path)));
    return await client.copy(source.path, to, { by, version: source === named ? version : 0 });
  }
}
