/**
 * The plan of a run: the cluster's shape, all operations and all faults. It is drawn from the seed before the run begins. Each
 * item has its own random stream, so that leaving some out (shrink.ts) does not change the others.
 */

import { seededRandom } from "../../adapters/runtime/seeded-random.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { planProtection } from "../../core/cluster/capacity/protection.ts";
import type { Code } from "../../core/cluster/capacity/storage.ts";
import { REPLICAS_MAX } from "../../core/limits.ts";
import type { Random } from "../../core/ports.ts";
import type { ClusterShape, CodingPlan, MountShape } from "./first-map.ts";
import {
  COPY_FAULTS,
  type FaultKind,
  findRecipe,
  GOOD_LINKS,
  type LinkQuality,
  RECIPE_DEFAULT,
  RECIPES,
  type Recipe,
} from "./recipes.ts";

const OPERATION_KINDS = [
  "put",
  "put-absent",
  "put-version",
  "put-early",
  "get",
  "get-version",
  "get-eventual",
  "rm",
  "rm-version",
  "restore",
  "stat",
  "versions",
  "ls",
  "copy",
  "discard",
] as const;
export type OperationKind = (typeof OPERATION_KINDS)[number];

const OPERATION_WEIGHTS: Readonly<Record<OperationKind, number>> = {
  put: 30,
  "put-absent": 5,
  "put-version": 8,
  "put-early": 3,
  get: 30,
  "get-version": 2,
  "get-eventual": 2,
  rm: 5,
  "rm-version": 2,
  restore: 3,
  stat: 2,
  versions: 2,
  ls: 4,
  copy: 5,
  discard: 0,
};

/** In a bucket with versioning, every version counts. */
const VERSIONS_WEIGHTS: Readonly<Record<OperationKind, number>> = {
  ...OPERATION_WEIGHTS,
  "get-version": 15,
  restore: 8,
  discard: 12,
};

/**
 * If files are erased, their versions begin at 1 again, so operations on single versions cannot be checked. There are many
 * removals, and many operations whose result depends on them.
 */
const GARBAGE_WEIGHTS: Readonly<Record<OperationKind, number>> = {
  ...OPERATION_WEIGHTS,
  put: 20,
  "put-absent": 15,
  "put-version": 0,
  "get-version": 0,
  rm: 25,
  "rm-version": 0,
  restore: 0,
};

/** The weights for the first and the second half of the operations, if a recipe has its reads last. */
const WRITES_FIRST: Partial<typeof OPERATION_WEIGHTS> = { put: 3, get: 1 };
const READS_LAST: Partial<typeof OPERATION_WEIGHTS> = { get: 1 };
/** A recipe with mostly reads begins with this many puts. */
const FIRST_PUTS = 2;
/** Shorter than a client waits before it asks a second coordinator. */
const ONE_TRY_MS = 250;
/** If the reads come last, all faults begin within this first share of the run. */
const EARLY_SHARE = 0.2;

/** The target of all copies. Nothing else is written to it, but it is read, deleted and restored like the others. */
export const COPY = "/d/copy";
const COPY_SHARE = 0.15;

export interface PlannedOperation {
  readonly index: number;
  readonly client: number;
  readonly kind: OperationKind;
  readonly path: string;
  /** The source of a copy. */
  readonly from: string;
  /** Content size of a put. */
  readonly sizeBytes: number;
  readonly isRarelyEdited?: boolean;
  /** Pause between the client's previous operation and this one. */
  readonly pauseMs: number;
  readonly budgetMs: number;
  /** A number in [0, 1) for any other choice that this kind needs. */
  readonly choice: number;
}

export interface PlannedFault {
  readonly index: number;
  readonly kind: FaultKind;
  readonly atMs: number;
  readonly forMs: number;
  /** Numbers in [0, 1) that select the target and the details. */
  readonly choices: readonly [number, number, number, number];
}

export interface PlanOptions {
  readonly seed: number;
  /** The name of a recipe. Default: `swarm`. */
  readonly recipe?: string | undefined;
  /** Number of DataNodes, instead of the seed's choice. At least the seed's n. */
  readonly nodes?: number | undefined;
  /** Only the first operations, up to this number. */
  readonly operations?: number | undefined;
  /** Only the faults with these indices. */
  readonly faults?: readonly number[] | undefined;
  /** Only the operations of these clients. */
  readonly clients?: readonly number[] | undefined;
}

export interface Plan {
  readonly options: PlanOptions;
  readonly shape: ClusterShape;
  readonly clients: number;
  readonly links: LinkQuality;
  readonly operations: readonly PlannedOperation[];
  readonly faults: readonly PlannedFault[];
}

const OPERATIONS_DEFAULT = 100;
/** With several SuperNodes, faults begin during this time, and clients spread a few operations over it. */
export const TAKE_OVERS_MS = 6_000;
const OPERATIONS_PER_SLOW_CLIENT = 18;
/** As the name of a recipe, this lets the seed choose one. */
const ALL_RECIPES = "all";
/** As the name of a recipe, this lets the seed choose one with an erasure code. */
const CODED_RECIPES = "codes";
const PARTITIONS = 8;
const INLINE_LIMIT_BYTES = 128;
const CHUNK_SIZE_BYTES = 256;
/** Share of the runs with faults in which an operator copies a data directory, or restores an older one. */
const MISTAKE_SHARE = 0.1;
/** Share of the runs whose servers rest in every short pause, so that the operations and the faults meet resting servers. */
const EARLY_REST_SHARE = 0.25;
/** About as long as the operations may take. */
const OUTAGE_MS = 8_000;

export function stream(seed: number, name: string, index = 0): Random {
  return seededRandom(Bun.hash.xxHash32(`${seed} ${name} ${index}`));
}

/** An integer from `low` to `high`, both included. */
export function between(random: Random, low: number, high: number): number {
  return low + Math.floor(random.unit() * (high - low + 1));
}

export function pick<T>(items: readonly T[], choice: number): T {
  const item = items[Math.floor(choice * items.length)];
  if (item === undefined) throw new RangeError("there is nothing to pick from");
  return item;
}

/** @throws QdfsError BAD_USAGE */
export function planOf(options: PlanOptions): Plan {
  const { seed } = options;
  const recipe = recipeOf(options);
  if (recipe === undefined) {
    const names = RECIPES.map(({ name }) => name).join(", ");
    throw new QdfsError(
      "BAD_USAGE",
      `unknown recipe ${options.recipe}; choose ${names}, or ${ALL_RECIPES} or ${CODED_RECIPES} to let each seed choose`,
    );
  }
  const shape = shapeOf(options, recipe);
  const random = stream(seed, "plan");
  const clients = between(random, 2, recipe.clientsMax);
  const files = between(random, 1, recipe.filesMax);
  const links = linksOf(random, recipe);
  const paceMs = pick(recipe.pacesMs, random.unit());
  const { operations: usual = recipe.superNodes ? OPERATIONS_PER_SLOW_CLIENT * clients : OPERATIONS_DEFAULT } = recipe;
  const count = options.operations ?? usual;
  const operations = Array.from({ length: count }, (_, index) => operationOf(seed, recipe, index, { clients, files, paceMs }));
  const lastsMs = recipe.superNodes ? TAKE_OVERS_MS : Math.min(4_000, 300 + (usual / clients) * (paceMs + 8));
  const isOutage = shape.mounts?.isOutage ?? false;
  const faults = isOutage ? [outageOf(seed)] : faultsOf(seed, recipe, lastsMs);
  return {
    options,
    shape,
    clients,
    links: isOutage ? GOOD_LINKS : links,
    operations: operations.filter(({ client }) => options.clients?.includes(client) ?? true),
    faults: faults.filter(({ index }) => options.faults?.includes(index) ?? true),
  };
}

function recipeOf({ seed, recipe = RECIPE_DEFAULT }: PlanOptions): Recipe | undefined {
  const recipes = RECIPES.filter(({ codes, layouts }) => recipe === ALL_RECIPES || (codes ?? layouts) !== undefined);
  const isDrawn = recipe === ALL_RECIPES || recipe === CODED_RECIPES;
  const found = isDrawn ? pick(recipes, stream(seed, "recipe").unit()) : findRecipe(recipe);
  if (found?.layouts === undefined) return found;
  const { disks, failures } = pick(found.layouts, stream(seed, "layout").unit());
  const { quorum, codes } = planProtection(
    Array.from({ length: disks }, () => ({})),
    { failures },
  );
  return { ...found, quorum, codes: codes.slice(0, 1) };
}

/** Any legal N, R and W. Majorities are the most frequent. */
function quorumOf(random: Random): Pick<ClusterShape, "n" | "w" | "r"> {
  const n = random.unit() < 0.55 ? 3 : between(random, 1, REPLICAS_MAX);
  const majority = Math.floor(n / 2) + 1;
  const w = random.unit() < 0.5 ? majority : between(random, 1, n);
  const r = random.unit() < 0.5 && majority + w > n ? majority : between(random, n - w + 1, n);
  return { n, w, r };
}

/** With W = R = 3, one change log has every file. A listing must still notice that the files have moved on (P30). */
function threeReplicas(random: Random): Pick<ClusterShape, "n" | "w" | "r"> {
  const need = random.unit() < 0.85 ? 2 : 3;
  return { n: 3, w: need, r: need };
}

function shapeOf({ seed, nodes: wanted }: PlanOptions, recipe: Recipe): ClusterShape {
  const random = stream(seed, "shape");
  const { n, w, r } = recipe.quorum ?? (recipe.superNodes ? threeReplicas(random) : quorumOf(random));
  const few = random.unit() < 0.3 ? between(random, 1, 2) : 0;
  const spare = recipe.spare === undefined ? few : between(stream(seed, "spare"), ...recipe.spare);
  const coding = recipe.codes && codingOf(stream(seed, "coding"), recipe.codes, recipe.weights.storage !== undefined);
  const nodes = wanted ?? Math.max(n, ...(coding?.codes ?? []).map(({ k, m }) => k + m)) + spare;
  if (nodes < n) throw new QdfsError("BAD_USAGE", `seed ${seed} has n=${n} replicas: --nodes must be at least ${n}`);
  const keepVersions = between(random, 1, 6);
  const collectsGarbage = recipe.garbage && (!recipe.directShards || stream(seed, "collects").unit() < 0.3);
  return {
    n,
    w,
    r,
    nodes,
    partitions: PARTITIONS,
    inlineLimitBytes: INLINE_LIMIT_BYTES,
    chunkSizeBytes: CHUNK_SIZE_BYTES,
    keepVersions: recipe.name === "calm" ? 3 : keepVersions,
    changingMax: between(stream(seed, "changing"), 1, PARTITIONS),
    repairedBy: recipe.repairedBy,
    ...(recipe.checksTime && { checksTime: true, machines: pick(MACHINE_LAYOUTS, stream(seed, "machines").unit()) }),
    ...(recipe.checksTime && stream(seed, "first node").unit() < 0.25 && { beginsWithoutFirst: true }),
    ...(recipe.checksWindow && { checksWindow: true, machines: MACHINE_LAYOUTS[0] }),
    ...(collectsGarbage && { garbage: garbageOf(stream(seed, "garbage")) }),
    stagesChunks: !recipe.mounts,
    checksOutage: recipe.checksOutage,
    upgrades: recipe.upgrades,
    versioned: recipe.versioned,
    purges: recipe.purges,
    compress: recipe.compress,
    coding: coding && recipe.directShards ? { ...coding, directShards: true, isSetFirst: true } : coding,
    ...(recipe.superNodes && { superNodes: pick([1, 3, 3, 3, 3, 3, 5, 5], random.unit()), isOpen: random.unit() < 0.4 }),
    ...(recipe.reports && { reports: true, superNodes: pick([1, 3, 3, 3], random.unit()) }),
    ...(recipe.rollsBack && { rollsBack: true, isOpen: random.unit() < 0.3 }),
    replaceAfterMs: recipe.weights.away === undefined && !recipe.upgrades ? null : between(stream(seed, "replace"), 100, 3_000),
    // Rules for notifications must fit inline, and chunks must take more space than heads.
    ...(recipe.autoPurge && { autoPurge: true, inlineLimitBytes: 1_024, chunkSizeBytes: 4_096 }),
    ...(recipe.mounts && mountsOf(stream(seed, "mounts"))),
    ...(stream(seed, "rests early").unit() < EARLY_REST_SHARE && { restAfterMs: between(stream(seed, "rest after"), 0, 400) }),
  };
}

/** Most mounts wait for longer than all faults last, so that none of their calls may fail. */
function mountsOf(random: Random): Pick<ClusterShape, "keepVersions"> & { readonly mounts: MountShape } {
  const weather = random.unit();
  const [mayFail, isOutage] = [weather < 0.25, weather > 0.85];
  const mounts = {
    timeoutMs: mayFail ? pick([300, 1_000], random.unit()) : isOutage ? OUTAGE_MS / 2 : 30_000,
    mayFail,
    isOutage,
    spoolBytes: pick([1, 2, 16], random.unit()) * CHUNK_SIZE_BYTES,
    cacheBytes: pick([1, 4, 64], random.unit()) * CHUNK_SIZE_BYTES,
    tableBytes: between(random, 16, 3 * CHUNK_SIZE_BYTES),
    delayedShare: pick([0, 0.1, 0.5], random.unit()),
  };
  const keepVersions = pick([0, 0, 1, 4], random.unit());
  return { keepVersions, mounts: { ...mounts, writeBackMs: pick([1, 10, 500], random.unit()), hidesPids: random.unit() < 0.2 } };
}

function outageOf(seed: number): PlannedFault {
  const random = stream(seed, "outage");
  const kind = pick(["crash", "power-loss", "freeze", "isolate"] as const, random.unit());
  return { index: 0, kind, atMs: random.unit() * 100, forMs: OUTAGE_MS, choices: [random.unit(), 0, 0, 0] };
}

function codingOf(random: Random, codes: readonly Code[], changes: boolean): CodingPlan {
  // Six DataNodes cost more than twice as much time as three, so small codes are more frequent.
  const any = (): Code => pick(codes, random.unit() ** 1.5);
  return {
    codes: changes ? [any(), any()] : [any()],
    isSetFirst: !changes || random.unit() < 0.85,
    dropCopiesAfterMs: pick([0, 0, 50, 300], random.unit()),
    speed: pick([20, 50, 100], random.unit()),
    isShort: random.unit() < 0.995,
  };
}

/** The machine of each of up to five DataNodes. In the last layout, one machine of three can have most of the DataNodes. */
const MACHINE_LAYOUTS = ["abcde", "aaaaa", "ababa", "abcaa"].map((letters) => [...letters]);

function garbageOf(random: Random): { readonly tombstoneGraceMs: number; readonly orphanAgeMs: number } {
  return { tombstoneGraceMs: between(random, 20, 400), orphanAgeMs: between(random, 20, 400) };
}

function linksOf(random: Random, { links }: Recipe): LinkQuality {
  const some = (worst: number): number => (random.unit() < 0.4 ? 0 : random.unit() * worst);
  return {
    dropShare: some(links.dropShare),
    duplicateShare: some(links.duplicateShare),
    slowShare: some(links.slowShare),
    slowMs: links.slowMs,
  };
}

function weightsOf(recipe: Recipe, index: number): Partial<typeof OPERATION_WEIGHTS> {
  const { garbage, mostlyReads, readsLast, versioned, superNodes } = recipe;
  if (mostlyReads) return index < FIRST_PUTS ? { put: 1 } : { put: recipe.largeChunks ? 3 : 1, get: 20 };
  if (readsLast) return index < OPERATIONS_DEFAULT / 2 ? WRITES_FIRST : READS_LAST;
  if (superNodes) return { ...OPERATION_WEIGHTS, get: 10, ls: 25 };
  if (versioned) return VERSIONS_WEIGHTS;
  return garbage ? GARBAGE_WEIGHTS : OPERATION_WEIGHTS;
}

/** A short chunk is not always written as shards, so most contents of a recipe with direct shards have no short last chunk. */
function chunkedBytesOf(random: Random, { directShards, largeChunks }: Recipe): number {
  if (largeChunks) return between(random, CHUNK_SIZE_BYTES + 1, 9 * CHUNK_SIZE_BYTES);
  if (directShards && random.unit() < 0.8) return between(random, 1, 3) * CHUNK_SIZE_BYTES;
  return between(random, INLINE_LIMIT_BYTES + 1, 3 * CHUNK_SIZE_BYTES);
}

function operationOf(
  seed: number,
  recipe: Recipe,
  index: number,
  { clients, files, paceMs }: { readonly clients: number; readonly files: number; readonly paceMs: number },
): PlannedOperation {
  const random = stream(seed, "operation", index);
  const weights = weightsOf(recipe, index);
  const kind = weighted(OPERATION_KINDS, (name) => weights[name] ?? 0, random);
  const chunked = random.unit() < recipe.chunkedShare;
  const pauseMs = random.unit() < 0.2 ? 0 : -Math.log(1 - random.unit()) * paceMs;
  const anyFile = (): string => `/d/${"abcdef".charAt(between(random, 0, files - 1))}`;
  const [client, file, from] = [between(random, 1, clients), anyFile(), anyFile()];
  const path = kind === "copy" || (!kind.startsWith("put") && random.unit() < COPY_SHARE) ? COPY : file;
  return {
    index,
    client,
    kind,
    path,
    from,
    sizeBytes: chunked ? chunkedBytesOf(random, recipe) : between(random, 16, 100),
    ...(recipe.largeChunks && { isRarelyEdited: true }),
    pauseMs,
    budgetMs: pick(recipe.readsLast ? [ONE_TRY_MS] : [400, 1_500, 4_000], random.unit()),
    choice: random.unit(),
  };
}

function faultsOf(seed: number, recipe: Recipe, lastsMs: number): PlannedFault[] {
  const random = stream(seed, "faults");
  const all = Object.entries(recipe.weights) as readonly (readonly [FaultKind, number])[];
  const some = recipe.swarm ? all.filter(() => random.unit() < 0.4) : all;
  const weights = some.length === 0 ? all : some;
  if (weights.length === 0) return [];
  const planned = (index: number, kind: (own: Random) => FaultKind): PlannedFault => {
    const own = stream(seed, "fault", index);
    return {
      index,
      kind: kind(own),
      atMs: own.unit() * lastsMs * (recipe.readsLast ? EARLY_SHARE : 1),
      forMs: pick(recipe.lastsMs, own.unit()) * (0.5 + own.unit()),
      choices: [own.unit(), own.unit(), own.unit(), own.unit()] as const,
    };
  };
  const count = between(random, ...recipe.faults);
  const kindOf = (own: Random): FaultKind => weighted(weights, ([, weight]) => weight, own)[0];
  const faults = Array.from({ length: count }, (_, index) => planned(index, kindOf));
  if (recipe.superNodes) return faults; // the mistakes below are made with a single SuperNode
  if (recipe.mounts || recipe.checksOutage) return faults; // the mistakes below may take the quorum away for too long
  const mistake = stream(seed, "mistake");
  return mistake.unit() < MISTAKE_SHARE ? [...faults, planned(count, () => pick(COPY_FAULTS, mistake.unit()))] : faults;
}

export function weighted<T>(items: readonly T[], weight: (item: T) => number, random: Random): T {
  let left = random.unit() * items.reduce((sum, item) => sum + weight(item), 0);
  for (const item of items) {
    left -= weight(item);
    if (left < 0) return item;
  }
  return pick(items, 0.999_999);
}
