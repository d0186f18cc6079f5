/** How long-running work, such as a sync or a benchmark, reports to the user without depending on the command line. */
import type { QdfsError } from "./errors.ts";

/** The command line implements this interface with `Output`. */
export interface Reporter {
  readonly options: { readonly json: boolean };
  /** Reports one result, as an object for programs and optionally as text for people. */
  row(result: object, human?: string): void;
  /** Reports information that is not a result. */
  notice(text: string): void;
  /** Reports details that are shown only on request. */
  explain(text: string): void;
  /** Records that a part of the job is not done. The work continues, and the command fails at its end. */
  failLater(failure: QdfsError): void;
}

/** Runs the work for each of many files. A file that fails is reported and counted, and the others continue. */
export interface Batch {
  readonly done: number;
  readonly failed: number;
  /** Runs the work for one file, and counts its success or failure. Rejects if no other file could succeed either. */
  attempt(name: string, work: () => Promise<void>): Promise<void>;
  /** As `attempt`, but only a failure is counted. */
  guard(name: string, work: () => Promise<void>): Promise<void>;
  fail(name: string, failure: QdfsError): void;
}

/** The advice for commands that can resume after an interruption. */
export const RUN_AGAIN = "run the same command again to continue";
