/** The download of several files or folders as one zip archive. */

import * as v from "valibot";
import { codeOf, QdfsError } from "../../../core/base/errors.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { baseName } from "../../../core/base/path.ts";
import { isMarker, markerOf, unmarked } from "../../../core/base/register-name.ts";
import { directoryBytesOf, type ZipEntry, zipStream } from "../../../core/base/zip/zip-writer.ts";
import { MIB } from "../../../core/limits.ts";
import { isCustomerKeyRefusal, refuseCustomerKey } from "../../../core/register/customer-key.ts";
import { type Outcome, outcomeOf, recordObject } from "../../s3/log/request-record.ts";
import { type Reservation, requestMemory } from "../../s3/request-memory.ts";
import { LEFT_OUT_NAME, type PreparedZip } from "../models/file-model.ts";
import { jsonIn } from "../requests/batch.ts";
import type { UncheckedRequest } from "../requests/call.ts";
import { attachment, contentAnswer } from "../requests/content.ts";
import { asConsoleError } from "../requests/failures.ts";
import { subjectAt } from "../requests/logged-request.ts";
import { onObject } from "../requests/needs.ts";
import { tree } from "./files.ts";

/** The memory for the directory of one archive. It holds 250,000 files whose names have 50 bytes. */
const DIRECTORY_BYTES_MAX = 32 * MIB;
/** Reverse proxies refuse URLs of more than about 8 KiB. */
const QUERY_LENGTH_MAX = 4_000;
/** A download holds one page of its listing. */
const LISTED_AT_A_TIME = 1_000;
const LEFT_OUT_LISTED_MAX = 1_000;
const LOGGED_FILES_MAX = 1_000;

/**
 * Selections that are too long for a URL, as JSON, by a random ID. A browser downloads with GET, so it posts them first. An ID
 * grants no rights.
 */
const selections = new BoundedCache<string, { readonly json: string }>(16 * MIB, ({ json }) => json.length);

const Names = v.array(v.pipe(v.string(), v.minLength(1)));

interface Selected {
  readonly path: string;
  /** Undefined for a file that was selected by its name, and so was not listed. */
  readonly listed?: { readonly changedAtMs: number };
}

/**
 * Checks a selection before its download, because a browser does not show why a download has failed. The body has the selected
 * names in `folder`; those of folders end with "/". No names mean the whole folder. @throws QdfsError BAD_REQUEST, ACCESS_DENIED
 */
export async function prepareZip(request: UncheckedRequest, folder: string): Promise<PreparedZip> {
  const names = await jsonIn(request.body, Names);
  let [files, directoryBytes] = [0, 0];
  for await (const { path } of selectedIn(request, folder, names)) {
    if (!isMarker(path)) files += 1;
    directoryBytes += directoryBytesOf(nameInZip(folder, path));
    if (directoryBytes > DIRECTORY_BYTES_MAX - MIB)
      throw new QdfsError("BAD_REQUEST", "there are too many files for one zip archive. Select fewer, or use an S3 client");
  }
  await requireReadable(request, folder, names);
  const query = names.map((name): [string, string] => ["name", name]);
  if (String(new URLSearchParams(query)).length <= QUERY_LENGTH_MAX) return { query: [["path", folder], ...query], files };
  const id = request.runtime.random.hex(32);
  selections.set(id, { json: JSON.stringify(names) });
  return { query: Object.entries({ path: folder, selection: id }), files };
}

/** Streams the archive. @throws QdfsError NOT_FOUND, ACCESS_DENIED */
export async function downloadZip(request: UncheckedRequest, folder: string): Promise<Response> {
  const id = request.query.get("selection");
  const json = id === null ? undefined : selections.get(id)?.json;
  if (id !== null && json === undefined) throw new QdfsError("NOT_FOUND", "the selection has expired. Download it again");
  const names = json === undefined ? request.query.getAll("name") : v.parse(Names, JSON.parse(json));
  await requireReadable(request, folder, names);
  const [only = ""] = names.length === 1 ? names : [];
  const title = baseName(unmarked(markerOf(folder) + only)).replace("/", "") || "files";
  const memory = requestMemory().reserve(request.runtime.timers);
  const archive = zipStream(entriesOf(request, folder, names, memory), DIRECTORY_BYTES_MAX);
  return await contentAnswer(
    request,
    folder,
    archive,
    { ...attachment(`${title}.zip`), "content-type": "application/zip" },
    memory,
  );
}

/** Refuses a selection that has files, but none that the caller may read. @throws QdfsError ACCESS_DENIED */
async function requireReadable(request: UncheckedRequest, folder: string, names: readonly string[]): Promise<void> {
  let first: string | undefined;
  for await (const { path } of selectedIn(request, folder, names)) {
    if (isMarker(path)) continue;
    if (await request.rights.allows(onObject("GetObject", path))) return;
    first ??= path;
  }
  if (first !== undefined) await request.permit(onObject("GetObject", first));
}

async function* selectedIn(
  request: UncheckedRequest,
  folder: string,
  names: readonly string[],
): AsyncGenerator<Selected, undefined> {
  const marker = markerOf(folder);
  for (const path of names.length === 0 ? [marker] : new Set(names.map((name) => marker + name).sort())) {
    if (!isMarker(path)) {
      yield { path };
      continue;
    }
    let after = "";
    do {
      if (request.signal.aborted) throw new QdfsError("INTERRUPTED", "the download was cancelled");
      const { entries, next } = await tree(request, path, { after, limit: LISTED_AT_A_TIME });
      for (const listed of entries) if (listed.path !== marker) yield { path: listed.path, listed };
      after = next;
    } while (after !== "");
  }
}

/** Files that may not be read, or were deleted meanwhile, are listed in a last entry. Any other failure ends the download. */
async function* entriesOf(
  request: UncheckedRequest,
  folder: string,
  names: readonly string[],
  memory: Reservation,
): AsyncGenerator<ZipEntry, undefined> {
  const lines: string[] = [];
  const files = new Set<string>();
  let missing = 0;
  for await (const { path, listed } of selectedIn(request, folder, names)) {
    const plain = nameInZip(folder, path);
    const name = besideFiles(plain, files);
    await memory.add(2 * directoryBytesOf(name)); // for the archive's directory, and for `files`
    const found = isMarker(path)
      ? { name, sizeBytes: 0, modifiedAtMs: listed?.changedAtMs ?? 0, content: [] }
      : await read(request, path, name);
    if (typeof found !== "string" && !isMarker(name)) files.add(plain);
    if (typeof found !== "string") yield found;
    else if (++missing <= LEFT_OUT_LISTED_MAX) lines.push(`${JSON.stringify(name)}: ${found}\n`);
  }
  if (missing === 0) return;
  const text = Buffer.from(`Files that are missing from this archive: ${missing}\n${lines.join("")}`);
  yield { name: LEFT_OUT_NAME, sizeBytes: text.length, modifiedAtMs: request.runtime.clock.wallMs(), content: [text] };
}

/** The entry for a file, or the reason why it is left out. */
async function read(request: UncheckedRequest, path: string, name: string): Promise<ZipEntry | string> {
  const log = (outcome?: Outcome): void => {
    if ((request.record?.objects?.length ?? 0) < LOGGED_FILES_MAX)
      recordObject(request.record, { ...subjectAt(path), ...outcome });
  };
  try {
    const { client, requireJudged } = await request.permit(onObject("GetObject", path));
    const { version, passingBody: body } = await client.get(path);
    requireJudged(path, version);
    refuseCustomerKey(path, version);
    log();
    return { name, sizeBytes: version.sizeBytes, modifiedAtMs: version.modifiedAtMs, content: body };
  } catch (thrown) {
    const error = asConsoleError(thrown);
    log(outcomeOf(error, "console"));
    if (isCustomerKeyRefusal(error)) return "it is encrypted with a client's key (SSE-C)";
    if (codeOf(error) === "ACCESS_DENIED") return "you may not read it";
    if (codeOf(error) === "NOT_FOUND") return "it does not exist any more";
    throw error;
  }
}

/** S3 keys may have segments such as "..", which would be unpacked outside the target folder. Those are percent-encoded. */
function nameInZip(folder: string, path: string): string {
  const name = path.slice(markerOf(folder).length);
  return name
    .replace(/\\|(?<=^|\/)\/|(?<=^[a-z]):/gi, encodeURIComponent)
    .replace(/(?<=^|\/)\.{1,2}(?=\/|$)/g, (dots) => "%2E".repeat(dots.length));
}

/**
 * S3 allows a file and a folder of the same name, but a disk does not. The folder then gets "%2F" appended. Names arrive in
 * sorted order, so `files` has the file by then.
 */
function besideFiles(name: string, files: ReadonlySet<string>): string {
  return name.replace(/\//g, (slash, at: number) => (files.has(name.slice(0, at)) ? "%2F/" : slash));
}
