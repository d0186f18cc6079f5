import { Command, Option } from "clipanion";
import { type Exit, QdfsError } from "../../../core/base/errors.ts";
import { oneLine } from "../../../core/base/text.ts";
import { formatDuration, formatSize, isoTime, parseDuration, roundedMs } from "../../../core/base/units.ts";
import { formatAuthor } from "../../../core/cluster/accounts.ts";
import type { TraceFilter } from "../../../core/wire/generated/messages.ts";
import type { TracedDetails } from "../../../frontends/s3/trace/feed.ts";
import { ClientCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";
import { cleanUpIfInterrupted } from "../../process/signals.ts";

const WAIT_MS = 1_000;

export class TraceCommand extends ClientCommand {
  static override paths = [["trace"]];
  static override usage = Command.Usage({
    details: `
      Shows each request that any S3 gateway answers, when it ends, until you press Ctrl-C. A denied request comes with the reason.
      -v adds its headers, and the policy statement that denied it. Signatures, tokens, passwords and the content of objects are
      never shown. Only administrators can trace.

      A request must pass all filters. Requests never wait for a trace. If the trace falls behind, or a gateway cannot be heard,
      a warning on stderr says so.
    `,
    examples: [
      ["Show all requests", "$0 trace"],
      ["Why is anna refused?", "$0 trace --user anna --status 403"],
      ["Show slow requests to one bucket", "$0 trace --bucket photos --min-duration 500ms"],
      ["Print all failures as JSON", "$0 trace --status 4xx,5xx --json"],
    ],
  });

  readonly user = Option.String("--user", { description: "NAME only requests of this user or access key" });
  readonly bucket = Option.String("--bucket", { description: "NAME only requests to this bucket, and copies from it" });
  readonly status = Option.Array("--status", [], { description: "CODES only these HTTP statuses, as in 403 or 4xx,5xx" });
  readonly minDuration = Option.String("--min-duration", { description: "DURATION only requests that take at least this long" });

  override async run(output: Output): Promise<Exit> {
    const filter = this.#filter();
    return await this.withClient(async (client) => {
      const trace = await client.gateways.trace(filter);
      cleanUpIfInterrupted(() => trace.close());
      try {
        const heard = trace.heard.join(", ");
        output.notice(heard === "" ? "no S3 gateway is heard yet; waiting for one" : oneLine(`listening to ${heard}`));
        for (;;) {
          for (const event of await trace.take(WAIT_MS)) {
            if (event.kind === "request") printRequest(output, JSON.parse(event.request.details));
            else await output.drained().then(() => output.warning(oneLine(`qdfs: ${event.message}`), event));
          }
          await output.drained();
        }
      } finally {
        await trace.close();
      }
    });
  }

  /** @throws QdfsError BAD_USAGE */
  #filter(): Omit<TraceFilter, "id"> {
    const statuses = this.status.flatMap((list) => list.split(",")).map((one) => one.trim().toLowerCase());
    const wrong = statuses.find((one) => !/^[1-5](?:\d\d|xx)$/.test(one));
    if (wrong !== undefined)
      throw new QdfsError("BAD_USAGE", `--status: ${JSON.stringify(wrong)} is not an HTTP status; write it as in 403 or 4xx,5xx`);
    if (this.user === "") throw new QdfsError("BAD_USAGE", "--user needs a name");
    const bucket = this.bucket?.replace(/^(?:s3:\/)?\/|\/$/g, "");
    if (bucket === "" || bucket?.includes("/"))
      throw new QdfsError("BAD_USAGE", "--bucket needs the name of a bucket, as in photos");
    const durationMsMin = this.minDuration === undefined ? 0 : parseDuration(this.minDuration);
    return { user: this.user ?? "", bucket: bucket ?? "", statuses, durationMsMin };
  }
}

function printRequest(output: Output, details: TracedDetails): void {
  const { timeMs, minioName: _, durationMs, firstByteMs, ...fields } = details;
  const row = { time: isoTime(timeMs), ...fields, durationMs: roundedMs(durationMs), firstByteMs: roundedMs(firstByteMs) };
  const lines = [summaryOf(details), ...(output.options.verbose ? exchangeOf(details) : [])];
  output.row(row, lines.map(oneLine).join("\n"));
}

export function summaryOf(details: TracedDetails): string {
  const { api, operation, bucket, key, user, accessKey, objectCount, reason } = details;
  const withoutUser = accessKey === undefined ? "(anonymous)" : `the key ${accessKey}`;
  const parts = [
    isoTime(details.timeMs)?.slice(11),
    details.status,
    `${api === "s3" ? "" : `${api}:`}${operation || details.method}`,
    bucket ? `/${bucket}${key ? `/${key}` : ""}` : details.target,
    objectCount !== undefined && `(${objectCount} objects)`,
    `by ${user === undefined ? withoutUser : formatAuthor(user)}`,
    `from ${details.client}`,
    `in ${formatDuration(details.durationMs)},`,
    `${formatSize(details.receivedBytes)} in, ${formatSize(details.sentBytes)} out`,
    (details.error ?? reason) !== undefined && `- ${[details.error, reason].filter(Boolean).join(": ")}`,
  ];
  return parts.filter(Boolean).join(" ");
}

function exchangeOf(details: TracedDetails): readonly string[] {
  const query = details.query.map(([name, value]) => `${name}=${value}`).join("&");
  return [
    `  gateway ${details.gateway}, request ${details.requestId}`,
    `  > ${details.method} ${details.path}${query && `?${query}`}`,
    ...details.requestHeaders.map(([name, value]) => `  > ${name}: ${value}`),
    ...details.responseHeaders.map(([name, value]) => `  < ${name}: ${value}`),
    ...(details.errorBody === undefined ? [] : [`  < ${details.errorBody.replace(/^<\?xml.*?\?>\s*/, "")}`]),
    ...(details.statement === undefined ? [] : [`  denied by ${JSON.stringify(details.statement)}`]),
  ];
}
