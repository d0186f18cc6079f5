/** Keeps a file that could not be stored in a local rescue file. */

import type { Draft } from "../../client/files/draft.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { ignoreFailure, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { finishRescue, type Range, type Rescue, type RescueReport } from "../../core/base/journal.ts";
import { MIB } from "../../core/limits.ts";
import type { Timers } from "../../core/ports.ts";
import type { OpenFile } from "./open-file.ts";
import type { TreePorts } from "./tree.ts";

/** A rescue file gets the unchanged parts of its version only if they are at most this large. */
const UNCHANGED_BYTES_MAX = 64 * MIB;
/** Timeout for one read during a rescue. It is short, because the cluster has just failed a commit and a program is waiting. */
const READ_TIMEOUT_MS = 5_000;

/** Writes a rescue file. Ranges that the journal lacks are read from the spool, or from the cluster while it answers. */
export async function rescue({ runtime, options, spool }: TreePorts, file: OpenFile): Promise<RescueReport> {
  const timeoutMs = Math.min(READ_TIMEOUT_MS, options.timeoutMs / 2);
  try {
    const begun = file.journal.rescue();
    const filler = new Filler(begun, file.draft, runtime.timers, timeoutMs, spool.sizeBytesMax);
    const lost = await filler.fill(begun.lost);
    const unchangedBytes = begun.unchanged.reduce((sum, { from, to }) => sum + to - from, 0);
    const unchanged = unchangedBytes > UNCHANGED_BYTES_MAX ? begun.unchanged : await filler.fill(begun.unchanged);
    return finishRescue({ ...begun, lost, unchanged });
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return { notKept: messageOf(error) };
  }
}

class Filler {
  readonly #rescue: Rescue;
  readonly #draft: Draft;
  readonly #timers: Timers;
  readonly #timeoutMs: number;
  /** How many more bytes may be read from the cluster. A failed read sets this to 0. */
  #remoteBytes: number;
  #hasRoom = true;

  constructor(rescue: Rescue, draft: Draft, timers: Timers, timeoutMs: number, remoteBytes: number) {
    this.#rescue = rescue;
    this.#draft = draft;
    this.#timers = timers;
    this.#timeoutMs = timeoutMs;
    this.#remoteBytes = remoteBytes;
  }

  /** Returns the ranges that are still missing. */
  async fill(ranges: readonly Range[]): Promise<readonly Range[]> {
    const missing: Range[] = [];
    for (const range of ranges) {
      for (let from = range.from; from < range.to;) {
        const to = Math.min(range.to, (Math.floor(from / MIB) + 1) * MIB);
        if (!(await this.#copy(from, to)))
          missing.push({ from: missing.at(-1)?.to === from ? (missing.pop()?.from ?? from) : from, to });
        from = to;
      }
    }
    return missing;
  }

  async #copy(from: number, to: number): Promise<boolean> {
    const isLocal = this.#draft.isLocal(from, to - from);
    if (!this.#hasRoom || (!isLocal && this.#remoteBytes <= 0)) return false;
    const pieces = await this.#read(from, to);
    if (!isLocal) this.#remoteBytes = pieces === undefined ? 0 : this.#remoteBytes - (to - from);
    if (pieces === undefined) return false;
    try {
      this.#rescue.file.write(from, Buffer.concat(pieces));
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#hasRoom = false;
    }
    return this.#hasRoom;
  }

  /** Undefined: the read has failed, or takes too long. */
  #read(from: number, to: number): Promise<readonly Uint8Array[] | undefined> {
    return withTimeout(this.#timers, this.#timeoutMs, this.#draft.read(from, to - from).catch(ignoreFailure));
  }
}
