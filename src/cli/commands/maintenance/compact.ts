import { readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { formatSize } from "../../../core/base/units.ts";
import { asDataDirFailure, clusterRootOf, isServerDirectory } from "../../../host/supervisor/up-directory.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import { encryptionOptions, keyFilesOf } from "../../flags/encryption-flags.ts";
import type { Output } from "../../output/output.ts";

export class CompactCommand extends QdfsCommand {
  static override paths = [["compact"]];
  static override usage = Command.Usage({
    details: `
      Rewrites the database of a stopped DataNode without its free pages. DIR is a directory of \`qdfs server\`, \`qdfs up\` or
      \`qdfs datanode\`. No file or version is deleted.

      A database that was created before version 0.5.0 needs this once, and \`qdfs doctor\` says when. From then on, the
      database returns the space of deleted small files to the file system while the server runs. Older releases can still open
      it.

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
    const [{ isInUse, openDataDir }, { SqliteNodeStore }, { realRuntime }, { minioKmsOf }, { readIdentity }] = await Promise.all([
      import("../../../adapters/storage/data-dir.ts"),
      import("../../../adapters/storage/datanode/node-store.ts"),
      import("../../../adapters/runtime/runtime.ts"),
      import("../../serve/minio-encryption.ts"),
      import("../../../adapters/storage/files/identity.ts"),
    ]);
    const { dryRun } = this;
    const paths = dataNodesIn(resolve(this.directory), (path) => readIdentity(path)?.role === "datanode");
    const used = paths.find(isInUse);
    if (used !== undefined)
      throw new QdfsError("DATA_DIR_LOCKED", `a server uses ${used}`, { path: used, hint: "stop the server first" });
    for (const path of paths) {
      const keyFile = this.keyFile ?? (readIdentity(path)?.dataKey ? minioKmsOf(process.env)?.keyFile : undefined);
      const keyFiles = keyFilesOf({ encrypt: this.encrypt || keyFile !== undefined, keyFile, oldKeyFile: undefined });
      const dataDir = openDataDir(path, "datanode", realRuntime("warn").random, keyFiles);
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

/** The directory if it is a DataNode's, or those of the DataNodes in it. @throws QdfsError LOCAL_FILE, DATA_DIR_UNUSABLE */
function dataNodesIn(directory: string, isDataNode: (path: string) => boolean): readonly string[] {
  const roots = [...new Set([directory, clusterRootOf(directory)])];
  try {
    const servers = roots.flatMap((root) =>
      readdirSync(root)
        .filter(isServerDirectory)
        .map((name) => join(root, name)),
    );
    const found = [directory, ...servers.sort()].filter(isDataNode);
    if (found.length > 0) return found;
  } catch (error) {
    throw asDataDirFailure(error, directory);
  }
  throw new QdfsError("DATA_DIR_UNUSABLE", `${directory} holds no data of a DataNode`, { path: directory });
}
