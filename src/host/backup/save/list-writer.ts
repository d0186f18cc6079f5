/** Writes the lines of a generation as lists, and adds up what they refer to. */

import { freeBytes } from "../../../core/base/memory/free-bytes.ts";
import { isMarker } from "../../../core/base/register-name.ts";
import { hasCustomerKey } from "../../../core/register/customer-key.ts";
import type { Backup } from "../format/backup.ts";
import { LISTS, type Line, type ListReference, padded } from "../format/records.ts";
import { PackUsage } from "./pack-usage.ts";
import { WriteQueue } from "./write-queue.ts";

/** A list ends with the line that reaches this size. */
const LIST_BYTES = 2 ** 20;
const WRITES_MAX = 4;

/** A line with its JSON and line break, so that an unchanged one is not encoded again. */
export interface EncodedLine extends Line {
  readonly bytes: Buffer;
}

export function encoded(line: Line): EncodedLine {
  return { ...line, bytes: Buffer.from(`${JSON.stringify(line)}\n`) };
}

export class ListWriter {
  readonly totals = { files: 0, versions: 0, sizeBytes: 0 };
  /** How many bytes of each pack the lines use. */
  readonly usedBytes = new PackUsage();
  /** Complete after `finish`. */
  readonly references: ListReference[] = [];
  readonly #backup: Backup;
  readonly #generation: string;
  readonly #writes = new WriteQueue();
  #count = 0;
  #open: { readonly first: string; last: string; readonly lines: Buffer[]; length: number; hasCustomerKeys?: true } | undefined;

  constructor(backup: Backup, generation: string) {
    this.#backup = backup;
    this.#generation = generation;
  }

  get isFull(): boolean {
    return (this.#open?.length ?? 0) >= LIST_BYTES;
  }

  /** Lines must come in the order of their paths. */
  add({ path, versions, bytes }: EncodedLine): void {
    this.#open ??= { first: path, last: path, lines: [], length: 0 };
    this.#open.last = path;
    this.#open.lines.push(bytes);
    this.#open.length += bytes.length;
    if (versions.some(hasCustomerKey)) this.#open.hasCustomerKeys = true;
    if (!isMarker(path)) {
      this.totals.files += 1;
      this.totals.versions += versions.length;
    }
    for (const { sizeBytes, pieces } of versions) {
      this.totals.sizeBytes += sizeBytes;
      for (const piece of pieces) this.usedBytes.add(piece);
    }
  }

  /** Ends the current list, and starts to write it. */
  async cut(): Promise<void> {
    this.#writes.start(this.#writeOpen());
    await this.#writes.untilAtMost(WRITES_MAX - 1);
  }

  async finish(): Promise<void> {
    this.#writes.start(this.#writeOpen());
    await this.#writes.untilAtMost(0);
  }

  async #writeOpen(): Promise<void> {
    if (this.#open === undefined) return;
    const { lines, length: _, ...described } = this.#open;
    this.#open = undefined;
    const index = this.#count++;
    const name = `${LISTS}${this.#generation}/${padded(index)}`;
    const bytes = Buffer.concat(lines);
    this.references[index] = { name, ...described, lines: lines.length, ...(await this.#backup.writeText(name, bytes)) };
    freeBytes(bytes);
  }
}
