/** The port ranges of the stores on this machine. A running store reserves its range, which also lets commands find it. */
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { systemCode } from "../../core/base/errors.ts";
import { SUPERNODE_PORT } from "../../core/base/units.ts";

/** The servers of one store listen on ports in a range of this size. */
const RANGE_SIZE = 250;
/** The last range ends below the default port of S3. */
const RANGES_MAX = 8;

type Reservation = "ports" | "temp";

/** The values of --port from which a new store chooses. */
export const FIRST_PORTS: readonly number[] = Array.from(
  { length: RANGES_MAX },
  (_, index) => SUPERNODE_PORT + index * RANGE_SIZE,
);

/**
 * Keeps servers that start at the same moment from choosing the same free ports. Like a port, an abstract socket of Linux belongs
 * to a network namespace, and is released when its process ends. Returns false if another process has reserved the range.
 */
export async function reserveRange(first: number): Promise<boolean> {
  return await reserve("ports", first);
}

/** Tells commands that the store in this range is temporary, which a secure store would not tell them. */
export async function markAsTemporary(first: number): Promise<void> {
  await reserve("temp", first);
}

async function reserve(kind: Reservation, first: number): Promise<boolean> {
  if (process.platform !== "linux" || first === 0) return true;
  return await new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.on("error", (error) => resolve(systemCode(error) !== "EADDRINUSE"));
    server.listen(`\0qdfs-${kind}-${first}`, () => resolve(true)).unref();
  });
}

/** The ports at which a store may run. Only Linux has reservations, so elsewhere these are all that a store can choose. */
export function listReservedPorts(): readonly number[] {
  return process.platform === "linux" ? listReserved("ports") : FIRST_PORTS;
}

export function listTemporaryPorts(): readonly number[] {
  return listReserved("temp");
}

function listReserved(kind: Reservation): readonly number[] {
  try {
    const found = readFileSync("/proc/net/unix", "latin1").matchAll(new RegExp(` @qdfs-${kind}-([1-9]\\d{0,4})@*$`, "gm"));
    return [...new Set(Array.from(found, ([, port]) => Number(port)))].sort((a, b) => a - b);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return []; // a sandbox may hide /proc/net
  }
}
