/** Lets the owner's browser in where a token closes the store: the link `/?key=TOKEN` puts the token into a cookie. */
import type { Owner } from "./owner.ts";

/** Answers the link with a redirect, which keeps the token out of the address bar. Undefined for other requests. */
export function enterWithLink(request: Request, owner: Owner, http: string): Response | undefined {
  const token = new URL(request.url).searchParams.get("key");
  if (!owner.isToken(token)) return undefined;
  const cookie = `${cookieName(Number(http.slice(http.lastIndexOf(":") + 1)))}=${token}; Path=/; HttpOnly; SameSite=Strict`;
  return new Response(null, { status: 303, headers: { location: "/", "referrer-policy": "no-referrer", "set-cookie": cookie } });
}

export function cookieToken(request: Request, port: number): string | undefined {
  return new Bun.CookieMap(request.headers.get("cookie") ?? "").get(cookieName(port)) ?? undefined;
}

/** Browsers share cookies between all ports of a host. */
function cookieName(port: number): string {
  return `qdfs-owner-${port}`;
}
