/** What the owner of a store must know before a restore writes anything. */

import { QdfsError } from "../../../core/base/errors.ts";
import { andList } from "../../../core/base/text.ts";
import { formatMany } from "../../../core/base/units.ts";
import { SecurityMode } from "../../../core/wire/generated/messages.ts";
import { parsePolicy } from "../../../frontends/iam/policy/parse.ts";
import { subjectsNamedIn } from "../../../frontends/iam/provider-roles.ts";
import { ldapMappings, mappingOf } from "../../../frontends/iam/users/ldap-mappings.ts";
import type { ProviderSummary, Users } from "../../../frontends/iam/users/model.ts";
import { indexOf, isSameValue, NOUNS } from "../../provisioning/entries.ts";
import { userEntries } from "../../provisioning/stored-entries.ts";
import { type Generation, numberOf } from "../format/records.ts";
import { type IdentityPlan, providersIn, secretsByName, usersIn } from "../settings/identities.ts";
import { newReaders } from "../settings/new-readers.ts";
import type { Placement } from "../settings/placement.ts";
import type { BucketPlan, Stores } from "../settings/plan-buckets.ts";
import type { UserHistory } from "../settings/user-history.ts";
import type { FileEvents } from "./restore-files.ts";
import { selects } from "./selection.ts";
import type { Situation } from "./situation.ts";

const NAMES_SHOWN_MAX = 5;

/** The reasons for which a restore is refused without --accept-wider-access. */
export async function lostProtection(
  stores: Stores,
  usersAfter: Users,
  plans: readonly BucketPlan[],
  placement: Placement,
  { withUsers, isSameStore }: Situation,
): Promise<readonly string[]> {
  const { client, saved, present } = stores;
  const losses = plans.flatMap((plan) => plan.losses);
  if (saved.isSecure && client.map.security?.mode !== SecurityMode.SECURE)
    losses.push("the saved store was secure, and this one admits clients without a token (see --secure)");
  if (saved.isEncrypted && !present.isEncrypted)
    losses.push("the saved store was encrypted, and this one is not (see --encrypt)");
  const inForce = withUsers ? [present, saved] : [present];
  const keys = inForce.flatMap((one) => one.keys);
  const readers = new Set(await newReaders(usersAfter, keys, inForce.flatMap(providersIn), placement, client.timeMs()));
  if (readers.size > 0)
    losses.push(
      `the rights of ${someOf([...readers])} let them read files in ${JSON.stringify(placement.to)} that they may not read in ${JSON.stringify(placement.from)}`,
    );
  const strangers = new Set(isSameStore ? [] : strangersIn(stores, usersAfter));
  for (const { name, isNew, policy } of plans) {
    if (!isNew || policy === undefined) continue;
    const favoring = parsePolicy(policy.text, name).statements.filter((one) => (one.effect === "Allow") !== one.isNotPrincipal);
    const subjects = providersOnlyIn(present, saved).flatMap((provider) => subjectsNamedIn(policy.text, provider.name));
    const named = new Set(favoring.flatMap(({ principals }) => [...principals]));
    const namesakes = [...named].filter((one) => strangers.has(one) || (!isSameStore && subjects.includes(one)));
    if (namesakes.length > 0)
      losses.push(
        `the policy of the bucket ${JSON.stringify(name)} names ${someOf(namesakes)}, who is somebody else in this store`,
      );
  }
  return losses;
}

/** The names of the store's users and keys that the backup lacks, or has with another secret. */
function strangersIn({ saved, present }: Stores, usersAfter: Users): readonly string[] {
  const secrets = secretsByName(saved);
  const isUnusable = (name: string) => (usersAfter.users.get(name) ?? usersAfter.serviceAccounts.get(name))?.needsSecret;
  return [...secretsByName(present, usersAfter)].flatMap(([name, secret]) =>
    secrets.get(name) === (isUnusable(name) ? "" : secret) ? [] : name,
  );
}

/** More such reasons: the credentials of a replacement store that the saved store had revoked. */
export function revokedCredentials({ client, present }: Stores, usersAfter: Users, history: UserHistory): readonly string[] {
  const [users, keys] = [history.revokedUsers(usersAfter, client.timeMs()), history.revokedKeys(present.keys)];
  const what = (names: readonly string[]): string =>
    `this store accepts a secret of ${someOf(names)} that the saved store did not`;
  return [
    users.length > 0 && `${what(users)} (remove each with \`qdfs user rm NAME\`, and restore with --users)`,
    keys.length > 0 && `${what(keys)} (revoke each with \`qdfs key revoke NAME\`)`,
  ].filter((text) => text !== false);
}

/** With another issuer, a provider of the same name has other people. */
function providersOnlyIn(one: Stores["saved"], other: Stores["saved"]): readonly ProviderSummary[] {
  return providersIn(one).filter(
    ({ name, issuer }) => !providersIn(other).some((its) => its.name === name && its.issuer === issuer),
  );
}

export function bucketWarnings(plans: readonly BucketPlan[], { from, to }: Placement): readonly string[] {
  return plans.flatMap(({ name, isNew, isForced, settings, differences, replaced }) => {
    const subject = `the bucket ${JSON.stringify(name)}`;
    if (differences.length > 0)
      return `${subject} keeps its own settings, which differ from the saved ones in ${andList(differences)}`;
    if (isForced && replaced.length > 0) return `${subject} gets the saved settings, which changes its ${andList(replaced)}`;
    if (replaced.length > 0)
      return `${subject} is empty, so the saved settings replace its own, which differ in ${andList(replaced)}`;
    const hasLockedCopies = isNew && from !== to && settings.objectLock !== undefined;
    return hasLockedCopies ? `${subject} gets object lock, and the copies of locked objects are locked too` : [];
  });
}

/** A restore cannot set the format itself, because servers read it only when they start. */
export function webhookWarnings({ saved, present }: Stores, plans: readonly BucketPlan[]): readonly string[] {
  const format = saved.webhookFormat;
  if (format === undefined || format === (present.webhookFormat ?? "minio")) return [];
  if (!plans.some(({ settings }) => settings.pausedNotifications?.length)) return [];
  const what = "the saved store sent the webhooks of MINIO_NOTIFY_WEBHOOK_* their records in another format than this one does";
  return [`${what}. To keep that format, restart each server once with \`--webhook-format ${format}\` before --activate`];
}

export function identityWarnings(
  stores: Stores,
  usersAfter: Users,
  { keys, added, leftOut, disabled }: IdentityPlan,
  { withUsers, isSameStore }: Situation,
): readonly string[] {
  const { saved, present } = stores;
  const areMissing = keys.length > 0 || Object.values(added).some(Boolean);
  const roots = saved.rootKeys
    .map(({ accessKey }) => accessKey)
    .filter((key) => !present.rootKeys.some((own) => own.accessKey === key));
  const strangers = isSameStore ? [] : strangersIn(stores, usersAfter);
  const ownProviders = isSameStore ? [] : providersOnlyIn(present, saved).map(({ name }) => name);
  const savedUsers = usersIn(saved);
  const ownMappings = isSameStore ? [] : ldapMappings(usersAfter).filter((one) => mappingOf(savedUsers, one) === undefined);
  return [
    withUsers &&
      areMissing &&
      "users and keys return as they were saved, including any that were revoked since. Review them with `qdfs user ls` and `qdfs key ls`",
    !withUsers &&
      (areMissing || (!isSameStore && leftOut.length > 0)) &&
      "the backup has users or keys that this store lacks. --users restores them, including any that were revoked since",
    withUsers &&
      roots.length > 0 &&
      `the root key ${someOf(roots)} is not in the backup. If programs use it or policies name it, start the server with that key`,
    withUsers &&
      disabled.length > 0 &&
      `this store lacks the saved root key, so that key's service accounts return disabled: ${someOf(disabled)}. To keep one, run: qdfs user enable ACCESS_KEY`,
    strangers.length > 0 &&
      `this store has users or keys of its own, whose rights also apply to the restored files: ${someOf(strangers)}`,
    ownProviders.length > 0 &&
      `this store has OpenID Connect providers of its own, whose sessions may also reach the restored files: ${someOf(ownProviders)}`,
    ownMappings.length > 0 &&
      `this store has LDAP mappings of its own, whose rights also apply to the restored files: ${someOf(ownMappings.map(({ dn }) => dn))}`,
    withUsers &&
      !isSameStore &&
      savedUsers.ldap !== undefined &&
      "the settings of the LDAP directory are not restored (see --ldap). The keys of its people work once a gateway has found their entries there",
    ...(withUsers ? providersOnlyIn(saved, present) : []).map(
      ({ name, issuer, clientId }) =>
        `the OpenID Connect provider ${JSON.stringify(name)} and its sessions are not restored. If people still use it, configure it under that name, with the issuer ${JSON.stringify(issuer)} and the client ID ${JSON.stringify(clientId)} (see --oidc)`,
    ),
  ].filter((text) => text !== false);
}

export function pinWarnings({ pins }: Generation): readonly string[] {
  return pins.map(({ generation, why }) => {
    const number = numberOf(generation);
    return `the pinned generation ${number} may have files that this one lacks: ${why}. --generation ${number} restores from it`;
  });
}

/** Reports what the run that made the generation could not save. */
export function reportGaps({ problems, problemCount }: Generation, { from }: Placement, events: FileEvents): void {
  for (const { path, why } of problems)
    if (selects(from, path) || from.startsWith(`${path}/`) || selects(path, from))
      events.fail(path, new QdfsError("CORRUPT", `the backup lacks this, or has an earlier state of it: ${why}`));
  const unnamed = problemCount - problems.length;
  if (unnamed > 0)
    events.fail(
      from,
      new QdfsError("CORRUPT", `the backup failed to save ${formatMany(unnamed, "more file")}, which may be here`),
    );
}

function someOf(names: readonly string[]): string {
  const shown = names.slice(0, NAMES_SHOWN_MAX).map((name) => JSON.stringify(name));
  return andList(names.length > shown.length ? [...shown, `${names.length - shown.length} more`] : shown);
}

/** Names what the backup changes about the store's provisioning file, such as a secret that was replaced after a theft. */
export function provisionWarnings(
  { present, provisioned }: Stores,
  usersAfter: Users,
  plans: readonly BucketPlan[],
): readonly string[] {
  const [before, after] = [userEntries(usersIn(present)), userEntries(usersAfter)];
  const [findBefore, findAfter] = [indexOf(before), indexOf(after)];
  const identities = after.filter((entry) => {
    const own = findBefore(entry.kind, entry.name);
    return own === undefined ? provisioned.isAbsent(entry) : provisioned.isDeclared(own) && !isSameValue(own, entry);
  });
  const removed = before.filter((entry) => findAfter(entry.kind, entry.name) === undefined && provisioned.isDeclared(entry));
  const names = [
    ...[...identities, ...removed].map(({ kind, name }) => `the ${NOUNS[kind]} ${name}`),
    ...plans.filter((plan) => plan.replacesDeclared).map(({ name }) => `the bucket ${name}`),
  ];
  if (names.length === 0) return [];
  return [
    `the backup replaces what the provisioning file states for ${andList(names)}, including secrets and removals. If the file is newer, run \`qdfs provision FILE\` afterwards`,
  ];
}
