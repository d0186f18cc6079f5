/** Binds the gateway's port. Several gateways share a port through SO_REUSEPORT, and Linux spreads the connections over them. */
import { createServer, type ListenOptions, type Server } from "node:net";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import type { Timers } from "../../core/ports.ts";
import type { Siblings } from "./gateway/siblings.ts";

const LOCK_TRIES = 100;
const LOCK_PAUSE_MS = 20;

interface Address {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
}

/** Returns the port. Rejects with the system's error, such as EADDRINUSE. */
export async function listenOn(server: Server, { host, port }: Address, timers: Timers, siblings?: Siblings): Promise<number> {
  if (siblings === undefined) return await listen(server, { host, port });
  if (siblings.number > 1) return await listen(server, { host, port, reusePort: true });
  // With SO_REUSEPORT, a second server would silently get a part of the first one's clients. So bind once without it.
  const lock = await lockPort(port, timers);
  try {
    const probe = createServer((socket) => socket.destroy());
    const free = await listen(probe, { host, port, exclusive: true });
    await new Promise((resolve) => probe.close(resolve));
    return await listen(server, { host, port: free, reusePort: true });
  } finally {
    lock?.close();
  }
}

/**
 * Keeps two servers that start at the same moment from both finding the port free. The lock is an abstract Unix socket: like a
 * port, it belongs to the network namespace, and ends with its process. Returns undefined if it cannot be had.
 */
async function lockPort(port: number, timers: Timers): Promise<Server | undefined> {
  for (let tries = 0; port !== 0 && tries < LOCK_TRIES; tries += 1) {
    const lock = createServer((socket) => socket.destroy());
    try {
      await listen(lock, { path: `\0qdfs-s3-port-${port}` });
      return lock;
    } catch {
      await sleep(timers, LOCK_PAUSE_MS);
    }
  }
  return undefined;
}

async function listen(server: Server, options: ListenOptions): Promise<number> {
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject).listen(options, resolve);
  });
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}
