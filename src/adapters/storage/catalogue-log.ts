/**
 * The catalogue's own change log, which `qdfs watch` reads. Both catalogue stores share this.
 *
 * Like the log of a DataNode (P19), it has one entry per file, which moves to the end with each new version. So it never needs
 * trimming, and a reader may be away for as long as it likes. But the entry alone does not say which versions are new to a
 * reader. So each file keeps its steps. Each step says which version was the first new one at a sequence number.
 *
 * Why a reader misses nothing: a version that was acknowledged is in the head of every later one until retention drops it (I5),
 * and the catalogue lists the newest head (I11). The numbers of the versions have no gaps (I3). So whatever head is listed next,
 * all versions above the last one that was listed are new, and the reader knows which of them are no longer kept.
 */
import type { Path } from "../../core/base/ids.ts";
import { isInternalName, isMarker, topOf } from "../../core/base/register-name.ts";
import { compareBallots } from "../../core/register/ballot.ts";
import type { CatalogueFile, CatalogueLog, ErasedFile, ListedFile } from "../../core/supernode-ports.ts";

export interface Steps {
  /** The highest number that a version of the file ever had. */
  readonly last: number;
  /** In ascending order. At `sequence`, the versions from `first` on were new. */
  readonly steps: readonly Step[];
}

interface Step {
  readonly sequence: number;
  readonly first: number;
}

/** The maximum number of steps kept for a file. A watcher that is further behind sees some versions again. */
const STEPS_MAX = 8;

/**
 * After a power loss, the catalogue may have forgotten sequence numbers that readers know. So each process begins this much
 * higher. No process assigns this many numbers between two flushes.
 */
export const SEQUENCE_LEAP = 1_000_000_000;

/** An entry of the catalogue. `steps`: undefined if it is not in the log. */
export interface LoggedFile {
  readonly file: CatalogueFile;
  readonly steps: Steps | undefined;
}

/** The log as a transaction changes it. */
export interface LogDraft extends CatalogueLog {
  sequence: number;
  readonly erased: Map<Path, number>;
}

/** Notes that `file` is listed instead of `before`, and returns its steps. */
export function noteListed(log: LogDraft, before: LoggedFile | undefined, file: ListedFile): Steps | undefined {
  if (isInternalName(file.path) || isMarker(file.path)) return undefined;
  const steps = stepsWith(before, file, log.sequence + 1);
  log.sequence = Math.max(log.sequence, sequenceOf(steps));
  return steps;
}

/**
 * Notes that the entry is removed. If its deletion was never listed, nobody who reads the log has seen it. The entry can be about
 * an earlier deletion, after which the file was restored.
 */
export function noteErased(log: LogDraft, { file, steps }: LoggedFile, { ballot, wasDeleted }: ErasedFile): void {
  if (steps === undefined) return;
  const isUnseen = wasDeleted === true && !(file.tombstone && compareBallots(file.ballot, ballot) === 0);
  if (isUnseen) log.sequence += 1;
  const top = topOf(file.path);
  log.erased.set(top, Math.max(log.erased.get(top) ?? 0, isUnseen ? log.sequence : sequenceOf(steps)));
}

/** The sequence number of the file's entry in the log; 0 if it has none. */
export function sequenceOf(steps: Steps | undefined): number {
  return steps?.steps.at(-1)?.sequence ?? 0;
}

/** Returns the file's steps after this listing. If the file has no new version, the steps are unchanged. */
function stepsWith(before: LoggedFile | undefined, file: ListedFile, sequence: number): Steps {
  const { last = file.version } = file;
  const steps = before?.steps;
  if (before === undefined || steps === undefined || !goesOn(before.file, steps.last, file))
    return { last, steps: [{ sequence, first: 1 }] };
  if (last <= steps.last) return steps;
  const all = [...steps.steps, { sequence, first: steps.last + 1 }];
  const [oldest, next] = all;
  if (all.length <= STEPS_MAX || oldest === undefined || next === undefined) return { last, steps: all };
  return { last, steps: [{ ...next, first: oldest.first }, ...all.slice(2)] };
}

/**
 * False if the file was erased in between, so that its versions began at 1 again (P14). Otherwise the head still names the
 * version that was current before, or it names only newer ones, or that version was discarded and the one before it is current
 * again.
 */
function goesOn(before: CatalogueFile, lastBefore: number, file: ListedFile): boolean {
  const { last = file.version, kept = [file] } = file;
  const isKept = kept.some(({ version, writtenAtMs }) => version === before.version && writtenAtMs === before.writtenAtMs);
  return isKept || kept.every(({ version }) => version > lastBefore) || (last > file.version && last === lastBefore);
}

/** The first version that was listed after this sequence number. */
export function firstAfter({ steps }: Steps, sequence: number): number {
  return steps.find((step) => step.sequence > sequence)?.first ?? 1;
}

/** The form in which SQLite keeps the steps. */
export function stepsText({ last, steps }: Steps): string {
  return [last, ...steps.flatMap(({ sequence, first }) => [sequence, first])].join(" ");
}

/** Parses the result of `stepsText`. Returns undefined if the text is malformed. */
export function parseSteps(text: string): Steps | undefined {
  if (!/^\d{1,15}( \d{1,16} \d{1,15})+$/.test(text)) return undefined;
  const [last = 0, ...numbers] = text.split(" ").map(Number);
  const steps = numbers.flatMap((sequence, at) => (at % 2 === 0 ? [{ sequence, first: numbers[at + 1] ?? 1 }] : []));
  return { last, steps };
}
