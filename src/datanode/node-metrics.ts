/** The reports of a DataNode: to the SuperNode with every heartbeat, and at /metrics. */

import type { AuditLog } from "../core/access/audit-log.ts";
import type { RecentCallers } from "../core/access/last-seen.ts";
import type { NodeNumber } from "../core/base/ids.ts";
import { amounts, durations, metric } from "../core/base/metrics/exposition.ts";
import type { ClusterTime } from "../core/cluster/time/cluster-time.ts";
import type { NodeStore } from "../core/datanode-ports.ts";
import { canRunCodes } from "../core/erasure/kernel.ts";
import { QUIET_OPERATIONS_PER_SEC } from "../core/limits.ts";
import { type Workers, workerMetrics } from "../core/workers/workers.ts";
import type { Coordinator } from "./coordinator/coordinator.ts";
import type { Dispatcher } from "./dispatcher.ts";
import { databaseBytesOf } from "./garbage/auto-purge/low-space.ts";
import type { GarbageCollector } from "./garbage/garbage-collector.ts";
import type { Alarms } from "./health/alarms.ts";
import type { CopyFaults } from "./health/copy-faults.ts";
import { type DiskCheck, usedSpaceOf } from "./health/disk-usage.ts";
import type { LoadMeter } from "./health/load-meter.ts";
import type { OwnHealth } from "./health/own-health.ts";
import type { NodeReport } from "./membership/heartbeats.ts";
import type { Peers } from "./membership/peers.ts";
import type { UnownedDataSweep } from "./migration/unowned-data-sweep.ts";
import type { Repairs } from "./repair/repairs.ts";
import type { Replica } from "./replica/replica.ts";
import type { Stripes } from "./stripes/stripes.ts";

export interface NodeMetricsParts {
  readonly clusterTime: ClusterTime;
  readonly self: NodeNumber;
  readonly capacityBytes: number;
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly coordinator: Coordinator;
  readonly repairs: Repairs;
  readonly unownedData: UnownedDataSweep;
  readonly alarms: Alarms;
  readonly copyFaults: CopyFaults;
  readonly version: string;
  readonly load: LoadMeter;
  readonly clientLoad: LoadMeter;
  readonly ownHealth: OwnHealth;
  readonly peers: Peers;
  readonly dispatcher: Dispatcher;
  readonly garbage: GarbageCollector;
  readonly stripes: Stripes;
  readonly workers: Workers;
  readonly audit?: AuditLog | undefined;
  readonly callers?: RecentCallers | undefined;
  readonly anonymousCallers?: (() => readonly string[]) | undefined;
}

export class NodeMetrics {
  readonly #parts: NodeMetricsParts;

  constructor(parts: NodeMetricsParts) {
    this.#parts = parts;
  }

  /** The text of /metrics, in the Prometheus exposition format. */
  metrics({ freeBytes, fileSystem }: DiskCheck): string {
    const { files, bytes } = this.#parts.store.usage();
    const { clusterTime } = this.#parts;
    const clockAheadSec = (clusterTime.report().systemMs - clusterTime.nowMs()) / 1_000;
    const lines: (readonly [string, string, number])[] = [
      ["qdfs_stored_files", "Files of which this node holds a copy.", files],
      ["qdfs_stored_bytes", "Bytes of content that this node holds.", bytes],
      [
        "qdfs_coordinator_in_flight",
        "Queued or running operations that this DataNode coordinates.",
        this.#parts.coordinator.inFlight,
      ],
      ["qdfs_replica_inbox", "Requests that are waiting for the next database commit.", this.#parts.replica.depth],
      ["qdfs_change_sequence", "Sequence number of the last write that this DataNode has committed.", this.#parts.store.sequence],
      [
        "qdfs_catch_up_behind",
        "Changes on other DataNodes that this DataNode still has to check for missed writes.",
        this.#parts.repairs.catchUp.behind,
      ],
      ["qdfs_catch_up_taken_total", "Files fetched from other DataNodes.", this.#parts.repairs.reconciler.takenCount],
      ["qdfs_bad_copies_total", "Copies found damaged, missing or outdated.", this.#parts.copyFaults.foundCount],
      ["qdfs_older_copies_total", "Copies found outdated.", this.#parts.copyFaults.olderCount],
      [
        "qdfs_repaired_copies_total",
        "Damaged, missing or outdated copies that were repaired.",
        this.#parts.copyFaults.repairedCount,
      ],
      ["qdfs_unrepaired_copies", "Copies that are damaged, missing or outdated now.", this.#parts.copyFaults.openCount],
      ["qdfs_scrub_pass", "Number of scrub passes that have started on this disk.", this.#parts.repairs.scrub.state?.pass ?? 0],
      ["qdfs_scrub_bytes", "Bytes read in the last scrub pass.", this.#parts.repairs.scrub.state?.bytes ?? 0],
      ["qdfs_free_bytes", "Free bytes on the disk.", freeBytes],
      ["qdfs_capacity_bytes", "Bytes that this node may use.", this.#parts.capacityBytes],
      ["qdfs_clock_offset_seconds", "How far the clock of this machine is ahead of the cluster time.", clockAheadSec],
      ...this.#parts.repairs.antiEntropy.findings.metrics(),
      ...this.#parts.garbage.metrics(),
      ...this.#oldMetrics(),
    ];
    const alarms = this.#parts.alarms.list().map(({ kind, count }) => [`{kind="${kind}"}`, count] as const);
    const proposals = Object.entries(this.#parts.coordinator.proposals).map(
      ([outcome, count]) => [`{outcome="${outcome}"}`, count] as const,
    );
    const { commitTimes, commitSizes } = this.#parts.replica;
    return [
      ...lines.map(([name, help, value]) => metric(name, help, [["", value]])),
      metric(
        "qdfs_file_system_used_bytes",
        "Bytes that all programs use on the disk. DataNodes of one machine share their space if the device is the same.",
        fileSystem ? [[`{device="${fileSystem.device}"}`, fileSystem.usedBytes]] : [],
      ),
      this.#parts.dispatcher.operations.metrics(),
      durations("qdfs_commit_duration_seconds", "Duration of database commits, including the disk flush.", [["", commitTimes]]),
      amounts("qdfs_commit_requests", "Number of requests per database commit.", [["", commitSizes]]),
      durations("qdfs_flush_duration_seconds", "How long the disk took to flush a commit.", [["", this.#parts.store.flushTimes]]),
      this.#parts.peers.metrics(),
      workerMetrics(this.#parts.workers.report()),
      metric(
        "qdfs_proposals_total",
        "Writes proposed to the replicas, by outcome. The outcome is refused if another DataNode was changing the file.",
        proposals,
      ),
      metric("qdfs_alarms", "Number of problems that each active alarm of this DataNode reports, by kind.", alarms),
    ].join("");
  }

  /** Metrics that have better replacements. The manual lists them, so dashboards may rely on them. */
  #oldMetrics(): readonly (readonly [string, string, number])[] {
    const { copyFaults, load } = this.#parts;
    return [
      ["qdfs_mended_copies_total", "The old name of qdfs_repaired_copies_total.", copyFaults.repairedCount],
      ["qdfs_unmended_copies", "The old name of qdfs_unrepaired_copies.", copyFaults.openCount],
      ["qdfs_operations_total", "Requests received. Prefer qdfs_requests_total, which counts them by kind.", load.total],
    ];
  }

  /** The report for the next heartbeat. `wasHeard` says whether the previous heartbeat reached the SuperNode. */
  report({ freeBytes, fileSystem }: DiskCheck, wasHeard: boolean): NodeReport {
    const { store } = this.#parts;
    return {
      load: {
        number: this.#parts.self,
        opsPerSec: this.#parts.load.perSec(),
        inFlight: this.#parts.coordinator.inFlight,
        servesClients: this.#parts.clientLoad.perSec() > QUIET_OPERATIONS_PER_SEC,
      },
      health: this.#parts.ownHealth.report(),
      copyBytes: this.#parts.store.copyBytes(),
      ...usedSpaceOf(store.usage().bytes, fileSystem),
      leftoverPartitions: this.#parts.unownedData.leftoverPartitions,
      fileSystem,
      ...(!canRunCodes() && { lacksSimd: true }),
      badCopiesFound: this.#parts.copyFaults.foundCount,
      olderCopiesFound: this.#parts.copyFaults.olderCount,
      badCopiesRepaired: this.#parts.copyFaults.repairedCount,
      capacityBytes: this.#parts.capacityBytes,
      freeBytes,
      lacksInodes: this.#parts.alarms.lacksInodes,
      oldDatabase: store.needsRewrite() ? { usedBytes: databaseBytesOf(store), reusableBytes: store.reusableBytes() } : undefined,
      alarms: this.#parts.alarms.list().map((alarm) => this.#parts.copyFaults.withPaths(alarm)),
      version: this.#parts.version,
      catchingUp: this.#parts.repairs.catchUp.behind,
      reads: this.#parts.dispatcher.reads,
      writes: this.#parts.dispatcher.writes,
      readTimes: this.#parts.dispatcher.operations.timesOf("reads"),
      writeTimes: this.#parts.dispatcher.operations.timesOf("writes"),
      peers: this.#parts.peers.times(),
      garbage: this.#parts.garbage.report(),
      storage: this.#parts.stripes.report(this.#parts.repairs.thinner.isConverting),
      workers: this.#parts.workers.report(),
      audit: this.#parts.audit?.sealed,
      callers: this.#parts.callers?.report(wasHeard) ?? [],
      strangers: this.#parts.anonymousCallers?.() ?? [],
      run: this.#parts.store.diskState.incarnations.at(-1)?.id ?? "",
      commits: this.#parts.store.commits,
    };
  }
}
