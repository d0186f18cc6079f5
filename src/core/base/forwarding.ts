/** The headers in which a reverse proxy says for whom it asks. Anybody can send them, so they prove nothing. Pure. */

/** Returns the value of a request's header, given its name in lower case. */
export type HeaderReader = (name: string) => string | readonly string[] | null | undefined;

const FORWARDING_HEADERS: readonly string[] = ["forwarded", "x-forwarded-for", "x-forwarded-proto", "x-real-ip"];

/** Whether a proxy asks for somebody else. Such a request is never local, even if the proxy runs on this machine. */
export function isForwarded(header: HeaderReader): boolean {
  return FORWARDING_HEADERS.some((name) => (header(name) ?? undefined) !== undefined);
}
