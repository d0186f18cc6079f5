/** Prints the obstacles and the progress of a move out of a MinIO directory. */
import { oneLine } from "../../core/base/text.ts";
import type { Obstacle } from "../../host/minio/findings.ts";
import { MoveProgress } from "../../host/minio/progress.ts";
import type { Output } from "./output.ts";
import { showProgress, stopProgress } from "./stderr.ts";

/** Without a terminal, as in the log of a container, the progress is printed this often. */
const LOG_MS = 10_000;
/** Further objects are only counted, unless -v or --json is given. */
const OBJECTS_SHOWN_MAX = 100;

const LABELS: Readonly<Record<Obstacle["kind"], string>> = {
  object: "the object ",
  bucket: "the bucket ",
  setting: "the ",
  server: "the server setting ",
  user: "",
  drive: "from ",
};

export function formatObstacle({ kind, name, why }: Obstacle): string {
  return oneLine(`cannot copy ${name && `${LABELS[kind]}${name}: `}${why}`);
}

export class MoveReport implements Disposable {
  readonly progress = new MoveProgress();
  readonly #output: Output;
  readonly #timer: ReturnType<typeof setInterval> | undefined;
  #objects = 0;

  constructor(output: Output) {
    this.#output = output;
    const { json, quiet, logFormat } = output.options;
    const isTerminal = process.stderr.isTTY === true && process.env.TERM !== "dumb" && !json && !quiet && logFormat !== "json";
    if (isTerminal) showProgress(() => this.progress.describe());
    else this.#timer = setInterval(() => output.notice(this.progress.describe()), LOG_MS);
  }

  readonly onObstacle = (obstacle: Obstacle): void => {
    const { kind } = obstacle;
    const { json, verbose } = this.#output.options;
    if (kind === "object") this.#objects += 1;
    if (kind !== "object" || this.#objects <= OBJECTS_SHOWN_MAX || json || verbose)
      this.#output.warning(formatObstacle(obstacle), { cannotCopy: obstacle });
    else if (this.#objects === OBJECTS_SHOWN_MAX + 1) this.#output.notice("… further objects are only counted; -v lists all");
  };

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    stopProgress();
  }
}
