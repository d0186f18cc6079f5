import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../base/errors.ts";
import { nodeName } from "../../base/ids.ts";
import { andList } from "../../base/text.ts";
import { formatCopies, formatMany } from "../../base/units.ts";
import { inService } from "../../client/admin/goals.ts";
import { giveUpNodes, planRecovery, type RecoveryPlan } from "../../client/admin/recover.ts";
import type { ClusterMap } from "../../wire/messages.ts";
import { ClientCommand } from "../base-command.ts";
import { adviseIfInterrupted } from "../entry/signals.ts";
import { REPAIR_PROGRESS } from "../leave.ts";
import type { Output } from "../output/output.ts";
import { waitFor } from "../wait.ts";

export class RecoverCommand extends ClientCommand {
  static override paths = [["recover"]];
  static override usage = Command.Usage({
    details: `
      Brings a cluster back into service after a permanent loss of quorum, such as two of three machines. Run it on the machine
      of the surviving SuperNode, while the server runs. If you can start one of the lost machines, do that instead.

      The command gives up every server that does not answer. The surviving SuperNode continues alone, and the replication
      factor is lowered to the number of surviving machines. Writes that had reached only the lost machines are gone, and so are
      erasure-coded files with too few shards. The command shows what may be lost, and changes nothing without --accept-loss. It
      refuses while another SuperNode answers, or if some files have no surviving replica.

      The lost machines must not run again with their old data. They stop as soon as they reach a survivor, but until then they
      can act as a second cluster. Machines with empty disks join as new members, and the replication factor then rises again.

      If you interrupt the command, run it again.
    `,
    examples: [
      ["Show what would be given up", "$0 recover --dry-run"],
      ["Continue with the survivors", "$0 recover --accept-loss"],
    ],
  });

  readonly dryRun = Option.Boolean("--dry-run", false, { description: "show the plan and do nothing" });
  readonly acceptLoss = Option.Boolean("--accept-loss", false, {
    description: "confirm that the silent servers are permanently lost, with the data that only they have",
  });

  protected override readonly mutates = true;
  protected override readonly changesCluster = true;

  override async run(output: Output): Promise<Exit> {
    const { realRuntime } = await import("../../runtime/runtime.ts");
    return await this.withClient(async (client) => {
      const observations = await client.examine(0, 1);
      const plan = planRecovery(observations);
      const lost = [...plan.lostSuperNodes.map(({ name }) => name), ...plan.lostNodes.map(nodeName)];
      const { n } = plan.quorum;
      const row = { dryRun: this.dryRun, lost, n, losingPartitions: plan.losing, partitionsShortOfShards: plan.losingShards };
      const words = lost.length === 0 ? "no server is left to give up" : formatPlan(plan, lost, observations.map);
      if (this.dryRun) {
        output.row({ ...row, state: "planned" }, words);
        return Exit.DONE;
      }
      if (lost.length > 0 && !this.acceptLoss)
        throw new QdfsError("WRONG_STATE", `${words}. Nothing was changed. Use --accept-loss to continue`, row);
      output.notice(words);
      adviseIfInterrupted("the recovery is not finished; run the same command again");
      await this.#continueAlone(plan);
      await giveUpNodes({ client, runtime: realRuntime("quiet") }, plan);
      await waitFor(client, output, inService(), REPAIR_PROGRESS);
      const short = plan.losingShards > 0 ? ". `qdfs doctor` names the large files that are lost" : "";
      output.row({ ...row, state: "recovered" }, `the cluster is in service, with ${formatCopies(n)} of each file${short}`);
      return Exit.DONE;
    });
  }

  async #continueAlone({ survivor, lostSuperNodes }: RecoveryPlan): Promise<void> {
    if (lostSuperNodes.length === 0) return;
    const how = "Stop it, start it once with --without-others, and then run this command again";
    throw new QdfsError("WRONG_STATE", `this command cannot restart ${survivor.name} at ${survivor.address}. ${how}`);
  }
}

function formatPlan(plan: RecoveryPlan, lost: readonly string[], { partitions, policy }: ClusterMap): string {
  const { losing, losingShards, quorum } = plan;
  const some = (count: number): string => (count === partitions.length ? "any partition" : formatMany(count, "partition"));
  return [
    `${andList(lost)} ${lost.length === 1 ? "does" : "do"} not answer, and would be given up permanently`,
    losing === 0
      ? "The survivors have every acknowledged write"
      : `Acknowledged writes and deletes that had not reached the survivors may be lost, in ${some(losing)}`,
    ...(losingShards > 0 ? [`Erasure-coded files are lost if they have a chunk in ${some(losingShards)}`] : []),
    ...(quorum.n < policy.n ? [`Each file then has ${formatCopies(quorum.n)} instead of ${policy.n}`] : []),
  ].join(". ");
}
