/** What `qdfs server` with a list does on MinIO's drives: it matches MinIO's parity, copies the data, and later deletes it. */
import type { Client } from "../../client/client.ts";
import { connect } from "../../client/connect.ts";
import { pause } from "../../core/base/concurrency/sleep.ts";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatSize } from "../../core/base/units.ts";
import { whyCodeDoesNotFit } from "../../core/cluster/capacity/domains.ts";
import { formatCode } from "../../core/cluster/capacity/storage.ts";
import { formatQuorum, formatQuorumSpec, type QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import type { StatusReply } from "../../core/wire/generated/messages.ts";
import { hasMoveRecord } from "../../host/minio/migration-record.ts";
import {
  describeLowerTolerance,
  describeSaferLayout,
  findMinioCode,
  matchMinio,
  requireSimilarSize,
} from "../../host/minio/parity.ts";
import { findAwaitedDisks, findAwaitedRedundancy } from "../../host/minio/readiness.ts";
import { type CopyHooks, openMinioDrives, readMoveRecords } from "../../host/minio/volume.ts";
import { type Directory, hasData } from "../../host/supervisor/machines/directories.ts";
import type { Disks } from "../../host/supervisor/machines/disks.ts";
import type { MachineList } from "../../host/supervisor/machines/machine-list.ts";
import { WaitingLog } from "../../host/supervisor/waiting-log.ts";
import type { Output } from "../output/output.ts";
import { MinioTakeover, type TakeoverFlags } from "../serve/minio-takeover.ts";
import { isTemporary } from "../serve/standby.ts";
import type { StartedCluster } from "../serve/started-cluster.ts";
import type { ClusterShape } from "./machine-flags.ts";

const POLL_MS = 250;
/** After a start, the DataNodes need a moment to report. That wait is not worth a message. */
const QUIET_POLLS = 8;

/**
 * Begins a move on these directories, or opens the one that they record. Undefined if there is none; a drive of MinIO then
 * remains an unusable directory.
 * @throws QdfsError as MinioTakeover.open
 */
export async function openTakeover(
  directories: readonly Directory[],
  list: MachineList,
  flags: TakeoverFlags,
  output: Output,
): Promise<MinioTakeover | undefined> {
  const present = directories.filter(({ fault }) => fault === undefined);
  const paths = present.map(({ path }) => path);
  const records = readMoveRecords(paths);
  const isDone = records.values().some(({ state }) => state === "done");
  for (const [path, record] of records) {
    if (record.state === "done" || (record.isList && (isDone || list.length === 1))) continue;
    const hint = shellCommand`let it finish first: qdfs server ${record.isList ? [...records.keys()] : [path]}`;
    throw new QdfsError("DATA_DIR_UNUSABLE", `${path} holds an unfinished copy of MinIO's data. Nothing was changed`, { hint });
  }
  if (records.size === 0) {
    const isNew = directories.every((directory) => directory.record === undefined && !hasData(directory));
    const failures = present.flatMap(({ failure }) => failure ?? []);
    if (list.length > 1 || !isNew || !failures.some(({ details }) => details.isDrive)) return undefined;
    for (const failure of failures) if (!failure.details.isMinio) throw failure;
    if (openMinioDrives(paths).sets[0]?.size === 1) return undefined;
  }
  return await MinioTakeover.open(paths, flags, output);
}

export interface MovePlan {
  readonly quorum: QuorumSpec;
  /** The cluster must be running. `onStorage` is called once the storage is as it will stay. */
  hooksFor(cluster: StartedCluster, onStorage: (client: Client) => Promise<void>): CopyHooks;
}

/** `--storage` and `--quorum` replace the choices that match MinIO's parity. */
export function planMove(paths: readonly string[], given: ClusterShape, output: Output): MovePlan {
  const minio = findMinioCode(openMinioDrives(paths));
  const isChosen = given.quorum !== undefined || given.storage !== undefined;
  const matching = matchMinio(minio, paths.length, { quorum: given.quorum, code: given.storage });
  const policy = matching.quorum;
  // A single parity shard is weaker than three copies, but it is what MinIO had.
  const storage = given.storage ?? { ...matching.code, acceptRisk: true };
  const hooksFor: MovePlan["hooksFor"] = (cluster, onStorage) => ({
    async prepare(client, isResumed) {
      const awaitDisks = (): Promise<void> => awaitStatus(client, cluster, findAwaitedDisks, "the copy of MinIO's data", output);
      await awaitDisks();
      const wanted = storage.k === 0 ? storage : { directShards: true, ...storage };
      const map = await client.refreshMap();
      // An earlier start may have founded the cluster with other flags.
      if (formatQuorum(map.policy) !== formatQuorum(policy)) {
        // A higher W may rule out the earlier code. The new one then comes first, with more parity than the old quorum can use.
        if (map.storage && whyCodeDoesNotFit({ ...map, policy: { ...map.policy, ...policy } }, map.storage) !== undefined)
          await client.setStorage({ ...wanted, acceptRisk: true });
        await client.setQuorum({ ...policy, automatic: given.quorum === undefined, dryRun: false });
        await awaitDisks();
      }
      await client.setStorage(wanted);
      if (!isResumed && storage.k > 0) await client.setWeights({ bySize: true, dryRun: false });
      await awaitDisks();
      await client.refreshMap();
      const layout = `large objects as ${formatCode(storage)}, and small ones with the quorum ${formatQuorum(policy)}`;
      output.notice(`MinIO has the erasure code ${formatCode(minio)}. qdfs stores ${layout}`);
      for (const text of describeLowerTolerance(minio, policy, storage)) output.warning(text, { lessTolerantThanMinio: text });
      const safer = isChosen ? undefined : describeSaferLayout(matching, paths.length);
      if (safer !== undefined) output.notice(safer);
    },
    checkSize({ finalBytes, peakBytes }, minioBytes) {
      const sizes = `${formatSize(finalBytes)}, and up to ${formatSize(peakBytes)} at first`;
      output.notice(`on all drives together, the copy takes about ${sizes}. MinIO's objects take ${formatSize(minioBytes)}`);
      if (!isChosen) requireSimilarSize(finalBytes, minioBytes, `--quorum ${formatQuorumSpec(policy)}`);
    },
    settle: (client) => awaitStatus(client, cluster, findAwaitedRedundancy, "--prepare", output),
    finish: onStorage,
  });
  return { quorum: policy, hooksFor };
}

/** All machines may have the same command, so it is no error if MinIO's drives are on another one. */
export async function removeMinioFiles(
  disks: Disks,
  cluster: StartedCluster,
  flags: TakeoverFlags,
  output: Output,
): Promise<void> {
  if (!flags.removeMinio) return;
  const findMoved = (): readonly string[] =>
    disks.directories.flatMap(({ path, root, fault }) => (!fault && root !== path && hasMoveRecord(root) ? [path] : []));
  if (findMoved().length === 0)
    return output.notice("--remove-minio has no effect: no usable directory of this machine was copied from MinIO");
  await MinioTakeover.reportRemoval(output, async () => {
    const client = await connect({ addresses: [cluster.address], runtime: cluster.runtime, cacheDir: null });
    await awaitStatus(client, cluster, findAwaitedRedundancy, "--remove-minio", output).finally(() => client.close());
    // A disk may have been mounted during the wait.
    await (await MinioTakeover.open(findMoved(), { ...flags, ignoreMinio: false }, output)).removeOriginals(cluster);
  });
}

/** @throws the reason of the signal */
async function awaitStatus(
  client: Client,
  { runtime, signal }: StartedCluster,
  findAwaited: (status: StatusReply) => string | undefined,
  who: string,
  output: Output,
): Promise<void> {
  const log = new WaitingLog((text) => output.notice(text));
  for (let polls = 0; ; polls++) {
    signal.throwIfAborted();
    const awaited = await client.status({ eventual: true }).then(findAwaited, (error: unknown) => {
      if (!isTemporary(error)) throw error;
      return `the cluster: ${messageOf(error)}`;
    });
    if (awaited === undefined) return;
    if (polls >= QUIET_POLLS) log.note("status", `${who} waits for ${awaited}`);
    await pause(runtime.timers, POLL_MS, signal);
  }
}
