/** The checked settings of one chaos run. */

import { QdfsError } from "../../core/base/errors.ts";
import { parseCount, parseSeconds } from "../../core/base/units.ts";
import type { Code } from "../../core/cluster/capacity/storage.ts";
import { SUPERNODES_MAX } from "../../core/cluster/map/supernodes.ts";
import { FAULTS, type FaultKind, isFaultKind } from "./faults.ts";

export interface ChaosPlan {
  readonly seed: number;
  readonly durationMs: number;
  readonly supernodes: number;
  readonly nodes: number;
  /** Among how many machines the DataNodes are divided. Undefined: they are on one. */
  readonly machines?: number | undefined;
  /** The number of S3 gateways. With 0, there is no S3 load. */
  readonly gateways: number;
  /** As on the command line. Undefined means the default. */
  readonly quorum: string | undefined;
  /** The erasure code. Undefined means copies. */
  readonly storage?: Code | undefined;
  readonly faults: readonly FaultKind[];
  /** Logical clients, with one operation at a time each. */
  readonly clients: number;
  /** Operations per second over all clients. */
  readonly ratePerSec: number;
  /** How many long outages follow the run, to check the reports (verify/reports). */
  readonly outages: number;
}

export interface PlanFlags {
  readonly seed?: string | undefined;
  readonly duration?: string | undefined;
  readonly supernodes?: string | undefined;
  readonly nodes?: string | undefined;
  readonly machines?: string | undefined;
  readonly gateways?: string | undefined;
  readonly quorum?: string | undefined;
  readonly faults?: string | undefined;
  readonly clients?: string | undefined;
  readonly rate?: string | undefined;
  readonly outages?: string | undefined;
}

export const PLAN_DEFAULTS = {
  duration: "60s",
  supernodes: "1",
  nodes: "3",
  gateways: "0",
  clients: "8",
  rate: "80",
  outages: "0",
} as const;

const SEED_MAX = 2 ** 32 - 1;
const NODES_MAX = 16;
const GATEWAYS_MAX = 8;
const CLIENTS_MAX = 256;
const RATE_MAX = 2_000;
const OUTAGES_MAX = 1_000;
const DURATION_MS_MAX = 7 * 86_400_000;

/**
 * Fills in the defaults and checks every value. `drawnSeed` is used if no seed is given.
 * @throws QdfsError BAD_USAGE
 */
export function chaosPlanOf(flags: PlanFlags, drawnSeed: number): ChaosPlan {
  const durationMs = parseSeconds(flags.duration ?? PLAN_DEFAULTS.duration);
  if (durationMs < 1 || durationMs > DURATION_MS_MAX)
    throw new QdfsError("BAD_USAGE", "--duration must be more than 0 and at most 7d");
  const gateways = parseCount(flags.gateways ?? PLAN_DEFAULTS.gateways, "--gateways", 0, GATEWAYS_MAX);
  const nodes = parseCount(flags.nodes ?? PLAN_DEFAULTS.nodes, "--nodes", 1, NODES_MAX);
  return {
    seed: flags.seed === undefined ? drawnSeed : parseCount(flags.seed, "--seed", 0, SEED_MAX),
    durationMs,
    supernodes: parseCount(flags.supernodes ?? PLAN_DEFAULTS.supernodes, "--supernodes", 1, SUPERNODES_MAX),
    nodes,
    machines: flags.machines === undefined ? undefined : parseCount(flags.machines, "--machines", 1, nodes),
    gateways,
    quorum: flags.quorum,
    faults: faultsOf(flags.faults, gateways),
    clients: parseCount(flags.clients ?? PLAN_DEFAULTS.clients, "--clients", 1, CLIENTS_MAX),
    ratePerSec: parseCount(flags.rate ?? PLAN_DEFAULTS.rate, "--rate", 1, RATE_MAX),
    outages: parseCount(flags.outages ?? PLAN_DEFAULTS.outages, "--outages", 0, OUTAGES_MAX),
  };
}

/** Only used on request: after damage to an arbitrary page, an operator may have to replace the disk. */
const ASKED_FOR: readonly FaultKind[] = ["database-rot"];

function faultsOf(text: string | undefined, gateways: number): readonly FaultKind[] {
  const all = Object.keys(FAULTS).filter(isFaultKind);
  if (text === undefined) return all.filter((kind) => !ASKED_FOR.includes(kind) && (kind !== "kill-gateway" || gateways > 0));
  return text.split(",").map((name) => {
    if (isFaultKind(name)) return name;
    throw new QdfsError("BAD_USAGE", `unknown fault ${JSON.stringify(name)}; --faults takes some of ${all.join(",")}`);
  });
}
