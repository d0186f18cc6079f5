/**
 * The bytes that clients have written, and for which no old data has given way yet. Until a disk is low, automatic purging takes
 * no more than that (P60). A write counts only against data that was already old, so a deletion cannot spend earlier writes.
 */

/** Writes within this time share a record, which has the time of the first. Beyond `countMax`, neighbours are merged. */
const RECORDS = { spanMs: 100, countMax: 1_024 };

export class WriteCredit {
  /** Oldest first. The times are those of the wall clock. */
  #writes: { readonly atMs: number; sizeBytes: number }[] = [];

  /** What was spent on purges that have not shown in `noteRemoved` yet, and the last total given to it. */
  #prepaidBytes = 0;
  #removedBytes = 0;

  get sizeBytes(): number {
    return this.#writes.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  copy(): WriteCredit {
    const copy = new WriteCredit();
    copy.#writes = this.#writes.map((write) => ({ ...write }));
    [copy.#prepaidBytes, copy.#removedBytes] = [this.#prepaidBytes, this.#removedBytes];
    return copy;
  }

  add(atMs: number, sizeBytes: number): void {
    const last = this.#writes.at(-1);
    if (last !== undefined && Math.abs(atMs - last.atMs) < RECORDS.spanMs) last.sizeBytes += sizeBytes;
    else this.#writes.push({ atMs, sizeBytes });
    if (this.#writes.length <= RECORDS.countMax) return;
    this.#writes = this.#writes.flatMap((write, at, all) =>
      at % 2 === 0 ? [{ ...write, sizeBytes: write.sizeBytes + (all[at + 1]?.sizeBytes ?? 0) }] : [],
    );
  }

  /** Forgets the oldest writes beyond this size. */
  limitTo(bytesMax: number): void {
    this.#take(this.sizeBytes - Math.max(0, Math.floor(bytesMax)), Number.NEGATIVE_INFINITY);
  }

  /**
   * Takes the total of the old data that has left the disk. What other DataNodes have purged uses up writes here, too. Otherwise
   * each replica of a write would push out other data.
   */
  noteRemoved(totalBytes: number): void {
    const unpaidBytes = totalBytes - this.#removedBytes - this.#prepaidBytes;
    [this.#removedBytes, this.#prepaidBytes] = [totalBytes, Math.max(0, -unpaidBytes)];
    this.limitTo(this.sizeBytes - unpaidBytes);
  }

  /** Uses up writes that came after `afterMs`. Returns false, and uses none, if there are not enough. */
  spend(sizeBytes: number, afterMs: number): boolean {
    const isPaid = this.#take(sizeBytes, afterMs);
    if (isPaid) this.#prepaidBytes += sizeBytes;
    return isPaid;
  }

  #take(sizeBytes: number, afterMs: number): boolean {
    const later = this.#writes.filter(({ atMs }) => atMs > afterMs);
    if (later.reduce((sum, write) => sum + write.sizeBytes, 0) < sizeBytes) return false;
    let leftBytes = Math.max(0, sizeBytes);
    for (const write of later) {
      const takenBytes = Math.min(leftBytes, write.sizeBytes);
      write.sizeBytes -= takenBytes;
      leftBytes -= takenBytes;
    }
    this.#writes = this.#writes.filter((write) => write.sizeBytes > 0);
    return true;
  }
}
