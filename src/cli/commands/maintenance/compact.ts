import { resolve } from "node:path";
import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { formatSize } from "../../../core/base/units.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import { encryptionOptions } from "../../flags/encryption-flags.ts";
import type { Output } from "../../output/output.ts";
import { dataNodesIn, keyFilesFor, requireStopped } from "../../serve/stopped-directory.ts";

export class CompactCommand extends QdfsCommand {
  static override paths = [["compact"]];
  static override usage = Command.Usage({
    details: `
      Rewrites the database of a stopped DataNode without its free pages. DIR is a directory of \`qdfs server\`, \`qdfs up\` or
      \`qdfs datanode\`. No file or version is deleted.

      An old database needs this once, and \`qdfs doctor\` says when. From then on, the
      database returns the space of deleted small files to the file system while the server runs.

      The disk needs room for a copy of the data in the database, and the command checks that first. It is safe to interrupt.
      An encrypted directory needs the same flags or variables for its key as the server.
    `,
    examples: [
      ["Check for room, and estimate the new size", "$0 compact /var/lib/qdfs --dry-run"],
      ["Rewrite the database", "$0 compact /var/lib/qdfs"],
    ],
  });

  readonly dryRun = Option.Boolean("-n,--dry-run", false, { description: "only check for room, and estimate the new size" });
  readonly encrypt = encryptionOptions.encrypt();
  readonly keyFile = encryptionOptions.keyFile();
  readonly directory = Option.String({ name: "DIR" });

  override async run(output: Output): Promise<Exit> {
    if (this.directory === "") throw new QdfsError("BAD_USAGE", "DIR is empty");
    const [{ openDataDir }, { SqliteNodeStore }, { realRuntime }] = await Promise.all([
      import("../../../adapters/storage/data-dir.ts"),
      import("../../../adapters/storage/datanode/node-store.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    const { dryRun } = this;
    const paths = await dataNodesIn(resolve(this.directory));
    await requireStopped(paths);
    for (const path of paths) {
      const dataDir = openDataDir(path, "datanode", realRuntime("warn").random, await keyFilesFor(path, this), { dryRun });
      try {
        const file = dataDir.file("node.db");
        const sizes = SqliteNodeStore.rewrite(file, dataDir.key, dryRun);
        const [before, after] = [formatSize(sizes.beforeBytes), formatSize(sizes.afterBytes)];
        const text = dryRun ? `takes ${before}, and would take about ${after}` : `took ${before}, and now takes ${after}`;
        output.row({ dataDir: path, dryRun, ...sizes }, `${file} ${text}`);
      } finally {
        dataDir.close();
      }
    }
    return Exit.DONE;
  }
}
