/** A QdfsError in an HTTP response, or in a text message of a WebSocket: as JSON, with the closest HTTP status. */
import { type Details, ERRORS, type ErrorCode, QdfsError } from "../../../core/base/errors.ts";
import { errorOf, failureOf } from "../../../core/wire/failure.ts";

/** The closest HTTP status for each canonical gRPC status. */
const HTTP_STATUS: Readonly<Record<number, number>> = {
  1: 499,
  3: 400,
  4: 504,
  5: 404,
  6: 409,
  7: 403,
  8: 429,
  9: 412,
  10: 409,
  14: 503,
  15: 422,
  16: 401,
};
const HTTP_BUG = 500;
const HTTP_INSUFFICIENT_STORAGE = 507;

function httpStatusOf(code: ErrorCode): number {
  return code === "STORAGE_FULL" ? HTTP_INSUFFICIENT_STORAGE : (HTTP_STATUS[ERRORS[code].grpc] ?? HTTP_BUG);
}

/** An error as JSON. */
export function errorText(error: QdfsError): string {
  const { code, message } = failureOf(error);
  return JSON.stringify({ code, message, details: error.details });
}

export function errorResponse(error: QdfsError): Response {
  return new Response(errorText(error), { status: httpStatusOf(error.code), headers: { "content-type": "application/json" } });
}

/** The error in a response without a success status. */
export function errorIn(status: number, text: string): QdfsError {
  const told = parseError(text);
  if (told !== undefined) return told;
  if (status === 413) return new QdfsError("BAD_REQUEST", "the request is too large");
  return new QdfsError("NODE_SILENT", `HTTP status ${status}`);
}

/** The reverse of `errorText`. Undefined if this is something else. */
export function parseError(text: string): QdfsError | undefined {
  try {
    const parsed: { code?: unknown; message?: unknown; details?: Details } = JSON.parse(text);
    if (typeof parsed.code !== "string" || typeof parsed.message !== "string") return undefined;
    const details = JSON.stringify(parsed.details ?? {});
    return errorOf({ code: parsed.code, message: parsed.message, details });
  } catch {
    return undefined;
  }
}
