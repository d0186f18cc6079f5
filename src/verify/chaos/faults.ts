/**
 * The faults of a chaos run and their plan: when each one happens, on which servers, and for how long. The plan depends only on
 * the seed. The timing of the real processes does not.
 */
import { assert } from "../../core/base/errors.ts";
import type { Random } from "../../core/ports.ts";

/** All kinds of faults, with their lines in `qdfs help chaos`. */
export const FAULTS = {
  kill: "a DataNode, sometimes several at once, is killed with SIGKILL and restarted",
  "kill-supernode": "the same for a SuperNode; of several, sometimes for a majority",
  "kill-gateway": "the same for an S3 gateway; needs --gateways",
  "kill-all": "the same for all servers at once",
  freeze: "a server is suspended with SIGSTOP, and continued",
  partition: "a server is cut off from all others",
  cut: "one link is cut both ways",
  "one-way": "one link is cut in one direction",
  delay: "all traffic of a server is delayed; needs --network proxies",
  reset: "all connections of a server break; needs --network proxies",
  "disk-full": "the disk of a DataNode, a small tmpfs, is full for a while; needs root or namespaces",
  "bit-rot": "a file with a chunk or a shard is damaged, truncated or lost",
  "record-rot": "a bit flips in the record of a file, in the database of a stopped DataNode",
  "database-rot":
    "a page in the database of a stopped DataNode is damaged, and restored if the node refuses to start; only on request",
  clock: "the wall clock of a server, or of the clients, jumps by up to a year",
  rest: "the load pauses until the cluster rests, and the next fault hits the resting cluster",
} as const satisfies Record<string, string>;

export type FaultKind = keyof typeof FAULTS;

export function isFaultKind(text: string): text is FaultKind {
  return Object.hasOwn(FAULTS, text);
}

/** The name of a server. A sole SuperNode is `supernode`. */
export type ServerName = string;
export const SUPERNODE: ServerName = "supernode";
/** The clients, as one end of a link. */
export const CLIENT = "client";

export interface Fault {
  readonly kind: FaultKind;
  /** Time since the previous fault. */
  readonly afterMs: number;
  /** For `cut` and `one-way`: from, to. One of them may be CLIENT. */
  readonly servers: readonly ServerName[];
  readonly lastsMs: number;
  /** For `delay`: ms added in each direction. For `clock`: ms added to the wall clock. Otherwise 0. */
  readonly amountMs: number;
}

export interface FaultPlanOptions {
  readonly kinds: readonly FaultKind[];
  readonly supernodes: readonly ServerName[];
  readonly nodes: readonly ServerName[];
  readonly gateways: readonly ServerName[];
  /**
   * DataNodes whose stored bytes may be damaged, the same ones for the whole run. There are so few that at least one of W durable
   * copies always stays good.
   */
  readonly rotting: readonly ServerName[];
  /** DataNodes whose disks can be filled. */
  readonly fillable: readonly ServerName[];
  /** Faults that are not possible in this network. */
  readonly impossible: ReadonlySet<FaultKind>;
}

/** Rests take long, so they come at regular intervals instead. */
type DrawnKind = Exclude<FaultKind, "rest">;

/** How often each kind is drawn, relative to the others. */
const SHARES: Readonly<Record<DrawnKind, number>> = {
  kill: 20,
  "kill-supernode": 6,
  "kill-gateway": 16,
  "kill-all": 1,
  freeze: 12,
  partition: 8,
  cut: 10,
  "one-way": 10,
  delay: 8,
  reset: 6,
  "disk-full": 3,
  "bit-rot": 8,
  "record-rot": 4,
  "database-rot": 2,
  clock: 6,
};

/** On average, a fault every 1.7 s. Some hit a server that is already down and do nothing, but an hour still has a thousand. */
const PAUSE_MS_MIN = 400;
const PAUSE_MS_MAX = 3_000;
/** Most faults are short. One in ten lasts longer than it takes to declare a session stalled and a node down. */
const SHORT_MS_MIN = 100;
const SHORT_MS_MAX = 2_200;
const LONG_MS_MIN = 4_000;
const LONG_MS_MAX = 8_000;
const LONG_SHARE = 0.1;
/** Between two rests lie this many faults for each other kind. With all kinds, that is about 45 s. */
const DRAWS_PER_KIND = 2;
const DELAY_MS_MAX = 250;
const CLOCK_JUMPS_MS = [50, 2_000, 60_000, 3_600_000, 86_400_000, 365 * 86_400_000];

/** An endless sequence of faults. */
export function* planFaults(random: Random, options: FaultPlanOptions): Generator<Fault, never> {
  const kinds = options.kinds.filter((kind) => possible(kind, options));
  assert(kinds.length > 0, "a plan has at least one kind of fault");
  const pick = picker(random);
  const drawn = kinds.filter((kind) => kind !== "rest");
  for (;;) {
    for (let count = 0; count < DRAWS_PER_KIND * drawn.length; count += 1) yield drawFault(drawn, options, random, pick);
    if (kinds.includes("rest"))
      yield { kind: "rest", afterMs: PAUSE_MS_MAX, servers: [], lastsMs: drawLength(random), amountMs: 0 };
  }
}

function drawFault(kinds: readonly DrawnKind[], options: FaultPlanOptions, random: Random, pick: Pick): Fault {
  const kind = drawKind(kinds, random);
  const afterMs = PAUSE_MS_MIN + random.unit() * (PAUSE_MS_MAX - PAUSE_MS_MIN);
  return {
    kind,
    afterMs,
    servers: drawServers(kind, options, random, pick),
    lastsMs: drawLength(random),
    amountMs: drawAmount(kind, random, pick),
  };
}

/** True if the cluster has what this kind of fault needs. */
export function possible(kind: FaultKind, { gateways, rotting, fillable, impossible }: FaultPlanOptions): boolean {
  if (impossible.has(kind)) return false;
  if (kind === "kill-gateway") return gateways.length > 0;
  if (kind === "disk-full") return fillable.length > 0;
  if (kind === "bit-rot" || kind === "record-rot" || kind === "database-rot") return rotting.length > 0;
  return true;
}

type Pick = <Item>(items: readonly Item[]) => Item;

function picker(random: Random): Pick {
  return (items) => {
    const item = items[Math.floor(random.unit() * items.length)];
    assert(item !== undefined, "the list to pick from is not empty");
    return item;
  };
}

function drawKind(kinds: readonly DrawnKind[], random: Random): DrawnKind {
  let left = random.unit() * kinds.reduce((sum, kind) => sum + SHARES[kind], 0);
  for (const kind of kinds) {
    left -= SHARES[kind];
    if (left < 0) return kind;
  }
  return kinds[0] ?? "kill";
}

function drawServers(kind: DrawnKind, options: FaultPlanOptions, random: Random, pick: Pick): readonly ServerName[] {
  const { supernodes, nodes, gateways, rotting, fillable } = options;
  switch (kind) {
    case "kill":
      return drawVictims(nodes, random);
    case "kill-supernode":
      return supernodes.length === 1 ? supernodes : drawVictims(supernodes, random);
    case "kill-gateway":
      return drawVictims(gateways, random);
    case "kill-all":
      return [...supernodes, ...nodes, ...gateways];
    case "cut":
    case "one-way": {
      const to = pick([...supernodes, ...nodes, ...nodes]);
      const others = [CLIENT, ...supernodes, ...nodes, ...nodes].filter((end) => end !== to);
      const from = pick(others);
      // Connections are only opened to servers. The answers to a client use the other direction of its link.
      return kind === "one-way" && random.unit() < 0.5 ? [to, from] : [from, to];
    }
    case "disk-full":
      return [pick(fillable)];
    case "bit-rot":
    case "record-rot":
    case "database-rot":
      return [pick(rotting)];
    case "freeze":
      return [pick([...supernodes, ...nodes, ...nodes, ...gateways])];
    case "partition":
    case "delay":
    case "reset":
      return [pick([...supernodes, ...nodes, ...nodes])];
    case "clock":
      return [pick([CLIENT, ...supernodes, ...nodes])];
  }
}

/** Usually one, sometimes from two up to half of them, seldom all. */
function drawVictims(servers: readonly ServerName[], random: Random): readonly ServerName[] {
  const shuffled = servers.map((server) => ({ server, key: random.unit() })).sort((a, b) => a.key - b.key);
  const drawn = random.unit();
  const several = 2 + Math.floor(((drawn - 0.75) / 0.18) * Math.max(1, Math.floor(servers.length / 2) - 1));
  return shuffled.slice(0, drawn < 0.75 ? 1 : drawn < 0.93 ? several : servers.length).map(({ server }) => server);
}

function drawLength(random: Random): number {
  const long = random.unit() < LONG_SHARE;
  const [min, max] = long ? [LONG_MS_MIN, LONG_MS_MAX] : [SHORT_MS_MIN, SHORT_MS_MAX];
  return min + random.unit() * (max - min);
}

function drawAmount(kind: FaultKind, random: Random, pick: Pick): number {
  if (kind === "delay") return Math.ceil(random.unit() * DELAY_MS_MAX);
  if (kind === "clock") return Math.round(pick(CLOCK_JUMPS_MS) * (random.unit() * 2 - 1));
  return 0;
}
