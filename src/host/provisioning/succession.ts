/**
 * Compares a provisioning file with its predecessor in the record: whether it is an older version, and what it has dropped.
 * The versions of a file have a history like the values of a field (provision-record.ts). Pure.
 */
import { basename } from "node:path";
import {
  type Claim,
  claimOf,
  type Outline,
  type ProvisionRecord,
  placeOf,
  standingOf,
} from "../../frontends/buckets/provision-record.ts";
import { givesAccess } from "./dropped.ts";
import { defaultOf, isSameValue } from "./entries.ts";
import { among, type FieldName, namesIn, namesOf, outlineOf } from "./outline.ts";
import { type Declaration, TEXT_VARIABLE } from "./parsed-file.ts";
import { type Field, prunedClaim, statedFields } from "./stated-fields.ts";

/** How many entries of other files are remembered. */
const ENTRIES_MAX = 20_000;

type KnownFile = NonNullable<ProvisionRecord["files"]>[number];

export interface Succession {
  readonly stated: readonly Field[];
  /** The digests of this version, under the file's name and, with `prune`, as the main file. */
  readonly versions: readonly Claim[];
  /** The digest of the host and the path at which the file was read. */
  readonly origin: string | undefined;
  /** Whether a newer version has been applied. Such a file neither drops nor adopts anything. */
  readonly isOlder: boolean;
  /** Set if the file would withdraw something, but may not be a version of the one that gave it. `why` is a clause. */
  readonly unrelated: { readonly why: string; readonly fields: readonly FieldName[] } | undefined;
  readonly predecessor: KnownFile | undefined;
  /** The dropped fields that are to be pruned. */
  readonly withdrawn: readonly FieldName[];
  /** The other dropped fields. */
  readonly abandoned: readonly FieldName[];
}

/** Where a file is read. */
export interface Host {
  readonly name: string;
  /** True only if it is certain that nothing is at this path. */
  lacks(path: string): boolean;
}

export function successionOf(
  record: ProvisionRecord,
  declaration: Declaration,
  server: string | undefined,
  host: Host,
): Succession {
  const { prunes, source } = declaration;
  const origin = source.path && originOf(record, source.path, host);
  const { isEdited, ...age } = ageOf(record, declaration, server, origin);
  if (age.isOlder) return { ...age, unrelated: undefined, predecessor: undefined, withdrawn: [], abandoned: [] };
  const isStated = among(age.stated.map(({ name }) => name));
  const isRelated = (outline: Outline): boolean => outline.some(([kind, name]) => isStated({ kind, name, field: "absent" }));
  const isRemoved = among(declaration.entries.filter(({ values }) => values.absent).flatMap(namesOf));
  const isOfFlag = ({ name, field }: FieldName): boolean => field === "public" && declaration.publicByFlag.has(name);
  const isDropped = (field: FieldName): boolean =>
    !isStated(field) && !isOfFlag(field) && !isRemoved({ ...field, field: "absent" }) && !declaredNothing(record, field);

  const main = prunes ? record.main : undefined;
  // A mere restart must not take away what somebody has added to a kept field since.
  const pruned = namesIn(main?.adopted, isEdited ? main?.kept : []).filter(isDropped);
  const isPruned = among(pruned);
  const predecessor = predecessorIn(record.files ?? [], declaration, isRelated);
  const given = declaration.withdrawsAccess ? accessGivenBy(record, predecessor, host) : [];
  const ended = given.filter((field) => isDropped(field) && !isPruned(field));
  const withdrawn = [...pruned, ...ended];
  const isWithdrawn = among(withdrawn);
  const isOtherMain = main && pruned.length > 0 && main.adopted.length > 0 && !isRelated(main.adopted);
  const doubt = predecessor && ended.length > 0 ? doubtAbout(predecessor, declaration) : undefined;
  const why = isOtherMain ? "shares no entry with the last one that had prune" : doubt;
  const unlisted = predecessorIn(unlistedFiles(record), declaration, isRelated);
  const earlier = namesIn(predecessor?.dropped, predecessor?.stated, unlisted?.stated, main?.kept);
  return {
    ...age,
    unrelated: why === undefined ? undefined : { why, fields: withdrawn },
    predecessor,
    withdrawn,
    abandoned: earlier.filter((field) => isDropped(field) && !isWithdrawn(field)),
  };
}

function originOf(record: ProvisionRecord, path: string, host: Host): string {
  return claimOf(record, "files", path, "host", host.name).value;
}

/**
 * The fields with which this file alone has given access. What it has dropped earlier is not among them, so neither an upgrade
 * nor a restore ends anything. Without a recorded version, an edit could not be told from an older file.
 */
function accessGivenBy(record: ProvisionRecord, file: KnownFile | undefined, host: Host): readonly FieldName[] {
  if (file?.version === undefined) return [];
  // A file that was renamed or deleted states nothing any longer. Only the host on which it was read can tell.
  const isGone = ({ path, origin }: KnownFile): boolean => origin === originOf(record, path, host) && host.lacks(path);
  const others = (record.files ?? []).filter((other) => other !== file && !isGone(other));
  const isOfOthers = among(namesIn(...others.map(({ stated }) => stated)));
  // A file may only add rights to a user whom somebody else has created.
  const hasGivenSecret = ({ kind, name }: FieldName): boolean =>
    claimOf(record, kind, name, "secret-key", "").field in record.fields;
  return namesIn(file.stated).filter(
    (field) => givesAccess(field) && !isOfOthers(field) && (field.field !== "absent" || hasGivenSecret(field)),
  );
}

/** Why the file may be another one than its predecessor, as a clause. The files of two teams may share a name. */
function doubtAbout({ path, stated }: KnownFile, { source, entries }: Declaration): string | undefined {
  const wasStated = among(namesIn(stated));
  const shared = entries.filter(({ kind, name }) => wasStated({ kind, name, field: "absent" })).length;
  if (shared === 0) return "shares no entry with its last version";
  const isSamePlace = source.path === path || source.name === TEXT_VARIABLE;
  return isSamePlace || shared === Math.min(entries.length, stated.length) ? undefined : `both adds and drops entries of ${path}`;
}

/**
 * A store that applied a file before its restore has two sets of histories, with different salts. For a server that it does not
 * know, this puts the values of the file that only the saved store had applied before its own. They are then no edits.
 */
export function withRestoredValues(
  record: ProvisionRecord,
  declaration: Declaration,
  server: string | undefined,
): ProvisionRecord {
  if (record.restored === undefined || server === undefined) return record;
  const index = record.servers.findIndex(({ name }) => name === server);
  if (Object.values(record.fields).some((history) => history.some(([, servers]) => servers.includes(index)))) return record;
  const saved = { ...record, ...record.restored };
  const claimsIn = (one: ProvisionRecord): readonly (Claim & Partial<Field>)[] => [
    ...versionsOf(one, declaration).versions,
    ...statedFields(one, declaration.entries, undefined),
  ];
  const savedClaims = claimsIn(saved);
  const fields = { ...record.fields };
  for (const [position, claim] of claimsIn(record).entries()) {
    const twin = savedClaims[position];
    if (twin === undefined || standingOf(saved, twin) === "new" || standingOf(record, claim) !== "new") continue;
    // Only the mark of pruning can be given the other salt. Any other newer value keeps its saved digest, which matches nothing.
    const newer = twin.isPruned && twin.name ? prunedClaim(record, twin.name).value : saved.fields[twin.field]?.at(-1)?.[0];
    const values = newer === undefined || newer === twin.value ? [claim.value] : [claim.value, newer];
    fields[claim.field] = [...values.map((value): [string, number[]] => [value, []]), ...(fields[claim.field] ?? [])];
  }
  return { ...record, fields };
}

function versionsOf(
  record: ProvisionRecord,
  { source, written, prunes }: Declaration,
): { readonly named: Claim; readonly main: Claim; readonly versions: readonly Claim[] } {
  // A new secret does not make an old file a new one.
  const content = Object.fromEntries(
    written.map(({ kind, name, values }) => [`${kind} ${name}`, { ...values, "secret-key": "" }]),
  );
  const named = claimOf(record, "files", basename(source.name), "version", [prunes, content]);
  const main = claimOf(record, "files", "", "main", content);
  return { named, main, versions: prunes ? [named, main] : [named] };
}

function ageOf(
  record: ProvisionRecord,
  declaration: Declaration,
  server: string | undefined,
  origin: string | undefined,
): Pick<Succession, "origin" | "stated" | "versions" | "isOlder"> & { readonly isEdited: boolean } {
  const { entries, prunes } = declaration;
  const { named, main, versions } = versionsOf(record, declaration);
  const fields = statedFields(record, entries, server);
  if (server === undefined) return { stated: fields, origin, versions, isOlder: false, isEdited: true };
  // A server's first run has no places in the histories. But if this very file has changed since it was applied, that is an edit.
  const isFirstRun = placeOf(record, named, server) === "unknown";
  if (isFirstRun && origin && record.files?.some((file) => file.origin === origin && file.version !== named.value)) {
    const stated = withDue(fields, (field) => field.standing === "replaced" && !isCredential(field));
    return { stated, origin, versions, isOlder: false, isEdited: true };
  }

  const own = prunes ? main : named;
  const standings = versions.map((version) => standingOf(record, version, server));
  const has = (wanted: Field["standing"]): boolean => fields.some(({ standing, isPruned }) => standing === wanted && !isPruned);
  // If both the version and the server are unknown, only the values tell the age.
  const looksOlder = placeOf(record, own, server) === "unknown" && has("replaced") && !has("new");
  const isOlder = standings.at(-1) === "new" ? looksOlder : standings.includes("replaced");
  const isEdited = standings.includes("new");
  // Another file than the main one may date from before the pruning, unless its server has had the present main file.
  const knowsMain = (placeOf(record, main, server) ?? "latest") === "latest";
  const declaresAgain = !isOlder && (prunes || (isEdited && knowsMain));
  const stated = withDue(fields, ({ isPruned }) => isPruned && declaresAgain);
  return { stated, origin, versions, isOlder, isEdited };
}

/** Whether applying the field could bring back a secret or an entry that another file has revoked. */
function isCredential({ name, entry, isPruned }: Field): boolean {
  return name.field === "secret-key" || (name.field === "absent" && !entry.values.absent && !isPruned);
}

function withDue(fields: readonly Field[], isDue: (field: Field) => boolean): readonly Field[] {
  return fields.map((field) => (isDue(field) ? { ...field, standing: "new" } : field));
}

/** Dropping a line such as `cors = "off"` or `absent = true` withdraws nothing, whatever others have stored since. */
function declaredNothing(record: ProvisionRecord, { kind, name, field }: FieldName): boolean {
  const was = (value: unknown): boolean => standingOf(record, claimOf(record, kind, name, field, value)) === "latest";
  if (field === "absent") return was(true);
  return was(defaultOf(field)) || (field === "public" && was("custom"));
}

/** Files of one name in different directories, and texts from a pipe, are versions of one file only if they share an entry. */
function predecessorIn(
  files: readonly KnownFile[],
  declaration: Declaration,
  isRelated: (outline: Outline) => boolean,
): KnownFile | undefined {
  const { path, name } = declaration.source;
  const namesakes = files.filter((file) => basename(file.path) === basename(name));
  const isPiped = path === undefined && name !== TEXT_VARIABLE;
  const same = isPiped ? undefined : namesakes.find((file) => file.path === path || file.path === name);
  return same ?? namesakes.findLast(({ stated }) => isRelated(stated));
}

/** The last file, if an old record lacks it in `files`. */
function unlistedFiles({ file, entries, files = [] }: ProvisionRecord): readonly KnownFile[] {
  const isListed = files.some(({ stated }) => stated.length === entries.length && isSameValue(stated, entries));
  return isListed ? [] : [{ path: file, stated: entries, dropped: [] }];
}

/**
 * The record's `files` and `main` after a run. `remaining` are the dropped rights that the store still has. Without them, the
 * run has only begun: the new fields are adopted, and no dropped one is forgotten.
 */
export function filesAfter(
  record: ProvisionRecord,
  declaration: Declaration,
  { stated, origin, versions, isOlder, predecessor, withdrawn, abandoned }: Succession,
  remaining?: readonly FieldName[],
): Pick<ProvisionRecord, "files" | "main"> {
  if (isOlder) return {};
  const names = stated.map(({ name }) => name);
  const isStated = among(names);
  const unstated = (outline: Outline): Outline => outlineOf(namesIn(outline).filter((field) => !isStated(field)));
  const dropped = outlineOf(remaining ?? [...withdrawn, ...abandoned]);
  const version = versions[0]?.value;
  // The restarts of machines with equal files must not rewrite the record in turn.
  const found = { path: declaration.source.path ?? declaration.source.name, origin, version };
  const own = {
    ...(predecessor && predecessor.version === version ? predecessor : { ...predecessor, ...found }),
    // The run after an interrupted one must find the same fields to withdraw.
    stated: outlineOf(remaining === undefined ? [...names, ...withdrawn] : names),
    dropped,
  };
  const known = (record.files ?? []).map((file) => (file === predecessor ? own : { ...file, dropped: unstated(file.dropped) }));
  const files = newestOf(predecessor === undefined && names.length + dropped.length > 0 ? [...known, own] : known, own);

  const { main } = record;
  const kept = unstated(main?.kept ?? []);
  if (!declaration.prunes) return { files, ...(main && { main: { ...main, kept } }) };
  if (remaining === undefined) return { files, main: { ...main, adopted: outlineOf([...names, ...withdrawn]), kept } };
  const wasAdopted = among([...withdrawn, ...namesIn(kept)]);
  return { files, main: { ...main, adopted: own.stated, kept: outlineOf(remaining.filter(wasAdopted)) } };
}

function newestOf(files: readonly KnownFile[], own: KnownFile): KnownFile[] {
  let room = ENTRIES_MAX;
  const fits = (file: KnownFile): boolean => {
    if (file === own) return true;
    room -= 1 + file.stated.length + file.dropped.length;
    return room >= 0;
  };
  return files.toReversed().filter(fits).reverse();
}
