/**
 * Determines the client's address and protocol. Policies depend on them, so only trusted proxies may supply them in headers. What
 * others say in such headers is kept as a claim, which can take access away, but never gives any.
 */
import { isForwarded } from "../../core/base/forwarding.ts";
import { withoutMapping } from "../../core/base/units.ts";
import type { S3Request } from "./request.ts";

export interface Origin {
  /** The client's IP address. */
  readonly address: string;
  /** The client speaks HTTPS. */
  readonly isSecure: boolean;
  /** As in "1.3". Undefined: the client does not use TLS. */
  readonly tlsVersion?: string | undefined;
  /** Other addresses that forwarding headers name as the client. They need not be IP addresses, as in `unknown`. */
  readonly claimedAddresses?: readonly string[];
  /** A forwarding header says that the client speaks plain HTTP. */
  readonly claimsPlainHttp?: boolean;
}

/** Proxies append to a header, so its last entries are the ones that a client cannot push out. */
const CLAIMS_PER_HEADER_MAX = 16;

/** A proxy does not say which version of TLS its client uses, so the gateway assumes the oldest. */
const TLS_BEHIND_PROXY = "1.0";

/**
 * `peer`: the other end of the connection. Each proxy appends the address that it saw to X-Forwarded-For. The client is the last
 * entry that is not a trusted proxy; earlier entries may be forged.
 */
export function originOf({ headers }: S3Request, peer: Origin, isTrusted: (address: string) => boolean): Origin {
  const direct = withoutMapping(peer.address);
  if (!isForwarded((name) => headers.get(name))) return { ...peer, address: direct };
  const named = [entriesOf(headers.get("x-forwarded-for")), entriesOf(headers.get("x-real-ip")), parameterOf(headers, "for")]
    .flatMap((entries) => entries.slice(-CLAIMS_PER_HEADER_MAX))
    .map(addressIn);
  if (!isTrusted(direct)) {
    const schemes = [...entriesOf(headers.get("x-forwarded-proto")), ...parameterOf(headers, "proto")];
    return { ...peer, address: direct, claimedAddresses: named, claimsPlainHttp: schemes.some((one) => /^http$/i.test(one)) };
  }
  const forwarded = (headers.get("x-forwarded-for") ?? direct).split(",").map((one) => addressIn(one.trim()));
  const scheme = headers.get("x-forwarded-proto")?.split(",").at(-1)?.trim();
  const address = forwarded.findLast((one) => !isTrusted(one)) ?? forwarded[0] ?? direct;
  const isSecure = scheme === undefined ? peer.isSecure : scheme === "https";
  const isDirect = scheme === undefined && address === direct;
  const tlsVersion = isDirect ? peer.tlsVersion : isSecure ? TLS_BEHIND_PROXY : undefined;
  return { address, isSecure, tlsVersion, claimedAddresses: named.filter((one) => one !== address && !isTrusted(one)) };
}

function entriesOf(header = ""): readonly string[] {
  return header.split(/[,;]/).flatMap((entry) => entry.trim() || []);
}

/** The values of one parameter of the header Forwarded, as in `for="[2001:db8::1]:80";proto=http, for=192.0.2.1`. */
function parameterOf(headers: S3Request["headers"], name: "for" | "proto"): readonly string[] {
  return entriesOf(headers.get("forwarded"))
    .filter((pair) => pair.toLowerCase().startsWith(`${name}=`))
    .map((pair) => pair.slice(name.length + 1).replaceAll('"', ""));
}

/** Removes the port and the brackets. */
function addressIn(entry: string): string {
  const [, bracketed, dotted] = /^\[(.+)\](?::\d+)?$|^([\d.]+):\d+$/.exec(entry) ?? [];
  return withoutMapping(bracketed ?? dotted ?? entry);
}
