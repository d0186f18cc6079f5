import { posix } from "node:path";
import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { baseName, parseDirectoryPath } from "../../../core/base/path.ts";
import { unmarked } from "../../../core/base/register-name.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { lineOf } from "../../../core/base/table.ts";
import { parseCount, parseSize } from "../../../core/base/units.ts";
import { ENTRY_COLUMNS, formatEntryPath } from "../../../core/views/files.ts";
import type { ListEntry } from "../../../core/wire/generated/messages.ts";
import { refuseMissing } from "../../../host/sync/existence.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { parseMoment } from "../../flags/at-flag.ts";
import { entryRow, typeOf } from "../../output/file-rows.ts";
import type { Output } from "../../output/output.ts";

type Condition = (entry: ListEntry) => boolean;

export class FindCommand extends ClientCommand {
  static override paths = [["find"]];
  static override usage = Command.Usage({
    details: `
      Lists the files below a directory (default: /) that meet all conditions. A pattern without / is matched against the file
      name. A pattern with / is matched against the whole path, where ** stands for any number of directories.
    `,
    examples: [
      ["By name", "$0 find --name '*.jpg' /photos"],
      ["Large files that are older than 30 days", "$0 find --larger 100MiB --older 30d"],
      ["Files that were changed at least ten times", "$0 find --versions 10"],
    ],
  });

  readonly name = Option.String("--name", { description: "PATTERN only names that match this glob pattern, as in '*.jpg'" });
  readonly type = Option.String("--type", { description: "TYPE only this type: file, dir or link" });
  readonly larger = Option.String("--larger", { description: "SIZE only files above this size, as in 10MiB" });
  readonly smaller = Option.String("--smaller", { description: "SIZE only files below this size" });
  readonly newer = Option.String("--newer", { description: "TIME only files modified since this time, as in 2d or 2026-12-01" });
  readonly older = Option.String("--older", { description: "TIME only files not modified since this time" });
  readonly versions = Option.String("--versions", { description: "K only files that are at version K or above" });
  readonly long = Option.Boolean("-l,--long", false, { description: "also show size, version and modification time" });
  readonly directory = Option.String({ name: "DIR", required: false });

  override async run(output: Output): Promise<Exit> {
    const directory = parseDirectoryPath(this.directory ?? "/");
    const conditions = this.#conditions();
    if (this.name !== undefined) warnOfPattern(output, this.name, directory);
    return await this.withClient(async (client) => {
      let looked = 0;
      let found = 0;
      for await (const entry of client.list(directory, { recursive: true })) {
        looked += 1;
        if (!conditions.every((holds) => holds(entry))) continue;
        output.row(entryRow(entry), this.long ? lineOf(entry, ENTRY_COLUMNS) : formatEntryPath(entry));
        found += 1;
        if (found % 100 === 0) await output.drained();
      }
      if (looked === 0) await refuseMissing(client, directory);
      return Exit.DONE;
    });
  }

  #conditions(): readonly Condition[] {
    const conditions: Condition[] = [];
    const { larger, name, newer, older, smaller, type, versions } = this;
    if (name !== undefined) conditions.push(named(name));
    if (type !== undefined) {
      // --type also accepts the first letter alone, as Unix find does.
      const wanted = ["file", "dir", "link"].find((one) => one === type || one[0] === type);
      if (wanted === undefined) throw new QdfsError("BAD_USAGE", `--type takes file, dir or link, not ${type}`);
      conditions.push((entry) => typeOf(entry) === wanted);
    }
    if (larger !== undefined) {
      const above = parseSize(larger);
      conditions.push(({ directory, sizeBytes }) => !directory && sizeBytes > above);
    }
    if (smaller !== undefined) {
      const below = parseSize(smaller);
      conditions.push(({ directory, sizeBytes }) => !directory && sizeBytes < below);
    }
    if (newer !== undefined) {
      const from = parseMoment(newer, "--newer");
      conditions.push(({ modifiedAtMs }) => modifiedAtMs >= from);
    }
    if (older !== undefined) {
      const to = parseMoment(older, "--older");
      conditions.push(({ modifiedAtMs }) => modifiedAtMs < to);
    }
    if (versions !== undefined) {
      const least = parseCount(versions, "--versions", 1);
      conditions.push(({ directory, version }) => !directory && version >= least);
    }
    return conditions;
  }
}

/** A pattern with a slash is matched against whole paths, which begin with a slash and do not end with one. */
function warnOfPattern(output: Output, pattern: string, directory: string): void {
  const trimmed = pattern.replace(/(?<=.)\/$/, "");
  const isRelative = trimmed.includes("/") && !/^(\*\*|[/{!])/.test(trimmed);
  const right = isRelative ? posix.join(directory, trimmed) : trimmed;
  if (right === pattern) return;
  const message = shellCommand`--name ${pattern} is compared with whole paths, such as /docs/a.txt; write --name ${right}`;
  output.warning(message, { flag: "--name", pattern, message });
}

function named(pattern: string): Condition {
  const glob = new Bun.Glob(pattern);
  return ({ path }) => {
    const location = unmarked(path);
    return glob.match(pattern.includes("/") ? location : baseName(location));
  };
}
