/** TCP connections, with or without TLS: Bun's sockets or, on Node.js, those of node:net and node:tls. */

import { readSync } from "node:fs";
import { connect } from "node:net";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import { parseAddress } from "../../core/base/units.ts";
import { CONNECT_MS, KIB } from "../../core/limits.ts";
import type { Timers } from "../../core/ports.ts";
import type { TlsOptions } from "./fetch-options.ts";
import { peerAddresses } from "./peer-addresses.ts";

/** The most that Bun reads from a socket at once. A shorter read means that no more data has arrived. */
const PIECE_BYTES_MAX = 512 * KIB;

export interface LinkTls extends TlsOptions {
  readonly ca: string;
  readonly serverName: string;
  /** Always set explicitly, so that no environment variable can turn certificate verification off. */
  readonly rejectUnauthorized: true;
}

export interface TcpEvents {
  /** `bytes` may be overwritten after the call. */
  received(bytes: Uint8Array): void;
  /**
   * Called after `received` if more bytes have probably arrived. `read` moves them straight into `target`, which saves two
   * copies, and returns their number without waiting. It is valid only during this call. The rest goes to `received`.
   */
  readable?(read: (target: Uint8Array) => number): void;
  /** Called when the socket is writable again. */
  drained?(): void;
  closed(): void;
  failed(error: Error): void;
}

export interface TcpSocket {
  /** Returns the number of bytes that were taken; negative if it is closed. Node.js takes all, and reads them later. */
  write(content: string | Uint8Array): number;
  /** Closes the connection at once. */
  terminate(): void;
}

/** Rejects with the system's error if there is no connection. With `tls`, the server has been verified when this resolves. */
export async function connectTcp(hostname: string, port: number, events: TcpEvents, tls?: LinkTls): Promise<TcpSocket> {
  if (typeof Bun === "undefined") return await connectOnNode(hostname, port, events, tls);
  const socket = await connectOnBun(await peerAddresses.resolve(hostname), port, events, tls);
  peerAddresses.reached(hostname, socket.remoteAddress);
  return socket;
}

/** Whether a connection to HOST:PORT is accepted in time. Nothing is sent. Never rejects. */
export async function acceptsConnection(address: string, timers: Pick<Timers, "after">, timeoutMs: number): Promise<boolean> {
  try {
    const { host, port } = parseAddress(address);
    // Unlike Bun's sockets, those of node:net can be closed while they connect.
    const socket = connect({ host: await peerAddresses.resolve(host), port });
    return await new Promise((resolve) => {
      const end = (isAccepted: boolean): void => {
        cancel();
        socket.destroy();
        resolve(isAccepted);
      };
      const cancel = timers.after(timeoutMs, () => end(false));
      socket.on("connect", () => end(true)).on("error", () => end(false));
    });
  } catch {
    return false; // the address is not valid
  }
}

async function connectOnBun(hostname: string, port: number, events: TcpEvents, tls?: LinkTls): Promise<Bun.Socket> {
  const socket = {
    data: (from: Bun.Socket, bytes: Uint8Array) => {
      const hasMore = bytes.length >= PIECE_BYTES_MAX;
      events.received(bytes);
      freeBytes(bytes);
      if (hasMore && tls === undefined) events.readable?.((target) => readArrived(from, target));
    },
    drain: () => events.drained?.(),
    close: () => events.closed(),
    error: (_: unknown, error: Error) => events.failed(error),
  };
  if (tls === undefined) return await Bun.connect<undefined>({ hostname, port, socket });
  return await new Promise((resolve, reject) => {
    const verified: Bun.SocketHandler<undefined> = {
      ...socket,
      open: (opened) => opened.timeout(CONNECT_MS / 1000),
      timeout: (opened) => opened.terminate(),
      handshake: (opened, isVerified, error) => {
        opened.timeout(0);
        if (isVerified) resolve(opened);
        else reject(error);
      },
      close: () => {
        reject(Object.assign(new Error("connection lost"), { code: "ECONNRESET" })); // during the handshake
        events.closed();
      },
    };
    Bun.connect<undefined>({ hostname, port, tls, socket: verified }).catch(reject);
  });
}

/** Reads directly from the socket's descriptor. That is safe without TLS, because Bun then buffers no bytes itself. */
function readArrived(socket: Bun.Socket, target: Uint8Array): number {
  if (process.platform === "win32" || !("fd" in socket) || typeof socket.fd !== "number") return 0;
  try {
    return readSync(socket.fd, target);
  } catch {
    return 0; // nothing has arrived, or the connection is broken, which Bun finds with its next read
  }
}

async function connectOnNode(host: string, port: number, events: TcpEvents, tls?: LinkTls): Promise<TcpSocket> {
  const socket = tls
    ? (await import("node:tls")).connect({ host, port, ...tls, servername: tls.serverName })
    : connect({ host, port });
  socket.setNoDelay(); // the end of a body must not wait for an acknowledgement
  const write = (content: string | Uint8Array): number => {
    socket.write(content); // node:net buffers what the system does not take at once
    return Buffer.byteLength(content);
  };
  return await new Promise((resolve, reject) => {
    socket.once("error", reject);
    socket.once(tls ? "secureConnect" : "connect", () => {
      socket.off("error", reject);
      socket.on("error", events.failed);
      resolve({ write, terminate: () => socket.destroy() });
    });
    socket.on("data", events.received);
    socket.on("close", events.closed);
  });
}
