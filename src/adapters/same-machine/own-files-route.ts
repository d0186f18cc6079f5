/**
 * Chunk transfers of a client that can open the files of its DataNode. The requests stay the same, so the DataNode still checks
 * permissions and free space, flushes the file and commits its row. Only the bytes take a shorter way: through the file instead
 * of the socket. If that fails, the request is sent again in the usual way.
 */

import { randomInt } from "node:crypto";
import { NO_BYTES } from "../../core/base/bytes.ts";
import { checksumOf } from "../../core/base/checksum.ts";
import { unlessAborted } from "../../core/base/concurrency/abort.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import { CHUNK_BYTES_MAX } from "../../core/limits.ts";
import type { FindLocalFiles, LocalChunkFiles } from "../../core/ports.ts";
import { hasZerosIndex } from "../../core/wire/extents.ts";
import { isShardName } from "../../core/wire/stripe.ts";
import { ACCEPT_FILE_HEADER, FILE_STATUS, LOCAL_BYTES_MIN, parseChunkPath, STAGED_HEADER } from "../transport/http/bulk-wire.ts";
import type { HttpReply, HttpRequest } from "../transport/http/connections.ts";
import type { ChunkRoute, Send, Transfer } from "./route.ts";

export class OwnFilesRoute implements ChunkRoute {
  readonly #findFiles: FindLocalFiles;
  /** Whether the DataNode has accepted the last chunk. If not, its disk may be full, so nothing is written there unasked. */
  #isAccepting = false;
  /** Resolves when the first chunk has been answered, or has failed. */
  #firstPut: Promise<unknown> | undefined;

  constructor(findFiles: FindLocalFiles) {
    this.#findFiles = findFiles;
  }

  carry(transfer: Transfer): Promise<HttpReply> | undefined {
    const { target, body } = transfer.request;
    const chunk = parseChunkPath(target)?.chunk;
    const files = chunk === undefined || isShardName(chunk) ? undefined : this.#findFiles(transfer.http);
    if (chunk === undefined || files === undefined) return undefined;
    return body === undefined ? get(files, chunk, transfer) : this.#putInTurn(files, chunk, body, transfer);
  }

  async #putInTurn(files: LocalChunkFiles, chunk: ChunkId, bytes: Uint8Array, transfer: Transfer): Promise<HttpReply> {
    const { request, send, signal } = transfer;
    // Other chunks wait for the first one. Through the socket, they would be written out of order, which costs readers seeks.
    if (!this.#isAccepting && this.#firstPut !== undefined) await unlessAborted(this.#firstPut, signal);
    const reply = this.#put(files, chunk, request, bytes, send, signal);
    this.#firstPut ??= Promise.allSettled([reply]);
    return await reply;
  }

  async #put(
    files: LocalChunkFiles,
    chunk: ChunkId,
    request: HttpRequest,
    bytes: Uint8Array,
    send: Send,
    signal: AbortSignal,
  ): Promise<HttpReply> {
    try {
      // The DataNode stores chunks of zeros as sparse files.
      const mayStage = this.#isAccepting && bytes.length >= LOCAL_BYTES_MIN && !hasZerosIndex(chunk);
      const staged = mayStage ? await putStaged(files, chunk, request, bytes, send, signal) : undefined;
      if (staged?.status === 200) return staged;
      if (mayStage) this.#isAccepting = false;
      const reply = await send(request);
      this.#isAccepting = reply.status === 200;
      return reply;
    } catch (error) {
      this.#isAccepting = false;
      throw error;
    }
  }
}

/** Writes the bytes to a file, and sends its name in their place. Undefined: the file could not be written. */
async function putStaged(
  files: LocalChunkFiles,
  chunk: ChunkId,
  { target, headers }: HttpRequest,
  bytes: Uint8Array,
  send: Send,
  signal: AbortSignal,
): Promise<HttpReply | undefined> {
  signal.throwIfAborted();
  const file = await unlessAborted(files.stage(bytes, chunk, signal), signal, (late) => late?.release());
  if (file === undefined) return undefined;
  try {
    // The checksum is computed after the write. So the DataNode notices if the buffer has changed, as it does with a body.
    const staged = `${STAGED_HEADER}: ${file.name} ${bytes.length} ${checksumOf(bytes)}\r\n`;
    return await send({ target, headers: headers + staged, body: NO_BYTES });
  } finally {
    file.release();
  }
}

async function get(files: LocalChunkFiles, chunk: ChunkId, { request, send, allocate, signal }: Transfer): Promise<HttpReply> {
  const reply = await send({ ...request, headers: `${request.headers}${ACCEPT_FILE_HEADER}: 1\r\n` });
  if (reply.status !== FILE_STATUS) return reply;
  const [, size, start = "0"] = /^(\d{1,15})(?: (\d{1,15}))?$/.exec(Buffer.from(reply.body).toString()) ?? [];
  if (size !== undefined) {
    // If one byte is in the page cache, the others usually are, too. A probe loads its own page, so each takes another one.
    if (
      request.onCached !== undefined &&
      files.isCached(chunk, Number(start) + randomInt(Math.min(Number(size), CHUNK_BYTES_MAX) || 1))
    ) {
      request.onCached(files.cachedFile(chunk, Number(start)));
      return { status: 200, body: NO_BYTES };
    }
    const isUncached = request.onCached !== undefined;
    const body = allocate(200, Number(size));
    if (await unlessAborted(files.read(chunk, body, Number(start), isUncached, signal), signal)) return { status: 200, body };
  }
  return await send(request);
}
