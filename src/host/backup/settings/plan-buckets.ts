/** Decides which buckets a restore creates and with which settings, and what is lost in those that exist. It writes nothing. */

import type { Client } from "../../../client/client.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { type BucketSettings, defaultSettings } from "../../../core/bucket-settings/settings.ts";
import type { Period, Periods } from "../../../core/cluster/retention/versioning.ts";
import type { Runtime } from "../../../core/ports.ts";
import { Buckets } from "../../../frontends/buckets/buckets.ts";
import { chosenSettings, savedPart } from "../../../frontends/buckets/setting-traits.ts";
import { statusOf } from "../../../frontends/buckets/versions.ts";
import { Policies } from "../../../frontends/iam/policy/policies.ts";
import type { ProvisionedState } from "../../provisioning/compare.ts";
import { isSameValue } from "../../provisioning/entries.ts";
import { requiredDenies, weakerProtection } from "./bucket-access.ts";
import { pauseRules } from "./paused-rules.ts";
import { bucketIn, type Placement } from "./placement.ts";
import { findBucket, type SavedBucket, type SavedPolicy, type SavedSettings, settingsOf } from "./saved-settings.ts";

export interface BucketPlan {
  readonly name: string;
  /** Whether the restore stores the settings and the policy. Otherwise the bucket keeps its own. */
  readonly isNew: boolean;
  /** The stored settings on which this plan is based. */
  readonly before: BucketSettings | undefined;
  /** The settings that the bucket has while its objects are restored. */
  readonly settings: BucketSettings;
  /** The policy from the backup. */
  readonly policy: SavedPolicy | undefined;
  /** The text of the policy that the bucket had when this plan was made. */
  readonly policyBefore: string | undefined;
  /** Whether saved objects of this bucket may have S3 version IDs. */
  readonly hasVersionIds: boolean;
  /** Sentences about protection that the objects would lose. */
  readonly losses: readonly string[];
  /** The labels of the settings in which an existing bucket differs from the saved one. */
  readonly differences: readonly string[];
  /** Whether the saved settings replace other ones from a provisioning file. */
  readonly replacesDeclared: boolean;
  /** The labels of the settings that somebody has chosen for an empty bucket, and that the saved ones replace. */
  readonly replaced: readonly string[];
  /** Whether the bucket yields because the administrator has asked for that. */
  readonly isForced: boolean;
  /** Why no file is restored into this bucket. */
  readonly refusal: QdfsError | undefined;
}

/** The facts about a store that decide which of its buckets yield to the saved ones. */
export interface BucketRules {
  /** See restore/take-over.ts. */
  readonly isReplacement: boolean;
  readonly isUnusedStore: boolean;
  /** The administrator has asked for the saved settings, because the store has lost its own. */
  readonly withSettings: boolean;
  /** The store had files that are older than the backup, so its files are not just early writes of the saved store's programs. */
  readonly hadOlderFiles: boolean;
}

/** A bucket as the store has it, and as the backup would make it. */
interface Pair {
  readonly before: BucketSettings | undefined;
  readonly existing: SavedBucket;
  readonly wanted: SavedBucket;
  /** Who has chosen the settings and the policy that the bucket has in the store. */
  readonly chosenBy: "restore" | "nobody" | "file" | "somebody";
}

export interface Stores {
  readonly client: Client;
  readonly runtime: Runtime;
  readonly saved: SavedSettings;
  readonly present: SavedSettings;
  readonly provisioned: ProvisionedState;
}

/**
 * `sources` are the names of the saved top-level directories whose files go into the bucket `name`.
 * @throws QdfsError WRONG_STATE: a mirror fills the bucket
 */
export async function planBucket(
  stores: Stores,
  rules: BucketRules,
  name: string,
  sources: readonly string[],
  placement: Placement,
): Promise<BucketPlan> {
  const { client, runtime, saved, present, provisioned } = stores;
  const buckets = new Buckets(client, runtime);
  const before = await buckets.readSettings(name);
  const subject = `the bucket ${JSON.stringify(name)}`;
  if (before?.copyOf !== undefined)
    throw new QdfsError("WRONG_STATE", `${subject} is the copy of a mirror, which would undo the restore`, {
      hint: "Restore with --into, or run `qdfs mirror end` first",
    });
  const origins = sources.map((source) => bucketNamed(saved, source));
  const isCopy = placement.from !== placement.to;
  const wanted = isCopy ? privateBucket(name, origins, placement, client.timeMs()) : bucketNamed(saved, name);
  const settings = { ...pauseRules(settingsOf(wanted)), ...(!present.isEncrypted && { encryption: undefined }) };
  const policy = await new Policies(client, runtime, buckets).of(name);
  const existing = { ...bucketNamed(present, name), settings: savedPart(before ?? {}) };
  const declared = isCopy ? undefined : provisioned.buckets.get(name);
  const chosenBy = whoChose(before, policy?.text, wanted, declared);
  const pair: Pair = { before, existing, wanted, chosenBy };
  const isNew = sources.some((source) => findBucket(saved, source)) && (await yields(buckets, pair, rules));
  const losses = new Set(origins.flatMap((origin) => weakerProtection(origin, isNew ? wanted : existing, placement)));
  const isForced = isNew && rules.withSettings;
  if (isForced && chosenBy !== "nobody" && weakerProtection(existing, wanted, placement).length > 0)
    losses.add("is better protected by its present settings than by the saved ones");
  const chosen = isNew ? settings : (before ?? defaultSettings(0));
  const versioned = rules.isReplacement || isForced ? await periodsFor(buckets, pair, isNew) : chosen.versioned;
  const differences = isCopy ? [] : differencesOf(wanted, existing);
  return {
    name,
    isNew,
    isForced,
    before,
    settings: { ...chosen, versioned: versioned ?? chosen.versioned },
    policy: wanted.policy,
    policyBefore: policy?.text,
    hasVersionIds: origins.some((origin) => settingsOf(origin).versioned.length > 0),
    losses: [...losses].map((loss) => `${subject} ${loss}`),
    differences: isNew ? [] : differences,
    replacesDeclared: isNew && declared !== undefined && differences.length > 0,
    replaced: isForced || (isNew && chosenBy === "somebody") ? differences : [],
    refusal: versioned === undefined ? lacksVersioning(name) : undefined,
  };
}

function whoChose(
  before: BucketSettings | undefined,
  policy: string | undefined,
  wanted: SavedBucket,
  declared: { readonly hasPolicyOfFile: boolean } | undefined,
): Pair["chosenBy"] {
  const { createdAtMs, publicRead } = settingsOf(wanted);
  if (before?.createdAtMs === createdAtMs) return "restore";
  // An interrupted restore may have replaced only the policy.
  const hasSavedPolicy = policy === wanted.policy?.text;
  // The flag --bucket may have made the bucket public.
  const hasNoSettings = labelsOf({ ...before, publicRead: before?.publicRead && !publicRead }).length === 0;
  if (hasNoSettings && (policy === undefined || hasSavedPolicy)) return "nobody";
  return declared !== undefined && (declared.hasPolicyOfFile || hasSavedPolicy) ? "file" : "somebody";
}

/** Whether the bucket gets the saved settings and policy. */
async function yields(buckets: Buckets, pair: Pair, rules: BucketRules): Promise<boolean> {
  const { chosenBy, existing, wanted } = pair;
  // Nothing turns object lock off.
  if (rules.withSettings && (settingsOf(wanted).objectLock !== undefined || pair.before?.objectLock === undefined))
    return chosenBy !== "restore" || differencesOf(wanted, existing).length > 0;
  if (chosenBy === "restore") return false;
  // In a store that is in use, the declared settings of an empty bucket are somebody's choice.
  if (await isEmpty(buckets, pair))
    return rules.isReplacement || chosenBy === "nobody" || (chosenBy === "file" && rules.isUnusedStore);
  if (!rules.isReplacement || rules.hadOlderFiles || chosenBy === "somebody") return false;
  // Programs have written to the bucket before its restore. Their files must not lose any protection.
  const path = `/${wanted.name}/`;
  return weakerProtection(existing, wanted, { from: path, to: path }).length === 0;
}

async function isEmpty(buckets: Buckets, { before, wanted: { name } }: Pair): Promise<boolean> {
  return !(await buckets.hasVersions(before?.versioned ?? [], `/${name}/`, `/${name}/`));
}

/**
 * A version is kept only if its date is in one of the bucket's periods of versioning. So a bucket with files of both stores
 * needs the periods of both. Undefined: that would turn on versioning in a bucket that keeps its own settings.
 */
async function periodsFor(buckets: Buckets, pair: Pair, isNew: boolean): Promise<Periods | undefined> {
  const [own, saved] = [pair.before?.versioned ?? [], settingsOf(pair.wanted).versioned];
  if (isNew) return (await isEmpty(buckets, pair)) ? saved : united(own, saved);
  // Somebody may have suspended versioning since the bucket was restored.
  const hasSavedPeriods = saved.every(({ fromMs }) => own.some((period) => period.fromMs === fromMs));
  if (hasSavedPeriods) return own;
  const both = united(own, saved);
  return statusOf(both) === statusOf(own) ? both : undefined;
}

function united(a: Periods, b: Periods): Periods {
  const endOf = ({ toMs = Infinity }: Period): number => toMs;
  const all: Period[] = [];
  for (const period of [...a, ...b].sort((x, y) => x.fromMs - y.fromMs)) {
    const last = all.at(-1);
    if (last === undefined || endOf(last) < period.fromMs) all.push(period);
    else if (endOf(last) < endOf(period)) all.splice(-1, 1, { ...period, fromMs: last.fromMs });
  }
  return all;
}

function lacksVersioning(name: string): QdfsError {
  const command = shellCommand`qdfs bucket set ${name} --versions on`;
  const why = "it keeps its own settings, and would lose the saved versions without versioning";
  return new QdfsError("WRONG_STATE", `the bucket is not restored, because ${why}. Run \`${command}\`, and restore again`);
}

/** A directory without stored settings is a private bucket with the default settings. */
function bucketNamed(settings: SavedSettings, name: string): SavedBucket {
  return findBucket(settings, name) ?? { name, settings: {} };
}

/** The bucket that --into creates. It gets the settings that keep and protect objects, and none that grants access. */
function privateBucket(name: string, origins: readonly SavedBucket[], placement: Placement, nowMs: number): SavedBucket {
  const all = origins.map(settingsOf);
  const versioned = all.find((one) => one.versioned.length > 0)?.versioned ?? [];
  const Statement = origins.flatMap((origin) => requiredDenies(origin, placement)).filter((one) => one !== undefined);
  const settings = savedPart({
    ...defaultSettings(nowMs),
    versioned: bucketIn(placement.from) === "" && versioned.length > 0 ? [{ fromMs: 0 }] : versioned,
    objectLock: all.some((one) => one.objectLock) ? {} : undefined,
    encryption: all.find((one) => one.encryption)?.encryption,
    dropsLeadingSlashes: origins.length === 1 && placement.to === `/${name}/` ? all[0]?.dropsLeadingSlashes : undefined,
  });
  if (Statement.length === 0) return { name, settings };
  const text = JSON.stringify({ Version: "2012-10-17", Statement });
  return { name, settings, policy: { text, author: { kind: "root", accessKey: "" }, newestUserMs: 0 } };
}

function labelsOf(settings: Partial<BucketSettings>): readonly string[] {
  return [true, false].flatMap((blocksRename) => chosenSettings(settings, { blocksRename }));
}

function differencesOf(saved: SavedBucket, existing: SavedBucket): readonly string[] {
  const [a, b] = [choicesOf(saved), choicesOf(existing)];
  const names = Object.keys({ ...a, ...b }).filter((name) => !isSameValue(a[name] ?? false, b[name] ?? false));
  const labels = labelsOf(Object.fromEntries(names.map((name) => [name, true])));
  const policyOf = ({ policy }: SavedBucket): unknown => parseJson(policy?.text ?? "null");
  return isSameValue(policyOf(saved), policyOf(existing)) ? labels : [...labels, "policy"];
}

/** The settings without the times and random IDs in which two buckets differ that were set up in the same way. */
function choicesOf(bucket: SavedBucket): Record<string, unknown> {
  const settings = pauseRules(settingsOf(bucket));
  const { versioned, publicGrants, lifecycle, pausedNotifications } = settings;
  const withoutId = (value: object): object => ({ ...value, id: "" });
  return {
    ...savedPart(settings),
    versioned: statusOf(versioned),
    publicGrants: publicGrants && withoutId(publicGrants),
    lifecycle: lifecycle.map(withoutId),
    pausedNotifications: pausedNotifications?.map(withoutId),
  };
}
