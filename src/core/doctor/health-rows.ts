/** One row for each server: its state, and what its failure would cost. */

import { nodeName } from "../base/ids.ts";
import { formatCount } from "../base/units.ts";
import { STATE_NAMES } from "../cluster/health/state-names.ts";
import { nodeOf } from "../cluster/map/map.ts";
import { isMajority } from "../cluster/map/supernodes.ts";
import { formatPlace, placeOf } from "../cluster/membership/places.ts";
import { NodeState } from "../wire/generated/messages.ts";
import {
  ANY_REQUEST,
  exposures,
  hasLastShards,
  hostExposures,
  LAST_SHARDS,
  type Outcome,
  reachesOtherFiles,
} from "./exposure.ts";
import {
  answering,
  filesIn,
  formatPartitionCount,
  ledStatus,
  type Observations,
  type ServerObservation,
} from "./observations.ts";
import { observedSuperNodes } from "./supernodes.ts";

export interface HealthRow {
  readonly id: string;
  /** The machine and the path of a DataNode's disk, as far as they are known. Empty for a SuperNode. */
  readonly disk: string;
  readonly state: string;
  /** Whether its disk refuses new data. */
  readonly full: boolean;
  /** In this and the following fields, null means unknown. */
  readonly version: string | null;
  /** How far its clock is ahead of ours, and the margin of error. */
  readonly clockAheadMs: number | null;
  readonly clockErrorMs: number | null;
  readonly mapVersion: number | null;
  readonly usedBytes: number | null;
  readonly capacityBytes: number | null;
  readonly freeBytes: number | null;
  /** Partitions that its failure would add to those already affected. `mayLose` and `lost`: if it never comes back. */
  readonly ifItDied: Cost;
}

interface Cost {
  readonly unreadable: number;
  readonly unwritable: number;
  readonly mayLose: number;
  readonly lost: number;
  readonly fewShards: number;
  readonly words: string;
}

/** A machine, and what its failure would cost. */
export interface HostRow {
  readonly hostId: string;
  readonly machine: string;
  /** Its DataNodes that answer. */
  readonly nodes: readonly string[];
  /** Partitions, as in HealthRow, and the files in them. Null means unknown. */
  readonly ifItDied: Cost & { readonly unreadableFiles: number | null; readonly unwritableFiles: number | null };
}

const NOTHING = { unreadable: 0, unwritable: 0, mayLose: 0, lost: 0, fewShards: 0 };

export function healthRows(observations: Observations): readonly HealthRow[] {
  const byNode = new Map(exposures(observations.map, answering(observations)).map((exposure) => [exposure.node, exposure]));
  const superNodes = observations.superNodes.map((server) => ({
    id: server.name,
    disk: "",
    full: false,
    state: typeof server.answer === "string" ? "no answer" : "up",
    ...spoken(server),
    usedBytes: null,
    capacityBytes: null,
    freeBytes: null,
    ifItDied: { ...NOTHING, words: formatSuperNodeLoss(observations, server) },
  }));
  const nodes = [...observations.nodes].map(([number, server]) => {
    const status = ledStatus(observations)?.nodes.find(({ node }) => node.number === number);
    const exposure = byNode.get(number);
    const known = status !== undefined && status.version !== "";
    return {
      id: nodeName(number),
      disk: formatPlace(placeOf(observations.map, nodeOf(observations.map, number))),
      state: formatServerState(server, status?.node.state),
      full: typeof server.answer !== "string" && status?.node.full === true,
      ...spoken(server),
      usedBytes: known ? status.usedBytes : null,
      capacityBytes: known ? status.capacityBytes : null,
      freeBytes: known ? status.freeBytes : null,
      ifItDied: exposure === undefined ? { ...NOTHING, words: "-" } : costOf(observations, exposure),
    };
  });
  return [...superNodes, ...nodes];
}

/** One row for each known machine with a DataNode that answers. */
export function hostRows(observations: Observations): readonly HostRow[] {
  return hostExposures(observations.map, answering(observations)).map((exposure) => ({
    hostId: exposure.hostId,
    machine: exposure.machine,
    nodes: exposure.nodes.map(nodeName),
    ifItDied: {
      ...costOf(observations, exposure),
      unreadableFiles: filesIn(observations, exposure.unreadable) ?? null,
      unwritableFiles: filesIn(observations, exposure.unwritable) ?? null,
    },
  }));
}

function formatSuperNodeLoss(observations: Observations, { address }: ServerObservation): string {
  const up = observedSuperNodes(observations).filter(({ silence }) => silence === undefined);
  const left = up.filter((member) => member.address !== address).map(({ number }) => number);
  if (left.length === 0) return "none, but files cannot be listed";
  if (left.length === up.length) return "-";
  return isMajority(observations.map, (number) => left.includes(number)) ? "none" : "none, but the cluster cannot change";
}

function costOf(observations: Observations, outcome: Outcome): Cost {
  const { unreadable, unwritable, mayLose, lost } = outcome;
  return {
    unreadable: unreadable.length,
    unwritable: unwritable.length,
    mayLose: mayLose.length,
    lost: lost.length,
    fewShards: outcome.fewShards.length,
    words: `${formatOutcome(observations, outcome)}${reachesOtherFiles(observations.map, outcome) ? `; ${ANY_REQUEST}` : ""}`,
  };
}

/** Counts partitions, or in a brief report names only the worst effect. The findings give the details. */
function formatOutcome(observations: Observations, { unreadable, unwritable, mayLose, lost, fewShards }: Outcome): string {
  const parts = [
    [lost, "lost"],
    [fewShards, "with too few shards"],
    [unreadable, "unreadable"],
    [unwritable, "unwritable"],
    [mayLose, "may lose writes"],
  ] as const;
  const worst = parts.find(([partitions]) => partitions.length > 0);
  if (observations.isBrief && worst)
    return worst[0] === fewShards ? "large files lost" : `${formatPartitionCount(observations, worst[0].length)} ${worst[1]}`;
  const words = parts.flatMap(([partitions, what]) =>
    partitions.length > 0 ? [`${formatCount(partitions.length)} ${what}`] : [],
  );
  return words.join(", ") || (hasLastShards(observations.status) ? LAST_SHARDS : "fewer copies, nothing else");
}

function formatServerState({ answer }: ServerObservation, state: NodeState | undefined): string {
  const word = state === undefined ? undefined : STATE_NAMES[state];
  if (typeof answer !== "string") return word ?? "answers";
  return state === NodeState.UP ? "no answer" : (word ?? "no answer");
}

function spoken({ answer }: ServerObservation) {
  if (typeof answer === "string") return { version: null, clockAheadMs: null, clockErrorMs: null, mapVersion: null };
  const { version, mapVersion } = answer;
  return { version, mapVersion, clockAheadMs: rounded(answer.clockAheadMs), clockErrorMs: rounded(answer.clockErrorMs) };
}

function rounded(ms: number): number {
  return Math.round(ms * 10) / 10;
}
