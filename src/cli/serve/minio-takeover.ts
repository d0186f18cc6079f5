/** What `qdfs server` does on a directory of MinIO: the copy before S3 is served, and `--remove-minio` afterwards. */

import { join } from "node:path";
import type { Client } from "../../client/client.ts";
import { tokenIn } from "../../core/access/token.ts";
import { backoff, retry } from "../../core/base/concurrency/retry.ts";
import { pause } from "../../core/base/concurrency/sleep.ts";
import { Exit, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { oneLine } from "../../core/base/text.ts";
import { formatMany } from "../../core/base/units.ts";
import { canEncrypt } from "../../core/cluster/levels/encryption.ts";
import { author } from "../../host/local/author.ts";
import { requireKeyOfVolume } from "../../host/minio/encrypted-record.ts";
import { formatContents } from "../../host/minio/migration.ts";
import { CLUSTER_DIRECTORY, hasMoveRecord, SYSTEM } from "../../host/minio/migration-record.ts";
import { Pace } from "../../host/minio/pace.ts";
import { requireAllPools } from "../../host/minio/pools.ts";
import type { PreparationResult } from "../../host/minio/preparation.ts";
import type { RemovalCounts } from "../../host/minio/remove.ts";
import { type CopyHooks, MinioVolume, openMinioDrives, type VolumeFlags, type VolumeParts } from "../../host/minio/volume.ts";
import { withPolicyAuthor } from "../../host/provisioning/policy-author.ts";
import { administratorOf } from "../administration/administrator.ts";
import { type PrepareFlags, prepareRateOf } from "../flags/prepare-flags.ts";
import { MoveReport } from "../output/migration-report.ts";
import type { Output } from "../output/output.ts";
import { reportPreparation } from "../output/preparation-report.ts";
import { type OverridingFlags, setupOf } from "./minio-check.ts";
import { minioKey } from "./s3-access.ts";
import type { StartedCluster } from "./started-cluster.ts";

const WATCH_INTERVAL_MS = 5_000;
/** These attempts outlast an election or the restart of a server. Each one reads MinIO's metadata again. */
const ATTEMPTS = { count: 10, firstPauseMs: 1_000, pauseMsMax: 30_000 };

export interface TakeoverFlags extends VolumeFlags, PrepareFlags, Pick<OverridingFlags, "corsOrigin" | "region" | "compress"> {
  readonly kmsKey: Uint8Array | undefined;
  readonly compat?: boolean;
}

export class MinioTakeover {
  readonly volume: MinioVolume;
  readonly #flags: TakeoverFlags;
  readonly #output: Output;
  #preparation: PreparationResult | undefined;

  /** @throws QdfsError as MinioVolume and requireKeyOfVolume */
  static async open(directories: string | readonly string[], flags: TakeoverFlags, output: Output): Promise<MinioTakeover> {
    const roots = [directories].flat();
    if (!roots.some((root) => hasMoveRecord(join(root, CLUSTER_DIRECTORY)))) {
      const drives = openMinioDrives(roots);
      // A missing pool is refused before a cluster is founded without its drives. The survey reports the obstacles.
      await requireAllPools(drives, () => {});
      if (!flags.leaveOut) await requireKeyOfVolume(drives, flags.kmsKey);
    }
    return new MinioTakeover(directories, flags, output);
  }

  private constructor(directories: string | readonly string[], flags: TakeoverFlags, output: Output) {
    this.volume = new MinioVolume(directories, flags);
    this.#flags = flags;
    this.#output = output;
  }

  get servesNothing(): boolean {
    return this.#flags.prepare === true;
  }

  /** Copies the content while MinIO serves. Not even the root key is stored, because it may still change. */
  async prepare(cluster: StartedCluster, hooks?: CopyHooks): Promise<void> {
    try {
      await this.#resumeAfterOutages(cluster, () => this.#prepareOnce(cluster, hooks));
    } catch (error) {
      if (!cluster.signal.aborted || !isOperatingFailure(error)) throw error;
    }
  }

  async #prepareOnce(cluster: StartedCluster, hooks: CopyHooks | undefined): Promise<void> {
    const { connect } = await import("../../client/connect.ts");
    const client = await connect({ addresses: [cluster.address], runtime: cluster.runtime, cacheDir: null });
    try {
      using report = new MoveReport(this.#output);
      const isSecure = tokenIn([cluster.address]) !== undefined;
      const protection = { isSecure, isEncrypted: canEncrypt(client.map), replicas: client.map.policy.n };
      const parts = { ...this.#partsOf(cluster, client, report), protection, bytesPerSec: prepareRateOf(this.#flags) };
      this.#preparation = await this.volume.prepareInto(client.savingSpace(), parts, hooks);
    } finally {
      await client.close();
    }
  }

  /** Repeats `work` if the cluster was unavailable. Both the preparation and the copy continue where they have stopped. */
  async #resumeAfterOutages({ runtime, signal }: StartedCluster, work: () => Promise<void>): Promise<void> {
    const on = (error: unknown): boolean =>
      !signal.aborted && error instanceof QdfsError && (error.exit === Exit.UNAVAILABLE || error.exit === Exit.UNKNOWN);
    const wait = backoff(runtime, ATTEMPTS.firstPauseMs, ATTEMPTS.pauseMsMax, signal);
    const between = async (tries: number, failure: unknown): Promise<void> => {
      this.#output.notice(`the copy of MinIO's data was interrupted, and will continue: ${messageOf(failure)}`);
      await wait(tries);
      signal.throwIfAborted();
    };
    await retry({ limit: ATTEMPTS.count, on, between }, work);
  }

  /** Ends `--prepare`, after the servers have stopped. @throws QdfsError INTERRUPTED; and as `reportPreparation` */
  endPreparation(): Exit {
    if (this.#preparation === undefined)
      throw new QdfsError("INTERRUPTED", "the preparation is not finished", { hint: "run the same command again to continue" });
    reportPreparation(this.#output, this.#preparation, this.#flags.leaveOut);
    return Exit.DONE;
  }

  #partsOf({ front, runtime, signal }: StartedCluster, client: Client, { progress, onObstacle }: MoveReport): VolumeParts {
    const { kmsKey, leaveOut: leavesOut, compat } = this.#flags;
    const { targets, providers, ldap } = front?.s3 ?? {};
    const services = {
      ...setupOf(this.#flags, process.env),
      kmsKey,
      targets,
      providers,
      ldap,
      canEncrypt: canEncrypt(client.map),
    };
    const minio = { rootUser: minioKey()?.accessKey, hasRandomEtags: compat === false };
    return { ...services, ...minio, runtime, pace: new Pace(signal), progress, onObstacle, output: this.#output, leavesOut };
  }

  /** The cluster must have its root key, and must not serve S3 yet. */
  async copy(cluster: StartedCluster, hooks?: CopyHooks): Promise<void> {
    this.#output.notice("S3 answers 503 until MinIO's data has been checked and copied. MinIO's files stay as they are");
    try {
      await this.#resumeAfterOutages(cluster, () => this.#copyOnce(cluster, hooks));
    } catch (error) {
      if (!cluster.signal.aborted || !isOperatingFailure(error)) throw error;
      this.#output.notice("the copy of MinIO's data is not finished. The next start continues it");
    }
  }

  async #copyOnce(cluster: StartedCluster, hooks: CopyHooks | undefined): Promise<void> {
    const { address, runtime } = cluster;
    const output = this.#output;
    const { connect } = await import("../../client/connect.ts");
    const client = await connect({ addresses: [address], runtime });
    try {
      using report = new MoveReport(output);
      const parts = this.#partsOf(cluster, client, report);
      const { withBucketRules } = await import("../../frontends/buckets/rule-guard.ts");
      const writer = withBucketRules(client, runtime, "recovery", ({ message }) => output.notice(`warning: ${message}`));
      const copied = await withPolicyAuthor(administratorOf(client, [address], runtime), (policyAuthor) =>
        this.volume.copyInto({ client: writer.savingSpace(), by: author(), policyAuthor }, parts, hooks),
      );
      if (copied === undefined) return;
      const leftOut = copied.leftOut > 0 ? `; ${formatMany(copied.leftOut, "item")} left out` : "";
      output.notice(`copied ${formatContents(copied.survey)}${leftOut}. Later changes do not reach MinIO's files`);
      if (parts.canEncrypt) output.notice("only the copy is encrypted. MinIO's files stay readable until --remove-minio");
      output.notice("to back up the new store with its users and settings, use `qdfs backup --to`, or add --backup-to");
    } finally {
      await client.close();
    }
  }

  /** `--remove-minio` for a store with one directory. */
  async removeIfAsked(cluster: StartedCluster): Promise<void> {
    if (!this.#flags.removeMinio) return;
    await MinioTakeover.reportRemoval(this.#output, () => this.removeOriginals(cluster));
  }

  /** @throws QdfsError as MinioVolume.removeOriginals */
  async removeOriginals({ address, runtime, signal }: StartedCluster): Promise<void> {
    const { connect } = await import("../../client/connect.ts");
    const client = await connect({ addresses: [address], runtime });
    this.#output.notice("reading the copies back, and deleting the files of MinIO whose copies are intact …");
    this.#sayRemoved(await this.volume.removeOriginals(client, new Pace(signal)).finally(() => client.close()));
  }

  /** A failure of `remove` is reported, but does not stop the server. */
  static async reportRemoval(output: Output, remove: () => Promise<void>): Promise<void> {
    try {
      await remove();
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      const { message, details } = error;
      const hint = typeof details.hint === "string" ? `. To fix that, ${details.hint}` : "";
      output.warning(`--remove-minio has not finished: ${message}${hint}`, { minioNotRemoved: message });
    }
  }

  /** Warns once when MinIO writes. The start cannot see an idle MinIO in another container. */
  async watchForMinio({ runtime, signal }: StartedCluster): Promise<void> {
    while (!signal.aborted) {
      const root = await this.volume.findMinioRun();
      if (root !== undefined) {
        const text = `MinIO is running on ${root}, too. What clients store there does not reach qdfs`;
        return this.#output.warning(text, { minioRunning: root });
      }
      await pause(runtime.timers, WATCH_INTERVAL_MS, signal);
    }
  }

  #sayRemoved(counts: RemovalCounts): void {
    const { deletedObjects, keptObjects, withoutCopy, examplesWithoutCopy, notRedundant, fetched, areRecordsKept } = counts;
    if (notRedundant > 0) {
      const text = `--remove-minio kept ${formatMany(notRedundant, "object")} whose copy is not fully redundant yet`;
      this.#output.warning(`${text}. Repeat it when \`qdfs doctor\` finds nothing`, { minioNotRedundant: notRedundant });
    }
    if (withoutCopy > 0) {
      const text = `--remove-minio kept ${formatMany(withoutCopy, "object")} whose copy is missing or damaged`;
      const names = `${examplesWithoutCopy.map(oneLine).join(", ")}${withoutCopy > examplesWithoutCopy.length ? ", …" : ""}`;
      const advice = "Unless you have deleted them in qdfs on purpose, MinIO's files are their only copies, so keep those";
      this.#output.warning(`${text}: ${names}. ${advice}`, { minioWithoutCopy: withoutCopy });
    }
    if (fetched > 0) {
      const text = `--remove-minio kept MinIO's files of ${formatMany(fetched, "object")} that \`qdfs import --left-out\` has fetched`;
      this.#output.notice(
        `${text}, because it cannot compare them with the copies. Check the copies, and delete those files yourself`,
      );
    }
    const others = keptObjects - fetched - notRedundant;
    const kept = others === 0 ? "" : `; kept ${formatMany(others, "object")} that qdfs lacks or that changed`;
    const rest = areRecordsKept
      ? "MinIO's users and settings stay, because it has something that the move itself has not copied"
      : `${join(this.volume.root, SYSTEM)} now holds only MinIO's server settings and temporary files, which qdfs does not need`;
    this.#output.notice(`--remove-minio deleted ${formatMany(deletedObjects, "object")}${kept}. ${rest}`);
  }
}
