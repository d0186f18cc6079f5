import { Command, Option } from "clipanion";
import type { Client } from "../../../client/client.ts";
import { Exit } from "../../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../../core/base/ids.ts";
import { alarmAbout } from "../../../core/cluster/health/alarm.ts";
import { parseNodeSelector } from "../../../core/cluster/membership/node-names.ts";
import { LeaveStep, NodeState } from "../../../core/wire/generated/messages.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { parseLocally } from "../../flags/relative-disk.ts";
import type { Output } from "../../output/output.ts";

/** How long to wait for an admitted DataNode to join. It retries every second. */
const JOINS_MS = 10_000;
const ASK_EVERY_MS = 100;

export class AdmitCommand extends ClientCommand {
  static override paths = [["admit"]];
  static override usage = Command.Usage({
    details: `
      Lets a DataNode that has moved serve at its new address immediately. By running this command, you confirm that its old
      process has stopped permanently.

      The cluster usually admits a moved DataNode automatically within seconds. It first fences off the old process, which may
      only be paused or partitioned, because two running copies of one disk could lose acknowledged writes. Fencing needs the
      other replicas. If too many of them are down, or if R is 1 or N, the cluster waits for you. Make sure that the old process
      has stopped, and then run this command.
    `,
    examples: [["Admit dn-1 after its old machine was switched off", "$0 admit dn-1"]],
  });

  readonly node = Option.String({ name: "NODE" });

  override async run(output: Output): Promise<Exit> {
    const select = await parseLocally(this.node, parseNodeSelector);
    return await this.withClient(async (client) => {
      const number = select(client.map);
      await client.leave({ node: number, step: LeaveStep.VOUCH, dryRun: false, acceptLoss: false });
      const name = nodeName(number);
      const address = await this.#servedAt(client, number);
      const words = address ? `${name} serves at ${address}` : `${name} may serve at its new address, but has not joined yet`;
      output.row({ node: name, state: "admitted", address }, words);
      return Exit.DONE;
    });
  }

  /** Waits until the DataNode has joined. Null: the wait timed out. */
  async #servedAt(client: Client, number: NodeNumber): Promise<string | null> {
    for (const endMs = Date.now() + JOINS_MS; Date.now() < endMs; await Bun.sleep(ASK_EVERY_MS)) {
      const status = await client.status({ eventual: true });
      const node = status.nodes.find((one) => one.node.number === number)?.node;
      const isWaiting = alarmAbout(status, number, "not-admitted") !== undefined;
      if (node?.state === NodeState.UP && !node.entering && !isWaiting) return node.grpc;
    }
    return null;
  }
}
