import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { codeOf, Exit } from "../../../core/base/errors.ts";
import { fitProse } from "../../../core/base/terminal.ts";
import { oneLine } from "../../../core/base/text.ts";
import { formatCount, formatFiles, formatMany, parseCount } from "../../../core/base/units.ts";
import { backupAge } from "../../../core/doctor/backup.ts";
import { byCause } from "../../../core/doctor/causes.ts";
import { diagnose, isHealthy } from "../../../core/doctor/diagnose.ts";
import { withAwaitedPaths } from "../../../core/doctor/disks.ts";
import type { DoctorFinding } from "../../../core/doctor/finding.ts";
import { observedHeadline } from "../../../core/doctor/headline.ts";
import { type HealthRow, type HostRow, healthRows, hostRows } from "../../../core/doctor/health-rows.ts";
import { answering, ledStatus, type Observations } from "../../../core/doctor/observations.ts";
import { formatBackups } from "../../../core/doctor/store-backups.ts";
import { toleranceOf } from "../../../core/register/tolerance.ts";
import { formatMirrorLine, mirrorRow } from "../../../core/views/mirrors.ts";
import { MACHINE_COLUMNS, SERVER_COLUMNS } from "../../../core/views/servers.ts";
import { formatSuperNodes, superNodeRows } from "../../../core/views/supernodes.ts";
import { formatTolerance } from "../../../core/views/tolerance.ts";
import { askForDiskProblems } from "../../administration/disk-problems.ts";
import { mirrorsIfAny } from "../../administration/mirrors-if-any.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { aimAtSameCluster } from "../../locations/same-cluster.ts";
import { type Output, table } from "../../output/output.ts";

/** Files whose replicas are compared by default, which takes about two seconds. */
const DOCTOR_FILES_DEFAULT = 10_000;

export class DoctorCommand extends ClientCommand {
  static override paths = [["doctor"]];
  static override usage = Command.Usage({
    details: `
      Troubleshoots the cluster: lists its problems, most serious first, with the commands that fix them. It also shows
      under-replicated files, what would be lost or unavailable if one more DataNode or machine failed, clock skew, disk usage,
      and the age of the newest successful backup to each target. An administrator of a secure cluster also sees which tokens
      expire soon, and which are unused. The command queries every server directly, so it works while all SuperNodes are down.
      It changes nothing. With -v, it also counts the affected partitions.

      "critical" means that files cannot be read or written, or that the last copy of a file is at risk. "warning" means that
      something needs attention. A "note" is only informational.

      The exit code is 0 if there are at most notes, 11 if there are warnings or critical problems, and 5 if the cluster could
      not be reached.
    `,
    examples: [
      ["Find problems, and how to fix them", "$0 doctor"],
      ["Compare the replicas of at most 100,000 files", "$0 doctor --limit 100000"],
      ["For scripts and monitoring", "$0 doctor --json || echo 'check the cluster'"],
    ],
  });

  readonly limit = Option.String("--limit", {
    description: `K compare the replicas of at most this many files (default: ${formatCount(DOCTOR_FILES_DEFAULT)}; 0: none)`,
  });

  protected override readonly reportsOutage = true;

  override async run(output: Output): Promise<Exit> {
    const filesMax = this.limit === undefined ? DOCTOR_FILES_DEFAULT : parseCount(this.limit, "--limit", 0);
    // A machine that waits with a new address looks lost from its old one, and the whole cluster may be unreachable.
    const moved = await (await import("../../machines/renumber-machines.ts")).movedFindings(
      this.wait === undefined ? this.addresses() : [],
    );
    return await this.#examine(output, filesMax, moved).catch((error: unknown) => {
      if (moved.length > 0 && codeOf(error) === "CLUSTER_UNREACHABLE")
        output.row({ healthy: false, findings: moved }, fitProse(moved.flatMap(findingLines).join("\n")));
      throw error;
    });
  }

  async #examine(output: Output, filesMax: number, moved: readonly DoctorFinding[]): Promise<Exit> {
    return await this.withClient(async (client) => {
      const examined = await client.examine(filesMax);
      const diskProblems = await askForDiskProblems(examined.map);
      const isBrief = !this.verbose && !this.json;
      const map = withAwaitedPaths(examined.map, diskProblems);
      const observations = { ...examined, map, isBrief, diskProblems, ...(await examineBuckets(client, examined)) };
      // The usual advice would give up the servers that only wait at their new addresses.
      const findings = [...moved, ...diagnose(observations).map((one) => (moved.length > 0 ? { ...one, fix: [] } : one))];
      const healthy = isHealthy(findings);
      const nodes = healthRows(observations);
      const hosts = hostRows(observations);
      const { checked = 0, isAll = false } = observations.files ?? {};
      const { clusterId, version: mapVersion } = observations.map;
      const files = observations.files === undefined ? null : { checked, all: isAll, belowN: observations.files.thin.length };
      const backup = backupAge(observations);
      const { status = {} } = observations;
      const members = { supernodes: superNodeRows(status), supernodesMayFail: observations.status?.supernodesMayFail ?? 0 };
      output.row(
        {
          clusterId,
          mapVersion,
          healthy,
          findings,
          nodes,
          hosts,
          tolerance: toleranceOf(map, observations.status, answering(observations)),
          files,
          backup: backup ?? null,
          backups: observations.backups ?? null,
          mirrors: observations.mirrors?.map(mirrorRow) ?? null,
          ...members,
        },
        formatDiagnosis(observations, findings, nodes, hosts, (line) => aimAtSameCluster(line, this)),
      );
      return healthy ? Exit.DONE : Exit.VIOLATION;
    });
  }
}

/** Skipped during an outage, when listing the buckets would only wait for a timeout. */
async function examineBuckets(client: Client, observations: Observations): Promise<Partial<Observations>> {
  if (ledStatus(observations) === undefined) return {};
  const { readBackups } = await import("../../../frontends/buckets/backup-status.ts");
  const [mirrors, backups] = await Promise.all([
    mirrorsIfAny(client, observations.status),
    readBackups(client, observations.wallMs),
  ]);
  const [{ examineSettings }, { provisionDrift }, { realRuntime }] = await Promise.all([
    import("../../../frontends/doctor/examine-settings.ts"),
    import("../../../host/provisioning/compare.ts"),
    import("../../../adapters/runtime/runtime.ts"),
  ]);
  const runtime = realRuntime("quiet");
  const settings = await examineSettings(client, runtime, observations);
  // The record is read only while all DataNodes answer.
  return {
    mirrors,
    backups,
    ...settings,
    provisionDrift: settings?.provisionProblems && (await provisionDrift(client, runtime)),
  };
}

const MARKS = { critical: "!!", warning: "! ", note: "- " } as const;

function formatDiagnosis(
  observations: Observations,
  all: readonly DoctorFinding[],
  rows: readonly HealthRow[],
  hosts: readonly HostRow[],
  aim: (commands: string) => string,
): string {
  const { map, files, status } = observations;
  const findings = byCause(all.map((one) => ({ ...one, fix: one.fix.map(aim) })));
  const backup = backupAge(observations);
  const wrong = findings.filter(({ severity }) => severity !== "note").length;
  const verdict = wrong === 0 ? "healthy" : formatMany(wrong, "problem");
  const looked = files === undefined ? "no files were compared" : `the replicas of ${formatFiles(files.checked)} were compared`;
  const details = findings.flatMap((finding) => ["", ...findingLines(finding)]);
  const lines = [
    observedHeadline(observations).sentence,
    `cluster ${map.clusterId}: ${verdict}; ${looked}`,
    ...formatSuperNodes(status ?? {}),
    formatTolerance(toleranceOf(map, status, answering(observations))),
    ...(observations.mirrors ?? []).map(formatMirrorLine),
    ...details,
    "",
    table(rows, SERVER_COLUMNS),
    ...hostLines(hosts),
    ...(observations.isBrief ? [] : ["The impact is counted in partitions."]),
    ...(backup === undefined ? [] : ["", ...formatBackups(observations, aim)]),
    // A full backup is all that a store needs, so only those who back up the SuperNode's state are told about that.
    ...(backup === undefined || backup.ageMs === null ? [] : [`${backup.words}   # ${aim(backup.make)}`]),
  ];
  return fitProse(lines.join("\n"));
}

/** Empty if all DataNodes run on one machine, or each on its own: then the table of DataNodes is enough. */
function hostLines(hosts: readonly HostRow[]): readonly string[] {
  if (hosts.length < 2 || hosts.every(({ nodes }) => nodes.length === 1)) return [];
  return ["", table(hosts, MACHINE_COLUMNS)];
}

function findingLines({ severity, what, count, examples, fix }: DoctorFinding): readonly string[] {
  const more = count > examples.length && examples.length > 1 ? [`     … of ${formatCount(count)}`] : [];
  return [
    `${MARKS[severity]} ${oneLine(what)}`,
    ...examples.map((one) => `     ${oneLine(one)}`),
    ...more,
    ...fix.map((command) => `   > ${command}`),
  ];
}
