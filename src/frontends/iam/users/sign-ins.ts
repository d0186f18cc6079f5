/** The names of those who sign in through an OpenID Connect provider, and what the register of users stores for them. Pure. */

import { createHash } from "node:crypto";
import { DAY_MS } from "../../../core/base/units.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import { PROVIDER_SESSION_MS_MAX, PROVIDERS_MAX } from "../../../core/limits.ts";
import type { Change, ChangeContext } from "./changes.ts";
import type { OidcState, ProviderRules, ProviderSummary, Revocation, Users } from "./model.ts";
import { UsersError } from "./users-error.ts";

export const REVOCATIONS_MAX = 1_000;
/** The extra day covers a session that began at a gateway whose clock was ahead. */
const REVOCATION_KEPT_MS = PROVIDER_SESSION_MS_MAX + DAY_MS;
/** DataNodes accept no longer name as the author of a change. */
const NAME_LENGTH_MAX = 128;
const SALT_DIGITS = 64;
const ENCODED_SUBJECT = /^(?:(?:[\w.~-]|%[0-9A-F]{2})+|sha256=[0-9a-f]{64})$/;

/** No user has "=" in its name, and no encoded subject contains one, so these names are unique. */
export function subjectName(provider: string, subject: string): string {
  const name = `${provider}=${uriEncoded(subject)}`;
  return name.length <= NAME_LENGTH_MAX ? name : `${provider}=sha256=${createHash("sha256").update(subject).digest("hex")}`;
}

/** Accepts PROVIDER or PROVIDER=SUBJECT. The subject may be written as logs show it, or as the provider does. */
export function revokedName(typed: string): string {
  const [, provider = "", subject] = /^([^=]*)=(.*)$/s.exec(typed) ?? [];
  if (subject === "") throw new UsersError("InvalidArgument", `the subject is missing after ${JSON.stringify(typed)}`);
  if (subject === undefined || (ENCODED_SUBJECT.test(subject) && typed.length <= NAME_LENGTH_MAX)) return typed;
  return subjectName(provider, subject.toWellFormed());
}

/** The policies that the configuration of a provider names. */
export function configuredPolicies({ rolePolicies, grants }: ProviderRules): readonly string[] {
  return [...new Set([...rolePolicies, ...grants.map(({ policy }) => policy)])];
}

/** Whether a token of any recorded provider could select this policy. */
export function isSelectable({ oidc }: Users, policy: string): boolean {
  return oidc?.providers.some((one) => one.policyClaim !== undefined || configuredPolicies(one).includes(policy)) === true;
}

/**
 * What is kept when the cluster gets other keys. A new salt ends all sessions, and revoked tokens stay refused. Somebody else may
 * have written the old state, so no revocation may lie in the future.
 */
export function signInsUnderNewKeys({ oidc }: Users, { random, nowMs }: Omit<ChangeContext, "isS3Key">): Pick<Users, "oidc"> {
  if (oidc === undefined) return {};
  const revocations = oidc.revocations.map(({ name, atMs }) => ({ name, epoch: 0, atMs: Math.min(atMs, Math.floor(nowMs)) }));
  return { oidc: { ...oidc, salt: random.hex(SALT_DIGITS), epoch: 0, revocations } };
}

/** Records a provider, and draws the salt if this is the first one. */
export function recordProvider(summary: ProviderSummary): Change {
  return (before, { random }) => {
    const oidc = before.oidc ?? newState(random);
    const providers = [...oidc.providers.filter(({ name }) => name !== summary.name), summary].slice(-2 * PROVIDERS_MAX);
    return { ...before, oidc: { ...oidc, providers, recordings: (oidc.recordings ?? 0) + 1 } };
  };
}

/**
 * Ends the sessions of a subject, or those of all subjects of a provider. `name` is a result of `revokedName`. `forget` drops
 * the record of the provider.
 */
export function revokeSessions(name: string, forget = false): Change {
  return (before, { nowMs }) => {
    const { oidc } = before;
    const [provider = ""] = name.split("=");
    if (!oidc?.providers.some((one) => one.name === provider)) throw noSuchProvider(before, provider);
    if (forget && name !== provider) throw new UsersError("InvalidArgument", "only a whole provider can be forgotten");
    const isReplaced = (old: Revocation): boolean => old.name === name || (old.name.startsWith(`${name}=`) && name === provider);
    const kept = oidc.revocations.filter((old) => !isReplaced(old) && nowMs - old.atMs < REVOCATION_KEPT_MS);
    if (name !== provider && kept.length >= REVOCATIONS_MAX)
      throw new UsersError("LimitExceeded", `${REVOCATIONS_MAX} subjects were revoked recently. Revoke a whole provider instead`);
    const epoch = oidc.epoch + 1;
    const providers = oidc.providers.filter((one) => !forget || one.name !== provider);
    return { ...before, oidc: { ...oidc, epoch, providers, revocations: [...kept, { name, epoch, atMs: Math.floor(nowMs) }] } };
  };
}

/** Adds the revocations of a backup, so that the tokens which they refused stay refused. */
export function restoreRevocations(saved: readonly Omit<Revocation, "epoch">[]): Change {
  return (before, { random, nowMs }) => {
    const oidc = before.oidc ?? newState(random);
    const added = saved
      .filter(({ name, atMs }) => !oidc.revocations.some((one) => one.name === name && one.atMs >= atMs))
      .map(({ name, atMs }) => ({ name, epoch: 0, atMs: Math.min(atMs, Math.floor(nowMs)) }));
    if (added.length === 0) return before;
    // Only a subject's latest revocation counts, so it must also end the sessions that earlier ones have ended.
    const revocations: Revocation[] = [];
    for (const one of [...oidc.revocations, ...added].sort((a, b) => a.atMs - b.atMs))
      revocations.push({ ...one, epoch: Math.max(one.epoch, revocations.at(-1)?.epoch ?? 0) });
    // As a recording, this write leaves the store unused, so an interrupted restore still brings the users when it is repeated.
    return { ...before, oidc: { ...oidc, revocations, recordings: (oidc.recordings ?? 0) + 1 } };
  };
}

function newState(random: ChangeContext["random"]): OidcState {
  return { salt: random.hex(SALT_DIGITS), epoch: 0, revocations: [], providers: [] };
}

/** The latest revocation of this subject or of its provider. */
export function lastRevocation({ oidc }: Users, provider: string, name: string): Revocation | undefined {
  return oidc?.revocations.findLast((one) => one.name === name || one.name === provider);
}

function noSuchProvider({ users, oidc, ldap }: Users, name: string): UsersError {
  if (name === "ldap" && ldap !== undefined)
    return new UsersError("InvalidArgument", "LDAP sessions end for one person at a time. Give ldap=LOGIN, without --forget");
  if (users.has(name))
    return new UsersError("InvalidArgument", `${name} is a user, whose sessions end with \`qdfs user disable\``);
  const known = !oidc?.providers.length ? "" : `. The providers are: ${oidc.providers.map((one) => one.name).join(", ")}`;
  return new UsersError("NoSuchUser", `this cluster knows no provider called ${JSON.stringify(name)}${known}`);
}
