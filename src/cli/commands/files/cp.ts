import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import type { FoundFile } from "../../../client/files/get.ts";
import { type Exit, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { author } from "../../../host/local/author.ts";
import { TwoPathsCommand } from "../../base/two-paths-command.ts";
import { atFlag } from "../../flags/at-flag.ts";
import { compatibilityFlag } from "../../flags/options.ts";
import { followLinks } from "../../locations/links.ts";
import { mayBeInCluster, refuseClusterPaths } from "../../locations/local-lookalike.ts";
import type { Moment } from "../../locations/moment.ts";
import type { NamedPaths } from "../../locations/named-paths.ts";
import { parseTarget } from "../../locations/targets.ts";
import { onFile, type TypedFile } from "../../locations/typed-files.ts";
import type { Output } from "../../output/output.ts";

const FOR_DIRECTORIES = "use -r to copy it with everything below";

/** The file to copy, after links and --at are resolved, with the options that select its version. */
type Original = { readonly path: Path } & NonNullable<Parameters<Client["copy"]>[2]>;

export class CpCommand extends TwoPathsCommand {
  static override paths = [["cp"]];
  static override usage = Command.Usage({
    details: `
      Copies A to B, as a new version of B. The copy of a large file shares its chunks, so it takes little time and space. If B
      ends with / or is a directory, the copy goes into it under the name of A. A public ACL is not copied.

      If a source would replace a file of another source, it is left out, and the command fails after it has copied the others.

      If only one side begins with qdfs: or NAME: of a saved cluster, the other is local. The command then uploads like
      \`qdfs put\`, or downloads like \`qdfs get\`, which replaces local files of the same name. It treats symbolic links as they
      do, and does not take --dry-run. Otherwise A and B are both in the cluster.

      The command refuses a path that could be in either place, such as /backup if that is also a bucket. Write qdfs:/backup for
      the cluster, and /./backup or a path that begins with ./ for this machine.

      With -r, symbolic links are copied as links. Without -r, the target of a link is copied, and you can write A@3 to copy
      version 3 of A.

      With --at, the command copies A as it was at that time. The copy stays when the old versions of A expire.
    `,
    examples: [
      ["Copy to another name", "$0 cp /report.pdf /report-2024.pdf"],
      ["Copy into another directory", "$0 cp /report.pdf /archive/"],
      ["Upload a file", "$0 cp report.pdf qdfs:/docs/"],
      ["Download a file", "$0 cp qdfs:/docs/report.pdf ."],
      ["Copy an earlier version", "$0 cp /report.pdf@3 /report-draft.pdf"],
      ["Copy a whole directory", "$0 cp -r /photos /photos-2024"],
      ["Keep a directory as it was two hours ago", "$0 cp -r --at 2h /photos /photos-before"],
    ],
  });

  readonly recursive = Option.Boolean("-r,-R,-a,--recursive", false, {
    description: "copy directories recursively",
  });
  readonly at = atFlag("A");
  readonly habitual = compatibilityFlag("-p,--preserve");

  protected override readonly participle = "copied";
  protected override mutates = true;
  #transfer: NamedPaths["transfer"];

  override setNamedPaths(named: NamedPaths | undefined): void {
    super.setNamedPaths(named);
    this.#transfer = named?.transfer;
    this.mutates = this.#transfer !== "download";
  }

  override async run(output: Output): Promise<Exit> {
    if (this.#transfer === undefined) return await super.run(output);
    if (this.dryRun)
      throw new QdfsError("BAD_USAGE", "cp takes --dry-run only within a cluster, so nothing was copied", {
        hint: "`qdfs sync --dry-run` shows what the upload or download of a directory would do",
      });
    const { from, to, recursive, force, at } = this;
    if (this.#transfer === "upload" && at !== undefined)
      throw new QdfsError("BAD_USAGE", "--at needs a source in the cluster, because local files have no history");
    const local = this.#transfer === "download" ? [to] : from;
    if (local.some(mayBeInCluster)) await this.withClient((client) => refuseClusterPaths(client, this.typedCopy, local));
    const folders = this.asNamed ? "as named" : "into existing";
    if (this.#transfer === "download") {
      const { Download } = await import("../../transfers/download.ts");
      return await new Download({ locations: [...from, to], recursive, at, folders }).run(this, output);
    }
    const { Upload } = await import("../../transfers/upload.ts");
    return await new Upload({ sources: from, recursive, force, folders }).run(this, output, parseTarget(to), { by: author() });
  }

  protected override get refusesDirectory() {
    return this.recursive ? undefined : FOR_DIRECTORIES;
  }

  protected override get typedMoment(): string | undefined {
    return this.at;
  }

  protected override get takesVersions() {
    return !this.recursive;
  }

  protected override async checkSource(client: Client, from: TypedFile, to: Path): Promise<void> {
    const { path, version = 0 } = await this.#original(client, from);
    await super.checkSource(client, { path, version }, to);
  }

  protected override async carry(client: Client, from: TypedFile, to: Path, by: string) {
    const { path, ...options } = await this.#original(client, from);
    return await client.copy(path, to, { by, ...options });
  }

  async #original(client: Client, { path: from, version }: TypedFile): Promise<Original> {
    if (this.moment) return await this.#pastOriginal(this.moment, { path: from, version });
    if (this.recursive) return { path: from };
    const named = await client.get(from, { version });
    const source = await followLinks(named, (path) => onFile(client, path, () => client.get(path)));
    return { path: source.path, version: source === named ? version : 0 };
  }

  async #pastOriginal(moment: Moment, from: TypedFile): Promise<Original> {
    const { privateCopyOf } = await import("../../../frontends/past/old-version.ts");
    const { client } = moment.store;
    const named = await moment.file(from, FOR_DIRECTORIES);
    if (this.recursive) return { path: named.path, ...privateCopyOf(named.stored) };
    const get = ({ path, version }: TypedFile): Promise<FoundFile> => client.get(path, { version });
    const source = await followLinks(await get(named), async (path) =>
      get(await moment.file({ path, version: 0 }, FOR_DIRECTORIES)),
    );
    return { path: source.path, ...privateCopyOf(source.version) };
  }
}
