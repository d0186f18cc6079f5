/** Arranges the drives of one MinIO deployment into sets and pools, as their `format.json` says. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { QdfsError } from "../../core/base/errors.ts";
import { parseJson } from "../../core/base/json.ts";
import { formatMany } from "../../core/base/units.ts";
import { decodeAll } from "./message-pack.ts";
import { SYSTEM } from "./migration-record.ts";
import { refuseRustfsVolume } from "./rustfs.ts";
import { asReadFailure, reasonOf } from "./unreadable.ts";

export interface Drive {
  readonly root: string;
  /** Its place in its set, counted from 0 and including missing drives. It determines which shard the drive has. */
  readonly position: number;
  /** MinIO has not finished filling this drive, so a file that it lacks may still exist. */
  readonly isHealing: boolean;
}

/** All shards of a version are in one set. */
export interface DriveSet {
  readonly pool: number;
  /** The number of its drives, including missing ones. */
  readonly size: number;
  readonly drives: readonly Drive[];
}

export interface Drives {
  /** The first of `roots`, which stands for the deployment in messages and records. */
  readonly root: string;
  /** The drives that are present, in the order of their sets. */
  readonly roots: readonly string[];
  readonly sets: readonly DriveSet[];
  readonly missing: number;
  /** MinIO may be running, so a directory can vanish after its parent was listed. */
  readonly isLive?: boolean;
}

interface Format {
  readonly root: string;
  readonly deployment: string;
  readonly drive: string;
  /** The IDs of the drives in each set of this drive's pool. */
  readonly sets: readonly (readonly string[])[];
}

const FILE_BYTES_MAX = 16 * 1024 * 1024;
const FormatFile = v.object({ format: v.string(), xl: v.nullish(v.object({ objectNaming: v.optional(v.unknown()) })) });
const Membership = v.object({ id: v.string(), xl: v.object({ this: v.string(), sets: v.array(v.array(v.string())) }) });
const FinishedHealing = v.object({ Finished: v.literal(true) });
const FROM_RUNNING = "give qdfs an empty directory, keep MinIO running beside it, and copy each bucket with `qdfs import URL`";
const ALL_DRIVES = "name all drives of one MinIO, each of them once, and check that they are mounted";

/** MinIO acknowledges a change once more than half of a set has it. So at least one of this many drives knows of it. */
export function quorumOf({ size }: DriveSet): number {
  return Math.ceil(size / 2);
}

/** Whether the set knows of all acknowledged changes, even without the drives at `failedRoots`. */
export function hasQuorum(set: DriveSet, failedRoots: readonly string[] = []): boolean {
  return set.drives.filter(({ root, isHealing }) => !isHealing && !failedRoots.includes(root)).length >= quorumOf(set);
}

/** Treats one drive as a deployment of its own, to look at its files without a vote. */
export function driveAlone(root: string): Drives {
  return { root, roots: [root], sets: [{ pool: 0, size: 1, drives: [{ root, position: 0, isHealing: false }] }], missing: 0 };
}

/** @throws QdfsError as `arrangeDrives` and `requireQuorums` */
export function openDrives(roots: readonly string[]): Drives {
  const drives = arrangeDrives(roots);
  requireQuorums(drives);
  return drives;
}

/** @throws QdfsError DATA_DIR_UNUSABLE */
export function requireQuorums({ root, sets }: Drives): void {
  const set = sets.find((one) => !hasQuorum(one));
  if (set === undefined) return;
  const usable = formatMany(set.drives.filter(({ isHealing }) => !isHealing).length, "complete drive");
  const counts = `A set of ${set.size} has ${usable} here, but at least ${quorumOf(set)} must be read`;
  const hint = `${ALL_DRIVES}. If the others are lost, \`qdfs import --dry-run\` lists the names of the objects`;
  throw refusal(`${root} is one of several drives of a MinIO. ${counts}`, hint);
}

/** A directory without a readable `format.json` stands for a missing drive. @throws QdfsError DATA_DIR_UNUSABLE, LOCAL_FILE */
export function arrangeDrives(directories: readonly string[]): Drives {
  const formats = directories.flatMap((root) => readFormat(root) ?? []);
  const byId = new Map<string, string>();
  for (const { root, deployment, drive } of formats) {
    if (deployment !== formats[0]?.deployment) throw refusal(`${formats[0]?.root} and ${root} belong to different MinIOs`);
    if (byId.has(drive)) throw refusal(`${byId.get(drive)} and ${root} are the same drive of MinIO, or copies of it`);
    byId.set(drive, root);
  }
  const pools = [...new Map(formats.map(({ sets }) => [JSON.stringify(sets), sets])).values()];
  const ids = pools.flat(2);
  if (new Set(ids).size < ids.length) throw refusal(`the drives disagree about their sets in ${SYSTEM}/format.json`);
  const sets = pools.flatMap((ofPool, pool) =>
    ofPool.map((members): DriveSet => {
      const drives = members.flatMap((id, position) => {
        const root = byId.get(id);
        return root === undefined ? [] : { root, position, isHealing: members.length > 1 && isHealing(root) };
      });
      return { pool, size: members.length, drives };
    }),
  );
  const roots = sets.flatMap(({ drives }) => drives.map(({ root }) => root));
  if (roots[0] === undefined || directories.length > ids.length) {
    const blank = directories.findLast((root) => !roots.includes(root));
    if (blank !== undefined && !existsSync(blank)) throw refusal(`${blank} does not exist`, ALL_DRIVES);
    const message = `${blank} has no valid ${SYSTEM}/format.json, so it is not a complete directory of MinIO`;
    throw refusal(message, directories.length > 1 ? ALL_DRIVES : `${ALL_DRIVES}. Or ${FROM_RUNNING}`);
  }
  return { root: roots[0], roots, sets, missing: ids.length - roots.length };
}

export function isSingleDrive(root: string): boolean {
  return readFormat(root)?.sets.flat().length === 1;
}

function readFormat(root: string): Format | undefined {
  refuseRustfsVolume(root);
  const parsed = parseIfReadable(join(root, SYSTEM, "format.json"), (bytes) => parseJson(bytes.toString()));
  if (!v.is(FormatFile, parsed)) return undefined;
  const why = whyUnsupported(parsed);
  if (why !== undefined) throw refusal(`${root} ${why}`, FROM_RUNNING);
  if (parsed.format === "xl-single") return { root, deployment: root, drive: root, sets: [[root]] };
  if (!v.is(Membership, parsed) || !parsed.xl.sets.flat().includes(parsed.xl.this)) return undefined;
  return { root, deployment: parsed.id, drive: parsed.xl.this, sets: parsed.xl.sets };
}

function whyUnsupported({ format, xl }: v.InferOutput<typeof FormatFile>): string | undefined {
  if (format === "fs") return 'has the format "fs" (plain files and fs.json) of MinIO before June 2022, which qdfs cannot read';
  if (format !== "xl" && format !== "xl-single") return `has MinIO's format ${JSON.stringify(format)}, which qdfs does not know`;
  const naming = xl?.objectNaming ?? "safe";
  return naming === "safe" ? undefined : `has Silo's object naming mode ${JSON.stringify(naming)}, which qdfs cannot read`;
}

/** Newer releases keep the file after the healing has finished. */
function isHealing(root: string): boolean {
  const file = join(root, SYSTEM, "buckets/.healing.bin");
  return existsSync(file) && !v.is(FinishedHealing, parseIfReadable(file, decodeAll)?.[0]);
}

/** @throws QdfsError LOCAL_FILE: a permission is missing */
function parseIfReadable<Value>(file: string, parse: (bytes: Buffer) => Value): Value | undefined {
  try {
    const found = statSync(file);
    return found.isFile() && found.size <= FILE_BYTES_MAX ? parse(readFileSync(file)) : undefined;
  } catch (error) {
    reasonOf(asReadFailure(error, file));
    return undefined;
  }
}

function refusal(message: string, hint: string = ALL_DRIVES): QdfsError {
  return new QdfsError("DATA_DIR_UNUSABLE", `${message}. Nothing was changed`, { hint });
}
