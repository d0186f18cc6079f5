import { Command, Option } from "clipanion";
import { again, deadline, retry } from "../../../core/base/concurrency/retry.ts";
import { Exit, isOperatingFailure, QdfsError } from "../../../core/base/errors.ts";
import { andList } from "../../../core/base/text.ts";
import { SUPERNODE_PORT } from "../../../core/base/units.ts";
import { isLeaderless } from "../../../core/cluster/map/supernodes.ts";
import { machineOf, machinesIn } from "../../../core/cluster/membership/machines.ts";
import { NodeState } from "../../../core/wire/generated/messages.ts";
import { findLocalMachine, findLocalToken } from "../../../host/supervisor/local-machine.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import { holdToUsual } from "../../base/local-stores.ts";
import type { Output } from "../../output/output.ts";

const POLL_MS = 500;
/** How long the servers may take to start, elect a leader, and join at their new addresses. */
const RENUMBER_TIMEOUT_MS = 90_000;

export class RenumberCommand extends QdfsCommand {
  static override paths = [["renumber"]];
  static override usage = Command.Usage({
    details: `
      Moves some or all machines of \`qdfs server\` to new IP addresses or host names. First restart all machines with the new
      list. A machine whose address has changed then waits for your confirmation. Run this command once, on any of the machines.
      It returns when all their servers have joined at the new addresses.

      By running the command, you confirm that no server still runs with a copy of these machines' disks at the old addresses. A
      machine cannot take the old address of another one in the same step.
    `,
    examples: [
      ["Show which machines wait", "$0 renumber --dry-run"],
      ["Confirm their new addresses", "$0 renumber"],
    ],
  });

  readonly dryRun = Option.Boolean("--dry-run", false, { description: "show the plan and do nothing" });

  override async run(output: Output): Promise<Exit> {
    const { dryRun } = this;
    const record = await findLocalMachine();
    if (record === undefined) throw new QdfsError("CLUSTER_UNREACHABLE", "no `qdfs server` with a list runs on this machine");
    if (!process.env.QDFS_SERVER_DIR) await holdToUsual(SUPERNODE_PORT, [], record.clusterId);
    const { findMovedMachines, formatRenames, reportOf } = await import("../../machines/renumber-machines.ts");
    const { waiting, silent } = await findMovedMachines(record);
    for (const former of Object.keys(waiting))
      if ((await reportOf(record, former)) !== undefined)
        throw new QdfsError(
          "WRONG_STATE",
          `${former} still runs, so ${waiting[former]} has a copy of its disks. Nothing was changed`,
        );
    if (silent.length > 0)
      output.notice(`no answer from ${andList(silent)}. Run this command again for machines that start later`);
    const plan = andList(formatRenames(waiting)) || "no machine waits with a new address";
    const row = { dryRun, machines: waiting, silent };
    const { withLaterRenames } = await import("../../../host/supervisor/machines/renames.ts");
    const renames = withLaterRenames(record.renames ?? {}, waiting);
    if (dryRun || Object.keys(renames).length === 0) {
      output.row({ ...row, state: dryRun ? "planned" : "unchanged" }, plan);
      return Exit.DONE;
    }
    output.notice(plan);
    const { localRepair } = await import("../../machines/local-repair.ts");
    await (await localRepair(record.clusterId, undefined))?.({ step: "renumber", renames });
    await untilMoved(renames);
    const tokens = 'Tokens on other computers stay valid, but need the new addresses after their "@"';
    output.row({ ...row, state: "renumbered" }, `the machines serve at their new addresses. ${tokens}`);
    return Exit.DONE;
  }
}

/** Each attempt reads the token again, because its addresses change. @throws QdfsError CLUSTER_WAITING, or as `connect` */
async function untilMoved(renames: Readonly<Record<string, string>>): Promise<void> {
  const [{ connect }, { realRuntime }] = await Promise.all([
    import("../../../client/connect.ts"),
    import("../../../adapters/runtime/runtime.ts"),
  ]);
  const runtime = realRuntime("quiet");
  const on = (error: unknown): boolean => isOperatingFailure(error);
  await retry<void>({ limit: deadline(runtime.clock, RENUMBER_TIMEOUT_MS), on, between: () => Bun.sleep(POLL_MS) }, async () => {
    const token = await findLocalToken();
    if (token === undefined) throw new QdfsError("CLUSTER_UNREACHABLE", "`qdfs server` has stopped on this machine");
    const client = await connect({ addresses: [token], runtime, cacheDir: null });
    const status = await client.status({ eventual: true }).finally(() => client.close());
    const absent = status.nodes.flatMap(({ node }) => (node.entering || node.state !== NodeState.UP ? [machineOf(node)] : []));
    const present = machinesIn(client.map);
    const left = Object.entries(renames).flatMap(([from, to]) => (present.includes(from) || absent.includes(to) ? [to] : []));
    if (left.length === 0 && !isLeaderless(status)) return undefined;
    const why = `the new addresses are confirmed, but not all servers of ${andList(left) || "the cluster"} have joined`;
    return again(new QdfsError("CLUSTER_WAITING", why, { hint: "see `qdfs doctor`" }));
  });
}
