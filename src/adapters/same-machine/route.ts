/**
 * A *route* carries the bytes of a chunk between two processes of one machine, past the socket. The request is still sent, so the
 * DataNode still checks permissions and commits the chunk. If the short way fails, the route sends the request as it was.
 */
import type { BulkClient, CachedFile } from "../../core/ports.ts";
import { type Allocate, HttpConnections, type HttpReply, type HttpRequest } from "../transport/http/connections.ts";
import type { Link } from "../transport/links.ts";

/** Sends a request through the socket. */
export type Send = (request: HttpRequest) => Promise<HttpReply>;

export interface Transfer {
  /** The DataNode's HTTP address. */
  readonly http: string;
  readonly request: HttpRequest;
  readonly send: Send;
  readonly allocate: Allocate;
  readonly signal: AbortSignal;
}

export interface ChunkRoute {
  /** Undefined: the route declines, and leaves the transfer to the next one, or to the socket. */
  carry(transfer: Transfer): Promise<HttpReply> | undefined;
  readonly cachedShard?: BulkClient["cachedShard"];
}

/** Whether a request for `target` to the DataNode at `http` may leave the socket. */
export type IsLocal = (http: string, target: string) => boolean;

export class RoutedConnections extends HttpConnections {
  readonly #routes: readonly ChunkRoute[];

  constructor(routes: readonly ChunkRoute[]) {
    super();
    this.#routes = routes;
  }

  override async send(link: Link, request: HttpRequest, allocate: Allocate, signal: AbortSignal): Promise<HttpReply> {
    const send: Send = (sent) => super.send(link, sent, allocate, signal);
    for (const route of this.#routes) {
      const reply = route.carry({ http: link.http, request, send, allocate, signal });
      if (reply !== undefined) return await reply;
    }
    return await send(request);
  }

  override cachedShard(http: string, shard: string, start: number): CachedFile | undefined {
    return this.#routes.find((route) => route.cachedShard)?.cachedShard?.(http, shard, start);
  }
}
