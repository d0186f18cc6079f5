/** Signs browsers in with the S3 access key and secret. Used for the web console of `qdfs up --host`, which others can reach. */
import { QdfsError } from "../base/errors.ts";
import { isSameSecret } from "../base/same-secret.ts";
import type { AccessKey } from "../buckets/open-keys.ts";
import type { Clock, Random } from "../ports.ts";
import { checkOrigin } from "./access.ts";
import { SECRET_DIGITS, SIGNED_IN_MS, sessionCookie, sessionOf } from "./sign-in.ts";

/** The maximum number of sessions. A further sign-in ends the oldest one. */
const SESSIONS_MAX = 1_000;

export class KeySignIn {
  readonly #key: AccessKey;
  readonly #random: Random;
  readonly #clock: Clock;
  /** The expiry time of each session. Sessions live only in memory, so a restart with a new key ends them all. */
  readonly #sessions = new Map<string, number>();

  constructor(key: AccessKey, random: Random, clock: Clock) {
    this.#key = key;
    this.#random = random;
    this.#clock = clock;
  }

  /** The user name that the web console shows as signed in. */
  get user(): string {
    return this.#key.accessKey;
  }

  /**
   * Answers the calls that sign in and out. Undefined: this is another request.
   * @throws QdfsError ACCESS_DENIED, and what `body` throws
   */
  async answer(request: Request, body: () => Promise<Uint8Array>): Promise<Response | undefined> {
    const { pathname } = new URL(request.url);
    if (request.method !== "POST" || !["/api/sign-in", "/api/sign-out"].includes(pathname)) return undefined;
    checkOrigin(request);
    const cookie = pathname === "/api/sign-in" ? this.#signIn(request, await body()) : this.#signOut(request);
    return Response.json({}, { headers: { "set-cookie": cookie, "cache-control": "no-store" } });
  }

  /**
   * Requires a valid session. @throws QdfsError ACCESS_DENIED with `needsKey`, which makes the web console show its sign-in form
   */
  check(request: Request): void {
    if (this.#clock.monotonicMs() < (this.#sessions.get(sessionOf(request)) ?? 0)) return;
    throw new QdfsError("ACCESS_DENIED", "You are not signed in.", { needsKey: true });
  }

  #signIn(request: Request, body: Uint8Array): string {
    const form = new URLSearchParams(new TextDecoder().decode(body));
    const matches = (["accessKey", "secretKey"] as const).map((name) =>
      isSameSecret(form.get(name)?.trim() ?? "", this.#key[name]),
    );
    if (matches.includes(false)) throw new QdfsError("ACCESS_DENIED", "The access key or the secret key is wrong.");
    const [oldest] = this.#sessions.keys();
    if (oldest !== undefined && this.#sessions.size >= SESSIONS_MAX) this.#sessions.delete(oldest);
    const session = this.#random.hex(SECRET_DIGITS);
    this.#sessions.set(session, this.#clock.monotonicMs() + SIGNED_IN_MS);
    return sessionCookie(request, session, SIGNED_IN_MS);
  }

  #signOut(request: Request): string {
    this.#sessions.delete(sessionOf(request));
    return sessionCookie(request, "", 0);
  }
}
