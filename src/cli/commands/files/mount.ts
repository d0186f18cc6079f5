import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseDirectoryPath } from "../../../core/base/path.ts";
import { formatRoundSize, parseCount, parseSize } from "../../../core/base/units.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { atFlag, checkMoment } from "../../flags/at-flag.ts";
import { cacheSizeOption, parseCacheSize } from "../../flags/cache-size-flag.ts";
import { logFormatOption } from "../../flags/log-format-flag.ts";
import { typedDuration } from "../../flags/typed-values.ts";
import { readClusters } from "../../locations/clusters.ts";
import type { MountSettings } from "../../mount/settings.ts";
import type { Output } from "../../output/output.ts";

const TIMEOUT_DEFAULT_MS = 30_000;
const SPOOL_SIZE_DEFAULT = "4GiB";
/** The minimum spool size: room for a few chunks. */
const SPOOL_BYTES_MIN = 16 * 2 ** 20;
/** The highest valid uid or gid. The kernel reserves the next value (-1 as a 32-bit number). */
const ID_MAX = 2 ** 32 - 2;

export class MountCommand extends ClientCommand {
  static override paths = [["mount"]];
  static override usage = Command.Usage({
    details: `
      Mounts a directory of the cluster at MOUNTPOINT with FUSE, so that any program can use its files. This requires Linux with
      /dev/fuse, and either root or the program \`fusermount3\`.

      The mount has close-to-open consistency: an \`open\` sees the changes of every \`close\` that has returned before it, on
      any machine. When \`close\` or \`fsync\` returns, the file is stored as a version in the cluster. \`flock\` and \`fcntl\`
      locks apply across mounts. Hard links are not supported. DIR/.versions/NAME/3 is version 3 of a file. See
      docs/guides/mount.md for details.

      The command runs until the directory is unmounted with \`umount\` or \`fusermount3 -u\`. On SIGTERM or SIGINT, it flushes
      all open files and unmounts. If it is killed, the mount point returns errors until the next start.

      When it is called as \`mount.qdfs\`, it is the mount helper for /etc/fstab. Flags are written as mount options there, as
      in \`ro,allow_other,cache_size=10GiB\`.
    `,
    examples: [
      ["Mount until Ctrl-C", "$0 mount /projects ~/projects"],
      ["Mount from the cluster home, for all users", "$0 mount home:/projects /mnt/projects --background --allow-other"],
      ["Mount a snapshot of yesterday", "$0 mount /projects /mnt/then --at yesterday"],
    ],
  });

  readonly directory = Option.String({ name: "PATH" });
  readonly mountpoint = Option.String({ name: "MOUNTPOINT" });
  readonly background = Option.Boolean("--background", false, { description: "return as soon as it is mounted" });
  readonly readOnly = Option.Boolean("--read-only", false, { description: "mount read-only" });
  readonly at = atFlag("the directory, read-only,");
  readonly partial = Option.Boolean("--partial", false, {
    description: "with --at, mount even if files of that time may be missing",
  });
  readonly allowOther = Option.Boolean("--allow-other", false, {
    description: "allow access by all users of this machine, subject to file permissions",
  });
  readonly uid = Option.String("--uid", { description: "NUMBER owner of files that have none (default: the user who mounts)" });
  readonly gid = Option.String("--gid", {
    description: "NUMBER group of files that have none (default: that of the user who mounts)",
  });
  readonly noVersions = Option.Boolean("--no-versions", false, {
    description: "treat .versions as an ordinary name, instead of showing earlier versions there",
  });
  readonly localLocks = Option.Boolean("--local-locks", false, {
    description: "apply flock and fcntl locks only within this mount, which is faster",
  });
  readonly noExec = Option.Boolean("--no-exec", false, { description: "do not allow programs on the mount to be executed" });
  readonly suid = Option.Boolean("--suid", false, { description: "honour set-user-id and set-group-id bits; only for root" });
  override readonly timeout = Option.String("--timeout", {
    description: `DURATION timeout after which a system call that waits for a quorum fails with EIO (default: ${typedDuration(TIMEOUT_DEFAULT_MS)})`,
  });
  readonly cache = Option.String("--cache", { description: "DIR directory of the read cache (default: ~/.cache/qdfs/mount)" });
  readonly cacheSize = cacheSizeOption();
  readonly spool = Option.String("--spool", {
    description: "DIR directory in which writes are buffered until they are uploaded (default: as --cache)",
  });
  readonly spoolSize = Option.String("--spool-size", SPOOL_SIZE_DEFAULT, {
    description: `SIZE maximum size of the write buffer; beyond it, writers block (default: ${SPOOL_SIZE_DEFAULT})`,
  });
  readonly logFile = Option.String("--log-file", {
    description: "FILE log file for --background (default: ~/.local/state/qdfs/mount.log)",
  });
  override readonly logFormat = logFormatOption();
  readonly fsname = Option.String("--fsname", {
    description: "NAME file system name that `df` and `mount` show (default: CLUSTER:PATH)",
  });
  /** Mount options as in /etc/fstab. They are translated into flags before the command is parsed (mount/fstab.ts). */
  readonly options = Option.Array("-o,--options", {
    description: "OPTION[,…] mount options in the format of /etc/fstab, as in ro,uid=1000",
  });

  /** In /etc/fstab, a name that is not saved only labels a mount whose options give the address. */
  protected override async requireOneCluster(): Promise<void> {
    if (this.cluster !== undefined && readClusters().has(this.cluster)) await super.requireOneCluster();
  }

  override async run(output: Output): Promise<Exit> {
    const settings = this.#settings();
    if (this.background) {
      const { startInBackground } = await import("../../mount/background.ts");
      return await startInBackground(output, settings, this);
    }
    const { runMount } = await import("../../mount/run-mount.ts");
    await runMount(output, settings, this, (options) => this.connectServing(this.cluster, options));
    return Exit.DONE;
  }

  #settings(): MountSettings {
    const root = parseDirectoryPath(this.directory);
    checkMoment(this.at);
    if (this.partial && this.at === undefined) throw new QdfsError("BAD_USAGE", "--partial is for --at");
    const spoolBytes = parseSize(this.spoolSize);
    if (spoolBytes < SPOOL_BYTES_MIN)
      throw new QdfsError("BAD_USAGE", `--spool-size must be at least ${formatRoundSize(SPOOL_BYTES_MIN)}`);
    if (this.logFile !== undefined && !this.background)
      throw new QdfsError("BAD_USAGE", "--log-file is for --background; otherwise the log goes to stderr");
    return {
      root,
      mountpoint: this.mountpoint,
      source: this.fsname || `${this.cluster ?? "qdfs"}:${root}`,
      isReadOnly: this.readOnly || this.at !== undefined,
      at: this.at,
      isPartial: this.partial,
      hasVersions: !this.noVersions,
      sharesLocks: !this.localLocks,
      allowsOthers: this.allowOther,
      allowsExec: !this.noExec,
      allowsSetId: this.suid,
      owner: {
        uid: this.uid === undefined ? (process.getuid?.() ?? 0) : parseCount(this.uid, "--uid", 0, ID_MAX),
        gid: this.gid === undefined ? (process.getgid?.() ?? 0) : parseCount(this.gid, "--gid", 0, ID_MAX),
      },
      timeoutMs: this.timeoutMs() ?? TIMEOUT_DEFAULT_MS,
      cache: this.cache,
      cacheBytes: parseCacheSize(this.cacheSize),
      spool: this.spool,
      spoolBytes,
    };
  }
}
