/** Ports for servers that tests and benchmarks start later, or start again. */
import { createSocket, type Socket } from "node:dgram";
import { createServer } from "node:net";
import { assert } from "../core/base/errors.ts";

/** The system gives no outgoing connection a port below 32,768. So a port that is free here stays free until a server uses it. */
const FIRST = 10_000;
const LAST = 32_000;
/** A lock has another number than its port, because a server with HTTP/3, such as Caddy, also binds its port for UDP. */
const LOCK_OFFSET = LAST;
const ATTEMPTS_MAX = 1000;
/** Keeps the sockets from the garbage collector, which would close them. */
const locks: Socket[] = [];

/**
 * Reserves a TCP port on which no process is listening, and the ports at these offsets from it, for as long as this process runs.
 * No other caller gets them, even in another process.
 */
export async function freePort(offsets: readonly number[] = []): Promise<number> {
  for (let attempt = 0; ; attempt++) {
    assert(attempt < ATTEMPTS_MAX, "some port is free");
    const first = FIRST + Math.floor(Math.random() * (LAST - FIRST - Math.max(0, ...offsets)));
    const ports = [first, ...offsets.map((offset) => first + offset)];
    const taken = await Promise.all(ports.map(async (port) => (await reserve(port)) && (await isFree(port))));
    if (taken.every(Boolean)) return first;
  }
}

/** A UDP port serves as a lock: only one socket can bind it, and it leaves the TCP port to the server. */
function reserve(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket("udp4");
    socket.once("error", () => socket.close(() => resolve(false)));
    socket.bind({ port: port + LOCK_OFFSET, address: "127.0.0.1", exclusive: true }, () => {
      locks.push(socket.unref());
      resolve(true);
    });
  });
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
