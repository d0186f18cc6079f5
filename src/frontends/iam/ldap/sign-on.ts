/** Signs the people of an LDAP directory in, and recognizes their sessions. Only a sign-in asks the directory. */
import { DAY_MS } from "../../../core/base/units.ts";
import { signingTimeMs } from "../../../core/cluster/time/running-time.ts";
import type { Runtime } from "../../../core/ports.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import type { Arrival } from "../condition-values.ts";
import { denialOfSignIn } from "../managing.ts";
import { normalDn } from "../policy/dn.ts";
import { needsExistingTags } from "../policy/parse.ts";
import { parseUserPolicy } from "../policy/user-dialect.ts";
import type { TemporaryCredentials } from "../sessions.ts";
import { endOf, type SessionSource, type SignedIdentity, SignedSessions } from "../signed-sessions.ts";
import type { UserDirectory } from "../user-directory.ts";
import { mappingOf, mappingsFor, remarkOnPredecessor } from "../users/ldap-mappings.ts";
import { type FoundPerson, isUpToDate, personOfEntry, tooManyPeople, unstoredPerson } from "../users/ldap-people.ts";
import { type LdapHolder, type Person, SUSPENSION_REASONS, type Users } from "../users/model.ts";
import { UsersError } from "../users/users-error.ts";
import type { LdapConfig } from "./config.ts";
import type { LdapServer } from "./connection.ts";
import { Directory } from "./directory.ts";
import { PasswordCheck, wrongNameOrPassword } from "./password-check.ts";
import { PeopleWriter } from "./people-writer.ts";
import { type PersonSignIn, signInOf, tokenOf } from "./session-token.ts";

/** A record is kept this much longer than a session needs it, so that few sign-ins have to write. */
const KEPT_LONGER_MS = 7 * DAY_MS;

export interface WantedSignIn {
  /** As it was typed. */
  readonly name: string;
  readonly password: string;
  readonly untilMs: number;
  /** A valid session policy. */
  readonly policy?: string | undefined;
}

export type PersonIdentity = SignedIdentity<PersonSignIn>;

export class LdapSignOn {
  readonly config: LdapConfig;
  readonly directory: Directory;
  readonly source: SessionSource;
  readonly writer: PeopleWriter;
  readonly runtime: Runtime;
  readonly #sessions: SignedSessions<PersonSignIn>;
  readonly #passwords: PasswordCheck;

  constructor(config: LdapConfig, source: SessionSource, runtime: Runtime, server?: LdapServer) {
    this.config = config;
    this.directory = new Directory(config, runtime.clock, server);
    this.source = source;
    this.writer = new PeopleWriter(source);
    this.runtime = runtime;
    this.#passwords = new PasswordCheck(this.directory, source, runtime);
    this.#sessions = new SignedSessions<PersonSignIn>(
      {
        parse: signInOf,
        keyOf: (_, { users }) => users.ldap && JSON.stringify(["ldap", users.ldap.salt, source.secret()]),
        identityOf: (signIn, users) => this.#identityOf(signIn, users),
      },
      runtime.clock,
    );
  }

  /**
   * Checks a name and a password, and begins a session. It lasts at most as long as the configuration allows.
   * @throws S3Error InvalidParameterValue: the name or the password is wrong; AccessDenied: the policies do not allow it;
   *   ServiceUnavailable, SlowDown; QdfsError OVERLOADED: too many sign-ins have failed; and as a put
   */
  async signIn({ name, password, untilMs: askedMs, policy }: WantedSignIn, arrival: Arrival): Promise<PersonSignIn> {
    const { before, found } = await this.#passwords.verify(name, password, arrival.address);
    if (mappingsFor(before.users, found).length === 0) {
      const remark = remarkOnPredecessor(before.users, found);
      throw new S3Error("AccessDenied", `No policy is attached to ${found.loginName} or to any of their groups.${remark}`);
    }
    const atMs = Math.floor(signingTimeMs(this.runtime.clock));
    const caller = before.ofPerson(unstoredPerson(found, this.config.isFromMinio));
    const context = caller && { ...arrival, signer: { caller, secret: "" }, nowMs: atMs };
    const denial = context && denialOfSignIn(context, caller.policies, "AssumeRoleWithLDAPIdentity");
    if (denial !== undefined) throw new S3Error("AccessDenied", `${denial.title} denies sts:AssumeRoleWithLDAPIdentity.`);
    // The console makes share links that outlast its session.
    const person = await this.#store(found, before.users, atMs + this.config.sessionMsMax);
    if (person.suspension !== undefined) throw wrongNameOrPassword();
    return {
      name: person.name,
      displayName: person.loginName,
      personId: person.id,
      epoch: person.sessionEpoch,
      id: this.runtime.random.hex(16),
      atMs,
      untilMs: endOf(this.config, { atMs, untilMs: askedMs }),
      policy,
    };
  }

  /** Looks a person up and stores them, so that a manager can give them a key. @throws UsersError NoSuchUser; DirectoryFailure */
  async enrol(name: string): Promise<Person> {
    const { users } = await this.source.users();
    const found = await this.directory.lookUp(name);
    if (found === undefined) throw this.directory.noSuch("user", name);
    if (found.suspension !== undefined)
      throw new UsersError(
        "NoSuchUser",
        `${JSON.stringify(name)} cannot get a key, because ${SUSPENSION_REASONS[found.suspension]}`,
      );
    return await this.#store(found, users, signingTimeMs(this.runtime.clock) + DAY_MS);
  }

  /** As `Directory.resolve`, but a DN that has policies need not exist any longer. */
  async holderToDetach(kind: LdapHolder["kind"], typed: string): Promise<LdapHolder> {
    const mapped = normalDn(typed) === undefined ? undefined : mappingOf((await this.source.users()).users, { kind, dn: typed });
    return mapped ?? (await this.directory.resolve(kind, typed));
  }

  /** Credentials for S3. They end at `untilMs`, but at most `max-session` after the sign-in. */
  async credentialsFor(signIn: PersonSignIn, untilMs: number = signIn.untilMs): Promise<TemporaryCredentials> {
    const limited = { ...signIn, untilMs: endOf(this.config, { ...signIn, untilMs }) };
    return this.#sessions.credentialsFor(limited, tokenOf(limited), await this.source.users());
  }

  /** The value of the web console's cookie. It begins with LDAP_TOKEN_PREFIX. */
  async cookieFor(signIn: PersonSignIn): Promise<string> {
    return this.#sessions.cookieFor(signIn, tokenOf(signIn), await this.source.users());
  }

  /** Undefined: the cookie is not valid, or its session has ended. */
  identifyCookie(cookie: string, users: UserDirectory): PersonIdentity | undefined {
    return this.#sessions.identifyCookie(cookie, users);
  }

  /** @throws S3Error InvalidToken, ExpiredToken */
  identify(accessKey: string, token: string, nowMs: number, users: UserDirectory): PersonIdentity {
    return this.#sessions.identify(accessKey, token, nowMs, users);
  }

  #identityOf(signIn: PersonSignIn, users: UserDirectory): Omit<PersonIdentity, "secret"> {
    const person = users.personWithId(signIn.personId);
    const caller = person?.sessionEpoch === signIn.epoch ? users.ofPerson(person) : undefined;
    if (person === undefined || caller === undefined) throw new S3Error("InvalidToken", "The session has ended. Sign in again.");
    const parsed = signIn.policy === undefined ? undefined : parseUserPolicy(signIn.policy);
    const policy = parsed && { ...parsed, statements: users.readFor(person, parsed.statements) };
    const needsTags = policy !== undefined && needsExistingTags(policy);
    return {
      caller,
      signIn,
      session: { name: signIn.id, untilMs: endOf(this.config, signIn), policy, needsTags, isSignIn: true },
    };
  }

  /**
   * `before` was read before the directory was asked. If the record has changed since, it may be newer than `found`, and stays.
   */
  async #store(found: FoundPerson, before: Users, neededUntilMs: number): Promise<Person> {
    const known = personOfEntry(before, found);
    if (known !== undefined && isUpToDate(known, found) && known.keptUntilMs >= neededUntilMs) return known;
    const after = await this.writer.write((editor) => {
      const stored = editor.ofEntry(found) ?? editor.add(found, this.config.isFromMinio);
      if (stored === undefined) return;
      const isUnchanged = stored.id === known?.id && stored.updatedAtMs === known.updatedAtMs;
      editor.keep(isUnchanged ? editor.update(stored, found) : stored, neededUntilMs + KEPT_LONGER_MS);
    });
    const person = personOfEntry(after, found);
    if (person === undefined) throw tooManyPeople();
    return person;
  }
}
