import { resolve } from "node:path";
import { Command, Option } from "clipanion";
import { Exit } from "../../base/errors.ts";
import { formatMany, formatSize } from "../../base/units.ts";
import { ClientCommand } from "../base-command.ts";
import { isStandardOutput } from "../local/destination.ts";
import { writeDurably } from "../local/replace-file.ts";
import type { Output } from "../output/output.ts";

export class BackupCommand extends ClientCommand {
  static override paths = [["backup"]];
  static override usage = Command.Usage({
    details: `
      Backs up the SuperNode's state, which is the cluster map and the numbers of the DataNodes, to a file. The cluster
      keeps running. An existing file is replaced whole or not at all. A symbolic link is followed, and a pipe or a
      device, such as /dev/stdout, is written into.

      One backup serves for all SuperNodes, and is needed only if all are lost.

      A lost SuperNode can usually be rebuilt without a backup (\`qdfs help recovery\`), but then you have to
      know where the DataNodes are. The backup contains neither files, which are on the DataNodes, nor the catalogue, which
      is rebuilt from the DataNodes' change logs.
    `,
    examples: [
      ["Back up, for example every night", "$0 backup /backups/super.qdfs"],
      ["For scripts", "$0 backup super.qdfs --json"],
    ],
  });

  readonly file = Option.String({ name: "FILE" });

  override async run(output: Output): Promise<Exit> {
    const file = resolve(this.file);
    const { file: bytes, clusterId, generation, mapVersion, nodes } = await this.withClient((client) => client.backup());
    if (isStandardOutput(file)) {
      await output.bytes(bytes);
      return Exit.DONE;
    }
    writeDurably(file, bytes);
    const sizeBytes = bytes.byteLength;
    output.row(
      { file, clusterId, generation, mapVersion, nodes, sizeBytes },
      `${file}: ${formatSize(sizeBytes)}, map ${generation}.${mapVersion} of cluster ${clusterId}, ${formatMany(nodes, "DataNode")}`,
    );
    return Exit.DONE;
  }
}
