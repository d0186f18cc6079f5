import { Command, Option } from "clipanion";
import type { Exit } from "../../../core/base/errors.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { atFlag } from "../../flags/at-flag.ts";
import { compatibilityFlag, consistencyFlag, grpcFlag } from "../../flags/options.ts";
import { readQuorumFlag } from "../../flags/request-quorum.ts";
import type { Output } from "../../output/output.ts";
import { Download } from "../../transfers/download.ts";

export class GetCommand extends ClientCommand {
  static override paths = [["get"]];
  static override usage = Command.Usage({
    details: `
      Downloads PATH to the local FILE; "-" is standard output. If the target is a directory, the file goes into it and keeps
      its name. The file appears only when it is complete and verified. PATH@V is an earlier version. If PATH is a symbolic
      link, its target is downloaded.

      If you give no target, the file or directory is saved under its own name in the current directory. If that name exists
      there, the command fails, unless --force is given. A target that you name is always replaced.

      To resume an interrupted download, run the same command again. Until then, the downloaded part of a large file stays next
      to the target, in a hidden file whose name ends with .part. To resume a recursive download that has no target, add
      --force.

      With -r, everything under PATH goes into DIR, the inverse of put -r. If DIR ends with /, the last part of PATH is
      appended, so \`get -r /photos copies/\` writes to copies/photos. Symbolic links stay links. If the local file system
      cannot distinguish two names, such as README and readme, the second is skipped, and the command fails. If DIR
      exists, it keeps its permission bits, and a warning says so if the stored ones are stricter. If the stored
      directory keeps the group or others out, and DIR does not, they get no rights to the downloaded files.
    `,
    examples: [
      ["A file into the current directory", "$0 get /docs/report.pdf"],
      ["All that match a pattern", "$0 get '/photos/*.raw' ."],
      ["Several files", "$0 get /a.txt /b.txt copies/"],
      ["An earlier version to standard output", "$0 get /notes.txt@2 -"],
      ["A directory as it was yesterday", "$0 get -r --at 24h /docs docs-yesterday"],
      ["Bytes 0 to 99", "$0 get /big.bin - --range 0-99"],
      ["A whole tree", "$0 get -r /photos photos-copy"],
    ],
  });

  readonly habitual = compatibilityFlag("-p,-P,--progress");
  readonly force = Option.Boolean("-f,--force", false, {
    description: "if no target is given, replace local files of the same name",
  });
  readonly recursive = Option.Boolean("-r,-R,-a,--recursive", false, { description: "download everything under PATH" });
  readonly consistency = consistencyFlag();
  readonly quorum = readQuorumFlag();
  readonly range = Option.String("--range", {
    description: "A-B get only bytes A to B, inclusive, counted from 0; A- reads from A to the end",
  });
  readonly at = atFlag("each file");
  readonly collisions = Option.String("--collisions", {
    description:
      "ACTION with -r, what to do with a file if a directory has the same name: skip (default), or rename to NAME.file",
  });
  override readonly grpc = grpcFlag();
  readonly locations = Option.Rest({ name: "PATH[@V]", required: 1 });

  override async run(output: Output): Promise<Exit> {
    this.refuseWithGrpc({ "--at": this.at });
    return await new Download(this).run(this, output);
  }
}
