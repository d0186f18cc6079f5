import { Command, Option } from "clipanion";
import type { PutOptions } from "../../../client/types.ts";
import { type Exit, QdfsError } from "../../../core/base/errors.ts";
import { ROOT, typedName } from "../../../core/base/path.ts";
import { shellQuote } from "../../../core/base/shell.ts";
import { author } from "../../../host/local/author.ts";
import { WriteCommand } from "../../base/write-command.ts";
import { compatibilityFlag, grpcFlag } from "../../flags/options.ts";
import { parseReplicaCount } from "../../flags/request-quorum.ts";
import { parseVersionCondition } from "../../flags/version-condition.ts";
import { defaultTarget, refuseExpandedPattern } from "../../locations/put-target.ts";
import { parseTarget, type Target } from "../../locations/targets.ts";
import type { Output } from "../../output/output.ts";
import { Upload } from "../../transfers/upload.ts";

export class PutCommand extends WriteCommand {
  static override paths = [["put"]];
  static override usage = Command.Usage({
    details: `
      Uploads FILE to PATH. "-" is standard input. If PATH ends with / or is a directory, the file goes into it and keeps its
      name. Without PATH, a single FILE or DIR keeps its name in the top directory. Several files need a PATH, as in
      \`qdfs put *.txt /\`.

      With -r, the contents of DIR go under PATH, next to any existing files. If PATH ends with /, the name of DIR is appended,
      so \`put -r photos /archive/\` writes to /archive/photos, but \`put -r . /site/\` writes to /site. Empty directories,
      symbolic links, modification times and permission bits are kept. Hard links become separate files; devices, sockets and
      pipes are skipped, and the last line says so. A file that changes while it is being read is not stored.

      Owners are not stored: a file belongs to the user who downloads it. So \`get\` and \`sync\` never restore the setuid and
      setgid bits, because such a program would run with the privileges of that user. To store a whole system, make an archive,
      as in the examples.

      With -r, or if there are several files, those whose content is unchanged are skipped. To update their times and permission
      bits, too, use \`qdfs sync\`.

      For a large file, only those chunks are uploaded that differ from the chunk at the same offset in the current version. So
      appending is cheap, but an insertion sends everything after it. If the put of a file of 64 MiB or more is interrupted, the
      same command resumes where it stopped. With --grpc, the whole file is sent each time.
    `,
    examples: [
      ["A file, as /report.pdf", "$0 put report.pdf"],
      ["Into a directory", "$0 put report.pdf /docs/"],
      ["Several files", "$0 put a.txt b.txt /docs/"],
      ["Standard input", "echo hello | $0 put - /hello.txt"],
      ["A whole tree", "$0 put -r photos /photos"],
      ["A whole system, with owners and all permission bits", "sudo tar -cz /etc /usr | $0 put - /backup/system.tar.gz"],
      ["… and back", "$0 cat /backup/system.tar.gz | sudo tar -xz -C /"],
      ["Only if version 3 is still the current one", "$0 put config.json /config.json --if-version 3"],
    ],
  });

  readonly habitual = compatibilityFlag("-p,-P,--progress");
  readonly recursive = Option.Boolean("-r,-R,-a,--recursive", false, {
    description: "upload the contents of a directory recursively",
  });
  readonly follow = Option.Boolean("--follow", false, {
    description: "with -r, follow symbolic links, and upload their targets",
  });
  readonly force = Option.Boolean("-f,--force", false, {
    description: "store the file even if a directory has the same name, or if PATH is below a file",
  });
  readonly ifAbsent = Option.Boolean("--if-absent", false, { description: "store only if the file does not exist" });
  readonly ifVersion = Option.String("--if-version", {
    description: "V store only if the current version is V (or V#OPERATION, as stat shows it)",
  });
  readonly ack = Option.String("--ack", {
    description: "K return when K of the N replicas hold the file (default: the cluster's W)",
  });
  readonly quorum = Option.String("--quorum", { description: "K the same as --ack; it does not change the cluster's quorum" });
  readonly contentType = Option.String("--content-type", {
    description: "TYPE content type, as in text/plain; stored with the version",
  });
  readonly meta = Option.Array("--meta", { description: "K=V metadata stored with the version; may be repeated" });
  override readonly grpc = grpcFlag();
  readonly locations = Option.Rest({ name: "FILE|DIR|-", required: 1 });

  protected override readonly mutates = true;

  override async run(output: Output): Promise<Exit> {
    const typed = await this.#target(output);
    const options = this.#putOptions();
    const { sources, recursive, force, follow } = this;
    const always = this.contentType !== undefined || this.meta !== undefined;
    return await new Upload({ sources, recursive, force, follow, always }).run(this, output, typed, options);
  }

  private get sources(): readonly string[] {
    return this.locations.length === 1 ? this.locations : this.locations.slice(0, -1);
  }

  /** @throws QdfsError BAD_USAGE, BAD_PATH */
  async #target(output: Output): Promise<Target> {
    const [source = "", remote] = this.locations.slice(-2);
    if (remote === undefined) {
      const target = await defaultTarget(source);
      if (this.recursive) output.notice(`storing ${shellQuote(source)} under ${typedName(target.path)}`);
      return target;
    }
    if (source !== "-" && [".", "./"].includes(remote)) return parseTarget(ROOT);
    if (this.ifVersion === undefined) await refuseExpandedPattern(output, source, remote);
    return parseTarget(remote);
  }

  #putOptions(): PutOptions {
    if (this.ifAbsent && this.ifVersion !== undefined)
      throw new QdfsError("BAD_USAGE", "--if-absent cannot be combined with --if-version");
    if (this.ifVersion !== undefined && this.recursive)
      throw new QdfsError("BAD_USAGE", "-r cannot be combined with --if-version");
    if (this.ifVersion !== undefined && this.sources.length > 1)
      throw new QdfsError("BAD_USAGE", "--if-version is for a single file");
    const [ack, quorum] = [parseReplicaCount(this.ack, "--ack"), parseReplicaCount(this.quorum)];
    if (ack !== undefined && quorum !== undefined && ack !== quorum)
      throw new QdfsError("BAD_USAGE", `--quorum ${quorum} contradicts --ack ${ack}; they mean the same, so give only one`);
    return {
      ifAbsent: this.ifAbsent,
      ifVersion: parseVersionCondition(this.ifVersion),
      ack: ack ?? quorum,
      contentType: this.contentType,
      metadata: parseMetadata(this.meta ?? []),
      by: author(),
    };
  }
}

function parseMetadata(pairs: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    pairs.map((pair) => {
      const at = pair.indexOf("=");
      if (at < 1) throw new QdfsError("BAD_USAGE", `--meta takes KEY=VALUE, not ${JSON.stringify(pair)}`);
      return [pair.slice(0, at), pair.slice(at + 1)];
    }),
  );
}
