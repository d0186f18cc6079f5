/** The checked settings of one run. */
import { QdfsError } from "../../core/base/errors.ts";
import { parseCount, parseSeconds } from "../../core/base/units.ts";
import { isKeys, KEYS, type Keys } from "./keys.ts";
import { isMixName, isSingle, MIXES, type Mix, parseOperations, SINGLES } from "./mix.ts";
import { minBytesOf, parseSizes, type Sizes } from "./sizes.ts";
import { VALUE_ID_BYTES } from "./values.ts";

/** Operations in progress in one bench process. Below the session's limit, so that the bench never measures its own refusals. */
const BENCH_IN_FLIGHT_MAX = 16_384;
/** Files of a run. Their paths are held in memory, about 100 bytes each. */
const BENCH_FILES_MAX = 10_000_000;
/** Client processes of one run (`--procs`). Each takes about 60 MB and a connection to every node. */
const BENCH_PROCESSES_MAX = 128;

export interface BenchPlan {
  readonly mix: Mix;
  /** Logical clients over all processes. Those of one process share a connection to each node. */
  readonly clients: number;
  /** Number of client processes. 1 means that this process does everything. */
  readonly procs: number;
  /** Concurrent operations of each client. */
  readonly inFlight: number;
  /** Duration of the load before measuring begins. */
  readonly warmUpMs: number;
  /** Duration of measuring. With `untilStable` or `count`, the maximum. */
  readonly durationMs: number;
  /** End the run after this many measured operations over all clients, including refused and failed ones. */
  readonly count?: number;
  /** End the run once the throughput is stable (stability.ts). */
  readonly untilStable: boolean;
  /** Sizes of contents. */
  readonly sizes: Sizes;
  /** Number of files. */
  readonly files: number;
  /** How an operation's file is chosen. */
  readonly keys: Keys;
  /**
   * Operations per second over all clients, started on schedule. Null for a closed loop, in which each slot starts its next
   * operation when it is free.
   */
  readonly ratePerSec: number | null;
  /** Delete the files afterwards. */
  readonly cleanup: boolean;
  /** Record what every operation answered, and check it. */
  readonly check: boolean;
}

/** The flags as written on the command line. Undefined means the default. */
export interface PlanFlags {
  readonly mix?: string;
  readonly only?: string;
  readonly operations?: string;
  readonly clients?: string;
  readonly procs?: string;
  readonly inFlight?: string;
  readonly warmUp?: string;
  readonly duration?: string;
  readonly count?: string;
  readonly untilStable?: boolean;
  readonly size?: string;
  readonly keys?: string;
  readonly files?: string;
  readonly rate?: string;
  readonly cleanup?: boolean;
  readonly check?: boolean;
  /** A history is written. As for a check, contents must then be long enough to identify the put that wrote them. */
  readonly history?: boolean;
}

/** Small enough for a laptop: one second to write the files, a few megabytes. */
export const PLAN_DEFAULTS = {
  mix: "balanced",
  clients: "8",
  inFlight: "1",
  inFlightOpenLoop: "32",
  warmUp: "0s",
  duration: "10s",
  durationUntilStable: "60s",
  durationWithCount: "1h",
  size: "4KiB",
  files: "1000",
  keys: "uniform",
  procs: "1",
} as const;

const RATE_MAX = 1e6;
const DURATION_MS_MAX = 7 * 86_400_000;

/**
 * Fills in the defaults and checks every value. `--only` replaces the mix, `--operations` excludes both.
 * @throws QdfsError BAD_USAGE
 */
export function planOf(flags: PlanFlags): BenchPlan {
  const ratePerSec = flags.rate === undefined ? null : rateOf(flags.rate);
  const untilStable = flags.untilStable === true;
  if (untilStable && flags.count !== undefined) throw bad("--count cannot be combined with --until-stable");
  return {
    mix: mixOf(flags),
    ...concurrencyOf(flags, ratePerSec),
    warmUpMs: warmUpOf(flags.warmUp ?? PLAN_DEFAULTS.warmUp),
    durationMs: durationOf(flags.duration ?? defaultDuration(flags)),
    ...(flags.count !== undefined && { count: parseCount(flags.count, "--count", 1) }),
    untilStable,
    sizes: sizesOf(flags),
    files: parseCount(flags.files ?? PLAN_DEFAULTS.files, "--files", 1, BENCH_FILES_MAX),
    keys: parseKeys(flags.keys ?? PLAN_DEFAULTS.keys),
    ratePerSec,
    cleanup: flags.cleanup === true,
    check: flags.check === true,
  };
}

function defaultDuration({ count, untilStable }: PlanFlags): string {
  if (count !== undefined) return PLAN_DEFAULTS.durationWithCount;
  return untilStable ? PLAN_DEFAULTS.durationUntilStable : PLAN_DEFAULTS.duration;
}

/** If only --procs is given, each process runs at least one client. */
function concurrencyOf(flags: PlanFlags, ratePerSec: number | null): Pick<BenchPlan, "clients" | "procs" | "inFlight"> {
  const procs = parseCount(flags.procs ?? PLAN_DEFAULTS.procs, "--procs", 1, BENCH_PROCESSES_MAX);
  const clientsDefault = String(Math.max(Number(PLAN_DEFAULTS.clients), procs));
  const clients = parseCount(flags.clients ?? clientsDefault, "--clients", 1, procs * BENCH_IN_FLIGHT_MAX);
  if (clients < procs) throw bad(`--procs ${procs} needs --clients ${procs} or more: each process runs at least one client`);
  const inFlightDefault = ratePerSec === null ? PLAN_DEFAULTS.inFlight : PLAN_DEFAULTS.inFlightOpenLoop;
  const inFlight = parseCount(flags.inFlight ?? inFlightDefault, "--in-flight", 1, BENCH_IN_FLIGHT_MAX);
  if (Math.ceil(clients / procs) * inFlight > BENCH_IN_FLIGHT_MAX) {
    const each = procs === 1 ? "" : " in each process";
    throw bad(`--clients ${clients} × --in-flight ${inFlight} is more than ${BENCH_IN_FLIGHT_MAX} operations at a time${each}`);
  }
  return { clients, procs, inFlight };
}

function bad(message: string): QdfsError {
  return new QdfsError("BAD_USAGE", message);
}

function mixOf(flags: PlanFlags): Mix {
  if (flags.operations !== undefined) {
    if (/^\d+$/.test(flags.operations))
      throw bad(
        `--operations takes operation types, as in get=6,put=3. For a number of operations, use --count ${flags.operations}`,
      );
    if (flags.mix === undefined && flags.only === undefined) return parseOperations(flags.operations);
    throw bad("--operations cannot be combined with --mix or --only");
  }
  const mix = flags.mix ?? PLAN_DEFAULTS.mix;
  if (!isMixName(mix)) throw bad(`unknown mix ${JSON.stringify(mix)}; choose ${Object.keys(MIXES).join(", ")}`);
  if (flags.only === undefined) return MIXES[mix];
  if (!isSingle(flags.only)) throw bad(`--only takes ${Object.keys(SINGLES).join(" or ")}, not ${JSON.stringify(flags.only)}`);
  return SINGLES[flags.only];
}

function rateOf(text: string): number {
  const rate = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (rate > 0 && rate <= RATE_MAX) return rate;
  throw bad(`--rate takes operations per second, more than 0 and at most ${RATE_MAX}, not ${JSON.stringify(text)}`);
}

function durationOf(text: string): number {
  const durationMs = parseSeconds(text);
  if (durationMs < 1 || durationMs > DURATION_MS_MAX) throw bad("--duration must be more than 0 and at most 7d");
  return durationMs;
}

function warmUpOf(text: string): number {
  const warmUpMs = parseSeconds(text);
  if (warmUpMs > DURATION_MS_MAX) throw bad("--warm-up must be at most 7d");
  return warmUpMs;
}

function parseKeys(text: string): Keys {
  if (isKeys(text)) return text;
  throw bad(`--keys takes ${KEYS.join(", ")}, not ${JSON.stringify(text)}`);
}

function sizesOf(flags: PlanFlags): Sizes {
  const sizes = parseSizes(flags.size ?? PLAN_DEFAULTS.size);
  if ((flags.history === true || flags.check === true) && minBytesOf(sizes) < VALUE_ID_BYTES) {
    throw bad(
      `${flags.check ? "--check" : "--history"} needs --size ${VALUE_ID_BYTES} or more: the first bytes of a file identify the put that wrote it`,
    );
  }
  return sizes;
}
