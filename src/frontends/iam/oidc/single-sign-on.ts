/** Signs people in through a provider. The token of such a session lists its policies, and iam/signed-sessions.ts signs it. */
import { signingTimeMs } from "../../../core/cluster/time/running-time.ts";
import type { Runtime } from "../../../core/ports.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import type { Arrival } from "../condition-values.ts";
import { denialOfSignIn } from "../managing.ts";
import { type ClaimSource, claimsUsedBy, NO_CLAIMS } from "../policy/claims.ts";
import { remarkOnDoubt } from "../policy/decide.ts";
import { needsExistingTags, type Policy } from "../policy/parse.ts";
import { parseUserPolicy, withClaims } from "../policy/user-dialect.ts";
import type { AttachedPolicy } from "../policy/user-rights.ts";
import type { TemporaryCredentials } from "../sessions.ts";
import { endOf, NO_ACCOUNT, type SessionSource, type SignedIdentity, SignedSessions } from "../signed-sessions.ts";
import type { KnownUser, UserDirectory } from "../user-directory.ts";
import { policyNamed } from "../users/named-policies.ts";
import { configuredPolicies, lastRevocation, recordProvider, subjectName } from "../users/sign-ins.ts";
import { type ProviderConfig, summaryOf } from "./config.ts";
import { Provider } from "./provider.ts";
import { doubtfulPolicies, noPolicy, requirePolicies, selectingClaims, selectionOf } from "./selection.ts";
import { claimSourceOf, type Scopes, sessionClaims, withheldClaims, withOutcomes } from "./session-claims.ts";
import { type Carrier, fits, type SignIn, signInOf, TOKEN_BYTES_MAX, tokenOf, withPolicyNames } from "./session-token.ts";
import { invalidToken, quoteUntrusted, type VerifiedClaims } from "./token.ts";

const DISPLAY_NAME_LENGTH_MAX = 64;

export interface WantedSession extends Pick<SignIn, "untilMs" | "sessionName" | "policy"> {
  /** Only the web console has this. */
  readonly scopes?: Scopes;
}

export interface RelevantClaims {
  /** The claims that can decide about the rights of a provider's subjects. */
  readonly claims: readonly string[];
  /** Whether a policy that needs a review has an Allow on a claim, which must not begin to grant. */
  readonly hasUnreviewedAllow: boolean;
}

export type ProviderIdentity = SignedIdentity<SignIn>;

export interface UserSource extends SessionSource {
  /** Hears of each session that begins. It must neither wait nor throw. */
  noteSignIn?(signIn: SignIn, claims: VerifiedClaims): void;
}

export class SingleSignOn {
  readonly providers: readonly Provider[];
  readonly source: UserSource;
  readonly #runtime: Runtime;
  readonly #sessions: SignedSessions<SignIn>;
  readonly #relevant = new WeakMap<UserDirectory, Map<string, RelevantClaims>>();
  readonly #recording = new Map<string, Promise<unknown>>();
  /** Gateways whose configurations differ must not overwrite each other's record at every sign-in. */
  readonly #recorded = new Set<string>();

  constructor(configs: readonly ProviderConfig[], source: UserSource, runtime: Runtime) {
    this.providers = configs.map((config) => new Provider(config, runtime));
    this.source = source;
    this.#runtime = runtime;
    this.#sessions = new SignedSessions<SignIn>(
      {
        parse: signInOf,
        keyOf: (signIn, users) => this.#keyOf(signIn, users),
        identityOf: (signIn, users) => this.#identityOf(signIn, users),
      },
      runtime.clock,
    );
  }

  providerNamed(name: string): Provider | undefined {
    return this.providers.find(({ config }) => config.name === name);
  }

  /**
   * Begins a session for claims that `provider.verify` has returned. It lasts at most as long as the provider allows.
   * @throws S3Error AccessDenied: their policies do not allow it, or it is too large; InvalidIdentityToken: revoked;
   *   ServiceUnavailable; and as a put
   */
  async begin(
    { config }: Provider,
    claims: VerifiedClaims,
    { scopes, ...wanted }: WantedSession,
    arrival: Arrival,
  ): Promise<SignIn> {
    const name = subjectName(config.name, claims.sub);
    const before = await this.source.users();
    const { selected, unverified: ofAddress } = selectionOf(config, claims);
    const exists = (policy: string): boolean => policyNamed(before.users, policy) !== undefined;
    const [policies, unverified] = [selected.filter(exists), ofAddress.filter(exists)];
    const withheldOf = (paths: readonly string[]) => withheldClaims(claims, [...selectingClaims(config), ...paths], scopes);
    if (policies.length === 0) throw noPolicy(config, claims, withheldOf([]));
    const doubtful = doubtfulPolicies(config, { policies, unverified: [...ofAddress], withheld: withheldOf([]) }, before.users);
    requirePolicies(config, selected, doubtful, before.users);
    const directory = await this.withRecordOf(config, before);
    // Otherwise somebody who was removed at the provider and then revoked could trade their last token for a new session.
    const revocation = lastRevocation(directory.users, config.name, name);
    if (revocation !== undefined && Number(claims.iat ?? 0) * 1_000 <= revocation.atMs)
      throw invalidToken(`The token was issued before the sessions of ${revocation.name} were revoked. Get a new one.`, claims);
    const { granting } = directory.ofProvider(config, {
      name,
      policies,
      doubtful: doubtful.filter((one) => exists(one.name)),
      claims: { get: () => undefined },
    }).policies;
    const used = claimsUsedBy(wanted.policy === undefined ? granting : [...granting, parseUserPolicy(wanted.policy)]);
    const displayName = [claims.preferred_username, claims.email, claims.name].find((one) => typeof one === "string");
    const atMs = Math.floor(signingTimeMs(this.#runtime.clock));
    const full: SignIn = {
      ...wanted,
      provider: config.name,
      name,
      displayName: displayName?.slice(0, DISPLAY_NAME_LENGTH_MAX).toWellFormed() || undefined,
      id: this.#runtime.random.hex(16),
      epoch: directory.users.oidc?.epoch ?? 0,
      atMs,
      untilMs: endOf(config, { atMs, untilMs: wanted.untilMs }),
      policies,
      ...(unverified.length > 0 && { unverified }),
      ...sessionClaims(claims, used, withheldOf(used), config.isFromMinio),
    };
    const carrier = scopes === undefined ? "token" : "cookie";
    const signIn = fits(full, carrier)
      ? full
      : { ...full, ...withOutcomes(full, name, (source) => rightsOf(config, full, directory, source)) };
    const { caller } = rightsOf(config, signIn, directory);
    const denial = denialOfSignIn({ ...arrival, signer: { caller, secret: "" }, nowMs: atMs }, caller.policies);
    if (denial !== undefined)
      throw new S3Error(
        "AccessDenied",
        `${denial.title} denies sts:AssumeRoleWithWebIdentity.${remarkOnDoubt(denial.statement)}`,
      );
    fittingToken(signIn, carrier);
    return signIn;
  }

  async relevantClaims(config: ProviderConfig): Promise<RelevantClaims> {
    const directory = await this.source.users();
    // Anybody can begin a sign-in, and that must not make the gateway read all policies each time.
    const known = this.#relevant.get(directory) ?? new Map<string, RelevantClaims>();
    const claims = known.get(config.name) ?? relevantClaimsIn(directory, config);
    this.#relevant.set(directory, known.set(config.name, claims));
    return claims;
  }

  /** Credentials for S3. They end at `untilMs`, but at most `max-session` after the sign-in. @throws S3Error */
  async credentialsFor(signIn: SignIn, untilMs: number = signIn.untilMs): Promise<TemporaryCredentials> {
    const limited = { ...signIn, untilMs: endOf(this.#configOf(signIn), { ...signIn, untilMs }) };
    return this.#sessions.credentialsFor(limited, fittingToken(limited, "token"), await this.source.users());
  }

  /** The value of the web console's cookie. It begins with SESSION_TOKEN_PREFIX. @throws S3Error AccessDenied: it is too large */
  async cookieFor(signIn: SignIn): Promise<string> {
    return this.#sessions.cookieFor(signIn, fittingToken(signIn, "cookie"), await this.source.users());
  }

  /** Undefined: the cookie is not valid, or its session has ended. */
  identifyCookie(cookie: string, users: UserDirectory): ProviderIdentity | undefined {
    return this.#sessions.identifyCookie(cookie, users);
  }

  /** @throws S3Error InvalidToken, ExpiredToken */
  identify(accessKey: string, token: string, nowMs: number, users: UserDirectory): ProviderIdentity {
    return this.#sessions.identify(accessKey, token, nowMs, users);
  }

  #identityOf(sent: SignIn, directory: UserDirectory): Omit<ProviderIdentity, "secret"> {
    const signIn = withPolicyNames(sent, directory.users);
    if (signIn.epoch < (lastRevocation(directory.users, signIn.provider, signIn.name)?.epoch ?? 0))
      throw new S3Error("InvalidToken", "The session has been revoked.");
    const config = this.#configOf(signIn);
    const { caller, policy } = rightsOf(config, signIn, directory);
    if (caller.user.policies.length < signIn.policies.length)
      throw new S3Error("InvalidToken", "A policy of the session has been removed. Sign in again.");
    const needsTags = policy !== undefined && needsExistingTags(policy);
    const session = { name: signIn.sessionName ?? signIn.id, untilMs: endOf(config, signIn), policy, needsTags };
    return { caller, session, signIn };
  }

  #configOf({ provider }: SignIn): ProviderConfig {
    const config = this.providerNamed(provider)?.config;
    if (config === undefined)
      throw new S3Error("InvalidToken", `This gateway has no provider called ${quoteUntrusted(provider)}.`);
    return config;
  }

  #keyOf(signIn: SignIn, { users: { oidc } }: UserDirectory): string | undefined {
    const config = this.#configOf(signIn);
    return oidc && JSON.stringify([oidc.salt, this.source.secret(), summaryOf(config)]);
  }

  /** Stores the salt and a summary of the provider, if either is missing. @throws S3Error ServiceUnavailable, and as a put */
  async withRecordOf(config: ProviderConfig, directory: UserDirectory): Promise<UserDirectory> {
    const [{ name }, summary] = [config, summaryOf(config)];
    const stored = directory.users.oidc?.providers.find((one) => one.name === name);
    if (stored !== undefined && (this.#recorded.has(name) || JSON.stringify(stored) === JSON.stringify(summary))) {
      this.#recorded.add(name);
      return directory;
    }
    const register = this.source.register();
    if (register === undefined) throw new S3Error("ServiceUnavailable", NO_ACCOUNT);
    if (!this.#recording.has(name)) {
      const storing = register.change(recordProvider(summary), { isS3Key: () => false });
      this.#recording.set(
        name,
        storing.finally(() => this.#recording.delete(name)),
      );
    }
    await this.#recording.get(name);
    this.#recorded.add(name);
    return await this.source.users();
  }
}

/** The subject with its policies, and the policy of the session, as they read for these claims. */
function rightsOf(
  config: ProviderConfig,
  signIn: SignIn,
  directory: UserDirectory,
  claims: ClaimSource = claimSourceOf(signIn),
): { readonly caller: KnownUser; readonly policy: Policy | undefined } {
  const caller = directory.ofProvider(config, { ...signIn, claims, doubtful: doubtfulPolicies(config, signIn, directory.users) });
  const parsed = signIn.policy === undefined ? undefined : parseUserPolicy(signIn.policy);
  return { caller, policy: parsed && { ...parsed, statements: withClaims(parsed.statements, claims) } };
}

function relevantClaimsIn(directory: UserDirectory, config: ProviderConfig): RelevantClaims {
  const names = config.policyClaim === undefined ? configuredPolicies(config) : [...directory.users.policies.keys()];
  const stored = (needsReview: boolean): readonly AttachedPolicy[] => {
    const policies = names.filter((name) => policyNamed(directory.users, name)?.needsReview === needsReview);
    return directory.ofProvider(config, { name: config.name, policies, claims: NO_CLAIMS }).policies.granting;
  };
  const unreviewed = stored(true).flatMap(({ statements }) => statements);
  return {
    claims: [...selectingClaims(config), ...claimsUsedBy(stored(false))],
    hasUnreviewedAllow: unreviewed.some(({ effect, usedClaims }) => effect === "Allow" && usedClaims !== undefined),
  };
}

function fittingToken(signIn: SignIn, carrier: Carrier): string {
  const token = tokenOf(signIn, carrier);
  if (token.length <= TOKEN_BYTES_MAX[carrier]) return token;
  const { policies, claims } = signIn;
  const size = `The session's ${carrier} would have ${token.length} bytes, and the limit is ${TOKEN_BYTES_MAX[carrier]}.`;
  const names = quoteUntrusted(claims.map(([name]) => name));
  const content = `It holds the names of its policies (${policies.length}) and the claims that they use, ${names}.`;
  throw new S3Error("AccessDenied", `${size} ${content} Have the provider send fewer or shorter values.`);
}
