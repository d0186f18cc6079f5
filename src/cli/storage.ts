/** Shared by the commands that change where shards are: sets a code, and waits for the DataNodes. */
import { QdfsError } from "../base/errors.ts";
import type { Client } from "../client/client.ts";
import { formatCode } from "../cluster/storage.ts";
import { formatStoragePlan, formatStorageStatus } from "../views/storage.ts";
import type { SetStorageReply, SetStorageRequest, StatusReply } from "../wire/messages.ts";
import { adviseIfInterrupted } from "./entry/signals.ts";
import { renewed } from "./output/live.ts";
import type { Output } from "./output/output.ts";

/** Says what the code saves and survives, and then sets it. @throws QdfsError like Client.setStorage */
export async function setStorage(
  client: Client,
  request: SetStorageRequest,
  say: (text: string) => void,
): Promise<SetStorageReply> {
  const plan = await client.setStorage({ ...request, dryRun: true });
  const accepted = plan.risk !== "" && request.acceptRisk ? [`accepted: ${plan.risk}`] : [];
  say([...formatStoragePlan(plan, client.map.policy.n), ...accepted].join("\n"));
  return await client.setStorage(request);
}

/**
 * Waits until `isDone` has been true for so long that every DataNode has reported again: one of them may have been given work
 * just after its last report. Also waits while no SuperNode answers. Reports the progress on stderr.
 * @throws what `isDone` throws
 */
export async function untilStored(
  client: Pick<Client, "status">,
  output: Output,
  isDone: (status: StatusReply) => boolean,
): Promise<StatusReply> {
  const look = async () => ({ askedMs: performance.now(), status: await client.status({ eventual: true }) });
  const looks = renewed({ look }, ({ message }) => output.notice(`waiting: ${message}`));
  adviseIfInterrupted("the cluster continues; `qdfs storage` shows how much is left");
  let doneMs: number | undefined;
  let said = "";
  try {
    for (;;) {
      const { askedMs, status } = (await looks.next()).value;
      doneMs = isDone(status) ? (doneMs ?? performance.now()) : undefined;
      if (doneMs !== undefined && askedMs - (status.storage?.ageMs ?? 0) > doneMs) return status;
      const words = doneMs === undefined ? formatStorageStatus(status.storage).join("\n") : said;
      if (words !== said && words !== "") output.notice(words);
      said = words;
    }
  } finally {
    adviseIfInterrupted(undefined);
  }
}

/** Whether all chunks are stored as the map wants. Without a leader, or before the first heartbeats, that is not known. */
export function isSettled({ storage, nodes, rebalance }: StatusReply): boolean {
  return storage ? storage.settled && rebalance === null : !nodes.some(({ mayHoldShards }) => mayHoldShards);
}

/** @throws QdfsError CONFLICT */
export function requireSameCode({ storage }: StatusReply, { k, m }: SetStorageRequest): void {
  const now = { k: storage?.k ?? 0, m: storage?.m ?? 0 };
  if (now.k !== k || now.m !== m) throw new QdfsError("CONFLICT", `somebody else set ${formatCode(now)} meanwhile`, now);
}
