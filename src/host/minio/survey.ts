/**
 * The check before anything is copied. The first pass reads all metadata, which is enough to know the space that is needed and
 * most obstacles. The second pass verifies the content that is in separate files.
 */
import { renameSync } from "node:fs";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { checkedName } from "../../core/base/register-name.ts";
import { formatMany } from "../../core/base/units.ts";
import { isBucketName } from "../../frontends/buckets/bucket-name.ts";
import type { Users } from "../../frontends/iam/users/model.ts";
import { uncarriedSettings } from "../../frontends/s3/import/settings.ts";
import { asLocalFailure } from "../local/local-failure.ts";
import { type BucketRecord, parseBucketRecord } from "./bucket-record.ts";
import { minioCompressionOf } from "./compression-setting.ts";
import { requirePartFiles } from "./content.ts";
import { bucketRecordPath, Fingerprint, lastRunOf, SERVER_CONFIG } from "./directory.ts";
import type { Drives } from "./drives.ts";
import { decryptedRecord } from "./encrypted-record.ts";
import { type OnObstacle, settingObstacle } from "./findings.ts";
import { InventoryWriter, type Item, itemOf, type Range, readInventory } from "./inventory.ts";
import { type LiveParts, readSteadily } from "./live-changes.ts";
import { SYSTEM } from "./migration-record.ts";
import type { Pace } from "./pace.ts";
import { requireAllPools } from "./pools.ts";
import type { PreparedContent } from "./prepared-content.ts";
import { type Amount, type MoveProgress, sumOf } from "./progress.ts";
import { checkServerConfig, readServerConfig, type StoredSetup, serverWarningsOf } from "./server-config.ts";
import type { ServerSetup } from "./server-setup.ts";
import { changedMeanwhile, DirectoryBucket } from "./source-bucket.ts";
import { recordIn, requireStorable, type StoredObject } from "./stored-object.ts";
import { reasonOf, unsupported } from "./unreadable.ts";
import { hasEncryptedVersion, unsealObject } from "./unseal.ts";
import { readUsers } from "./users.ts";
import { type EtagRules, verifyVersion } from "./verify-version.ts";
import { isGone, readVoted, type VotedBucket, type VotedObject, votedBuckets } from "./vote.ts";
import { keyAt, walkDrives, walkIfThere } from "./walk.ts";
import type { StoredContent } from "./xl-meta.ts";

/** The second pass takes this many objects at a time, and reads a few of them at once. */
const BATCH_ITEMS = 256;
const READERS = 4;

export interface SurveyParts extends ServerSetup, LiveParts, EtagRules {
  readonly root: string;
  /** Called for each object and record that enters the inventory, and for each key that is gone. */
  readonly onVoted?: (path: string, object: VotedObject) => void;
  /** Where the inventory is written. */
  readonly inventory: string;
  readonly rootUser: string | undefined;
  readonly pace: Pace;
  readonly progress: MoveProgress;
  readonly onObstacle: OnObstacle;
  /** The survey notes which of it MinIO still has. Prepared content was verified when it was stored. */
  readonly prepared?: PreparedContent | undefined;
}

export interface SurveyedBucket extends Amount {
  readonly name: string;
  readonly record: BucketRecord;
  readonly objects: number;
  /** Its objects in the inventory. */
  readonly range: Range;
}

export interface Survey {
  readonly buckets: readonly SurveyedBucket[];
  readonly users: Users;
  /** What changes for the users, beyond their policies. */
  readonly userWarnings: readonly string[];
  /** What changes about the server, although it is no obstacle. */
  readonly serverWarnings: readonly string[];
  /** The records of users and settings that were read. They follow the objects in the inventory. */
  readonly records: readonly Item[];
  /** The versions whose content is in separate files. */
  readonly unverified: Amount;
  readonly unfinishedUploads: number;
  readonly strayFiles: number;
  readonly hasEncryptedObjects: boolean;
  readonly hasCompressedObjects: boolean;
  /** Whether MinIO's variables or stored settings ask for compression. Undefined: they leave the cluster's setting as it is. */
  readonly compress: boolean | undefined;
  /** The number of buckets, objects and records of which a stale drive has something that was deleted or replaced. */
  readonly remnants: number;
  readonly fingerprint: string;
  /** `lastRunOf` before the first file was read. */
  readonly lastRunMs: number;
}

/** @throws QdfsError LOCAL_FILE */
export async function surveyMetadata(parts: SurveyParts): Promise<Survey> {
  using inventory = new InventoryWriter(parts.inventory);
  const drives = { ...parts.drives, isLive: parts.onChanged !== undefined };
  return await new MetadataPass({ ...parts, drives }, inventory).run();
}

class MetadataPass {
  readonly #parts: SurveyParts;
  readonly #inventory: InventoryWriter;
  readonly #fingerprint: Fingerprint;
  readonly #records: Item[] = [];
  readonly #unverified = { versions: 0, sizeBytes: 0 };
  #strayFiles = 0;
  #hasEncryptedObjects = false;
  #hasCompressedObjects = false;
  #remnants = 0;

  constructor(parts: SurveyParts, inventory: InventoryWriter) {
    this.#parts = parts;
    this.#inventory = inventory;
    this.#fingerprint = new Fingerprint(parts.drives);
  }

  async run(): Promise<Survey> {
    const { drives, progress, onObstacle } = this.#parts;
    const ranMs = lastRunOf(drives);
    await requireAllPools(drives, onObstacle);
    reportMissingDrives(drives, onObstacle);
    progress.begin("reading MinIO's metadata");
    // The settings come first, so that they can be corrected while the objects are still being read.
    const stored = await this.#checkServer();
    const buckets: SurveyedBucket[] = [];
    for (const bucket of votedBuckets(drives)) {
      const { name, isLink, verdict } = bucket;
      if (verdict === "gone") this.#remnants += 1;
      const record = verdict === "gone" ? undefined : await this.#bucketRecord(bucket);
      if (record !== undefined) buckets.push({ name, record, ...(await this.#objects(name, record)) });
      else if (!isLink) await this.#skipBucket(bucket);
    }
    const fingerprint = this.#fingerprint.finish();
    const usesLdap = this.#parts.ldap?.isFromMinio || stored.usesLdap;
    const userWarnings: string[] = [];
    const onWarning = (text: string): void => void userWarnings.push(text);
    const source = { ...this.#parts, ...stored, usesLdap, onWarning };
    const users = await readUsers({ ...source, readRecord: (path) => this.#read(path) }, onObstacle);
    for (const item of this.#records) this.#inventory.add(item);
    this.#inventory.sync();
    let unfinishedUploads = 0;
    for (const { kind } of walkIfThere(drives, `${SYSTEM}/multipart`)) if (kind === "object") unfinishedUploads += 1;
    const wanted = minioCompressionOf(this.#parts.variables ?? {}, this.#parts.canEncrypt === true, stored.compression);
    const counts = { unverified: this.#unverified, unfinishedUploads, strayFiles: this.#strayFiles, remnants: this.#remnants };
    return {
      buckets,
      users,
      userWarnings,
      serverWarnings: serverWarningsOf(stored, this.#parts),
      records: this.#records,
      ...counts,
      hasEncryptedObjects: this.#hasEncryptedObjects,
      hasCompressedObjects: this.#hasCompressedObjects,
      compress: wanted.warning === undefined ? wanted.compress : undefined,
      fingerprint,
      lastRunMs: ranMs,
    };
  }

  async #skipBucket({ name, verdict }: VotedBucket): Promise<void> {
    for (const { kind, path } of walkDrives(this.#parts.drives, name)) {
      await this.#parts.pace.next();
      if (kind === "stray") this.#strayFiles += 1;
      else this.#fingerprint.add(path);
      try {
        if (kind === "object" && verdict === "gone") this.#vote(path);
      } catch (error) {
        // An undecided key is no obstacle if its bucket is gone.
        reasonOf(error);
      }
    }
  }

  /** Undefined: it is gone. */
  #vote(path: string): VotedObject | undefined {
    const object = readVoted(this.#parts.drives, path);
    if (object.copies.some(({ isStale }) => isStale)) this.#remnants += 1;
    if (!isGone(object)) return object;
    if (object.copies.length > 0) this.#parts.onVoted?.(path, object);
    return undefined;
  }

  async #read(path: string): Promise<Buffer | undefined> {
    await this.#parts.pace.next();
    return await readSteadily(this.#parts, path, async () => {
      const object = this.#vote(path);
      if (object === undefined) return undefined;
      const bytes = decryptedRecord(path, await recordIn(object), this.#parts.kmsKey);
      this.#records.push(itemOf(path, object));
      this.#parts.onVoted?.(path, object);
      return bytes;
    });
  }

  async #checkServer(): Promise<StoredSetup> {
    const { drives, onObstacle } = this.#parts;
    try {
      const record = await readSteadily(this.#parts, SERVER_CONFIG, () => readServerConfig(drives, this.#parts.kmsKey));
      return record === undefined ? { arePoliciesInForce: true } : checkServerConfig(record, onObstacle, this.#parts);
    } catch (error) {
      onObstacle({ kind: "server", name: "config.json", why: reasonOf(error) });
      return { arePoliciesInForce: false };
    }
  }

  /** Undefined: the whole bucket stays behind. Without its settings, versions and locks could be lost. */
  async #bucketRecord({ name, isLink, verdict }: VotedBucket): Promise<BucketRecord | undefined> {
    const { drives, pace, onObstacle } = this.#parts;
    const refuse = (why: string) => void onObstacle({ kind: "bucket", name, why });
    if (isLink) return refuse("it is a symbolic link");
    if (!isBucketName(name)) {
      // Other programs keep directories in a volume, too.
      const hasObjects = walkDrives(drives, name).some(({ kind }) => kind !== "stray");
      return hasObjects ? refuse("S3 does not allow this name for a bucket") : undefined;
    }
    if (verdict === "undecided") return refuse("MinIO's drives disagree, so it cannot be decided whether it was deleted");
    try {
      // A bucket that was made with mkdir has no record.
      const stored = await this.#read(bucketRecordPath(name));
      if (stored === undefined) refuseEarlySettings(drives, name);
      const record = stored === undefined ? { settings: {} } : parseBucketRecord(name, stored, onObstacle, this.#parts);
      const uncarried = await uncarriedSettings(new DirectoryBucket({ drives, record, pace, items: () => [] }), name);
      for (const { setting, why } of uncarried) onObstacle(settingObstacle(name, setting, why));
      return uncarried.some(({ setting }) => setting === "policy") ? { ...record, policy: undefined } : record;
    } catch (error) {
      return refuse(`its settings cannot be used, because ${reasonOf(error)}`);
    }
  }

  async #objects(bucket: string, record: BucketRecord): Promise<Omit<SurveyedBucket, "name" | "record">> {
    const { drives, pace, progress, onObstacle } = this.#parts;
    const isVersioned = ["Enabled", "Suspended"].includes(record.settings.versioning?.textOf("Status") ?? "");
    const startBytes = this.#inventory.flush();
    const counts = { objects: 0, versions: 0, sizeBytes: 0 };
    for (const found of walkDrives(drives, bucket)) {
      await pace.next();
      if (found.kind === "stray") {
        this.#strayFiles += 1;
        continue;
      }
      this.#fingerprint.add(found.path);
      const name = `${bucket}/${keyAt(found.path)}`;
      try {
        if (found.kind === "unreadable") throw unsupported(found.why);
        const object = await readSteadily(this.#parts, found.path, async () => {
          const voted = this.#vote(found.path);
          if (voted === undefined) return undefined;
          checkedName(`/${name}`);
          const unsealed = unsealObject(voted, found.path, this.#parts);
          await checkObject(unsealed, isVersioned, this.#parts);
          this.#parts.prepared?.keep(found.path, unsealed);
          return voted;
        });
        if (object === undefined) continue;
        this.#hasEncryptedObjects ||= hasEncryptedVersion(object);
        this.#hasCompressedObjects ||= object.versions.some(({ content }) => content?.transform?.isCompressed);
        this.#inventory.add(itemOf(found.path, object));
        this.#parts.onVoted?.(found.path, object);
        const [all, inFiles] = [amountOf(object), amountOf(object, isInFiles)];
        counts.objects += 1;
        counts.versions += all.versions;
        counts.sizeBytes += all.sizeBytes;
        this.#unverified.versions += inFiles.versions;
        this.#unverified.sizeBytes += inFiles.sizeBytes;
        progress.advance(all.versions, all.sizeBytes);
      } catch (error) {
        onObstacle({ kind: "object", name, why: reasonOf(error) });
      }
    }
    return { ...counts, range: { startBytes, endBytes: this.#inventory.flush() } };
  }
}

/** Before June 2020, each setting was an object of its own. Later releases convert them into the record when they start. */
function refuseEarlySettings(drives: Drives, bucket: string): void {
  for (const { kind, path } of walkIfThere(drives, `${SYSTEM}/buckets/${bucket}`))
    if (kind === "object" && /\.(json|xml)$/.test(path) && !isGone(readVoted(drives, path)))
      throw unsupported("they have the format of MinIO before June 2020. Start a later MinIO once, which converts them");
}

/** A missing drive is an obstacle although the others may suffice, because it may merely be unmounted. */
function reportMissingDrives({ sets }: Drives, onObstacle: OnObstacle): void {
  for (const { size, drives } of sets.filter((set) => set.drives.length < set.size)) {
    const name = formatMany(size - drives.length, "missing drive");
    const found = drives.map(({ root }) => root).join(", ");
    onObstacle({
      kind: "drive",
      name,
      why: `of a set of ${size}, qdfs found only ${found}. Check that all are named and mounted`,
    });
  }
}

function isInFiles(content: StoredContent | undefined): content is StoredContent {
  return content !== undefined && content.inline === undefined;
}

function amountOf({ versions }: StoredObject, counts: (content: StoredContent | undefined) => boolean = () => true): Amount {
  const counted = versions.filter(({ content }) => counts(content));
  return { versions: counted.length, sizeBytes: counted.reduce((sum, { content }) => sum + (content?.sizeBytes ?? 0), 0) };
}

/** One bad version makes the whole object stay behind, or else an older version could become the current one. */
async function checkObject(
  { directory, versions }: StoredObject,
  isVersioned: boolean,
  { pace, hasRandomEtags }: SurveyParts,
): Promise<void> {
  if (!isVersioned && versions.length > 1) throw unsupported("it has several versions, but its bucket has no versioning");
  for (const { content } of versions) {
    if (content === undefined) continue;
    requireStorable(content);
    if (content.inline !== undefined) await verifyVersion({ pace, hasRandomEtags }, directory, content);
    requirePartFiles(directory, content);
  }
}

/** Verifies every block and MD5 of the content in separate files, and takes damaged objects out of the inventory. */
export async function verifyContent(parts: SurveyParts, survey: Survey): Promise<Survey> {
  if (survey.unverified.versions === 0) return survey;
  parts.progress.begin("verifying MinIO's objects", survey.unverified);
  if (parts.prepared !== undefined) parts.progress.spare(parts.prepared.amountIn());
  const next = `${parts.inventory}.new`;
  using inventory = new InventoryWriter(next);
  const buckets: SurveyedBucket[] = [];
  for (const bucket of survey.buckets) buckets.push(await verifyBucket(parts, bucket, inventory));
  for (const item of survey.records) inventory.add(item);
  inventory.sync();
  try {
    renameSync(next, parts.inventory);
  } catch (error) {
    throw asLocalFailure(error, parts.inventory);
  }
  return { ...survey, buckets };
}

async function verifyBucket(parts: SurveyParts, bucket: SurveyedBucket, inventory: InventoryWriter): Promise<SurveyedBucket> {
  const startBytes = inventory.flush();
  let rest = bucket;
  const verifyBatch = async (batch: Set<Item>): Promise<void> => {
    await forEachConcurrently([...batch], READERS, async (item) => {
      const [path, , partTimesMs, details] = item;
      if (partTimesMs.length === 0) return;
      try {
        await readSteadily(parts, path, () => verifyObject(parts, item));
      } catch (error) {
        parts.onObstacle({ kind: "object", name: `${bucket.name}/${keyAt(path)}`, why: reasonOf(error) });
        const copied = (details?.versionBytes ?? []).map((sizeBytes) => ({ versions: 1, sizeBytes }));
        const { versions, sizeBytes } = sumOf(copied);
        rest = { ...rest, ...sumOf([rest, { versions: -versions, sizeBytes: -sizeBytes }]), objects: rest.objects - 1 };
        batch.delete(item);
      }
    });
    for (const item of batch) inventory.add(item);
    batch.clear();
  };
  const batch = new Set<Item>();
  for await (const item of readInventory(parts.inventory, bucket.range))
    if (batch.add(item).size === BATCH_ITEMS) await verifyBatch(batch);
  await verifyBatch(batch);
  return { ...rest, range: { startBytes, endBytes: inventory.flush() } };
}

async function verifyObject(parts: SurveyParts, [path, checksum]: Item): Promise<void> {
  const object = readVoted(parts.drives, path);
  if (object.checksum !== checksum) {
    if (parts.onChanged === undefined) throw changedMeanwhile(object.directory);
    return parts.onChanged(path);
  }
  for (const { content } of unsealObject(object, path, parts).versions)
    if (isInFiles(content) && !parts.prepared?.find(path, content)) await verifyVersion(parts, object.directory, content);
}
