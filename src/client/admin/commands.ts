/**
 * An operator's commands that change the map. With several SuperNodes a command may be sent more than once, so it carries a
 * ticket (P46).
 */
import { deadline, retry } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { codeOf, QdfsError } from "../../core/base/errors.ts";
import { accountsIn } from "../../core/cluster/accounts.ts";
import { placeable, standingOf } from "../../core/cluster/map/standing.ts";
import { superNodesOf, votersOf } from "../../core/cluster/map/supernodes.ts";
import { formatTicket } from "../../core/cluster/ticket.ts";
import { HEARTBEAT_MS } from "../../core/limits.ts";
import type { Runtime, SuperNodeApi } from "../../core/ports.ts";
import {
  type Account,
  type ClusterMap,
  type LeaveReply,
  type LeaveRequest,
  LeaveStep,
  Standing,
  type VacateReply,
  type VacateRequest,
} from "../../core/wire/generated/messages.ts";
import type { SuperNodeRemoval } from "../admin-types.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { SuperNodes } from "../cluster/super-node.ts";

interface CommandPorts {
  readonly holder: MapHolder;
  readonly superNodes: SuperNodes;
  readonly runtime: Runtime;
}

const ID_DIGITS = 16;
const SAFETY_WAIT_MS = 30_000;

/**
 * Sends an admin command to the leader. A leader may crash after executing the command but before replying, and its successor
 * then rejects the retry because nothing is left to do. In that case `answerFrom` reconstructs the lost reply from the maps
 * before and after, or returns undefined if the command was not executed. @throws QdfsError as SuperNodes.call
 */
export async function command<Answer>(
  { holder, superNodes, runtime }: CommandPorts,
  ask: (server: SuperNodeApi, ticket: string) => Promise<Answer>,
  answerFrom?: (before: ClusterMap, after: ClusterMap) => Answer | undefined,
): Promise<Answer> {
  if (answerFrom !== undefined && holder.map.supernodes.length > 1) await holder.refreshAnew();
  const before = holder.map;
  const tickets = new Set<string>();
  let id: string | undefined;
  try {
    return await superNodes.call((server) => {
      if (holder.map.supernodes.length <= 1) return ask(server, "");
      id ??= runtime.random.hex(ID_DIGITS);
      const ticket = formatTicket(holder.map, id);
      tickets.add(ticket);
      return ask(server, ticket);
    });
  } catch (error) {
    const mayBeDone = tickets.size > 1 && (codeOf(error) === "NOT_FOUND" || codeOf(error) === "WRONG_STATE");
    const answer = mayBeDone ? answerFrom?.(before, holder.map) : undefined;
    if (answer === undefined) throw error;
    return answer;
  }
}

/** Repeats a request that gives up DataNodes, while the leader does not know yet whether that loses data. */
function whenSafetyIsKnown<Answer>({ runtime }: CommandPorts, ask: () => Promise<Answer>): Promise<Answer> {
  const on = (error: unknown): boolean => detailsOf(error, "WRONG_STATE").isSafetyUnknown === true;
  return retry({ limit: deadline(runtime.clock, SAFETY_WAIT_MS), on, between: () => sleep(runtime.timers, HEARTBEAT_MS) }, ask);
}

/** See Client.vacate. */
export function vacate(ports: CommandPorts, request: VacateRequest): Promise<VacateReply> {
  return whenSafetyIsKnown(ports, () => command(ports, (server, ticket) => server.vacate({ ...request, ticket })));
}

/** See Client.leave. */
export function leave(ports: CommandPorts, request: LeaveRequest): Promise<LeaveReply> {
  return whenSafetyIsKnown(ports, () => askToLeave(ports, request));
}

async function askToLeave(ports: CommandPorts, request: LeaveRequest): Promise<LeaveReply> {
  if (request.dryRun) return await ports.superNodes.call((server) => server.leave(request));
  const answerFrom = (before: ClusterMap, after: ClusterMap): LeaveReply | undefined => {
    const [was, is] = [before, after].map(({ nodes }) => nodes.find(({ number }) => number === request.node));
    if (was === undefined) return undefined;
    const isCancelled = standingOf(was) === Standing.DRAINING && is !== undefined && standingOf(is) === Standing.MEMBER;
    const isRemoval = request.step === LeaveStep.REMOVE || request.step === LeaveStep.REMOVE_DEAD;
    if (!(isRemoval ? is === undefined : request.step === LeaveStep.CANCEL && isCancelled)) return undefined;
    const remaining = placeable(after).map(({ number }) => number);
    return { partitions: 0, files: 0, sizeBytes: 0, expectedMs: 0, losing: 0, remaining };
  };
  return await command(ports, (server, ticket) => server.leave({ ...request, ticket }), answerFrom);
}

/** See Client.removeAccount. */
export async function removeAccount(ports: CommandPorts, name: string): Promise<Account> {
  const named = (map: ClusterMap): Account | undefined => accountsIn(map).find((account) => account.name === name);
  return await command(
    ports,
    async (server, ticket) => (await server.removeAccount({ name, ticket })).account,
    (before, after) => (named(after) === undefined ? named(before) : undefined),
  );
}

/** See Client.removeSuperNode. It needs no ticket, because a number is never used again. */
export async function removeSuperNode(
  { holder, superNodes }: CommandPorts,
  number: number,
  dryRun: boolean,
): Promise<SuperNodeRemoval> {
  if (!Number.isInteger(number) || number < 1 || number >= 2 ** 32)
    throw new QdfsError("BAD_USAGE", `${number} is not the number of a SuperNode`);
  await holder.refreshAnew();
  const numbers = (): readonly number[] => superNodesOf(holder.map).map((member) => member.number);
  const wasMember = numbers().includes(number);
  if (wasMember && numbers().length === 1)
    throw new QdfsError("WRONG_STATE", `sn-${number} is the last SuperNode. Start another one first: qdfs supernode --join`);
  try {
    const { remaining, voters } = await superNodes.call((server) => server.removeSuperNode({ number, dryRun }));
    return { remaining: remaining.map((member) => member.number), voters };
  } catch (error) {
    // NOT_FOUND for a former member means that an earlier attempt removed the SuperNode, and its reply was lost.
    if (dryRun || !wasMember || codeOf(error) !== "NOT_FOUND") throw error;
    await holder.refreshAnew();
    return { remaining: numbers().filter((other) => other !== number), voters: votersOf(holder.map).at(-1) ?? [] };
  }
}
