/**
 * Collects the observations for the doctor (doctor/observations.ts): asks every server directly, the SuperNode about the cluster,
 * and replicas about files. Changes nothing.
 */

import { codeOf, ignoreFailure, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { directoriesIn, withHealth } from "../../core/cluster/health/health.ts";
import { otherLevelIn } from "../../core/cluster/levels/store-level.ts";
import { forkAmong, type NodeHistory } from "../../core/cluster/map/fork.ts";
import { isNewerMap } from "../../core/cluster/map/map.ts";
import { hasSeveral, superNodeName, superNodesOf } from "../../core/cluster/map/supernodes.ts";
import { doubtMs, NO_STEPS, withHistoryOf } from "../../core/cluster/time/steps.ts";
import { commonLaunch, isSupervised } from "../../core/doctor/launch.ts";
import {
  answering,
  type FileObservations,
  type Observations,
  type ServerAnswer,
  type ServerObservation,
} from "../../core/doctor/observations.ts";
import { DOCTOR_ANSWER_MS } from "../../core/limits.ts";
import type { Clock, SuperNodeApi } from "../../core/ports.ts";
import { EventQueue } from "../../core/routing/event-queue.ts";
import type { ClockSteps, StatusReply } from "../../core/wire/generated/messages.ts";
import {
  type ClusterMap,
  type GatewayPort,
  type HeardDisk,
  type Launch,
  ListKind,
  type MapReply,
  type NodeHealth,
} from "../../core/wire/generated/messages.ts";
import type { SuperNodes } from "../cluster/super-node.ts";
import { Listing } from "../files/listing.ts";
import type { ReadPorts } from "../files/read.ts";
import { accounts } from "./accounts.ts";
import { fileHealth } from "./file-health.ts";
import { damagedRecords, lostVersions } from "./lost-versions.ts";

/** How many times each server's clock is sampled. The fastest reply gives the tightest error bound. */
const DOCTOR_CLOCK_QUESTIONS = 3;

/** What a server has said when it was asked directly. */
interface Told {
  readonly answer: ServerAnswer;
  readonly map: ClusterMap;
  readonly health: NodeHealth | undefined;
  readonly launch: Launch | undefined;
  readonly heard: readonly HeardDisk[];
  readonly gatewayPorts: readonly GatewayPort[];
}

export interface ExaminePorts extends ReadPorts {
  readonly superNodes: SuperNodes;
}

/** Compares the replicas of at most `filesMax` files. `questions`: how often each server is asked for its clock. */
export async function examine(ports: ExaminePorts, filesMax: number, questions = DOCTOR_CLOCK_QUESTIONS): Promise<Observations> {
  const { holder, superNodes } = ports;
  const asked = new Map<string, Promise<Told | string>>();
  const levels = new Map<string, number | undefined>();
  const ask = (address: string) => {
    const known = asked.get(address) ?? question(ports, address, questions, (error) => levels.set(address, otherLevelIn(error)));
    asked.set(address, known);
    return known;
  };
  const status = await superNodes
    .call((server) => server.status({ eventual: false, partitions: true, workers: true }))
    .catch((error: unknown): StatusReply | undefined => {
      // If a SuperNode denies access, all servers will. That is a problem of our credentials, not of the cluster's health.
      if (!isOperatingFailure(error) || codeOf(error) === "ACCESS_DENIED") throw error;
      return undefined;
    });
  await holder.refresh();
  const held = holder.map;
  const answers = await Promise.all([...held.supernodes, ...held.nodes.map(({ grpc }) => grpc)].map(ask));
  const map = answers.reduce(
    (newest, answer) => (typeof answer !== "string" && isNewerMap(answer.map, newest) ? answer.map : newest),
    held,
  );
  const server = async (name: string, address: string): Promise<ServerObservation> => {
    const told = await ask(address);
    return { name, address, answer: typeof told === "string" ? told : told.answer, otherLevel: levels.get(address) };
  };
  const nodes = await Promise.all(
    map.nodes.map(async ({ number, grpc }) => [number, await server(nodeName(number), grpc)] as const),
  );
  const supers = await Promise.all(
    superNodesOf(map).map(({ number, address }) =>
      server(hasSeveral(map) ? superNodeName(number) : `SuperNode ${address}`, address),
    ),
  );
  const wallMs = ports.runtime.clock.wallMs();
  const health = new Map<NodeNumber, NodeHealth>();
  const isStore = answers.some((told) => typeof told !== "string" && isSupervised(told.launch));
  const addedNodes: NodeNumber[] = [];
  const histories: NodeHistory[] = [];
  for (const { number, grpc } of map.nodes) {
    const told = await ask(grpc);
    if (typeof told === "string") continue;
    histories.push({ number, map: told.map, heard: told.heard });
    if (told.health !== undefined) health.set(number, told.health);
    if (isStore && told.launch !== undefined && !isSupervised(told.launch)) addedNodes.push(number);
  }
  // The DataNodes decide. The SuperNodes count only if no DataNode answers, as when a machine's only DataNode is down.
  const launch = launchOf(answers.slice(held.supernodes.length)) ?? launchOf(answers);
  const known = {
    map: { ...withHealth(map, health), ...(status && directoriesIn(status)), ...(launch && { launch }) },
    addedNodes,
    fork: forkAmong(map, histories),
    refusedByPeers: histories.flatMap(({ heard }) =>
      heard.flatMap(({ node, refusedRuns }) => (refusedRuns?.length ? [node] : [])),
    ),
    superNodes: supers,
    nodes: new Map<NodeNumber, ServerObservation>(nodes),
    status,
  };
  const observations = {
    wallMs,
    ...known,
    gatewayPorts: answers.flatMap((told) => (typeof told === "string" ? [] : told.gatewayPorts)),
    files: undefined,
    accounts: map.security ? await ifKnown(accounts(superNodes)) : undefined,
  };
  if (status === undefined || map.partitions.length === 0 || filesMax === 0) return observations;
  const live = answering(observations);
  return {
    ...observations,
    files: await files(ports, filesMax, live),
    lost: await ifKnown(lostVersions(ports, status, live)),
    damagedRecords: await ifKnown(damagedRecords(ports, status, live)),
  };
}

function launchOf(answers: readonly (Told | string)[]): Launch | undefined {
  return commonLaunch(answers.flatMap((told) => (typeof told === "string" ? [] : (told.launch ?? []))));
}

export interface Clocks {
  readonly slowestMs: number;
  readonly fastestMs: number;
  /** A time that has certainly passed (P59). */
  readonly passedMs: number;
  /** The recorded steps of the cluster time. `passedMs` includes none of the unconfirmed jumps. */
  readonly steps: ClockSteps;
}

/** The range of the times that the answering DataNodes store with new versions. */
export async function clocks(ports: ReadPorts): Promise<Clocks> {
  const answers = await Promise.all(ports.holder.map.nodes.map(({ grpc }) => question(ports, grpc)));
  const known = answers.flatMap((answer) => (typeof answer === "string" ? [] : [answer.answer]));
  const wallMs = ports.runtime.clock.wallMs();
  if (known.length === 0) {
    const nowMs = ports.holder.time.nowMs();
    return { slowestMs: nowMs, fastestMs: nowMs, passedMs: nowMs, steps: NO_STEPS };
  }
  const timesMs = known.flatMap(({ clockAheadMs, timeAheadMs = clockAheadMs, clockErrorMs, clock }) => [
    wallMs + timeAheadMs - clockErrorMs,
    wallMs + timeAheadMs + clockErrorMs,
    ...(clock?.trackedMs && !clock.verified ? [clock.trackedMs + doubtMs(clock.steps ?? NO_STEPS)] : []), // its time is an estimate, and may still go back to this
  ]);
  const slowestMs = Math.floor(Math.min(...timesMs));
  const passedMs = Math.min(slowestMs, Math.max(...known.map(({ clock }) => clock?.passedMs ?? slowestMs)));
  // The jumps are those of the DataNode whose passed time counts.
  const reports = known.flatMap(({ clock }) => clock ?? []).sort((a, b) => b.passedMs - a.passedMs);
  const [first = NO_STEPS, ...others] = reports.map(({ steps }) => steps ?? NO_STEPS);
  return { slowestMs, fastestMs: Math.ceil(Math.max(...timesMs)), passedMs, steps: others.reduce(withHistoryOf, first) };
}

async function files(
  ports: ExaminePorts,
  filesMax: number,
  live: ReadonlySet<NodeNumber>,
): Promise<FileObservations | undefined> {
  // List one file more than we compare, to learn whether the listing was cut off.
  const listing = new Listing(ports, "/", ListKind.FILES, { recursive: true, limit: filesMax + 1, allowIncomplete: true });
  return await ifKnown(fileHealth(ports, listing, filesMax, live));
}

/** Resolves to undefined if the request fails with a QdfsError, such as an unreachable server or denied access. */
async function ifKnown<T>(answer: Promise<T>): Promise<T | undefined> {
  return await answer.catch(ignoreFailure);
}

/** Fetches a server's map several times, because the fastest reply gives the most exact clock offset. A string is an error. */
async function question(
  { holder, runtime }: ReadPorts,
  address: string,
  questions = DOCTOR_CLOCK_QUESTIONS,
  onFailure?: (error: unknown) => void,
): Promise<Told | string> {
  let best: Told | undefined;
  for (let asked = 0; asked < questions; asked++) {
    const events = new EventQueue<MapReply | string>(runtime.timers);
    const [askedWallMs, askedMs] = [runtime.clock.wallMs(), runtime.clock.monotonicMs()];
    getMap(holder.server(address), events, onFailure);
    const reply = await events.next(DOCTOR_ANSWER_MS);
    if (reply === undefined) return best ?? `no answer within ${DOCTOR_ANSWER_MS} ms`;
    if (typeof reply === "string") return best ?? reply;
    if (reply.map.clusterId !== holder.clusterId) return `the server belongs to another cluster (${reply.map.clusterId})`;
    const answer = answerOf(reply, askedWallMs, askedMs, runtime.clock);
    const { map, health, launch, gatewayPorts = [], heard = [] } = reply;
    if (best === undefined || answer.clockErrorMs < best.answer.clockErrorMs)
      best = { answer, map, health: health ?? undefined, launch: launch ?? undefined, gatewayPorts, heard };
  }
  return best ?? "it was not asked";
}

function getMap(server: SuperNodeApi, events: EventQueue<MapReply | string>, onFailure?: (error: unknown) => void): void {
  server.getMap().then(
    (reply) => events.push(reply),
    (error: unknown) => {
      if (!isOperatingFailure(error)) throw error;
      onFailure?.(error);
      events.push(messageOf(error));
    },
  );
}

/** The server read its clock at some moment of the round trip. We assume the middle, so the error is at most half of it. */
function answerOf(
  { map, version, wallMs, timeMs, clock: report, launch }: MapReply,
  askedWallMs: number,
  askedMs: number,
  clock: Clock,
): ServerAnswer {
  const roundTripMs = clock.monotonicMs() - askedMs;
  return {
    version,
    clockAheadMs: wallMs - (askedWallMs + roundTripMs / 2),
    clockErrorMs: roundTripMs / 2,
    ...(timeMs ? { timeAheadMs: timeMs - (askedWallMs + roundTripMs / 2) } : {}),
    ...(report && { clock: report }),
    ...(launch?.beside ? { beside: launch.beside } : {}),
    ...(launch?.isExposed && { isExposed: true }),
    generation: map.generation,
    mapVersion: map.version,
  };
}
