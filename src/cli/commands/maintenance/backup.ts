import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { codeOf, Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseDirectoryPath } from "../../../core/base/path.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { formatMany, formatSize } from "../../../core/base/units.ts";
import { isStandardOutput } from "../../../host/local/destination.ts";
import { writeDurably } from "../../../host/local/replace-file.ts";
import { isDirectory } from "../../../host/sync/existence.ts";
import { ClientCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";

const NO_FILES = "this backup holds the cluster map and none of your files; `qdfs sync` copies files to another place";

export class BackupCommand extends ClientCommand {
  static override paths = [["backup"]];
  static override usage = Command.Usage({
    details: `
      Backs up the SuperNode's state, which is the cluster map and the IDs of the DataNodes, to a local file while the cluster
      keeps running. It does not back up the files in the cluster: copy those with \`qdfs sync\`. An existing file is replaced
      atomically. A symbolic link is followed, and a pipe or a device, such as /dev/stdout, is written to.

      One backup covers all SuperNodes, and is needed only if all of them are lost.

      A lost SuperNode can usually be rebuilt without a backup (\`qdfs help recovery\`), but then you have to know where the
      DataNodes are. The backup contains neither files, which are on the DataNodes, nor the catalogue, which is rebuilt from the
      DataNodes' change logs.
    `,
    examples: [
      ["Back up the cluster map, for example every night", "$0 backup /backups/super.qdfs"],
      ["Print the result as JSON", "$0 backup super.qdfs --json"],
    ],
  });

  readonly file = Option.String({ name: "FILE" });

  override async run(output: Output): Promise<Exit> {
    const file = resolve(this.file);
    const {
      file: bytes,
      clusterId,
      generation,
      mapVersion,
      nodes,
    } = await this.withClient(async (client) => {
      const backup = await client.backup();
      if (!existsSync(file)) await refuseClusterDirectory(client, this.file);
      return backup;
    });
    if (isStandardOutput(file)) {
      await output.bytes(bytes);
      output.notice(NO_FILES);
      return Exit.DONE;
    }
    writeDurably(file, bytes);
    const sizeBytes = bytes.byteLength;
    output.row(
      { file, clusterId, generation, mapVersion, nodes, sizeBytes, containsFiles: false },
      `${file}: ${formatSize(sizeBytes)}, map ${generation}.${mapVersion} of cluster ${clusterId}, ${formatMany(nodes, "DataNode")}`,
    );
    if (!this.json) output.notice(NO_FILES);
    return Exit.DONE;
  }
}

/**
 * Refuses a backup file name that is a directory in the cluster: that user expects a backup of files. @throws QdfsError BAD_USAGE
 */
async function refuseClusterDirectory(client: Client, typed: string): Promise<void> {
  try {
    if (!(await isDirectory(client, parseDirectoryPath(typed)))) return;
  } catch (error) {
    if (codeOf(error) === undefined) throw error;
    return; // neither an invalid cluster path nor a failed listing may prevent a backup
  }
  throw new QdfsError(
    "BAD_USAGE",
    `${typed} is a directory in the cluster, but backup saves no files: it writes the cluster map to a local file`,
    { hint: `\`${shellCommand`qdfs get -r ${typed} LOCAL_DIR`}\` copies the files. For the map, choose another file name` },
  );
}
