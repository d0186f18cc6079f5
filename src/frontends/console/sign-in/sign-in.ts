/**
 * Signs one browser in with a one-time link. `qdfs console` needs this because it acts with the permissions of the person who
 * runs it, and not every system can tell which user has connected to its port.
 */
import { QdfsError } from "../../../core/base/errors.ts";
import { isSameSecret } from "../../../core/base/same-secret.ts";
import type { Clock, Random } from "../../../core/ports.ts";

export const SECRET_DIGITS = 32;
export const SIGNED_IN_MS = 12 * 3_600_000;
const HELP = "Run qdfs console again, and open the link that it prints. A link works once, and for twelve hours";

export class SignIn {
  /** The secret in the sign-in link `/?key=KEY`. */
  readonly key: string;
  readonly #session: string;
  readonly #clock: Clock;
  /** When the session ends; undefined: the link was not used yet. */
  #untilMs: number | undefined;

  constructor(random: Random, clock: Clock) {
    this.key = random.hex(SECRET_DIGITS);
    this.#session = random.hex(SECRET_DIGITS);
    this.#clock = clock;
  }

  /**
   * Answers the sign-in link with a cookie and a redirect, or returns undefined for any other request. The browser that is
   * already signed in may open the link again.
   */
  enter(request: Request): Response | undefined {
    const url = new URL(request.url);
    const key = url.searchParams.get("key");
    if (url.pathname !== "/" || key === null) return undefined;
    // Redirect, to keep the key out of the browser's history.
    const headers = { location: "/", "referrer-policy": "no-referrer" };
    if (this.#isSignedIn(request)) return new Response(undefined, { status: 303, headers });
    if (this.#untilMs !== undefined || !isSameSecret(key, this.key))
      return new Response(`This link was used before. ${HELP}.\n`, { status: 401 });
    this.#untilMs = this.#clock.monotonicMs() + SIGNED_IN_MS;
    const cookie = sessionCookie(request, this.#session, SIGNED_IN_MS, "/");
    return new Response(undefined, { status: 303, headers: { ...headers, "set-cookie": cookie } });
  }

  /** @throws QdfsError ACCESS_DENIED */
  check(request: Request): undefined {
    if (!this.#isSignedIn(request)) throw new QdfsError("ACCESS_DENIED", `You are not signed in. ${HELP}.`);
  }

  #isSignedIn(request: Request): boolean {
    return isSameSecret(sessionOf(request), this.#session) && this.#clock.monotonicMs() < (this.#untilMs ?? 0);
  }
}

/** The value of Set-Cookie that begins a session, or ends it if `lastsMs` is 0. */
export function sessionCookie(
  request: Request,
  session: string,
  lastsMs: number,
  path: string | undefined,
  prefix?: string,
): string {
  const url = new URL(request.url);
  const isHttps = url.protocol === "https:" || request.headers.get("origin")?.startsWith("https:");
  const scope = `Max-Age=${lastsMs / 1_000}${path === undefined ? "" : `; Path=${path}`}`;
  return `${cookieName(url, prefix)}=${session}; ${scope}; HttpOnly; SameSite=Strict${isHttps ? "; Secure" : ""}`;
}

/** The session in a request's cookie; "": none. */
export function sessionOf(request: Request, prefix?: string): string {
  const name = cookieName(new URL(request.url), prefix);
  return new Bun.CookieMap(request.headers.get("cookie") ?? "").get(name) ?? "";
}

/** The cookie's name includes the port, because browsers share cookies between all ports of a host. */
function cookieName({ port }: URL, prefix = "qdfs"): string {
  return `${prefix}-${port}`;
}
