import { resolve } from "node:path";
import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseDirectoryPath, parseName, ROOT } from "../../../core/base/path.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { formatMany, isLoopback, parseAddress } from "../../../core/base/units.ts";
import type { WritePurpose } from "../../../frontends/buckets/rule-guard.ts";
import type { Administrator } from "../../../host/provisioning/administrator.ts";
import { WriteCommand } from "../../base/write-command.ts";
import { atFlag, parseMoment } from "../../flags/at-flag.ts";
import { backupKeyFlag } from "../../flags/backup-flags.ts";
import { encryptionOptions, keyFilesOf } from "../../flags/encryption-flags.ts";
import { yesFlag } from "../../flags/options.ts";
import type { Output } from "../../output/output.ts";

export class RestoreBackupCommand extends WriteCommand {
  static override paths = [["restore-backup"]];
  static override usage = Command.Usage({
    details: `
      With --from, restores a backup of \`qdfs backup --to\` into a running store: everything, or the bucket, directory or file
      PATH. It never deletes. Missing files return with their versions, and a file that differs is replaced only with
      --overwrite. After an interruption, the same command continues. If the backup is damaged, the command restores all that is
      intact, names the rest, and fails. It also repairs versions that the store has lost or cannot read.

      New buckets get their saved settings and policies. A store that replaces the saved one also gets the saved users and S3
      keys, except the root key, and its empty buckets and declared users yield to the saved ones. Other buckets and users stay as
      they are. Restored lifecycle rules and notifications stay paused until you run the command with --activate. If the
      destination allows wider access than the saved store did, or lacks its encryption or object lock, nothing is restored unless
      you add --accept-wider-access. See docs/operations/backup.md.

      With --data, PATH is a file that \`qdfs backup --map-only\` has written. It holds only the state of a SuperNode, and is
      restored into an empty directory. On its first start, the new SuperNode asks the DataNodes for their newest map (\`qdfs
      help recovery\`). If they have moved, give it some of their addresses with --recover-from. The backup of an encrypted
      SuperNode needs --encrypt and the same --key-file. With these flags, the new directory is encrypted, even if the backup is
      not.
    `,
    examples: [
      ["Restore everything", "$0 restore-backup --from /mnt/usb/store --backup-key backup.key"],
      ["Resume lifecycle rules and notifications afterwards", "$0 restore-backup --activate"],
      [
        "Copy a directory of three days ago into a private bucket",
        "$0 restore-backup --from /mnt/usb/store /photos/2025 --at 3d --into /old",
      ],
      ["Restore the state of a SuperNode", "$0 restore-backup /backups/super.qdfs --data ./super-2"],
      ["… and start the SuperNode", "$0 supernode --port 7000 --data ./super-2"],
    ],
  });

  readonly from = Option.String("--from", { description: "TARGET the directory or S3 bucket that holds the backup" });
  readonly backupKey = backupKeyFlag();
  readonly at = atFlag("the backup");
  readonly generation = Option.String("--generation", { description: "N restore this generation (default: the newest)" });
  readonly into = Option.String("--into", {
    description: "DIR restore the contents of PATH into this directory of the store; a new bucket is private",
  });
  readonly overwrite = Option.Boolean("--overwrite", {
    description: "also restore files that differ, by writing the saved content as a new version",
  });
  readonly replaceDamaged = Option.Boolean("--replace-damaged", {
    description: "give up the records of saved files that no DataNode can read, and restore them; --overwrite implies this",
  });
  readonly settings = Option.Boolean("--settings", {
    description: "restore the settings and policies even of buckets that are in use, undoing changes since the backup",
  });
  readonly users = Option.Boolean("--users", {
    description:
      "restore users and keys even into a store that is in use, including those revoked since the backup; --no-users restores none",
  });
  readonly acceptWiderAccess = Option.Boolean("--accept-wider-access", {
    description: "restore even if the destination is more open than the saved one, or lacks its encryption or object lock",
  });
  readonly yes = yesFlag("the saved settings of a bucket");
  readonly dryRun = Option.Boolean("-n,--dry-run", {
    description: "change nothing, and count what would be restored; -v lists the files",
  });
  readonly activate = Option.Boolean("--activate", {
    description: "turn on the paused lifecycle rules and notifications of all buckets, or of the bucket PATH",
  });
  readonly endpointUrl = Option.String("--endpoint-url", { description: "URL the S3 service of an s3:// target" });
  readonly profile = Option.String("--profile", { description: "NAME the AWS profile for an s3:// target" });
  readonly data = Option.String("--data", {
    description: "DIR data directory for the new SuperNode; created if missing, must be empty",
  });
  readonly encrypt = encryptionOptions.encrypt();
  readonly keyFile = encryptionOptions.keyFile();
  readonly oldKeyFile = encryptionOptions.oldKeyFile();
  readonly source = Option.String({ name: "PATH", required: false });

  protected override readonly mutates: boolean = true;

  protected override writePurpose(): WritePurpose {
    return "recovery";
  }

  protected override get needsNamedStore(): boolean {
    return !this.dryRun;
  }

  override async run(output: Output): Promise<Exit> {
    const { from, at, generation, into, overwrite, users, acceptWiderAccess, endpointUrl, profile, dryRun, data } = this;
    const { replaceDamaged, settings } = this;
    if (from === undefined)
      refuseFlags(
        { at, generation, into, overwrite, replaceDamaged, settings, users, acceptWiderAccess, endpointUrl, profile },
        "needs --from TARGET",
      );
    if (from === undefined && !this.activate) return await this.#restoreSuperNode(output);
    refuseFlags({ data }, "is for the state of a SuperNode. A whole backup is restored into a running store");
    const { keyFile, oldKeyFile } = this;
    refuseFlags(
      { encrypt: this.encrypt || undefined, keyFile, oldKeyFile },
      "needs --data. The key of a whole backup is --backup-key FILE",
    );
    const path = /^\/?$/.test(this.source ?? "") ? ROOT : parseName(this.source ?? "");
    const { runActivation, runRestore } = await import("../../transfers/restore-store.ts");
    if (from === undefined) return await this.#asAdministrator((admin) => runActivation(admin, path, dryRun === true, output));

    refuseFlags({ activate: this.activate }, "is a step of its own: run it without --from, after you have checked the restore");
    if (into !== undefined) refuseFlags({ settings }, "cannot be combined with --into");
    if (at !== undefined) refuseFlags({ generation }, "cannot be combined with --at");
    if (generation !== undefined && !/^\d{1,8}$/.test(generation))
      throw new QdfsError(
        "BAD_USAGE",
        `--generation takes a number from \`qdfs backup --list\`, not ${JSON.stringify(generation)}`,
      );
    const choice = {
      number: generation === undefined ? undefined : Number(generation),
      atMs: at === undefined ? undefined : parseMoment(at),
    };
    const options = {
      path,
      into: into === undefined ? undefined : parseDirectoryPath(into),
      overwrite,
      replaceDamaged,
      settings,
      users,
      acceptWiderAccess,
      yes: this.yes,
      dryRun,
      targetFlags: profile === undefined ? [] : ["--profile", profile],
    };
    const [{ locateTarget }, { Backup }, { chooseGeneration }] = await Promise.all([
      import("../../transfers/backup-target.ts"),
      import("../../../host/backup/format/backup.ts"),
      import("../../../host/backup/restore/selection.ts"),
    ]);
    const backup = await Backup.open(await locateTarget(from, this, output), this.backupKey);
    const source = { backup, generation: await chooseGeneration(backup, choice) };
    return await this.#asAdministrator((admin) => runRestore(admin, source, options, output));
  }

  async #asAdministrator(work: (admin: Administrator) => Promise<Exit>): Promise<Exit> {
    const [{ administratorOf }, { realRuntime }] = await Promise.all([
      import("../../administration/administrator.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    return await this.withClient((client) => work(administratorOf(client, this.addresses(), realRuntime("quiet"))));
  }

  async #restoreSuperNode(output: Output): Promise<Exit> {
    const hint = "`qdfs restore-backup --from TARGET` restores files, settings and users";
    refuseFlags({ dryRun: this.dryRun }, "needs --from TARGET or --activate");
    if (this.source === undefined) throw new QdfsError("BAD_USAGE", "name a backup: --from TARGET, or FILE --data DIR", { hint });
    if (this.data === undefined || this.data === "")
      throw new QdfsError("BAD_USAGE", "--data DIR is required: the data directory for the new SuperNode", { hint });
    const [file, dataDir] = [resolve(this.source), resolve(this.data)];
    const [{ restoreBackup }, { realRuntime }] = await Promise.all([
      import("../../../adapters/storage/backup-file.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    const keyFiles = keyFilesOf(this);
    const map = restoreBackup(file, dataDir, realRuntime("warn").random, keyFiles);
    const { clusterId, generation, version: mapVersion, nodes } = map;
    const host = map.supernodes.every((address) => isLoopback(parseAddress(address).host)) ? [] : ["--host", "HOST"];
    const encryption = keyFiles ? ["--encrypt", "--key-file", keyFiles.current] : [];
    const start = shellCommand`qdfs supernode ${host} --data ${dataDir} ${encryption} ${map.security ? ["--recovery-key-file", "KEY_FILE"] : []}`;
    output.row(
      { dataDir, clusterId, generation, mapVersion, nodes: nodes.length },
      `restored map ${generation}.${mapVersion} of cluster ${clusterId}, ${formatMany(nodes.length, "DataNode")}. Now start the SuperNode; it gets the rest from the DataNodes:\n  ${start}`,
    );
    return Exit.DONE;
  }
}

/** `flags` has the values of flags by their names in camel case. @throws QdfsError BAD_USAGE: one of them is given */
function refuseFlags(flags: Readonly<Record<string, unknown>>, why: string): void {
  const name = Object.keys(flags).find((one) => flags[one] !== undefined);
  if (name !== undefined) throw new QdfsError("BAD_USAGE", `--${name.replace(/[A-Z]/g, "-$&").toLowerCase()} ${why}`);
}
