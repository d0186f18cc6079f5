/** Compares a provisioning file with the store, checks all changes, and then makes them. */

import { untilUncached } from "../../client/cluster/cache-group.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { likelyMistake } from "../../core/base/typed-path.ts";
import { SETTINGS_KNOWN_MS } from "../../core/limits.ts";
import { type AccessReport, NO_ACCESS_CHANGE } from "../../frontends/iam/gains/report.ts";
import { endLeftOverGrants } from "../../frontends/iam/grants/ending.ts";
import { UserAdministration } from "../../frontends/iam/users/administration.ts";
import type { Users } from "../../frontends/iam/users/model.ts";
import { usersPolicyWarnings } from "../../frontends/iam/users/policy-warnings.ts";
import type { PolicyAuthor } from "../../frontends/s3/import/settings.ts";
import type { Administrator } from "./administrator.ts";
import { type BucketScope, planBuckets, storeBucket } from "./bucket-plan.ts";
import {
  changedFields,
  type Difference,
  type Entry,
  fieldsOf,
  isHolder,
  isSameValue,
  merged,
  NOUNS,
  ofKind,
  withFields,
} from "./entries.ts";
import { findEnablingFields, findOpeningFields, heldBackWarnings, withoutFields } from "./missing-record.ts";
import { among, type FieldName } from "./outline.ts";
import { Place } from "./parsed-file.ts";
import { previewAccess } from "./planned-access.ts";
import { withPolicyAuthor } from "./policy-author.ts";
import { planPruning } from "./pruning.ts";
import { isIdle, type Progress, type Run } from "./run.ts";
import { withSavedRevocations } from "./saved-revocations.ts";
import { readStore, type StoreState } from "./stored-entries.ts";
import { changeOfUsers } from "./user-changes.ts";

/** Many changes wait a second for the caches of gateways, and these waits overlap. */
const BUCKETS_IN_FLIGHT = 128;
/** Finding a line parses the file several times, so further losses name only the file, the bucket and the field. */
const LOCATED_LOSSES_MAX = 10;

export interface Plan {
  readonly differences: readonly Difference[];
  /** The changes that permanently delete data, each as the error that refuses it. */
  readonly losses: readonly Error[];
  readonly warnings: readonly string[];
  readonly access: AccessReport;
  /** The entries of the file that cannot be created, and are no mistake. */
  readonly leftOut: readonly Entry[];
  /** The rights and rules that the file has dropped, and that the store has afterwards. */
  readonly remaining: readonly FieldName[];
  apply(progress: Progress): Promise<void>;
}

const NO_CHANGES: Plan = {
  differences: [],
  losses: [],
  warnings: [],
  access: NO_ACCESS_CHANGE,
  leftOut: [],
  remaining: [],
  apply: async () => {},
};

/** Writes nothing. @throws QdfsError for a mistake in the file, with its line; BucketError ServiceUnavailable */
export async function planChanges(target: Administrator, run: Run): Promise<Plan> {
  if (isIdle(run)) return NO_CHANGES;
  const { client, runtime, by } = target;
  const { declaration, record } = run;
  const root = new Place(declaration.source);
  const administration = new UserAdministration(client, runtime, by);
  const context = await administration.context();
  const store = await readStore(client, runtime, needsUsers(run));
  const { leftOut, ...selected } = selectDue(store, run);
  const allowed = await withSavedRevocations(client, store, run, selected.due);
  const enabling = findEnablingFields(store, run, allowed.due);
  const { due, warnings } = withoutRemovedUsers(store, run, withoutFields(allowed.due, enabling));
  const pruning = planPruning(store, due, declaration, run, record.disabled);
  const wanted = merged(due, pruning.entries);

  const ofUsers = wanted.flatMap((one) =>
    one.kind === "buckets" ? [] : (changedFields(one, store.find(one.kind, one.name)) ?? []),
  );
  const bucketNames = new Set([...store.buckets.keys(), ...ofKind(declaration.entries, "buckets").map(({ name }) => name)]);
  const change = changeOfUsers(ofUsers, root, (name) => declaration.awaitsBuckets || bucketNames.has(name));
  const users = change(store.users, context);

  const scope: BucketScope = { target, root, buckets: store.buckets, begun: new Set(record.begun), users, context };
  const opening = await findOpeningFields(scope, run, wanted);
  const bucketPlans = await planBuckets(scope, withoutFields(wanted, opening));
  const ofBuckets = bucketPlans.map(({ entry }) => entry);

  const apply = async (progress: Progress, author?: PolicyAuthor): Promise<void> => {
    progress.requireLease();
    const record = (after: Users): Promise<void> => {
      for (const entry of ofUsers) progress.stored(entry);
      progress.marked(pruning.marksFor(after));
      return progress.save();
    };
    if (ofUsers.length === 0) progress.marked(pruning.marksFor(store.users));
    const current = ofUsers.length === 0 ? store.users : (await administration.store(change, record)).after;
    if (ofBuckets.length === 0) return;
    const created = ofBuckets.map(({ name }) => name).filter((name) => !store.buckets.has(name));
    // This write fails if another run has taken over during the wait for the users' caches. It also records the grants that
    // the file declares, which must outlast the creation of their buckets.
    if (ofUsers.length > 0 || (created.length > 0 && needsUsers(run))) await progress.save();
    await endLeftOverGrants(target, created);
    const writing = { ...scope, users: current, author, slowestMs: (await client.clocks()).slowestMs };
    try {
      await forEachConcurrently(ofBuckets, BUCKETS_IN_FLIGHT, async (entry) => {
        progress.requireLease();
        await storeBucket(writing, entry, progress);
      });
      await progress.save();
    } finally {
      await untilUncached(client, runtime.timers, SETTINGS_KNOWN_MS);
    }
  };
  const needsAuthor = ofBuckets.some(({ values }) => values.policy !== undefined);
  const differences = [...ofUsers, ...ofBuckets].map((entry) => ({ entry, before: store.find(entry.kind, entry.name) }));
  return {
    differences,
    access: await previewAccess(target, { differences, users, bucketPlans, pruned: run.withdrawn }),
    losses: bucketPlans
      .flatMap(({ losses }) => losses)
      .map(({ place, why }, index) => (index < LOCATED_LOSSES_MAX ? place : place.withoutLine()).mistake(why, "WRONG_STATE")),
    warnings: [
      ...selected.warnings,
      ...allowed.warnings,
      ...heldBackWarnings(store, run, [...opening, ...enabling]),
      ...warnings,
      ...usersPolicyWarnings(users, store.users),
      ...ofUsers.flatMap(patternWarnings),
      ...publicReadWarnings(store, due),
      ...bucketPlans.flatMap((plan) => plan.warnings),
      ...pruning.warnings,
    ],
    leftOut,
    remaining: pruning.remaining,
    apply: (progress) => (needsAuthor ? withPolicyAuthor(target, (author) => apply(progress, author)) : apply(progress)),
  };
}

function needsUsers({ declaration, withdrawn, abandoned, record }: Run): boolean {
  return (
    declaration.entries.some((entry) => entry.kind !== "buckets" || entry.values.policy) ||
    [...withdrawn, ...abandoned].some(({ kind }) => kind !== "buckets") ||
    (record.disabled ?? []).length > 0
  );
}

/** The entries of the file with the fields that this run applies. */
function selectDue(
  { buckets, find, nowMs }: StoreState,
  { declaration: { entries }, stated }: Run,
): Pick<Plan, "leftOut" | "warnings"> & { readonly due: readonly Entry[] } {
  const isNew = among(stated.filter(({ standing }) => standing === "new").map(({ name }) => name));
  const isDue = ({ kind, name }: Entry, field: string): boolean => isNew({ kind, name, field });
  const leftOut = new Set<Entry>(
    ofKind(entries, "service-accounts").filter(
      ({ kind, name, values: { expires } }) => expires && expires <= nowMs && !find(kind, name),
    ),
  );
  const warnings = [...leftOut].map(({ name }) => `the service account ${name} is not created, because it has expired`);
  // A policy gives nothing to a user that was added after it, so an unchanged policy is stored again with its new users.
  const added = new Set(
    entries.flatMap((entry) =>
      entry.kind !== "buckets" && !entry.values.absent && isDue(entry, "absent") && !find(entry.kind, entry.name)
        ? entry.name
        : [],
    ),
  );
  const namesAdded = ({ kind, name }: Entry, policy: unknown): boolean => {
    const stored = kind === "buckets" ? buckets.get(name) : undefined;
    const named = stored?.policy?.statements.flatMap(({ principals }) => [...principals]) ?? [];
    return named.some((one) => added.has(one)) && isSameValue(stored?.entry.values.policy, policy);
  };

  const due = entries.flatMap((entry): Entry[] => {
    const selected = withFields(entry, (field, value) => isDue(entry, field) || (field === "policy" && namesAdded(entry, value)));
    if (fieldsOf(selected).size === 0 || leftOut.has(entry)) return [];
    if (find(entry.kind, entry.name) !== undefined) return [selected];
    if (isDue(entry, "absent")) return [entry];
    warnings.push(`the ${NOUNS[entry.kind]} ${entry.name} has been removed, and only \`qdfs provision FILE\` creates it again`);
    return [];
  });
  return { due, leftOut: [...leftOut], warnings };
}

/** A start does not create a removed user again. The lines that still name that user must not make the rest of the file fail. */
function withoutRemovedUsers(
  { find }: StoreState,
  { declaration }: Run,
  due: readonly Entry[],
): Pick<Plan, "warnings"> & { readonly due: readonly Entry[] } {
  const missing = ofKind(declaration.entries, "users").filter(({ kind, name, values }) => !values.absent && !find(kind, name));
  const removed = new Set(missing.map(({ name }) => name)).difference(new Set(ofKind(due, "users").map(({ name }) => name)));
  const warnings: string[] = [];
  const stays = ({ kind, name }: Entry, user = ""): boolean => {
    if (removed.has(user))
      warnings.push(`the user ${user} has been removed, and gets the ${NOUNS[kind]} ${name} only from \`qdfs provision FILE\``);
    return !removed.has(user);
  };
  const remaining = due.flatMap((entry): readonly Entry[] => {
    if (entry.kind === "service-accounts") return find(entry.kind, entry.name) || stays(entry, entry.values.user) ? [entry] : [];
    if (entry.kind !== "groups" || entry.values.members === undefined) return [entry];
    return [{ ...entry, values: { ...entry.values, members: entry.values.members.filter((user) => stays(entry, user)) } }];
  });
  return { due: remaining, warnings };
}

function patternWarnings(entry: Entry): readonly string[] {
  if (!isHolder(entry)) return [];
  const { name, values } = entry;
  return [...(values.read ?? []), ...(values.write ?? [])]
    .filter((grant) => grant.includes("${") || likelyMistake(`/${grant}`) !== undefined)
    .map((grant) => `the grant ${JSON.stringify(grant)} of ${name} means a folder of exactly that name. Patterns need a policy`);
}

function publicReadWarnings({ buckets }: StoreState, due: readonly Entry[]): readonly string[] {
  return ofKind(due, "buckets")
    .filter(({ name, values }) => values.public === "custom" && buckets.get(name)?.settings.publicRead)
    .map(({ name }) => `the stated policy of the bucket ${name} ends its public reading. To keep that, state public = "read"`);
}
