/** One attempt to apply a provisioning file: what it has to say about the file's age, and how it changes the record. Pure. */
import {
  type Claim,
  type ProvisionRecord,
  SERVERS_MAX,
  standingOf,
  withClaims,
  withOrigin,
  withProblem,
} from "../../frontends/buckets/provision-record.ts";
import { isRight } from "./dropped.ts";
import { type Difference, type Entry, isSameValue } from "./entries.ts";
import { among, type FieldName, namesIn, namesOf, outlineOf } from "./outline.ts";
import { type Declaration, Place } from "./parsed-file.ts";
import { type Field, prunedClaim, someFields } from "./stated-fields.ts";
import { filesAfter, type Succession } from "./succession.ts";

/** The name under which the record knows the runs with --if-changed. --source extends it. No machine can have such a name. */
export const IF_CHANGED = "qdfs provision --if-changed";

export interface Run extends Succession {
  /** The record as the run has found it. */
  readonly record: ProvisionRecord;
  readonly declaration: Declaration;
  /** See ApplyOptions. */
  readonly server: string | undefined;
}

export interface Progress {
  /** The fields of this entry are in the store. */
  stored(entry: Entry): void;
  /** These are now the keys that pruning has disabled. */
  marked(disabled: ProvisionRecord["disabled"]): void;
  /** Called before each wait for caches, during which the process may be killed. */
  save(): Promise<void>;
  /** Called before each change. @throws QdfsError if another run has taken over */
  requireLease(): void;
}

/** Whether the record alone shows that a start has nothing to change and nothing to note. */
export function isIdle({ server, stated, withdrawn, abandoned, record }: Run): boolean {
  const disabled = new Set(record.disabled?.map(([accessKey]) => accessKey));
  const isDue = ({ standing, entry }: Field): boolean => standing === "new" || disabled.has(entry.name);
  return server !== undefined && withdrawn.length + abandoned.length === 0 && !stated.some(isDue);
}

export function skippedWarnings({ stated, isOlder, declaration: { source, prunes } }: Run): readonly string[] {
  const skipped = stated.filter(({ standing }) => standing === "replaced").map(({ name }) => name);
  return [
    ...(skipped.length > 0 ? [`is not applied to ${someFields(skipped)}, which another file has changed since`] : []),
    ...(isOlder && prunes ? ["prunes nothing, because a newer version has been applied"] : []),
  ].map((what) => `${source.name} ${what}. \`qdfs provision FILE\` applies it`);
}

/** The command also applies the fields that are unchanged in the file. This names those of users and keys that it changes. */
export function resetWarnings(
  { server, record, stated, declaration }: Run,
  differences: readonly Difference[],
): readonly string[] {
  if (server !== undefined) return [];
  const isChanged = among(
    differences.flatMap(({ entry, before }) => namesOf(entry).filter(({ field }) => before !== undefined || field === "absent")),
  );
  const isReturning = among(stated.flatMap(({ name, isPruned }) => (isPruned ? { ...name, field: "absent" } : [])));
  const reset = stated
    .filter((field) => isChanged(field.name) && standingOf(record, field) === "latest")
    .flatMap(({ name }) => (name.kind === "buckets" || isReturning({ ...name, field: "absent" }) ? [] : name));
  if (reset.length === 0) return [];
  const advice = "`qdfs provision FILE --if-changed` applies only the fields that you have changed in the file";
  return [`${declaration.source.name} undoes what has been changed in the store for ${someFields(reset)}. ${advice}`];
}

/** The refusal of a file that may be meant for another store, or may have lost its content. */
export function unrelatedFile({ unrelated, declaration }: Run): Error | undefined {
  if (unrelated === undefined) return undefined;
  const entries = namesIn(outlineOf(unrelated.fields.map((field) => ({ ...field, field: "absent" }))));
  const why = `this file ${unrelated.why}, and would prune ${someFields(entries)}`;
  const advice = "so it needs `qdfs provision FILE --yes`. To keep what it leaves out, write `prune = false` at its top";
  return new Place(declaration.source).at("prune").mistake(`${why}, ${advice}`, "WRONG_STATE");
}

/** Stored before the first change, so that the next file can drop what an interrupted run has created. */
export function afterBeginning(run: Run): ProvisionRecord {
  return { ...withVersion(run.record, run), ...filesAfter(run.record, run.declaration, run) };
}

/** Adds the stated and the pruned fields that are in the store to their histories. */
export function afterProgress(current: ProvisionRecord, run: Run, isStored: (field: FieldName) => boolean): ProvisionRecord {
  const pruned = run.withdrawn.filter((field) => isRight(field) && isStored(field));
  const marks = pruned.map((field) => ({ ...prunedClaim(current, field), isApplied: true }));
  const claims = run.stated.filter(({ name }) => isStored(name)).map((one) => ({ ...one, isApplied: one.standing === "new" }));
  const after = withClaims(withClaims(current, undefined, marks), run.server, claims);
  // A server's variables may still hold a secret that the command has replaced.
  const shared = claims.filter(({ name }) => name.field !== "secret-key");
  return withReadersAt(after, run, shared);
}

/** `remaining`: see `filesAfter`. Returns `current` itself if the run changes nothing in it. */
export function afterSuccess(
  current: ProvisionRecord,
  run: Run,
  isStored: (field: FieldName) => boolean,
  remaining: readonly FieldName[],
): ProvisionRecord {
  const { server, declaration } = run;
  // After the command, a server that still cannot apply its file says so again at its next start.
  const solved = server === undefined ? current.servers.map(({ name }) => name) : namesOfServer(server);
  const applied = afterProgress(withVersion(current, run), run, isStored);
  const entries = outlineOf(run.stated.map(({ name }) => name).filter(isStored));
  const has = (wanted: Field["standing"]): boolean => run.stated.some(({ standing }) => standing === wanted);
  const isOlder = (run.isOlder || (has("replaced") && run.withdrawn.length === 0)) && !has("new");
  const isSame = current.file !== "" && isSameValue(current.entries, entries);
  // The Helm chart applies an empty file if it has no tables. That must not take the place of a file that was applied by hand.
  const saysNothing = run.stated.length + run.withdrawn.length === 0 && run.predecessor === undefined;
  const after = {
    ...solved.reduce((all, name) => withProblem(all, name, undefined), applied),
    ...filesAfter(run.record, declaration, run, remaining),
    ...outdatedAfter(current, run),
    ...(!isOlder && !isSame && !saysNothing && { file: declaration.source.name, entries }),
  };
  return isSameValue(after, current) ? current : after;
}

/** The command clears the list, so that a machine which is gone does not stay in it. */
function outdatedAfter({ outdated = [] }: ProvisionRecord, run: Run): Pick<ProvisionRecord, "outdated"> {
  const { server } = run;
  if (server === undefined) return outdated.length === 0 ? {} : { outdated: [] };
  const isOutdated = skippedWarnings(run).length > 0;
  const others = outdated.filter((name) => !namesOfServer(server).includes(name));
  if (isOutdated) return outdated.includes(server) ? {} : { outdated: [...others, server].slice(-SERVERS_MAX) };
  return others.length === outdated.length ? {} : { outdated: others };
}

/** A script that now gives --source, as the Helm chart does, must be able to end the alarms that it raised without it. */
function namesOfServer(server: string): readonly string[] {
  return server.startsWith(IF_CHANGED) ? [server, IF_CHANGED] : [server];
}

function withVersion(current: ProvisionRecord, run: Run): ProvisionRecord {
  const { server, versions, isOlder } = run;
  const claims = versions.map((version) => ({ ...version, isApplied: !isOlder }));
  const record = server === undefined ? current : withOrigin(current, server, run.origin);
  return withReadersAt(withClaims(record, server, claims), run, claims);
}

/** The servers that read this very file have these values now. So their next start takes a return to earlier ones for an edit. */
function withReadersAt(current: ProvisionRecord, run: Run, claims: readonly Claim[]): ProvisionRecord {
  const own = run.origin;
  const readers = current.servers.filter(({ name, origin }) => own !== undefined && origin === own && name !== run.server);
  const seen = claims.map(({ field, value }) => ({ field, value, isApplied: false }));
  return readers.reduce((record, { name }) => withClaims(record, name, seen), current);
}
