/**
 * Asks Linux which user has opened a TCP socket of this machine (sock_diag(7)). The kernel finds the socket in its hash table
 * and answers within the request's system call, so a question takes microseconds and never waits.
 */

import { readFileSync } from "node:fs";
import { isIPv4 } from "node:net";
import { withoutMapping } from "../../../core/base/units.ts";
import { type LibcCalls, tryLoadLibc } from "../../runtime/libc.ts";
import {
  AF_INET,
  AF_INET6,
  AF_NETLINK,
  IPPROTO_TCP,
  NETLINK_SOCK_DIAG,
  NLM_F_REQUEST,
  SOCK_CLOEXEC,
  SOCK_DGRAM,
  SOCK_DIAG_BY_FAMILY,
  SOCK_NONBLOCK,
  TCP_ESTABLISHED,
  TCP_LISTEN,
} from "../../runtime/linux.ts";

export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

const LOOPBACK_INTERFACE = 1;
const SOCKET_TYPE = SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
/** Positions in a `nlmsghdr`, in the `inet_diag_req_v2` that follows it in a request, and in the `inet_diag_msg` of a reply. */
const HEADER = { length: 0, type: 4, flags: 6, sequence: 8 } as const;
const REQUEST = { family: 16, protocol: 17, port: 24, peerPort: 26, address: 28, peer: 44, interface: 60, cookie: 64 } as const;
const REPLY = { state: 17, uid: 80, inode: 84, end: 88 } as const;
const REQUEST_BYTES = 72;
const IPV6_LOOPBACK = Buffer.from("00000000000000000000000000000001", "hex");
const CALLS = ["socket", "write", "read"] as const;

class SocketTable {
  readonly #libc: LibcCalls<(typeof CALLS)[number]>;
  readonly #descriptor: number;
  readonly #request = Buffer.alloc(REQUEST_BYTES);
  readonly #reply = Buffer.alloc(1_024);
  #sequence = 0;

  constructor(libc: LibcCalls<(typeof CALLS)[number]>) {
    this.#libc = libc;
    this.#descriptor = libc.socket(AF_NETLINK, SOCKET_TYPE, NETLINK_SOCK_DIAG);
    this.#request.writeUInt32LE(REQUEST_BYTES, HEADER.length);
    this.#request.writeUInt16LE(SOCK_DIAG_BY_FAMILY, HEADER.type);
    this.#request.writeUInt16LE(NLM_F_REQUEST, HEADER.flags);
    this.#request[REQUEST.protocol] = IPPROTO_TCP;
    this.#request.writeUInt32LE(LOOPBACK_INTERFACE, REQUEST.interface);
    this.#request.fill(0xff, REQUEST.cookie);
  }

  /** The user of the socket at `own` that is connected to `peer`, or that listens if there is no `peer`. */
  userOf(own: Endpoint, peer?: Endpoint): number | undefined {
    const [request, reply] = [this.#request, this.#reply];
    request.fill(0, REQUEST.port, REQUEST.interface);
    const family = this.#writeAddress(own.address, REQUEST.address);
    if (family === undefined || (peer && this.#writeAddress(peer.address, REQUEST.peer) !== family)) return undefined;
    request[REQUEST.family] = family;
    request.writeUInt16BE(own.port, REQUEST.port);
    request.writeUInt16BE(peer?.port ?? 0, REQUEST.peerPort);
    this.#sequence = (this.#sequence + 1) >>> 0;
    request.writeUInt32LE(this.#sequence, HEADER.sequence);
    if (this.#libc.write(this.#descriptor, request, REQUEST_BYTES) !== REQUEST_BYTES) return undefined;
    let sizeBytes: number;
    do sizeBytes = this.#libc.read(this.#descriptor, reply, reply.length);
    while (sizeBytes > 0 && reply.readUInt32LE(HEADER.sequence) !== this.#sequence);
    if (sizeBytes < REPLY.end || reply.readUInt16LE(HEADER.type) !== SOCK_DIAG_BY_FAMILY) return undefined;
    // Without such a connection, the kernel reports a listener. A closed socket has no inode, and may look like root's.
    const isMeant = reply[REPLY.state] === (peer ? TCP_ESTABLISHED : TCP_LISTEN) && reply.readUInt32LE(REPLY.inode) !== 0;
    return isMeant ? reply.readUInt32LE(REPLY.uid) : undefined;
  }

  /** Returns the family. The kernel files a socket with a mapped address under IPv4. Of IPv6, only loopback is needed. */
  #writeAddress(address: string, position: number): number | undefined {
    if (address === "::1") {
      this.#request.set(IPV6_LOOPBACK, position);
      return AF_INET6;
    }
    const plain = withoutMapping(address);
    if (!isIPv4(plain)) return undefined;
    this.#request.set(plain.split(".").map(Number), position);
    return AF_INET;
  }
}

/** Null: this system cannot name users. */
let table: SocketTable | null | undefined;

/** Opens the table, and tries it on a socket of this process, because sandboxes and kernels lack it in many different ways. */
function openTable(): SocketTable | null {
  const libc = tryLoadLibc(CALLS);
  try {
    if (libc === undefined || looksLikeStrangers()) return null;
    const opened = new SocketTable(libc);
    using probe = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => {} } });
    return opened.userOf({ address: "127.0.0.1", port: probe.port }) === process.geteuid?.() ? opened : null;
  } catch {
    return null;
  }
}

function readKernelFile(path: string, absent: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return absent;
  }
}

/** In a user namespace, all users from outside have the overflow uid, and that includes root. */
export function isInUserNamespace(): boolean {
  return !/^\s*0\s+0\s+4294967295\s*$/.test(readKernelFile("/proc/self/uid_map", "0 0 4294967295"));
}

/** A process that has the overflow uid itself cannot tell its own user from strangers. */
function looksLikeStrangers(): boolean {
  if (process.geteuid?.() !== Number(readKernelFile("/proc/sys/kernel/overflowuid", "65534"))) return false;
  return isInUserNamespace() || readKernelFile("/proc/self/uid_map", "") === "";
}

function socketTable(): SocketTable | null {
  if (table === undefined) table = openTable();
  return table;
}

/** Whether the other functions of this file work here. If not, they always return undefined. */
export function canNameUsers(): boolean {
  return socketTable() !== null;
}

/** The user whose program has connected from `client` to `server`. Undefined if no such connection is open on this machine. */
export function userOfClient(client: Endpoint, server: Endpoint): number | undefined {
  return socketTable()?.userOf(client, server);
}

/** The user whose program gets the connections to this endpoint. Undefined if nothing listens there. */
export function userOfListener(server: Endpoint): number | undefined {
  return socketTable()?.userOf(server);
}
