import { resolve } from "node:path";
import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { KMS_VARIABLE } from "../../../core/base/minio-kms-key.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { formatSize } from "../../../core/base/units.ts";
import type { ServerPlan } from "../../../host/supervisor/store-conversion.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import { encryptionOptions } from "../../flags/encryption-flags.ts";
import type { Output } from "../../output/output.ts";
import { startProgress } from "../../output/progress.ts";

const OLD_BYTES =
  "Freed blocks of the disks may still hold old bytes, so wipe a disk before you discard it. Earlier snapshots and backups are unchanged";
const MINIO_FILES =
  "MinIO's files stay readable until they are deleted. Start the server with --remove-minio, which deletes only what it has copied";
const ONE_AT_A_TIME =
  "If other machines serve meanwhile, convert one at a time. An absence that is longer than their --replace-after moves data needlessly";

export class EncryptCommand extends QdfsCommand {
  static override paths = [["encrypt"]];
  static override usage = Command.Usage({
    details: `
      Encrypts the directories of a stopped server in place, with all files, versions and unfinished uploads. Name all
      directories that this machine's \`qdfs server\`, \`qdfs up\`, \`qdfs datanode\` or \`qdfs supernode\` uses. The key comes from
      --key-file or ${KMS_VARIABLE}. From then on, the server needs that key, and there is no way back. If you lose the key,
      you lose the data.

      Each disk needs room for a copy of its largest database, and the command checks that first. After an interruption, run it
      again. No server starts until it has finished.

      Files that it cannot convert, such as damaged databases that were set aside, are named, and the exit code is then 4. The
      server can start nevertheless. Freed blocks of the disks may still hold old bytes. See docs/operations/security.md#encryption-at-rest.
    `,
    examples: [
      ["Check for room", "$0 encrypt /data --key-file /etc/qdfs.key --dry-run"],
      ["Encrypt a machine with four disks", "$0 encrypt /disk{1...4} --key-file /etc/qdfs.key"],
    ],
  });

  readonly dryRun = Option.Boolean("-n,--dry-run", false, {
    description: "only count the bytes, and check the key and the room",
  });
  readonly keyFile = encryptionOptions.keyFile();
  /** Accepted, so that the server's flags can be copied. */
  readonly encrypt = Option.Boolean("--encrypt", false, { hidden: true });
  readonly skipMissing = Option.Boolean("--skip-missing", false, {
    description: "go on although a disk of this machine is missing, because it has failed",
  });
  readonly directories = Option.Rest({ name: "DIR", required: 1 });

  override async run(output: Output): Promise<Exit> {
    if (this.directories.includes("")) throw new QdfsError("BAD_USAGE", "DIR is empty");
    const [{ StoreConversion }, { minioKmsOf }, { moveSecretsOutside }] = await Promise.all([
      import("../../../host/supervisor/store-conversion.ts"),
      import("../../serve/minio-encryption.ts"),
      import("../../serve/secrets-file.ts"),
    ]);
    const kms = this.keyFile ? undefined : minioKmsOf(process.env);
    const current = this.keyFile ? resolve(this.keyFile) : kms?.keyFile;
    if (current === undefined)
      throw new QdfsError("BAD_USAGE", `a key is required: give --key-file FILE, or set ${KMS_VARIABLE}`);
    const { dryRun } = this;
    using store = new StoreConversion({ words: this.directories, keyFiles: { current }, skipsMissing: this.skipMissing });
    const sizeBytes = store.plan.reduce((sum, server) => sum + server.sizeBytes, 0);
    for (const path of store.missing) output.warning(`${path} is missing, and was skipped`, { missing: path });
    if (sizeBytes > 0 && store.mayHavePeers) output.notice(ONE_AT_A_TIME);
    if (!dryRun) {
      if (sizeBytes > 0) output.notice(`encrypting ${formatSize(sizeBytes)}. If this is interrupted, run the command again`);
      await output.flush();
      const progress = startProgress(output, "encrypt", "bytes", sizeBytes);
      await store.run(progress.advance).finally(progress.stop);
      for (const file of store.roots.flatMap((root) => moveSecretsOutside(root) ?? []))
        output.notice(`the secrets that the server has generated are now in ${file}`);
    }
    for (const server of store.plan) output.row({ ...server, dryRun }, describe(server, dryRun));
    const readable = store.readableFiles();
    for (const path of readable) output.warning(`${path} is not converted, and may be readable`, { readable: path });
    if (store.hasMinioFiles) output.notice(MINIO_FILES);
    const { missing } = store;
    const summary = { dryRun, sizeBytes, readable, missing, isComplete: !dryRun && readable.length + missing.length === 0 };
    if (dryRun) {
      output.row(summary, "There is enough room. Nothing was changed");
      return Exit.DONE;
    }
    const start = `Start the server with ${kms ? `the same ${kms.variable}` : shellCommand`--encrypt --key-file ${current}`}`;
    const outcome = describeOutcome(readable, missing);
    output.row({ ...summary, note: OLD_BYTES }, `${outcome}. ${start}, and keep a copy of that key.\n${OLD_BYTES}.`);
    return readable.length === 0 ? Exit.DONE : Exit.PRECONDITION;
  }
}

function describeOutcome(readable: readonly string[], missing: readonly string[]): string {
  if (readable.length > 0)
    return "Some files are NOT encrypted. Delete those that you no longer need, or move them to a safe place";
  if (missing.length > 0) return "The disks that were found are encrypted, but a skipped one may still hold readable data";
  return "Everything is encrypted";
}

function describe({ dataDir, found, sizeBytes }: ServerPlan, dryRun: boolean): string {
  if (found === "encrypted") return `${dataDir}: encrypted already`;
  return `${dataDir}: ${dryRun ? "would encrypt" : "encrypted"} ${formatSize(sizeBytes)}`;
}
