/**
 * What connections to a server need. It depends on three things: whether we have credentials, whether the server has keys, and
 * whether it still takes plain connections.
 *
 *                              | no keys             | keys, and plain connections | keys, and only TLS
 *   without credentials        | plain               | plain                       | refused: a login is needed
 *   credentials                | refused, see below  | TLS                         | TLS
 *
 * With credentials, an open server is only used while the cluster becomes secure, and gets no proof.
 */

import { partsOf, tlsNameOf } from "../../core/access/server-names.ts";
import { LOGIN_ADVICE } from "../../core/access/table.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { Credentials } from "../../core/ports.ts";
import type { FetchRequest } from "./fetch-options.ts";
import { fetchFrom, postAgainIfLost } from "./http-requests.ts";
import { requireOwnListener } from "./owner/owner.ts";
import { findToken, tokenHeaders } from "./owner/tokens.ts";
import { findHttpPort } from "./server-hints.ts";
import type { LinkTls } from "./tcp.ts";

export interface Link {
  /** HOST:PORT of the HTTP port. */
  readonly http: string;
  /** `http://HOST:PORT`, or `https://HOST:PORT` in a secure cluster. */
  readonly origin: string;
  /** The headers that authenticate every request. */
  readonly headers: Readonly<Record<string, string>>;
  /** The name that TLS verifies, as in "dn-3". Undefined in an open cluster. */
  readonly server?: string;
  readonly tls?: LinkTls;
  /** The cluster that a redirect has named (see HttpPort). A link with TLS has none, because the certificate proves it. */
  readonly clusterId?: string | undefined;
}

/**
 * The server at `address`, which may be either of its ports. Undefined if what listens there does not speak HTTP/1.
 * @throws QdfsError ACCESS_DENIED: the cluster is secure and there are no credentials, or the reverse; or like fetch
 */
export async function findLink(address: string, signal: AbortSignal, credentials?: Credentials): Promise<Link | undefined> {
  const port = await findHttpPort(address, signal);
  if (credentials === undefined) {
    if (port?.isPlain === false) throw loginNeeded(address);
  } else {
    if (port?.server !== undefined) return secureLink(port.http, port.server, credentials);
    if (!credentials.allowsOpen?.()) throw notSecure(address);
  }
  if (port === undefined) return undefined;
  for (const listener of new Set([address, port.http])) requireOwnListener(listener);
  return openLink(port.http, port.clusterId);
}

export function openLink(given: string, clusterId?: string): Link {
  const http = findToken(given)?.address;
  if (http === undefined) return { http: given, origin: `http://${given}`, headers: {}, clusterId };
  return {
    http,
    origin: `http://${http}`,
    clusterId,
    get headers() {
      return tokenHeaders(http); // each start of the server has another token
    },
  };
}

/** Creates a TLS link to the server whose certificate has the name `certified`. Throws a TLS-like error if invalid or revoked. */
export function secureLink(http: string, certified: string, credentials: Credentials): Link {
  const server = partsOf(certified)?.server;
  if (server === undefined || credentials.isRevoked(certified))
    throw Object.assign(new Error("a certificate is refused"), { code: server === undefined ? "CERT_INVALID" : "CERT_REVOKED" });
  const tls = { ca: credentials.caOf(certified), serverName: tlsNameOf(certified), rejectUnauthorized: true } as const;
  return { http, origin: `https://${http}`, headers: { authorization: credentials.proofFor(certified) }, server, tls };
}

/** Sends a request to the server of the link. Rejects like fetch. The request may arrive twice (P81). */
export async function ask({ origin, headers, tls }: Link, target: string, asked: FetchRequest): Promise<Response> {
  const send = () => fetchFrom(`${origin}${target}`, { ...asked, headers: { ...headers, ...asked.headers } }, tls);
  return await (asked.method === "POST" ? postAgainIfLost(send) : send());
}

export function loginNeeded(address: string): QdfsError {
  return new QdfsError("ACCESS_DENIED", `this cluster is secure. ${LOGIN_ADVICE}`, { address });
}

export function notSecure(address: string): QdfsError {
  return new QdfsError(
    "ACCESS_DENIED",
    `the server at ${address} is open, but you are logged in to a secure cluster. Nothing was sent to it. Is the address right?`,
    { address },
  );
}
