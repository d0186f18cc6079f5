import { Command, Option } from "clipanion";
import { codeOf, Exit, QdfsError } from "../../base/errors.ts";
import { parseDirectoryPath } from "../../base/path.ts";
import { markerOf } from "../../base/register-name.ts";
import { formatSize, formatTime, isoTime } from "../../base/units.ts";
import { asQdfsError } from "../../buckets/bucket-error.ts";
import type { ShownOptions } from "../../buckets/bucket-options.ts";
import type { Bucket } from "../../buckets/buckets.ts";
import type { Client } from "../../client/connect.ts";
import { author } from "../../local/author.ts";
import { ClientCommand } from "../base-command.ts";
import { warnOfLapsedPolicies } from "../output/lapsed-policies.ts";
import { type Output, table } from "../output/output.ts";
import { formatPurged } from "../output/purged.ts";

export class BucketCommand extends ClientCommand {
  static override paths = [["bucket"]];
  static override usage = Command.Usage({
    details: `
      Manages top directories as S3 buckets. \`qdfs bucket ls\` lists them, \`qdfs bucket create NAME\` makes one, and
      \`qdfs bucket set NAME\` changes one. Both take the flags below. Gateways apply a change within a second.
      \`qdfs bucket rm NAME\` deletes a bucket that has neither objects nor versions, with its settings and its policy.

      With --public read, anybody who can reach a gateway can read the objects without an access key. Listing them still
      needs one. For a URL that ends with a slash they get the index.html there, so a bucket can be a website. --public none
      also ends what a policy or an ACL grants to everybody, which the list shows as custom.

      With --versions on, the bucket keeps every new version until somebody deletes exactly that version, for example with
      \`qdfs rm --discard\`. With --versions off, it keeps new versions as any other directory does.

      With --trash off, the bucket keeps neither deleted files nor old versions, as in S3, so their space is freed soon. What it
      keeps of them now is purged. This cannot be combined with versioning, object lock or notifications.

      With --quota 500GiB, gateways, mounts and the web console refuse an object that would take the bucket over this size.
      What \`qdfs put\` and \`qdfs import\` write is not limited.
    `,
    examples: [
      ["List the buckets", "$0 bucket ls"],
      ["Make one", "$0 bucket create photos"],
      ["Let everybody read the objects of one", "$0 bucket set photos --public read"],
      ["Keep all their versions", "$0 bucket set photos --versions on"],
      ["Keep nothing that is deleted or replaced", "$0 bucket set cache --trash off"],
      ["Limit its size", "$0 bucket set photos --quota 500GiB"],
      ["Delete an empty one", "$0 bucket rm cache"],
    ],
  });

  readonly action = Option.String({ name: "ls|create|set|rm" });
  readonly bucket = Option.String({ name: "NAME", required: false });
  readonly public = Option.String("--public", { description: "read|none what is allowed without an access key" });
  readonly versions = Option.String("--versions", { description: "on|off whether to keep every version" });
  readonly trash = Option.String("--trash", {
    description: "on|off whether deleted files and old versions are kept for a while",
  });
  readonly quota = Option.String("--quota", { description: "SIZE|off how large the bucket may become" });

  protected override readonly mutates = true;

  override async run(output: Output): Promise<Exit> {
    const { action } = this;
    const bucket = this.bucket === undefined ? undefined : parseDirectoryPath(this.bucket).slice(1);
    const [{ Buckets }, { applyOptions, optionsOf, parseOptions }, { realRuntime }] = await Promise.all([
      import("../../buckets/buckets.ts"),
      import("../../buckets/bucket-options.ts"),
      import("../../runtime/runtime.ts"),
    ]);
    const options = parseOptions(this);
    const changes = Object.values(options).some((option) => option !== undefined);
    const isValid =
      bucket === undefined ? action === "ls" && !changes : action === "create" || action === (changes ? "set" : "rm");
    if (!isValid)
      throw new QdfsError(
        "BAD_USAGE",
        "bucket takes ls, create NAME, rm NAME, or set NAME with --public read|none, --versions on|off, --trash on|off or --quota SIZE|off",
      );
    if (bucket === "" || bucket?.includes("/"))
      throw new QdfsError("BAD_USAGE", `${this.bucket} is not a bucket: only top directories are, such as /photos`);
    const rowOf = (one: Bucket): Row => ({ name: one.name, createdAt: isoTime(one.createdAtMs), ...optionsOf(one) });
    return await this.withClient(async (client) => {
      const buckets = new Buckets(client, realRuntime("quiet"));
      try {
        if (bucket === undefined) {
          const rows = (await buckets.list()).map(rowOf);
          list(output, rows);
          // A bucket still shows as `custom` when its policy no longer allows anything.
          if (rows.some((row) => row.public === "custom")) await warnOfLapsedPolicies(client, output);
        } else if (action === "rm") {
          await buckets.remove(bucket, author());
          output.notice(`the bucket ${bucket} is deleted`);
          output.row({ name: bucket, removed: true });
        } else {
          if (action === "create") await buckets.create(bucket, author());
          await applyOptions(buckets, bucket, options, author());
          // To MinIO, 0 means no quota.
          if (options.quotaBytes === 0)
            output.notice("with a quota of 0, the bucket cannot grow. For no quota, write --quota off");
          if (options.hasTrash === false) await emptyTrash(client, output, bucket);
          list(output, [rowOf({ ...(await buckets.require(bucket)), name: bucket })]);
        }
      } catch (error) {
        throw asQdfsError(error, bucket);
      }
      return Exit.DONE;
    });
  }
}

/** The DataNodes would do this by themselves, but only when they next read the settings. */
async function emptyTrash(client: Client, output: Output, bucket: string): Promise<void> {
  const kinds = { trash: true, versions: true, uploads: false };
  try {
    const purged = await client.purge(markerOf(`/${bucket}`), kinds);
    if (purged.trashFiles + purged.oldVersions > 0) output.notice(formatPurged(purged, kinds, false));
    for (const { node, why } of purged.absent)
      output.warning(`the setting is stored, but ${node} does not apply it yet: ${why}`, { node });
  } catch (error) {
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
    output.notice("the DataNodes purge what the bucket has kept within ten minutes");
  }
}

interface Row extends ShownOptions {
  readonly name: string;
  readonly createdAt: string | null;
}

function list(output: Output, rows: readonly Row[]): void {
  if (output.options.json) for (const row of rows) output.row(row);
  else {
    const columns = [
      { title: "name", cell: (row: Row) => row.name },
      { title: "public", cell: (row: Row) => row.public },
      { title: "versions", cell: (row: Row) => row.versions },
      { title: "quota", cell: (row: Row) => (row.quotaBytes === null ? "off" : formatSize(row.quotaBytes)) },
      { title: "created", cell: (row: Row) => (row.createdAt === null ? "" : formatTime(Date.parse(row.createdAt))) },
      { title: "trash", cell: (row: Row) => row.trash },
    ];
    output.text(table(rows, columns));
  }
}
