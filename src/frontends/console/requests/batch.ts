/** Requests that change several files. Each file is permitted and changed on its own, and has its own outcome. */

import * as v from "valibot";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { readLimited } from "../../../core/base/read-limited.ts";
import { MIB } from "../../../core/limits.ts";
import { outcomeOf, recordObject } from "../../s3/log/request-record.ts";
import { BATCH_MAX, type BatchItem, type Outcome } from "../models/file-model.ts";
import type { UncheckedRequest } from "./call.ts";
import { asConsoleError } from "./failures.ts";
import { subjectAt } from "./logged-request.ts";

const BODY_BYTES_MAX = 4 * MIB;
const IN_FLIGHT = 16;

/** Only ordinary files: internal names do not begin with "/". */
const Path = v.pipe(v.string(), v.startsWith("/"));
const Batch = v.pipe(
  v.array(
    v.object({
      path: Path,
      to: v.optional(Path),
      version: v.optional(v.pipe(v.number(), v.safeInteger())),
      isMoved: v.optional(v.boolean()),
    }),
  ),
  v.minLength(1),
  v.maxLength(BATCH_MAX),
);

/** Reads the JSON body of a request. @throws QdfsError BAD_REQUEST */
export async function jsonIn<Value>(body: AsyncIterable<Uint8Array>, schema: v.GenericSchema<unknown, Value>): Promise<Value> {
  const tooLarge = (): Error => new QdfsError("BAD_REQUEST", "the request is too large. Select fewer files");
  const bytes = await readLimited(body, BODY_BYTES_MAX, tooLarge);
  try {
    return v.parse(schema, JSON.parse(bytes.toString()));
  } catch (error) {
    throw new QdfsError("BAD_REQUEST", `the request is malformed: ${messageOf(error).slice(0, 200)}`);
  }
}

/**
 * Applies `change` to each item of the request's body. A failure does not stop the others.
 * @throws QdfsError BAD_REQUEST; ACCESS_DENIED if the caller may change none of the files
 */
export async function eachItem(
  request: UncheckedRequest,
  change: (item: BatchItem) => Promise<Omit<Outcome, "path">>,
): Promise<readonly Outcome[]> {
  const items = await jsonIn(request.body, Batch);
  const outcomes: Outcome[] = [];
  const refusals: unknown[] = [];
  await forEachConcurrently(items.entries(), IN_FLIGHT, async ([index, item]) => {
    const isMove = item.to !== undefined && request.record?.operation === "POST move-files";
    const subject = isMove ? { ...subjectAt(item.to ?? ""), source: item.path } : subjectAt(item.path);
    try {
      outcomes[index] = { ...(await change(item)), path: item.path };
      recordObject(request.record, subject);
    } catch (thrown) {
      const error = asConsoleError(thrown);
      recordObject(request.record, { ...subject, ...outcomeOf(error, "console") });
      if (!isOperatingFailure(error)) throw error;
      const code = codeOf(error);
      if (code === "ACCESS_DENIED") refusals.push(error);
      outcomes[index] = {
        path: item.path,
        failure: messageOf(error),
        isUnknown: code === "OUTCOME_UNKNOWN",
        ...(code === "VERSION_DIFFERS" && { isOutdated: true }),
      };
    }
  });
  if (refusals.length === items.length) throw refusals[0];
  return outcomes;
}
