/** The limits, timeouts and graceful shutdown of the gateway's HTTP connections. */
import type { Server, ServerOptions, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { formatCount, formatRoundSize } from "../../core/base/units.ts";
import { HTTP_HEAD_BYTES_MAX, S3_IDLE_MS } from "../../core/limits.ts";
import { xml } from "../s3-protocol/xml.ts";

/** The limit of the runtime's HTTP parser, which cannot be configured. */
export const S3_HEADERS_MAX = 198;
/** A connection without any traffic for this long is closed. The client is gone, or reads less than 7 KiB a second. */
const STALLED_MS = 10 * 60_000;
/** How often connections are checked per idle timeout, which bounds how late an idle one is closed. */
const CHECKS_PER_TIMEOUT = 24;

/** `idleMs`: how long a connection may take to send the headers of its next request. */
export function connectionLimits(idleMs = S3_IDLE_MS): ServerOptions {
  return {
    maxHeaderSize: HTTP_HEAD_BYTES_MAX,
    // An upload may take hours, but by default Node ends each request after five minutes.
    requestTimeout: 0,
    // With `requestTimeout` disabled, `headersTimeout` has no default.
    headersTimeout: idleMs,
    keepAliveTimeout: idleMs,
    connectionsCheckingInterval: Math.ceil(idleMs / CHECKS_PER_TIMEOUT),
  };
}

/** Closes stalled connections, and answers what the HTTP parser refuses with an error that S3 clients can show. */
export function superviseConnections(server: Server): void {
  server.setTimeout(STALLED_MS);
  // A client may close its sending side after a request. By default, the runtime would then drop the answer.
  Reflect.set(server, "httpAllowHalfOpen", true);
  server.on("clientError", ({ code }: NodeJS.ErrnoException, socket: Duplex) => {
    const answer = code === "HPE_HEADER_OVERFLOW" ? headersTooLarge() : code?.startsWith("HPE_") ? notHttp() : undefined;
    // A second answer must not be written into one that has begun.
    const isAnswering = "_httpMessage" in socket && Boolean(Reflect.get(Object(socket._httpMessage), "headersSent"));
    if (answer !== undefined && socket.writable && !isAnswering) socket.end(answer, () => socket.destroy());
    else socket.destroy();
  });
}

/** Tracks the requests in progress, so that a gateway which shuts down can end each connection after its current request. */
export class OpenResponses {
  readonly #open = new Set<ServerResponse>();
  #isDraining = false;

  add(response: ServerResponse): void {
    if (this.#isDraining) closeAfter(response);
    else this.#open.add(response.once("close", () => this.#open.delete(response)));
  }

  drain(): void {
    this.#isDraining = true;
    for (const response of this.#open) closeAfter(response);
  }
}

/** Closes the connection after this response. If the headers are already sent, the client gets no `Connection: close`. */
function closeAfter(response: ServerResponse): void {
  const { socket } = response;
  if (response.headersSent) response.once("finish", () => socket?.end());
  else response.setHeader("connection", "close");
}

function headersTooLarge(): string {
  const limits = `${formatCount(S3_HEADERS_MAX)} headers, and ${formatRoundSize(HTTP_HEAD_BYTES_MAX)} of URL and headers together`;
  return badRequest("RequestHeaderSectionTooLarge", `A request has at most ${limits}. Each metadata entry is one header.`);
}

function notHttp(): string {
  return badRequest("BadRequest", "The request is not valid HTTP/1.1.");
}

function badRequest(Code: string, Message: string): string {
  const body = xml("Error", { Code, Message });
  const headers = `Connection: close\r\nContent-Type: application/xml\r\nContent-Length: ${Buffer.byteLength(body)}`;
  return `HTTP/1.1 400 Bad Request\r\n${headers}\r\n\r\n${body}`;
}
