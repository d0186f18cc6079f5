/**
 * Temporary credentials from STS `AssumeRole`. Nothing is stored: the token holds the parent key, the expiry and the session
 * policy. The session's access key and secret are derived from the token and the parent key's secret. So every gateway can verify
 * them, a modified token yields different credentials, and revoking the parent key revokes its sessions. The parent
 * key can also be that of a user or a service account.
 */

import { createHmac } from "node:crypto";
import * as v from "valibot";
import { dayKeyOf } from "../../core/access/s3-keys.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { isSameSecret } from "../../core/base/same-secret.ts";
import { withoutByteOrderMark } from "../../core/base/text.ts";
import type { Clock, Random } from "../../core/ports.ts";
import { invalidValue, refused, S3Error } from "../s3-protocol/s3-error.ts";
import type { Secret, VerifiedSignature } from "../s3-protocol/secrets.ts";
import type { XmlElements } from "../s3-protocol/xml.ts";
import { type AccessKeys, hasExpired, type KnownKey } from "./access-keys.ts";
import { ACCOUNT, assumedRoleArn, userArn } from "./policy/arn.ts";
import { needsExistingTags, type Policy, parsePolicy } from "./policy/parse.ts";
import { parseUserPolicy } from "./policy/user-dialect.ts";
import type { UserRights } from "./policy/user-rights.ts";
import type { KnownUser, UserDirectory } from "./user-directory.ts";

export const SESSION_SEC = { min: 900, usual: 3_600, max: 7 * 24 * 3_600 } as const;
/** Size limit of a minified session policy. It is part of the token, which must fit into the 16 KiB of request headers. */
export const SESSION_POLICY_BYTES_MAX = 4_096;
/** The same limit as in AWS STS. A longer name is truncated, because it is part of the token. */
const SESSION_NAME_LENGTH_MAX = 64;
const KNOWN_MAX = 2_000;
/** AssumeRole parameters that are accepted but grant nothing: there are no roles, and policies cannot refer to session tags. */
const WITHOUT_EFFECT =
  /^(?:Action|Version|RoleArn|RoleSessionName|ExternalId|SourceIdentity|(?:Tags|TransitiveTagKeys)(?:\..*)?)$/;

const Token = v.object({
  key: v.string(),
  /** For a user or a service account, its `sessionBinding` when the session began. */
  user: v.optional(v.string()),
  day: v.string(),
  untilMs: v.number(),
  nonce: v.string(),
  name: v.optional(v.string()),
  policy: v.optional(v.string()),
});

export interface Session {
  readonly name: string;
  readonly untilMs: number;
  /** The session policy. Undefined: the session has all permissions of its parent key. */
  readonly policy: Policy | undefined;
  readonly needsTags: boolean;
  /** A person has begun the session with their password, and not with a key. */
  readonly isSignIn?: boolean;
}

/** Whether a session acts for a key or a user, or is limited. The unlimited session of a person counts as the person. */
export function isDelegatedSession(session: Session | undefined): boolean {
  return session !== undefined && (!session.isSignIn || session.policy !== undefined);
}

export interface TemporaryCredentials {
  readonly accessKey: string;
  readonly secretKey: string;
  readonly sessionToken: string;
  readonly untilMs: number;
}

/** The key, user or session that a request's credentials belong to. */
export interface Identity {
  /** For a session, the key or user that began it. */
  readonly caller: KnownKey | KnownUser;
  readonly secret: Secret;
  readonly session?: Session | undefined;
}

/** Who has signed a request, and how. A caller that has proved itself without an S3 signature has only its identity. */
export type Signer = Identity & Partial<Pick<VerifiedSignature, "algorithm" | "authType" | "signedAtMs">>;

export class Sessions {
  readonly #keys: AccessKeys;
  readonly #clock: Clock;
  /** Cache of verified sessions, keyed by token. */
  readonly #known = new BoundedCache<string, Session>(KNOWN_MAX);
  /** Each state of the users has its own KnownUser for a key. */
  readonly #ofPeople = new WeakMap<KnownUser, WeakMap<Session, Session>>();

  constructor(keys: AccessKeys, clock: Clock) {
    this.#clock = clock;
    this.#keys = keys;
  }

  /** Undefined: there is no such access key. @throws S3Error InvalidToken, ExpiredToken */
  identify(accessKey: string, token: string | undefined, nowMs: number, users: UserDirectory): Identity | undefined {
    const own = this.#keys.get(accessKey) ?? this.#userWith(accessKey, users);
    if (own !== undefined || token === undefined) return own && { caller: own, secret: own.secret };
    const said = parseToken(token);
    if (said === undefined) return undefined;
    if (nowMs > said.untilMs) throw expiredSession();
    const user = said.user === undefined ? undefined : this.#userWith(said.key, users);
    const key = said.user === undefined ? this.#keys.get(said.key) : user?.sessionBinding === said.user ? user : undefined;
    const derived = key && credentialsOf(key, said.day, token);
    if (key === undefined || derived === undefined || !isSameSecret(accessKey, derived.accessKey))
      throw new S3Error("InvalidToken", "The token is not that of this access key, or the key that began the session has ended.");
    let session = this.#known.get(token);
    if (session === undefined) {
      const policy = said.policy === undefined ? undefined : parseSessionPolicy(said.policy, key.kind);
      const needsTags = policy !== undefined && needsExistingTags(policy);
      session = { name: said.name ?? said.nonce, untilMs: said.untilMs, policy, needsTags };
      this.#known.set(token, session);
    }
    return {
      caller: key,
      secret: derived.secretKey,
      session: user === undefined ? session : this.#readFor(user, session, users),
    };
  }

  /** Puts a person's names and groups into the policy of a session. That parses it, so the result is kept. */
  #readFor(user: KnownUser, session: Session, users: UserDirectory): Session {
    if (user.person === undefined || session.policy === undefined) return session;
    const known = this.#ofPeople.get(user) ?? new WeakMap<Session, Session>();
    const read = known.get(session) ?? {
      ...session,
      policy: { ...session.policy, statements: users.readFor(user.person, session.policy.statements) },
    };
    this.#ofPeople.set(user, known.set(session, read));
    return read;
  }

  /** A user that shares a name with an S3 key is refused, because it would get what bucket policies grant to that key. */
  #userWith(accessKey: string, users: UserDirectory): KnownUser | undefined {
    // A service account expires by the cluster time, which does not follow a clock that is set back.
    const user = users.get(accessKey, this.#clock.wallMs());
    return user === undefined || this.#keys.hasKeyNamed(user.name) || this.#keys.get(accessKey) ? undefined : user;
  }
}

/** All policies that apply to a user or to one of its sessions. */
export function userRightsOf({ policies }: KnownUser, session: Session | undefined): UserRights {
  if (session?.policy === undefined) return policies;
  const own = { title: "The policy of the session", statements: session.policy.statements };
  return { granting: policies.granting, limiting: [...policies.limiting, own] };
}

function parseSessionPolicy(text: string, kind: Identity["caller"]["kind"]): Policy {
  return kind === "user" ? parseUserPolicy(text) : parsePolicy(text, undefined);
}

/**
 * Carries out a request to STS, and returns the name of its action and its result.
 * @throws S3Error AccessDenied, InvalidArgument, NotImplemented; BucketError MalformedPolicy
 */
export function stsResult(
  identity: Identity,
  parameters: ReadonlyMap<string, string>,
  nowMs: number,
  random: Random,
): { readonly action: string; readonly result: XmlElements } {
  const { caller: key, session } = identity;
  const action = parameters.get("Action");
  if (action !== "AssumeRole" && action !== "GetCallerIdentity")
    throw refused(
      `the action ${action} of STS`,
      " It has only AssumeRole, AssumeRoleWithWebIdentity, AssumeRoleWithLDAPIdentity and GetCallerIdentity.",
    );
  if (key.kind !== "user" && hasExpired(key, nowMs)) throw new S3Error("AccessDenied", `The key of ${key.name} has expired.`);
  if (action === "AssumeRole") return { action, result: assumeRole(identity, parameters, nowMs, random) };
  const { Arn, id } = session === undefined ? { Arn: userArn(key.name), id: key.name } : assumedRole(key.name, session.name);
  return { action, result: { Arn, UserId: id, Account: ACCOUNT } };
}

function assumedRole(callerName: string, sessionName: string): Record<"Arn" | "id", string> {
  return { Arn: assumedRoleArn(callerName, sessionName), id: `${callerName}:${sessionName}` };
}

function assumeRole(identity: Identity, parameters: ReadonlyMap<string, string>, nowMs: number, random: Random): XmlElements {
  const { caller: key, session } = identity;
  if (session !== undefined) throw new S3Error("AccessDenied", "Temporary credentials cannot begin another session.");
  const { durationSec = SESSION_SEC.usual, name, policy } = sessionTermsOf(Object.fromEntries(parameters), key.kind);
  const untilMs = Math.floor(nowMs / 1_000 + durationSec) * 1_000;
  const day = new Date(nowMs).toISOString().slice(0, 10).replaceAll("-", "");
  const parent =
    key.kind === "user" ? { key: key.serviceAccount?.accessKey ?? key.name, user: key.sessionBinding } : { key: key.accessKey };
  const said: v.InferOutput<typeof Token> = { ...parent, day, untilMs, nonce: random.hex(16), name, policy };
  const token = Buffer.from(JSON.stringify(said)).toString("base64url");
  const derived = credentialsOf(key, day, token);
  if (derived === undefined) throw new S3Error("ServiceUnavailable", "This gateway has no signing key for today.");
  return sessionElements({ ...derived, sessionToken: token, untilMs }, key.name, name ?? said.nonce);
}

/** What a request to STS asks of its session. @throws S3Error InvalidArgument, NotImplemented; BucketError MalformedPolicy */
export function sessionTermsOf(
  parameters: Readonly<Partial<Record<string, string>>>,
  kind: Identity["caller"]["kind"],
  secondsMax: number = SESSION_SEC.max,
): { readonly durationSec: number | undefined; readonly name: string | undefined; readonly policy: string | undefined } {
  const { DurationSeconds: duration, Policy: sent = "", ...others } = parameters;
  const unknown = Object.entries(others).find(([name, value]) => value !== "" && !WITHOUT_EFFECT.test(name));
  if (unknown !== undefined) throw refused(`${unknown[0]} in ${parameters.Action}`);
  if (duration !== undefined && !/^\d+$/.test(duration)) throw invalidValue("DurationSeconds", duration);
  const durationSec = duration === undefined ? undefined : Number(duration);
  if (durationSec !== undefined && (durationSec < SESSION_SEC.min || durationSec > secondsMax))
    throw new S3Error("InvalidArgument", `DurationSeconds is from ${SESSION_SEC.min} to ${secondsMax}.`);
  if (sent !== "") parseSessionPolicy(sent, kind);
  const policy = sent === "" ? undefined : JSON.stringify(JSON.parse(withoutByteOrderMark(sent)));
  if (Buffer.byteLength(policy ?? "") > SESSION_POLICY_BYTES_MAX)
    throw new S3Error("InvalidArgument", `The policy of a session has at most ${SESSION_POLICY_BYTES_MAX} bytes.`);
  const name = parameters.RoleSessionName?.slice(0, SESSION_NAME_LENGTH_MAX).toWellFormed() || undefined;
  return { durationSec, name, policy };
}

/** A new session, as STS reports it. */
export function sessionElements(credentials: TemporaryCredentials, callerName: string, sessionName: string): XmlElements {
  const { Arn, id } = assumedRole(callerName, sessionName);
  return {
    Credentials: {
      AccessKeyId: credentials.accessKey,
      SecretAccessKey: credentials.secretKey,
      SessionToken: credentials.sessionToken,
      Expiration: new Date(credentials.untilMs).toISOString().replace(".000", ""),
    },
    AssumedRoleUser: { Arn, AssumedRoleId: id },
  };
}

export function expiredSession(): S3Error {
  return new S3Error("ExpiredToken", "The provided token has expired.");
}

function parseToken(token: string): v.InferOutput<typeof Token> | undefined {
  try {
    return v.parse(Token, JSON.parse(Buffer.from(token, "base64url").toString()));
  } catch {
    return undefined;
  }
}

/**
 * Derives a session's credentials; undefined if the gateway has no signing key for that day. The HMAC input contains a line
 * break, which no region name does, so the result cannot collide with a signing key.
 */
function credentialsOf(
  { secret }: Identity["caller"],
  day: string,
  token: string,
): Record<"accessKey" | "secretKey", string> | undefined {
  const dayKey = typeof secret === "string" ? dayKeyOf(secret, day) : secret.get(day);
  if (dayKey === undefined) return undefined;
  return credentialsIn(createHmac("sha512", dayKey).update(`qdfs session\n${token}`).digest("hex"));
}

/** `digits`: the HMAC-SHA512 of a session's token, in hexadecimal. */
export function credentialsIn(digits: string): Record<"accessKey" | "secretKey", string> {
  return { accessKey: `QDFT${digits.slice(0, 16).toUpperCase()}`, secretKey: digits.slice(64, 104) };
}
