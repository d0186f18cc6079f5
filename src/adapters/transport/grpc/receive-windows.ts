/**
 * Widens the flow control window for uploads, as far as the memory budget allows. A client sends one window per round trip, and
 * a call that the server does not read fills its window in the server's memory.
 *
 * node:http2 can only set one size for all streams of a connection. So a connection is wide only while the server reads an upload
 * from it, and has reserved a window for each of its incomplete requests. When a request arrives for which there is no room, the
 * connection becomes narrow again. Until the client learns that, the window of the whole connection limits what it can send.
 */
import type { Http2Server, Http2Session, Http2Stream, IncomingHttpHeaders } from "node:http2";
import { limitToBudget } from "../../../core/base/memory/memory-budget.ts";
import { MIB } from "../../../core/limits.ts";
import { FILES_SERVICE } from "./files.ts";

/** What an upload or a download moves per round trip. */
export const WINDOW_BYTES = MIB;
/** The default of HTTP/2. */
const NARROW_BYTES = 65_535;
const POOL_BYTES = 128 * MIB;
/** A server with the smallest budget runs this many uploads at once. */
const WINDOWS_MIN = 2;

interface Pool {
  freeWindows: number;
}

/** The server's handler for streams must pause those that it does not read. */
export function widenUploadWindows(server: Http2Server, poolBytes: number = limitToBudget("uploadWindows", POOL_BYTES)): void {
  const pool: Pool = { freeWindows: Math.max(WINDOWS_MIN, Math.floor(poolBytes / WINDOW_BYTES)) };
  server.on("session", (session) => {
    const windows = new ConnectionWindows(session, pool);
    session.setLocalWindowSize(WINDOW_BYTES);
    session.on("stream", (stream, headers) => windows.add(stream, isUpload(headers) && !mayOverrun(headers)));
  });
}

function isUpload(headers: IncomingHttpHeaders): boolean {
  return String(headers[":path"]).startsWith(`/${FILES_SERVICE}/Put`);
}

/**
 * Go's net/http can send one more frame of a wide window after it has acknowledged a narrow one. node:http2 then ends the
 * connection with all its calls, so such a sender must stay narrow. A proxy such as Traefik passes on its client's user agent,
 * and shows only in X-Forwarded-For. grpc-go has its own transport.
 */
function mayOverrun(headers: IncomingHttpHeaders): boolean {
  return headers["x-forwarded-for"] !== undefined || /Go-http-client|grpc-go-connect/.test(headers["user-agent"] ?? "");
}

class ConnectionWindows {
  readonly #session: Http2Session;
  readonly #pool: Pool;
  /** The incomplete requests that have no reservation. The others keep theirs to the end, because their windows may be full. */
  readonly #unreserved = new Set<Http2Stream>();
  /** The incomplete uploads of which the server has read a whole narrow window. */
  readonly #uploads = new Set<Http2Stream>();
  #isWide = false;

  constructor(session: Http2Session, pool: Pool) {
    this.#session = session;
    this.#pool = pool;
  }

  add(stream: Http2Stream, mayWiden: boolean): void {
    let readBytes = 0;
    const count = (bytes: Buffer): void => {
      readBytes += bytes.length;
      if (readBytes < NARROW_BYTES || stream.writableEnded) return;
      this.#uploads.add(stream);
      this.#adjust();
    };
    const remove = (): void => {
      stream.off("data", count).off("end", remove).off("close", remove);
      if (!this.#unreserved.delete(stream)) this.#pool.freeWindows += 1;
      this.#uploads.delete(stream);
      this.#adjust();
    };
    stream.on("end", remove).on("close", remove);
    if (mayWiden) stream.on("data", count);
    this.#unreserved.add(stream);
    this.#adjust();
  }

  #adjust(): void {
    // Too many unacknowledged settings would end the connection.
    if (this.#session.destroyed || (!this.#isWide && this.#session.pendingSettingsAck)) return;
    const isWide = this.#uploads.size > 0 && this.#unreserved.size <= this.#pool.freeWindows;
    if (isWide) {
      this.#pool.freeWindows -= this.#unreserved.size;
      this.#unreserved.clear();
    }
    if (isWide !== this.#isWide) this.#session.settings({ initialWindowSize: isWide ? WINDOW_BYTES : NARROW_BYTES });
    this.#isWide = isWide;
  }
}
