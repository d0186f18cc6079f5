/** The sizes of the buckets that have a quota. The SuperNode counts their bytes. */
import { ignoreFailure } from "../base/errors.ts";
import { sleep } from "../base/sleep.ts";
import type { Client } from "../client/client.ts";
import type { Runtime } from "../ports.ts";
import type { ClusterMap, UsageReply } from "../wire/messages.ts";
import { Recent } from "./recent.ts";

/** How long a bucket's size is cached. Counting involves all servers, so it is not done for each write. */
export const SIZE_KNOWN_MS = 5_000;
/** How long a write waits for the size of its bucket. */
export const SIZE_TIMEOUT_MS = 1_000;

/** What counts against a quota: the bytes of the objects, and those of their versions if the bucket keeps them. */
export function countedBytes({ sizeBytes, storedBytes }: UsageReply, keepsVersions: boolean, { policy }: ClusterMap): number {
  return keepsVersions ? storedBytes / policy.n : sizeBytes;
}

export class BucketSizes {
  readonly #client: Client;
  readonly #timers: Runtime["timers"];
  readonly #known: Recent<UsageReply | undefined>;

  constructor(client: Client, { clock, timers }: Pick<Runtime, "clock" | "timers">) {
    this.#client = client;
    this.#timers = timers;
    this.#known = new Recent(clock, SIZE_KNOWN_MS);
  }

  /**
   * The bytes of the objects, as of a few seconds ago. If the bucket keeps its versions, they count, too. Undefined: no
   * SuperNode answered in time.
   */
  async of(bucket: string, keepsVersions: boolean): Promise<number | undefined> {
    const usage = await this.#known.get(bucket, () => this.#count(bucket));
    return usage && countedBytes(usage, keepsVersions, this.#client.map);
  }

  async #count(bucket: string): Promise<UsageReply | undefined> {
    const tooLate = sleep(this.#timers, SIZE_TIMEOUT_MS).then(() => undefined);
    return await Promise.race([this.#client.usage(`/${bucket}`), tooLate]).catch(ignoreFailure);
  }
}
