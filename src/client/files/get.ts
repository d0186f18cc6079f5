import type { ByteRange } from "../../core/base/byte-range.ts";
import { retry } from "../../core/base/concurrency/retry.ts";
import type { DetailsOf } from "../../core/base/error-details.ts";
import { codeOf, hasCode, QdfsError } from "../../core/base/errors.ts";
import { nodeName, type Path } from "../../core/base/ids.ts";
import { RACE_ATTEMPTS_MAX } from "../../core/limits.ts";
import type { ZeroCopyBytes, ZeroCopySource } from "../../core/ports.ts";
import { archivedCount, fromArchive } from "../../core/register/archived.ts";
import { hasCustomerKey, refuseCustomerKey } from "../../core/register/customer-key.ts";
import { isInline } from "../../core/register/head.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { type DownloadOptions, type DownloadPorts, download } from "../chunks/download.ts";
import type { DoubtOptions, ObjectGetOptions } from "../objects.ts";
import type { GetOptions, GetResult, ReadResult } from "../types.ts";
import { ageOf, inlineContent, type ReadPorts, readEventual, readStrong, versionIn } from "./read.ts";
import { isInArchive, whereKept } from "./versions.ts";

export type GetPorts = ReadPorts & DownloadPorts;

/** What the command line gets: everything that is known about the version. */
export interface FoundFile extends GetResult {
  readonly version: Version;
  /** The register that holds the version and owns its chunks: that of the file, or one in the archive. */
  readonly register: Path;
  /** Whether the file is known to keep no other version, which saves a call of `versions`. */
  readonly isOnlyVersion: boolean;
  /**
   * Another range of the same version. It does not read the head again, so it also works if the file has been overwritten since.
   * @throws QdfsError BAD_USAGE: the range is outside the content
   */
  withRange(range: ByteRange): FoundFile;
  /** Like `passingBody`, but the chunks in this machine's page cache come as zero-copy bytes, if `zeroCopy` provides them. */
  zeroCopyBody(zeroCopy: ZeroCopySource | undefined): AsyncIterable<Uint8Array | ZeroCopyBytes>;
  /**
   * Lets go of the inline bytes, also for the other ranges of this version. Each body that is read afterwards fetches them again,
   * and fails with NOT_FOUND or CONFLICT if the version is no longer kept.
   */
  dropContent(): void;
  /**
   * The same file, whose bodies have the stored bytes even if the version has a client's key. The caller must decrypt them, or
   * keep them together with the envelope.
   */
  asStored(): FoundFile;
}

/**
 * A version with its verified bytes. Inline bytes are already fetched; chunks are fetched during iteration.
 * @throws QdfsError NOT_FOUND, QUORUM_UNAVAILABLE, BAD_USAGE (a range outside the content), CORRUPT. During iteration also
 * CONFLICT, and NOT_ALLOWED if the version has a client's key (register/customer-key.ts)
 */
export async function get(ports: GetPorts, path: Path, options: ObjectGetOptions): Promise<FoundFile> {
  const { read, version, guarantee, register, bytes } = await find(ports, path, options);
  const isOnlyVersion = register === path && read.head?.history.length === 0 && archivedCount(read.head) === 0;
  let held = bytes;
  const dropContent = (): void => {
    held = undefined;
  };
  const fields = { path, version, register, isOnlyVersion, guarantee, node: nodeName(read.node), ...ageOf(read), dropContent };
  const open = (wanted: ByteRange | undefined, isAsStored: boolean): FoundFile => {
    const range = wanted && rangeWithin(path, version, wanted);
    const views = { withRange: (other: ByteRange) => open(other, isAsStored), asStored: () => open(wanted, true) };
    if (hasCustomerKey(version) && !isAsStored) {
      const body = refusedBody(path, version);
      return { ...fields, body, passingBody: body, zeroCopyBody: () => body, ...views };
    }
    if (!isInline(version)) {
      const body = <Pages extends ZeroCopyBytes>(passing: boolean, zeroCopy?: ZeroCopySource<Pages>) =>
        chunked(ports, register, version, { range, passing, zeroCopy, isWanted: Boolean(options.version) });
      return {
        ...fields,
        body: body<never>(false),
        passingBody: body<never>(true),
        zeroCopyBody: (zeroCopy) => body(true, zeroCopy),
        ...views,
      };
    }
    const body = inlineBody(async () => held ?? (await fetchInline(ports, path, version)), range);
    return { ...fields, body, passingBody: body, zeroCopyBody: () => body, ...views };
  };
  return open(options.range, false);
}

/** Only the content is refused, so such a file can still be examined, copied and moved. */
function refusedBody(path: Path, version: Version): AsyncIterable<Uint8Array> {
  const next = async (): Promise<IteratorResult<Uint8Array>> => {
    refuseCustomerKey(path, version);
    return { done: true, value: undefined };
  };
  return { [Symbol.asyncIterator]: () => ({ next }) };
}

/** The bytes of an inline version. Its number alone does not identify it, because an erased file begins at 1 again. */
async function fetchInline(ports: GetPorts, path: Path, { version, checksum }: Version): Promise<Uint8Array> {
  const found = await find(ports, path, { version });
  if (found.bytes === undefined || found.version.checksum !== checksum) throw replacedDuringRead(path);
  return found.bytes;
}

/** Like `get`, but returns all bytes at once. If the file is overwritten meanwhile, reads the newest version instead. */
export async function readWhole(ports: GetPorts, path: Path, options: GetOptions & DoubtOptions): Promise<ReadResult> {
  return await retry({ limit: RACE_ATTEMPTS_MAX, on: hasCode("CONFLICT") }, () => readOnce(ports, path, options));
}

async function readOnce(ports: GetPorts, path: Path, options: GetOptions): Promise<ReadResult> {
  const { read, version, guarantee, register, bytes: inline } = await find(ports, path, options);
  refuseCustomerKey(path, version);
  const fields = { path, version, guarantee, node: nodeName(read.node), ...ageOf(read) };
  const range = options.range && rangeWithin(path, version, options.range);
  if (inline !== undefined) return { ...fields, bytes: range ? inline.subarray(range.start, range.end + 1) : inline };
  const bytes = new Uint8Array(range ? range.end - range.start + 1 : version.sizeBytes);
  let filled = 0;
  for await (const piece of chunked(ports, register, version, { range, passing: true, isWanted: Boolean(options.version) })) {
    bytes.set(piece, filled);
    filled += piece.length;
  }
  return { ...fields, bytes };
}

/** The requested version, and the register that holds it. `bytes`: its inline bytes, if it has any and they are wanted. */
export async function find(ports: GetPorts, path: Path, options: ObjectGetOptions) {
  const { version: number = 0 } = options;
  return await whereKept(path, number, async (register, version) => {
    const found = await findIn(ports, register, { ...options, version });
    return register === path ? found : { ...found, version: fromArchive(found.version, number) };
  });
}

function requestOf({ holder }: GetPorts, path: Path, { version = 0, timeoutMs, defersContent, acceptsDoubt }: ObjectGetOptions) {
  return {
    path,
    version,
    want: defersContent ? "head" : "content",
    budgetMs: timeoutMs ?? holder.budgetMs,
    acceptsDoubt,
  } as const;
}

async function findIn(ports: GetPorts, path: Path, options: ObjectGetOptions) {
  const { version: number = 0, consistency, defersContent } = options;
  const request = requestOf(ports, path, options);
  let eventual = consistency === "eventual";
  for (let tries = 1; ; tries += 1) {
    const guarantee = eventual ? "eventual" : "linearizable";
    const read = await (eventual ? readEventual(ports, request) : readStrong(ports, request));
    const { version } = versionIn(read, path, number);
    const found = { read, version, guarantee, register: path } as const;
    if (defersContent || !isInline(version)) return { ...found, bytes: undefined };
    try {
      return { ...found, bytes: await inlineContent(ports, request, read, version) };
    } catch (error) {
      // If no replica holds the bytes, the version may have been replaced and dropped during the read. The same may be true if
      // some replicas do not answer, or they may be back by the time the head has been read again. So both cases are retried.
      const isLost = codeOf(error) === "CORRUPT";
      if (!isLost && (eventual || codeOf(error) !== "QUORUM_UNAVAILABLE")) throw error;
      if (isLost && number !== 0) await checkStillKept(ports, path, version);
      if (tries === RACE_ATTEMPTS_MAX || (isLost && (await isStillKept(ports, path, version)))) throw error;
      eventual = false; // the replica that answered is behind, and would answer the same again
    }
  }
}

/** Downloads a chunked version. `isWanted` means that the caller asked for this version number, not for the current one. */
export async function* chunked<Pages extends ZeroCopyBytes = never>(
  ports: GetPorts,
  path: Path,
  version: Version,
  { isWanted, ...options }: DownloadOptions<Pages> & { readonly isWanted: boolean },
): AsyncGenerator<Uint8Array | Pages, undefined> {
  try {
    yield* download(ports, path, version, options);
  } catch (error) {
    // A version that was archived meanwhile still owns its chunks, so in that case they really are corrupt.
    if (codeOf(error) !== "CORRUPT" || (await isInArchive(ports, path, version.version))) throw error;
    if (isWanted) await checkStillKept(ports, path, version);
    else if (!(await isStillKept(ports, path, version))) throw replacedDuringRead(path);
    throw error;
  }
}

/** The error for a read that lost a race with writers. It is not NOT_FOUND, because the file may have existed throughout. */
export function replacedDuringRead(path: Path): QdfsError {
  return new QdfsError("CONFLICT", `${path} was changed several times while it was being read. Read it again`, { path });
}

/** If the bytes are gone everywhere, the version may have been archived or dropped while it was being read. */
async function checkStillKept(ports: GetPorts, path: Path, version: Version): Promise<void> {
  if (await isStillKept(ports, path, version)) return;
  const archived = await isInArchive(ports, path, version.version);
  const what = `${path}@${version.version} was ${archived ? "archived" : "removed by retention"} while it was being read`;
  throw new QdfsError("NOT_FOUND", what, { path, archived } satisfies DetailsOf<"NOT_FOUND">);
}

export async function isStillKept(ports: GetPorts, path: Path, version: Version): Promise<boolean> {
  const { head } = await readStrong(ports, { path, version: 0, want: "head", budgetMs: ports.holder.budgetMs });
  const kept = head === undefined ? [] : [head.current, ...head.history];
  return kept.some(({ operation }) => operation.random === version.operation.random);
}

/** Cuts a range off at the end of the content. @throws QdfsError BAD_USAGE: it does not begin within the content */
export function rangeWithin(path: Path, { sizeBytes }: Pick<Version, "sizeBytes">, { start, end }: ByteRange): ByteRange {
  const inside = Number.isInteger(start) && start >= 0 && start < sizeBytes && end >= start;
  if (!inside)
    throw new QdfsError(
      "BAD_USAGE",
      `range ${start}-${Number.isSafeInteger(end) && end < Number.MAX_SAFE_INTEGER ? end : ""} is not within ${path}, which has ${sizeBytes} bytes`,
    );
  return { start, end: Math.min(end, sizeBytes - 1) };
}

async function* inlineBody(read: () => Promise<Uint8Array>, range: ByteRange | undefined): AsyncGenerator<Uint8Array, undefined> {
  const bytes = await read();
  if (bytes.length > 0) yield range === undefined ? bytes : bytes.subarray(range.start, range.end + 1);
}
