/** The metrics of backups. Gateways report them from the store's record, so the age keeps rising if no backup runs. */
import type { Client } from "../../client/client.ts";
import { metric } from "../../core/base/metrics/exposition.ts";
import { oneLine } from "../../core/base/text.ts";
import { type BackupStatus, needsAttention } from "../../core/cluster/health/backup-status.ts";
import type { Runtime } from "../../core/ports.ts";
import { BackgroundRead } from "../buckets/background-read.ts";
import { readBackups } from "../buckets/backup-status.ts";

/** How long the record is cached, and how long a scrape waits for a new one. */
const CACHED_MS = 5_000;
const WAIT_MS = 1_000;

export class BackupMetrics {
  readonly #client: Client;
  readonly #clock: Runtime["clock"];
  readonly #backups: BackgroundRead<readonly BackupStatus[]>;

  constructor(client: Client, runtime: Runtime) {
    this.#client = client;
    this.#clock = runtime.clock;
    this.#backups = new BackgroundRead(runtime);
  }

  /** If the cluster does not answer, the last known state is reported, and its age goes on rising. */
  async text(): Promise<string> {
    await this.#backups.refresh(() => readBackups(this.#client, this.#clock.wallMs()), CACHED_MS, WAIT_MS);
    const { value = [], ageMs = 0 } = this.#backups.latest() ?? {};
    return backupMetrics(value, ageMs);
  }
}

/** `sinceMs`: how long ago the record was read. */
export function backupMetrics(backups: readonly BackupStatus[], sinceMs: number): string {
  if (backups.length === 0) return "";
  const each = (figureOf: (backup: BackupStatus) => number) =>
    backups.map((backup) => [`{target=${JSON.stringify(oneLine(backup.target))}}`, figureOf(backup)] as const);
  return [
    metric(
      "qdfs_store_backup_age_seconds",
      "The time since the last successful `qdfs backup --to` began. Before the first success, the time since it was scheduled or tried.",
      each(({ ageMs }) => Math.round((ageMs + sinceMs) / 1_000)),
    ),
    metric(
      "qdfs_store_backup_age_limit_seconds",
      "The age above which a backup is overdue: 36 hours with `--backup-to`, and otherwise 8 days.",
      each(({ ageMsMax }) => ageMsMax / 1_000),
    ),
    metric(
      "qdfs_store_backup_success_timestamp_seconds",
      "Unix time at which the last successful backup to a target began, or 0 if there is none.",
      each(({ successAtMs }) => Math.floor((successAtMs ?? 0) / 1_000)),
    ),
    metric(
      "qdfs_store_backup_failed",
      "1 if the latest backup to a target has failed or is incomplete.",
      each(({ problem }) => Number(problem !== null)),
    ),
    metric(
      "qdfs_store_backup_pinned",
      "1 if a generation is pinned until `qdfs backup --accept`, because the store may have lost data.",
      each(({ pinned }) => Number(pinned !== null)),
    ),
    metric(
      "qdfs_store_backup_warnings",
      "The number of problems that the latest backup has found in its target, such as damaged generations or archived objects.",
      each(({ findings }) => findings.filter(needsAttention).length),
    ),
  ].join("");
}
