/**
 * Which requests the page's server answers. An open cluster trusts everybody who reaches it. But any web site that somebody
 * visits could send requests from their browser. These must be refused.
 */
import { isIP } from "node:net";
import { QdfsError } from "../base/errors.ts";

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
 * Browsers say where a request comes from. They leave out Sec-Fetch-Site if the page came over plain HTTP from another machine.
 * But they send Origin with every change, and with whatever another site may read.
 * @throws QdfsError ACCESS_DENIED
 */
export function checkOrigin(request: Request): void {
  const site = request.headers.get("sec-fetch-site");
  const origin = request.headers.get("origin");
  const isReading = methodOf(request) === "GET";
  // A proxy with TLS may be in front of this server. So only the hosts are compared.
  const isOwn = origin === null ? isReading || site === "same-origin" : URL.parse(origin)?.host === new URL(request.url).host;
  // "none": somebody typed the address.
  if (isOwn && (site === null || site === "same-origin" || (isReading && site === "none"))) return;
  throw new QdfsError(
    "ACCESS_DENIED",
    "only the page of this server may do this, and no other web site. In scripts, use the qdfs command",
  );
}
