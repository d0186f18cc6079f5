import { Command, Option } from "clipanion";
import { refuseIncomplete } from "../../../client/files/incomplete.ts";
import { Exit } from "../../../core/base/errors.ts";
import { isPlain, parseDirectoryPath, typedName } from "../../../core/base/path.ts";
import { isMarker } from "../../../core/base/register-name.ts";
import { segmentsBelow } from "../../../core/base/relative-path.ts";
import { oneLine } from "../../../core/base/text.ts";
import { formatFiles, formatSize, parseCount } from "../../../core/base/units.ts";
import { refuseMissing } from "../../../host/sync/existence.ts";
import { ClientCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";

/** A file or directory, with everything below it. */
interface Branch {
  readonly below: Map<string, Branch>;
  isDirectory: boolean;
  files: number;
  sizeBytes: number;
}

export class TreeCommand extends ClientCommand {
  static override paths = [["tree"]];
  static override usage = Command.Usage({
    details:
      "Shows what is below a directory (default: /). Each directory is shown with the number and size of all files below it.",
    examples: [["Two levels", "$0 tree --depth 2 /photos"]],
  });

  readonly depth = Option.String("-L,--depth", { description: "K show K levels (default: all)" });
  readonly directory = Option.String({ name: "DIR", required: false });

  override async run(output: Output): Promise<Exit> {
    const directory = parseDirectoryPath(this.directory ?? "/");
    const depth = this.depth === undefined ? Number.POSITIVE_INFINITY : parseCount(this.depth, "--depth", 1);
    return await this.withClient(async (client) => {
      const top = branch(true);
      const listing = client.list(directory, { recursive: true, allowIncomplete: true });
      for await (const { path, sizeBytes } of listing) {
        const isFile = !isMarker(path);
        const segments = segmentsBelow(directory, path);
        let at = top;
        for (const [level, name] of segments.entries()) {
          if (isFile) add(at, sizeBytes);
          if (level === depth) break;
          const next = at.below.get(name) ?? branch(!isFile || level < segments.length - 1);
          at.below.set(name, next);
          at = next;
        }
        if (isFile && segments.length <= depth) add(at, sizeBytes);
      }
      if (top.below.size === 0) await refuseMissing(client, directory);
      print(output, directory, typedName(directory), top, ["", ""]);
      refuseIncomplete(directory, listing);
      return Exit.DONE;
    });
  }
}

function branch(isDirectory: boolean): Branch {
  return { below: new Map(), isDirectory, files: 0, sizeBytes: 0 };
}

function add(to: Branch, sizeBytes: number): void {
  to.files += 1;
  to.sizeBytes += sizeBytes;
}

/** `lead`: what stands before the name; `indent`: what stands before the lines below. */
function print(output: Output, name: string, shown: string, at: Branch, [lead, indent]: readonly [string, string]): void {
  const { below, files, isDirectory, sizeBytes } = at;
  const size = formatSize(sizeBytes);
  output.row({ name, files, sizeBytes }, `${lead}${shown}${isDirectory ? `  (${formatFiles(files)}, ${size})` : `  ${size}`}`);
  let left = below.size;
  for (const [next, branch] of below) {
    left -= 1;
    const shownNext = next !== "" && isPlain(`/${next}`) ? next : oneLine(JSON.stringify(next));
    print(output, next, shownNext, branch, left > 0 ? [`${indent}├── `, `${indent}│   `] : [`${indent}└── `, `${indent}    `]);
  }
}
