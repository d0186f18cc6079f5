/** The file descriptors of this process, and the TCP connections behind them. Linux only. */

import { closeSync, openSync, readdirSync, readFileSync } from "node:fs";
import { type LibcCalls, loadLibc, tryLoadLibc } from "../runtime/libc.ts";
import {
  AF_INET,
  AF_INET6,
  IPPROTO_TCP,
  SHUT_RDWR,
  SIOCOUTQ,
  SO_BUF_LOCK,
  SO_RCVBUF,
  SOL_SOCKET,
  TCP_CONGESTION,
  TCP_INFO,
  TCP_NOTSENT_LOWAT,
} from "../runtime/linux.ts";

export interface AcceptedSocket {
  /** The peer's address. */
  readonly address: string;
  readonly port: number;
  /**
   * Shuts the socket down, after which its owner closes the descriptor. Call it synchronously, before the descriptor is reused.
   */
  end(): void;
}

/** The levels and numbers of socket options. */
const OPTIONS = {
  receiveBuffer: [SOL_SOCKET, SO_RCVBUF],
  bufferLock: [SOL_SOCKET, SO_BUF_LOCK],
  info: [IPPROTO_TCP, TCP_INFO],
  congestion: [IPPROTO_TCP, TCP_CONGESTION],
  unsentLimit: [IPPROTO_TCP, TCP_NOTSENT_LOWAT],
} as const;
/** The position of `tcpi_last_data_sent` in `struct tcp_info`, in words of 32 bits. */
const LAST_DATA_SENT = 11;
/** The position of `tcpi_bytes_acked`, which takes two words. */
const BYTES_ACKED = 30;
/** The position of `tcpi_notsent_bytes`. */
const NOTSENT_BYTES = 36;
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

const SOCKET_CALLS = ["getsockname", "getpeername", "getsockopt", "setsockopt", "ioctl", "shutdown"] as const;

let libc: LibcCalls<(typeof SOCKET_CALLS)[number]> | undefined;

let hasOptions = process.platform === "linux";

/** The descriptor of a socket of `node:net` or `node:http`. Undefined once it is closed, or if the runtime does not tell. */
export function descriptorOf(socket: object): number | undefined {
  const descriptor: unknown = Reflect.get(Object(Reflect.get(socket, "_handle")), "fd");
  return typeof descriptor === "number" && descriptor >= 0 ? descriptor : undefined;
}

/** Reads or sets a socket option. Returns false if that fails, or if the C library cannot be called. */
function socketOption(
  call: "get" | "set",
  socket: object,
  [level, option]: readonly [number, number],
  value: Uint32Array | Uint8Array,
): boolean {
  const descriptor = descriptorOf(socket);
  if (!hasOptions || descriptor === undefined) return false;
  try {
    libc ??= loadLibc(SOCKET_CALLS);
    if (call === "set") return libc.setsockopt(descriptor, level, option, value, value.byteLength) === 0;
    return libc.getsockopt(descriptor, level, option, value, Uint32Array.of(value.byteLength)) === 0;
  } catch {
    hasOptions = false;
    return false;
  }
}

/**
 * Limits how many unsent or received bytes the kernel keeps for a connection. Otherwise it buffers megabytes for each
 * transfer, and a container's memory limit counts them. Returns whether the limit was set.
 */
export function limitSocketBuffer(socket: object, buffer: "unsent" | "received", sizeBytes: number): boolean {
  return socketOption(
    "set",
    socket,
    buffer === "unsent" ? OPTIONS.unsentLimit : OPTIONS.receiveBuffer,
    Uint32Array.of(sizeBytes),
  );
}

/** Lets the kernel size the buffer again. Returns false if it cannot: the receive buffer needs Linux 5.14. */
export function unlimitSocketBuffer(socket: object, buffer: "unsent" | "received"): boolean {
  return socketOption("set", socket, buffer === "unsent" ? OPTIONS.unsentLimit : OPTIONS.bufferLock, Uint32Array.of(0));
}

/** Chooses the congestion control that every Linux has and lets every user choose. It does not pace segments. */
export function useReno(socket: object): boolean {
  return socketOption("set", socket, OPTIONS.congestion, Buffer.from("reno"));
}

/** How long ago the kernel last sent data on this connection. Undefined if that is unknown. */
export function sinceLastSentMs(socket: object): number | undefined {
  const info = new Uint32Array(LAST_DATA_SENT + 1);
  return socketOption("get", socket, OPTIONS.info, info) ? info[LAST_DATA_SENT] : undefined;
}

/** Whether the kernel is known to have transmitted all bytes that were written to this connection. */
export function hasTransmittedAll(socket: object): boolean {
  const info = new Uint32Array(NOTSENT_BYTES + 1);
  return socketOption("get", socket, OPTIONS.info, info) && info[NOTSENT_BYTES] === 0;
}

export interface SendQueue {
  /** How many bytes the peer has acknowledged since the connection began. */
  readonly acknowledgedBytes: number;
  /** The bytes that the kernel still holds. The last few may have been acknowledged meanwhile. */
  readonly queuedBytes: number;
}

/** Undefined once the socket is closed, or if the kernel does not tell. */
export function sendQueueOf(socket: object): SendQueue | undefined {
  const descriptor = descriptorOf(socket);
  const [queued, info] = [new Uint32Array(1), new Uint32Array(BYTES_ACKED + 2)];
  libc ??= tryLoadLibc(SOCKET_CALLS);
  if (descriptor === undefined || libc?.ioctl(descriptor, SIOCOUTQ, queued) !== 0) return undefined;
  if (!socketOption("get", socket, OPTIONS.info, info)) return undefined;
  const [low = 0, high = 0] = info.subarray(BYTES_ACKED);
  return { acknowledgedBytes: high * 2 ** 32 + low, queuedBytes: queued[0] ?? 0 };
}

/** The connections that others have made to this port. Throws if the C library cannot be called. */
export function acceptedAt(ownPort: number, limit: number): readonly AcceptedSocket[] {
  libc ??= loadLibc(SOCKET_CALLS);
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
  const accepted: AcceptedSocket[] = [];
  for (const descriptor of openDescriptors(limit)) {
    const port = portBy(getsockname, descriptor) === ownPort ? portBy(getpeername, descriptor) : undefined;
    if (port !== undefined) accepted.push({ address: addressIn(name), port, end: () => void shutdown(descriptor, SHUT_RDWR) });
  }
  return accepted;
}

/** The address in a `struct sockaddr_in` or `sockaddr_in6`, spelled as the runtime spells that of a peer. */
function addressIn(name: Buffer): string {
  if (name.readUInt16LE(0) === AF_INET) return name.subarray(4, 8).join(".");
  const groups = name.toString("hex", 8, 24).match(/.{4}/g) ?? [];
  const address = new URL(`http://[${groups.join(":")}]`).hostname.slice(1, -1);
  return /^::ffff:\w+:\w+$/.test(address) ? `::ffff:${name.subarray(20, 24).join(".")}` : address;
}
