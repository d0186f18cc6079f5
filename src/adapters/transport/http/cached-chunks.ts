/**
 * Chunk reads of a client that shares its machine with some of the cluster's DataNodes. The DataNode checks the permissions,
 * loads the chunk into the page cache, and answers with the path of its file. The client copies the bytes from that cache.
 * Unlike in local-chunks.ts, only the DataNode waits for the disk, so the client can turn to another replica if the disk hangs.
 * Writes to these DataNodes go through shared memory (shared-bodies.ts).
 */
import { NO_BYTES } from "../../../core/base/bytes.ts";
import type { ReadResident } from "../../../core/ports.ts";
import type { Link } from "../links.ts";
import { ACCEPT_CACHED_HEADER, FILE_STATUS, parseChunkPath } from "./bulk-wire.ts";
import { type Allocate, HttpConnections, type HttpReply, type HttpRequest } from "./connections.ts";
import type { SharedBodies } from "./shared-bodies.ts";

const PROBE = new Uint8Array(1);

export class CachedChunkConnections extends HttpConnections {
  readonly #isLocal: (http: string, target: string) => boolean;
  readonly #acceptsPath: (http: string, path: string) => boolean;
  readonly #read: ReadResident | undefined;
  readonly #bodies: SharedBodies | undefined;

  /** Without `read`, which a sandbox may forbid, reads use the socket. Writes still use `bodies`. */
  constructor(
    isLocal: (http: string, target: string) => boolean,
    read: ReadResident | undefined,
    bodies?: SharedBodies,
    acceptsPath: (http: string, path: string) => boolean = () => true,
  ) {
    super();
    this.#isLocal = isLocal;
    this.#acceptsPath = acceptsPath;
    this.#read = read;
    this.#bodies = bodies;
  }

  override async send(link: Link, request: HttpRequest, allocate: Allocate, signal: AbortSignal): Promise<HttpReply> {
    const send = (sent: HttpRequest): Promise<HttpReply> => super.send(link, sent, allocate, signal);
    if (!this.#isLocal(link.http, request.target)) return await send(request);
    if (request.body !== undefined) return await (this.#bodies?.put(link.http, request, send) ?? send(request));
    if (this.#read === undefined) return await send(request);
    const headers = `${request.headers}${ACCEPT_CACHED_HEADER}: 1\r\n`;
    const reply = await send({ ...request, headers });
    if (reply.status !== FILE_STATUS) return reply;
    const body = this.#copy(link.http, Buffer.from(reply.body).toString(), request, allocate);
    return body === undefined ? await send(request) : { status: 200, body };
  }

  /** Returns undefined if the answer names another file than the chunk's, or if the bytes are not in the page cache. */
  #copy(http: string, answer: string, { target, onCached }: HttpRequest, allocate: Allocate): Uint8Array | undefined {
    const [, size, start, path] = /^(\d{1,15}) (\d{1,15}) (\/[^\0]+)$/.exec(answer) ?? [];
    const read = (bytes: Uint8Array): boolean => path !== undefined && this.#read?.(path, Number(start), bytes) === true;
    if (!path?.endsWith(`/${parseChunkPath(target)?.chunk}`) || !this.#acceptsPath(http, path) || !read(PROBE)) return undefined;
    if (onCached !== undefined) {
      onCached({ path, read });
      return NO_BYTES;
    }
    const body = allocate(200, Number(size));
    return read(body) ? body : undefined;
  }
}
