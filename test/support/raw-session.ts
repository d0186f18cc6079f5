/** A session over a WebSocket whose bytes are written by hand. Its answers stay unread until the test resumes the socket. */

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { parseAddress } from "../../src/core/base/units.ts";
import { STORE_LEVEL } from "../../src/core/cluster/levels/store-level.ts";
import { batchCodec } from "../../src/core/wire/codec.ts";

export interface RawSession {
  readonly socket: Socket;
  send(message: Buffer): void;
}

/** `address`: that of the HTTP port. */
export async function rawSession(address: string, clusterId: string): Promise<RawSession> {
  const { host, port } = parseAddress(address);
  const socket = connect(port, host).on("error", () => {});
  const headers = `upgrade: websocket\r\nconnection: upgrade\r\nsec-websocket-version: 13\r\nsec-websocket-key: ${btoa("0123456789abcdef")}`;
  socket.write(`GET /session HTTP/1.1\r\nhost: ${address}\r\n${headers}\r\n\r\n`);
  await once(socket, "data");
  socket.pause();
  const send = (message: Buffer): void => void socket.write(frame(message));
  send(batchCodec.encode({ counter: 1, hello: { clusterId, node: 0, version: "", storeLevel: STORE_LEVEL } }));
  return { socket, send };
}

/** A binary message from a client (RFC 6455 section 5.2), masked with zeros. */
function frame(content: Buffer): Buffer {
  const header = Buffer.from([0x82, 0x80 | 126, 0, 0, 0, 0, 0, 0]);
  header.writeUInt16BE(content.length, 2);
  return Buffer.concat([header, content]);
}
