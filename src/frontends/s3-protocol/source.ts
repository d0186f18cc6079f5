/** Determines the client's address and protocol. Policies depend on them, so only trusted proxies may supply them in headers. */
import { withoutMapping } from "../../core/base/units.ts";
import type { S3Request } from "./request.ts";

export interface Origin {
  /** The client's IP address. */
  readonly address: string;
  /** The client speaks HTTPS. */
  readonly isSecure: boolean;
  /** As in "1.3". Undefined: the client does not use TLS. */
  readonly tlsVersion?: string | undefined;
}

/** A proxy does not say which version of TLS its client uses, so the gateway assumes the oldest. */
const TLS_BEHIND_PROXY = "1.0";

/**
 * `peer`: the other end of the connection. Each proxy appends the address that it saw to X-Forwarded-For. The client is the last
 * entry that is not a trusted proxy; earlier entries may be forged.
 */
export function originOf({ headers }: S3Request, peer: Origin, isTrusted: (address: string) => boolean): Origin {
  const direct = withoutMapping(peer.address);
  if (!isTrusted(direct)) return { ...peer, address: direct };
  const forwarded = (headers.get("x-forwarded-for") ?? direct).split(",").map((one) => withoutMapping(withoutPort(one.trim())));
  const scheme = headers.get("x-forwarded-proto")?.split(",").at(-1)?.trim();
  const address = forwarded.findLast((one) => !isTrusted(one)) ?? forwarded[0] ?? direct;
  const isSecure = scheme === undefined ? peer.isSecure : scheme === "https";
  const isDirect = scheme === undefined && address === direct;
  return { address, isSecure, tlsVersion: isDirect ? peer.tlsVersion : isSecure ? TLS_BEHIND_PROXY : undefined };
}

function withoutPort(address: string): string {
  const [, bracketed, dotted] = /^\[(.+)\](?::\d+)?$|^([\d.]+):\d+$/.exec(address) ?? [];
  return bracketed ?? dotted ?? address;
}
