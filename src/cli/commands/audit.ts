import { Command, Option } from "clipanion";
import { Anchors } from "../../access/audit-chain.ts";
import { type AuditEntry, isAbout } from "../../access/audit-entry.ts";
import { Exit, QdfsError } from "../../base/errors.ts";
import { worseOf } from "../../base/failure.ts";
import { parseDirectoryPath, typedName } from "../../base/path.ts";
import { oneLine } from "../../base/text.ts";
import { formatMany, formatTime } from "../../base/units.ts";
import { readLines } from "../../local/line-file.ts";
import { ClientCommand } from "../base-command.ts";
import { parseMoment } from "../flags/at-flag.ts";
import type { Output } from "../output/output.ts";

const SINCE_DEFAULT = "1h";
/** After this many entries, the command waits for the reader of stdout. */
const DRAIN_EVERY = 1_000;

export class AuditCommand extends ClientCommand {
  static override paths = [["audit"]];
  static override usage = Command.Usage({
    details: `
      Shows who did what in a secure cluster, from where, and with which outcome. Only administrators can see it. Every server has
      an audit log in its data directory. It notes each change of a file, each command that manages the cluster, and what was
      refused. With --audit all on the DataNodes and the SuperNodes, it also notes who has read which files.

      Each change has its own line. Refusals and reads are gathered for a second. Equal ones share a line, and if there are more
      than 20 different refusals, the others are only counted. Commands do not ask a server for directories that their token is
      not for, so such attempts are only noted if somebody makes them with another program.

      If a server is killed, its log can lack the refusals and reads of the last second. A power loss can lose everything from the
      last two seconds. If the log cannot be written, for example because the disk is full, the server goes on, raises an alarm,
      and later notes how many lines are missing. Beyond --audit-size, the oldest lines are removed.

      \`qdfs audit verify\` finds out whether somebody has changed, removed, added or moved lines. Each second of a log ends with a
      hash that covers everything before. The leading SuperNode notes the hashes of the others every ten seconds, so nobody can
      rewrite their logs. To stop even the SuperNode's operator from doing so, run each SuperNode with --audit-anchor. It then
      sends its last hash elsewhere every minute, and --anchors FILE compares the log with what arrived there. Exit code 11 if
      something is wrong.

      Whoever controls a server can still delete the oldest lines, and claim that the log was too large. So \`qdfs audit verify\`
      says when that was.
    `,
    examples: [
      ["The last hour", "$0 audit"],
      ["Who changed something in /photos this week?", "$0 audit --prefix /photos --since 7d"],
      ["What did anna do?", "$0 audit --who anna --since 30d --json"],
      ["Was a log changed?", "$0 audit verify"],
    ],
  });

  readonly who = Option.String("--who", { description: "NAME only what this person, service or server did" });
  readonly prefix = Option.String("--prefix", { description: "DIR only what is about this directory, or something below it" });
  readonly since = Option.String("--since", {
    description: `TIME how far back to look, as in 7d or 2026-12-01 (default: ${SINCE_DEFAULT})`,
  });
  readonly anchors = Option.String("--anchors", {
    description: "FILE with verify: the hashes that --audit-anchor has sent there",
  });
  readonly action = Option.String({ name: "verify", required: false });

  override async run(output: Output): Promise<Exit> {
    if (this.action !== undefined && this.action !== "verify") throw new QdfsError("BAD_USAGE", "audit takes verify, or nothing");
    return this.action === "verify" ? await this.#verify(output) : await this.#show(output);
  }

  async #show(output: Output): Promise<Exit> {
    if (this.anchors !== undefined) throw new QdfsError("BAD_USAGE", "--anchors needs `qdfs audit verify`");
    const { who } = this;
    const prefix = this.prefix === undefined ? undefined : parseDirectoryPath(this.prefix);
    const sinceMs = Math.max(0, parseMoment(this.since ?? SINCE_DEFAULT, "--since"));
    await this.withClient(async (client) => {
      const entries = client.audit(sinceMs, (server, { message }) =>
        output.warning(`what ${server} has noted is missing: ${message}`, { server, message }),
      );
      let count = 0;
      for await (const entry of entries) {
        count += 1;
        if (count % DRAIN_EVERY === 0) await output.drained();
        if (who !== undefined && entry.who !== who) continue;
        if (prefix !== undefined && !isAbout(entry, prefix)) continue;
        output.row(entry, formatAuditEntry(entry));
      }
    });
    return Exit.DONE;
  }

  async #verify(output: Output): Promise<Exit> {
    if ((this.who ?? this.prefix ?? this.since) !== undefined)
      throw new QdfsError("BAD_USAGE", "`qdfs audit verify` checks whole logs, so it takes no --who, --prefix or --since");
    const anchors = this.anchors === undefined ? new Anchors() : await readAnchors(this.anchors);
    return await this.withClient(async (client) => {
      let worst: QdfsError | undefined;
      let isSound = true;
      const missing = (server: string, error: QdfsError): void => {
        output.warning(`${server} was not checked: ${error.message}`, { server, message: error.message });
        worst = worseOf(worst, error);
      };
      for await (const log of client.checkAudit(anchors, missing)) {
        const { server, lines, since, removedAt, flaws } = log;
        isSound &&= flaws.length === 0;
        const shortened =
          removedAt === "" ? "" : `. Older ones were removed at ${formatTime(Date.parse(removedAt))} (--audit-size)`;
        const whole = `${formatMany(lines, "line")} since ${formatTime(Date.parse(since))}, as they were written`;
        const sound = `${server}: ${whole}${shortened}`;
        output.row(log, flaws.length === 0 ? sound : flaws.map((problem) => `${server}: ${problem}`).join("\n"));
      }
      if (isSound && worst !== undefined) throw worst;
      return isSound ? Exit.DONE : Exit.VIOLATION;
    });
  }
}

function formatAuditEntry({ time, who, from, what, path, source, version, outcome, times }: AuditEntry): string {
  const parts = [
    formatTime(Date.parse(time)),
    (who || "a stranger").padEnd(15),
    from.padEnd(15),
    what,
    source && `${typedName(source)} to`,
    path && `${typedName(path)}${version === undefined ? "" : `@${version}`}`,
    outcome !== "done" && `failed: ${outcome}`,
    times > 1 && `(${times} times)`,
  ];
  return oneLine(parts.filter(Boolean).join(" "));
}

/** Reads audit log anchors from a file. @throws QdfsError LOCAL_FILE; BAD_USAGE if it has none, since any log would then pass */
async function readAnchors(file: string): Promise<Anchors> {
  const anchors = new Anchors();
  let count = 0;
  for await (const line of readLines(file)) if (anchors.take(line)) count += 1;
  if (count > 0) return anchors;
  throw new QdfsError("BAD_USAGE", `${file} has no anchors; it needs the lines that --audit-anchor has sent, as they were sent`);
}
