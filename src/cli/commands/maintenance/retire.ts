import { Command, Option } from "clipanion";
import { drained, restored } from "../../../client/admin/goals.ts";
import { failedNodes, requireRestorable } from "../../../client/admin/replace.ts";
import type { Client } from "../../../client/client.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../../core/base/ids.ts";
import { andList } from "../../../core/base/text.ts";
import { formatCopies, formatMany } from "../../../core/base/units.ts";
import { superNodeName } from "../../../core/cluster/map/supernodes.ts";
import { nodesOn } from "../../../core/cluster/membership/machines.ts";
import { planRetirement } from "../../../core/cluster/membership/retirement.ts";
import { isListed } from "../../../core/doctor/launch.ts";
import { LeaveStep } from "../../../core/wire/generated/messages.ts";
import { formatLacking, formatLoss, lackingFields, leaveProgress, REPAIR_PROGRESS } from "../../administration/leave.ts";
import { checkRoom, ignoreSpaceFlag } from "../../administration/room-check.ts";
import { waitFor, waitForRebuild } from "../../administration/wait.ts";
import { ClientCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";
import { adviseIfInterrupted } from "../../process/signals.ts";

export class RetireCommand extends ClientCommand {
  static override paths = [["retire"]];
  static override usage = Command.Usage({
    details: `
      Permanently takes a machine of \`qdfs server\` out of its cluster. The command drains and removes its DataNodes, removes
      its SuperNode, and revokes its accounts. It refuses if the data does not fit on the other machines.

      Afterwards, stop and disable the machine's server. Remove its URLs from the \`qdfs server\` command on the other machines,
      and restart those machines one after the other. Wipe its disks last: a machine that is still listed joins again if it
      starts with empty disks.

      With --dead, you confirm that the machine will never run again with these disks. Its data is re-created from the other
      copies. If you interrupt the command, run it again. Without --accept-loss, exit code 0 means that no data depends on
      the machine's disks any more.
    `,
    examples: [
      ["Move all data off node4, and remove it", "$0 retire node4"],
      ["Continue without a machine that is lost", "$0 retire node4 --dead"],
    ],
  });

  readonly machine = Option.String({ name: "MACHINE" });
  readonly dead = Option.Boolean("--dead", false, { description: "the machine has failed permanently, and cannot be drained" });
  readonly dryRun = Option.Boolean("--dry-run", false, { description: "show the plan and do nothing" });
  readonly acceptLoss = Option.Boolean("--accept-loss", false, {
    description: "with --dead: continue even if acknowledged writes may be lost",
  });
  readonly ignoreSpace = ignoreSpaceFlag();

  protected override readonly mutates = true;
  protected override readonly changesCluster = true;

  override async run(output: Output): Promise<Exit> {
    const { dead, dryRun, acceptLoss } = this;
    const machine = this.machine.toLowerCase();
    if (acceptLoss && !dead) throw new QdfsError("BAD_USAGE", "--accept-loss needs --dead");
    const { realRuntime } = await import("../../../adapters/runtime/runtime.ts");
    const { formatSecretsLeft, revokeMachine } = await import("../../machines/departure.ts");
    return await this.withClient(async (client) => {
      // The leader needs a few seconds to notice that a machine was switched off.
      if (dead && nodesOn(client.map, machine).length > 0)
        await failedNodes({ client, runtime: realRuntime("quiet") }, [{ machine }]);
      const { map } = await client.examine(0, 1);
      if (!isListed(map))
        throw new QdfsError("WRONG_STATE", "this cluster has no list of machines. Use `qdfs drain` and `qdfs remove` instead");
      const { nodes, superNodes, machinesLeft, after } = planRetirement(map, machine, dead);
      for (const number of superNodes) await client.removeSuperNode(number, { dryRun: true });
      const loss = dead ? formatLoss(await client.vacate({ nodes, acceptLoss, dryRun: true, cancel: false }), client.map) : "";
      // Giving up a lost machine can end an outage, so a lack of room does not prevent it.
      await checkRoom(client, output, () => after, { onlyWarn: dead || this.ignoreSpace });
      const row = { machine, dryRun, nodes: nodes.map(nodeName), supernodes: superNodes.map(superNodeName) };
      const { n } = map.policy;
      const risk =
        machinesLeft < n ? `; the ${formatCopies(n)} of a file are then on ${formatMany(machinesLeft, "machine")}` : "";
      const plan = `to be removed: ${andList([...row.nodes, ...row.supernodes, `the accounts of ${machine}`])}${risk}${loss}`;
      if (dryRun) {
        output.row({ ...row, state: "planned" }, plan);
        return Exit.DONE;
      }
      if (loss !== "" && !acceptLoss)
        throw new QdfsError(
          "WRONG_STATE",
          `${plan}. If you can, start what is down instead. Otherwise use --accept-loss to continue`,
        );
      output.notice(plan);
      await this.#removeNodes(client, output, nodes);
      adviseIfInterrupted("the machine is not retired yet; run the same command again");
      for (const number of superNodes) await client.removeSuperNode(number, { dryRun: false });
      const revoked = await revokeMachine(client, output, machine, await client.refreshMap(), this.addresses());
      if (dead) requireRestorable(await client.examine(0, 1));
      const rebuild = { goal: restored(nodes), dead: nodes, before: map, acceptLoss };
      const status = dead ? await waitForRebuild(client, output, rebuild, REPAIR_PROGRESS) : undefined;
      const next =
        "Stop and disable its server. Take it off the list of the other machines, and restart them one after the other";
      const fields = { ...row, state: "retired", revoked, ...lackingFields(status) };
      output.row(fields, `${machine} was retired${formatLacking(status)}. ${next}`);
      const mayHoldLostData = acceptLoss;
      const disks = { machine, hadSuperNode: superNodes.length > 0, keepsAccounts: false, mayHoldLostData };
      output.notice(`after that, ${formatSecretsLeft(disks)}`);
      return Exit.DONE;
    });
  }

  /** All drains begin together, so that no data moves from one disk of the machine to another. */
  async #removeNodes(client: Client, output: Output, nodes: readonly NodeNumber[]): Promise<void> {
    const take = async (step: LeaveStep): Promise<void> => {
      for (const node of nodes) await client.leave({ node, step, dryRun: false, acceptLoss: this.acceptLoss });
    };
    if (this.dead) return await take(LeaveStep.REMOVE_DEAD);
    await take(LeaveStep.DRAIN);
    for (const node of nodes) await waitFor(client, output, drained(node), leaveProgress(node));
    await take(LeaveStep.REMOVE);
  }
}
