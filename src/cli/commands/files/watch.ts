import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import type { WatchEvent } from "../../../client/types.ts";
import { NEVER_GIVE_UP, retry } from "../../../core/base/concurrency/retry.ts";
import { detailsOf } from "../../../core/base/error-details.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseDirectoryPath, typedName } from "../../../core/base/path.ts";
import { oneLine } from "../../../core/base/text.ts";
import { formatSize, formatTime, isoTime } from "../../../core/base/units.ts";
import { formatAuthor } from "../../../core/cluster/accounts.ts";
import { ClientCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";

export class WatchCommand extends ClientCommand {
  static override paths = [["watch"]];
  static override usage = Command.Usage({
    details: `
      Shows each new version of a file, or of all files below a directory, until you press Ctrl-C. Deletions are versions, too.
      A version is shown about a second after it was written. While servers are down, the command waits for them.

      With --json, each line has a \`position\`. Store it once you have processed the line, and pass it to \`--after\` when you
      start again. Every version is then delivered at least once, and the versions of a file are delivered in order. \`--after
      start\` first shows all retained versions. If versions are missing because they were not retained for long enough, a line
      with \`gap\` says so.
    `,
    examples: [
      ["Follow new changes", "$0 watch"],
      ["Print JSON, for scripts", "$0 watch /photos --json"],
      ["Resume where a script stopped", "$0 watch /photos --json --after 5f0c2a9be4d57c83-1042"],
    ],
  });

  readonly after = Option.String("--after", {
    description: "POSITION resume after this position. `start`: begin with the oldest retained version (default: from now on)",
  });
  readonly prefix = Option.String({ name: "DIR", required: false });
  #onTrouble: (error: Error) => void = () => {};

  override async run(output: Output): Promise<Exit> {
    const prefix = parseDirectoryPath(this.prefix ?? "/");
    if (this.after === "") throw new QdfsError("BAD_USAGE", "--after needs a position, or `start`");
    const onTrouble = (error: Error) => output.notice(`waiting: ${error.message}`);
    this.#onTrouble = onTrouble;
    return await this.withClient(async (client) => {
      for await (const event of client.watch(prefix, { after: this.after, onTrouble })) {
        show(output, event);
        await output.drained();
      }
      return Exit.DONE;
    });
  }

  /** Waits for servers that were reached before. Any other address may be a mistake, which waiting would not fix. */
  override async connectClient(cluster?: string): Promise<Client> {
    const on = (error: unknown): boolean => detailsOf(error, "CLUSTER_UNREACHABLE").isKnown === true;
    // No pause is needed, because each attempt fails only after some seconds.
    const between = async (tries: number, error: unknown): Promise<void> => {
      if (tries === 1 && error instanceof QdfsError) this.#onTrouble(error);
    };
    return await retry({ limit: NEVER_GIVE_UP, on, between }, () => super.connectClient(cluster));
  }
}

function show(output: Output, event: WatchEvent): void {
  const { position } = event;
  if (event.kind !== "version") {
    const gap = event.kind === "gap" ? event.gap : undefined;
    output.row({ gap, position }, gap && `! ${oneLine(gap)}`);
    return;
  }
  const { path, version, deleted, link, sizeBytes, checksum, by } = event;
  const times = { modifiedAt: isoTime(event.modifiedAtMs), writtenAt: isoTime(event.writtenAtMs) };
  const what = deleted ? "deleted" : formatSize(sizeBytes);
  const words = `${formatTime(event.writtenAtMs)}  ${typedName(path)}@${version}  ${what}${by === "" ? "" : `, by ${oneLine(formatAuthor(by))}`}`;
  output.row({ path, version, deleted, link, sizeBytes, checksum, ...times, by, position }, words);
}
