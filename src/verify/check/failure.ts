/** What a checker learns from the failure of a change. */
import { detailsOf } from "../../core/base/error-details.ts";
import { codeOf, type ErrorCode, isDefinite } from "../../core/base/errors.ts";
import type { RecordedOperation, Refusal } from "./history.ts";

const REFUSALS: Partial<Readonly<Record<ErrorCode, Refusal>>> = {
  ALREADY_EXISTS: "exists",
  VERSION_DIFFERS: "version-differs",
  NOT_FOUND: "not-found",
};

export type FailedChange = Pick<RecordedOperation, "outcome" | "version" | "refusal">;

/** A refusal is a read: it saw the file, and may name its version. Any other failure is definite or has an unknown outcome. */
export function failedChange(error: unknown): FailedChange {
  const code = codeOf(error) ?? "BUG";
  const refusal = REFUSALS[code];
  if (refusal === undefined) return { outcome: isDefinite(code) ? "fail" : "unknown", version: null };
  return { outcome: "fail", refusal, version: detailsOf(error).version ?? null };
}
