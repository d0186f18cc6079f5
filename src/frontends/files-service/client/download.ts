/**
 * Reads a file through Files. One Get returns the version and its first bytes, which are all of a small file. GetStream fetches
 * the rest only when the caller reads it, so a file that is left unread holds no memory at the server.
 */
import { freeMessage } from "../../../adapters/transport/grpc/internals.ts";
import type { ReadableFile, VersionWithKind } from "../../../client/file-access.ts";
import { rangeWithin, replacedDuringRead } from "../../../client/files/get.ts";
import type { GetOptions } from "../../../client/types.ts";
import type { ByteRange } from "../../../core/base/byte-range.ts";
import { checksumOf, streamingChecksum } from "../../../core/base/checksum.ts";
import { codeOf, type ErrorCode, QdfsError } from "../../../core/base/errors.ts";
import { INLINE_BYTES_MAX } from "../../../core/limits.ts";
import { codecOf } from "../../../core/wire/codec.ts";
import { type FileInfo, type GetFileRequest, Kind } from "../../../core/wire/generated/messages.ts";
import type { Connection } from "./connection.ts";

/** The connection was lost, or the server gave up on a reader that paused, such as a pager. */
const RESUMABLE: readonly (ErrorCode | undefined)[] = ["CLUSTER_UNREACHABLE", "DEADLINE", "SHUTTING_DOWN"];

export async function openFile(connection: Connection, path: string, options: GetOptions): Promise<ReadableFile> {
  const { version = 0, consistency, timeoutMs } = options;
  const request = { path, version, eventual: consistency === "eventual", offset: 0, length: INLINE_BYTES_MAX };
  const bytes = await connection.unary("Get", codecOf("GetFileRequest").encode(request), { path, timeoutMs });
  const { file, content, guarantee, answeredBy, datanodes, hasAge, ageMs = 0 } = codecOf("FileReply").decode(bytes);
  if (file === null || content.length !== Math.min(file.sizeBytes, request.length)) throw damaged(path);
  if (content.length === file.sizeBytes && file.checksum !== "" && checksumOf(content) !== file.checksum) throw damaged(path);
  const download = new Download(connection, request, file, content);
  const withRange = (range: ByteRange | undefined): ReadableFile => {
    const { start, end } = range === undefined ? { start: 0, end: file.sizeBytes - 1 } : rangeWithin(path, file, range);
    return {
      path,
      version: versionOf(file),
      guarantee: guarantee === "linearizable" ? guarantee : "eventual",
      node: answeredBy || (datanodes[0] ?? ""),
      ...(hasAge && { ageMs }),
      body: download.read(start, end + 1, false),
      passingBody: download.read(start, end + 1, true),
      withRange,
    };
  };
  return withRange(options.range);
}

export function versionOf({
  versionId,
  link,
  deleted,
  mode = 0,
  modifiedNs = 0,
  headers = {},
  ...same
}: FileInfo): VersionWithKind {
  return {
    ...same,
    mode,
    modifiedNs,
    headers,
    operation: { random: versionId },
    tombstone: deleted,
    kind: link ? Kind.LINK : Kind.FILE,
  };
}

class Download {
  readonly #connection: Connection;
  readonly #request: GetFileRequest;
  readonly #file: FileInfo;
  readonly #firstBytes: Uint8Array;

  constructor(connection: Connection, request: GetFileRequest, file: FileInfo, firstBytes: Uint8Array) {
    this.#connection = connection;
    this.#request = request;
    this.#file = file;
    this.#firstBytes = firstBytes;
  }

  /** The bytes from `start` to just before `end`. The last piece of a whole file is yielded only if the checksum matches. */
  async *read(start: number, end: number, isPassing: boolean): AsyncGenerator<Uint8Array> {
    const { sizeBytes, checksum } = this.#file;
    const needsCheck = end - start === sizeBytes && checksum !== "" && sizeBytes > this.#firstBytes.length;
    const hash = needsCheck ? await streamingChecksum() : undefined;
    let offset = start;
    for await (const piece of this.#pieces(start, end, isPassing)) {
      offset += piece.length;
      hash?.update(piece);
      if (offset > end || (offset === end && hash !== undefined && hash.digest() !== checksum)) throw damaged(this.#request.path);
      yield piece;
    }
  }

  /** Resumes a broken stream, but only one that has brought some bytes, which bounds the attempts. */
  async *#pieces(start: number, end: number, isPassing: boolean): AsyncGenerator<Uint8Array> {
    const first = this.#firstBytes.subarray(start, end);
    if (first.length > 0) yield first;
    let { eventual } = this.#request;
    for (let offset = start + first.length; offset < end;) {
      const from = offset;
      try {
        for await (const piece of this.#stream(offset, end - offset, eventual, isPassing)) {
          offset += piece.length;
          yield piece;
        }
      } catch (error) {
        // An eventual read may have reached another replica, which does not have the version yet.
        if (eventual && codeOf(error) === "NOT_FOUND") eventual = false;
        else if (offset === from || !RESUMABLE.includes(codeOf(error))) throw this.#explained(error);
      }
    }
  }

  async *#stream(offset: number, length: number, eventual: boolean, isPassing: boolean): AsyncGenerator<Uint8Array> {
    const { path } = this.#request;
    const { version, versionId } = this.#file;
    using call = await this.#connection.start("GetStream", { path }, length);
    call.finish(codecOf("GetFileRequest").encode({ path, version, eventual, offset, length }));
    let receivedBytes = 0;
    for (let bytes = await call.receive(); bytes !== undefined; bytes = await call.receive()) {
      const { file, content } = codecOf("FileReply").decode(bytes);
      if (file !== null && file.versionId !== versionId)
        throw new QdfsError("NOT_FOUND", `${path}@${version} was removed while it was being read`, { path });
      receivedBytes += content.length;
      // Readers copy a passing piece with `slice`, which would not copy a Buffer.
      if (content.length > 0) yield new Uint8Array(content.buffer, content.byteOffset, content.length);
      if (isPassing) freeMessage(bytes);
      else this.#connection.moved(bytes.length);
    }
    if (receivedBytes < length) throw new QdfsError("CLUSTER_UNREACHABLE", `${path}: the download ended early`, { path });
  }

  /** If the caller asked for the current version, the file may still exist although that version is gone. */
  #explained(error: unknown): unknown {
    const { path, version } = this.#request;
    return version === 0 && codeOf(error) === "NOT_FOUND" ? replacedDuringRead(path) : error;
  }
}

function damaged(path: string): QdfsError {
  return new QdfsError("CORRUPT", `${path}: the content that arrived does not match its size or checksum`, { path });
}
