/**
 * Chooses the host name or IP address that a DataNode advertises. Other servers and all clients must be able to reach it there.
 */
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { isLoopback } from "../../core/base/units.ts";
import { candidatesFor, hostOf, isLocalOnly, isWildcard } from "../../core/cluster/map/hosts.ts";
import { NO_ADDRESS } from "../../core/cluster/map/map.ts";
import type { OwnHosts, Route, Runtime } from "../../core/ports.ts";
import { retryUntilAnswered } from "./supernodes.ts";

export interface AddressOptions {
  /** The host on which the DataNode listens. It may be a wildcard address. */
  readonly host: string;
  /** The HOST:PORT that the operator has given with --advertise. */
  readonly advertise?: string | undefined;
  /** HOST:PORT of the SuperNodes. */
  readonly supernodes: readonly string[];
  /** The DataNode's HOST:PORT in its stored map. Undefined for a new DataNode. */
  readonly member: string | undefined;
  /** Whether the DataNode's previous process has certainly ended, so that a change of address needs no fencing (P35). */
  readonly alone: boolean;
}

/**
 * Returns the host to advertise. A member that listens on a wildcard address keeps its previous host while the machine still has
 * that address. Otherwise it uses the local address of its route to the SuperNode, and waits until there is such a route.
 * @throws QdfsError BAD_USAGE
 */
export async function reachableHost(runtime: Runtime, own: OwnHosts, addresses: AddressOptions): Promise<string> {
  const { host, advertise, supernodes, member = NO_ADDRESS, alone } = addresses;
  if (!isWildcard(host)) return host;
  if (advertise !== undefined) return hostOf(advertise);
  const listensOn = (address: string): boolean => host === "::" || !address.includes(":");
  const known = hostOf(member);
  if (own.all().includes(known) && listensOn(known)) return known;
  // An old map can have the wildcard as the address. If all DataNodes changed it at once, none could fence the others.
  if (member !== NO_ADDRESS && isWildcard(known) && !alone) return known;
  const { from } = await retryUntilAnswered(runtime, () => firstRoute(own, supernodes));
  if (!isLoopback(from) && listensOn(from)) return from;
  const [only = "127.0.0.1", ...others] = candidatesFor(host, own.all());
  if (others.length === 0) return only;
  if (isLoopback(from)) return "127.0.0.1";
  throw new QdfsError(
    "BAD_USAGE",
    `this machine has several addresses. Say with --host or --advertise where this DataNode is reached`,
  );
}

/**
 * Refuses a new DataNode that only its own machine could reach, if the SuperNode is on another machine.
 * @throws QdfsError BAD_USAGE
 */
export async function requireReachableHost(
  own: OwnHosts,
  { host, advertise, supernodes, member }: AddressOptions,
): Promise<void> {
  if (member !== undefined || advertise !== undefined || !isLoopback(host)) return;
  if (supernodes.some((address) => isLocalOnly(hostOf(address)))) return;
  // If the name does not resolve yet, the SuperNode reports later what it cannot reach.
  const route = await firstRoute(own, supernodes).catch(ignoreFailure);
  if (route === undefined || route.from === route.to || isLoopback(route.to) || own.all().includes(route.to)) return;
  const why = `the SuperNode is on another machine (${route.to}), and cannot connect to ${host}`;
  throw new QdfsError("BAD_USAGE", `${why}. Start this DataNode with --host ${route.from}, or behind a proxy with --advertise`);
}

/** Finds a route to the first of these addresses that has one. @throws QdfsError CLUSTER_UNREACHABLE */
async function firstRoute(own: OwnHosts, [first = "", ...others]: readonly string[]): Promise<Route> {
  try {
    return await own.routeTo(first);
  } catch (error) {
    if (others.length === 0) throw error;
    return await firstRoute(own, others);
  }
}
