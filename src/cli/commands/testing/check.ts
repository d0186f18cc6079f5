import { Command, Option } from "clipanion";
import { codeOf, Exit, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { fitProse } from "../../../core/base/terminal.ts";
import { formatCount } from "../../../core/base/units.ts";
import { readLines } from "../../../host/local/line-file.ts";
import { judgementLines } from "../../../verify/check/format.ts";
import type { RecordedListing, RecordedOperation } from "../../../verify/check/history.ts";
import { parseHistoryLine } from "../../../verify/check/history-file.ts";
import { judge } from "../../../verify/check/judge.ts";
import { failureOf } from "../../../verify/check/verdict-failure.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";

/** Operations and entries of listings that `qdfs check` accepts. They are held in memory, about 300 bytes each. */
const CHECK_RECORDS_MAX = 5_000_000;

export class CheckCommand extends QdfsCommand {
  static override paths = [["check"]];
  static override usage = Command.Usage({
    details: `
      Checks a history written by \`qdfs bench --history FILE\`, on this cluster or another. The operations of a file are
      linearizable if they can be put in an order that fits the times of their calls and returns and explains all their results.
      The command looks for such an order. The verdict is ok; violated, with the fewest operations of a file that contradict
      each other (exit code 11); or unknown, if there are too many orders to try (exit code 6).

      Each line is a JSON object with client, kind (put, get, rm or restore), path, version, valueId, callNs, returnNs and
      outcome (ok, fail or unknown). version and valueId may be null. If the outcome is unknown, returnNs is null, and the
      operation may take effect at any later time, or never. An operation that failed must have had no effect.

      Some lines have more fields. precondition, of a conditional put or rm: {"absent":true} or {"version":3}. of: the version
      that a get or restore asked for. refusal, with the outcome fail: exists, version-differs or not-found. guarantee:
      linearizable, early-ack or eventual. Eventual reads are not checked. An early acknowledgement counts as an unknown
      outcome.

      Each put, restore and rm of a file must create its next version, without gaps. A restore has the content of the earlier
      version, an rm has none. A conditional operation takes effect only if its condition holds. A refusal is checked like a
      read: at some moment between its call and its return the file existed, had another version (the one that the refusal
      names), or was missing.

      A line of kind ls has path, callNs, returnNs and entries, each with path and version. It lists all files under its path. A
      listing need not show a single moment, so it is checked file by file. It must show each file whose put or restore had
      returned before the listing began, at that version or a later one, unless an rm may have followed. It must not show a file
      whose rm had returned before the listing began, unless the file may have been written again. It must not show a version
      that did not exist yet when the listing ended. If it says "complete":false or is eventual, only this last rule applies.

      The files must not have existed before the recording began. A history has at most ${formatCount(CHECK_RECORDS_MAX)}
      operations and entries of listings, and a line at most 64 million characters.
    `,
    examples: [
      ["Record a run", "$0 bench --mix balanced --history run.ndjson"],
      [
        "… or one with all kinds of changes",
        "$0 bench --operations get=5,put=2,rm,create,replace,restore,ls --history run.ndjson",
      ],
      ["… and check it, on any machine", "$0 check run.ndjson"],
    ],
  });

  readonly tombstonesErased = Option.Boolean("--tombstones-erased", false, {
    description:
      "the run lasted longer than the trash retention period; the versions of a deleted file may then start at 1 again",
  });
  readonly file = Option.String({ name: "FILE" });

  override async run(output: Output): Promise<Exit> {
    const { operations, listings } = await readHistory(this.file);
    const judgement = judge(operations, listings, { tombstonesErased: this.tombstonesErased });
    output.row(judgement, fitProse(judgementLines(judgement).join("\n")));
    const failure = failureOf(judgement);
    if (failure !== undefined) throw failure;
    return Exit.DONE;
  }
}

interface History {
  readonly operations: RecordedOperation[];
  readonly listings: RecordedListing[];
}

/** @throws QdfsError LOCAL_FILE; BAD_USAGE with the number of the line that is not an operation */
async function readHistory(file: string): Promise<History> {
  const history: History = { operations: [], listings: [] };
  let number = 0;
  let records = 0;
  try {
    for await (const line of readLines(file)) {
      number++;
      if (line.trim() === "") continue;
      const recorded = parseHistoryLine(line);
      records += recorded.kind === "ls" ? 1 + recorded.entries.length : 1;
      if (records > CHECK_RECORDS_MAX) {
        throw new QdfsError("BAD_USAGE", `more than ${formatCount(CHECK_RECORDS_MAX)} operations and listing entries`);
      }
      if (recorded.kind === "ls") history.listings.push(recorded);
      else history.operations.push(recorded);
    }
  } catch (error) {
    if (codeOf(error) === "BAD_USAGE") throw new QdfsError("BAD_USAGE", `${file}, line ${number}: ${messageOf(error)}`);
    throw error;
  }
  if (history.operations.length + history.listings.length === 0)
    throw new QdfsError("BAD_USAGE", `${file} contains no operations`);
  return history;
}
