/**
 * Signs browsers in with an access key and its secret: the root key, or that of a user or a service account. Used for the web
 * console of `qdfs up --host`, which others can reach.
 *
 * A session is a cookie that is signed with the secret of its key. So every machine of a cluster accepts it without shared
 * state, and it ends when the key is changed, disabled or removed.
 *
 * The cookie has the access key and an expiry time, and is signed with HMAC-SHA256. For a user, the signature also covers its ID
 * and a counter that rises when it is disabled, so enabling or recreating the user revives no session.
 */

import { createHash, createHmac } from "node:crypto";
import { QdfsError } from "../../../core/base/errors.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { isSameSecret } from "../../../core/base/same-secret.ts";
import { userAuthor } from "../../../core/cluster/user-authors.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { Arrival } from "../../iam/condition-values.ts";
import type { KnownUser } from "../../iam/user-directory.ts";
import type { GatewayAuthority } from "../../s3/gateway/gateway.ts";
import type { RequestRecord } from "../../s3/log/request-record.ts";
import { parseRequest } from "../../s3-protocol/request.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import type { OwnGateway } from "../requests/call.ts";
import { checkOrigin } from "./access.ts";
import { SECRET_DIGITS, SIGNED_IN_MS, sessionCookie, sessionOf } from "./sign-in.ts";
import { SignInLimit } from "./sign-in-limit.ts";
import { SignedInUser } from "./signed-in-user.ts";

/** How many sessions that were signed out are remembered, so that a copy of their cookie is refused. */
const SIGNED_OUT_MAX = 10_000;
/** How many cookies are remembered as already counted by the sign-in limit. */
const COUNTED_MAX = 20_000;
/** The access key in base64url, the time of expiry, a random ID, and the signature of those three. */
const SESSION = /^(([\w-]+)\.(\d{1,15})\.([0-9a-f]+))\.([\w-]+)$/;

/** Who has an access key. `user` is undefined for the root key. */
interface Holder {
  readonly user: KnownUser | undefined;
  readonly secret: string;
}

export class KeySignIn {
  readonly #gateway: OwnGateway;
  readonly #authority: GatewayAuthority;
  readonly #runtime: Pick<Runtime, "clock" | "random">;
  readonly #limit: SignInLimit;
  /** A bounded set of session IDs. */
  readonly #signedOut = new BoundedCache<string, number>(SIGNED_OUT_MAX);
  /** A bounded set of the hashes of cookies. */
  readonly #counted = new BoundedCache<string, number>(COUNTED_MAX);

  /** `gateway` has the root key. */
  constructor(gateway: OwnGateway, authority: GatewayAuthority, runtime: Pick<Runtime, "clock" | "random">) {
    this.#gateway = gateway;
    this.#authority = authority;
    this.#runtime = runtime;
    this.#limit = new SignInLimit(runtime.clock);
  }

  /**
   * Answers the calls that sign in and out. Undefined: this is another request.
   * @throws QdfsError ACCESS_DENIED, OVERLOADED, and what `body` throws; S3Error ServiceUnavailable
   */
  async answer(
    request: Request,
    address: string,
    body: () => Promise<Uint8Array>,
    record?: RequestRecord,
  ): Promise<Response | undefined> {
    const { pathname } = new URL(request.url);
    if (request.method !== "POST" || !["/api/sign-in", "/api/sign-out"].includes(pathname)) return undefined;
    checkOrigin(request);
    const session =
      pathname === "/api/sign-in"
        ? await this.#signIn(request, address, await body(), record)
        : await this.#signOut(request, record);
    // Without a path, browsers send the cookie only to the directory of this call, under whatever sub-path a proxy serves it.
    const cookie = sessionCookie(request, session, session === "" ? 0 : SIGNED_IN_MS, undefined);
    return Response.json({}, { headers: { "set-cookie": cookie, "cache-control": "no-store" } });
  }

  /**
   * Requires a valid session, and returns its user, or undefined for the root key.
   * @throws QdfsError ACCESS_DENIED with `needsKey`, which makes the web console show its sign-in form; OVERLOADED
   */
  async check(request: Request, address: string, record?: RequestRecord): Promise<SignedInUser | undefined> {
    const cookie = sessionOf(request);
    const arrival = this.arrivalOf(request, address);
    const session = await this.#verify(cookie, record);
    this.#count(cookie, arrival.address, session !== undefined);
    if (session === undefined) throw notSignedIn();
    const { accessKey, user, secret } = session;
    if (user === undefined) return undefined;
    // That call checks the current secret key, which a stolen session could otherwise guess.
    if (new URL(request.url).pathname === "/api/own-secret") this.#limit.attemptChange(accessKey);
    const { endpoint, region } = this.#gateway;
    const current = async (): Promise<KnownUser> => {
      const again = await this.#verify(cookie);
      if (again?.user === undefined) throw notSignedIn();
      return again.user;
    };
    return new SignedInUser({
      authority: this.#authority,
      clock: this.#authority.clock,
      arrival,
      caller: user,
      gateway: { endpoint, region, accessKey, secretKey: secret, expiresAtMs: user.serviceAccount?.expiresAtMs },
      current,
    });
  }

  async #signIn(request: Request, address: string, body: Uint8Array, record?: RequestRecord): Promise<string> {
    const form = new URLSearchParams(new TextDecoder().decode(body));
    const [accessKey, typed] = [form.get("accessKey")?.trim() ?? "", form.get("secretKey") ?? ""];
    const takeBack = this.#limit.attempt(this.arrivalOf(request, address).address, accessKey);
    const holder = await this.#holderOf(accessKey);
    this.#recordKey(record, accessKey);
    // A pasted secret often has a space at its end, but a user's secret may also really have one.
    const matches = [typed, typed.trim()].map((one) => isSameSecret(one, holder?.secret ?? ""));
    if (holder === undefined || !matches.includes(true))
      throw new QdfsError("ACCESS_DENIED", "The access key or the secret key is wrong.");
    takeBack();
    if (record !== undefined) record.who = this.#nameOf(holder);
    const { clock, random } = this.#runtime;
    const untilMs = Math.floor(clock.wallMs()) + SIGNED_IN_MS;
    const claims = [Buffer.from(accessKey).toString("base64url"), untilMs, random.hex(SECRET_DIGITS)].join(".");
    const cookie = `${claims}.${signatureOf(claims, holder)}`;
    this.#counted.set(hashOf(cookie), 1);
    return cookie;
  }

  /**
   * A cookie is signed with the secret, so trying one is a guess at that secret. Each new cookie therefore counts as a sign-in.
   * It counts only once, so that an ended session does not use up the limit, and a running one is not stopped by it.
   * @throws QdfsError OVERLOADED
   */
  #count(cookie: string, address: string, isValid: boolean): void {
    const encodedKey = SESSION.exec(cookie)?.[2];
    const hash = hashOf(cookie);
    if (encodedKey === undefined || this.#counted.get(hash)) return;
    const takeBack = this.#limit.attempt(address, Buffer.from(encodedKey, "base64url").toString());
    if (isValid) takeBack();
    this.#counted.set(hash, 1);
  }

  /** Only valid sessions are remembered, or anybody could push the others out. The browser always loses its cookie. */
  async #signOut(request: Request, record?: RequestRecord): Promise<string> {
    const session = await this.#verify(sessionOf(request), record).catch((error: unknown) => {
      if (!(error instanceof S3Error)) throw error;
    });
    if (session) this.#signedOut.set(session.id, 1);
    return "";
  }

  async #verify(
    cookie: string,
    record?: RequestRecord,
  ): Promise<(Holder & { readonly accessKey: string; readonly id: string }) | undefined> {
    const [, claims, encodedKey = "", untilMs, id = "", signature = ""] = SESSION.exec(cookie) ?? [];
    if (claims === undefined || this.#runtime.clock.wallMs() >= Number(untilMs) || this.#signedOut.get(id)) return undefined;
    const accessKey = Buffer.from(encodedKey, "base64url").toString();
    const holder = await this.#holderOf(accessKey);
    this.#recordKey(record, accessKey);
    if (holder === undefined || !isSameSecret(signature, signatureOf(claims, holder))) return undefined;
    if (record !== undefined) record.who = this.#nameOf(holder);
    return { ...holder, accessKey, id };
  }

  #recordKey(record: RequestRecord | undefined, accessKey: string): void {
    if (record !== undefined && this.#authority.callers.isAccessKey(accessKey)) record.accessKey = accessKey;
  }

  /** The root key needs no look-up, so that an operator can sign in to a cluster that is down. Other S3 keys cannot sign in. */
  async #holderOf(accessKey: string): Promise<Holder | undefined> {
    if (isSameSecret(accessKey, this.#gateway.accessKey)) return { user: undefined, secret: this.#gateway.secretKey };
    try {
      const { caller } = await this.#authority.callers.identify(accessKey);
      return caller.kind === "user" ? { user: caller, secret: caller.secret } : undefined;
    } catch (error) {
      if (error instanceof S3Error && error.code === "InvalidAccessKeyId") return undefined;
      throw error;
    }
  }

  /** The same name as in the records of S3 requests. */
  #nameOf({ user }: Holder): string {
    return user === undefined ? this.#authority.nameOfKey(this.#gateway.accessKey) : userAuthor(user.name);
  }

  /** Bun does not report the version of TLS, and accepts none below 1.2. */
  arrivalOf(request: Request, address: string): Arrival {
    const tlsVersion = request.url.startsWith("https:") ? "1.2" : undefined;
    return this.#authority.arrivalOf(parseRequest("GET", "/", [...request.headers].flat()), { address, tlsVersion });
  }
}

function signatureOf(claims: string, { user, secret }: Holder): string {
  return createHmac("sha256", secret)
    .update(`web console session\n${user?.sessionBinding ?? ""}\n${claims}`)
    .digest("base64url");
}

function hashOf(cookie: string): string {
  return createHash("sha256").update(cookie).digest("base64url");
}

function notSignedIn(): QdfsError {
  return new QdfsError("ACCESS_DENIED", "You are not signed in.", { needsKey: true });
}
