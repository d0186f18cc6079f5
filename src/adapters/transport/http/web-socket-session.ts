/**
 * Sessions over WebSocket, between our own processes. A batch is one binary message. If the server refuses the session, it
 * says why in a text message. Where its WebSocket is not enough, Node.js uses gRPC (grpc/session.ts).
 */
import { detailsOf } from "../../../core/base/error-details.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { BATCH_BYTES_MAX } from "../../../core/limits.ts";
import type { Cancel, Credentials, DiskWitness, LamportCounter, Runtime } from "../../../core/ports.ts";
import type { Hello } from "../../../core/wire/generated/messages.ts";
import { httpFailure, UNTRUSTED } from "../http-requests.ts";
import { findLink, type Link } from "../links.ts";
import { resolveUrl } from "../peer-addresses.ts";
import { SessionPool } from "../session/pool.ts";
import type { Wire, WireEvents } from "../session/wire.ts";
import { parseError } from "./errors.ts";

/** How often a client checks whether the socket has taken the last batches. The standard WebSocket has no event for this. */
const WEB_SOCKET_LOOK_MS = 1;

export const SESSION_TARGET = "/session";

/** Resolves when the WebSocket is open. After that, `events` has its errors. */
async function open(link: Link, events: WireEvents, runtime: Runtime, signal: AbortSignal): Promise<Wire> {
  const { http, origin, server, headers, tls } = link;
  const lost = new QdfsError("NODE_UNREACHABLE", "connection lost", { http });
  const { url, headers: named } = await resolveUrl(`${origin.replace("http", "ws")}${SESSION_TARGET}`);
  signal.throwIfAborted();
  const socket =
    tls || named || hasHeaders(link) ? new WebSocket(url, { headers: { ...named, ...headers }, tls }) : new WebSocket(url);
  socket.binaryType = "arraybuffer";
  let refusal: QdfsError | undefined;
  let cancelLook: Cancel = () => {};
  const look = (): void => {
    cancelLook = runtime.timers.after(WEB_SOCKET_LOOK_MS, () => {
      if (socket.bufferedAmount > 0) look();
      else events.drained();
    });
  };
  const close = (): void => {
    cancelLook();
    socket.onmessage = null;
    socket.onclose = null;
    socket.close();
  };
  socket.onmessage = ({ data }: MessageEvent<unknown>) => {
    if (data instanceof ArrayBuffer) events.received(Buffer.from(data));
    else refusal = parseError(String(data));
  };
  return await new Promise((resolve, reject) => {
    signal.addEventListener("abort", close);
    socket.onerror = (event) => {
      const isUntrusted = "message" in event && String(event.message).includes("TLS handshake failed");
      reject(isUntrusted ? new QdfsError("NODE_UNREACHABLE", UNTRUSTED, { http }) : lost);
    };
    socket.onclose = () => reject(lost);
    socket.onopen = () => {
      signal.removeEventListener("abort", close);
      socket.onclose = () => {
        cancelLook();
        events.ended(refusal ?? lost);
      };
      resolve({
        server,
        write: (batch) => {
          socket.send(batch);
          if (socket.bufferedAmount < BATCH_BYTES_MAX) return true;
          look();
          return false;
        },
        close,
      });
    };
  });
}

/** Connects to the server at `address`. Node.js uses gRPC for a link with credentials, as its WebSocket takes no CA. */
async function connect(address: string, events: WireEvents, signal: AbortSignal, options: Options): Promise<Wire> {
  let link: Link;
  try {
    const found = await findLink(address, signal, options.credentials);
    if (found === undefined) throw new QdfsError("NODE_UNREACHABLE", "it does not speak HTTP", { address });
    link = found;
    if (typeof Bun !== "undefined" || !hasHeaders(link)) return await open(link, events, options.runtime, signal);
  } catch (error) {
    // Another user has taken the port of a stopped DataNode, so the other replicas must serve.
    if (detailsOf(error, "ACCESS_DENIED").isOtherUser) throw new QdfsError("NODE_UNREACHABLE", messageOf(error), { address });
    throw isOperatingFailure(error) ? error : new QdfsError("NODE_UNREACHABLE", httpFailure(error).reason, { address });
  }
  const { dialGrpc } = await import("../grpc/session.ts");
  return dialGrpc(address, events, link);
}

function hasHeaders(link: Link | undefined): boolean {
  return Object.keys(link?.headers ?? {}).length > 0;
}

interface Options {
  readonly runtime: Runtime;
  readonly credentials?: Credentials | undefined;
}

/** Opens a session's wire in the background. Batches written before it is connected are queued. */
function dial(address: string, events: WireEvents, options: Options): Wire {
  const closing = new AbortController();
  const early: Buffer[] = [];
  let wire: Wire | undefined;
  connect(address, events, closing.signal, options).then(
    (connected) => {
      if (closing.signal.aborted) return connected.close();
      wire = connected;
      for (const batch of early) wire.write(batch);
    },
    (error) => {
      if (!closing.signal.aborted) events.ended(error);
    },
  );
  return {
    get server() {
      return wire?.server;
    },
    write: (batch) => wire?.write(batch) ?? early.push(batch) > 0,
    close: () => {
      closing.abort();
      wire?.close();
    },
  };
}

export class WebSocketSessionDialer extends SessionPool {
  /** `hello` describes this process. It is sent at the start of every session. `credentials`: for a secure cluster. */
  constructor(runtime: Runtime, counter: LamportCounter, hello: () => Hello, disks?: DiskWitness, credentials?: Credentials) {
    super({ runtime, counter, hello, disks, dial: (address, events) => dial(address, events, { runtime, credentials }) });
  }
}
