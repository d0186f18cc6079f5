import { resolve } from "node:path";
import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { formatMany, isLoopback, parseAddress } from "../../../core/base/units.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import { encryptionOptions, keyFilesOf } from "../../flags/encryption-flags.ts";
import type { Output } from "../../output/output.ts";

export class RestoreBackupCommand extends QdfsCommand {
  static override paths = [["restore-backup"]];
  static override usage = Command.Usage({
    details: `
      Restores a file written by \`qdfs backup\` into an empty directory, to replace a SuperNode whose data directory is lost.

      A backup lacks everything that happened after it. So on its first start the new SuperNode asks the DataNodes for their
      newest map and opens a new generation, as with --recover-from (\`qdfs help recovery\`). This also finds DataNodes that
      joined after the backup. If the DataNodes have moved since, give the addresses of some of them with --recover-from.

      The backup of an encrypted SuperNode needs --encrypt and the same --key-file. With these flags, the new directory is
      encrypted, even if the backup is not.
    `,
    examples: [
      ["Restore the backup", "$0 restore-backup /backups/super.qdfs --data ./super-2"],
      ["… and start the SuperNode", "$0 supernode --port 7000 --data ./super-2"],
    ],
  });

  readonly data = Option.String("--data", {
    description: "DIR data directory for the new SuperNode; created if missing, must be empty",
  });
  readonly encrypt = encryptionOptions.encrypt();
  readonly keyFile = encryptionOptions.keyFile();
  readonly oldKeyFile = encryptionOptions.oldKeyFile();
  readonly file = Option.String({ name: "FILE" });

  override async run(output: Output): Promise<Exit> {
    if (this.data === undefined || this.data === "")
      throw new QdfsError("BAD_USAGE", "--data DIR is required: the data directory for the new SuperNode");
    const [file, dataDir] = [resolve(this.file), resolve(this.data)];
    const [{ restoreBackup }, { realRuntime }] = await Promise.all([
      import("../../../adapters/storage/backup-file.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    const keyFiles = keyFilesOf(this);
    const map = restoreBackup(file, dataDir, realRuntime("warn").random, keyFiles);
    const { clusterId, generation, version: mapVersion, nodes } = map;
    const host = map.supernodes.every((address) => isLoopback(parseAddress(address).host)) ? [] : ["--host", "HOST"];
    const encryption = keyFiles ? ["--encrypt", "--key-file", keyFiles.current] : [];
    const start = shellCommand`qdfs supernode ${host} --data ${dataDir} ${encryption} ${map.security ? ["--recovery-key", "KEY"] : []}`;
    output.row(
      { dataDir, clusterId, generation, mapVersion, nodes: nodes.length },
      `restored map ${generation}.${mapVersion} of cluster ${clusterId}, ${formatMany(nodes.length, "DataNode")}. Now start the SuperNode; it gets the rest from the DataNodes:\n  ${start}`,
    );
    return Exit.DONE;
  }
}
