/**
 * Notices a store that has gone back in time, without a clock. After each generation, a counter in the store is raised, and only
 * then copied to the backup. So the store's value can be the lower one only if the store has lost a write.
 */
import * as v from "valibot";
import type { Client } from "../../../client/client.ts";
import { BACKUP_COUNTERS } from "../../../core/base/register-name.ts";
import { json, StoredValue } from "../../../frontends/buckets/stored-value.ts";
import type { Retention } from "../format/retention.ts";

const BACKUPS_MAX = 200;
const TIMEOUT_MS = 10_000;

/** The backup that was used last comes first. Its ID identifies it, because a path may be used for several disks in turn. */
const Counters = v.array(v.looseObject({ backupId: v.string(), runs: v.number() }));

export class RunCounter {
  readonly #stored: StoredValue<v.InferOutput<typeof Counters>>;
  readonly #clusterId: string;
  readonly #backupId: string;
  readonly #knownRuns: number;

  constructor(client: Client, backupId: string, known: Retention["counter"]) {
    this.#stored = new StoredValue(client, BACKUP_COUNTERS, json(Counters, "the counters of backups"));
    this.#clusterId = client.map.clusterId;
    this.#backupId = backupId;
    this.#knownRuns = known?.clusterId === this.#clusterId ? known.runs : 0;
  }

  async hasGoneBack(): Promise<boolean> {
    const counters = (await this.#stored.read(TIMEOUT_MS))?.value;
    return (counters?.find(({ backupId }) => backupId === this.#backupId)?.runs ?? 0) < this.#knownRuns;
  }

  /** Returns the value for the backup. @throws QdfsError as a put */
  async raise(): Promise<Retention["counter"]> {
    let runs = 0;
    await this.#stored.update(
      (counters = []) => {
        const own = counters.find(({ backupId }) => backupId === this.#backupId);
        runs = Math.max(own?.runs ?? 0, this.#knownRuns) + 1;
        return [{ backupId: this.#backupId, runs }, ...counters.filter((one) => one !== own)].slice(0, BACKUPS_MAX);
      },
      { timeoutMs: TIMEOUT_MS },
    );
    return { clusterId: this.#clusterId, runs };
  }
}
