import { Command, Option } from "clipanion";
import type { OnMissing } from "../../../client/admin/audit.ts";
import { Anchors } from "../../../core/access/audit-chain.ts";
import { type AuditEntry, isAbout, isBy } from "../../../core/access/audit-entry.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseDirectoryPath, typedName } from "../../../core/base/path.ts";
import { oneLine } from "../../../core/base/text.ts";
import { formatMany, formatTime } from "../../../core/base/units.ts";
import { formatAuthor } from "../../../core/cluster/accounts.ts";
import { readLines } from "../../../host/local/line-file.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { checkMoment, parseMoment } from "../../flags/at-flag.ts";
import type { Output } from "../../output/output.ts";
import type { CommandGroup } from "../../parsing/verb.ts";

const SINCE_DEFAULT = "1h";
/** After this many entries, the command waits for the reader of stdout. */
const DRAIN_EVERY = 1_000;

class AuditShowCommand extends ClientCommand {
  static override paths = [["audit", "show"]];
  static override usage = Command.Usage({
    details: `
      Shows who did what, from which address, and with which outcome. If a server does not answer, the command shows the logs
      of the others, and exits with 5.

      Each change has its own line. Denied requests and reads are aggregated for a second: identical requests share a line. If a
      second has more than 20 different denials, the rest are only counted. qdfs commands do not ask a server for directories
      outside their token's prefixes, so such attempts are logged only if somebody makes them with another program.

      Gateways add the changes and refusals of S3 and the web console, with the client's address and access key.
      docs/reference/monitoring.md#entries-in-the-audit-log describes these entries and their limits.

      If a server is killed, its log can lack the denials and reads of the last second. A power loss can lose the last two seconds.
      If the log cannot be written, for example because the disk is full, the server continues, raises an alarm, and later records
      how many lines are missing. When the log exceeds --audit-size, the oldest lines are removed.
    `,
    examples: [
      ["Show the last hour", "$0 audit"],
      ["Who changed something in /photos this week?", "$0 audit --prefix /photos --since 7d"],
      ["What did anna do?", "$0 audit --who anna --since 30d --json"],
    ],
  });

  readonly who = Option.String("--who", { description: "NAME only entries of this user, access key, service or server" });
  readonly prefix = Option.String("--prefix", { description: "DIR only entries about this directory or paths below it" });
  readonly since = Option.String("--since", {
    description: `TIME how far back to look, as in 7d or 2026-12-01 (default: ${SINCE_DEFAULT})`,
  });

  override async run(output: Output): Promise<Exit> {
    const { who } = this;
    const prefix = this.prefix === undefined ? undefined : parseDirectoryPath(this.prefix);
    checkMoment(this.since, "--since");
    await this.withClient(async (client) => {
      const sinceMs = Math.max(0, parseMoment(this.since ?? SINCE_DEFAULT, "--since", await client.freshTimeMs()));
      const entries = client.audit(sinceMs, missingLog(output));
      let count = 0;
      for await (const entry of entries) {
        count += 1;
        if (count % DRAIN_EVERY === 0) await output.drained();
        if (who !== undefined && !isBy(entry, who)) continue;
        if (prefix !== undefined && !isAbout(entry, prefix)) continue;
        output.row(entry, formatAuditEntry(entry));
      }
    });
    return Exit.DONE;
  }
}

class AuditVerifyCommand extends ClientCommand {
  static override paths = [["audit", "verify"]];
  static override usage = Command.Usage({
    details: `
      Detects whether lines of the audit logs were changed, removed, added or reordered, and exits with code 11 if so.

      After the entries of each second, a server writes a hash of its whole log so far. The leading SuperNode records the hashes
      of the other servers every ten seconds, so that nobody can rewrite their logs. To protect against the SuperNode's operator
      as well, run each SuperNode with --audit-anchor. The SuperNode then sends its latest hash to a URL or a file every minute,
      and --anchors FILE compares the log with the hashes that arrived there.

      Whoever controls a server can still delete the oldest lines, and claim that the log was too large. The command therefore shows
      when lines were last removed.
    `,
    examples: [["Check all logs for tampering", "$0 audit verify"]],
  });

  readonly anchors = Option.String("--anchors", {
    description: "FILE the hashes that --audit-anchor has sent",
  });

  override async run(output: Output): Promise<Exit> {
    const anchors = this.anchors === undefined ? new Anchors() : await readAnchors(this.anchors);
    return await this.withClient(async (client) => {
      for await (const log of client.checkAudit(anchors, missingLog(output))) {
        const { server, lines, since, removedAt, flaws } = log;
        if (flaws.length > 0) output.failLater(new QdfsError("VIOLATION", `the audit log of ${server} is not as it was written`));
        const shortened =
          removedAt === "" ? "" : `. Older ones were removed at ${formatTime(Date.parse(removedAt))} (--audit-size)`;
        const whole = `${formatMany(lines, "line")} since ${formatTime(Date.parse(since))}, as they were written`;
        const sound = `${server}: ${whole}${shortened}`;
        output.row(log, flaws.length === 0 ? sound : flaws.map((problem) => `${server}: ${problem}`).join("\n"));
      }
      return Exit.DONE;
    });
  }
}

export const AUDIT_COMMANDS: CommandGroup = {
  details: `
    Every server of a secure cluster keeps an audit log in its data directory. It records each change of a file, each
    administrative command, and denied requests. With --audit all on the servers, it also records reads. Only
    administrators can see it. A store that runs without --secure, as \`qdfs server DIR\` does by default, has no audit log.
  `,
  examples: [
    ["Show the last hour", "$0 audit"],
    ["Check all logs for tampering", "$0 audit verify"],
  ],
  subcommands: [
    { name: "audit show", summary: "show who did what", command: AuditShowCommand },
    { name: "audit verify", summary: "check that no audit log was tampered with", command: AuditVerifyCommand },
  ],
  byDefault: "audit show",
};

function missingLog(output: Output): OnMissing {
  return (server, { code, message }) =>
    output.failLater(new QdfsError(code, `the audit log of ${server} is missing: ${message}`, { server }));
}

function formatAuditEntry(entry: AuditEntry): string {
  const { time, who, from, what, path, source, version, outcome, times, accessKey, reason } = entry;
  const parts = [
    formatTime(Date.parse(time)),
    (formatAuthor(who) || "(anonymous)").padEnd(15),
    from.padEnd(15),
    what,
    entry.s3Operation && `(${entry.s3Operation})`,
    source && `${typedName(source)} to`,
    path && `${typedName(path)}${version === undefined ? "" : `@${version}`}`,
    entry.value,
    accessKey && `with the key ${accessKey}`,
    outcome !== "done" && `failed: ${outcome}`,
    times > 1 && `(${times} times)`,
    reason && `- ${reason}`,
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
