/** Whether the browser's machine can use an address of S3. */
import { isLoopback } from "../../../core/base/units.ts";

/**
 * The S3 endpoint as a client on the browser's machine reaches it. A gateway that listens on all addresses is reached under the
 * host name of the web console. Empty if a proxy is in between: the browser is elsewhere and the gateway listens on loopback,
 * or only the console has HTTPS.
 */
export function reachableEndpoint(endpoint: string, page: Pick<URL, "hostname" | "protocol">): string {
  if (isLocalUrl(endpoint) && !isLocalUrl(`http://${page.hostname}`)) return "";
  const guessed = endpoint.replace(/(?<=\/\/)(0\.0\.0\.0|\[::\])(?=:)/, page.hostname);
  return guessed !== endpoint && !endpoint.startsWith("https:") && page.protocol === "https:" ? "" : guessed;
}

export function isLocalUrl(url: string): boolean {
  return isLoopback(URL.parse(url)?.hostname.replace(/^\[|\]$/g, "") ?? "");
}
