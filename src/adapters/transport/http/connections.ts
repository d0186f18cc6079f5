/**
 * HTTP requests whose bodies go directly between the socket and the caller's memory. Uses persistent connections (HTTP/1.1, RFC
 * 9112) and only supports bodies with a content-length. fetch copies each body, in both directions, into new buffers. Their page
 * faults and their collection cost more than the transfer.
 */

import { NO_BYTES } from "../../../core/base/bytes.ts";
import { unlessAborted } from "../../../core/base/concurrency/abort.ts";
import { messageOf, QdfsError } from "../../../core/base/errors.ts";
import { HTTP_HEAD_BYTES_MAX } from "../../../core/limits.ts";
import type { CachedFile, ChunkRequest } from "../../../core/ports.ts";
import type { Link } from "../links.ts";
import { requireOwnListener } from "../owner/owner.ts";
import { connectTcp, type TcpSocket } from "../tcp.ts";

/** Idle connections to one DataNode that are kept for the next request. */
const HTTP_KEPT_CONNECTIONS_MAX = 32;

export interface HttpRequest extends Pick<ChunkRequest, "onCached"> {
  readonly target: string;
  /** Additional lines, each ending with CRLF. */
  readonly headers: string;
  /** With a body, the request is a PUT. Otherwise it is a GET. */
  readonly body?: Uint8Array | undefined;
}

export interface HttpReply {
  readonly status: number;
  readonly body: Uint8Array;
}

/** Returns memory for a body of this size. It may be written to until the request has ended, successfully or not. */
export type Allocate = (status: number, sizeBytes: number) => Uint8Array;

/** The connection was lost or could not be established. `code` is the system's error code. */
export class ConnectionLost extends Error {
  readonly code: string;

  constructor(message: string, code: string) {
    super(message);
    this.code = code;
  }
}

interface Encoded {
  readonly head: string;
  readonly body: Uint8Array | undefined;
}

interface Request {
  readonly hasBody: boolean;
  readonly allocate: Allocate;
  readonly resolve: (reply: HttpReply) => void;
  readonly reject: (error: unknown) => void;
}

export class HttpConnections {
  readonly #idle = new Map<string, Connection[]>();

  /**
   * If a kept connection turns out to be closed, the request is sent again on a new one. Its body is not read after the call.
   * @throws ConnectionLost; QdfsError CORRUPT (the response is not valid HTTP); what `allocate` throws; the signal's reason
   */
  async send(link: Link, { target, headers, body }: HttpRequest, allocate: Allocate, signal: AbortSignal): Promise<HttpReply> {
    let proof = "";
    for (const [name, value] of Object.entries(link.headers)) proof += `${name}: ${value}\r\n`;
    const [method, length] = body === undefined ? ["GET", ""] : ["PUT", `content-length: ${body.length}\r\n`];
    const request = { head: `${method} ${target} HTTP/1.1\r\nhost: ${link.http}\r\n${proof}${length}${headers}\r\n`, body };
    signal.throwIfAborted();
    const kept = this.#idle.get(serverOf(link))?.pop();
    if (kept !== undefined) {
      try {
        return await this.#ask(kept, link, request, allocate, signal);
      } catch (error) {
        if (!(error instanceof ConnectionLost) || kept.heard || signal.aborted) throw error;
      }
    }
    return await this.#ask(await Connection.to(link, signal), link, request, allocate, signal);
  }

  /** See BulkClient.cachedShard. Sockets know of no files. */
  cachedShard(_http: string, _shard: string, _start: number): CachedFile | undefined {
    return undefined;
  }

  close(): void {
    for (const connections of this.#idle.values()) for (const connection of connections) connection.close();
    this.#idle.clear();
  }

  async #ask(connection: Connection, link: Link, request: Encoded, allocate: Allocate, signal: AbortSignal): Promise<HttpReply> {
    const end = (): void => connection.close();
    signal.addEventListener("abort", end);
    try {
      const reply = await connection.send(request, allocate);
      this.#keep(serverOf(link), connection);
      return reply;
    } catch (error) {
      connection.close();
      throw signal.aborted ? signal.reason : error;
    } finally {
      signal.removeEventListener("abort", end);
    }
  }

  #keep(server: string, connection: Connection): void {
    const open = (this.#idle.get(server) ?? []).filter((other) => other.open);
    if (connection.open && open.length < HTTP_KEPT_CONNECTIONS_MAX) open.push(connection);
    else connection.close();
    this.#idle.set(server, open);
  }
}

/** The connection pool key. It includes the server's name, because another server may take over the address. */
function serverOf({ http, server }: Link): string {
  return server === undefined ? http : `${server} at ${http}`;
}

/** One connection. It handles one request at a time. */
class Connection {
  readonly #socket: TcpSocket;
  #request: Request | undefined;
  #head: Uint8Array<ArrayBuffer> = new Uint8Array(0);
  /** The part of the request's body that the socket has not taken yet. */
  #unsent: Uint8Array = NO_BYTES;
  #status = 0;
  #body: Uint8Array | undefined;
  #filled = 0;
  /** The server will close the connection after this reply. */
  #last = false;
  open = true;
  /** True if anything was received since the last request. */
  heard = false;

  /** @throws ConnectionLost, or the signal's reason */
  static async to({ http, tls }: Link, signal: AbortSignal): Promise<Connection> {
    const colon = http.lastIndexOf(":");
    const hostname = http.slice(0, colon).replace(/^\[(.*)\]$/, "$1");
    let made: Connection | undefined;
    const events = {
      received: (bytes: Uint8Array) => made?.received(bytes),
      readable: (read: (target: Uint8Array) => number) => made?.readRest(read),
      drained: () => made?.sendRest(),
      closed: () => made?.ended("connection lost", "ECONNRESET"),
      failed: (error: Error) => made?.ended(error.message, codeIn(error)),
    };
    const connecting = connectTcp(hostname, Number(http.slice(colon + 1)), events, tls).catch((error: unknown) => {
      throw new ConnectionLost(messageOf(error), codeIn(error));
    });
    made = new Connection(await unlessAborted(connecting, signal, (socket) => socket.terminate()));
    try {
      if (tls === undefined) requireOwnListener(http);
    } catch (error) {
      made.close();
      throw new ConnectionLost(messageOf(error), "ECONNREFUSED");
    }
    return made;
  }

  private constructor(socket: TcpSocket) {
    this.#socket = socket;
  }

  async send({ head, body }: Encoded, allocate: Allocate): Promise<HttpReply> {
    this.#filled = 0;
    this.heard = false; // also if it was closed while it was kept: then the request is sent again
    if (!this.open) throw new ConnectionLost("connection lost", "ECONNRESET");
    return await new Promise((resolve, reject) => {
      this.#request = { hasBody: body !== undefined, allocate, resolve, reject };
      this.#unsent = body ?? NO_BYTES;
      // A head is small and fits into the socket's buffer. If not, something is wrong with the connection.
      if (this.#socket.write(head) !== Buffer.byteLength(head)) this.ended("connection blocked", "ECONNRESET");
      this.sendRest();
    });
  }

  sendRest(): void {
    if (this.#unsent.length === 0) return;
    const takenBytes = this.#socket.write(this.#unsent);
    if (takenBytes > 0) this.#unsent = this.#unsent.subarray(takenBytes);
  }

  close(): void {
    this.ended("connection closed", "ECONNRESET");
  }

  ended(why: string, code: string): void {
    const wasOpen = this.open;
    this.open = false;
    if (wasOpen) this.#socket.terminate();
    this.#finish()?.reject(new ConnectionLost(why, code));
  }

  received(bytes: Uint8Array): void {
    if (this.#request === undefined) {
      this.close(); // unexpected data
      return;
    }
    this.heard = true;
    try {
      const rest = this.#body === undefined ? this.#takeHead(bytes) : bytes;
      if (this.#body !== undefined && rest !== undefined) this.#takeBody(this.#body, rest);
    } catch (error) {
      this.#finish()?.reject(error);
      this.close();
    }
  }

  readRest(read: (target: Uint8Array) => number): void {
    const body = this.#body;
    if (this.#request !== undefined && body !== undefined) this.#advance(body, read(body.subarray(this.#filled)));
  }

  #finish(): Request | undefined {
    const request = this.#request;
    this.#request = undefined;
    this.#unsent = NO_BYTES;
    return request;
  }

  /** Returns the bytes after the head, or undefined if the head is not complete yet. */
  #takeHead(bytes: Uint8Array): Uint8Array | undefined {
    const all = this.#head.length === 0 ? bytes : Buffer.concat([this.#head, bytes]);
    const end = Buffer.from(all.buffer, all.byteOffset, all.length).indexOf("\r\n\r\n");
    if (end > HTTP_HEAD_BYTES_MAX || (end < 0 && all.length > HTTP_HEAD_BYTES_MAX)) throw noHttp("a head that is too long");
    if (end < 0) {
      this.#head = new Uint8Array(all);
      return undefined;
    }
    this.#head = new Uint8Array(0);
    const { status, sizeBytes, last } = parsedHead(Buffer.from(all.buffer, all.byteOffset, end).toString("latin1"));
    this.#status = status;
    this.#last = last;
    const body = this.#request?.allocate(status, sizeBytes);
    if (body === undefined || body.length !== sizeBytes) throw noHttp(`an unexpected body of ${sizeBytes} bytes`);
    this.#body = body;
    return all.subarray(end + 4);
  }

  #takeBody(body: Uint8Array, bytes: Uint8Array): void {
    if (this.#filled + bytes.length > body.length) throw noHttp("more bytes than announced");
    body.set(bytes, this.#filled);
    this.#advance(body, bytes.length);
  }

  #advance(body: Uint8Array, receivedBytes: number): void {
    this.#filled += receivedBytes;
    if (this.#filled < body.length) return;
    // An error reply may arrive before the body is sent. Close then, or the server would read the next request as that body.
    const isCutOff = this.#unsent.length > 0 || (this.#request?.hasBody === true && this.#status >= 300);
    const request = this.#finish();
    this.#body = undefined;
    if (this.#last || isCutOff) this.close();
    request?.resolve({ status: this.#status, body });
  }
}

function parsedHead(head: string): { readonly status: number; readonly sizeBytes: number; readonly last: boolean } {
  const status = /^HTTP\/1\.1 (\d{3})(?: |\r\n|$)/.exec(head)?.[1];
  if (status === undefined) throw noHttp("no status line");
  const length = /\r\ncontent-length:[ \t]*(\d{1,15})[ \t]*(?:\r\n|$)/i.exec(head)?.[1];
  if (length === undefined) throw noHttp("a body of unknown length");
  return { status: Number(status), sizeBytes: Number(length), last: /\r\nconnection:[ \t]*close[ \t]*(?:\r\n|$)/i.test(head) };
}

function noHttp(what: string): QdfsError {
  return new QdfsError("CORRUPT", `invalid answer from the DataNode: ${what}`);
}

function codeIn(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}
