import { Command, Option } from "clipanion";
import { type FileAccess, isDirect } from "../../../client/file-access.ts";
import type { FileVersion } from "../../../client/types.ts";
import { Exit, ignoreFailure } from "../../../core/base/errors.ts";
import { parseFilePath } from "../../../core/base/path.ts";
import { formatMany, isoTime } from "../../../core/base/units.ts";
import { asQdfsError } from "../../../core/bucket-settings/bucket-error.ts";
import { keepMoreCommand } from "../../../core/doctor/large-files.ts";
import { INLINE_BYTES_MAX, MIB } from "../../../core/limits.ts";
import { reducedVersionCount } from "../../../core/register/history-room.ts";
import { VERSION_COLUMNS } from "../../../core/views/files.ts";
import { bucketOf } from "../../../frontends/buckets/bucket-name.ts";
import { keepsRecentVersions } from "../../../frontends/buckets/large-files.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { grpcFlag } from "../../flags/options.ts";
import { onFile } from "../../locations/typed-files.ts";
import { type Output, table } from "../../output/output.ts";

/** With the smallest parts that S3 allows, an object keeps fewer than ten old versions from about this size on. */
const LARGE_FILE_BYTES = 9_000 * MIB;

export class VersionsCommand extends ClientCommand {
  static override paths = [["versions"]];
  static override usage = Command.Usage({
    details: `
      Lists the stored versions of a file, newest first. \`qdfs get PATH@V FILE\` downloads one, and \`qdfs restore PATH@V\`
      makes it current again. A note says if the file is too large to keep the usual number of old versions.
    `,
    examples: [["A file's versions", "$0 versions /notes.txt"]],
  });

  override readonly grpc = grpcFlag();
  readonly remote = Option.String({ name: "PATH" });

  override async run(output: Output): Promise<Exit> {
    const path = parseFilePath(this.remote);
    return await this.withFiles(async (client) => {
      const versions = await onFile(client, path, () => client.versions(path));
      for (const { version, sizeBytes, modifiedAtMs, writtenAtMs, tombstone, by } of versions) {
        const [modifiedAt, writtenAt] = [isoTime(modifiedAtMs), isoTime(writtenAtMs)];
        output.row({ path, version, sizeBytes, modifiedAt, writtenAt, deleted: tombstone, by });
      }
      output.text(table(versions, VERSION_COLUMNS));
      const newest = versions.find(({ tombstone }) => !tombstone);
      const limit = newest && !output.options.json ? await describeLimit(client, path, newest) : undefined;
      if (limit !== undefined) output.notice(`note: ${limit}. A bucket can keep more:\n  ${keepMoreCommand(bucketOf(path))}`);
      return Exit.DONE;
    });
  }
}

/** Says how the file's size limits its old versions. Undefined if it does not. */
async function describeLimit(
  client: FileAccess,
  path: string,
  newest: Pick<FileVersion, "version" | "sizeBytes">,
): Promise<string | undefined> {
  const prefix = "without versioning or --keep, a file this large";
  // With --grpc, neither the chunks of a version nor the settings can be read.
  if (!isDirect(client)) return newest.sizeBytes < LARGE_FILE_BYTES ? undefined : `${prefix} may keep only one old version`;
  if (newest.sizeBytes <= INLINE_BYTES_MAX) return undefined;
  const { keepVersions } = client.map.policy;
  const stored = await client.head(path, { version: newest.version }).catch(ignoreFailure);
  const count = stored && reducedVersionCount(stored, keepVersions);
  if (count === undefined) return undefined;
  const [{ Buckets }, { realRuntime }] = await Promise.all([
    import("../../../frontends/buckets/buckets.ts"),
    import("../../../adapters/runtime/runtime.ts"),
  ]);
  const bucket = bucketOf(path);
  const reading = bucket === undefined ? undefined : new Buckets(client, realRuntime("quiet")).readSettings(bucket);
  const settings = await reading?.catch((error: unknown) => ignoreFailure(asQdfsError(error)));
  if (!keepsRecentVersions(settings, client.timeMs())) return undefined;
  return `${prefix} keeps at most ${formatMany(count, "old version")} instead of ${keepVersions}`;
}
