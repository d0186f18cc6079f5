/** Reports failures to the user: one line on stderr and an exit code. QDFS_DEBUG=1 adds the stack trace. */

import { adviseOnLock } from "../../core/base/container-advice.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import type { ErrorCode, Exit, QdfsError } from "../../core/base/errors.ts";
import { asFailure, failureLine } from "../../core/base/failure.ts";
import { logLine } from "../../core/base/log-line.ts";
import { redactSecrets } from "../../core/base/redact.ts";
import { escapeControls, oneLine } from "../../core/base/text.ts";
import { stopProgress } from "./stderr.ts";

/** What the user can do next, if the message alone does not say it. */
const HINTS: Partial<Record<ErrorCode, string>> = {
  OUTCOME_UNKNOWN: "`qdfs versions PATH` shows whether it was done; add --grpc if this command had it",
  QUORUM_UNAVAILABLE: "`qdfs doctor` shows which DataNodes do not answer; try again when more of them do",
  CHUNKS_MISSING: "run the command again, because data may just have moved. If it still fails, run `qdfs doctor`",
  STORAGE_FULL:
    "deleted files and old versions still take space: `qdfs du --reclaimable` shows it, and `qdfs purge` deletes them permanently, so do not purge what you want to restore. `qdfs doctor` shows other ways to get room",
  DATA_DIR_LOCKED: adviseOnLock(),
  BUG: "this is a bug in qdfs: please report it, with the output of the same command under QDFS_DEBUG=1",
};

/** The failure as one line for people. */
export function failureText(failure: QdfsError): string {
  const message = oneLine(redactSecrets(failure.message));
  return message.startsWith(`${failure.code}:`) ? message : `${failure.code}: ${message}`;
}

/** `log`: as a line of a log in JSON, with the time. */
export type FailureFormat = "text" | "json" | "log";

/** How a command with these words before `--` reports that it failed. */
export function failureFormat(words: readonly string[]): FailureFormat {
  if (words.includes("--log-format=json")) return "log";
  if (words.some((word, index) => word === "json" && words[index - 1] === "--log-format")) return "log";
  return words.includes("--json") ? "json" : "text";
}

/** Prints the failure on stderr. Returns the exit code. */
export function reportFailure(error: unknown, format: FailureFormat): Exit {
  const failure = asFailure(error);
  stopProgress();
  if (process.env.QDFS_DEBUG === "1" && error instanceof Error)
    process.stderr.write(`${escapeControls(redactSecrets(error.stack ?? ""))}\n`);
  if (format === "log") {
    const { code, message, retry, details } = failure;
    const fields = { error: { code, message, retry, details } };
    process.stderr.write(`${logLine("json", Date.now(), "error", message, fields)}\n`);
  } else if (format === "json") {
    process.stderr.write(`${failureLine(failure)}\n`);
  } else {
    const { hint = HINTS[failure.code], legend, operation, trace } = detailsOf(failure);
    const ids = Object.entries({ operation, trace }).flatMap(([what, id]) =>
      typeof id === "string" ? `${what} ${oneLine(id)}` : [],
    );
    // Only changes have an operation id in the server logs. A failed read is in no log, since each server sees only its part.
    const where = operation === undefined ? "" : " in the logs of the servers";
    const id = ids.length === 0 ? undefined : `${ids.join(", ")}${where}`;
    const more = [legend, hint, id]
      .map((text) => (text === undefined ? "" : `  ${escapeControls(redactSecrets(text))}\n`))
      .join("");
    process.stderr.write(`qdfs: ${failureText(failure)}\n${more}`);
  }
  return failure.exit;
}
