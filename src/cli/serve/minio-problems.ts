/** Lets the readers of MinIO's variables go on after a problem, so that one message can name them all. */
import { detailsOf } from "../../core/base/error-details.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { oneLine } from "../../core/base/text.ts";

/** If this returns, the reader goes on with a placeholder. Its result is then good for further checks, but not for a server. */
export type OnProblem = (problem: QdfsError) => void;

export function throwProblem(problem: QdfsError): never {
  throw problem;
}

/** Undefined: `read` has failed, and `onProblem` has got the error. */
export function attempt<T>(onProblem: OnProblem, read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof QdfsError)) throw error;
    onProblem(error);
    return undefined;
  }
}

export function formatProblem(problem: QdfsError): string {
  const { hint } = detailsOf(problem);
  return oneLine(hint === undefined ? problem.message : `${problem.message} (${hint})`);
}

/** The error with which a server refuses to start. */
export function refusalOf(all: readonly QdfsError[]): QdfsError {
  const [first, second] = all;
  if (first !== undefined && second === undefined) return first;
  const problems = all.map(formatProblem);
  const hint = problems.map((text) => `* ${text}`).join("\n  ");
  return new QdfsError("BAD_USAGE", `${problems.length} problems prevent the start. Nothing was changed`, { hint, problems });
}
