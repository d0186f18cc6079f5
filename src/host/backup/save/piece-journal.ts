/**
 * Records the large pieces that a run has written, so that an interruption inside a large file loses little. A journal names no
 * file, so it cannot make a half-saved file look whole. Journals are stored as the lists of generation 0, which never exists.
 * The expiry of every release therefore deletes them, and does so before it deletes their packs.
 */
import { randomBytes } from "node:crypto";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { MIB } from "../../../core/limits.ts";
import type { Backup } from "../format/backup.ts";
import { LIST_NAME, LISTS, type Piece, padded } from "../format/records.ts";
import { isUnreadable } from "./archived.ts";
import { SMALL_PIECE_BYTES } from "./piece-table.ts";

const PREFIX = `${LISTS}${padded(0)}-`;
/** A file of the journal covers a quarter of what the run has recorded before it, within these bounds. */
const [COVERED_BYTES_MIN, COVERED_BYTES_MAX] = [8 * MIB, 256 * MIB];
const READS_IN_FLIGHT = 8;

export class PieceJournal {
  readonly #backup: Backup;
  readonly #folder = `${PREFIX}${randomBytes(8).toString("hex")}/`;
  readonly #pending: Piece[] = [];
  #pendingBytes = 0;
  #recordedBytes = 0;
  #count = 0;

  constructor(backup: Backup) {
    this.#backup = backup;
  }

  /** Small pieces are left to the lists, which are written often enough for them. */
  static records({ length }: Piece): boolean {
    return length >= SMALL_PIECE_BYTES;
  }

  /** The pieces must be durable. */
  async add(pieces: readonly Piece[]): Promise<void> {
    this.#pending.push(...pieces);
    for (const { length } of pieces) this.#pendingBytes += length;
    if (this.#pendingBytes >= Math.min(Math.max(this.#recordedBytes / 4, COVERED_BYTES_MIN), COVERED_BYTES_MAX))
      await this.flush();
  }

  async flush(): Promise<void> {
    if (this.#pending.length === 0) return;
    this.#recordedBytes += this.#pendingBytes;
    this.#pendingBytes = 0;
    await this.#backup.writeText(this.#folder + padded(this.#count++), Buffer.from(JSON.stringify(this.#pending.splice(0))));
  }
}

/** Reports the pieces in all journals. An unreadable file is skipped, because its pieces can be saved again. */
export async function readJournals(backup: Backup, onPiece: (piece: Piece) => void): Promise<void> {
  const names: string[] = [];
  for await (const { name } of backup.target.list(LISTS)) if (name.startsWith(PREFIX) && LIST_NAME.test(name)) names.push(name);
  await forEachConcurrently(names, READS_IN_FLIGHT, async (name) => {
    try {
      const pieces: readonly Piece[] = JSON.parse((await backup.readText(name)).toString());
      for (const piece of pieces) onPiece(piece);
    } catch (error) {
      if (!isUnreadable(error)) throw error;
    }
  });
}
