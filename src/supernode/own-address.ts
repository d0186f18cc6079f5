/** Whether the address of a SuperNode suits its cluster. */

import { QdfsError } from "../base/errors.ts";
import { isLoopback, parseAddress } from "../base/units.ts";
import { candidatesFor, hostOf, isWildcard } from "../cluster/hosts.ts";
import { NO_ADDRESS } from "../cluster/map.ts";
import type { OwnHosts } from "../ports.ts";
import type { ClusterMap } from "../wire/messages.ts";

export interface OwnAddress {
  readonly host: string;
  /** HOST:PORT at which others reach the gRPC port. Undefined: the address on which it listens. */
  readonly advertise?: string | undefined;
}

/**
 * The host under which others reach a SuperNode without --advertise. On a wildcard, that is the host of its `last` address while
 * the machine has it, or else the only address of the machine. Of several, none is chosen.
 */
export function reachableHost(host: string, own: OwnHosts, last: string | undefined): string {
  if (!isWildcard(host)) return host;
  const candidates = candidatesFor(host, own.all());
  const known = hostOf(last ?? NO_ADDRESS);
  if (candidates.includes(known)) return known;
  return candidates.length > 1 ? host : (candidates[0] ?? "127.0.0.1");
}

/**
 * Rejects a wildcard host without --advertise, because DataNodes store the SuperNode's address and tokens contain it.
 * @throws QdfsError BAD_USAGE
 */
export function checkReachable({ host, advertise }: OwnAddress): void {
  if (advertise !== undefined || !isWildcard(host)) return;
  throw new QdfsError(
    "BAD_USAGE",
    `other machines cannot connect to ${host}, and this machine has several addresses. Say with --advertise HOST where they reach this SuperNode`,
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
