import { Command, Option } from "clipanion";
import { quorumInForce } from "../../../client/admin/goals.ts";
import type { Client } from "../../../client/connect.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { formatCopies, formatDuration, formatFiles, formatMany, formatSize } from "../../../core/base/units.ts";
import { formatLagging } from "../../../core/cluster/health/lagging.ts";
import { currentQuorum } from "../../../core/cluster/quorum/quorum-in-force.ts";
import {
  formatQuorum,
  numbersOf,
  omitsReplicas,
  parseQuorumSpec,
  type QuorumSpec,
} from "../../../core/cluster/quorum/quorum-spec.ts";
import { statusTolerance } from "../../../core/register/tolerance.ts";
import { formatQuorumStatus, formatRebalance, quorumRow } from "../../../core/views/cluster.ts";
import { formatEffects, quorumEffects } from "../../../core/views/quorum-effects.ts";
import { type QuorumTimes, timesWith } from "../../../core/views/response-times.ts";
import { formatTolerance } from "../../../core/views/tolerance.ts";
import type { ClusterMap, SetQuorumReply } from "../../../core/wire/generated/messages.ts";
import { newestMap } from "../../administration/newest-map.ts";
import { formatWaits, waitsOf } from "../../administration/plan-waits.ts";
import { checkRoom, ignoreSpaceFlag } from "../../administration/room-check.ts";
import { type Progress, waitFor } from "../../administration/wait.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { parseSourceFlag, sourceOption } from "../../flags/source-flag.ts";
import type { Output } from "../../output/output.ts";
import type { CommandGroup } from "../../parsing/verb.ts";

const PROGRESS: Progress = {
  lines: ({ rebalance }) => (rebalance === null ? [] : formatRebalance(rebalance)),
  shownBy: "qdfs quorum",
};

class QuorumShowCommand extends ClientCommand {
  static override paths = [["quorum", "show"]];
  static override usage = Command.Usage({
    details: `
      Shows the current quorum, since when it has applied, how many disks may fail, the expected latencies, and any change in progress.
    `,
    examples: [["Show the quorum", "$0 quorum"]],
  });

  protected override readonly mutates = true;
  protected override readonly changesCluster = true;

  override async run(output: Output): Promise<Exit> {
    await this.withClient((client) => show(output, client));
    return Exit.DONE;
  }
}

class QuorumSetCommand extends ClientCommand {
  static override paths = [["quorum", "set"]];
  static override usage = Command.Usage({
    details: `
      Changes the replication factor (N) and the write and read quorums (W and R) while the cluster is running.

      SPEC is n=3,w=2,r=2, or majority, read-optimized (r=1, w=n), write-optimized (w=1, r=n) or adaptive. Each name can be
      followed by a replication factor, as in majority,n=5. A quorum that needs more DataNodes than the cluster has is refused,
      and so are additional copies that do not fit on the disks. w=2,r=2, or just 2, keeps the current N.

      The cluster first records the new quorum, and then changes the partitions in batches. While a partition changes, its reads
      and writes need both the old and the new quorum. Reads and writes continue, and no acknowledged write is lost. Some
      changes, such as a larger W or a smaller R, scan all files first. If N grows, files are also copied to more DataNodes.
      --dry-run also shows the tolerated failures and the disk space, and estimates the latency from the requests of the last minute.
      If the change has to wait for a DataNode, the plan says so, and the former quorum applies meanwhile.

      The command waits, and reports the progress on stderr. If you interrupt it, the change continues, even if servers fail. A
      second \`set\` replaces the first one at any time. To undo a change, set the previous quorum again.

      \`qdfs storage set auto\` leaves a quorum alone that you have set. With --source, the SPEC none changes nothing, and records
      that the source declares no quorum.
    `,
    examples: [
      ["Show what a change to five replicas would take", "$0 quorum set n=5,w=3,r=3 --dry-run"],
      ["Read from one replica", "$0 quorum set read-optimized"],
      ["Start a change, and do not wait for it", "$0 quorum set n=3,w=2,r=2 --no-wait"],
    ],
  });

  readonly spec = Option.String({ name: "SPEC" });
  readonly dryRun = Option.Boolean("--dry-run", false, { description: "show what would change, and change nothing" });
  readonly noWait = Option.Boolean("--no-wait", false, {
    description: "return when the change is recorded, not when it has taken effect",
  });
  readonly ignoreSpace = ignoreSpaceFlag();
  readonly source = sourceOption();

  protected override readonly mutates = true;
  protected override readonly changesCluster = true;

  override async run(output: Output): Promise<Exit> {
    const source = parseSourceFlag(this.source);
    if (source !== undefined && this.dryRun) throw new QdfsError("BAD_USAGE", "--source cannot be combined with --dry-run");
    if (source !== undefined && this.spec === "none") {
      const { recordNoQuorum } = await import("../../../host/provisioning/redundancy.ts");
      const runtime = (await import("../../../adapters/runtime/runtime.ts")).realRuntime("quiet");
      output.row({ recorded: await this.withClient((client) => recordNoQuorum({ client, runtime, source, log: output })) });
      return Exit.DONE;
    }
    const complete = omitsReplicas(this.spec) ? undefined : parseQuorumSpec(this.spec);
    await this.withClient(async (client) => {
      const wanted = complete ?? parseQuorumSpec(this.spec, (await client.status({ eventual: true })).policy.n);
      const set = (): Promise<void> => this.#set(output, client, wanted);
      if (source === undefined) return await set();
      const { provisionQuorum } = await import("../../../host/provisioning/redundancy.ts");
      const runtime = (await import("../../../adapters/runtime/runtime.ts")).realRuntime("quiet");
      output.row({ recorded: await provisionQuorum({ client, runtime, source, log: output }, wanted, set) });
    });
    return Exit.DONE;
  }

  async #set(output: Output, client: Client, wanted: QuorumSpec): Promise<void> {
    const startedMs = performance.now();
    const change = (map: ClusterMap): ClusterMap => ({ ...map, policy: { ...map.policy, ...wanted } });
    await checkRoom(client, output, change, { onlyWarn: this.ignoreSpace });
    const current = currentQuorum(await client.status({ eventual: true }));
    const waitsFor = await waitsOf(client, change);
    const reply = await client.setQuorum({ ...wanted, dryRun: this.dryRun });
    const { before, after, partitions, placements, files, sizeBytes, aboutMs } = reply;
    const fields = { from: current, to: numbersOf(after), partitions, placements, files, sizeBytes, aboutMs, waitsFor };
    const plan = formatQuorumPlan(current, reply, waitsFor, this.dryRun);
    if (this.dryRun) {
      const status = await client.status({ eventual: true, peers: true });
      const map = await newestMap(client, status);
      const times = (quorum: QuorumSpec) => timesWith(map, status.nodes, quorum.n)(quorum);
      const now = { ...times(current), ...quorumEffects(map, status) };
      const then = { ...times(after), ...quorumEffects(map, status, after) };
      const effects = [`now, ${formatEffects(now)}`, `then, ${formatEffects(then)}`];
      const words = [plan, ...effects, timesLine("now", now), timesLine("then", then)];
      output.row({ ...fields, dryRun: true, inForce: false, now, then }, words.filter(Boolean).join("\n"));
      return;
    }
    // Partitions may also move for other reasons, and a cluster that waits for DataNodes has none, so their number says nothing.
    const isInForce = Boolean(before.sinceMs) && before.n === after.n && before.w === after.w && before.r === after.r;
    if (this.noWait) {
      output.row({ ...fields, dryRun: false, inForce: isInForce }, plan);
      return;
    }
    if (!isInForce) output.notice(plan);
    const status = await waitFor(client, output, quorumInForce(after), PROGRESS);
    const elapsedMs = Math.round(performance.now() - startedMs);
    const isUnchanged = isInForce && before.name === after.name;
    const words = `the quorum ${formatQuorum(status.policy)} is ${isUnchanged ? "already in force" : `in force after ${formatDuration(elapsedMs)}`}`;
    output.row(
      { ...fields, dryRun: false, inForce: true, elapsedMs },
      [words, formatLagging(status)].filter(Boolean).join(", but "),
    );
  }
}

export const QUORUM_COMMANDS: CommandGroup = {
  details: `
    Each file has N replicas. A write needs W of them, and a read needs R. All three numbers can be changed while the cluster is
    running.
  `,
  examples: [
    ["Show the quorum, and any change in progress", "$0 quorum"],
    ["Keep five replicas", "$0 quorum set majority,n=5"],
  ],
  subcommands: [
    { name: "quorum show", summary: "show the quorum, and any change in progress", command: QuorumShowCommand },
    { name: "quorum set", summary: "change the quorum while the cluster is running", command: QuorumSetCommand },
  ],
  byDefault: "quorum show",
};

async function show(output: Output, client: Client): Promise<void> {
  const status = await client.status({ eventual: true, peers: true });
  const { rebalance, nodes } = status;
  const map = await newestMap(client, status);
  const current = currentQuorum(status);
  const now = timesWith(map, nodes, current.n)(current);
  const tolerance = statusTolerance(map, status);
  const words = [
    formatQuorumStatus(status),
    formatTolerance(tolerance),
    timesLine("now", now),
    ...(rebalance === null ? [] : formatRebalance(rebalance)),
  ];
  output.row({ ...quorumRow(status), ...now, tolerance, rebalance }, words.filter(Boolean).join("\n"));
}

/** Describes the expected read and write latency. Empty if the DataNodes have too few measurements. */
function timesLine(when: "now" | "then", { readMs, writeMs }: QuorumTimes): string {
  if (readMs === null && writeMs === null) return "";
  const words = (ms: number | null) => (ms === null ? "an unknown time" : `about ${formatDuration(ms)}`);
  return `${when}, a read takes ${words(readMs)}, and a write ${words(writeMs)}`;
}

function formatQuorumPlan(before: QuorumSpec, reply: SetQuorumReply, waitsFor: readonly string[], dryRun: boolean): string {
  const { after, partitions, placements, files, sizeBytes, aboutMs } = reply;
  const head = `from ${formatQuorum(before)} to ${formatQuorum(after)}: ${formatMany(partitions, "partition")} ${dryRun ? "would change" : "to change"}`;
  if (partitions === 0) return head;
  const looked = files === 0 ? "no files to scan" : `${formatFiles(files)} to scan`;
  const copied =
    placements === 0 ? "nothing to copy" : `${formatCopies(placements)} of partitions to create, about ${formatSize(sizeBytes)}`;
  const verified = after.n < before.n ? "; the copies that stay are read first" : "";
  const outlook = waitsFor.length > 0 ? formatWaits(waitsFor) : `; takes roughly ${formatDuration(aboutMs)}`;
  return `${head}; ${looked}, ${copied}${verified}${outlook}`;
}
