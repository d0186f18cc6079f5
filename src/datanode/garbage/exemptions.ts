/** The files that automatic purging never touches (P60). undelivered.ts adds the changes that wait for a webhook. */
import { BoundedCache } from "../../base/bounded-cache.ts";
import type { Path } from "../../base/ids.ts";
import { isInternalName, mirrorName } from "../../base/register-name.ts";
import { hasFeature } from "../../cluster/features.ts";
import { isLocked } from "../../cluster/locks.ts";
import { SETTINGS_KNOWN_MS } from "../../limits.ts";
import { newestArchived } from "../../register/archived.ts";
import { isLive } from "../../register/head.ts";
import type { Head } from "../../wire/messages.ts";
import { bucketOf } from "../coordinator/bucket-settings.ts";
import type { ChunkCollectorParts } from "./chunk-collector.ts";

const BUCKETS_KNOWN_MAX = 1_000;

/** Whether the head alone exempts a register. A lock counts even if it has expired, so that no clock is involved. */
export function isExemptFile(name: Path, head: Head): boolean {
  const hasLock = head.history.some(({ headers }) => isLocked(headers, 0, false));
  return hasLock || isInternalName(name) || newestArchived(head) > 0;
}

export class ExemptBuckets {
  readonly #parts: ChunkCollectorParts;
  readonly #mirrors = new BoundedCache<Path, { readonly hadMirror: Promise<boolean>; readonly untilMs: number }>(
    BUCKETS_KNOWN_MAX,
  );

  constructor(parts: ChunkCollectorParts) {
    this.#parts = parts;
  }

  /** Whether the file's bucket has or had versioning or a mirror. @throws QdfsError if that cannot be read now */
  async has(path: Path): Promise<boolean> {
    const bucket = bucketOf(path);
    if (bucket === undefined) return false;
    if (await this.#hadMirror(bucket)) return true;
    return (await this.#parts.coordinator.buckets.require(bucket)).periods.length > 0;
  }

  /** True unless settings that are still valid say otherwise. Whoever turns versioning on waits until those have expired. */
  mayHaveVersioning(path: Path): boolean {
    return this.#parts.coordinator.buckets.known(path)?.periods.length !== 0;
  }

  /** A mirror's register is written before its first object, and stays when the mirror ends. */
  async #hadMirror(bucket: Path): Promise<boolean> {
    const { coordinator, maps, runtime } = this.#parts;
    if (!hasFeature(maps.map, "mirrors")) return false;
    const nowMs = runtime.clock.monotonicMs();
    const known = this.#mirrors.get(bucket);
    if (known !== undefined && nowMs < known.untilMs) return await known.hadMirror;
    const hadMirror = coordinator.settledHead(mirrorName(bucket), "settle").then(isLive);
    this.#mirrors.set(bucket, { hadMirror, untilMs: nowMs + SETTINGS_KNOWN_MS });
    return await hadMirror;
  }
}
