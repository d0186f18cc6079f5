import { Command, Option } from "clipanion";
import { type Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseDirectoryPath, ROOT } from "../../../core/base/path.ts";
import type { WritePurpose } from "../../../frontends/buckets/rule-guard.ts";
import { isMinioVolume } from "../../../host/minio/migration-record.ts";
import { isRustfsVolume } from "../../../host/minio/rustfs.ts";
import { administratorOf } from "../../administration/administrator.ts";
import { WriteCommand } from "../../base/write-command.ts";
import { compatOption } from "../../flags/compat-flag.ts";
import { refuseStrayFlags } from "../../flags/modes.ts";
import { topDirectoryFlag } from "../../flags/options.ts";
import { nothingToPrepare, prepareOption, prepareRateOf, prepareRateOption } from "../../flags/prepare-flags.ts";
import { unencryptedFlag } from "../../flags/unencrypted-flag.ts";
import { widerAccessFlag } from "../../flags/wider-access-flag.ts";
import { requireConsent } from "../../locations/top-directory.ts";
import type { Output } from "../../output/output.ts";

const DIRECTORY = "a directory of MinIO";
type Mode = "a bucket" | "--left-out" | typeof DIRECTORY;

export class ImportCommand extends WriteCommand {
  static override paths = [["import"]];
  static override usage = Command.Usage({
    details: `
      Migrates a bucket from another S3 service, such as MinIO, with versions, metadata, tags and ETags. URL is
      https://HOST[:PORT]/BUCKET, the same with http://, or s3://BUCKET for a bucket at --endpoint-url, at AWS_ENDPOINT_URL, or
      else at Amazon. If the name after s3:// has a dot or a port, or is the name of a known machine, it is treated as an HTTPS
      host instead of a bucket. TARGET is the directory for the objects (default: /BUCKET).

      To copy only some objects, add the prefix of their names. With BUCKET/2025/, the contents of that directory are copied
      into TARGET. With BUCKET/2025, all objects with that prefix are copied, such as 2025/a and 2025.txt.

      The credentials for the other service are taken from AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, and
      its region from AWS_REGION. Without them, the profile in ~/.aws is used, also for the endpoint and the addressing style
      (see docs/reference/other-services.md).

      If the source bucket has versioning, it is enabled for the bucket of TARGET, too, and the versions are copied in their
      order, with their locks. Lifecycle rules are copied last, unless the bucket has its own.

      By default, versions get the time of the import and new IDs, and the bucket is private. --preserve takes a list of what
      else to keep:
      * times: the times of versions. Lifecycle rules then count from these times, so they may delete objects at once.
      * ids: the old version IDs. They still work in requests, although listings show new IDs.
      * policy: the bucket's policy, which may make the bucket public.
      * quota: MinIO's quota.
      * tags: the tags of the bucket.

      Times cannot be added by a later import: objects that are already copied keep theirs, and versioning refuses older ones.

      A TARGET that anybody can read is refused, unless the policy of the source makes the objects public, too.

      To resume an interrupted import, run the same command again. To migrate with little downtime, run it while the old service
      is still in use, and once more after the last change there. A later import copies only new and changed objects, and carries
      over changed tags, locks and metadata. For that, it asks the other service about each version.

      What others have written, changed or deleted in TARGET is left alone, also by --delete. The command names these objects,
      copies the rest, and exits with 12. With --overwrite, it makes them like the source, too.

      Before --delete deletes anything, it checks with the other service that each of those objects is really gone. It deletes
      nothing if the listing was broken or empty, or if an object could not be copied. If TARGET is /, it needs --yes.

      Instead of URL and TARGET, you can name the data directory of a stopped MinIO, or all its drives, as in /data{1...4}. All
      its buckets are then checked and copied, with everything that --preserve keeps, and so are its users. A missing drive needs
      --leave-out.

      --dry-run needs no cluster for such a directory, and MinIO may be running. It first says whether \`qdfs server\` has room on
      MinIO's own drives, and how long S3 would be down. It then verifies the content. A lack of room is only a warning. Give it
      MinIO's variables: it names all variables and stored settings that would prevent that start, and then fails.

      --prepare copies only the content from that directory, while MinIO still serves. It creates no bucket, object or user, and
      can be repeated. Its index is in ~/.cache/qdfs/prepared, so run the final import as the same user on the same machine.

      If you copy MinIO's directory with --leave-out, qdfs records the objects that it could not copy. --left-out later fetches
      exactly those objects from the running MinIO, for all buckets or for the one in URL. It skips every object that was
      written or deleted here since, so you can run it while your programs use the cluster.
    `,
    examples: [
      ["Copy a bucket from a MinIO server", "$0 import http://10.0.0.7:9000/photos"],
      ["Keep times, version IDs, policy, quota and tags, too", "$0 import --preserve all http://10.0.0.7:9000/photos"],
      ["Copy what has changed, and delete what was deleted at the source", "$0 import --delete http://10.0.0.7:9000/photos"],
      ["Copy one directory of a bucket at Amazon", "$0 import --profile work s3://photos/2025/ /photos/2025"],
      ["See what MinIO's directory holds, and what cannot be copied", "$0 import --dry-run /old/minio"],
      ["Copy the content while MinIO still serves", "$0 import --prepare /old/minio"],
      ["Copy all that can be copied of a stopped MinIO", "$0 import --leave-out /old/minio"],
      ["Fetch the objects that a migration has left out", "$0 import --left-out http://10.0.0.7:9100"],
    ],
  });

  readonly deletes = Option.Boolean("--delete", false, { description: "delete what is in TARGET but no longer in the bucket" });
  readonly overwrites = Option.Boolean("--overwrite", false, {
    description: "also undo what others have written, changed or deleted in TARGET",
  });
  readonly yes = topDirectoryFlag();
  readonly dryRun = Option.Boolean("-n,--dry-run", false, { description: "only print what would be done" });
  readonly verifies = Option.Boolean("--verify", true, {
    description: "in a dry run on MinIO's directory, read all content (the default); --no-verify reads only the metadata",
  });
  readonly endpointUrl = Option.String("--endpoint-url", { description: "URL endpoint of the service that hosts s3://BUCKET" });
  readonly profile = Option.String("--profile", { description: "NAME use the credentials of this profile in ~/.aws" });
  readonly preserve = Option.String("--preserve", {
    description: "LIST also keep these, separated by commas: times, ids, policy, quota, tags, or all",
  });
  readonly leaveOut = Option.Boolean("--leave-out", false, {
    description: "copy MinIO's directory although some of it cannot be copied; affected users are disabled",
  });
  readonly leftOut = Option.Boolean("--left-out", false, {
    description: "fetch only the objects that --leave-out has left in MinIO, unless they were written or deleted since",
  });
  readonly acceptsWiderAccess = widerAccessFlag();
  readonly acceptsUnencrypted = unencryptedFlag();
  readonly compat = compatOption();
  readonly prepare = prepareOption();
  readonly prepareRate = prepareRateOption();
  readonly rootUser = Option.String("--root-user", {
    description: "NAME the root user of MinIO's directory, who may own service accounts (default: MINIO_ROOT_USER)",
  });
  readonly url = Option.String({ name: "URL" });
  /** TARGET, or further drives. Clipanion never fills an optional argument that precedes a list. */
  readonly rest = Option.Rest({ name: "DIR" });

  protected override readonly mutates = true;

  protected override writePurpose(): WritePurpose {
    return this.#mode() === "a bucket" ? "import" : "recovery";
  }

  protected override get needsNamedStore(): boolean {
    return !this.dryRun;
  }

  #mode(): Mode {
    if (this.leftOut) return "--left-out";
    return isMinioDirectory(this.url, this.rest) ? DIRECTORY : "a bucket";
  }

  override async run(output: Output): Promise<Exit> {
    const { deletes, overwrites, endpointUrl, profile, preserve } = this;
    const [mode, bytesPerSec] = [this.#mode(), prepareRateOf(this)];
    if (this.prepare && mode !== DIRECTORY) throw nothingToPrepare();
    if (!this.verifies && !(this.dryRun && mode === DIRECTORY))
      throw new QdfsError("BAD_USAGE", "--no-verify applies only to --dry-run with a directory of MinIO");
    if (this.leaveOut && mode === "a bucket")
      throw new QdfsError("BAD_USAGE", `--leave-out applies only to ${DIRECTORY}`, {
        hint: "--left-out fetches the objects that a move has left out",
      });
    refuseStrayFlags(mode, [
      [["a bucket"], { delete: deletes, preserve }],
      [["a bucket", DIRECTORY], { overwrite: overwrites }],
      [["a bucket", "--left-out"], { "endpoint-url": endpointUrl, profile }],
      [[DIRECTORY], { "leave-out": this.leaveOut, "root-user": this.rootUser }],
    ]);
    if (mode === DIRECTORY) return await this.#fromDirectory(output, bytesPerSec);
    return await (mode === "a bucket" ? this.#fromBucket(output) : this.#fetchLeftOut(output));
  }

  async #fromBucket(output: Output): Promise<Exit> {
    if (this.rest.length > 1) throw new QdfsError("BAD_USAGE", "too many arguments: a URL takes at most one TARGET");
    if (this.deletes && this.rest[0] !== undefined && parseDirectoryPath(this.rest[0]) === ROOT) requireConsent(this);
    const { importBucket, openSource, parsePreserve } = await import("../../transfers/import-bucket.ts");
    const keep = parsePreserve(this.preserve);
    const source = await openSource(this.url, { endpointUrl: this.endpointUrl, profile: this.profile }, output);
    const directory = parseDirectoryPath(this.rest[0] ?? `/${source.bucket}`);
    const options = {
      ...source,
      directory,
      deletes: this.deletes,
      overwrites: this.overwrites,
      dryRun: this.dryRun,
      acceptsWiderAccess: this.acceptsWiderAccess,
      acceptsUnencrypted: this.acceptsUnencrypted,
      keep,
    };
    return await this.withClient(async (client) => {
      if (!keep.policy || this.dryRun) return await importBucket(client, output, options);
      const { withPolicyAuthor } = await import("../../../host/provisioning/policy-author.ts");
      const admin = administratorOf(client, this.addresses(), source.runtime);
      return await withPolicyAuthor(admin, (policyAuthor) => importBucket(client, output, { ...options, policyAuthor }));
    });
  }

  async #fetchLeftOut(output: Output): Promise<Exit> {
    if (!this.url.includes("://") || this.rest.length > 0)
      throw new QdfsError("BAD_USAGE", "--left-out takes only the URL of the running MinIO, such as http://HOST:PORT", {
        hint: "to copy a directory without what cannot be copied, use --leave-out",
      });
    const { openSource } = await import("../../transfers/import-bucket.ts");
    const { importLeftOut } = await import("../../transfers/import-left-out.ts");
    const source = await openSource(this.url, { endpointUrl: this.endpointUrl, profile: this.profile }, output, true);
    return await this.withClient((client) => importLeftOut(client, output, source, this));
  }

  async #fromDirectory(output: Output, bytesPerSec: number | undefined): Promise<Exit> {
    const { findDrives, importDirectory, prepareDirectory, previewDirectory } = await import(
      "../../transfers/import-directory.ts"
    );
    const drives = findDrives([this.url, ...this.rest]);
    const options = {
      drives,
      verbs: this.context.verbs,
      leavesOut: this.leaveOut,
      overwrites: this.overwrites,
      acceptsWiderAccess: this.acceptsWiderAccess,
      rootUser: this.rootUser,
      hasRandomEtags: !this.compat,
    };
    if (this.dryRun) return await previewDirectory(output, options, this.verifies);
    if (this.prepare)
      return await this.withClient((client) => prepareDirectory(client.savingSpace(), output, options, bytesPerSec));
    return await this.withClient((client) => importDirectory(client.savingSpace(), this.addresses(), output, options));
  }
}

function isMinioDirectory(first: string, rest: readonly string[]): boolean {
  if (first.includes("://")) return false;
  const looksLocal = /^[./]|^[^:]*\{\w+\.\.\.\w+\}/.test(first);
  return looksLocal || (rest.length > 1 && rest.some(isMinioVolume)) || isMinioVolume(first) || isRustfsVolume(first);
}
