/** Reads the fields of a form from a request, and marks errors with the field that they concern. */

import { createHash } from "node:crypto";
import * as v from "valibot";
import { QdfsError } from "../../../core/base/errors.ts";
import { readLimited } from "../../../core/base/read-limited.ts";
import { asQdfsError } from "../../../core/bucket-settings/bucket-error.ts";
import { type Refusal, UsersError } from "../../iam/users/users-error.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { capital } from "../models/capital.ts";
import type { ConsoleRequest } from "./call.ts";
import { recordForm } from "./logged-change.ts";

/** Enough for the largest policy document, even if JSON escapes each of its characters. */
const FORM_BYTES_MAX = 256 * 1024;

export type SentFields<Name extends string> = Readonly<Partial<Record<Name, string>>>;

/** The body is a JSON object of strings. Each field is optional. @throws QdfsError BAD_REQUEST, also for an unknown field */
export async function fieldsIn<Name extends string>(
  { body, record }: Pick<ConsoleRequest, "body" | "record">,
  names: readonly Name[],
): Promise<SentFields<Name>> {
  const bytes = await readLimited(body, FORM_BYTES_MAX, () => new QdfsError("BAD_REQUEST", "The form is too large."));
  const schema = v.pipe(v.string(), v.parseJson(), v.record(v.picklist(names), v.string()));
  const result = v.safeParse(schema, bytes.toString() || "{}");
  if (result.success) {
    recordForm(record, result.output);
    return result.output as SentFields<Name>;
  }
  throw new QdfsError("BAD_REQUEST", `The body must be a JSON object of strings, with these fields at most: ${names.join(", ")}`);
}

export function fieldError(field: string, message: string): QdfsError {
  return new QdfsError("BAD_USAGE", message, { field });
}

/** The same error, marked with a field if it refuses a value. Failures of the cluster and missing rights stay as they are. */
export function markedError(thrown: unknown, field: string | undefined): unknown {
  const isRefusedValue = thrown instanceof S3Error && thrown.status === 400;
  const error = isRefusedValue ? new QdfsError("BAD_USAGE", thrown.message) : asQdfsError(thrown);
  if (field === undefined || !(error instanceof QdfsError)) return error;
  if (!["BAD_USAGE", "BAD_REQUEST", "ALREADY_EXISTS", "NOT_FOUND", "WRONG_STATE"].includes(error.code)) return error;
  return new QdfsError(error.code, capital(error.message), { field, ...error.details });
}

/** Parses the value of a field. */
export function parseField<Value>(field: string | undefined, parse: () => Value): Value {
  try {
    return parse();
  } catch (error) {
    throw markedError(error, field);
  }
}

/** Awaits a change that can be refused because of one field. */
export async function atField<Value>(field: string, change: Promise<Value>): Promise<Value> {
  try {
    return await change;
  } catch (error) {
    throw markedError(error, field);
  }
}

export type FieldsByRefusal = Readonly<Partial<Record<Refusal, string>>>;

/** Awaits a change of users, whose refusals name their cause. */
export async function atFields<Value>(fields: FieldsByRefusal, change: Promise<Value>): Promise<Value> {
  try {
    return await change;
  } catch (error) {
    throw error instanceof UsersError ? markedError(error, fields[error.refusal]) : error;
  }
}

/** Parses a field with the values `on` and `off`. @throws QdfsError BAD_USAGE */
export function isOn(field: string, text: string): boolean {
  if (text === "on" || text === "off") return text === "on";
  throw fieldError(field, `The field ${field} must be on or off.`);
}

/** A short hash of a setting. A form sends it back, so that it cannot overwrite a change that its user has not seen. */
export function fingerprintOf(setting: unknown): string {
  return createHash("sha256").update(JSON.stringify(setting)).digest("hex").slice(0, 16);
}

export function changedMeanwhile(what: string): QdfsError {
  const message = `Nothing was saved, because ${what} has been changed or removed since this page showed it. Reload the page.`;
  return new QdfsError("VERSION_DIFFERS", message);
}
