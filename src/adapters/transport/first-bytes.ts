/** A port that takes several protocols, and tells them apart by the first bytes of each connection. */

import { createServer, type Server, type Socket } from "node:net";
import { CONNECT_MS } from "../../core/limits.ts";
import { descriptorLimit } from "./descriptors.ts";
import { OpenLimit } from "./open-limit.ts";

/** The first byte of each TLS connection: a handshake follows (RFC 8446 section 5.1). */
export const TLS = 0x16;

/** The connection limit, further capped at a quarter of the file descriptors. One address may use a quarter of the limit. */
const CONNECTIONS_MAX = 8_192;

/** Creates a server that passes each connection to `begin` with its first bytes. `begin` must clear the socket's timeout. */
export function peekingServer(begin: (socket: Socket, first: Buffer) => void, timeoutMs: number = CONNECT_MS): Server {
  const slots = new OpenLimit(
    "connections",
    Math.min(CONNECTIONS_MAX, Math.floor((descriptorLimit() ?? Number.POSITIVE_INFINITY) / 4)),
  );
  return createServer({ noDelay: true }, (socket) => {
    socket.on("error", () => {});
    const { remoteAddress: from = "" } = socket;
    if (slots.enter(from) !== undefined) {
      socket.destroy();
      return;
    }
    socket.once("close", () => slots.leave(from));
    socket.setTimeout(timeoutMs, () => socket.destroy());
    socket.once("data", (first: Buffer) => begin(socket, first));
  });
}
