/**
 * Signs browsers in to the web console of `qdfs up --host`, which others can reach: with the root key, with the key of a user or
 * a service account, with a name and a password of the LDAP directory, or through an identity provider (code-flow.ts). LdapSignOn
 * and SingleSignOn make and check the cookies of the last two.
 *
 * The session of a key is a cookie that is signed with its secret. So every machine of a cluster accepts it without shared
 * state, and it ends when the key is changed, disabled or removed.
 *
 * The cookie has the access key and an expiry time, and is signed with HMAC-SHA256. For a user, the signature also covers its ID
 * and a counter that rises when it is disabled, so enabling or recreating the user revives no session.
 */

import { createHash, createHmac } from "node:crypto";
import { QdfsError } from "../../../core/base/errors.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { isSameSecret } from "../../../core/base/same-secret.ts";
import { signingTimeMs } from "../../../core/cluster/time/running-time.ts";
import { userAuthor } from "../../../core/cluster/user-authors.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { Arrival } from "../../iam/condition-values.ts";
import { LDAP_TOKEN_PREFIX } from "../../iam/ldap/session-token.ts";
import { SESSION_TOKEN_PREFIX, type SignIn } from "../../iam/oidc/session-token.ts";
import { SignInLimit } from "../../iam/sign-in-limit.ts";
import type { KnownUser, UserDirectory } from "../../iam/user-directory.ts";
import type { GatewayAuthority } from "../../s3/gateway/gateway.ts";
import type { RequestRecord } from "../../s3/log/request-record.ts";
import { parseRequest } from "../../s3-protocol/request.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import type { SignInMethods, TemporaryKey } from "../models/model.ts";
import type { OwnGateway, ProviderSession } from "../requests/call.ts";
import { checkOrigin } from "./access.ts";
import { CodeFlow, FLOW_MS, type Redirect } from "./code-flow.ts";
import { rethrowWithSummary } from "./refusal-summary.ts";
import { SECRET_DIGITS, SIGNED_IN_MS, sessionCookie, sessionOf } from "./sign-in.ts";
import { SignedInUser } from "./signed-in-user.ts";

/** How many sessions that were signed out are remembered, so that a copy of their cookie is refused. */
const SIGNED_OUT_MAX = 10_000;
/** How many cookies are remembered as already counted by the sign-in limit. */
const COUNTED_MAX = 20_000;
/** The access key in base64url, the time of expiry, a random ID, and the signature of those three. */
const SESSION = /^(([\w-]+)\.(\d{1,15})\.([0-9a-f]+))\.([\w-]+)$/;

const FLOW_COOKIE = "qdfs-flow";
const SIGNING_CALL = /^POST \/api\/sign-(in|out)(-start)?$/;

/** Who has an access key. `user` is undefined for the root key. */
interface Holder {
  readonly user: KnownUser | undefined;
  readonly secret: string;
}

interface Verified extends Holder {
  readonly accessKey: string;
  readonly id: string;
  /** Only the session of a provider or the directory has this. Its `accessKey` is the person's name, and it has no secret. */
  readonly providerSession?: ProviderSession;
}

export class SharedSignIn {
  readonly #gateway: OwnGateway;
  readonly #authority: GatewayAuthority;
  readonly #runtime: Pick<Runtime, "clock" | "random">;
  readonly #limit: SignInLimit;
  readonly #codeFlow: CodeFlow;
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
    this.#codeFlow = new CodeFlow(authority.callers.sso, { clock: authority.clock, random: runtime.random });
  }

  /**
   * Answers the calls that sign in and out. Undefined: this is another request.
   * @throws QdfsError ACCESS_DENIED, OVERLOADED, and what `body` throws; S3Error
   */
  async answer(
    request: Request,
    address: string,
    body: () => Promise<Uint8Array>,
    record?: RequestRecord,
  ): Promise<Response | undefined> {
    const call = `${request.method} ${new URL(request.url).pathname}`;
    if (call === "GET /api/sign-in-methods") {
      const hasDirectory = this.#authority.callers.ldap !== undefined;
      return withCookies({ providers: this.#codeFlow.buttons, hasDirectory } satisfies SignInMethods);
    }
    if (!SIGNING_CALL.test(call)) return undefined;
    checkOrigin(request);
    // Without a path, browsers send a cookie only to the directory of this call, under whatever sub-path a proxy serves it.
    const cookie = (value: string, lastsMs: number, prefix?: string): string =>
      sessionCookie(request, value, lastsMs, undefined, prefix);
    if (call === "POST /api/sign-out") return withCookies({}, cookie(await this.#signOut(request, record), 0));
    const form = new URLSearchParams(new TextDecoder().decode(await body()));
    if (call === "POST /api/sign-out-start") return withCookies({ url: await this.#codeFlow.signOutUrl(form) });
    const redirect = (to: Redirect): Response => withCookies({ url: to.url }, cookie(to.cookie, FLOW_MS, FLOW_COOKIE));
    if (call === "POST /api/sign-in-start")
      return redirect(await this.#codeFlow.start(form, request.headers.get("origin")).catch(rethrowWithSummary));
    const arrival = this.arrivalOf(request, address);
    if (!form.has("state")) return withCookies({}, cookie(await this.#signInWithForm(form, arrival, record), SIGNED_IN_MS));
    const signIn = await this.#codeFlow.finish(form, sessionOf(request, FLOW_COOKIE), arrival).catch(rethrowWithSummary);
    if ("url" in signIn) return redirect(signIn);
    recordSubject(record, signIn);
    if (record !== undefined) record.value = `policies=${signIn.policies}`;
    return withCookies({}, cookie(await this.#authority.callers.sso.cookieFor(signIn), SIGNED_IN_MS), cookie("", 0, FLOW_COOKIE));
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
    const { accessKey, user, secret, providerSession } = session;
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
      gateway: {
        endpoint,
        region,
        accessKey,
        secretKey: secret,
        expiresAtMs: user.serviceAccount?.expiresAtMs,
        providerSession,
      },
      current,
      findIn: (users, nowMs) =>
        providerSession === undefined ? users.get(accessKey, nowMs) : this.#ofCookie(cookie, users)?.user,
    });
  }

  /** A key is tried first, so that the root key works while the directory is down. A person may have the name of a key. */
  async #signInWithForm(form: URLSearchParams, arrival: Arrival, record?: RequestRecord): Promise<string> {
    const [accessKey, typed] = [form.get("accessKey")?.trim() ?? "", form.get("secretKey") ?? ""];
    const takeBack = this.#limit.attempt(arrival.address, accessKey);
    const holder = await this.#holderOf(accessKey);
    // A pasted secret often has a space at its end, but a user's secret may also really have one.
    const matches = [typed, typed.trim()].map((one) => isSameSecret(one, holder?.secret ?? ""));
    const isOfKey = holder !== undefined && matches.includes(true);
    const cookie = isOfKey
      ? this.#cookieOfKey(accessKey, holder, record)
      : await this.#cookieOfPerson(accessKey, typed, arrival, record).catch((error: unknown) => {
          this.#recordKey(record, accessKey);
          throw error;
        });
    takeBack();
    return cookie;
  }

  /** The refusal is the same whether or not a key or a person has this name. */
  async #cookieOfPerson(name: string, password: string, arrival: Arrival, record?: RequestRecord): Promise<string> {
    const {
      callers: { ldap },
      clock,
    } = this.#authority;
    if (ldap === undefined) throw new QdfsError("ACCESS_DENIED", "The access key or the secret key is wrong.");
    const untilMs = Math.floor(signingTimeMs(clock)) + SIGNED_IN_MS;
    const signIn = await ldap.signIn({ name, password, untilMs }, arrival).catch((error: unknown) => {
      throw error instanceof S3Error && error.code === "InvalidParameterValue"
        ? new QdfsError("ACCESS_DENIED", error.message)
        : error;
    });
    recordSubject(record, signIn);
    return await ldap.cookieFor(signIn);
  }

  #cookieOfKey(accessKey: string, holder: Holder, record?: RequestRecord): string {
    this.#recordKey(record, accessKey);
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

  async #verify(cookie: string, record?: RequestRecord): Promise<Verified | undefined> {
    if (cookie.startsWith(SESSION_TOKEN_PREFIX) || cookie.startsWith(LDAP_TOKEN_PREFIX))
      return await this.#verifyOfProvider(cookie, record);
    const [, claims, encodedKey = "", untilMs, id = "", signature = ""] = SESSION.exec(cookie) ?? [];
    if (claims === undefined || this.#runtime.clock.wallMs() >= Number(untilMs) || this.#signedOut.get(id)) return undefined;
    const accessKey = Buffer.from(encodedKey, "base64url").toString();
    const holder = await this.#holderOf(accessKey);
    this.#recordKey(record, accessKey);
    if (holder === undefined || !isSameSecret(signature, signatureOf(claims, holder))) return undefined;
    if (record !== undefined) record.who = this.#nameOf(holder);
    return { ...holder, accessKey, id };
  }

  async #verifyOfProvider(cookie: string, record?: RequestRecord): Promise<Verified | undefined> {
    const session = this.#ofCookie(cookie, await this.#authority.callers.usersOfCurrentAccount());
    if (session === undefined || this.#signedOut.get(session.id)) return undefined;
    recordSubject(record, { name: session.accessKey, displayName: session.user?.displayName });
    return session;
  }

  /** The session of a provider or the directory. */
  #ofCookie(cookie: string, users: UserDirectory): Verified | undefined {
    const {
      callers: { sso, ldap },
      clock,
    } = this.#authority;
    const verified = (
      user: KnownUser,
      { id, atMs }: Pick<SignIn, "id" | "atMs">,
      sessionMsMax: number,
      credentials: (untilMs: number) => Promise<TemporaryKey>,
    ): Verified => ({
      user,
      secret: "",
      accessKey: user.name,
      id,
      providerSession: {
        displayName: user.displayName ?? user.name,
        ...(user.person && { isOfDirectory: true }),
        untilMsMax: atMs + sessionMsMax,
        temporaryKey: (lifetimeMs) => credentials(signingTimeMs(clock) + lifetimeMs),
      },
    });
    if (cookie.startsWith(LDAP_TOKEN_PREFIX)) {
      const found = ldap?.identifyCookie(cookie, users);
      return (
        ldap &&
        found &&
        verified(found.caller, found.signIn, ldap.config.sessionMsMax, (untilMs) => ldap.credentialsFor(found.signIn, untilMs))
      );
    }
    const found = sso.identifyCookie(cookie, users);
    const sessionMsMax = (found && sso.providerNamed(found.signIn.provider)?.config.sessionMsMax) ?? 0;
    return found && verified(found.caller, found.signIn, sessionMsMax, (untilMs) => sso.credentialsFor(found.signIn, untilMs));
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

function withCookies(answer: object, ...cookies: readonly string[]): Response {
  const headers = new Headers({ "cache-control": "no-store" });
  for (const cookie of cookies) headers.append("set-cookie", cookie);
  return Response.json(answer, { headers });
}

function recordSubject(record: RequestRecord | undefined, { name, displayName }: Pick<SignIn, "name" | "displayName">): void {
  if (record !== undefined) Object.assign(record, { who: userAuthor(name), displayName });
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
