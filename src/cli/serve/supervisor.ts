/**
 * The life of `qdfs server` and `qdfs up`, with one directory or with a list:
 *
 *   1. The SuperNodes and DataNodes start.
 *   2. MinIO's data is copied, if there is any. With --prepare, the command ends here.
 *   3. S3 and the web console start. While the cluster cannot provide their keys and settings, S3 answers 503, and the servers
 *      keep running, so that other DataNodes can return or the files can be salvaged.
 *   4. The mirror and the backups start, and the ready line is printed.
 *
 * A signal or a failure at any point stops whatever has started. A second signal kills the servers and ends the process.
 */

import { Exit, QdfsError } from "../../core/base/errors.ts";
import { DRAIN_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { CopyHooks } from "../../host/minio/volume.ts";
import type { Servers } from "../../host/supervisor/servers.ts";
import { settlesWithin } from "../../host/supervisor/time-limit.ts";
import { noteStart, type StartingStore } from "../../host/supervisor/usual-store.ts";
import { stopSignal } from "../process/signals.ts";
import type { Front } from "./front.ts";
import type { MinioTakeover } from "./minio-takeover.ts";
import type { StartReport, StoreSummary } from "./start-report.ts";
import type { StartedCluster } from "./started-cluster.ts";
import type { UpBackup } from "./up-backup.ts";
import type { WantedFront } from "./up-front.ts";
import type { UpMirror } from "./up-mirror.ts";

/** What run-directory.ts and machines/run-machine.ts make of the flags. */
export interface Store {
  readonly servers: Servers;
  readonly place: StartingStore;
  readonly wanted: WantedFront | undefined;
  /** Called when the servers run, so that loading the gateway's code does not delay them. */
  loadFront(): Promise<{ readonly runtime: Runtime; readonly front: Front | undefined }>;
  readonly takeover: MinioTakeover | undefined;
  copyHooks?(cluster: StartedCluster): CopyHooks | undefined;
  beforeServing?(cluster: StartedCluster): Promise<void>;
  /** Carries out --remove-minio, if that is given. */
  removeMinio(cluster: StartedCluster): Promise<void>;
  readonly mirror: UpMirror | undefined;
  readonly backup: UpBackup | undefined;
  readonly report: StartReport;
  /** Called if S3 cannot start at the first attempt. */
  onWaiting?(): void;
  /** Called just before the ready line is printed. `hasS3` is false without a gateway. */
  summarize(hasS3: boolean): Promise<StoreSummary>;
}

/** Runs the store until a signal comes, and returns when all of it has stopped. */
export async function supervise(store: Store): Promise<Exit> {
  const { servers, wanted, takeover, mirror, backup, report } = store;
  const noteCluster = await noteStart(store.place);
  const stopped = stopSignal(() => servers.kill());
  const stopping = new AbortController();
  const { signal } = stopping;
  let front: Front | undefined;
  /** The work on MinIO's files, which saves its progress when it is stopped. */
  let moving: Promise<void> = Promise.resolve();
  const move = (work: Promise<void>): Promise<void> => (moving = work);

  const serve = async (): Promise<void> => {
    await servers.opened;
    await noteCluster(servers.serving[0]?.clusterId);
    const loaded = await store.loadFront();
    front = loaded.front;
    const cluster = (): StartedCluster => ({ address: servers.address, front: wanted, runtime: loaded.runtime, signal });
    if (takeover?.servesNothing) return await move(takeover.prepare(cluster(), store.copyHooks?.(cluster())));
    if (takeover?.volume.isDone === false) {
      await front?.prepareForCopy();
      await move(takeover.copy(cluster(), store.copyHooks?.(cluster())));
    }
    signal.throwIfAborted();
    await store.beforeServing?.(cluster());
    const opened = await front?.open(() => store.onWaiting?.());
    signal.throwIfAborted();
    await mirror?.start(servers.address);
    await backup?.start(() => servers.address);
    await report.ready(servers, await store.summarize(opened !== undefined), opened);
    void takeover?.watchForMinio(cluster());
    await move(store.removeMinio(cluster()));
    await stopped;
  };

  try {
    await Promise.race([servers.run().then(() => stopped), serve(), stopped]);
  } finally {
    stopping.abort(new QdfsError("INTERRUPTED", "the server is stopping"));
    report.end();
    // The servers stop last, because S3 requests and the mirror need them to finish their writes.
    await Promise.all([
      front?.drain(),
      backup?.stop(),
      settlesWithin(
        DRAIN_MS,
        moving.catch(() => {}),
      ),
    ]);
    await mirror?.stop();
    await servers.stop();
  }
  return takeover?.servesNothing ? takeover.endPreparation() : Exit.DONE;
}
