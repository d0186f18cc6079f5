/** The erasure code of a chaos run. It is set at the start, repeatedly swapped with another scheme, and set again at the end. */

import type { Client } from "../../client/client.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { type Code, formatCode } from "../../core/cluster/capacity/storage.ts";
import type { Runtime } from "../../core/ports.ts";

/** The run's code holds for up to this time, and another scheme for up to half of it. */
const HOLDS_MS_MAX = 16_000;
const DROP_COPIES_AFTER_MS = 500;
/** How often the run's code returns with direct shards. */
const DIRECT_SHARE = 0.7;
const POLL_MS = 200;
const COPIES: Code = { k: 0, m: 0 };

/** DataNodes under test speed up erasure coding by this factor. Otherwise that work would wait for the load to end. */
export const STRIPES_SPEED = 50;

/** A code has direct shards, as in a new store, unless it says otherwise. */
type Scheme = Code & { readonly directShards?: boolean };

export interface RecodingResult {
  readonly code: string;
  /** How often another scheme came into force. */
  readonly changes: number;
  /** Bytes of shards on all disks at the end of the run. */
  readonly shardBytes: number;
}

export interface RecodingSchedulePorts {
  readonly client: Pick<Client, "setStorage" | "status">;
  readonly runtime: Runtime;
  readonly say: (text: string) => void;
}

export class RecodingSchedule {
  readonly #code: Scheme;
  readonly #ports: RecodingSchedulePorts;
  #changes = 0;
  #shardBytes = 0;

  constructor(code: Scheme, ports: RecodingSchedulePorts) {
    this.#code = code;
    this.#ports = ports;
  }

  /** @throws QdfsError why the cluster cannot use the code */
  begin(): Promise<void> {
    return this.#set(this.#code);
  }

  /** Changes the scheme from time to time, until `isOver`. All schemes survive as many losses as the run's code. */
  async run(isOver: () => boolean, isPaused: () => boolean = () => false): Promise<void> {
    const { clock, random, timers } = this.#ports.runtime;
    const { k, m } = this.#code;
    for (let isRunCode = true; ; isRunCode = !isRunCode) {
      const untilMs = clock.monotonicMs() + (0.5 + random.unit() / 2) * (isRunCode ? HOLDS_MS_MAX : HOLDS_MS_MAX / 2);
      const other = k > 2 && random.unit() < 0.5 ? { k: 2, m } : COPIES;
      while (!isOver() && (isPaused() || clock.monotonicMs() < untilMs)) await sleep(timers, POLL_MS);
      if (isOver()) return;
      await this.change(isRunCode ? other : { ...this.#code, directShards: random.unit() < DIRECT_SHARE });
    }
  }

  /** Tries once to set the code. Faults may make it fail. */
  async change(code: Scheme): Promise<void> {
    try {
      await this.#set(code);
      this.#changes += 1;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#ports.say(`${formatCode(code.k === 0 ? undefined : code)} is perhaps not set: ${messageOf(error)}`);
    }
  }

  async #set(code: Scheme): Promise<void> {
    const { client, say } = this.#ports;
    const isCopies = code.k === 0;
    const settings = { directShards: true, dropCopiesAfterMs: DROP_COPIES_AFTER_MS, acceptRisk: true };
    await client.setStorage(isCopies ? COPIES : { ...settings, ...code });
    say(`chunks are to be stored as ${formatCode(isCopies ? undefined : code)}`);
  }

  /** After the faults. Resolves with undefined once all chunks are stored with the code, or with what is wrong by then. */
  async settle(timeoutMs: number): Promise<string | undefined> {
    const { client, runtime } = this.#ports;
    const untilMs = runtime.clock.monotonicMs() + timeoutMs;
    await this.#set(this.#code);
    for (;;) {
      const { storage } = await client.status();
      this.#shardBytes = storage?.shardBytes ?? 0;
      if (storage?.settled && storage.k === this.#code.k) return undefined;
      if (runtime.clock.monotonicMs() > untilMs) return `the chunks are not stored as the map wishes: ${JSON.stringify(storage)}`;
      await sleep(runtime.timers, POLL_MS);
    }
  }

  result(): RecodingResult {
    return { code: formatCode(this.#code), changes: this.#changes, shardBytes: this.#shardBytes };
  }
}
