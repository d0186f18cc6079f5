/** The part of a generation that is not files: buckets with their settings and policies, users, and S3 keys. It is JSON. Pure. */
import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { QdfsError } from "../../../core/base/errors.ts";
import { type BucketSettings, decodeSettings, RETIRED_SETTINGS } from "../../../core/bucket-settings/settings.ts";
import { isKnownSetting } from "../../../frontends/buckets/setting-traits.ts";

// The objects are strict, because an unknown field could be a restriction from a newer release.
const KeyName = { name: v.string(), accessKey: v.string() };
const Key = v.strictObject({
  ...KeyName,
  secretKey: v.string(),
  role: v.picklist(["reader", "writer"]),
  prefixes: v.array(v.string()),
  /** 0 if the key does not expire. */
  untilMs: v.number(),
  policies: v.boolean(),
  signatureV2: v.boolean(),
  objectsOnly: v.optional(v.boolean()),
});
const Policy = v.strictObject({
  text: v.string(),
  /** Whose rights the policy grants. The Allow statements of a revoked author were not in force. */
  author: v.strictObject({ kind: v.picklist(["root", "key", "users", "revoked"]), accessKey: v.string() }),
  /** The name of the user that stored the policy, if that user still existed. For a provider's subject, it is the ID. */
  user: v.optional(v.string()),
  newestUserMs: v.number(),
  grantsId: v.optional(v.string()),
});
const Bucket = v.strictObject({
  name: v.pipe(v.string(), v.regex(/^[^/]+$/)),
  /** The fields of `BucketSettings`. Top-level directories without stored settings are not listed. */
  settings: v.record(v.string(), v.unknown()),
  policy: v.optional(Policy),
});
const Settings = v.strictObject({
  isSecure: v.boolean(),
  isEncrypted: v.boolean(),
  /** The format of the records for the webhooks of MinIO's variables. */
  webhookFormat: v.optional(v.picklist(["minio", "aws"])),
  /** The keys with which the servers were started. Their secrets are not saved. */
  rootKeys: v.array(v.strictObject(KeyName)),
  keys: v.array(Key),
  /** The JSON of `qdfs user export`, with further fields such as `providers`, `revocations`, `removed` and `provisioned`. */
  users: v.unknown(),
  buckets: v.array(Bucket),
});

export type SavedKey = v.InferOutput<typeof Key>;
export type SavedPolicy = v.InferOutput<typeof Policy>;
export type SavedBucket = v.InferOutput<typeof Bucket>;
export type SavedSettings = v.InferOutput<typeof Settings>;

const WithBlocks = v.object({ blocksCustomerKeys: v.array(v.string()) });

/** Old generations have retired settings, and list the buckets with `blocksCustomerKeys` in `users`. */
function inCurrentForm(saved: SavedSettings): SavedSettings {
  const blocking = new Set(v.is(WithBlocks, saved.users) ? saved.users.blocksCustomerKeys : []);
  const buckets = saved.buckets.map((bucket) => {
    const kept = Object.entries(bucket.settings).filter(([name]) => !RETIRED_SETTINGS.includes(name));
    const { aclConsent } = decodeSaved(bucket.settings);
    const settings = { ...(aclConsent && { aclConsent }), ...Object.fromEntries(kept) };
    return { ...bucket, settings: blocking.has(bucket.name) ? { ...settings, blocksCustomerKeys: true } : settings };
  });
  return { ...saved, buckets };
}

/** @throws QdfsError WRONG_STATE */
export function parseSavedSettings(json: unknown): SavedSettings {
  const result = v.safeParse(Settings, json, { abortEarly: true });
  if (result.success) return inCurrentForm(result.output);
  throw notUnderstood(`the field ${JSON.stringify(v.getDotPath(result.issues[0]) ?? "settings")}`);
}

/** @throws QdfsError WRONG_STATE: a setting is unknown, or would be replaced by its default */
export function settingsOf({ name, settings }: SavedBucket): BucketSettings {
  const result = decodeSaved(settings);
  const values = new Map<string, unknown>(Object.entries(result));
  const lost = Object.keys(settings).find((one) => !isKnownSetting(one) || !isDeepStrictEqual(values.get(one), settings[one]));
  if (lost === undefined) return result;
  throw notUnderstood(`the setting ${JSON.stringify(lost)} of the bucket ${JSON.stringify(name)}`);
}

/** Decodes saved settings. In stored ones, `publicRead: false` revokes the public grants, but here it does not. */
function decodeSaved(settings: SavedBucket["settings"]): BucketSettings {
  const decoded = decodeSettings(Buffer.from(JSON.stringify({ ...settings, publicRead: true })));
  return { ...decoded, publicRead: settings.publicRead === true };
}

const bucketIndexes = new WeakMap<readonly SavedBucket[], ReadonlyMap<string, SavedBucket>>();

/** Takes constant time after the first call. */
export function findBucket({ buckets }: SavedSettings, name: string): SavedBucket | undefined {
  if (!bucketIndexes.has(buckets)) bucketIndexes.set(buckets, new Map(buckets.map((bucket) => [bucket.name, bucket])));
  return bucketIndexes.get(buckets)?.get(name);
}

function notUnderstood(what: string): QdfsError {
  return new QdfsError("WRONG_STATE", `this version of qdfs does not understand ${what} in the backup, so nothing was restored`, {
    hint: "Restore with the version of qdfs that made the backup, or a newer one",
  });
}
