import { Semaphore } from "../../base/semaphore.ts";
import { CHUNKS_SENT_MAX } from "../../limits.ts";
import type { Timers } from "../../ports.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import { UploadMemory } from "./upload-memory.ts";

/** Chunks that a client fetches before they are needed, for all its downloads together. */
const CHUNKS_AHEAD_MAX = 16;

/** What all transfers of a client share. In a gateway, this includes those for the owners of S3 keys. */
export class TransferLimits {
  /** Chunks that are being made durable, and chunks that are fetched ahead. */
  readonly sending = new Semaphore(CHUNKS_SENT_MAX);
  readonly readAhead = new Semaphore(CHUNKS_AHEAD_MAX);
  readonly #holder: MapHolder;
  readonly #timers: Timers;
  #memory: UploadMemory | undefined;

  constructor(holder: MapHolder, timers: Timers) {
    this.#holder = holder;
    this.#timers = timers;
  }

  get memory(): UploadMemory {
    this.#memory ??= new UploadMemory(this.#holder.map.policy.chunkSizeBytes, this.#timers);
    return this.#memory;
  }
}
