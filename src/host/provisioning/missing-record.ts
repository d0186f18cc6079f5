/**
 * Without a record of what was declared before, a start cannot tell a new line from one that a person has overruled. So it
 * makes no existing bucket public, and enables no key. What it holds back counts as applied, and later starts skip it, too.
 */
import { shellCommand } from "../../core/base/shell.ts";
import { compareAccess } from "../../frontends/iam/gains/compare.ts";
import { readAccessState } from "../../frontends/iam/gains/read-state.ts";
import { withBuckets } from "../../frontends/iam/gains/state.ts";
import { type BucketPlan, type BucketScope, planBuckets } from "./bucket-plan.ts";
import { isShutOut } from "./dropped.ts";
import { type Entry, fieldsOf, ofKind, withFields } from "./entries.ts";
import { among, type FieldName, namesOf } from "./outline.ts";
import type { Run } from "./run.ts";
import { someFields } from "./stated-fields.ts";
import type { StoreState } from "./stored-entries.ts";

/** A restore, which leaves its salts, may have brought buckets and users without the record of the file that declared them. */
function lacksRecord({ server, record }: Run): boolean {
  return server !== undefined && record.file === "" && (!record.hasStartedWithoutFile || record.restoreSalts !== undefined);
}

/** Whether this value enables the stored entry, or makes it valid for longer. */
export function extendsValidity(stored: Entry, field: string, value: unknown): boolean {
  const old = fieldsOf(stored).get(field);
  if (field === "enabled") return value === true && old === false;
  return field === "expires" && old !== 0 && (value === 0 || Number(value) > Number(old));
}

/** The fields to hold back because they would end the disabling or the expiry of a key or a group. */
export function findEnablingFields({ find, nowMs }: StoreState, run: Run, due: readonly Entry[]): readonly FieldName[] {
  if (!lacksRecord(run)) return [];
  return due.flatMap((entry) => {
    const stored = find(entry.kind, entry.name);
    if (stored === undefined || (stored.kind !== "groups" && !isShutOut(stored, nowMs))) return [];
    return namesOf(withFields(entry, (field, value) => extendsValidity(stored, field, value)));
  });
}

/** The fields to hold back because they would give everybody more access to a bucket that exists. */
export async function findOpeningFields(scope: BucketScope, run: Run, due: readonly Entry[]): Promise<readonly FieldName[]> {
  const existing = ofKind(due, "buckets").filter(({ name }) => scope.buckets.has(name) && !scope.begun.has(name));
  if (!lacksRecord(run) || existing.length === 0) return [];
  const { client, runtime } = scope.target;
  const state = await readAccessState(client, runtime, { buckets: existing.map(({ name }) => name) });
  // The flags of this very start may have created the bucket.
  const guarded = existing.filter(
    ({ name }) => !run.declaration.bucketsOfFlags.includes(name) || state.buckets.get(name)?.hasData !== false,
  );
  const published = guarded
    .filter(({ name, values }) => values.public === "read" && !scope.buckets.get(name)?.settings.publicRead)
    .map(({ kind, name }) => ({ kind, name, field: "public" }));

  // Only the authorizer knows whether a policy opens a bucket. One that merely restricts must be applied.
  const plans = await planBuckets(scope, withoutFields(guarded, published));
  const before = withBuckets(
    state,
    guarded.map(({ name }) => [name, { hasData: true }]),
  );
  const after = withBuckets(
    before,
    plans.map(({ entry, change }) => [entry.name, change]),
  );
  const { gains } = await compareAccess(before, after, { runtime });
  const opened = new Set(gains.flatMap(({ who, buckets }) => (who.some(({ kind }) => kind === "everybody") ? buckets : [])));
  const mayOpen = ({ entry: { name } }: BucketPlan): boolean => opened.has(name) || !state.buckets.has(name);
  const decidesAccess = (field: string, value: unknown): boolean =>
    field === "policy" || field === "leading-slashes" || (field === "public-acls" && value === "honor");
  return [...published, ...plans.filter(mayOpen).flatMap(({ entry }) => namesOf(withFields(entry, decidesAccess)))];
}

export function withoutFields(entries: readonly Entry[], fields: readonly FieldName[]): readonly Entry[] {
  if (fields.length === 0) return entries;
  const isLeftOut = among(fields);
  return entries.map((entry) => withFields(entry, (field) => !isLeftOut({ kind: entry.kind, name: entry.name, field })));
}

export function heldBackWarnings(
  { flags }: StoreState,
  { declaration: { source } }: Run,
  fields: readonly FieldName[],
): readonly string[] {
  if (fields.length === 0) return [];
  const why = "the store has no record of an earlier file, and somebody may have ended that access on purpose";
  const command = shellCommand`qdfs provision ${source.path ?? "FILE"} ${flags}`;
  return [`${source.name} is not applied to ${someFields(fields)}, because ${why}. \`${command}\` applies it`];
}
