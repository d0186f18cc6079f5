/**
 * The sessions of those who sign in through an OpenID Connect provider or an LDAP directory. No session is stored, and using one
 * calls neither the provider nor the directory.
 *
 * A session's token says who has signed in. Its access key, its secret and the signature of its cookie are separate parts of one
 * HMAC of that token, so a link or temporary credentials do not open the web console. The key of the HMAC derives from a stored
 * random salt, and not from a password, which the holder of a session could guess offline.
 */
import { createHmac } from "node:crypto";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { isSameSecret } from "../../core/base/same-secret.ts";
import { signingTimeMs } from "../../core/cluster/time/running-time.ts";
import type { Clock } from "../../core/ports.ts";
import { S3Error } from "../s3-protocol/s3-error.ts";
import { credentialsIn, expiredSession, type Identity, type Session, type TemporaryCredentials } from "./sessions.ts";
import type { KnownUser, UserDirectory } from "./user-directory.ts";
import type { UserRegister } from "./users/register.ts";

export const CONSOLE_SESSION_MS: number = 12 * 3_600_000;
/** Programs that were written for MinIO may ask for up to a year. They get `max-session`, and the answer tells them so. */
export const ASKED_SEC_MAX: number = 365 * 24 * 3_600;
export const NO_ACCOUNT = "This cluster has no account for users yet. Creating a policy or a user creates it.";
const KNOWN_MAX = 10_000;

export interface SessionSource {
  users(): Promise<UserDirectory>;
  register(): Pick<UserRegister, "change"> | undefined;
  /** The secret of the account `s3-users`. It is empty in an open cluster. */
  secret(): string;
}

export interface SignedIdentity<SignIn> extends Identity {
  readonly caller: KnownUser;
  readonly session: Session;
  readonly signIn: SignIn;
}

/** What differs between the ways of signing in. */
export interface SessionKind<SignIn> {
  /** Undefined: this is not a token. The result has not been verified. */
  parse(token: string): SignIn | undefined;
  /** The key of the HMAC. Undefined: no session is valid. @throws S3Error InvalidToken */
  keyOf(signIn: SignIn, users: UserDirectory): string | undefined;
  /** The rights that a verified sign-in has now. @throws S3Error InvalidToken: the session has ended */
  identityOf(signIn: SignIn, users: UserDirectory): Omit<SignedIdentity<SignIn>, "secret">;
}

interface Verified<SignIn> {
  readonly token: string;
  readonly identity: SignedIdentity<SignIn>;
}

type Secrets = Readonly<Record<"accessKey" | "secretKey" | "cookieSignature", string>>;

export class SignedSessions<SignIn extends { readonly untilMs: number }> {
  readonly #kind: SessionKind<SignIn>;
  readonly #clock: Clock;
  /** Verified credentials by access key. Each change of the users, such as a revocation, begins an empty cache. */
  readonly #known = new WeakMap<UserDirectory, BoundedCache<string, Verified<SignIn>>>();

  constructor(kind: SessionKind<SignIn>, clock: Clock) {
    this.#kind = kind;
    this.#clock = clock;
  }

  credentialsFor(signIn: SignIn, sessionToken: string, users: UserDirectory): TemporaryCredentials {
    const { accessKey, secretKey } = this.#secretsOf(signIn, sessionToken, users);
    return { accessKey, secretKey, sessionToken, untilMs: signIn.untilMs };
  }

  cookieFor(signIn: SignIn, token: string, users: UserDirectory): string {
    return `${token}.${this.#secretsOf(signIn, token, users).cookieSignature}`;
  }

  /** Undefined: the cookie is not valid, or its session has ended. */
  identifyCookie(cookie: string, users: UserDirectory): SignedIdentity<SignIn> | undefined {
    const [, token = "", signature = ""] = /^([^.]+)\.(.+)$/.exec(cookie) ?? [];
    try {
      const identity = this.#verify(token, "cookieSignature", signature, users);
      return signingTimeMs(this.#clock) > identity.session.untilMs ? undefined : identity;
    } catch (error) {
      if (error instanceof S3Error) return undefined;
      throw error;
    }
  }

  /** @throws S3Error InvalidToken, ExpiredToken */
  identify(accessKey: string, token: string, nowMs: number, users: UserDirectory): SignedIdentity<SignIn> {
    let known = this.#known.get(users)?.get(accessKey);
    if (known?.token !== token) {
      known = { token, identity: this.#verify(token, "accessKey", accessKey, users) };
      if (!this.#known.has(users)) this.#known.set(users, new BoundedCache(KNOWN_MAX));
      this.#known.get(users)?.set(accessKey, known);
    }
    if (nowMs > known.identity.session.untilMs) throw expiredSession();
    return known.identity;
  }

  #verify(token: string, kind: keyof Secrets, proof: string, users: UserDirectory): SignedIdentity<SignIn> {
    const sent = this.#kind.parse(token);
    if (sent === undefined) throw notValid();
    const secrets = this.#secretsOf(sent, token, users);
    if (!isSameSecret(proof, secrets[kind])) throw notValid();
    return { ...this.#kind.identityOf(sent, users), secret: secrets.secretKey };
  }

  #secretsOf(signIn: SignIn, token: string, users: UserDirectory): Secrets {
    const key = this.#kind.keyOf(signIn, users);
    if (key === undefined) throw notValid();
    const digits = createHmac("sha512", key).update(`qdfs provider session\n${token}`).digest("hex");
    return { ...credentialsIn(digits), cookieSignature: digits.slice(16, 64) };
  }
}

/** When a session ends that may last `sessionMsMax`. In whole seconds, as STS reports it. */
export function endOf(
  { sessionMsMax }: { readonly sessionMsMax: number },
  { atMs, untilMs }: { readonly atMs: number; readonly untilMs: number },
): number {
  return Math.floor(Math.min(untilMs, atMs + sessionMsMax) / 1_000) * 1_000;
}

function notValid(): S3Error {
  return new S3Error(
    "InvalidToken",
    "The token is not that of this access key, or the configuration of its provider has changed.",
  );
}
