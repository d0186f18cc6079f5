/** Converts operating failures for the wire: the receiver gets the same QdfsError. */

import { type Details, isErrorCode, QdfsError } from "../base/errors.ts";
import { parseJson } from "../base/json.ts";
import type { AnswerBody, Failure } from "./generated/messages.ts";

/** Larger details are left out. */
const DETAILS_CHARS_MAX = 16 * 1024;

function detailsText(details: Details): string {
  try {
    const text = JSON.stringify(details);
    return text === "{}" || text.length > DETAILS_CHARS_MAX ? "" : text;
  } catch {
    return "";
  }
}

function parseDetails(text: string): Details {
  if (text === "" || text.length > DETAILS_CHARS_MAX) return {};
  const parsed = parseJson(text);
  return typeof parsed === "object" && parsed !== null && !Array.isArray(parsed) ? { ...parsed } : {};
}

export function failureOf(error: QdfsError): Failure {
  // A message may quote any text. A lone surrogate has no UTF-8 form and would make the whole answer unreadable.
  return { code: error.code, message: error.message.toWellFormed(), details: detailsText(error.details) };
}

export function failureAnswer(error: QdfsError): AnswerBody {
  return { failure: failureOf(error) };
}

/**
 * Converts a failure from the wire to a QdfsError. An unknown or missing code becomes BUG, which says nothing about whether the
 * operation was done.
 */
export function errorOf(failure: Failure): QdfsError {
  const details = parseDetails(failure.details);
  if (isErrorCode(failure.code)) return new QdfsError(failure.code, failure.message, details);
  return new QdfsError("BUG", `${failure.code}: ${failure.message}`, details);
}
