/** Sends a person who opens the S3 port in a browser to the web console, as MinIO does. Pure. */
import type { IncomingMessage } from "node:http";

export interface RedirectOptions {
  readonly consoleAt?: { readonly port: number } | undefined;
  readonly consoleUrl?: string | false | undefined;
  readonly domain?: string | undefined;
  readonly tls?: object | undefined;
}

/** Returns undefined for requests that S3 must answer. On the virtual host of a bucket, "/" is its listing or its website. */
export function consoleLocation(
  { method, url, headers }: Pick<IncomingMessage, "method" | "url" | "headers">,
  { consoleAt, consoleUrl, domain, tls }: RedirectOptions,
): string | undefined {
  if (url !== "/" || method !== "GET" || headers.authorization !== undefined || !consoleAt || consoleUrl === false)
    return undefined;
  if (!headers.accept?.includes("text/html") || !headers["user-agent"]?.includes("Mozilla")) return undefined;
  const host = URL.parse(`http://${headers.host ?? ""}`)?.hostname;
  const domains = domain?.toLowerCase().split(",") ?? [];
  if (host === undefined || domains.some((name) => host.includes(`.${name.trim()}`))) return undefined;
  return consoleUrl ?? (consoleAt.port === 0 ? undefined : `${tls ? "https" : "http"}://${host}:${consoleAt.port}/`);
}
