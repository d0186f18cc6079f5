/** Decides which buckets a restore creates and with which settings, and what is lost in those that exist. It writes nothing. */
import { isDeepStrictEqual } from "node:util";
import type { Client } from "../../../client/client.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { type BucketSettings, defaultSettings } from "../../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../../core/ports.ts";
import { Buckets } from "../../../frontends/buckets/buckets.ts";
import { chosenSettings, savedPart } from "../../../frontends/buckets/setting-traits.ts";
import { Policies } from "../../../frontends/iam/policy/policies.ts";
import type { ProvisionedState } from "../../provisioning/compare.ts";
import { requiredDenies, weakerProtection } from "./bucket-access.ts";
import { paused } from "./paused-rules.ts";
import { bucketIn, type Placement } from "./placement.ts";
import { type SavedBucket, type SavedPolicy, type SavedSettings, settingsOf } from "./saved-settings.ts";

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
  { client, runtime, saved, present, provisioned }: Stores,
  name: string,
  sources: readonly string[],
  placement: Placement,
): Promise<BucketPlan> {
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
  const settings = { ...paused(settingsOf(wanted)), ...(!present.isEncrypted && { encryption: undefined }) };
  const policy = await new Policies(client, runtime, buckets).of(name);
  const existing = { ...bucketNamed(present, name), settings: savedPart(before ?? {}) };
  // A server creates the buckets of its --bucket flag and its provisioning file. They must not block the saved settings.
  const hasNoSettings =
    labelsOf({ ...before, publicRead: before?.publicRead && !settings.publicRead }).length === 0 &&
    (policy === undefined || policy.text === wanted.policy?.text);
  const declared = isCopy ? undefined : provisioned.buckets.get(name);
  // An interrupted restore may have replaced only the policy.
  const isDeclared = declared !== undefined && (declared.hasPolicyOfFile || policy?.text === wanted.policy?.text);
  const isBlank = before?.createdAtMs !== settings.createdAtMs && (hasNoSettings || isDeclared);
  const hasSettings = origins.some((origin) => saved.buckets.includes(origin));
  const isNew = hasSettings && isBlank && !(await buckets.hasVersions([], `/${name}/`, `/${name}/`));
  const losses = new Set(origins.flatMap((origin) => weakerProtection(origin, isNew ? wanted : existing, placement)));
  return {
    name,
    isNew,
    before,
    settings: isNew ? settings : (before ?? defaultSettings(0)),
    policy: wanted.policy,
    policyBefore: policy?.text,
    hasVersionIds: origins.some((origin) => settingsOf(origin).versioned.length > 0),
    losses: [...losses].map((loss) => `${subject} ${loss}`),
    differences: isNew || isCopy ? [] : differencesOf(wanted, existing),
    replacesDeclared: isNew && declared !== undefined && differencesOf(wanted, existing).length > 0,
  };
}

/** A directory without stored settings is a private bucket with the default settings. */
function bucketNamed({ buckets }: SavedSettings, name: string): SavedBucket {
  return buckets.find((bucket) => bucket.name === name) ?? { name, settings: {} };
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
    hasDeny: Statement.length > 0 || undefined,
  });
  if (Statement.length === 0) return { name, settings };
  const text = JSON.stringify({ Version: "2012-10-17", Statement });
  return { name, settings, policy: { text, author: { kind: "root", accessKey: "" }, newestUserMs: 0 } };
}

function labelsOf(settings: Partial<BucketSettings>): readonly string[] {
  return [true, false].flatMap((blocksRename) => chosenSettings(settings, { blocksRename }));
}

function differencesOf(saved: SavedBucket, existing: SavedBucket): readonly string[] {
  const [a = {}, b = {}] = [saved, existing].map((bucket) => savedPart(paused(settingsOf(bucket))));
  const names = Object.keys({ ...a, ...b }).filter((name) => !isDeepStrictEqual(a[name], b[name]));
  const labels = labelsOf(Object.fromEntries(names.map((name) => [name, true])));
  return saved.policy?.text === existing.policy?.text ? labels : [...labels, "policy"];
}
