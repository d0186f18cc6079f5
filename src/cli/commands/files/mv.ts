import { Command } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import type { Path } from "../../../core/base/ids.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { checkBucketRename } from "../../../frontends/buckets/bucket-rename.ts";
import { staysWhenEmptied } from "../../../frontends/buckets/emptied.ts";
import { looksLikeFile } from "../../../host/sync/collisions.ts";
import { TwoPathsCommand } from "../../base/two-paths-command.ts";
import { compatibilityFlag } from "../../flags/options.ts";
import { sameClusterFlags } from "../../locations/same-cluster.ts";
import { type Paths, sweptByPaths } from "../../locations/top-directory.ts";
import type { TypedFile } from "../../locations/typed-files.ts";
import type { MoveWarnings } from "../../output/access-warnings.ts";
import type { Output } from "../../output/output.ts";

export class MvCommand extends TwoPathsCommand {
  static override paths = [["mv"]];
  static override usage = Command.Usage({
    details: `
      Copies A to B, then deletes A if it has not changed in between. If the client is killed halfway, both files may exist, but
      the content is never lost. Of several concurrent moves of one file, one succeeds, and the others change nothing. If B ends
      with / or is a directory, A goes into it and keeps its name.

      A and B are both in the cluster. The command refuses a path that seems to be local, unless each path begins with qdfs:. If a
      source would replace a file of another source, it stays where it is, and the command fails after it has moved the others.

      A directory is moved recursively, one file at a time. After an interruption, use -T and the whole new name to move the
      rest, as in \`mv -T /photos /archive/photos\`.

      A bucket with settings stays behind, empty, until \`qdfs bucket rm\`. Its files do not get these settings, so a bucket with
      versioning, object lock or a policy cannot be moved.

      Permissions depend on the path of a file, and do not move with it. If the move changes who can read, list, write or delete
      the files, a warning says so before anything is moved. In a secure cluster, the warning covers users, keys and tokens only
      if you have an administrator's token.
    `,
    examples: [
      ["Rename a file", "$0 mv /draft.txt /final.txt"],
      ["Move it into another directory", "$0 mv /final.txt /archive/"],
      ["Move all files that match a pattern", "$0 mv '/inbox/*.pdf' /archive/"],
      ["Show what that would do", "$0 mv --dry-run '/inbox/*.pdf' /archive/"],
      ["Move a whole directory", "$0 mv /photos /pictures"],
    ],
  });

  readonly habitual = compatibilityFlag("-r,-R,--recursive");

  protected override readonly refusesDirectory = undefined;
  protected override readonly participle = "moved";
  #warnings: MoveWarnings | undefined;

  protected override async checkCommand(client: Client, output: Output, typed: Paths, sources: Paths, to: Path): Promise<void> {
    const what = await sweptByPaths(client, typed, sources, true);
    if (what === undefined) return;
    await (await import("../../locations/deletion-warnings.ts")).warnOfMoving(client, output, this, { what, sources, to });
  }

  protected override async checkTree(client: Client, output: Output, from: Path, to: Path): Promise<void> {
    const warning = await checkBucketRename(client, from);
    if (warning !== undefined) {
      const fix = shellCommand`qdfs bucket rm ${sameClusterFlags(this)} ${from.slice(1)}   # deletes the empty bucket after the move`;
      output.warning(`${warning}\n  ${fix}`, { path: from, settings: warning, fix: [fix] });
    }
    await this.#warnOfAccess(client, output, markerOf(from), markerOf(to));
  }

  protected override async checkFile(client: Client, output: Output, from: Path, to: Path): Promise<void> {
    if (await looksLikeFile(client, from)) await this.#warnOfAccess(client, output, from, to);
  }

  async #warnOfAccess(client: Client, output: Output, from: Path, to: Path): Promise<void> {
    const { MoveWarnings } = await import("../../output/access-warnings.ts");
    this.#warnings ??= new MoveWarnings();
    await this.#warnings.warn(client, output, { from, to });
  }

  protected override async carry(client: Client, { path: from }: TypedFile, to: Path, by: string) {
    return await ((await staysWhenEmptied(client, from)) ? client.copy(from, to, { by }) : client.move(from, to, { by }));
  }
}
