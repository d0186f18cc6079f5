import { Command, Option } from "clipanion";
import { codeOf, Exit, QdfsError } from "../../base/errors.ts";
import { parseDirectoryPath } from "../../base/path.ts";
import { markerOf } from "../../base/register-name.ts";
import { formatSize, isoTime, parseSize } from "../../base/units.ts";
import { asQdfsError } from "../../buckets/bucket-error.ts";
import type { Bucket } from "../../buckets/buckets.ts";
import type { Client } from "../../client/connect.ts";
import { author, ClientCommand } from "../base-command.ts";
import { type Output, table } from "../output/output.ts";
import { formatPurged } from "../output/purged.ts";

export class BucketCommand extends ClientCommand {
  static override paths = [["bucket"]];
  static override usage = Command.Usage({
    details: `
      Shows and changes the S3 settings of top directories, which are buckets. \`qdfs bucket ls\` lists them, and
      \`qdfs bucket set NAME\` changes one. Gateways apply a change within a second.

      With --public read, anybody who can reach a gateway can read the objects without an access key. Listing them still
      needs one. For a URL that ends with a slash they get the index.html there, so a bucket can be a website. --public none
      also ends what a policy or an ACL grants to everybody, which the list shows as custom.

      With --versions on, the bucket keeps every new version until somebody deletes exactly that version, for example with
      \`qdfs rm --discard\`. With --versions off, it keeps new versions as any other directory does.

      With --trash off, the bucket keeps neither deleted files nor old versions, as in S3, so their space is freed soon. What it
      keeps of them now is purged. This cannot be combined with versioning, object lock or notifications.

      With --quota 500GiB, gateways refuse to write an object that would take the bucket over this size. What
      \`qdfs put\` and \`qdfs import\` write is not limited.
    `,
    examples: [
      ["List the buckets", "$0 bucket ls"],
      ["Let everybody read the objects of one", "$0 bucket set photos --public read"],
      ["Keep all their versions", "$0 bucket set photos --versions on"],
      ["Keep nothing that is deleted or replaced", "$0 bucket set cache --trash off"],
      ["Limit its size", "$0 bucket set photos --quota 500GiB"],
    ],
  });

  readonly action = Option.String({ name: "ls|set" });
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
    const publicRead = choice("--public", this.public, "read", "none");
    const isVersioned = choice("--versions", this.versions, "on", "off");
    const hasTrash = choice("--trash", this.trash, "on", "off");
    if (hasTrash === false && isVersioned !== undefined)
      throw new QdfsError("BAD_USAGE", "--trash off cannot be combined with --versions");
    const quotaBytes = this.quota === undefined || this.quota === "off" ? undefined : parseSize(this.quota);
    const changes = [this.public, this.versions, this.trash, this.quota].some((option) => option !== undefined);
    const isList = action === "ls" && bucket === undefined && !changes;
    if (!isList && (action !== "set" || bucket === undefined || !changes))
      throw new QdfsError(
        "BAD_USAGE",
        "bucket takes ls, or set NAME with --public read|none, --versions on|off, --trash on|off or --quota SIZE|off",
      );
    if (bucket === "" || bucket?.includes("/"))
      throw new QdfsError("BAD_USAGE", `${this.bucket} is not a bucket: only top directories are, such as /photos`);
    const [{ Buckets }, { statusOf }, { realRuntime }] = await Promise.all([
      import("../../buckets/buckets.ts"),
      import("../../buckets/versions.ts"),
      import("../../runtime/runtime.ts"),
    ]);
    const rowOf = ({ name, createdAtMs, publicRead, publicGrants, versioned, hasNoTrash, quotaBytes }: Bucket): Row => ({
      name,
      createdAt: isoTime(createdAtMs),
      public: publicRead ? "read" : publicGrants ? "custom" : "none",
      versions: statusOf(versioned) === "Enabled" ? "on" : "off",
      trash: hasNoTrash ? "off" : "on",
      quotaBytes: quotaBytes ?? null,
    });
    return await this.withClient(async (client) => {
      const buckets = new Buckets(client, realRuntime("quiet"));
      try {
        if (bucket === undefined) list(output, (await buckets.list()).map(rowOf));
        else {
          // What can be refused comes first, so that nothing else has changed then.
          if (hasTrash !== undefined)
            await buckets.changeEverywhere(bucket, () => ({ hasNoTrash: hasTrash ? undefined : true }), author());
          if (isVersioned !== undefined) await buckets.setVersioning(bucket, isVersioned, author());
          if (publicRead !== undefined) await buckets.setPublicRead(bucket, publicRead, author());
          if (this.quota !== undefined) await buckets.change(bucket, () => ({ quotaBytes }), author());
          if (hasTrash === false) await emptyTrash(client, output, bucket);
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

/** @throws QdfsError BAD_USAGE */
function choice(flag: string, value: string | undefined, yes: string, no: string): boolean | undefined {
  if (value === undefined || value === yes || value === no) return value === undefined ? undefined : value === yes;
  throw new QdfsError("BAD_USAGE", `${flag} takes ${yes} or ${no}`);
}

interface Row {
  readonly name: string;
  readonly createdAt: string | null;
  readonly public: string;
  readonly versions: string;
  readonly trash: string;
  /** Null: the bucket may grow. */
  readonly quotaBytes: number | null;
}

function list(output: Output, rows: readonly Row[]): void {
  if (output.options.json) for (const row of rows) output.row(row);
  else {
    const columns = [
      { title: "name", cell: (row: Row) => row.name },
      { title: "public", cell: (row: Row) => row.public },
      { title: "versions", cell: (row: Row) => row.versions },
      { title: "quota", cell: (row: Row) => (row.quotaBytes === null ? "off" : formatSize(row.quotaBytes)) },
      { title: "created", cell: (row: Row) => row.createdAt ?? "" },
      { title: "trash", cell: (row: Row) => row.trash },
    ];
    output.text(table(rows, columns));
  }
}
