import { resolve } from "node:path";
import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { Exit, isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { formatMany, formatSize, parseDuration } from "../../../core/base/units.ts";
import type { Target } from "../../../host/backup/target/target.ts";
import { isStandardOutput } from "../../../host/local/destination.ts";
import { writeDurably } from "../../../host/local/replace-file.ts";
import { processTimers } from "../../../host/supervisor/time-limit.ts";
import { ClientCommand } from "../../base/base-command.ts";
import {
  backupKeyFlag,
  parseBackupPeriod,
  parseExcludedBuckets,
  parseExemptBucket,
  parseMonthCount,
} from "../../flags/backup-flags.ts";
import { BACKUP_KEEP_DEFAULT } from "../../flags/defaults.ts";
import { refuseStrayFlags } from "../../flags/modes.ts";
import { yesFlag } from "../../flags/options.ts";
import type { Output } from "../../output/output.ts";

const WITH_TARGET = ["--to", "--list", "--verify", "--expire"] as const;
const MODES = [...WITH_TARGET, "--map-only"] as const;
type Mode = (typeof MODES)[number];

const NO_FILES = "this file holds the cluster map and none of your files; `qdfs backup --to TARGET` saves everything";

export class BackupCommand extends ClientCommand {
  static override paths = [["backup"]];
  static override usage = Command.Usage({
    details: `
      With --to, backs up the running store: all files with their attributes, S3 versions, headers, tags and locks, and the bucket
      settings, users, policies and S3 keys. \`qdfs restore-backup --from\` brings them back. TARGET is a local directory, or a
      bucket of another S3 service with an optional prefix, whose URL and credentials are given as for \`qdfs import\`.

      The first run needs --init, which creates the backup, and also the key file if that does not exist. Keep a copy of the key
      elsewhere. Each run adds a generation, which is a state of the store that you can restore, and copies only what has
      changed. After an interruption, the next run continues.

      A generation is the store as it was when the run began. If the store drops a version before the run has read it, the run
      saves that file's newest state, and names the bucket. The trash, old versions outside of S3 versioning, unfinished uploads
      and tokens are not saved. If a file cannot be read, the run names it, saves the rest, and exits with 11.

      A complete run deletes the generations that are older than --keep, but always keeps seven complete ones. The backup
      remembers that period. If half of a bucket was deleted or replaced, or the store has gone back in time, the last generation
      before that loss is pinned: it does not expire until you confirm the change by a backup with --release or --accept.
      --adopt pins the old store's last generation if a part of it was never restored, even with --accept. --expire deletes the
      old generations without making a backup, which frees space on a full target. Its --keep applies only once.

      --keep-monthly also keeps the last generation of each of that many months.
      --exclude leaves out the files of a bucket, but still saves its settings. The backup remembers both, until a run has
      --keep-monthly 0 or --unexclude. With --expire, --keep-monthly applies only once.

      --list, --verify and --expire need no cluster. If --verify finds damage, it exits with 9, and the next run saves that
      content again.

      --map-only FILE saves none of your files, but only the cluster map, which helps if all SuperNodes are lost
      (\`qdfs help recovery\`). An existing file is replaced atomically. A symbolic link is followed, and a pipe or a device, such
      as /dev/stdout, is written to.
    `,
    examples: [
      ["Create a backup and its key", "$0 backup --to /mnt/usb/store --init --backup-key backup.key"],
      ["Create one without encryption", "$0 backup --to /mnt/usb/plain --init --plain"],
      ["Add a generation, for example every night", "$0 backup --to /mnt/usb/store --backup-key backup.key"],
      ["Back up to a bucket, and keep 90 days", "$0 backup --to s3://backups/store --backup-key backup.key --keep 90d"],
      ["Also keep one generation a month for a year", "$0 backup --to /mnt/usb/store --backup-key backup.key --keep-monthly 12"],
      ["Leave a bucket out from now on", "$0 backup --to /mnt/usb/store --backup-key backup.key --exclude cache"],
      ["Show the generations", "$0 backup --list /mnt/usb/store --backup-key backup.key"],
      ["Read and check a part of the content", "$0 backup --verify /mnt/usb/store --backup-key backup.key --sample 5%"],
      ["Make room on a full target", "$0 backup --expire /mnt/usb/store --backup-key backup.key --keep 7d"],
      ["Save only the cluster map", "$0 backup --map-only /backups/super.qdfs"],
    ],
  });

  readonly to = Option.String("--to", { description: "TARGET back up the whole store to this directory or bucket" });
  readonly list = Option.String("--list", { description: "TARGET show the generations of this backup" });
  readonly verify = Option.String("--verify", { description: "TARGET read this backup and check it for damage" });
  readonly expire = Option.String("--expire", { description: "TARGET only delete the old generations of this backup" });
  readonly mapOnly = Option.Boolean("--map-only", false, { description: "save only the cluster map to FILE, and no files" });
  readonly backupKey = backupKeyFlag();
  readonly init = Option.Boolean("--init", false, {
    description: "create the backup in an empty TARGET, and save the first generation",
  });
  readonly plain = Option.Boolean("--plain", false, {
    description: "do not encrypt the backup; whoever can read it then sees all files and secrets",
  });
  readonly keep = Option.String("--keep", {
    description: `DURATION delete generations after this long (default: the remembered period, at first ${BACKUP_KEEP_DEFAULT})`,
  });
  readonly keepMonthly = Option.String("--keep-monthly", {
    description: "N also keep the last generation of each of the last N months (default: the remembered number, at first 0)",
  });
  readonly yes = yesFlag("a shorter --keep or --keep-monthly");
  readonly exclude = Option.Array("--exclude", [], {
    description: "BUCKET from now on, leave out the files of this bucket (repeatable)",
  });
  readonly unexclude = Option.Array("--unexclude", [], { description: "BUCKET undo --exclude for this bucket (repeatable)" });
  readonly adopt = Option.Boolean("--adopt", false, {
    description: "continue a backup that another cluster began, if this cluster replaces that one",
  });
  readonly accept = Option.Boolean("--accept", false, {
    description: "confirm that large deletions were intended, so that pinned generations can expire",
  });
  readonly release = Option.Array("--release", [], {
    description: "GENERATION like --accept, but only for this pinned generation (repeatable)",
  });
  readonly exempt = Option.Array("--exempt", [], {
    description: "BUCKET from now on, let no loss in this bucket pin a generation (repeatable)",
  });
  readonly unexempt = Option.Array("--unexempt", [], { description: "BUCKET undo --exempt for this bucket (repeatable)" });
  readonly sample = Option.String("--sample", {
    description: "PERCENT with --verify, read only this much of the content, as in 5%",
  });
  readonly endpointUrl = Option.String("--endpoint-url", { description: "URL endpoint of the service that hosts s3://BUCKET" });
  readonly profile = Option.String("--profile", { description: "NAME use the credentials of this profile in ~/.aws" });
  readonly file = Option.String({ name: "FILE", required: false });

  protected override get needsNamedStore(): boolean {
    return this.init || this.adopt;
  }

  override async run(output: Output): Promise<Exit> {
    const { mode, typed } = this.#job();
    if (mode === "--map-only") return await this.withClient((client) => saveMap(client, output, typed));
    const { locateTarget } = await import("../../transfers/backup-target.ts");
    const locate = (): Promise<Target> => locateTarget(typed, this, output);
    if (mode === "--to") return await this.#saveStore(output, typed, locate);
    const timeoutMs = this.timeoutMs();
    const inspecting = this.#inspect(output, mode, locate);
    if (timeoutMs === undefined) return await inspecting;
    return await withTimeout(processTimers, timeoutMs, inspecting, () => {
      throw new QdfsError("DEADLINE", `not finished within --timeout ${this.timeout}`);
    });
  }

  /** The mode, and its TARGET or FILE. @throws QdfsError BAD_USAGE */
  #job(): { readonly mode: Mode; readonly typed: string } {
    const { to, list, verify, expire, file, init, plain, keep, adopt, accept, sample, profile } = this;
    const given = { "--to": to, "--list": list, "--verify": verify, "--expire": expire, "--map-only": file };
    const [mode, ...others] = MODES.filter((one) => given[one] !== undefined);
    const typed = mode && given[mode];
    if (mode === undefined || typed === undefined || others.length > 0 || (this.mapOnly && mode !== "--map-only"))
      throw new QdfsError(
        "BAD_USAGE",
        "backup needs exactly one of --to, --list, --verify and --expire with a TARGET, or --map-only FILE",
      );
    if (mode === "--map-only" && !this.mapOnly)
      throw new QdfsError("BAD_USAGE", "backup needs --to or --map-only, so nothing was saved", {
        hint: `\`${shellCommand`qdfs backup --to ${typed}`}\` saves the store. With --map-only, the file gets only the cluster map`,
      });
    const hasKeyFlag = this.backupKey !== undefined && this.backupKey !== process.env.QDFS_BACKUP_KEY_FILE;
    refuseStrayFlags(mode, [
      [["--to"], { init, adopt, exclude: this.exclude[0], unexclude: this.unexclude[0] }],
      [["--to"], { accept, release: this.release[0], exempt: this.exempt[0], unexempt: this.unexempt[0] }],
      [["--to", "--expire"], { keep, "keep-monthly": this.keepMonthly }],
      [["--verify"], { sample }],
      [WITH_TARGET, { plain, profile, "endpoint-url": this.endpointUrl, "backup-key": hasKeyFlag }],
    ]);
    if (plain && this.backupKey) throw new QdfsError("BAD_USAGE", "--plain takes no --backup-key or QDFS_BACKUP_KEY_FILE");
    return { mode, typed };
  }

  async #saveStore(output: Output, typed: string, locate: () => Promise<Target>): Promise<Exit> {
    const keyFile = this.backupKey || undefined;
    if (this.init && !this.plain && keyFile === undefined)
      throw new QdfsError("BAD_USAGE", "--init needs --backup-key FILE, which it creates, or --plain for an unencrypted backup");
    const request = {
      typed,
      targetFlags: [
        ...(this.endpointUrl ? ["--endpoint-url", this.endpointUrl] : []),
        ...(this.profile ? ["--profile", this.profile] : []),
      ],
      locate,
      keyFile,
      keepMs: parseBackupPeriod(this.keep, output),
      defaultKeepMs: parseDuration(BACKUP_KEEP_DEFAULT),
      yes: this.yes,
      inits: this.init,
      adopts: this.adopt,
      accepts: this.accept,
      releases: this.release.flatMap((typed) => typed.split(",")).map(parseReleased),
      exempts: this.exempt.map(parseExemptBucket),
      unexempts: this.unexempt.map(parseExemptBucket),
      keepMonthly: parseMonthCount(this.keepMonthly),
      excludes: parseExcludedBuckets(this.exclude),
      unexcludes: parseExcludedBuckets(this.unexclude),
    };
    const { backUpStore } = await import("../../transfers/backup-store.ts");
    return await this.withClient((client) => backUpStore(client, output, request));
  }

  async #inspect(output: Output, mode: Exclude<Mode, "--to" | "--map-only">, locate: () => Promise<Target>): Promise<Exit> {
    const percent = Number(/^(\d+(?:\.\d+)?)%$/.exec(this.sample ?? "100%")?.[1]);
    if (!(percent > 0 && percent <= 100))
      throw new QdfsError("BAD_USAGE", "--sample takes a share above 0% and up to 100%, as in 5%");
    const { Backup } = await import("../../../host/backup/format/backup.ts");
    const { expireGenerations, listGenerations, verifyGenerations } = await import("../../transfers/backup-inspect.ts");
    const backup = await Backup.open(await locate(), this.backupKey || undefined);
    if (mode === "--expire")
      return await expireGenerations(output, backup, parseBackupPeriod(this.keep, output), parseMonthCount(this.keepMonthly));
    return await (mode === "--verify" ? verifyGenerations(output, backup, percent) : listGenerations(output, backup));
  }
}

/** The backup counts as done only after its file has been written. */
async function saveMap(client: Client, output: Output, typed: string): Promise<Exit> {
  const file = resolve(typed);
  const { file: bytes, clusterId, generation, mapVersion, nodes } = await client.backup({ willConfirm: true });
  const isPrinted = isStandardOutput(file);
  if (isPrinted) await output.bytes(bytes);
  else writeDurably(file, bytes);
  await client.backup({ isConfirmation: true }).catch((error: unknown) => {
    if (!isOperatingFailure(error)) throw error;
    output.warning(`the backup was written, but \`qdfs doctor\` will not know of it: ${messageOf(error)}`, {});
  });
  const sizeBytes = bytes.byteLength;
  if (!isPrinted)
    output.row(
      { file, clusterId, generation, mapVersion, nodes, sizeBytes, containsFiles: false },
      `${file}: ${formatSize(sizeBytes)}, map ${generation}.${mapVersion} of cluster ${clusterId}, ${formatMany(nodes, "DataNode")}`,
    );
  if (isPrinted || !output.options.json) output.notice(NO_FILES);
  return Exit.DONE;
}

function parseReleased(typed: string): number {
  if (/^\d{1,8}$/.test(typed)) return Number(typed);
  throw new QdfsError("BAD_USAGE", `--release takes a number that --list shows, not ${JSON.stringify(typed)}`);
}
