/** Keeps the state of mirrors, backups and settings for the cluster status, which never waits for them to be read. */
import type { Client } from "../../../client/client.ts";
import { ignoreFailure } from "../../../core/base/errors.ts";
import type { BackupStatus } from "../../../core/cluster/health/backup-status.ts";
import type { MirrorStatus } from "../../../core/cluster/health/mirror-status.ts";
import type { Observations } from "../../../core/doctor/observations.ts";
import type { Runtime } from "../../../core/ports.ts";
import { BackgroundRead } from "../../buckets/background-read.ts";
import { readBackups } from "../../buckets/backup-status.ts";
import { shouldOfferDirectShards } from "../../buckets/direct-shards-offer.ts";
import { Mirrors } from "../../buckets/mirrors.ts";
import { examineSettings } from "../../doctor/examine-settings.ts";

const KNOWN_MS = 5_000;
/** An older result is not shown. It remains from an earlier visit, or the cluster is slow to answer. */
const STALE_MS = 30_000;
/** The check of the settings reads every bucket, so it runs less often. */
const SETTINGS_KNOWN_MS = 60_000;

export class StoreWatch {
  readonly #runtime: Runtime;
  readonly #mirrors: BackgroundRead<readonly MirrorStatus[]>;
  readonly #backups: BackgroundRead<readonly BackupStatus[]>;
  readonly #settings: BackgroundRead<Partial<Observations>>;
  readonly #offer: BackgroundRead<boolean>;
  #hasChanged = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#mirrors = new BackgroundRead(runtime);
    this.#backups = new BackgroundRead(runtime);
    this.#settings = new BackgroundRead(runtime);
    this.#offer = new BackgroundRead(runtime);
  }

  /** Checks the settings again soon, so that a finding ends with its cause. */
  settingsChanged(): void {
    this.#hasChanged = true;
  }

  /** Returns the latest results, and starts the reads that are due. */
  latest(client: Client, examined: Observations): Partial<Observations> {
    const examine = () => {
      this.#hasChanged = false;
      return examineSettings(client, this.#runtime, examined).catch(ignoreFailure);
    };
    void this.#settings.refresh(examine, this.#hasChanged ? 0 : SETTINGS_KNOWN_MS, 0);
    void this.#mirrors.refresh(() => new Mirrors(client, this.#runtime).listIfPossible(), KNOWN_MS, 0);
    void this.#backups.refresh(() => readBackups(client, this.#runtime.clock.wallMs()), KNOWN_MS, 0);
    void this.#offer.refresh(() => shouldOfferDirectShards(client, client.map), KNOWN_MS, 0);
    return {
      ...this.#settings.latest(3 * SETTINGS_KNOWN_MS)?.value,
      mirrors: this.#mirrors.latest(STALE_MS)?.value,
      backups: this.#backups.latest(STALE_MS)?.value,
      offersDirectShards: this.#offer.latest(STALE_MS)?.value,
    };
  }
}
