/** Named mixes of faults. A recipe says which faults occur, how often, and how bad the links are. */
import type { Code } from "../../core/cluster/capacity/storage.ts";
import type { ClusterShape } from "./first-map.ts";

const FAULT_KINDS = [
  "crash",
  "power-loss",
  "death-at-await",
  "restart-all",
  "isolate",
  "one-way",
  "two-way",
  "split",
  "swizzle",
  "supernode-cut",
  "catalogue-cut",
  "supernode-crash",
  "catalogue-loss",
  "supernode-loss",
  "slow-link",
  "lossy-link",
  "slow-disk",
  "cold-disk",
  "full-disk",
  "bit-flip",
  "wipe",
  "clock-jump",
  "clock-drift",
  "client-death",
  "client-freeze",
  "client-cut",
  "freeze",
  "join",
  "row-loss",
  "drain",
  "dead",
  "away",
  "quorum",
  "flap",
  "copied-disk",
  "older-disk",
  "supernode-copy",
  "supernode-older",
  "rift",
  "exile",
  "storage",
  "shard-loss",
  "ambush",
  "lying-writer",
  "voter-crash",
  "voter-freeze",
  "voter-cut",
  "voter-full-disk",
  "vote-broken-off",
  "voter-join",
  "voter-removal",
  "voter-wipe",
  "voter-older",
  "majority-loss",
  "wrong-clock",
  "vm-pause",
  "last-copy",
  "upgrade",
  "outage",
  "loss",
] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];
/** Mistakes that operators make with data directories. */
export const COPY_FAULTS = [
  "copied-disk",
  "older-disk",
  "supernode-copy",
  "supernode-older",
] as const satisfies readonly FaultKind[];

/** The constant quality of a link. Shares are those of all messages, 0 … 1. */
export interface LinkQuality {
  readonly dropShare: number;
  readonly duplicateShare: number;
  /** Share of the messages that take up to `slowMs` longer, so that others overtake them. */
  readonly slowShare: number;
  readonly slowMs: number;
}

export interface Layout {
  readonly disks: number;
  /** How many of them may fail. */
  readonly failures: number;
}

export interface Recipe {
  readonly name: string;
  /** For `qdfs sim --help`. */
  readonly summary: string;
  /** How often each kind is drawn, relative to the others. */
  readonly weights: Partial<Readonly<Record<FaultKind, number>>>;
  /** Each seed uses only some of the kinds (swarm testing). This finds bugs that the other kinds would hide. */
  readonly swarm: boolean;
  /** Minimum and maximum number of faults in a run. */
  readonly faults: readonly [number, number];
  /** Approximate durations of the faults. */
  readonly lastsMs: readonly number[];
  /** The worst quality of the links. Each seed draws one between perfect and this. */
  readonly links: LinkQuality;
  /** Maximum number of files. With fewer files there are more conflicts. */
  readonly filesMax: number;
  readonly clientsMax: number;
  /** Share of the writes whose content is in chunks. */
  readonly chunkedShare: number;
  /** Average pauses between a client's operations. Each seed uses one of them. */
  readonly pacesMs: readonly number[];
  /** Which mechanism repairs bad copies. With only one of them, the other cannot hide its mistakes. */
  readonly repairedBy: "scrub" | "comparing" | "both";
  /** Deleted files are erased, and orphaned chunks collected, during the run. */
  readonly garbage?: boolean;
  /** All machines begin with a release of the previous store level (upgrades.ts). */
  readonly upgrades?: boolean;
  /** The files are in a bucket with versioning. So all versions are kept, except for those that clients discard. */
  readonly versioned?: boolean;
  /** A client purges the trash, old versions and uploads while the others work. */
  readonly purges?: boolean;
  /** A client checks the times of new versions, and tries to discard locked ones. Some DataNodes share a machine. */
  readonly checksTime?: boolean;
  /** After the operations, the disks run low, and automatic purging has to make room. */
  readonly autoPurge?: boolean;
  /** Clients compress their chunks. */
  readonly compress?: boolean;
  /** A client compares the past of a bucket with --keep to what was acknowledged (invariants/window.ts). */
  readonly checksWindow?: boolean;
  /** Minimum and maximum number of DataNodes beyond n. If left out, the seed decides. */
  readonly spare?: readonly [number, number];
  /** N, W and R at the start. If left out, the seed decides. */
  readonly quorum?: Pick<ClusterShape, "n" | "w" | "r">;
  /** The first half of the operations are mostly puts, the second half are gets. Clients try only once, and faults come early. */
  readonly readsLast?: boolean;
  /** Few versions are written and each is read often, so that reads meet the damaged copies. */
  readonly mostlyReads?: boolean;
  /** Erasure codes, of which each seed uses one or two. `spare` then counts from k+m. */
  readonly codes?: readonly Code[];
  /** Each seed has the quorum and the code of a new store on one of these numbers of disks, instead of `quorum` and `codes`. */
  readonly layouts?: readonly Layout[];
  /** The only fault is an outage, during which a client checks what the layout promises (outage-check.ts). */
  readonly checksOutage?: boolean;
  /** Clients write shards directly. Garbage is then collected in only some runs, so that faulty chunks last in the others. */
  readonly directShards?: boolean;
  /** Puts ask for large chunks, as those of S3 do. */
  readonly largeChunks?: boolean;
  /** Number of operations, if it is not the usual one. */
  readonly operations?: number;
  /** Several SuperNodes, with an operator and a watcher. The faults are spread over the time of several take-overs. */
  readonly superNodes?: boolean;
  /** The clients are programs on mounts. */
  readonly mounts?: boolean;
  /** After the operations, reports and commands that wait are compared with reality. The cluster has one or three SuperNodes. */
  readonly reports?: boolean;
  /** After the operations, one of three machines is rolled back (rollback.ts). */
  readonly rollsBack?: boolean;
}

export const GOOD_LINKS: LinkQuality = { dropShare: 0, duplicateShare: 0, slowShare: 0, slowMs: 0 };
const BAD: LinkQuality = { dropShare: 0.08, duplicateShare: 0.08, slowShare: 0.2, slowMs: 60 };
const FAIR: LinkQuality = { dropShare: 0.02, duplicateShare: 0.03, slowShare: 0.1, slowMs: 20 };

const BASE = {
  lastsMs: [30, 200, 1_000, 2_500],
  swarm: false,
  links: FAIR,
  filesMax: 4,
  clientsMax: 5,
  chunkedShare: 0.15,
  pacesMs: [3, 15, 40],
  repairedBy: "both",
} as const;

const NETWORK = { isolate: 2, "one-way": 2, "two-way": 1, split: 2, swizzle: 1, "slow-link": 1, "lossy-link": 1 } as const;
const DEATHS = { crash: 3, "power-loss": 3, "death-at-await": 4, "restart-all": 1 } as const;
const DISKS = { "slow-disk": 1, "full-disk": 1, "bit-flip": 2 } as const;
const CLOCKS = { "clock-jump": 1, "clock-drift": 1 } as const;
const SUPER = { "supernode-cut": 1, "supernode-crash": 1, "catalogue-loss": 1 } as const;

const [TWO_ONE, TWO_TWO, FOUR_TWO] = [
  { k: 2, m: 1 },
  { k: 2, m: 2 },
  { k: 4, m: 2 },
] as const;
/** Each chunk causes dozens of messages, so these runs have few operations, far apart. */
const CODED = {
  ...BASE,
  operations: 24,
  clientsMax: 3,
  filesMax: 3,
  chunkedShare: 0.7,
  pacesMs: [100, 200],
  lastsMs: [30, 200, 600, 1_500],
  links: { dropShare: 0.01, duplicateShare: 0.03, slowShare: 0.1, slowMs: 300 },
  faults: [3, 9],
  spare: [0, 0],
} as const;
/** Large clusters cost much more time, so they are rare. */
const LAYOUTS: readonly Layout[] = [
  ...[4, 4, 4, 4, 4, 5, 5, 6, 6].map((disks) => ({ disks, failures: 2 })),
  { disks: 6, failures: 3 },
  { disks: 7, failures: 3 },
];
const LAID_OUT = {
  ...CODED,
  layouts: LAYOUTS,
  directShards: true,
  operations: 40,
  chunkedShare: 0.25,
  pacesMs: [30, 100],
} as const;
const STRIPES = { ambush: 5, crash: 1, "power-loss": 1, "death-at-await": 1, isolate: 1, "one-way": 1, freeze: 1 } as const;
const THIN = { ...CODED, chunkedShare: 0.05, codes: [TWO_ONE, TWO_TWO], spare: [0, 1] } as const;
const THINNING = { crash: 1, "power-loss": 1, "death-at-await": 1, isolate: 1, "one-way": 1, freeze: 1, "slow-link": 1 } as const;

export const RECIPES: readonly Recipe[] = [
  {
    ...BASE,
    name: "swarm",
    summary: "a mix of all faults, different for every seed (the default)",
    weights: { ...NETWORK, ...DEATHS, ...DISKS, ...CLOCKS, ...SUPER, "client-death": 2, wipe: 1, freeze: 2 },
    swarm: true,
    faults: [1, 9],
    links: BAD,
  },
  { ...BASE, name: "calm", summary: "no faults at all", weights: {}, faults: [0, 0], links: GOOD_LINKS },
  {
    ...BASE,
    name: "hot",
    summary: "many writers of one file, with crashes and partitions",
    weights: { ...NETWORK, ...DEATHS, freeze: 2 },
    faults: [2, 9],
    links: BAD,
    filesMax: 1,
    clientsMax: 8,
    chunkedShare: 0,
  },
  {
    ...BASE,
    name: "duels",
    summary: "coordinators compete for one file over slow links, with short crashes",
    weights: { crash: 3, "power-loss": 1, "death-at-await": 4, "restart-all": 2, freeze: 2, "one-way": 1 },
    faults: [4, 14],
    lastsMs: [2, 10, 40, 300],
    links: { dropShare: 0.1, duplicateShare: 0.05, slowShare: 0.5, slowMs: 500 },
    filesMax: 1,
    clientsMax: 8,
    chunkedShare: 0.5,
  },
  {
    ...BASE,
    name: "lossy",
    summary: "messages are lost, duplicated, delayed and reordered",
    weights: { "lossy-link": 1, "slow-link": 1 },
    faults: [0, 4],
    links: BAD,
  },
  { ...BASE, name: "partitions", summary: "one-way and two-way cuts, splits, swizzles", weights: NETWORK, faults: [2, 8] },
  {
    ...BASE,
    name: "crashes",
    summary: "processes die at any moment; data that was not flushed is kept or lost",
    weights: DEATHS,
    faults: [2, 9],
  },
  {
    ...BASE,
    name: "disks",
    summary: "slow and full disks, flipped bits",
    weights: { ...DISKS, crash: 1 },
    faults: [2, 8],
    chunkedShare: 0.4,
    repairedBy: "scrub",
  },
  {
    ...BASE,
    name: "wipe",
    summary: "disks that come back empty",
    weights: { wipe: 2, crash: 1, isolate: 1 },
    faults: [2, 6],
    chunkedShare: 0.3,
  },
  {
    ...BASE,
    name: "copies",
    summary: "copied and restored data directories",
    weights: {
      "copied-disk": 5,
      "older-disk": 3,
      "client-death": 2,
      crash: 2,
      isolate: 1,
      freeze: 1,
      "supernode-crash": 1,
      "supernode-copy": 3,
      "supernode-older": 2,
    },
    faults: [2, 7],
    lastsMs: [300, 1_500, 3_000],
    links: BAD,
    filesMax: 2,
    pacesMs: [15, 40, 80],
  },
  {
    ...BASE,
    name: "clocks",
    summary: "wall clocks that jump and drift by hours",
    weights: { ...CLOCKS, crash: 1 },
    faults: [2, 8],
  },
  {
    ...BASE,
    name: "clients",
    summary: "clients die during their operations",
    weights: { "client-death": 3, freeze: 1, crash: 1 },
    faults: [2, 8],
  },
  {
    ...BASE,
    name: "supernode",
    summary: "the SuperNode crashes, is cut off, or loses its catalogue",
    weights: { ...SUPER, crash: 1 },
    faults: [2, 8],
  },
  {
    ...BASE,
    name: "grow",
    summary: "DataNodes join and get their share, with crashes, cuts and SuperNode failures",
    weights: { join: 8, ...DEATHS, isolate: 2, "two-way": 1, split: 1, freeze: 1, "supernode-cut": 2, "supernode-crash": 3 },
    faults: [3, 10],
    pacesMs: [20, 50, 100],
    filesMax: 6,
    chunkedShare: 0.3,
  },
  {
    ...BASE,
    name: "recovery",
    summary: "the SuperNode's state is lost and recovered from the DataNodes or a backup; the old SuperNode comes back",
    weights: { "supernode-loss": 6, "supernode-crash": 1, "supernode-cut": 1, ...NETWORK, ...DEATHS, wipe: 1, freeze: 1 },
    faults: [2, 9],
  },
  {
    ...BASE,
    name: "grow-recovery",
    summary: "DataNodes join, and the SuperNode's state is lost while partitions are moving; the old SuperNode comes back",
    weights: {
      join: 5,
      "supernode-loss": 5,
      "supernode-cut": 1,
      "supernode-crash": 1,
      ...DEATHS,
      isolate: 2,
      split: 1,
      freeze: 1,
    },
    faults: [4, 11],
    pacesMs: [20, 50, 100],
    filesMax: 6,
    chunkedShare: 0.3,
  },
  {
    ...BASE,
    name: "rot",
    summary: "a disk is damaged and disks fill up while DataNodes join and get their share, with crashes and cuts",
    weights: { join: 6, "bit-flip": 8, "full-disk": 2, "slow-disk": 1, ...DEATHS, isolate: 1, split: 1, "supernode-crash": 1 },
    faults: [5, 14],
    pacesMs: [20, 50, 100],
    filesMax: 6,
    chunkedShare: 0.4,
    repairedBy: "scrub",
  },
  {
    ...BASE,
    name: "divergence",
    summary: "a disk loses rows that all others have: values, contents of kept versions, chunks",
    weights: { "row-loss": 8, crash: 1, "power-loss": 1, isolate: 1, "one-way": 1, "lossy-link": 1, "slow-disk": 1 },
    faults: [2, 8],
    pacesMs: [15, 40],
    filesMax: 6,
    chunkedShare: 0.4,
    repairedBy: "comparing",
  },
  {
    ...BASE,
    name: "garbage",
    summary: "deleted files are erased and orphaned chunks collected, with crashes, cuts, dying clients and joining DataNodes",
    weights: { ...DEATHS, ...NETWORK, "client-death": 6, freeze: 2, join: 2, wipe: 1, "supernode-crash": 1, "catalogue-loss": 1 },
    faults: [1, 8],
    // Some accepts arrive long after what they contain was erased.
    links: { dropShare: 0.03, duplicateShare: 0.05, slowShare: 0.1, slowMs: 900 },
    pacesMs: [20, 50, 100],
    chunkedShare: 0.4,
    garbage: true,
  },
  {
    ...BASE,
    name: "shrink",
    summary:
      "DataNodes are drained, removed, declared dead or down for long, with crashes, cuts, full disks and SuperNode failures",
    weights: {
      drain: 7,
      dead: 3,
      away: 2,
      join: 2,
      ...DEATHS,
      isolate: 2,
      "two-way": 1,
      split: 1,
      freeze: 1,
      "full-disk": 1,
      "supernode-cut": 2,
      "supernode-crash": 3,
    },
    faults: [3, 10],
    pacesMs: [20, 50, 100],
    filesMax: 6,
    chunkedShare: 0.3,
    spare: [1, 3],
  },
  {
    ...BASE,
    name: "quorum",
    summary: "N, R and W change while the cluster works, with crashes, cuts, joining DataNodes and SuperNode failures",
    weights: {
      quorum: 12,
      join: 1,
      ...DEATHS,
      isolate: 2,
      "one-way": 1,
      "two-way": 1,
      split: 1,
      freeze: 1,
      "supernode-cut": 2,
      "supernode-crash": 3,
    },
    faults: [3, 12],
    pacesMs: [10, 40, 100],
    chunkedShare: 0.25,
  },
  {
    ...BASE,
    name: "flap",
    summary: "DataNodes fail and return again and again, some of them just when they get their share",
    weights: { flap: 6, join: 3, crash: 1, isolate: 1, "supernode-cut": 1, "supernode-crash": 1 },
    faults: [2, 7],
    lastsMs: [500, 1_000, 2_500, 6_000],
    pacesMs: [30, 80, 150],
    filesMax: 6,
    chunkedShare: 0.3,
  },
  {
    ...BASE,
    name: "members",
    summary: "DataNodes join, leave, fail permanently and flap while the quorum changes: shrink, quorum, grow and flap combined",
    weights: {
      quorum: 6,
      drain: 4,
      dead: 4,
      away: 1,
      join: 3,
      flap: 2,
      ...DEATHS,
      isolate: 1,
      split: 1,
      "supernode-crash": 2,
    },
    faults: [4, 12],
    pacesMs: [20, 50, 100],
    filesMax: 6,
    chunkedShare: 0.3,
    spare: [1, 3],
  },
  {
    ...BASE,
    name: "rift",
    summary: "writes on both sides of a rift get fewer than W accepts, then R grows, and clients read what is left of them",
    weights: { rift: 1 },
    faults: [1, 1],
    lastsMs: [400],
    links: GOOD_LINKS,
    filesMax: 3,
    clientsMax: 16,
    chunkedShare: 0,
    pacesMs: [40, 60],
    spare: [0, 0],
    quorum: { n: 3, w: 3, r: 1 },
    readsLast: true,
  },
  {
    ...BASE,
    name: "exile",
    summary: "R grows while one replica hears only clients and still uses the old quorum",
    weights: { exile: 1 },
    faults: [1, 1],
    lastsMs: [4_000],
    links: GOOD_LINKS,
    filesMax: 2,
    clientsMax: 8,
    chunkedShare: 0,
    pacesMs: [150],
    spare: [0, 0],
    quorum: { n: 3, w: 3, r: 1 },
  },
  {
    ...BASE,
    name: "upgrade",
    summary: "servers and clients are upgraded to the next store level in any order, while they crash and are cut off",
    weights: {
      upgrade: 12,
      ...DEATHS,
      "restart-all": 0.3,
      isolate: 1,
      split: 1,
      freeze: 1,
      "voter-crash": 2,
      "voter-cut": 1,
      "vote-broken-off": 1,
      join: 1,
    },
    faults: [4, 14],
    lastsMs: [100, 500, 2_000],
    filesMax: 3,
    clientsMax: 4,
    chunkedShare: 0.2,
    pacesMs: [350],
    spare: [0, 2],
    superNodes: true,
    upgrades: true,
  },
  {
    ...BASE,
    name: "versions",
    summary: "a bucket keeps every version, and clients discard some; garbage is collected all the time",
    weights: { ...DEATHS, ...NETWORK, "bit-flip": 1, "row-loss": 1, join: 1, drain: 1, "supernode-crash": 1 },
    faults: [0, 8],
    filesMax: 2,
    garbage: true,
    versioned: true,
  },
  {
    ...BASE,
    name: "purge",
    summary: "a client purges everything again and again, with crashes, cuts, dying clients and joining DataNodes",
    weights: { ...DEATHS, ...NETWORK, "client-death": 4, freeze: 2, join: 2, drain: 1, "supernode-crash": 1 },
    faults: [0, 8],
    pacesMs: [20, 50, 100],
    chunkedShare: 0.5,
    garbage: true,
    purges: true,
  },
  {
    ...BASE,
    name: "low-disks",
    summary: "a client writes several times what the disks hold while a server crashes, and only what may be purged gives way",
    weights: {},
    faults: [0, 0],
    links: GOOD_LINKS,
    operations: 6,
    spare: [0, 1],
    quorum: { n: 3, w: 2, r: 2 },
    autoPurge: true,
  },
  {
    ...CODED,
    name: "three-shards",
    summary: "the erasure code 2+1 on three DataNodes is set and taken back, with crashes, cuts and lost shards",
    weights: { ...STRIPES, storage: 5, "shard-loss": 3, "restart-all": 1, "full-disk": 1, "slow-disk": 1 },
    codes: [TWO_ONE],
    quorum: { n: 3, w: 2, r: 2 },
  },
  {
    ...CODED,
    name: "shard-loss",
    summary: "shards are damaged and disks are lost, as many as the erasure code survives",
    weights: { ...STRIPES, "shard-loss": 10, dead: 3, wipe: 1, "bit-flip": 1, "full-disk": 1, "copied-disk": 1 },
    codes: [TWO_ONE, TWO_TWO, FOUR_TWO],
    spare: [0, 1],
    quorum: { n: 3, w: 2, r: 2 },
  },
  {
    ...CODED,
    name: "recode",
    summary: "the erasure code changes, and garbage is collected all the time, with crashes, cuts and any quorum",
    weights: { ...STRIPES, storage: 8, "shard-loss": 1, "client-death": 1, "slow-link": 1, "supernode-crash": 1 },
    codes: [TWO_ONE, TWO_TWO, FOUR_TWO],
    garbage: true,
  },
  {
    ...CODED,
    name: "shard-moves",
    summary: "with an erasure code, DataNodes join, leave and die, the quorum changes, and the SuperNode's state is lost",
    weights: { ...STRIPES, join: 4, drain: 6, dead: 2, away: 1, quorum: 2, storage: 2, "supernode-cut": 2, "supernode-loss": 1 },
    codes: [TWO_ONE, TWO_TWO],
    spare: [1, 1],
  },
  {
    ...CODED,
    name: "narrow-stripes",
    summary: "clients write shards directly while DataNodes are down for long, and the erasure code changes",
    weights: {
      crash: 5,
      isolate: 2,
      freeze: 1,
      ambush: 2,
      "shard-loss": 1,
      storage: 1,
      "lying-writer": 1,
      dead: 0.5,
      drain: 0.5,
    },
    lastsMs: [600, 1_500, 4_000],
    codes: [TWO_TWO, FOUR_TWO, { k: 3, m: 2 }],
    quorum: { n: 4, w: 3, r: 2 },
    operations: 16,
    garbage: true,
    directShards: true,
  },
  {
    ...CODED,
    name: "direct-shards",
    summary: "clients write shards directly and one of them lies, with crashes, cuts, lost shards and changes of the members",
    weights: {
      ...STRIPES,
      "lying-writer": 9,
      "client-death": 2,
      "shard-loss": 1.5,
      storage: 1.5,
      quorum: 0.5,
      join: 1,
      drain: 1,
      dead: 0.5,
      "full-disk": 0.5,
    },
    codes: [TWO_ONE, TWO_ONE, TWO_TWO, FOUR_TWO],
    spare: [0, 1],
    quorum: { n: 3, w: 2, r: 2 },
    operations: 16,
    garbage: true,
    directShards: true,
  },
  {
    ...BASE,
    name: "supernodes",
    summary: "up to 5 SuperNodes fail, join, leave, are put back and lose their majority, while an operator gives commands",
    weights: {
      "voter-crash": 7,
      "voter-freeze": 3,
      "voter-cut": 6,
      "vote-broken-off": 5,
      "voter-full-disk": 1,
      "voter-join": 4,
      "voter-removal": 4,
      "voter-wipe": 1,
      "voter-older": 1.5,
      "majority-loss": 1,
      split: 2,
      crash: 1,
      "power-loss": 1,
      freeze: 1,
      join: 1,
      drain: 1,
      "copied-disk": 0.5,
    },
    faults: [3, 12],
    lastsMs: [100, 1_000, 2_500, 4_000],
    filesMax: 3,
    clientsMax: 3,
    chunkedShare: 0.05,
    pacesMs: [350],
    spare: [0, 1],
    superNodes: true,
  },
  {
    ...BASE,
    name: "mounts",
    summary: "programs on two or three mounts write, append, lock, rename and list, while mounts and servers fail",
    weights: {
      ...DEATHS,
      ...NETWORK,
      ...SUPER,
      freeze: 2,
      "client-death": 6,
      "client-freeze": 4,
      "client-cut": 4,
      "catalogue-cut": 6,
    },
    swarm: true,
    faults: [0, 6],
    clientsMax: 7,
    chunkedShare: 0.35,
    operations: 42,
    spare: [0, 1],
    quorum: { n: 3, w: 2, r: 2 },
    mounts: true,
  },
  {
    ...BASE,
    name: "reports",
    summary: "status, doctor, health checks and metrics are compared with reality in long outages, and so are commands that wait",
    weights: {},
    faults: [0, 0],
    links: GOOD_LINKS,
    operations: 12,
    spare: [1, 1],
    quorum: { n: 3, w: 2, r: 2 },
    reports: true,
  },
  {
    ...BASE,
    name: "rollback",
    summary: "a cluster loses power, one machine is put back to a snapshot, and the machines start in any order",
    weights: {},
    faults: [0, 0],
    links: GOOD_LINKS,
    operations: 12,
    spare: [0, 0],
    quorum: { n: 3, w: 2, r: 2 },
    rollsBack: true,
  },
  {
    ...BASE,
    name: "ranges",
    summary: "files are read whole and in ranges, with many flipped bits",
    weights: { "bit-flip": 10, crash: 1, freeze: 1 },
    faults: [10, 20],
    filesMax: 2,
    chunkedShare: 1,
    pacesMs: [40, 100],
    spare: [0, 0],
    quorum: { n: 3, w: 2, r: 2 },
    mostlyReads: true,
  },
  {
    ...CODED,
    name: "shard-ranges",
    summary: "erasure-coded files are read whole and in ranges, while shards are damaged and their holders are away",
    weights: { "shard-loss": 10, crash: 2, freeze: 1, isolate: 1 },
    operations: 50,
    filesMax: 1,
    chunkedShare: 1,
    codes: [TWO_ONE, TWO_TWO, FOUR_TWO],
    quorum: { n: 3, w: 2, r: 2 },
    mostlyReads: true,
  },
  {
    ...CODED,
    name: "large-chunks",
    summary: "files in large chunks of direct shards are read by their sections, while shards are damaged and holders are away",
    weights: { "shard-loss": 10, crash: 2, freeze: 1, isolate: 1 },
    operations: 40,
    filesMax: 1,
    chunkedShare: 1,
    codes: [TWO_ONE, TWO_TWO, FOUR_TWO],
    quorum: { n: 3, w: 2, r: 2 },
    mostlyReads: true,
    directShards: true,
    largeChunks: true,
  },
  {
    ...THIN,
    name: "thin-rows",
    summary: "small files become shards in their rows, with crashes, cuts, damage, lost rows and lost disks",
    weights: { ...THINNING, "bit-flip": 4, "row-loss": 1, dead: 3, wipe: 0.5, "full-disk": 1, "copied-disk": 0.5, storage: 1 },
    quorum: { n: 4, w: 3, r: 2 },
  },
  {
    ...THIN,
    name: "thin-moves",
    summary: "small files are shards in their rows, while DataNodes join, leave and die, and the quorum and the code change",
    weights: { ...THINNING, quorum: 8, join: 2, drain: 3, dead: 2, away: 1, storage: 1.5, "supernode-loss": 0.5 },
    quorum: { n: 5, w: 3, r: 3 },
  },
  {
    ...BASE,
    name: "wrong-clocks",
    summary: "the clocks of a minority of the machines are wrong by up to decades, with crashes and cuts",
    weights: { "wrong-clock": 6, crash: 2, "restart-all": 1, isolate: 1, freeze: 1 },
    faults: [3, 9],
    lastsMs: [200, 1_000, 2_500, 5_000],
    operations: 60,
    pacesMs: [200, 400],
    quorum: { n: 3, w: 2, r: 2 },
    spare: [0, 2],
    checksTime: true,
  },
  {
    ...BASE,
    name: "paused-vms",
    summary: "one or two virtual machines are paused for hours, with crashes and cuts",
    weights: { "vm-pause": 6, crash: 2, "restart-all": 1, isolate: 1 },
    faults: [3, 9],
    lastsMs: [200, 1_000],
    operations: 60,
    pacesMs: [200, 400],
    quorum: { n: 3, w: 2, r: 2 },
    spare: [0, 2],
    checksTime: true,
  },
  {
    ...BASE,
    name: "window",
    summary: "the past of a bucket with --keep is read during purges, imports, lifecycle rules, full disks and wrong clocks",
    weights: {},
    faults: [0, 0],
    links: GOOD_LINKS,
    operations: 6,
    spare: [0, 0],
    quorum: { n: 3, w: 2, r: 2 },
    autoPurge: true,
    checksWindow: true,
  },
  {
    ...BASE,
    name: "cold-reads",
    summary: "reads wait for disks while other requests overtake them, with crashes and changes of the members and the quorum",
    weights: { "cold-disk": 12, quorum: 3, join: 2, drain: 2, crash: 1, "death-at-await": 1, freeze: 1, isolate: 1 },
    faults: [5, 14],
    pacesMs: [15, 40, 100],
    filesMax: 3,
    spare: [0, 2],
  },
  {
    ...BASE,
    name: "last-copy",
    summary: "many bits flip on one disk just before N is lowered to 1, with crashes and full disks",
    weights: { "last-copy": 3, crash: 1, "death-at-await": 1, "full-disk": 1, "supernode-crash": 1 },
    faults: [2, 5],
    operations: 40,
    filesMax: 6,
    chunkedShare: 0.6,
    spare: [0, 1],
    quorum: { n: 2, w: 2, r: 1 },
  },
  {
    ...LAID_OUT,
    name: "layouts",
    summary: "stores on four to seven disks have as many disks down or lost at once as they allow, with crashes and cuts",
    weights: { outage: 6, loss: 2, ...DEATHS, isolate: 1, split: 1, freeze: 1, "supernode-crash": 1, "catalogue-loss": 1 },
    faults: [2, 6],
    garbage: true,
  },
  {
    ...LAID_OUT,
    name: "outages",
    summary: "stores on four to seven disks must serve files, listings and settings without as many disks as they allow",
    weights: { outage: 1 },
    faults: [1, 1],
    lastsMs: [600_000],
    links: GOOD_LINKS,
    checksOutage: true,
  },
  {
    ...LAID_OUT,
    name: "compression",
    summary: "clients compress their chunks, with damage, lost shards, crashes, cuts and the collection of garbage",
    weights: { ...STRIPES, "bit-flip": 3, "shard-loss": 3, outage: 2, loss: 1, "client-death": 1 },
    chunkedShare: 0.8,
    garbage: true,
    compress: true,
  },
  {
    ...BASE,
    name: "compressed-copies",
    summary: "compressed chunks are stored as copies, which are damaged, repaired, moved and collected",
    weights: { ...DEATHS, ...DISKS, isolate: 1, wipe: 1, join: 1, drain: 1 },
    faults: [3, 9],
    operations: 60,
    chunkedShare: 0.8,
    garbage: true,
    compress: true,
  },
];

export function findRecipe(name: string): Recipe | undefined {
  return RECIPES.find((recipe) => recipe.name === name);
}

export const RECIPE_DEFAULT = "swarm";
