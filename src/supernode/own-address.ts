/** Whether the address of a SuperNode suits its cluster. */

import { QdfsError } from "../core/base/errors.ts";
import { isLoopback, parseAddress } from "../core/base/units.ts";
import { candidatesFor, hostOf, isWildcard } from "../core/cluster/map/hosts.ts";
import { NO_ADDRESS } from "../core/cluster/map/map.ts";
import type { OwnHosts, Runtime } from "../core/ports.ts";
import type { ClusterMap } from "../core/wire/generated/messages.ts";

const NETWORK_POLL_MS = 500;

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
  if (!isOnNetwork(stored) && !recoverFrom.some(isElsewhere)) return;
  const why = `the DataNodes are on other machines, and cannot connect to ${host}`;
  throw new QdfsError("BAD_USAGE", `${why}. Start the SuperNode with --host and the address of this machine`);
}

/** Waits while a SuperNode that listens on a wildcard, and serves other machines, has no address yet, as early in a boot. */
export async function awaitNetwork(
  { log, timers }: Runtime,
  own: OwnHosts,
  { host, advertise }: OwnAddress,
  stored: ClusterMap | undefined,
): Promise<void> {
  const isOffline = (): boolean => candidatesFor(host, own.all()).length === 0;
  if (advertise !== undefined || !isWildcard(host) || !isOnNetwork(stored) || !isOffline()) return;
  log.warn("waiting until this machine has a network address");
  while (isOffline()) await new Promise<void>((resolve) => timers.after(NETWORK_POLL_MS, resolve));
}

function isOnNetwork(stored: ClusterMap | undefined): boolean {
  return stored?.supernodes.some(isElsewhere) === true && stored.nodes.some(({ grpc }) => isElsewhere(grpc));
}

function isElsewhere(address: string): boolean {
  return address !== NO_ADDRESS && !isLoopback(parseAddress(address).host);
}
