/** Keeps the state of mirrors and backups for the cluster status, which never waits for them to be read. */
import type { Client } from "../../../client/client.ts";
import type { BackupStatus } from "../../../core/cluster/health/backup-status.ts";
import type { MirrorStatus } from "../../../core/cluster/health/mirror-status.ts";
import type { Observations } from "../../../core/doctor/observations.ts";
import type { Runtime } from "../../../core/ports.ts";
import { BackgroundRead } from "../../buckets/background-read.ts";
import { readBackups } from "../../buckets/backup-status.ts";
import { Mirrors } from "../../buckets/mirrors.ts";

const KNOWN_MS = 5_000;
/** An older result is not shown. It remains from an earlier visit, or the cluster is slow to answer. */
const STALE_MS = 30_000;

export class CopyWatch {
  readonly #runtime: Runtime;
  readonly #mirrors: BackgroundRead<readonly MirrorStatus[]>;
  readonly #backups: BackgroundRead<readonly BackupStatus[]>;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#mirrors = new BackgroundRead(runtime);
    this.#backups = new BackgroundRead(runtime);
  }

  /** Returns the latest results, and starts the reads that are due. */
  latest(client: Client): Pick<Observations, "mirrors" | "backups"> {
    void this.#mirrors.refresh(() => new Mirrors(client, this.#runtime).listIfPossible(), KNOWN_MS, 0);
    void this.#backups.refresh(() => readBackups(client, this.#runtime.clock.wallMs()), KNOWN_MS, 0);
    return { mirrors: this.#mirrors.latest(STALE_MS)?.value, backups: this.#backups.latest(STALE_MS)?.value };
  }
}
