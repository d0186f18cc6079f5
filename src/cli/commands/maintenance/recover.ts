import { Command, Option } from "clipanion";
import { inService } from "../../../client/admin/goals.ts";
import {
  disksOfLostMachines,
  giveUpNodes,
  lostMachines,
  planRecovery,
  type RecoveryPlan,
  untilSurvivorLeads,
} from "../../../client/admin/recover.ts";
import type { Client } from "../../../client/client.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { andList } from "../../../core/base/text.ts";
import { formatCopies, formatMany } from "../../../core/base/units.ts";
import { AUTO_COMMAND } from "../../../core/cluster/capacity/protection-advice.ts";
import { smallFileLossWithout } from "../../../core/cluster/capacity/thin-rows.ts";
import type { ObservedMap } from "../../../core/cluster/health/health.ts";
import { hostOf } from "../../../core/cluster/map/hosts.ts";
import { deadOf, writesEverywhere } from "../../../core/cluster/map/standing.ts";
import { superNodesOn } from "../../../core/cluster/membership/machines.ts";
import { isOwnersQuorum } from "../../../core/cluster/quorum/quorum-source.ts";
import { formatQuorumSpec, REPLICAS_DEFAULT } from "../../../core/cluster/quorum/quorum-spec.ts";
import { isListed } from "../../../core/doctor/launch.ts";
import { formatOutlook } from "../../../core/views/cluster.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import { warnIfSurvivorsGrow } from "../../administration/room-check.ts";
import { type Progress, waitFor } from "../../administration/wait.ts";
import { ClientCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";
import { adviseIfInterrupted } from "../../process/signals.ts";

/** A recovery does not wait for shards, so it does not report on them. */
const PROGRESS: Progress = {
  lines: ({ rebalance }) => (rebalance === null ? [] : formatOutlook(rebalance, "recovering: ")),
  shownBy: "qdfs status",
};

export class RecoverCommand extends ClientCommand {
  static override paths = [["recover"]];
  static override usage = Command.Usage({
    details: `
      Brings a cluster back into service after a permanent loss of quorum, such as two of three machines. Run it on the machine
      of the surviving SuperNode, while the server runs. If you can start one of the lost machines, do that instead.

      The command treats every server that does not answer as permanently lost. The surviving SuperNode continues alone, and the
      replication factor is lowered to the number of surviving machines. Writes that had reached only the lost machines are
      gone, and so are erasure-coded files with too few shards. The command shows what may be lost, and changes nothing without
      --accept-loss. It refuses while another SuperNode answers, and never gives up the last replicas of a file.

      The lost machines must not run again with their old data. They stop as soon as they reach a survivor, but until then they
      can act as a second cluster. Machines with empty disks join as new members, and the replication factor then rises again.
      To return to more than three copies, use \`qdfs quorum set\`.

      If most or all SuperNodes are lost, but their machines run, use --only-supernodes. The command then keeps all DataNodes
      and all data. If no SuperNode is left, it rebuilds one on this machine, which needs the cluster secret. Then replace the
      failed disks.

      If you interrupt the command, run it again.
    `,
    examples: [
      ["Show what would be given up", "$0 recover --dry-run"],
      ["Continue with the survivors", "$0 recover --accept-loss"],
      ["The disks of two SuperNodes have failed", "$0 recover --only-supernodes"],
    ],
  });

  readonly dryRun = Option.Boolean("--dry-run", false, { description: "show the plan and do nothing" });
  readonly acceptLoss = Option.Boolean("--accept-loss", false, {
    description: "confirm that the servers that do not answer are permanently lost, with the data that only they have",
  });
  readonly onlySuperNodes = Option.Boolean("--only-supernodes", false, {
    description: "give up only the SuperNodes that do not answer, and keep all DataNodes",
  });

  protected override readonly mutates = true;
  protected override readonly changesCluster = true;

  protected override get needsNamedStore(): boolean {
    return !this.dryRun;
  }

  override async run(output: Output): Promise<Exit> {
    return await this.withClient(async (client) => {
      const observations = await client.examine(0, 1);
      const plan = planRecovery(observations, this.onlySuperNodes);
      const lost = [...plan.lostSuperNodes.map(({ name }) => name), ...plan.lostNodes.map(nodeName)];
      const { n } = plan.quorum;
      const row = { dryRun: this.dryRun, lost, n, losingPartitions: plan.losing, partitionsShortOfShards: plan.losingShards };
      const words = lost.length === 0 ? "no server is left to give up" : formatPlan(plan, lost, observations.map);
      warnIfSurvivorsGrow(output, observations.map, plan.lostNodes, n);
      if (this.dryRun) {
        output.row({ ...row, state: "planned" }, words);
        return Exit.DONE;
      }
      if (lost.length > 0 && !this.acceptLoss && !this.onlySuperNodes)
        throw new QdfsError(
          "WRONG_STATE",
          `${words}. Nothing was changed. If you can, start the silent servers instead. Otherwise use ${plan.onlySuperNodes && plan.losing === 0 ? "--only-supernodes" : "--accept-loss"} to continue`,
          row,
        );
      output.notice(words);
      adviseIfInterrupted("the recovery is not finished; run the same command again");
      await recover(client, output, plan, observations.map);
      if ((plan.onlySuperNodes ? plan.skippedNodes : lost).length > 0)
        output.notice(
          "do not start the lost servers with their old data. If they cannot reach a survivor, they act as a second cluster",
        );
      if (plan.onlySuperNodes) {
        output.row({ ...row, state: "recovered" }, "a SuperNode leads. `qdfs doctor` shows whether disks are left to replace");
        return Exit.DONE;
      }
      const { policy } = observations.map;
      const restore = isOwnersQuorum(observations.map) ? shellCommand`qdfs quorum set ${formatQuorumSpec(policy)}` : AUTO_COMMAND;
      if (n < policy.n && policy.n > REPLICAS_DEFAULT)
        output.notice(
          `the cluster does not return to ${policy.n} copies by itself. When the new disks have joined, run: ${restore}`,
        );
      const short = plan.losingShards > 0 ? ". `qdfs doctor` names the large files that are lost" : "";
      output.row(
        { ...row, state: "recovered" },
        `the cluster is in service, and now keeps ${formatCopies(n)} of each file${short}`,
      );
      return Exit.DONE;
    });
  }
}

/** Separately started servers have no machine to ask. Their operator restarts the SuperNode, and raises N again. */
async function recover(client: Client, output: Output, plan: RecoveryPlan, map: ObservedMap): Promise<void> {
  const [{ realRuntime }, { localRepair, rebuildRequest }] = await Promise.all([
    import("../../../adapters/runtime/runtime.ts"),
    import("../../machines/local-repair.ts"),
  ]);
  const ports = { client, runtime: realRuntime("quiet") };
  const { survivor, lostSuperNodes, lostNodes, quorum } = plan;
  if (plan.onlySuperNodes && lostSuperNodes.length === 0) return await untilSurvivorLeads(ports, plan);
  const home = survivor && hostOf(survivor.address);
  const repair = isListed(map) ? await localRepair(map.clusterId, home) : undefined;
  const where = home === undefined ? "one of the cluster's machines" : `${home}, which has the surviving SuperNode`;
  if (isListed(map) && repair === undefined)
    throw new QdfsError("WRONG_STATE", `run this command on ${where}; nothing was changed`);
  if (survivor !== undefined && lostSuperNodes.length > 0 && repair === undefined)
    throw new QdfsError(
      "WRONG_STATE",
      `first stop ${survivor.name} at ${survivor.address}, and start it once with --without-others`,
    );
  if (survivor === undefined) await repair?.({ ...rebuildRequest(map), lostNodes: [...plan.skippedNodes] });
  else if (lostSuperNodes.length > 0) await repair?.({ step: "continue-alone", rejoining: [...plan.rejoining] });
  await untilSurvivorLeads(ports, plan);
  if (plan.onlySuperNodes) return;
  await repair?.({ step: "give-up", diskIds: disksOfLostMachines(map, plan) });
  await giveUpNodes(ports, plan);
  const { formatSecretsLeft, revokeMachine } = await import("../../machines/departure.ts");
  for (const machine of isListed(map) ? lostMachines(map, plan) : []) {
    await revokeMachine(client, output, machine, map);
    const [hadSuperNode, mayHoldLostData] = [superNodesOn(map, machine).length > 0, plan.losing + plan.losingShards > 0];
    output.notice(formatSecretsLeft({ machine, hadSuperNode, keepsAccounts: false, mayHoldLostData }));
  }
  await waitFor(client, output, inService(), PROGRESS);
  // If no DataNode was ever given up, a low N is the operator's choice.
  if (lostNodes.length + deadOf(map).size + (map.gone?.length ?? 0) === 0) return;
  await repair?.({ step: "await-copies", copies: quorum.n });
  await untilSurvivorLeads(ports, { ...plan, lostNodes: [] });
}

function formatPlan(plan: RecoveryPlan, lost: readonly string[], map: ClusterMap): string {
  const { partitions, policy } = map;
  const writes = writesEverywhere(map) && !plan.onlySuperNodes ? "Unacknowledged" : "Acknowledged";
  const { losing, losingShards, quorum } = plan;
  const smallFiles = smallFileLossWithout(map, plan.lostNodes);
  const some = (count: number): string => (count === partitions.length ? "any partition" : formatMany(count, "partition"));
  return [
    `${andList(lost)} ${lost.length === 1 ? "does" : "do"} not answer, and would be given up permanently`,
    ...(plan.onlySuperNodes && plan.skippedNodes.length > 0
      ? [`A SuperNode is rebuilt without ${andList(plan.skippedNodes.map(nodeName))}, whose files stay unavailable`]
      : []),
    losing === 0
      ? plan.onlySuperNodes
        ? "All DataNodes are kept"
        : "The survivors have every acknowledged write, except what damage to their own disks has destroyed"
      : `${writes} writes and deletes that had not reached the survivors may be lost, in ${some(losing)}`,
    ...(losingShards > 0 ? [`Erasure-coded files are lost if they have a chunk in ${some(losingShards)}`] : []),
    ...(smallFiles === "" ? [] : [`Besides, ${smallFiles}`]),
    ...(quorum.n < policy.n ? [`Each file then has ${formatCopies(quorum.n)} instead of ${policy.n}`] : []),
  ].join(". ");
}
