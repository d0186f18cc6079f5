/** The dry run's forecast for `qdfs server` on MinIO's own drives: whether the copy fits, and how long S3 is down. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { andList } from "../../core/base/text.ts";
import { formatRoundSize, formatSize } from "../../core/base/units.ts";
import { formatCode } from "../../core/cluster/capacity/storage.ts";
import { thinBytesMin, thinPiecesOf } from "../../core/cluster/capacity/thin-rows.ts";
import { formatQuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { estimateShares } from "../../host/minio/compressed-sizes.ts";
import { adviseCompression } from "../../host/minio/compression-setting.ts";
import { type Downtime, describeDowntime, estimateDowntime } from "../../host/minio/downtime.ts";
import { readInventory } from "../../host/minio/inventory.ts";
import { describeSetAside, measureTree } from "../../host/minio/leftovers.ts";
import { CLUSTER_DIRECTORY, type MoveRecord, readMoveRecord } from "../../host/minio/migration-record.ts";
import { describeSaferLayout, findMinioCode, isSimilarSize, matchMinio } from "../../host/minio/parity.ts";
import { type FileSystemRoom, type MeasuredDrive, PlannedRoom } from "../../host/minio/planned-room.ts";
import { countPreparableBytes } from "../../host/minio/preparable.ts";
import { sumOf } from "../../host/minio/progress.ts";
import type { Survey, SurveyParts } from "../../host/minio/survey.ts";
import type { Output } from "../output/output.ts";

export interface InPlaceForecast {
  readonly fits: boolean;
  readonly fitsToPrepare: boolean;
  readonly replicas: number;
  readonly storage: string;
  /** What compression saves in one copy. Absent if it is off. */
  readonly savedBytes?: number;
  readonly fileSystems: readonly FileSystemRoom[];
  readonly downtime: Downtime;
}

export interface Scan {
  readonly survey: Survey;
  readonly scanMs: number;
  /** What the objects take on all of MinIO's drives. */
  readonly minioBytes: number;
}

/** Prints the forecast for a start without --quorum and --storage, and returns it. @throws QdfsError LOCAL_FILE */
export async function forecastInPlace(output: Output, parts: SurveyParts, scan: Scan): Promise<InPlaceForecast> {
  const { drives, inventory, runtime, pace, progress } = parts;
  const { survey, scanMs, minioBytes } = scan;
  const { newCluster } = await import("../../supernode/membership/first-map.ts");
  progress.begin("checking the space");
  const [minio, count] = [findMinioCode(drives), drives.roots.length + drives.missing];
  const matching = matchMinio(minio, count);
  const { quorum, code } = matching;
  const replicas = quorum.n;
  const founded = newCluster(quorum, runtime.random);
  const compress = survey.compress === true;
  const empty = { ...founded, policy: { ...founded.policy, compress } };
  const room = new PlannedRoom(empty, code, await measureDrives(output, parts), drives.missing);
  const sharesOf = await estimateShares(parts, survey, room.map);
  for (const { range } of survey.buckets)
    for await (const item of readInventory(inventory, range)) {
      await pace.next();
      const [[, , , details], shares] = [item, sharesOf(item)];
      for (const [index, sizeBytes] of details?.versionBytes.entries() ?? [])
        room.estimate.addVersions(sizeBytes, 1, shares[index]);
    }
  const fileSystems = room.fileSystems(statSync(inventory).size);
  const preparableBytes = await countPreparableBytes(parts, survey, room.map);
  const workload = { all: sumOf(survey.buckets), inFiles: survey.unverified, preparableBytes, drives: count, scanMs };
  const forecast = {
    fits: fileSystems.every(({ neededBytes, freeBytes }) => neededBytes <= freeBytes),
    fitsToPrepare: fileSystems.every(({ neededToPrepareBytes, freeBytes }) => neededToPrepareBytes <= freeBytes),
    replicas,
    storage: formatCode(code),
    ...(compress && { savedBytes: Math.floor(room.estimate.savedBytes) }),
    fileSystems,
    downtime: estimateDowntime(workload),
  };
  if (compress) output.text(`compression is on, and saves about ${formatSize(forecast.savedBytes ?? 0)} in each copy`);
  else if (survey.hasCompressedObjects) output.text(adviseCompression(parts.canEncrypt === true));
  if (count > 1) {
    const small = thinPiecesOf(room.map) > 1 ? `those below ${formatRoundSize(thinBytesMin(room.map.policy))}` : "small ones";
    output.text(
      `without --storage and --quorum, qdfs stores large objects as ${forecast.storage}, and ${small} ${replicas} times`,
    );
    const safer = describeSaferLayout(matching, count);
    if (safer !== undefined) output.text(safer);
    warnOfGrowth(output, room.estimate.finalBytes, minioBytes, formatQuorumSpec(quorum));
  }
  for (const line of [...fileSystems.map(describeRoom), ...describeDowntime(workload)]) output.text(line);
  if (!forecast.fitsToPrepare) adviseOtherDisks(output, forecast, parts);
  return forecast;
}

async function measureDrives(output: Output, { drives, pace }: SurveyParts): Promise<readonly MeasuredDrive[]> {
  const { measureDrive } = await import("../../adapters/storage/files/drive-space.ts");
  const states = drives.roots.map(stateOf);
  const isDone = states.includes("done");
  if (isDone) output.notice("qdfs has copied this MinIO already, so a start copies nothing. The figures are for another copy");
  const measured: MeasuredDrive[] = [];
  for (const [index, root] of drives.roots.entries()) {
    const storedBytes = isDone || states[index] === undefined ? 0 : await measureTree(join(root, CLUSTER_DIRECTORY), pace);
    measured.push({ root, ...measureDrive(root), storedBytes });
  }
  return measured;
}

/** The record may belong to another user, which is no obstacle to a dry run. */
function stateOf(root: string): MoveRecord["state"] | undefined {
  try {
    return readMoveRecord(join(root, CLUSTER_DIRECTORY))?.state;
  } catch (error) {
    if (!(error instanceof QdfsError)) throw error;
    return undefined;
  }
}

function describeRoom({ drives, freeBytes, neededBytes, neededToPrepareBytes }: FileSystemRoom): string {
  const where = drives.length === 1 ? drives[0] : `the file system of ${andList(drives)}`;
  const needs = `it needs ${formatSize(neededBytes)} (${formatSize(neededToPrepareBytes)} with --prepare)`;
  return `a start in place ${neededBytes <= freeBytes ? "fits" : "does not fit"} on ${where}: ${needs}, and ${formatSize(freeBytes)} are free`;
}

function warnOfGrowth(output: Output, finalBytes: number, minioBytes: number, quorum: string): void {
  if (isSimilarSize(finalBytes, minioBytes)) return;
  const sizes = `the objects would take ${formatSize(finalBytes)} instead of MinIO's ${formatSize(minioBytes)}`;
  const text = `${sizes}. A start in place is refused unless you accept that with --quorum ${quorum}`;
  output.warning(text, { largerThanMinio: { finalBytes, minioBytes } });
}

function adviseOtherDisks(output: Output, { fits }: InPlaceForecast, { drives, rootUser, hasRandomEtags }: SurveyParts): void {
  const { roots, missing } = drives;
  const problem = fits
    ? "a start in place fits, but --prepare would leave too little room for MinIO"
    : "a start in place does not fit";
  const count = roots.length + missing;
  const [disks, directories] = count === 1 ? ["a second disk", "/NEW"] : ["other disks", `/NEW{1...${count}}`];
  const source = [...roots, "--root-user", rootUser ?? "MINIO_ROOT_USER", ...(hasRandomEtags ? ["--no-compat"] : [])];
  const lines = [
    `${[problem, ...describeSetAside(roots)].join(". ")}. Make room, or copy the data onto ${disks}, mounted at ${directories}:`,
    shellCommand`1. Start qdfs there, with MinIO's variables and free ports: qdfs server ${directories} --address :9100 --console-address :9101`,
    shellCommand`2. Copy the content while MinIO serves: qdfs import --prepare ${source}`,
    shellCommand`3. Stop MinIO, and copy the rest: qdfs import ${source}`,
    "4. Restart qdfs with MinIO's ports",
  ];
  output.warning(lines.join("\n  "), { tooLittleRoom: fits ? "prepare" : "start" });
}
