/** Decides whether it matters that a migration has found no intact copy of a chunk. It does not if the chunk is garbage. */
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { isUpload } from "../../core/base/register-name.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { isLive } from "../../core/register/head.ts";
import { namedIn, versionsOf } from "../../core/register/holdings.ts";
import type { OwnedChunk } from "../../core/wire/owned-chunk.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { ChunkRepair } from "../reconciler/chunk-repair.ts";

/** The chunks of a file share one read of its head for this long, as far as the heads have at most so many extents in all. */
const HEADS_KEPT_MS = 10_000;
const EXTENTS_KEPT_MAX = 200_000;

export interface LostChunksParts {
  readonly runtime: Pick<Runtime, "timers">;
  readonly coordinator: Coordinator;
  readonly chunkRepair: ChunkRepair;
}

interface Owner {
  readonly named: ReturnType<typeof namedIn>;
  readonly isLiveUpload: boolean;
}

export class LostChunks {
  readonly #parts: LostChunksParts;
  readonly #owners = new Map<Path, Promise<Owner | undefined>>();
  #extents = 0;
  /** Files that have just proved to lack a chunk. Their other lost chunks count as needed, without a look at the head. */
  readonly #damaged = new Set<Path>();

  constructor(parts: LostChunksParts) {
    this.#parts = parts;
  }

  /**
   * Whether the owner still needs the chunk. Undefined if its head cannot be settled now. A needed chunk is queued for repair, so
   * that this replica raises an alarm even if the replicas with the damaged copies leave.
   */
  async report({ chunk, owner }: OwnedChunk): Promise<boolean | undefined> {
    const { chunkRepair, runtime } = this.#parts;
    if (this.#damaged.has(owner)) return true;
    if (this.#owners.size === 0) runtime.timers.after(HEADS_KEPT_MS, () => this.#forget());
    const reading = this.#owners.get(owner) ?? withTimeout(runtime.timers, QUORUM_TIMEOUT_MS, this.#read(owner));
    this.#owners.set(owner, reading);
    const found = await reading;
    const named = found?.named(chunk);
    if (named === undefined) return found?.isLiveUpload;
    if (this.#damaged.size === 0) runtime.timers.after(HEADS_KEPT_MS, () => this.#damaged.clear());
    this.#damaged.add(owner);
    await chunkRepair.want({ ...named, owner });
    return true;
  }

  async #read(owner: Path): Promise<Owner | undefined> {
    const head = await this.#parts.coordinator.settledHead(owner, "settle").catch(ignoreFailure);
    if (head === undefined) return undefined;
    if (this.#extents > EXTENTS_KEPT_MAX) this.#forget();
    this.#extents += versionsOf(head).reduce((sum, { extents }) => sum + extents.length, 1);
    return { named: namedIn(head), isLiveUpload: isUpload(owner) && isLive(head) };
  }

  #forget(): void {
    this.#owners.clear();
    this.#extents = 0;
  }
}
