import { mkdirSync } from "node:fs";
import { resolve } from "node:path";
import { Command, Option } from "clipanion";
import type { DataDir } from "../../../adapters/storage/data-dir.ts";
import type { ServerRole } from "../../../adapters/storage/files/identity.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { andList } from "../../../core/base/text.ts";
import { asDataDirFailure } from "../../../host/supervisor/up-directory.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import { encryptionOptions } from "../../flags/encryption-flags.ts";
import type { Output } from "../../output/output.ts";
import { formatLoss, formatSalvage, stepsWithProgress } from "../../output/salvage-report.ts";
import { dataNodesIn, keyFilesFor, requireStopped, superNodesOf } from "../../serve/stopped-directory.ts";

export class SalvageCommand extends QdfsCommand {
  static override paths = [["salvage"]];
  static override usage = Command.Usage({
    details: `
      Writes a new database from the intact records of a damaged node.db, and names every object, version and setting that is
      lost or has become older. DIR is the directory of a stopped \`qdfs server\`, one of its disks, or the directory of a
      DataNode. The original is kept in a new folder, \`damaged-TIME\`. If the command is interrupted, run it again.

      If node.db is cut off, as by \`cp\` at a bad sector, the command says so first. The old disk may still have the rest.

      Use it for the only copy of your data. If other disks have copies, the command refuses, because \`qdfs replace\` loses
      nothing. Add --accept-loss only if those copies are lost or damaged, too.

      A lost setting may have protected something, and older users or keys may include revoked ones. So if any of these are
      affected, or if some losses cannot be named, the command changes nothing without --accept-lost-settings.

      The command first checks for free space of nearly twice the size of node.db, which a dry run needs, too. With
      --keep-original, it uses that space on another disk. An encrypted directory needs the same key as the server.

      Afterwards, start the server, and bring back what was lost with \`qdfs restore-backup\`. Expiry and garbage collection are
      paused until you run \`qdfs confirm-restore\`. The exit code is 0 if the new database is in place, even with losses, 4 if
      one of the two flags is missing, and 10 if there is no room.
    `,
    examples: [
      ["See what would be lost", "$0 salvage /var/lib/qdfs --dry-run"],
      ["Rescue the intact records", "$0 salvage /var/lib/qdfs"],
      ["Work on another disk, and keep the original there", "$0 salvage /var/lib/qdfs --keep-original /mnt/usb"],
    ],
  });

  readonly dryRun = Option.Boolean("-n,--dry-run", false, { description: "only name what would be lost" });
  readonly acceptLostSettings = Option.Boolean("--accept-lost-settings", false, {
    description: "continue although settings, users or keys may be lost or older",
  });
  readonly acceptLoss = Option.Boolean("--accept-loss", false, {
    description: "continue although other disks should have copies",
  });
  readonly keepOriginal = Option.String("--keep-original", {
    description: "DIR the directory for the original and for temporary files (default: the DataNode's directory)",
  });
  readonly supernodeDirs = Option.Array("--supernode-dir", [], {
    description: "DIR the directory or disk of a stopped SuperNode outside DIR, whose list of files names losses; repeatable",
  });
  readonly encrypt = encryptionOptions.encrypt();
  readonly keyFile = encryptionOptions.keyFile();
  readonly directory = Option.String({ name: "DIR" });

  override async run(output: Output): Promise<Exit> {
    if ([this.directory, this.keepOriginal, ...this.supernodeDirs].includes(""))
      throw new QdfsError("BAD_USAGE", "the name of a directory is empty");
    const [{ openDataDir }, { salvage }, { realRuntime }] = await Promise.all([
      import("../../../adapters/storage/data-dir.ts"),
      import("../../../adapters/storage/salvage/salvage.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    const [path = "", ...others] = await dataNodesIn(resolve(this.directory));
    if (others.length > 0)
      throw new QdfsError("BAD_USAGE", `${this.directory} holds several DataNodes: ${andList([path, ...others])}`, {
        hint: "name the directory of the damaged one",
      });
    const superPaths = await superNodesOf(path, this.supernodeDirs);
    await requireStopped([path, ...superPaths]);
    using opened = new DisposableStack();
    const open = async (one: string, role: ServerRole): Promise<DataDir> => {
      const options = { mayBeDamaged: true, dryRun: this.dryRun };
      const directory = openDataDir(one, role, realRuntime("warn").random, await keyFilesFor(one, this), options);
      return opened.adopt(directory, () => directory.close());
    };
    const dataDir = await open(path, "datanode");
    const superNodes: DataDir[] = [];
    for (const one of superPaths) superNodes.push(await open(one, "supernode"));
    const { dryRun, acceptLoss, acceptLostSettings } = this;
    const result = await salvage({
      ...{ dataDir, superNodes, dryRun, acceptLoss, acceptLostSettings },
      keepIn: this.keepOriginal && madeDirectory(this.keepOriginal),
      runStep: stepsWithProgress(output),
      onCutOff: (warning) => output.notice(`warning: ${warning}.`),
      onLoss: (loss) => {
        output.row({ type: "loss", ...loss }, formatLoss(loss));
        return output.flush();
      },
    });
    output.row({ type: "summary", dataDir: path, dryRun, ...result }, formatSalvage(dataDir, result));
    if (dryRun || result.changed) return Exit.DONE;
    throw new QdfsError("WRONG_STATE", "settings, users or keys may be lost or older, so nothing was changed", {
      hint: "add --accept-lost-settings. Then restore or check them before clients connect, because a lost rule may have protected something",
    });
  }
}

function madeDirectory(path: string): string {
  try {
    mkdirSync(path, { recursive: true });
    return resolve(path);
  } catch (error) {
    throw asDataDirFailure(error, path);
  }
}
