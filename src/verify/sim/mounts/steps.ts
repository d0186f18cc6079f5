/**
 * What the programs of a run with mounts are to do. Each name is used in one way, so that the promise for that way can be
 * checked.
 */
import { between, type Plan, type PlannedOperation, pick, stream, weighted } from "../plan.ts";

/** Files that are written as a whole, replaced by renames, and removed. */
export const FILES = ["file-a", "file-b"];
/** A file that is only appended to. */
export const LOG = "log";
/** A file that is only changed in place. */
export const TABLE = "table";
/** A file that is created exclusively, and removed. */
const LOCK = "lock";
const LOCK_DIRECTORY = "lock.d";
/** So many operations in a row rename the same job, each to a name of its own. */
const OPERATIONS_PER_JOB = 14;

const WEIGHTS = {
  write: 14,
  save: 5,
  unlink: 3,
  append: 14,
  patch: 10,
  read: 30,
  lock: 7,
  "lock-by-rename": 2,
  unlock: 5,
  mkdir: 3,
  rmdir: 2,
  take: 8,
  list: 6,
  chmod: 2,
  stat: 3,
  forget: 1,
} as const;
export type StepKind = keyof typeof WEIGHTS;
const KINDS = Object.keys(WEIGHTS) as readonly StepKind[];

/** Share of the steps of each kind that get a concurrent rival, because calls that must have one winner seldom race by chance. */
const RIVAL_SHARES: Partial<Readonly<Record<StepKind, number>>> = {
  lock: 0.4,
  "lock-by-rename": 0.7,
  unlock: 0.2,
  mkdir: 0.4,
  take: 0.6,
  append: 0.1,
  patch: 0.1,
};
/** Added to the index of a step, it gives the index and the program of its rival. */
const RIVAL_FROM = 100_000;
/** Added to the index of a step, it gives the id of the step's child process. */
const CHILD_FROM = 200_000;

/** The machine of each program. 0 has the library, and no mount. */
const MACHINES = [1, 2, 1, 0, 2, 3, 1];

export interface Step extends Pick<PlannedOperation, "index" | "client" | "sizeBytes" | "pauseMs" | "choice"> {
  readonly kind: StepKind;
  readonly machine: number;
  /** Relative to the mount point. */
  readonly name: string;
  /** How long a writer keeps its file open before it closes it. */
  readonly holdMs: number;
  /** A program on another mount does the same at the same moment. */
  readonly hasRival: boolean;
}

export function stepsOf({ options: { seed }, operations }: Plan): readonly Step[] {
  // A run that leaves most kinds out has more races between the others.
  const chance = stream(seed, "kinds");
  const share = pick([1, 0.5, 0.25], chance.unit());
  const kinds = KINDS.filter((kind) => kind === "read" || chance.unit() < share);
  const files = FILES.slice(0, between(chance, 1, FILES.length));
  const written = (["write", "save", "append", "patch"] as const).filter((kind) => kinds.includes(kind));
  const used = written.length === 0 ? [TABLE] : written.map((kind) => nameOf(kind, 0, files[0] ?? "", ""));
  return operations.map(({ index, client, sizeBytes, pauseMs, choice }) => {
    const random = stream(seed, "step", index);
    const kind = weighted(kinds, (one) => WEIGHTS[one], random);
    const file = pick(files, random.unit());
    const any = pick(used, random.unit());
    const hasRival = random.unit() < (RIVAL_SHARES[kind] ?? 0);
    // Half of the races to create a name use a fresh name, which is certainly free.
    const hasFreshName = hasRival && choice < 0.5 && (kind === "lock" || kind === "lock-by-rename" || kind === "mkdir");
    const name = nameOf(kind, index, file, FILES.includes(any) ? file : any) + (hasFreshName ? `-${index}` : "");
    const holdMs = random.unit() < 0.02 ? 1_200 : pick([0, 0, 2, 20], random.unit());
    return { index, client, sizeBytes, pauseMs, choice, kind, name, holdMs, hasRival, machine: MACHINES[client - 1] ?? 1 };
  });
}

export function rivalOf(step: Step, machine: number): Step {
  return {
    ...step,
    index: RIVAL_FROM + step.index,
    client: RIVAL_FROM + step.index,
    machine,
    hasRival: false,
    kind: rivalKindOf(step),
  };
}

/** For a name of its own, a mount also races against a call that creates the other kind of entry (P55). */
function rivalKindOf({ kind, name, index, machine }: Step): StepKind {
  if (machine === 0 || index % 3 === 0 || !name.endsWith(`-${index}`)) return kind;
  if (kind === "mkdir") return index % 2 === 0 ? "lock" : "lock-by-rename";
  return kind === "lock" || kind === "lock-by-rename" ? "mkdir" : kind;
}

export function childOf(step: Step): Step {
  return { ...step, index: CHILD_FROM + step.index, client: CHILD_FROM + step.index };
}

function nameOf(kind: StepKind, index: number, file: string, any: string): string {
  switch (kind) {
    case "write":
    case "save":
    case "unlink":
      return file;
    case "append":
      return LOG;
    case "patch":
      return TABLE;
    case "lock":
    case "lock-by-rename":
    case "unlock":
      return LOCK;
    case "mkdir":
    case "rmdir":
      return LOCK_DIRECTORY;
    case "take":
      return `job-${Math.floor(index / OPERATIONS_PER_JOB)}`;
    default:
      return any;
  }
}

/** The files of a job, by the rest of their paths. Every second job is a directory. */
export function filesOfJob(job: string): ReadonlyMap<string, string> {
  const rests = Number(job.slice("job-".length)) % 2 === 0 ? [""] : ["/small", "/below/large"];
  return new Map(rests.map((rest) => [rest, textOf(job + rest, rest === "/small" ? 20 : 300)]));
}

/** Generates content in which every part identifies its writer and its offset. */
export function textOf(writer: number | string, sizeBytes: number): string {
  let text = "";
  while (text.length < sizeBytes) text += `${writer}.${text.length}|`;
  return text.slice(0, sizeBytes);
}

/** A line of the log. */
export function lineOf(writer: number, sizeBytes: number): string {
  return `<${textOf(writer, sizeBytes)}>\n`;
}
