/** Finds out who has signed a request: an S3 key, a user, a service account, or a session of one of these or of a provider. */

import { freshRun } from "../../core/base/concurrency/fresh-run.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { signingTimeMs } from "../../core/cluster/time/running-time.ts";
import { RETRY_BASE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { S3Error } from "../s3-protocol/s3-error.ts";
import { noSuchKey, type Secrets, type VerifiedSignature } from "../s3-protocol/secrets.ts";
import type { AccessKeys } from "./access-keys.ts";
import { KnownUsers, NOBODY } from "./known-users.ts";
import type { LdapConfig } from "./ldap/config.ts";
import type { LdapServer } from "./ldap/connection.ts";
import { LDAP_TOKEN_PREFIX } from "./ldap/session-token.ts";
import { LdapSignOn } from "./ldap/sign-on.ts";
import type { ProviderConfig } from "./oidc/config.ts";
import { SESSION_TOKEN_PREFIX } from "./oidc/session-token.ts";
import { SignInRecorder } from "./oidc/sign-in-recorder.ts";
import { SingleSignOn, type UserSource } from "./oidc/single-sign-on.ts";
import type { Owners } from "./owners.ts";
import { type Identity, Sessions, type Signer } from "./sessions.ts";
import type { UserDirectory } from "./user-directory.ts";
import { LDAP } from "./users/ldap-people.ts";
import { storedSignIns } from "./users/recent-sign-ins.ts";
import { UserRegister } from "./users/register.ts";

/** The access keys that qdfs generates, for keys, sessions and the admin API's service accounts. */
const GENERATED_KEY = /^(?:QDF[ST][0-9A-F]{16}|[0-9A-F]{20})$/;

/** Both fields are undefined for a request that is not signed. */
export interface Authentication {
  readonly signed: VerifiedSignature | undefined;
  readonly signer: Signer | undefined;
}

interface UsersOfAccount {
  readonly accessKey: string;
  readonly register: UserRegister;
  readonly known: KnownUsers;
  readonly signIns: SignInRecorder;
}

export class Callers {
  readonly sso: SingleSignOn;
  /** Undefined: this gateway has no LDAP directory. */
  readonly ldap: LdapSignOn | undefined;
  readonly keys: AccessKeys;
  readonly #owners: Owners;
  readonly #runtime: Runtime;
  readonly #sessions: Sessions;
  readonly #readNewKeys: () => Promise<void>;
  #users: UsersOfAccount | undefined;

  constructor(
    keys: AccessKeys,
    owners: Owners,
    runtime: Runtime,
    providers: readonly ProviderConfig[] = [],
    ldap?: LdapConfig,
    ldapServer?: LdapServer,
  ) {
    this.keys = keys;
    this.#owners = owners;
    this.#runtime = runtime;
    this.#sessions = new Sessions(keys, runtime.clock);
    this.#readNewKeys = freshRun(runtime.timers, RETRY_BASE_MS, async () => {
      if (await keys.refreshNow()) return;
      throw new S3Error("ServiceUnavailable", "This gateway does not know the access key, and cannot read the newest keys now.");
    });
    const source: UserSource = {
      users: () => this.usersOfCurrentAccount(),
      register: () => this.register,
      secret: () => (typeof keys.usersAccount?.secret === "string" ? keys.usersAccount.secret : ""),
      noteSignIn: (signIn, claims) => this.#users?.signIns.note(signIn, claims),
    };
    if (ldap !== undefined && providers.some(({ name }) => name === LDAP))
      throw new QdfsError("BAD_USAGE", `beside an LDAP directory, no OpenID Connect provider can be called ${LDAP}`);
    this.sso = new SingleSignOn(providers, source, runtime);
    this.ldap = ldap && new LdapSignOn(ldap, source, runtime, ldapServer);
  }

  /**
   * `verify` checks the signature of a request, and may run several times.
   * @throws S3Error as `verify`; InvalidAccessKeyId, InvalidToken, ExpiredToken, ServiceUnavailable
   */
  authenticate(nowMs: number, verify: (secrets: Secrets) => VerifiedSignature | undefined): Promise<Authentication> {
    return this.#withNewKeys((users) => {
      let identity: Identity | undefined;
      const signed = verify((accessKey, token) => {
        identity = this.#identify(accessKey, token, nowMs, users);
        return identity?.secret;
      });
      return { signed, signer: signed && signerOf(signed, identity) };
    });
  }

  /**
   * Looks up who has an access key, without checking a signature. `ageMs`: how old the copy of the users may be.
   * @throws S3Error InvalidAccessKeyId, InvalidToken, ExpiredToken, ServiceUnavailable
   */
  identify(accessKey: string, token?: string, ageMs?: number): Promise<Identity> {
    return this.#withUsers(ageMs, (users) => this.#requireIdentity(accessKey, token, users));
  }

  /** Like `identify`, for a key that may have been created a moment ago. */
  identifyNew(accessKey: string): Promise<Identity> {
    return this.#withNewKeys((users) => this.#requireIdentity(accessKey, undefined, users));
  }

  #requireIdentity(accessKey: string, token: string | undefined, users: UserDirectory): Identity {
    const identity = this.#identify(accessKey, token, signingTimeMs(this.#runtime.clock), users);
    if (identity === undefined) throw noSuchKey(accessKey);
    return identity;
  }

  /** Looks up the signer of a verified request again, because it may have been removed since. @throws S3Error as `identify` */
  async signerOf(signed: VerifiedSignature | undefined, ageMs?: number): Promise<Signer | undefined> {
    return signed && signerOf(signed, await this.identify(signed.accessKey, signed.token, ageMs));
  }

  /** Whether this text is or was an access key, and so is safe to log. It need not be valid. */
  isAccessKey(text: string): boolean {
    return this.keys.get(text) !== undefined || this.#users?.known.hasSeen(text) === true || GENERATED_KEY.test(text);
  }

  /** The users that are in force. @throws S3Error ServiceUnavailable */
  async users(ageMs?: number): Promise<UserDirectory> {
    return (await this.#ofAccount()?.known.current(ageMs)) ?? NOBODY;
  }

  /** Like `users`, but first looks whether their account has been created or replaced, as `identify` does. */
  async usersOfCurrentAccount(): Promise<UserDirectory> {
    await this.keys.refresh();
    return await this.users();
  }

  /** The register of the users, for changes. Undefined: this secure cluster does not have the account for users yet. */
  get register(): UserRegister | undefined {
    return this.#ofAccount()?.register;
  }

  /** Writes the sign-ins that are not recorded yet, and records no further ones. Call it before the gateway ends. */
  async flushSignIns(): Promise<void> {
    await this.#users?.signIns.stop();
  }

  #identify(accessKey: string, token: string | undefined, nowMs: number, users: UserDirectory): Identity | undefined {
    // A permanent key works even if the client also sends a token that is left over from a session.
    if (token !== undefined && accessKey.startsWith("QDFT")) {
      if (token.startsWith(SESSION_TOKEN_PREFIX)) return this.sso.identify(accessKey, token, nowMs, users);
      if (token.startsWith(LDAP_TOKEN_PREFIX)) return this.ldap?.identify(accessKey, token, nowMs, users);
    }
    const identity = this.#sessions.identify(accessKey, token, nowMs, users);
    // Without the directory, nobody might ever notice that the owner of a key has left.
    return this.ldap === undefined && identity?.caller.kind === "user" && identity.caller.person ? undefined : identity;
  }

  /** An unknown key may have been created a moment ago, so the keys are read again before it is refused. */
  async #withNewKeys<Found>(find: (users: UserDirectory) => Found): Promise<Found> {
    try {
      return await this.#withUsers(undefined, find);
    } catch (error) {
      if (!(error instanceof S3Error) || error.code !== "InvalidAccessKeyId") throw error;
    }
    await this.#readNewKeys();
    return await this.#withUsers(undefined, find);
  }

  /** Tries `find` without reading the users, and reads them only if it does not know the caller. */
  async #withUsers<Found>(ageMs: number | undefined, find: (users: UserDirectory) => Found): Promise<Found> {
    await this.keys.refresh();
    const current = ageMs === undefined ? this.#ofAccount()?.known.ifCurrent : undefined;
    if (current !== undefined) return find(current);
    try {
      return find(NOBODY);
    } catch (error) {
      if (!(error instanceof S3Error) || (error.code !== "InvalidAccessKeyId" && error.code !== "InvalidToken")) throw error;
    }
    return find(await this.users(ageMs));
  }

  /** Users belong to one account. When it is revoked or replaced, everything that was read with it is forgotten. */
  #ofAccount(): UsersOfAccount | undefined {
    const account = this.keys.usersAccount;
    if (account === undefined) {
      void this.flushSignIns();
      this.#users = undefined;
    } else if (account.accessKey !== this.#users?.accessKey) {
      const { accessKey, owner, secret } = account;
      if (owner !== undefined && typeof secret !== "string") return undefined;
      const sealing = typeof secret === "string" ? { accessKey, secretKey: secret } : undefined;
      const { client } = this.#owners.storeFor(account);
      const register = new UserRegister(client, this.#runtime, sealing);
      const known = new KnownUsers(register, this.#runtime.clock, this.#owners.gateway.client.cacheGroup);
      const signIns = new SignInRecorder(storedSignIns(client, sealing, this.#runtime.random), this.#runtime);
      void this.flushSignIns();
      this.#users = { accessKey, register, known, signIns };
    }
    return this.#users;
  }
}

function signerOf({ accessKey, algorithm, authType, signedAtMs }: VerifiedSignature, identity: Identity | undefined): Signer {
  if (identity === undefined) throw noSuchKey(accessKey);
  return { caller: identity.caller, secret: identity.secret, session: identity.session, algorithm, authType, signedAtMs };
}
