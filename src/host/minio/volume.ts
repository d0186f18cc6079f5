/**
 * The drives of a MinIO on which `qdfs server` runs. The cluster is in `.qdfs` on each drive, and MinIO's data is copied into it
 * exactly once: a second copy would bring back objects and users that have been deleted since. Every drive therefore has the
 * record of the move, and one record that says "done" is enough.
 */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { Client } from "../../client/client.ts";
import { sumBy } from "../../core/base/arithmetic.ts";
import { adviseWriteAccess } from "../../core/base/container-advice.ts";
import { codeOf, QdfsError, systemCode, withDetails } from "../../core/base/errors.ts";
import { KMS_VARIABLE } from "../../core/base/minio-kms-key.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { andList } from "../../core/base/text.ts";
import { formatMany } from "../../core/base/units.ts";
import { isVolumeEntry } from "../../core/base/volume-entries.ts";
import { isBucketName } from "../../frontends/buckets/bucket-name.ts";
import { asLocalFailure } from "../local/local-failure.ts";
import { bucketsIn, bucketsOn, hasLostTimes, hasRunSince, isModifiedSince, lastRunMs } from "./directory.ts";
import { type Drives, openDrives } from "./drives.ts";
import { InventoryWriter, itemOf, readInventory } from "./inventory.ts";
import { describeSetAside } from "./leftovers.ts";
import { type Ledger, Move, type MoveParts, type Target } from "./migration.ts";
import {
  CLUSTER_DIRECTORY,
  type DoneRecord,
  type MoveRecord,
  type Protection,
  readMoveRecord,
  SYSTEM,
  writeMoveRecord,
} from "./migration-record.ts";
import type { Pace } from "./pace.ts";
import { type PreparationParts, type PreparationResult, prepareContent } from "./preparation.ts";
import { PreparedContent } from "./prepared-content.ts";
import { type RemovalCounts, removeCopied } from "./remove.ts";
import type { SpaceEstimate } from "./room.ts";
import { requireMinioStopped } from "./running.ts";
import type { Survey, SurveyedBucket } from "./survey.ts";
import { RUN_AS_OWNER } from "./unreadable.ts";
import { isGone, type VotedObject } from "./vote.ts";

const INVENTORY = "moved-objects.jsonl";
const PREPARED = "prepared";
const REMNANTS = "stale-remnants.jsonl";
/** An object takes a directory and an `xl.meta` on each of MinIO's drives. */
const MINIO_OVERHEAD_BYTES = 4_096;

export interface VolumeFlags {
  /** Start although MinIO has run since the move. */
  readonly ignoreMinio: boolean;
  readonly removeMinio: boolean;
  readonly leaveOut: boolean;
  /** Only copy the content. MinIO may be running. */
  readonly prepare?: boolean;
}

export type VolumeParts = Omit<MoveParts, "root" | "drives" | "inventory">;

/** What a move onto several disks adds to the copy. */
export interface CopyHooks {
  /** Sets the quorum and the storage for the copy. `isResumed`: the cluster may have some of the objects already. */
  prepare(client: Client, isResumed: boolean): Promise<void>;
  /** May refuse the copy. `minioBytes` is what the objects take on all of MinIO's drives. */
  checkSize(estimate: SpaceEstimate, minioBytes: number): void;
  /** Ends a preparation. It waits for work that the DataNodes would otherwise do while S3 is down. */
  settle(client: Client): Promise<void>;
  /** Runs before the move is recorded as done, so an interruption cannot skip it. */
  finish(client: Client): Promise<void>;
}

/** The other directories are new disks, or stand for missing drives. @throws QdfsError as `openDrives` */
export function openMinioDrives(directories: readonly string[]): Drives {
  const drives = directories.filter((directory) => existsSync(join(directory, SYSTEM)));
  return openDrives(drives.length > 0 ? drives : directories);
}

/** The record of each directory that has one. @throws QdfsError as `readMoveRecord`, unless another record says "done" */
export function readMoveRecords(roots: readonly string[]): Map<string, MoveRecord> {
  const records = new Map<string, MoveRecord>();
  let failure: QdfsError | undefined;
  for (const root of roots)
    try {
      const record = readMoveRecord(clusterDirOf(root));
      if (record !== undefined) records.set(root, record);
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      failure ??= error;
    }
  if (failure !== undefined && !records.values().some(({ state }) => state === "done")) throw failure;
  return records;
}

function clusterDirOf(root: string): string {
  return join(root, CLUSTER_DIRECTORY);
}

export class MinioVolume {
  readonly roots: readonly string[];
  /** The first of `roots`, and the cluster's directory there. */
  readonly root: string;
  readonly clusterDir: string;
  readonly #isList: boolean;
  #records: Map<string, MoveRecord>;

  /**
   * Makes the cluster's directories at the first start.
   * @param directories the only directory of a server, or the list of a machine
   * @throws QdfsError DATA_DIR_UNUSABLE, LOCAL_FILE; WRONG_STATE: --remove-minio before the move is done
   */
  constructor(directories: string | readonly string[], { ignoreMinio, removeMinio, leaveOut, prepare }: VolumeFlags) {
    this.#isList = typeof directories !== "string";
    this.roots = [directories].flat().map((directory) => resolve(directory));
    this.root = this.roots[0] ?? "";
    this.clusterDir = clusterDirOf(this.root);
    this.#records = readMoveRecords(this.roots);
    if (prepare) this.#requireNoCopy();
    const [done] = this.#done.values();
    if (done !== undefined) {
      for (const [root, record] of this.#done) this.#requireNoRun(root, record, ignoreMinio);
      // The last start may have ended while it wrote the records.
      for (const [root, { state, cluster }] of this.#records)
        if (state === "copying" && cluster === done.cluster) this.#store(root, { ...done, minioRunMs: lastRunMs(root) });
      return;
    }
    const { missing, roots: found } = openMinioDrives(this.roots);
    if (!prepare) for (const root of this.roots) requireMinioStopped(root);
    if (missing > 0 && !leaveOut) {
      const blank = this.roots.filter((root) => !found.includes(root));
      const where = blank.length === 0 ? "" : `: there is no valid ${SYSTEM}/format.json in ${andList(blank)}`;
      const hint = "list all drives, and check that they are mounted. If the missing ones are lost, add --leave-out";
      throw new QdfsError(
        "DATA_DIR_UNUSABLE",
        `qdfs cannot find ${formatMany(missing, "drive")} of this MinIO${where}. Nothing was changed`,
        { hint },
      );
    }
    if (removeMinio) {
      const hint = "start without it, and try the copy before you delete the original";
      throw new QdfsError("WRONG_STATE", "--remove-minio needs a finished copy of MinIO's data. Nothing was changed", { hint });
    }
    this.#requirePreparedDirectories();
    const unrecorded = this.roots.filter((root) => !this.#records.has(root));
    for (const root of unrecorded) this.#requireNoCluster(root);
    for (const root of unrecorded) this.#begin(root);
  }

  get #done(): ReadonlyMap<string, DoneRecord> {
    return new Map([...this.#records].flatMap(([root, record]) => (record.state === "done" ? [[root, record] as const] : [])));
  }

  get isDone(): boolean {
    return this.#done.size > 0;
  }

  /**
   * A drive to which MinIO has written since the copy, or since the last start with --ignore-minio. This is asynchronous, so that
   * a hung disk does not block the server.
   */
  async findMinioRun(): Promise<string | undefined> {
    for (const [root, { minioRunMs }] of this.#done)
      try {
        if (isModifiedSince((await stat(join(root, SYSTEM, "tmp"))).mtimeMs, minioRunMs)) return root;
      } catch (error) {
        // MinIO's files need not stay readable while qdfs serves its copy.
        if (systemCode(error) === "") throw error;
      }
    return undefined;
  }

  #requireNoCopy(): void {
    if (this.isDone) {
      // Unless the owner has gone back to MinIO, its files are outdated or deleted, and the cluster is the only current copy.
      const hasGoneBack = [...this.#done].some(([root, { minioRunMs }]) => hasRunSince(root, minioRunMs));
      const hint = hasGoneBack ? `start without --prepare. Or ${this.#renameAdvice()}` : "start without --prepare";
      throw new QdfsError("WRONG_STATE", "MinIO's data has been copied already, so there is nothing to prepare", { hint });
    }
    if (this.#records.values().some((record) => record.state === "copying" && record.fingerprint)) {
      const hint = `if MinIO's data has not changed since, stop MinIO and start without --prepare. Or ${this.#restartAdvice()}`;
      throw new QdfsError("WRONG_STATE", "the copy of MinIO's data has begun, so it can no longer be prepared", { hint });
    }
  }

  /** Undefined unless `--prepare` has founded the cluster, and the copy has not begun. */
  get #preparedDirectories(): number | undefined {
    return [...this.#records.values()].flatMap((record) => (record.state === "copying" && record.preparedDirectories) || [])[0];
  }

  #requirePreparedDirectories(): void {
    const count = this.#preparedDirectories;
    if (count === undefined || (count === this.roots.length && count === this.#records.size)) return;
    const hint = `list the same directories, and check that they are mounted. Or ${this.#deleteAdvice()}`;
    throw new QdfsError("DATA_DIR_UNUSABLE", "--prepare has run with other directories. Nothing was changed", { hint });
  }

  /** Without a preparation, the key would have encrypted the new cluster. */
  #requirePreparedKey({ kmsKey, canEncrypt }: VolumeParts): void {
    if (this.#preparedDirectories === undefined || kmsKey === undefined || canEncrypt) return;
    const message = `--prepare has run without ${KMS_VARIABLE}, so the copy would not be encrypted`;
    throw new QdfsError("WRONG_STATE", message, { hint: this.#deleteAdvice() });
  }

  /** An unfinished copy may be the only one of some objects, if the owner has deleted them in MinIO to make room. */
  #restartAdvice(): string {
    const remove = shellCommand`rm -r ${[...this.#records.keys()].map(clusterDirOf)}`;
    return `${this.#renameAdvice()}\n  If MinIO still has all the data that you need, free that space instead: ${remove}`;
  }

  /** This is only for a cluster that has no objects yet. */
  #deleteAdvice(): string {
    return shellCommand`to begin anew, delete the unfinished copy: rm -r ${[...this.#records.keys()].map(clusterDirOf)}`;
  }

  #roomAdvice(command: string): string {
    const ways = this.#isList ? "enlarge the drives, or start qdfs on others" : "enlarge the volume, or start qdfs on another";
    return [`${ways} and run: ${command}`, ...describeSetAside(this.roots)].join("\n  ");
  }

  /** The preparation may have listed another drive first. */
  #findPrepared(): string | undefined {
    return this.roots.map((root) => join(clusterDirOf(root), PREPARED)).find((directory) => existsSync(directory));
  }

  #requireNoCluster(root: string): void {
    const hasCluster = (directory: string) =>
      ["node_count", "dn1/identity.json"].some((name) => existsSync(join(directory, name)));
    const cluster = [clusterDirOf(root), root].find(hasCluster);
    if (cluster !== undefined) {
      const hint = cluster === root ? "move one of them into a directory of its own" : this.#renameAdvice();
      throw new QdfsError("DATA_DIR_UNUSABLE", `${cluster} holds a cluster that was not copied from MinIO's data here`, { hint });
    }
  }

  #begin(root: string): void {
    const clusterDir = clusterDirOf(root);
    try {
      mkdirSync(clusterDir, { recursive: true });
      this.#store(root, { state: "copying", isList: this.#isList });
    } catch (error) {
      if (systemCode(error) !== "EACCES") throw asLocalFailure(error, clusterDir);
      const install = shellCommand`install -d -o ${String(process.getuid?.())} ${clusterDir}`;
      const hint = `${adviseWriteAccess(clusterDir, install)}. Or ${RUN_AS_OWNER}`;
      throw withDetails(asLocalFailure(error, clusterDir), { hint });
    }
  }

  #requireNoRun(root: string, record: DoneRecord, isIgnored: boolean): void {
    try {
      if (!hasRunSince(root, record.minioRunMs)) return;
    } catch (error) {
      // A failing drive must not keep the others from serving. They would show a run, too.
      if (codeOf(error) === "LOCAL_FILE" && this.#done.size > 1) return;
      throw error;
    }
    if (isIgnored) return void this.#store(root, { ...record, minioRunMs: lastRunMs(root) });
    const message = hasLostTimes(root, record.minioRunMs)
      ? `${root} was copied or restored without the times of its files, so it is unknown whether MinIO has run on it`
      : `MinIO has run on ${root} since its data was copied, so both may have changes that the other lacks`;
    const hint = `to continue with the data of qdfs, as after \`qdfs import --left-out\`, start once with --ignore-minio. Or ${this.#renameAdvice()}`;
    throw new QdfsError("DATA_DIR_UNUSABLE", message, { hint });
  }

  #renameAdvice(): string {
    const directories = this.roots.map(clusterDirOf).filter((directory) => existsSync(directory));
    const isUnused = (suffix: string) => !directories.some((directory) => existsSync(directory + suffix));
    const suffix = Array.from({ length: 100 }, (_, index) => `.old${index || ""}`).find(isUnused) ?? ".NEW-NAME";
    const commands = directories.map((directory) => shellCommand`mv ${directory} ${directory + suffix}`);
    return `to copy MinIO's data anew, set that cluster aside: ${commands.join(" && ")}`;
  }

  #store(root: string, record: MoveRecord): void {
    writeMoveRecord(clusterDirOf(root), record);
    this.#records.set(root, record);
  }

  /** Empty directories that were made beside MinIO's buckets after the move. They ask for a bucket. */
  newBuckets(): readonly string[] {
    const record = this.#done.get(this.root);
    if (record === undefined) return [];
    const isEmpty = (name: string) => readdirSync(join(this.root, name)).every(isVolumeEntry);
    return bucketsIn(this.root)
      .filter(({ name, isLink }) => !isLink && isBucketName(name) && !record.buckets.includes(name) && isEmpty(name))
      .map(({ name }) => name);
  }

  /**
   * Stores the content of the objects for a later `copyInto`. The cluster must be running, which locks out other processes.
   * @throws QdfsError WRONG_STATE; and as `prepareContent`
   */
  async prepareInto(
    client: Client,
    parts: VolumeParts & Pick<PreparationParts, "bytesPerSec"> & { readonly protection?: Protection },
    hooks?: CopyHooks,
  ): Promise<PreparationResult> {
    const { roots, clusterDir } = this;
    this.#records = readMoveRecords(roots);
    this.#requireNoCopy();
    this.#requirePreparedKey(parts);
    const drives = openMinioDrives(roots);
    await hooks?.prepare(client, this.#preparedDirectories !== undefined);
    const founded = { preparedDirectories: roots.length, preparedProtection: parts.protection };
    for (const root of roots) this.#store(root, { state: "copying", isList: this.#isList, ...founded });
    using prepared = await PreparedContent.open(this.#findPrepared() ?? join(clusterDir, PREPARED), { ...parts, client });
    let minioBytes = 0;
    const undo = shellCommand`To free what is prepared here: rm -r ${roots.map(clusterDirOf)}`;
    const result = await prepareContent({
      ...parts,
      root: drives.root,
      drives,
      inventory: join(clusterDir, INVENTORY),
      client,
      prepared,
      roomHint: `${this.#roomAdvice(shellCommand`qdfs import --prepare ${drives.roots}`)}\n  ${undo}`,
      onVoted: (_, object) => {
        if (!isGone(object)) minioBytes += estimateMinioBytes(object);
      },
      isInPlace: true,
      check: ({ estimate }) => hooks?.checkSize(estimate, minioBytes),
    });
    parts.progress.begin("waiting for the disks");
    await hooks?.settle(client);
    return result;
  }

  /**
   * Checks and copies, or continues an interrupted copy. The cluster must be running, which locks out other processes.
   * @returns what was copied and how many things were left out, or undefined if another process has done it meanwhile
   * @throws QdfsError WRONG_STATE: there are obstacles; STORAGE_FULL; DATA_DIR_UNUSABLE; and as `Move.copy`
   */
  async copyInto(target: Target, parts: VolumeParts, hooks?: CopyHooks) {
    const { roots, clusterDir } = this;
    this.#records = readMoveRecords(roots);
    if (this.isDone) return undefined;
    this.#requirePreparedKey(parts);
    const earlier = [...this.#records.values()]
      .filter((record) => record.state === "copying")
      .find((record) => record.fingerprint);
    const drives = openMinioDrives(roots);
    const runsMs = new Map(roots.map((drive) => [drive, lastRunMs(drive)]));
    // An earlier start may have listed another drive first.
    for (const other of roots.slice(1)) rmSync(join(clusterDirOf(other), INVENTORY), { force: true });
    const inventory = join(clusterDir, INVENTORY);
    using remnants = new InventoryWriter(join(clusterDir, REMNANTS));
    let minioBytes = 0;
    const onVoted = (path: string, object: VotedObject): void => {
      if (isGone(object)) remnants.add(itemOf(path, object));
      else minioBytes += estimateMinioBytes(object);
    };
    using prepared = await PreparedContent.openExisting(this.#findPrepared(), { ...parts, client: target.client });
    const move = new Move({
      ...parts,
      root: drives.root,
      drives,
      inventory,
      onVoted,
      prepared,
      isResumedInPlace: earlier !== undefined,
      overwrites: true, // no client is served before the copy is complete
    });
    const cluster = target.client.map.clusterId;
    let survey: Survey = await move.survey();
    remnants.sync();
    if (earlier !== undefined && earlier.fingerprint !== survey.fingerprint) {
      const message = `MinIO's data has changed since an unfinished copy began, which may have objects or users that are gone`;
      throw new QdfsError("DATA_DIR_UNUSABLE", message, { hint: this.#restartAdvice() });
    }
    await move.checkUsers(survey, target);
    move.requireNoObstacles();
    parts.progress.begin("checking the disks and their space");
    await hooks?.prepare(target.client, earlier !== undefined || this.#preparedDirectories !== undefined);
    await move.adoptCompression(survey, target.client);
    await prepared?.reconcile("move");
    const estimate = await move.requireRoom(survey, target.client, this.#roomAdvice(shellCommand`qdfs import ${drives.roots}`));
    hooks?.checkSize(estimate, minioBytes);
    if (!earlier?.isAllVerified || parts.leavesOut) survey = await move.verify(survey);
    move.requireNoObstacles();
    const { fingerprint } = survey;
    const copied = new Map(earlier?.cluster === cluster ? earlier.copied : []);
    const note = (): void => {
      const progress = { fingerprint, isAllVerified: move.obstacles === 0, copied: [...copied], cluster };
      for (const root of roots) this.#store(root, { state: "copying", isList: this.#isList, ...progress });
    };
    note();
    const ledger: Ledger = {
      has: async (bucket) => copied.has(bucket.name) && copied.get(bucket.name) === (await hashOf(inventory, bucket)),
      add: async (bucket) => {
        copied.set(bucket.name, await hashOf(inventory, bucket));
        note();
      },
    };
    await move.copy(survey, target, ledger);
    await hooks?.finish(target.client);
    const buckets = bucketsOn(drives).map(({ name }) => name);
    for (const [root, minioRunMs] of runsMs)
      this.#store(root, { state: "done", cluster, minioRunMs, buckets, leftOut: move.obstacles });
    return { survey, leftOut: move.obstacles };
  }

  /** @throws QdfsError WRONG_STATE; and as `removeCopied` */
  async removeOriginals(client: Client, pace: Pace): Promise<RemovalCounts> {
    const records = [...this.#done.values()];
    const [record] = records;
    if (record === undefined || records.some(({ cluster }) => cluster !== client.map.clusterId))
      throw new QdfsError("WRONG_STATE", `the cluster in ${this.clusterDir} is not the one into which MinIO's data was copied`);
    const drives = new Map([...this.#done].map(([root, { minioRunMs }]) => [root, minioRunMs]));
    const home = this.roots.map(clusterDirOf).find((directory) => existsSync(join(directory, INVENTORY)));
    if (home === undefined) {
      const hint = "compare the objects of both stores yourself before you delete MinIO's buckets";
      throw new QdfsError("LOCAL_FILE", `no drive has ${INVENTORY}, the list of the copied objects`, { hint });
    }
    return await removeCopied({ drives, inventory: join(home, INVENTORY), remnants: join(home, REMNANTS), record, client, pace });
  }
}

export function estimateMinioBytes({ versions, copies }: VotedObject): number {
  const contents = versions.flatMap(({ content }) => content ?? []);
  return (
    copies.length * MINIO_OVERHEAD_BYTES +
    sumBy(contents, ({ sizeBytes, transform, code }) => Math.ceil((transform?.encodedBytes ?? sizeBytes) * (1 + code.m / code.k)))
  );
}

async function hashOf(inventory: string, { range }: SurveyedBucket): Promise<string> {
  const hash = createHash("sha256");
  for await (const [path, checksum] of readInventory(inventory, range)) hash.update(`${path}\0${checksum}\0`);
  return hash.digest("hex");
}
