import { Command, Option } from "clipanion";
import type { ExplainedReplica, Explanation } from "../../../client/admin/explain.ts";
import type { Client } from "../../../client/connect.ts";
import { explanationRow } from "../../../client/explanation-row.ts";
import { Exit } from "../../../core/base/errors.ts";
import { parseFilePath, parseVersionedPath, typedName } from "../../../core/base/path.ts";
import type { Column } from "../../../core/base/table.ts";
import { formatCount, formatDuration } from "../../../core/base/units.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { onVersion, type TypedFile } from "../../locations/typed-files.ts";
import { type Output, table } from "../../output/output.ts";
import type { CommandGroup } from "../../parsing/verb.ts";

class ExplainGetCommand extends ClientCommand {
  static override paths = [["explain", "get"]];
  static override usage = Command.Usage({
    details: `
      Reads PATH, and shows which replicas were asked, the answer and the latency of each, and what the result guarantees. Up to
      256 MiB of the content are read and verified. If the file does not exist, add -v to see the answers.
    `,
    examples: [["Why is this file slow to read?", "$0 explain get /photos/1.jpg"]],
  });

  readonly remote = Option.String({ name: "PATH[@V]" });
  protected override readonly reportsOutage = true;

  override async run(output: Output): Promise<Exit> {
    const file = parseVersionedPath(this.remote);
    return await this.withClient((client) => explain(client, output, "get", file));
  }
}

class ExplainPutCommand extends ClientCommand {
  static override paths = [["explain", "put"]];
  static override usage = Command.Usage({
    details: `
      Shows which replicas a put of PATH would need, and why. It fails if too few of them answer. Nothing is written.
    `,
    examples: [["Which DataNode would coordinate this put?", "$0 explain put /photos/1.jpg"]],
  });

  readonly remote = Option.String({ name: "PATH" });
  protected override readonly reportsOutage = true;

  override async run(output: Output): Promise<Exit> {
    // A put always makes a new version, so a suffix that looks like a version is part of the name.
    const file = { path: parseFilePath(this.remote), version: 0 };
    return await this.withClient((client) => explain(client, output, "put", file));
  }
}

export const EXPLAIN_COMMANDS: CommandGroup = {
  details: `
    Shows the replicas of a file, and the steps of the quorum protocol for one read or write.
  `,
  examples: [
    ["Why is this file slow to read?", "$0 explain get /photos/1.jpg"],
    ["Which DataNode would coordinate this put?", "$0 explain put /photos/1.jpg"],
  ],
  subcommands: [
    { name: "explain get", summary: "read a file, and show what each replica answered", command: ExplainGetCommand },
    { name: "explain put", summary: "show which replicas a put would use", command: ExplainPutCommand },
  ],
};

async function explain(client: Client, output: Output, operation: "get" | "put", file: TypedFile): Promise<Exit> {
  const explanation = await onVersion(client, output, file, async ({ path, version }) => {
    const explained = await client.explain(operation, path, version);
    if (explained.failure?.code !== "NOT_FOUND") return explained;
    output.explain(formatExplanation(explained));
    throw explained.failure;
  });
  const { failure } = explanation;
  output.row(explanationRow(explanation), formatExplanation(explanation));
  if (failure !== undefined) throw failure;
  return Exit.DONE;
}

function formatExplanation(explanation: Explanation): string {
  const { operation, path, partition, configuration, joint, quorum, mapVersion, replicas, steps, read } = explanation;
  return [
    `${operation} ${typedName(path)}${read === undefined ? "" : `@${read.version}`}: partition ${partition}, configuration ${configuration}${joint ? " (joint)" : ""}, map version ${mapVersion}, n=${quorum.n} w=${quorum.w} r=${quorum.r}`,
    "",
    table(replicas, operation === "get" ? ANSWERS : CHOICE),
    "",
    ...steps.map((step, index) => `${index + 1}. ${step}`),
  ].join("\n");
}

const REPLICA: Column<ExplainedReplica> = { title: "replica", cell: ({ node }) => node };
const STATE: Column<ExplainedReplica> = { title: "state", cell: ({ state, session }) => `${state}, ${session}` };
const PROBE: Column<ExplainedReplica> = {
  title: "probe",
  cell: ({ probeMs }) => (probeMs === undefined ? "no answer" : formatDuration(probeMs)),
  right: true,
};
const HOLDS: Column<ExplainedReplica> = {
  title: "holds",
  cell: ({ holds }) => (holds.version === 0 ? holds.state : `@${holds.version}, ${holds.state}`),
};

/** How a read went. */
const ANSWERS: readonly Column<ExplainedReplica>[] = [
  REPLICA,
  { title: "after", cell: ({ answeredMs }) => (answeredMs === undefined ? "-" : formatDuration(answeredMs)), right: true },
  { title: "answer", cell: ({ answer }) => answer ?? "" },
  HOLDS,
  STATE,
  PROBE,
];

/** Where a put would go, and why. */
const CHOICE: readonly Column<ExplainedReplica>[] = [
  REPLICA,
  { title: "address", cell: ({ address }) => address },
  STATE,
  PROBE,
  {
    title: "ops/s",
    cell: ({ opsPerSec }) => (opsPerSec === undefined ? "-" : formatCount(Math.round(opsPerSec))),
    right: true,
  },
  HOLDS,
];
