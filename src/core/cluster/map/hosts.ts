/** Which hosts in the addresses of servers other machines can reach. Pure. */
import { isLoopback } from "../../base/units.ts";

/** The host in HOST:PORT, without brackets. Unlike parseAddress, it takes any address of a map. */
export function hostOf(address: string): string {
  return address.replace(/:\d+$/, "").replace(/^\[|\]$/g, "");
}

/** Whether the host means "listen on all interfaces". */
export function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

/** Whether a connection to this host stays on the machine that makes it. */
export function isLocalOnly(host: string): boolean {
  return isLoopback(host) || isWildcard(host);
}

/**
 * The addresses of a machine to choose from, for a server on this wildcard. A machine often has several of IPv6 per interface.
 */
export function candidatesFor(wildcard: string, own: readonly string[]): readonly string[] {
  const v4 = own.filter((host) => !host.includes(":"));
  return v4.length > 0 || wildcard !== "::" ? v4 : own;
}
