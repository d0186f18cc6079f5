/** Finds the process at the other end of a local TCP connection, from /proc. Linux only. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

/** Columns of /proc/net/tcp. */
const LOCAL = 1;
const REMOTE = 2;
const INODE = 9;

/** Which of the processes holds the connection from local port `port` to `peerPort`; undefined: none, or unknown. */
export function holderOf(pids: readonly number[], port: number, peerPort: number): number | undefined {
  const inode = inodeOf(port, peerPort);
  return inode === undefined ? undefined : pids.find((pid) => holds(pid, `socket:[${inode}]`));
}

function inodeOf(port: number, peerPort: number): string | undefined {
  const [local, remote] = [portSuffix(port), portSuffix(peerPort)];
  for (const line of readOr("", () => readFileSync("/proc/net/tcp", "latin1")).split("\n")) {
    const columns = line.trim().split(/\s+/);
    if (columns[LOCAL]?.endsWith(local) && columns[REMOTE]?.endsWith(remote)) return columns[INODE];
  }
  return undefined;
}

function portSuffix(port: number): string {
  return `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
}

function holds(pid: number, link: string): boolean {
  const directory = `/proc/${pid}/fd`;
  const descriptors = readOr<readonly string[]>([], () => readdirSync(directory));
  return descriptors.some((descriptor) => readOr("", () => readlinkSync(`${directory}/${descriptor}`)) === link);
}

/** Returns `otherwise` if the read fails, because processes and descriptors may disappear from /proc at any time. */
function readOr<Result>(otherwise: Result, read: () => Result): Result {
  try {
    return read();
  } catch {
    return otherwise;
  }
}
