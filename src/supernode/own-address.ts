/** Whether the address of a SuperNode suits its cluster. */
import { QdfsError } from "../base/errors.ts";
import { isLoopback, parseAddress } from "../base/units.ts";
import { NO_ADDRESS } from "../cluster/map.ts";
import type { ClusterMap } from "../wire/messages.ts";

export interface OwnAddress {
  readonly host: string;
  /** HOST:PORT at which others reach the gRPC port. Undefined: the address on which it listens. */
  readonly advertise?: string | undefined;
}

/** Addresses that mean "listen on all interfaces". Other hosts cannot connect to them. */
const EVERYWHERE: ReadonlySet<string> = new Set(["0.0.0.0", "::"]);

/**
 * DataNodes store the address of a recovered SuperNode, and tokens contain the address of a new one. @throws QdfsError BAD_USAGE
 */
export function checkReachable({ host, advertise }: OwnAddress): void {
  if (advertise !== undefined || !EVERYWHERE.has(host)) return;
  throw new QdfsError(
    "BAD_USAGE",
    `other machines need the address of this SuperNode, and cannot connect to ${host}. Give a reachable one with --advertise HOST:PORT`,
  );
}

/**
 * Without --host, a server can only be reached from its own machine. DataNodes on other machines would count as down, and after
 * some time their files would be copied elsewhere.
 * @throws QdfsError BAD_USAGE
 */
export function checkNotHidden(
  { host, advertise }: OwnAddress,
  stored: ClusterMap | undefined,
  recoverFrom: readonly string[] = [],
): void {
  if (advertise !== undefined || !isLoopback(host)) return;
  const isElsewhere = (address: string): boolean => address !== NO_ADDRESS && !isLoopback(parseAddress(address).host);
  const hasMoved = stored?.supernodes.some(isElsewhere) && stored.nodes.some(({ grpc }) => isElsewhere(grpc));
  if (!hasMoved && !recoverFrom.some(isElsewhere)) return;
  const why = `the DataNodes are on other machines, and cannot connect to ${host}`;
  throw new QdfsError("BAD_USAGE", `${why}. Start the SuperNode with --host and the address of this machine`);
}
