import { Command, Option } from "clipanion";
import type { Client, NodeScrub } from "../../../client/connect.ts";
import { codeOf, Exit, QdfsError } from "../../../core/base/errors.ts";
import { worseOf } from "../../../core/base/failure.ts";
import type { NodeNumber } from "../../../core/base/ids.ts";
import { formatCount, formatDuration, formatFiles, formatMany, formatSize, isoTime } from "../../../core/base/units.ts";
import { withPlace } from "../../../core/cluster/membership/places.ts";
import { untilAlarmsEnd } from "../../administration/alarms-end.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { nodesFor } from "../../flags/node-flag.ts";
import { formatFinding } from "../../output/format-finding.ts";
import type { Output } from "../../output/output.ts";
import { startProgress } from "../../output/progress.ts";

const POLL_MS = 300;
/** How long to wait for a DataNode that does not answer. One that restarts continues its scrub pass. */
const AWAY_MS = 60_000;

export class ScrubCommand extends ClientCommand {
  static override paths = [["scrub"]];
  static override usage = Command.Usage({
    details: `
      Makes the DataNodes read all their data and verify its checksums now, to detect bit rot. This is faster than the
      background pass that each DataNode makes once per --scrub-period. Corrupt copies are quarantined, and corrupt and missing
      copies are fetched again from other replicas.

      --until-done returns when everything has been read and all bad copies are repaired, and all lost shards are rebuilt.
      The exit code is 9 if something could not be repaired.
    `,
    examples: [
      ["All DataNodes, in the background", "$0 scrub"],
      ["One DataNode, and wait until it is repaired", "$0 scrub --node dn-2 --until-done"],
      ["Show the progress", "$0 scrub --show"],
    ],
  });

  readonly node = Option.String("--node", { description: "NODE scrub only this DataNode or machine, as in dn-2 or /mnt/disk2" });
  readonly untilDone = Option.Boolean("--until-done", false, {
    description: "wait until the scrub has finished, and show what was found",
  });
  readonly show = Option.Boolean("--show", false, { description: "start nothing, only show the progress of the last pass" });

  override async run(output: Output): Promise<Exit> {
    return await this.withClient(async (client) => {
      let worst: QdfsError | undefined;
      const noteUnreachable = (error: unknown): undefined => {
        if (!(error instanceof QdfsError) || error.code !== "CLUSTER_UNREACHABLE") throw error;
        worst = worseOf(worst, error);
      };
      const asked = await nodesFor(client, this.node);
      const answers = await Promise.all(asked.map((node) => client.scrub(node, { start: !this.show }).catch(noteUnreachable)));
      const nodes = asked.filter((_, at) => answers[at] !== undefined);
      const begun = answers.filter((scrub) => scrub !== undefined);
      const scrubs = this.untilDone ? await this.#ended(client, nodes, begun, output) : begun;
      for (const scrub of scrubs) {
        output.row(rowOf(scrub), withPlace(client.map, formatScrub(scrub)));
        if (this.untilDone && scrub.unrepaired > 0) worst = worseOf(worst, unrepaired(scrub));
      }
      if (worst !== undefined) throw worst;
      if (this.untilDone) await untilAlarmsEnd(client, nodes, "corrupt", "damaged-database");
      return Exit.DONE;
    });
  }

  async #ended(
    client: Client,
    nodes: readonly NodeNumber[],
    begun: readonly NodeScrub[],
    output: Output,
  ): Promise<readonly NodeScrub[]> {
    const latest = new Map(begun.map((scrub) => [scrub.node, scrub]));
    const left = begun.reduce((sum, { bytes, bytesTotal }) => sum + bytesTotal - bytes, 0);
    const progress = startProgress(output, "verified", "bytes", left);
    const allEnds = (): Promise<readonly NodeScrub[]> =>
      Promise.all(
        nodes.map((node, at) =>
          endOf(client, node, begun[at]?.pass ?? 0, (scrub) => {
            progress.advance(scrub.bytes - (latest.get(scrub.node)?.bytes ?? 0));
            latest.set(scrub.node, scrub);
          }),
        ),
      );
    try {
      await allEnds();
      // A shard is rebuilt by other DataNodes than its holder, so those that ended early may have had work since.
      return await allEnds();
    } finally {
      progress.stop();
    }
  }
}

/** Resolves when this pass or a later one has ended, and a repair of everything found has been tried. */
async function endOf(client: Client, node: NodeNumber, pass: number, show: (scrub: NodeScrub) => void): Promise<NodeScrub> {
  let heardMs = performance.now();
  for (;;) {
    try {
      const scrub = await client.scrub(node);
      heardMs = performance.now();
      show(scrub);
      if (scrub.pass >= pass && !scrub.running && scrub.untried === 0) return scrub;
    } catch (error) {
      if (codeOf(error) !== "CLUSTER_UNREACHABLE" || performance.now() - heardMs > AWAY_MS) throw error;
    }
    await Bun.sleep(POLL_MS);
  }
}

function unrepaired({ node, unrepaired: count, findings }: NodeScrub): QdfsError {
  const example = findings.find(({ repaired, isObsolete }) => !repaired && !isObsolete);
  const words = example === undefined ? "" : `, for example ${formatFinding(example)}`;
  return new QdfsError("CORRUPT", `${node}: ${formatCount(count)} bad or missing copies could not be repaired yet${words}`, {
    node,
    unrepaired: count,
    // A finding in the database already ends with this step.
    ...(example?.what !== "database" && { hint: "`qdfs doctor` names the next step" }),
  });
}

function rowOf(scrub: NodeScrub): object {
  const { startedAtMs, finishedAtMs, ...fields } = scrub;
  return { ...fields, startedAt: isoTime(startedAtMs), finishedAt: isoTime(finishedAtMs) };
}

function formatScrub(scrub: NodeScrub): string {
  const { node, pass, running, aside, bytes, bytesTotal, files, contents, chunks, found, repaired, unrepaired: left } = scrub;
  if (pass === 0) return `${node}: not scrubbed yet`;
  const read = `${formatScrubbed(files, contents, chunks)}, ${formatSize(bytes)}`;
  const state = running
    ? `pass ${pass} is running${aside ? " (paused while clients are busy)" : ""}: ${read} ${bytes < bytesTotal ? `of about ${formatSize(bytesTotal)}` : "so far"}`
    : `pass ${pass} is done: ${read} in ${formatDuration(scrub.finishedAtMs - scrub.startedAtMs)}`;
  const bad =
    found === 0 && left === 0
      ? "no bad copies"
      : `${found} bad or missing copies, ${repaired} repaired, ${left} not repaired yet`;
  return [`${node}: ${state}; ${bad}`, ...scrub.findings.map((finding) => `  ${formatFinding(finding)}`)].join("\n");
}

function formatScrubbed(files: number, contents: number, chunks: number): string {
  return `${formatFiles(files)}, ${formatMany(contents, "version")} of small files, ${formatMany(chunks, "chunk")}`;
}
