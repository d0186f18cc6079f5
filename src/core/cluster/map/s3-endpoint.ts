/** Chooses the S3 gateway for a presigned link, and the URL under which it is reached. Pure. */
import { formatAddress, isLoopback } from "../../base/units.ts";
import type { S3Endpoint } from "../../wire/generated/messages.ts";
import { candidatesFor, isLocalOnly, isWildcard } from "./hosts.ts";

/** Prefers a gateway with a public URL, then one that other machines can reach, and then the latest report. */
export function bestEndpoint(endpoints: readonly S3Endpoint[]): S3Endpoint | undefined {
  const rank = ({ publicUrl, host }: S3Endpoint): number => (publicUrl !== "" ? 0 : isLoopback(host) ? 2 : 1);
  return endpoints.toSorted((a, b) => rank(a) - rank(b) || a.ageMs - b.ageMs)[0];
}

/** The endpoint for a client that has learned it from the SuperNode at `superNodeHost`. Undefined: it cannot reach it. */
export function seenThrough(endpoint: S3Endpoint, superNodeHost: string): S3Endpoint | undefined {
  if (endpoint.publicUrl !== "" || isLocalOnly(superNodeHost)) return endpoint;
  if (isLoopback(endpoint.host)) return undefined;
  return isWildcard(endpoint.host) ? { ...endpoint, host: superNodeHost } : endpoint;
}

/** A gateway on all addresses of this machine gets the only one of `ownHosts`. If there are several, none is guessed. */
export function urlOf({ publicUrl, host, port, tls }: S3Endpoint, ownHosts: readonly string[]): string {
  if (publicUrl !== "") return publicUrl;
  const [first, second] = isWildcard(host) ? candidatesFor(host, ownHosts) : [host];
  const chosen = first !== undefined && second === undefined ? first : "127.0.0.1";
  return `${tls ? "https" : "http"}://${formatAddress(chosen, port)}`;
}
