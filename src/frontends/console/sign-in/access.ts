/**
 * Protects the web console against CSRF and DNS rebinding. An open cluster trusts its owner's browser, so requests that another
 * web site makes through that browser must be refused.
 */
import { isIP } from "node:net";
import { QdfsError } from "../../../core/base/errors.ts";

/** HEAD is answered like GET. The server leaves out the body. */
export function methodOf({ method }: Request): string {
  return method === "HEAD" ? "GET" : method;
}

/**
 * A web site can make its own name point to our address (DNS rebinding). Then the browser takes us for a part of that site. But
 * it sends the site's name as Host. So only names that we know are answered, and all IP addresses, because they cannot be
 * redirected.
 * @throws QdfsError ACCESS_DENIED
 */
export function checkHost(request: Request, names: ReadonlySet<string>): void {
  const { hostname } = new URL(request.url); // Bun takes it from the Host header
  const host = hostname.replace(/^\[(.*)\]$/, "$1");
  if (host === "localhost" || isIP(host) !== 0 || names.has(host)) return;
  const why = `this server does not know that it is called ${host}. Use its IP address, or start it with --advertise-http ${host}:PORT`;
  throw new QdfsError("ACCESS_DENIED", why);
}

/**
 * Refuses cross-site requests. Browsers omit Sec-Fetch-Site over plain HTTP to another machine, but they send Origin with every
 * request that changes something, and with any that another site could read. @throws QdfsError ACCESS_DENIED
 */
export function checkOrigin(request: Request): void {
  const site = request.headers.get("sec-fetch-site");
  const origin = request.headers.get("origin");
  const isReading = methodOf(request) === "GET";
  // Scripts cannot set this header, and it stays true when a reverse proxy changes the Host header.
  if (site === "same-origin") return;
  const { host } = new URL(request.url);
  // Compare only the hosts, not the schemes, because a reverse proxy may terminate TLS.
  const isSameOrigin = origin === null ? isReading : URL.parse(origin)?.host === host;
  // Sec-Fetch-Site is "none" if the user typed the address.
  if (isSameOrigin && (site === null || (isReading && site === "none"))) return;
  const advice =
    site === null && origin !== null
      ? `The request came from ${origin}, but its Host header is ${host}. A reverse proxy must pass that header on with its port (nginx: proxy_set_header Host $http_host)`
      : "In scripts, use the qdfs command";
  throw new QdfsError("ACCESS_DENIED", `only the page of this server may do this, and no other web site. ${advice}`);
}
