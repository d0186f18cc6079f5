/** Ranks failures, and passes them from a child process to its parent as lines of JSON. */
import { Exit, isErrorCode, messageOf, QdfsError } from "./errors.ts";
import { parseJson } from "./json.ts";
import { redactSecrets } from "./redact.ts";
import { escapeControls } from "./text.ts";

/** Exit codes, the most serious first. If files of a command fail in different ways, the first of these is reported. */
const SEVERITY: readonly Exit[] = [
  Exit.INTERRUPTED,
  Exit.BUG,
  Exit.VIOLATION,
  Exit.CORRUPT,
  Exit.UNKNOWN,
  Exit.FULL,
  Exit.UNAVAILABLE,
  Exit.DENIED,
  Exit.LOCAL,
  Exit.USAGE,
  Exit.PRECONDITION,
  Exit.NOT_FOUND,
  Exit.INCOMPLETE,
  Exit.NOT_ONE_MOMENT,
  Exit.DONE,
];

/** Turns anything thrown into a QdfsError. An error without a code is a bug in qdfs. */
export function asFailure(error: unknown): QdfsError {
  if (error instanceof QdfsError) return error;
  return new QdfsError("BUG", messageOf(error) || "an error without a message", {
    name: error instanceof Error ? error.name : typeof error,
  });
}

/** The worse of two failures by exit code; the first one when they are equal. */
export function worseOf(a: QdfsError | undefined, b: QdfsError): QdfsError {
  if (a === undefined) return b;
  return SEVERITY.indexOf(b.exit) < SEVERITY.indexOf(a.exit) ? b : a;
}

/** The line that a failing command prints with --json. */
export function failureLine(failure: QdfsError): string {
  const { code, message, retry, details } = failure;
  return escapeControls(redactSecrets(JSON.stringify({ error: { code, message, retry, details } })));
}

/** Parses such a line from a child process; undefined for any other line. */
export function parseFailureLine(line: string): QdfsError | undefined {
  const parsed = parseJson(line);
  const error = typeof parsed === "object" && parsed !== null && "error" in parsed ? parsed.error : undefined;
  if (typeof error !== "object" || error === null || !("code" in error) || !("message" in error)) return undefined;
  const { code, message } = error;
  if (typeof code !== "string" || typeof message !== "string" || !isErrorCode(code)) return undefined;
  const failure = new QdfsError(code, message);
  const details = "details" in error ? error.details : undefined;
  const hint = typeof details === "object" && details !== null && "hint" in details ? details.hint : undefined;
  // Advice on local files also holds for the parent. Other advice may name flags that only the child has.
  return typeof hint === "string" && failure.exit === Exit.LOCAL ? new QdfsError(code, message, { hint }) : failure;
}
