/** The file descriptors of this process, and the TCP connections behind them. Linux only. */
import { closeSync, openSync, readdirSync, readFileSync } from "node:fs";
import { SocketAddress } from "node:net";

export interface Accepted {
  /** The peer's address. */
  readonly address: string;
  readonly port: number;
  /**
   * Shuts the socket down, after which its owner closes the descriptor. Call it synchronously, before the descriptor is reused.
   */
  end(): void;
}

const [AF_INET, AF_INET6, SHUT_RDWR] = [2, 10, 2];
/** The levels and numbers of the socket options TCP_NOTSENT_LOWAT and SO_RCVBUF. */
const BUFFER_OPTIONS = { unsent: [6, 25], received: [1, 8] } as const;
/** The size of `struct sockaddr_storage`. */
const SOCKADDR_BYTES = 128;

/** The open-file limit of this process, or undefined if unknown. The runtime has raised it as far as the system allows. */
export function descriptorLimit(): number | undefined {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"))?.[1]) || undefined;
  } catch {
    return undefined;
  }
}

/** At least this many descriptors are in use, because the system always gives out the lowest free one. */
export function lowestFreeDescriptor(): number {
  try {
    const descriptor = openSync("/dev/null", "r");
    closeSync(descriptor);
    return descriptor;
  } catch (error) {
    return error instanceof Error && "code" in error && error.code === "EMFILE" ? Number.POSITIVE_INFINITY : 0;
  }
}

function openDescriptors(limit: number): Iterable<number> {
  try {
    return readdirSync("/proc/self/fd").map(Number);
  } catch {
    return Array(limit).keys(); // no descriptor is left to read the directory
  }
}

function loadLibc() {
  const { dlopen }: typeof import("bun:ffi") = require("bun:ffi");
  const naming = { args: ["i32", "ptr", "ptr"], returns: "i32" } as const;
  return dlopen("libc.so.6", {
    getsockname: naming,
    getpeername: naming,
    setsockopt: { args: ["i32", "i32", "i32", "ptr", "u32"], returns: "i32" },
    shutdown: { args: ["i32", "i32"], returns: "i32" },
  }).symbols;
}

let libc: ReturnType<typeof loadLibc> | undefined;

let canSetOptions = process.platform === "linux";

/**
 * Limits how many unsent or received bytes the kernel keeps for a connection. Otherwise it buffers megabytes for each
 * transfer, and a container's memory limit counts them. It does nothing where the C library cannot be called.
 */
export function limitSocketBuffer(socket: object, buffer: keyof typeof BUFFER_OPTIONS, sizeBytes: number): void {
  const descriptor: unknown = Reflect.get(Object(Reflect.get(socket, "_handle")), "fd");
  if (!canSetOptions || typeof descriptor !== "number") return;
  try {
    libc ??= loadLibc();
    const [level, option] = BUFFER_OPTIONS[buffer];
    libc.setsockopt(descriptor, level, option, Uint32Array.of(sizeBytes), Uint32Array.BYTES_PER_ELEMENT);
  } catch {
    canSetOptions = false;
  }
}

/** The connections that others have made to this port. Throws if the C library cannot be called. */
export function acceptedAt(ownPort: number, limit: number): readonly Accepted[] {
  libc ??= loadLibc();
  const { getsockname, getpeername, shutdown } = libc;
  const [name, size] = [Buffer.alloc(SOCKADDR_BYTES), new Uint32Array(1)];
  /**
   * Writes the socket's address into `name`, and returns its port. Undefined if it is not an IP socket, or has no such address.
   */
  const portBy = (call: typeof getsockname, descriptor: number): number | undefined => {
    size[0] = SOCKADDR_BYTES;
    const isInternet = call(descriptor, name, size) === 0 && [AF_INET, AF_INET6].includes(name.readUInt16LE(0));
    return isInternet ? name.readUInt16BE(2) : undefined;
  };
  const accepted: Accepted[] = [];
  for (const descriptor of openDescriptors(limit)) {
    const port = portBy(getsockname, descriptor) === ownPort ? portBy(getpeername, descriptor) : undefined;
    if (port !== undefined) accepted.push({ address: addressIn(name), port, end: () => void shutdown(descriptor, SHUT_RDWR) });
  }
  return accepted;
}

/** The address in a `struct sockaddr_in` or `sockaddr_in6`, in its usual form. */
function addressIn(name: Buffer): string {
  if (name.readUInt16LE(0) === AF_INET) return name.subarray(4, 8).join(".");
  const groups = name.toString("hex", 8, 24).match(/.{4}/g) ?? [];
  return new SocketAddress({ address: groups.join(":"), family: "ipv6" }).address;
}
