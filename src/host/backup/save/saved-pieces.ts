/** Finds the pieces that a backup already has by their SHA-256, so that a run does not upload them again. */
import type { Backup } from "../format/backup.ts";
import { DAMAGED, type Generation, type Line, type Piece } from "../format/records.ts";
import { isUnreadable } from "./archived.ts";
import { EarlierLines, interruptedLists } from "./earlier-lines.ts";
import { readJournals } from "./piece-journal.ts";
import { PieceTable } from "./piece-table.ts";
import type { StoredPacks } from "./stored-packs.ts";

export class SavedPieces {
  readonly #backup: Backup;
  readonly #stored: StoredPacks;
  readonly #previous: Generation | undefined;
  readonly #number: number;
  readonly #table = new PieceTable();
  /** The earlier pieces of the files that are being saved. They are found without `load`, and even if the table is full. */
  readonly #expected = new Map<string, Piece>();

  /** `stored` must have been read under the run's lock. `number` is that of the generation that the run writes. */
  constructor(backup: Backup, stored: StoredPacks, previous: Generation | undefined, number: number) {
    this.#backup = backup;
    this.#stored = stored;
    this.#previous = previous;
    this.#number = number;
  }

  /** Runs `save` for a file that has these earlier lines. */
  async expecting<Result>(lines: readonly Line[], save: () => Promise<Result>): Promise<Result> {
    const pieces = lines.flatMap(piecesOf).filter((piece) => this.#stored.isReusable(piece));
    for (const piece of pieces) this.#expected.set(piece.sha256, piece);
    try {
      return await save();
    } finally {
      for (const piece of pieces) if (this.#expected.get(piece.sha256) === piece) this.#expected.delete(piece.sha256);
    }
  }

  find(sha256: string, length: number): Piece | undefined {
    return this.#expected.get(sha256) ?? this.#table.find(sha256, length);
  }

  /** The size of the saved content that `find` cannot find under a new name, because the table is full. */
  get omittedBytes(): number {
    return this.#table.omittedBytes;
  }

  /** Adds a piece of this run. */
  add(piece: Piece): void {
    this.#table.add(piece);
  }

  /** Reads the pieces of interrupted runs, of the previous generation, and of the newest pinned one. */
  async load(): Promise<void> {
    const pinned = await this.#pinned();
    const resized = new Set(pinned?.packs.flatMap(({ id, sizeBytes }) => (this.#stored.sizes.get(id) === sizeBytes ? [] : id)));
    const onPiece = (piece: Piece): void => {
      if (this.#stored.isReusable(piece) && !resized.has(piece.pack)) this.#table.add(piece);
    };
    await readJournals(this.#backup, onPiece);
    // The merge reads these lists, too, and reports their damage.
    for (const lists of [this.#previous?.lists ?? [], ...(await interruptedLists(this.#backup, this.#number))])
      await this.#readLists(lists, onPiece);
    if (pinned !== undefined && !(await this.#readLists(pinned.lists, onPiece)))
      await this.#backup.target.put(DAMAGED + pinned.name, new Uint8Array());
  }

  /** Returns whether all lists were readable. An unreadable one only means that less is reused. */
  async #readLists(lists: readonly { readonly name: string }[], onPiece: (piece: Piece) => void): Promise<boolean> {
    const lines = new EarlierLines(this.#backup, lists, () => {});
    try {
      await lines.seek(undefined, (line) => piecesOf(line).forEach(onPiece));
      return !lines.hasGap;
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      return false;
    }
  }

  /** After a large loss, the owner restores from this generation, so its content is likely to return. */
  async #pinned(): Promise<Generation | undefined> {
    const name = this.#previous?.pins
      .map(({ generation }) => generation)
      .sort()
      .at(-1);
    if (name === undefined) return undefined;
    return await this.#backup.readGeneration(name).catch((error: unknown): undefined => {
      if (!isUnreadable(error)) throw error;
    });
  }
}

function piecesOf({ versions }: Line): readonly Piece[] {
  return versions.flatMap(({ pieces }) => pieces);
}
