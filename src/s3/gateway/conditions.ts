/** Conditional requests: If-Match and similar headers, for reads and changes. */

import { codeOf } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";
import { type Condition, lostRace, unchanged } from "../../buckets/unchanged.ts";
import { currentVersion } from "../../buckets/versions.ts";
import type { FileVersion } from "../../client/types.ts";
import { OVERTAKEN_TRIES_MAX } from "../../limits.ts";
import { etagOf, validatorsOf } from "../attributes.ts";
import { invalidValue, refused, S3Error } from "../s3-error.ts";
import type { Call } from "./call.ts";
import { header } from "./target.ts";

/** True if `list` contains the ETag, as "etag" or W/"etag", or is "*". */
function names(list: string, etag: string): boolean {
  if (list.trim() === "*") return true;
  return list.split(",").some(
    (one) =>
      one
        .trim()
        .replace(/^W\//, "")
        .replace(/^"(.*)"$/, "$1") === etag,
  );
}

/** HTTP dates have no fractions of seconds. NaN: this is not a date. */
function seconds(date: string): number {
  return Math.floor(Date.parse(date) / 1_000);
}

/**
 * Checks a read against the conditions in headers that begin with `prefix`.
 * @throws S3Error PreconditionFailed, NotModified
 */
export function checkConditions(call: Call, version: FileVersion, prefix: "" | "x-amz-copy-source-" = ""): void {
  const of = (name: string) => header(call, `${prefix}${name}`);
  const etag = etagOf(version);
  const writtenAt = Math.floor(version.writtenAtMs / 1_000);
  const [match, noneMatch] = [of("if-match"), of("if-none-match")];
  const secondsIn = (name: string): number => {
    const text = of(name);
    const time = seconds(text ?? "");
    // HTTP has a read pass over what is not a date. A copy would write without its condition.
    if (prefix !== "" && text !== undefined && Number.isNaN(time)) throw invalidValue(`${prefix}${name}`, text);
    return time;
  };
  const [unmodified, modified] = [secondsIn("if-unmodified-since"), secondsIn("if-modified-since")];
  if (match !== undefined ? !names(match, etag) : writtenAt > unmodified)
    throw new S3Error("PreconditionFailed", "The object does not meet the conditions of the request.");
  if (noneMatch !== undefined ? names(noneMatch, etag) : writtenAt <= modified)
    throw new S3Error(
      prefix === "" ? "NotModified" : "PreconditionFailed",
      "The object has not changed.",
      {},
      { headers: validatorsOf(call.request, version) },
    );
}

/** If-Range: a client that resumes a download needs the whole object if it has changed since. */
export function fitsIfRange(call: Call, version: FileVersion): boolean {
  const expected = header(call, "if-range")?.trim();
  if (expected === undefined) return true;
  if (/^".*"$/.test(expected)) return expected === `"${etagOf(version)}"`;
  return Math.floor(version.writtenAtMs / 1_000) === seconds(expected);
}

/** The conditions of a request that changes an object. @throws S3Error NotImplemented */
export function writeConditions(call: Call): Readonly<Partial<Record<"if-match" | "if-none-match", string>>> {
  const [match, noneMatch] = [header(call, "if-match"), header(call, "if-none-match")];
  if (noneMatch === undefined) return match === undefined ? {} : { "if-match": match };
  if (noneMatch.trim() !== "*" || match !== undefined) throw refused("If-None-Match");
  return { "if-none-match": noneMatch };
}

/**
 * Makes a change under the conditions of the request. If-Match is translated into the current version, so that no other write can
 * come in between, not even one of the same bytes.
 * @throws S3Error PreconditionFailed, NoSuchKey, ConditionalRequestConflict: another change came first, try again
 */
export async function conditionally<Result>(
  call: Call,
  path: Path,
  work: (condition?: Condition) => Promise<Result>,
): Promise<Result> {
  const { "if-match": match, "if-none-match": noneMatch } = writeConditions(call);
  const expected = match === undefined ? undefined : await matching(call, path, match);
  try {
    return await work(match === undefined && noneMatch === undefined ? undefined : unchanged(expected));
  } catch (error) {
    if (codeOf(error) === "ALREADY_EXISTS" && noneMatch !== undefined)
      throw new S3Error("PreconditionFailed", "The object already exists.", { Condition: "If-None-Match" });
    if (codeOf(error) !== "VERSION_DIFFERS" || match === undefined) throw error;
    await matching(call, path, match);
    throw new S3Error("ConditionalRequestConflict", "Another request changed the object at the same time. Please try again.");
  }
}

/** The current version. @throws S3Error NoSuchKey, or PreconditionFailed if `match` does not contain its ETag */
async function matching(call: Call, path: Path, match: string): Promise<FileVersion> {
  const current = await currentVersion(call, path);
  if (current === undefined) throw new S3Error("NoSuchKey", "The object does not exist.", { Key: call.request.key });
  if (!names(match, etagOf(current)))
    throw new S3Error("PreconditionFailed", "The object has a different ETag.", { Condition: "If-Match" });
  return current;
}

/**
 * Repeats `work` if another writer has changed the object between its read and its write.
 * @throws S3Error SlowDown
 */
export async function untilUnchanged<Result>(work: () => Promise<Result>): Promise<Result> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await work();
    } catch (error) {
      if (!lostRace(error)) throw error;
      if (tries === OVERTAKEN_TRIES_MAX)
        throw new S3Error("SlowDown", "Too many other requests are changing the object. Please try again.");
    }
  }
}
