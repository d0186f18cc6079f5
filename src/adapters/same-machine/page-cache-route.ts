/**
 * Chunk reads of a client that shares its machine with some of the cluster's DataNodes. The DataNode checks the permissions,
 * loads the chunk into the page cache, and answers with the path of its file. The client copies the bytes from that cache.
 * Unlike in own-files-route.ts, only the DataNode waits for the disk, so the client can turn to another replica if it hangs.
 *
 * A shard needs no permission besides its name. So once a holder has named its directory, its cached shards need no request.
 */
import { dirname } from "node:path";
import { NO_BYTES } from "../../core/base/bytes.ts";
import type { CachedFile, ReadResident } from "../../core/ports.ts";
import { isShardName } from "../../core/wire/stripe.ts";
import { ACCEPT_CACHED_HEADER, FILE_STATUS, parseChunkPath } from "../transport/http/bulk-wire.ts";
import type { Allocate, HttpReply, HttpRequest } from "../transport/http/connections.ts";
import type { ChunkRoute, IsLocal, Transfer } from "./route.ts";

const PROBE = new Uint8Array(1);

export class PageCacheRoute implements ChunkRoute {
  readonly #isLocal: IsLocal;
  readonly #read: ReadResident | undefined;
  readonly #acceptsPath: (http: string, path: string) => boolean;
  /** The directory `chunks` of each DataNode, by its address. */
  readonly #directories = new Map<string, string>();

  /** Without `read`, which a sandbox may forbid, the route declines everything. */
  constructor(
    isLocal: IsLocal,
    read: ReadResident | undefined,
    acceptsPath: (http: string, path: string) => boolean = () => true,
  ) {
    this.#isLocal = isLocal;
    this.#read = read;
    this.#acceptsPath = acceptsPath;
  }

  carry(transfer: Transfer): Promise<HttpReply> | undefined {
    const { http, request } = transfer;
    const isCarried = request.body === undefined && this.#read !== undefined && this.#isLocal(http, request.target);
    return isCarried ? this.#get(transfer) : undefined;
  }

  cachedShard(http: string, shard: string, start: number): CachedFile | undefined {
    const [directory, readAt] = [this.#directories.get(http), this.#read];
    if (directory === undefined || readAt === undefined || !isShardName(shard)) return undefined;
    const path = `${directory}/${shard.slice(0, 2)}/${shard}`;
    // The last byte would prove nothing: a large file is written past the cache, except for its end (new-file.ts).
    return readAt(path, start, PROBE) ? { path, read: (bytes) => readAt(path, start, bytes) } : undefined;
  }

  async #get({ http, request, send, allocate }: Transfer): Promise<HttpReply> {
    const reply = await send({ ...request, headers: `${request.headers}${ACCEPT_CACHED_HEADER}: 1\r\n` });
    if (reply.status !== FILE_STATUS) return reply;
    const body = this.#copy(http, Buffer.from(reply.body).toString(), request, allocate);
    return body === undefined ? await send(request) : { status: 200, body };
  }

  /** Returns undefined if the answer names another file than the chunk's, or if the bytes are not in the page cache. */
  #copy(http: string, answer: string, { target, onCached }: HttpRequest, allocate: Allocate): Uint8Array | undefined {
    const [, size, start, path] = /^(\d{1,15}) (\d{1,15}) (\/[^\0]+)$/.exec(answer) ?? [];
    const read = (bytes: Uint8Array): boolean => path !== undefined && this.#read?.(path, Number(start), bytes) === true;
    if (!path?.endsWith(`/${parseChunkPath(target)?.chunk}`) || !this.#acceptsPath(http, path) || !read(PROBE)) return undefined;
    this.#directories.set(http, dirname(dirname(path)));
    if (onCached !== undefined) {
      onCached({ path, read });
      return NO_BYTES;
    }
    const body = allocate(200, Number(size));
    return read(body) ? body : undefined;
  }
}
