/** MinIO's names and labels for health, drives, nodes and capacity, so that alerts that were written for MinIO still fire. */
import { family } from "../../core/base/metrics/exposition.ts";
import type { ClusterFigures } from "./cluster-figures.ts";

type Gauge = readonly [help: string, read: (figures: ClusterFigures) => number | boolean];

const HEALTHY: Gauge = ["1 when every file can be listed, read and written.", ({ isHealthy }) => isHealthy];
const READABLE: Gauge = ["1 when every file can be listed and read.", ({ isReadable }) => isReadable];
const NODES_ONLINE: Gauge = ["Hosts on which a server answers.", ({ nodes }) => nodes.online];
const NODES_OFFLINE: Gauge = ["Hosts on which no server answers.", ({ nodes }) => nodes.offline];
const DRIVES: Gauge = ["DataNodes of the cluster.", ({ drives }) => drives.total];
const DRIVES_ONLINE: Gauge = ["DataNodes that answer.", ({ drives }) => drives.online];
const DRIVES_OFFLINE: Gauge = ["DataNodes that do not answer.", ({ drives }) => drives.offline];
const OWN_DRIVES: Gauge = ["DataNodes of this machine.", ({ ownDrives }) => ownDrives.total];
const OWN_ONLINE: Gauge = ["DataNodes of this machine that answer.", ({ ownDrives }) => ownDrives.online];
const OWN_OFFLINE: Gauge = ["DataNodes of this machine that do not answer.", ({ ownDrives }) => ownDrives.offline];
const RAW_TOTAL: Gauge = ["The size of the disks that are online.", ({ raw }) => raw.totalBytes];
const RAW_FREE: Gauge = ["The space that can still be written on the disks that are online.", ({ raw }) => raw.freeBytes];
const USABLE_TOTAL: Gauge = ["The raw size without the share of further copies or parity.", ({ usable }) => usable.totalBytes];
const USABLE_FREE: Gauge = [
  "The raw free space without the share of further copies or parity.",
  ({ usable }) => usable.freeBytes,
];

export interface MinioGroup {
  readonly path: string;
  readonly prefix: string;
  /** `server` is the gateway's HOST:PORT. */
  readonly labels?: (server: string) => string;
  readonly gauges: Readonly<Record<string, Gauge>>;
}

const V2 = "/minio/v2/metrics/cluster";
const V3 = "/minio/metrics/v3";

/** The whole cluster appears as the first erasure set of the first pool. */
const GROUPS: readonly MinioGroup[] = [
  {
    path: V2,
    prefix: "minio_cluster",
    labels: (server) => `{server="${server}"}`,
    gauges: {
      health_status: HEALTHY,
      nodes_online_total: NODES_ONLINE,
      nodes_offline_total: NODES_OFFLINE,
      drive_total: DRIVES,
      drive_online_total: DRIVES_ONLINE,
      drive_offline_total: DRIVES_OFFLINE,
      // Older releases of MinIO say "disk".
      disk_total: DRIVES,
      disk_online_total: DRIVES_ONLINE,
      disk_offline_total: DRIVES_OFFLINE,
      capacity_raw_total_bytes: RAW_TOTAL,
      capacity_raw_free_bytes: RAW_FREE,
      capacity_usable_total_bytes: USABLE_TOTAL,
      capacity_usable_free_bytes: USABLE_FREE,
    },
  },
  {
    path: V2,
    prefix: "minio_cluster_health_erasure_set",
    labels: (server) => `{pool="0",server="${server}",set="0"}`,
    gauges: { status: HEALTHY, online_drives: DRIVES_ONLINE },
  },
  {
    path: `${V3}/cluster/health`,
    prefix: "minio_cluster_health",
    gauges: {
      nodes_online_count: NODES_ONLINE,
      nodes_offline_count: NODES_OFFLINE,
      drives_count: DRIVES,
      drives_online_count: DRIVES_ONLINE,
      drives_offline_count: DRIVES_OFFLINE,
      capacity_raw_total_bytes: RAW_TOTAL,
      capacity_raw_free_bytes: RAW_FREE,
      capacity_usable_total_bytes: USABLE_TOTAL,
      capacity_usable_free_bytes: USABLE_FREE,
    },
  },
  { path: `${V3}/cluster/erasure-set`, prefix: "minio_cluster_erasure_set", gauges: { overall_health: HEALTHY } },
  {
    path: `${V3}/cluster/erasure-set`,
    prefix: "minio_cluster_erasure_set",
    labels: () => '{pool_id="0",set_id="0"}',
    gauges: { health: HEALTHY, read_health: READABLE, write_health: HEALTHY, online_drives_count: DRIVES_ONLINE },
  },
  {
    path: `${V3}/system/drive`,
    prefix: "minio_system_drive",
    labels: (server) => `{server="${server}"}`,
    gauges: { count: OWN_DRIVES, online_count: OWN_ONLINE, offline_count: OWN_OFFLINE },
  },
  {
    path: "/minio/prometheus/metrics",
    prefix: "minio",
    gauges: {
      nodes_online: NODES_ONLINE,
      nodes_offline: NODES_OFFLINE,
      disks_offline: OWN_OFFLINE,
      capacity_raw_total: RAW_TOTAL,
      capacity_raw_free_total: RAW_FREE,
      capacity_usable_total: USABLE_TOTAL,
      capacity_usable_free_total: USABLE_FREE,
    },
  },
];

/** A path also has the groups of all paths below it. */
export function minioGroupsAt(path: string): readonly MinioGroup[] {
  return GROUPS.filter((group) => `${group.path}/`.startsWith(`${path}/`));
}

export function minioMetrics(groups: readonly MinioGroup[], figures: ClusterFigures, server: string): string {
  const families = groups.flatMap(({ prefix, labels, gauges }) =>
    Object.entries(gauges).map(([name, [help, read]]) =>
      family(`${prefix}_${name}`, help, "gauge", [[labels?.(server) ?? "", Number(read(figures))]]),
    ),
  );
  return families.join("");
}
