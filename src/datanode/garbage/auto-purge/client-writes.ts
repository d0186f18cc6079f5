/** Counts what clients write to this disk. With `--keep-free`, their writes push out as much old data as they add (P60). */

import { isOperatingFailure } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { isInternalName } from "../../../core/base/register-name.ts";
import { isInline } from "../../../core/register/head.ts";
import { versionsOf } from "../../../core/register/holdings.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import type { Accept, Version } from "../../../core/wire/generated/messages.ts";
import { rowBytes } from "./row-bytes.ts";
import type { AutoPurgeParts } from "./shortage.ts";
import { WriteCredit } from "./write-credit.ts";

/** An older version in an accept is being repaired, not written. */
const NEW_VERSION_MS = 10_000;

export class ClientWrites {
  readonly #parts: AutoPurgeParts;
  credit = new WriteCredit();
  /** When a client last wrote to this disk, or its writes last pushed something out (monotonic). */
  pushedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: AutoPurgeParts) {
    this.#parts = parts;
  }

  note(sizeBytes: number): void {
    const { maps, runtime } = this.#parts;
    if (!maps.map.policy.autoPurge || !maps.map.policy.keepFreePercent) return;
    this.credit.add(runtime.clock.wallMs(), sizeBytes);
    this.pushedMs = runtime.clock.monotonicMs();
  }

  /** Counts the small files in an accept that brings new bytes. */
  noteAccept({ path, head, combined = [] }: Accept): void {
    const accepted = isInternalName(path) ? undefined : readableHead(head);
    if (accepted === undefined) return;
    // If few versions are kept, a restore drops its own source from the history.
    const stored = accepted.current.version > 1 ? this.#storedHistory(path) : [];
    const sinceMs = this.#parts.runtime.clock.wallMs() - NEW_VERSION_MS;
    for (const [at, version] of versionsOf(accepted).entries()) {
      if (at > combined.length) return;
      // A restore stores old content again. It must not push out the files that are to be restored next.
      const isRestored = [...accepted.history.slice(at), ...stored].some(({ checksum }) => checksum === version.checksum);
      if (isRestored || version.tombstone) continue;
      if (isInline(version) && version.writtenAtMs > sinceMs) this.note(rowBytes(this.#parts.maps.map, version));
    }
  }

  noteRemovals(): void {
    const { maps, trashIndex } = this.#parts;
    if (maps.map.nodes.length > 1) this.credit.noteRemoved(trashIndex.removedBytes);
  }

  /** A damaged row has no history here, because it must not make the accept fail. */
  #storedHistory(path: Path): readonly Version[] {
    try {
      const head = this.#parts.store.register(path)?.head;
      return (head && readableHead(head)?.history) ?? [];
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return [];
    }
  }
}
