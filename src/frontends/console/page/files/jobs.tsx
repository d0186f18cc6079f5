/** Runs an action on many files in batches, and shows its progress and its outcome. It continues while other views are open. */
import { useEffect, useRef } from "preact/hooks";
import { isMarker } from "../../../../core/base/register-name.ts";
import { formatCount, formatFiles, formatMany } from "../../../../core/base/units.ts";
import { BATCH_MAX, type BatchItem, type Outcome } from "../../models/file-model.ts";
import { Gauge } from "../common/parts.tsx";
import { nameOf } from "../common/routes.ts";
import { afterDoubt, Change, post, type Query, reasonOf, UnknownOutcome } from "../common/server.ts";
import { filesChanged, Signal, useSignal, warnBeforeLeaving } from "../common/signal.ts";

const FAILURES_SHOWN_MAX = 100;

export interface Task {
  readonly call: "remove-files" | "move-files" | "restore-files" | "purge-files" | "rollback-files" | "remove-unchanged-files";
  readonly query?: Query;
  readonly items: readonly BatchItem[];
  /**
   * If items depend on earlier ones, their stage, by which they are sorted. A stage begins only if all before it have succeeded.
   */
  readonly stageOf?: (item: BatchItem) => number;
  /** As in "Deleting". */
  readonly doing: string;
  /** What has become of a file, as in "in the trash". `isOnly`: the report is about no other file. */
  readonly done: (outcome: Outcome, isOnly: boolean) => string;
  /** Whether the report of a deletion offers to restore the files that are in the trash. */
  readonly mayUndo?: boolean;
  /** Called if all items have succeeded. */
  readonly onSuccess?: () => void;
}

interface Job {
  readonly id: number;
  readonly task: Task;
  /** The outcomes of the first items of the task. */
  readonly outcomes: Outcome[];
  /** The paths that an earlier job may have changed, which this one repeats. */
  readonly inDoubt: ReadonlySet<string>;
  state: "running" | "stopping" | "ended";
}

let jobs: readonly Job[] = [];
let lastId = 0;
let announced = { id: 0, sentence: "", isSuccess: false };
const changed = new Signal(0);
warnBeforeLeaving(() => jobs.some(({ state }) => state !== "ended"));

/** Shows one sentence beside the jobs, in place of the previous one. An empty sentence closes it. */
export function announce(sentence: string): void {
  announced = { id: ++lastId, sentence, isSuccess: false };
  changed.now();
}

/** Like `announce`, but the sentence fades by itself. */
export function announceSuccess(sentence: string): void {
  announced = { id: ++lastId, sentence, isSuccess: true };
  changed.now();
}

/** The reports of earlier jobs are closed, unless they name failures. A task that is running is not started again. */
export function startJob(task: Task, inDoubt: ReadonlySet<string> = new Set()): void {
  const requestOf = ({ call, query, items }: Task): string => JSON.stringify([call, query, items]);
  if (jobs.some((one) => one.state === "running" && requestOf(one.task) === requestOf(task))) return;
  const job: Job = { id: ++lastId, task, outcomes: [], inDoubt, state: "running" };
  jobs = [...jobs.filter((one) => one.state !== "ended" || unfinished(one).length > 0), job];
  announce("");
  void run(job);
}

async function run(job: Job): Promise<void> {
  const { task, outcomes } = job;
  while (job.state === "running" && outcomes.length < task.items.length) {
    const batch = nextBatch(job);
    if (batch.length === 0) break;
    const change = new Change();
    try {
      const answered = await post<readonly Outcome[]>(task.call, task.query ?? {}, batch, change);
      outcomes.push(...answered.map((one) => (change.wasInDoubt || job.inDoubt.has(one.path) ? doubted(one) : one)));
    } catch (error) {
      const isUnknown = error instanceof UnknownOutcome;
      const failed = batch.map(({ path }) => ({ path, failure: reasonOf(error), isUnknown }));
      outcomes.push(...failed.map((one) => (job.inDoubt.has(one.path) ? doubted(one) : one)));
      if (isUnknown) job.state = "stopping";
    }
    changed.now();
  }
  job.state = "ended";
  changed.now();
  filesChanged.now();
  if (unfinished(job).length === 0) task.onSuccess?.();
}

/** Empty if the next stage must not begin. */
function nextBatch({ task: { items, stageOf }, outcomes }: Job): readonly BatchItem[] {
  const next = items.slice(outcomes.length, outcomes.length + BATCH_MAX);
  if (stageOf === undefined) return next;
  const failed = items[outcomes.findIndex(({ failure }) => failure !== undefined)];
  const stage = Math.min(...[failed ?? [], next].flat().map(stageOf));
  return next.filter((item) => stageOf(item) === stage);
}

/** The refusal of a repetition does not show that the earlier attempt has failed. */
function doubted(outcome: Outcome): Outcome {
  const { failure, isUnknown } = outcome;
  return failure === undefined || isUnknown ? outcome : { ...outcome, failure: afterDoubt(failure), isUnknown: true };
}

/** The items that have failed, or were not tried. */
function unfinished({ task, outcomes }: Job): readonly BatchItem[] {
  return task.items.filter((_, index) => outcomes[index] === undefined || outcomes[index].failure !== undefined);
}

/** As in `3 files`. The markers of folders count only if there are no files. */
export function formatItems(items: readonly { readonly path: string }[]): string {
  const files = items.filter(({ path }) => !isMarker(path)).length;
  return files > 0 || items.length === 0 ? formatFiles(files) : formatMany(items.length, "folder");
}

function summaryOf({ task, outcomes }: Job): string {
  const succeeded = outcomes.filter(({ failure }) => failure === undefined);
  // That the marker of a folder has been moved or deleted says nothing about its files.
  const hasFiles = task.items.some(({ path }) => !isMarker(path));
  const counted = succeeded.filter(({ path }) => !(hasFiles && isMarker(path)));
  const sentences = [...Map.groupBy(counted, (one) => task.done(one, counted.length === 1))].map(([what, some]) => {
    const [only] = task.items.length === 1 ? some : [];
    const subject = only === undefined ? formatItems(some) : nameOf(only.path) || only.path;
    return `${subject} ${only !== undefined || subject.startsWith("1 ") ? "is" : "are"} ${what}.`;
  });
  const failed = outcomes.filter(({ failure }) => failure !== undefined);
  if (outcomes.length < task.items.length) sentences.push(`Stopped before ${formatItems(task.items.slice(outcomes.length))}.`);
  for (const [isUnknown, alike] of Map.groupBy(failed, (one) => one.isUnknown === true)) {
    // Folders are counted too, because the list of failures shows them.
    const kinds = Map.groupBy(alike, ({ path }) => isMarker(path));
    const counts = [kinds.get(false), kinds.get(true)].flatMap((some) => (some === undefined ? [] : [formatItems(some)]));
    sentences.push(`${task.doing} ${isUnknown ? "may or may not have succeeded" : "failed"} for ${counts.join(" and ")}.`);
  }
  return sentences.join(" ");
}

export function Jobs() {
  useSignal(changed);
  return (
    <>
      {announced.sentence !== "" && (
        <div class={`banner report${announced.isSuccess ? " fades" : ""}`} onAnimationEnd={() => announce("")} key={announced.id}>
          <div class="row apart">
            <p role="status">{announced.sentence}</p>
            <button type="button" onClick={() => announce("")}>
              Close
            </button>
          </div>
        </div>
      )}
      {jobs.map((job) => (
        <OneJob job={job} key={job.id} />
      ))}
    </>
  );
}

function OneJob({ job }: { readonly job: Job }) {
  const { task, outcomes, state } = job;
  const report = useRef<HTMLDivElement>(null);
  // The button that has started the job may be gone, and the focus with it.
  useEffect(() => {
    if (document.activeElement === document.body) report.current?.focus({ preventScroll: true });
  }, [state]);
  const close = (): void => {
    jobs = jobs.filter((one) => one !== job);
    changed.now();
  };
  const stop = (): void => {
    job.state = "stopping";
    changed.now();
  };
  const outdated = new Set(outcomes.flatMap(({ path, isOutdated }) => (isOutdated ? path : [])));
  const retriable = state === "ended" ? unfinished(job).filter(({ path }) => !outdated.has(path)) : [];
  const retry = (): void => {
    close();
    startJob({ ...task, items: retriable }, new Set(outcomes.flatMap(({ path, isUnknown }) => (isUnknown ? path : []))));
  };
  const isEnded = state === "ended";
  const failures = isEnded ? outcomes.filter(({ failure }) => failure !== undefined) : [];
  const isPartial = isEnded && (failures.length > 0 || outcomes.length < task.items.length);
  const inTrash = isEnded && task.mayUndo ? outcomes.filter(({ isInTrash }) => isInTrash) : [];
  const undo = (): void => {
    close();
    startJob({ call: "restore-files", items: inTrash.map(({ path }) => ({ path })), doing: "Restoring", done: () => "restored" });
  };
  return (
    <div
      ref={report}
      tabIndex={-1}
      class={`banner report${isPartial ? " warning" : isEnded ? " fades" : ""}`}
      onAnimationEnd={close}
    >
      <div class="row apart">
        <p role="status">{isEnded ? summaryOf(job) : `${state === "running" ? task.doing : "Stopping"} …`}</p>
        <div class="row">
          {!isEnded && (
            <small>
              {formatCount(outcomes.length)} of {formatCount(task.items.length)}
            </small>
          )}
          {inTrash.length > 0 && (
            <button type="button" class="main" onClick={undo}>
              Undo
            </button>
          )}
          {retriable.length > 0 && (
            <button type="button" onClick={retry}>
              Retry
            </button>
          )}
          <button type="button" onClick={isEnded ? close : stop}>
            {isEnded ? "Close" : "Stop"}
          </button>
        </div>
      </div>
      {!isEnded && <Gauge done={outcomes.length / task.items.length} />}
      {failures.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll it only while it has the focus
        <ul class="list" tabIndex={0} aria-label="Failures">
          {failures.slice(0, FAILURES_SHOWN_MAX).map(({ path, failure }) => (
            <li key={path}>
              <span>
                {path}
                <small>{failure}</small>
              </span>
            </li>
          ))}
          {failures.length > FAILURES_SHOWN_MAX && <li>and {formatCount(failures.length - FAILURES_SHOWN_MAX)} more</li>}
        </ul>
      )}
    </div>
  );
}
