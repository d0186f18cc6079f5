/** The declared buckets that a start could not create. S3 starts without them, so that the store still serves reads. */
import { deadline } from "../../core/base/concurrency/retry.ts";
import { messageOf } from "../../core/base/errors.ts";
import type { Runtime } from "../../core/ports.ts";
import type { StartLog } from "../../host/provisioning/start-record.ts";
import type { PostponeBucket } from "../../host/provisioning/wanted-buckets.ts";
import { isTemporary } from "./standby.ts";

/** How long S3 waits for the buckets, so that they exist after an ordinary start. */
const WAIT_MS = 15_000;
/** The pause between later attempts, each of which makes a DataNode log its failed writes. */
const RETRY_MS = 30_000;

export class PendingBuckets {
  readonly #clock: Runtime["clock"];
  readonly #log: StartLog;
  readonly #names = new Set<string>();
  #isLate: (() => boolean) | undefined;
  #retryAtMs = 0;

  constructor(clock: Runtime["clock"], log: StartLog) {
    this.#clock = clock;
    this.#log = log;
  }

  get hasAny(): boolean {
    return this.#names.size > 0;
  }

  /** Whether it is time for another attempt. */
  get isDue(): boolean {
    return this.hasAny && this.#clock.monotonicMs() >= this.#retryAtMs;
  }

  /** Runs `provision`, and logs which buckets begin or cease to wait. */
  async attempt<Result>(provision: (postpone: PostponeBucket) => Promise<Result>): Promise<Result> {
    const failed = new Set<string>();
    const result = await provision((name, error) => {
      failed.add(name);
      return this.#postpone(name, error);
    }).finally(() => {
      this.#retryAtMs = this.#clock.monotonicMs() + RETRY_MS;
    });
    for (const name of this.#names.difference(failed)) {
      this.#names.delete(name);
      this.#log.notice(`the declared bucket ${name} is now ready`);
    }
    return result;
  }

  /** Ends the attempts after a failure that will not pass. */
  giveUp(error: unknown): void {
    for (const name of this.#names)
      this.#log.warning(`the declared bucket ${name} was not set up: ${messageOf(error)}`, { bucketIgnored: name });
    this.#names.clear();
  }

  #postpone(name: string, error: unknown): boolean {
    this.#isLate ??= deadline(this.#clock, WAIT_MS);
    if (!isTemporary(error) || !this.#isLate()) return false;
    if (this.#names.has(name)) return true;
    this.#names.add(name);
    this.#log.warning(
      `the declared bucket ${name} cannot be set up yet: ${messageOf(error)}. S3 starts anyway, and the server keeps trying. \`qdfs doctor\` says what is missing`,
      { bucketPending: name },
    );
    return true;
  }
}
