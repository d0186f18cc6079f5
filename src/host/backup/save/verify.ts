/**
 * Reads a backup without a cluster, and checks each piece once, however many generations share it. It takes no lock. Damaged
 * packs are marked, so that the next run saves their content again.
 */
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { codeOf, ignoreFailure, isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { freeBytes } from "../../../core/base/memory/free-bytes.ts";
import type { Progress } from "../../sync/progress.ts";
import type { Backup } from "../format/backup.ts";
import { DAMAGED, GENERATIONS, type Line, PACK_ID, PACKS, type Piece } from "../format/records.ts";
import { probeArchive } from "./archived.ts";

const READS_IN_FLIGHT = 3;

export interface Damage {
  readonly generation: string;
  /** The damaged file of the backup. */
  readonly file: string;
  /** The saved file that needs it, if it is a pack. */
  readonly path?: string;
  readonly why: string;
}

export interface VerifyOptions {
  /** The share of the packs that is read, above 0 and up to 1. Of the others, only the names and sizes are checked. */
  readonly share: number;
  readonly progress: Pick<Progress, "advance" | "expect">;
  readonly warn: (text: string) => void;
  readonly onDamage: (damage: Damage) => void;
}

export interface BackupVerification {
  readonly generations: number;
  /** The names of generations, newest first. */
  readonly damaged: readonly string[];
  /** The generations that lacked files when they were written. */
  readonly incomplete: readonly string[];
  readonly readBytes: number;
  /** False if damaged packs could not be marked, so that the next run would use them again. */
  readonly isRecorded: boolean;
}

export async function verifyBackup(backup: Backup, options: VerifyOptions): Promise<BackupVerification> {
  // The packs are listed second, so that they include those of a generation that has just been committed.
  const names = await backup.generationNames();
  const packs = await Array.fromAsync(backup.target.list(PACKS));
  const sizes = new Map(packs.map(({ name, sizeBytes }) => [name.slice(PACKS.length), sizeBytes]));
  const pieces = new PieceChecker(backup, sizes, options);
  const [damaged, expired, incomplete] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const name of names.toReversed()) {
    const report = async (damage: Omit<Damage, "generation">): Promise<undefined> => {
      // A concurrent run may have expired the generation, which is no damage.
      if (!damaged.has(name) && !expired.has(name))
        ((await backup.generationNames()).includes(name) ? damaged : expired).add(name);
      if (damaged.has(name)) options.onDamage({ generation: name, ...damage });
    };
    const unreadable = (file: string) => (error: unknown) => report({ file, why: damageIn(error) });
    const generation = await backup.readGeneration(name).catch(unreadable(GENERATIONS + name));
    if (generation?.problemCount) incomplete.add(name);
    for (const list of generation?.lists ?? []) {
      const lines = await backup.readList(list).catch(unreadable(list.name));
      if (lines === undefined && damaged.has(name))
        await backup.target.put(DAMAGED + name, new Uint8Array()).catch(ignoreFailure);
      for (const damage of await pieces.check(lines ?? [])) await report(damage);
    }
  }
  const isRecorded = await pieces.markDamagedPacks();
  const refusal = options.share < 1 && damaged.size === 0 && (await probeArchive(backup.target, packs));
  if (refusal) throw refusal;
  const generations = names.length - expired.size;
  return { generations, damaged: [...damaged], incomplete: [...incomplete], readBytes: pieces.readBytes, isRecorded };
}

class PieceChecker {
  readBytes = 0;
  readonly #backup: Backup;
  readonly #sizes: ReadonlyMap<string, number>;
  readonly #options: VerifyOptions;
  /** For each pack of the sample, the offsets of the pieces that were read. */
  readonly #read = new Map<string, Set<number>>();
  readonly #damaged = new Map<string, { readonly why: string; readonly offsets: Set<number> }>();

  constructor(backup: Backup, sizes: ReadonlyMap<string, number>, options: VerifyOptions) {
    this.#backup = backup;
    this.#sizes = sizes;
    this.#options = options;
    // The IDs are random, so those that follow a random one are a random sample.
    const ids = [...sizes.keys()].filter((id) => PACK_ID.test(id)).sort();
    const start = Math.floor(Math.random() * ids.length);
    for (const id of [...ids, ...ids].slice(start, start + Math.ceil(options.share * ids.length))) {
      this.#read.set(id, new Set());
      options.progress.expect(sizes.get(id) ?? 0);
    }
  }

  /** Returns the first damage of each line that has one. */
  async check(lines: readonly Line[]): Promise<readonly Omit<Damage, "generation">[]> {
    const unread = lines.flatMap(piecesOf).filter(({ pack, offset }) => {
      const read = this.#read.get(pack);
      return read !== undefined && read.size < read.add(offset).size;
    });
    const byPack = Map.groupBy(unread, ({ pack }) => pack);
    await forEachConcurrently(byPack, READS_IN_FLIGHT, ([id, pieces]) => this.#readPieces(id, pieces));
    return lines.flatMap((line) => {
      for (const piece of piecesOf(line)) {
        const why = this.#damageOf(piece);
        if (why !== undefined) return [{ file: PACKS + piece.pack, path: line.path, why }];
      }
      return [];
    });
  }

  async markDamagedPacks(): Promise<boolean> {
    try {
      for (const id of this.#damaged.keys()) await this.#backup.target.put(DAMAGED + id, new Uint8Array());
      return true;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#options.warn(`the damage could not be recorded, so the next backup will not repair it: ${messageOf(error)}`);
      return false;
    }
  }

  #damageOf({ pack, offset, length }: Piece): string | undefined {
    if (offset + length > (this.#sizes.get(pack) ?? 0))
      return `${this.#backup.target.address}/${PACKS}${pack} is ${this.#sizes.has(pack) ? "cut off" : "missing"}`;
    const damage = this.#damaged.get(pack);
    return damage?.offsets.has(offset) ? damage.why : undefined;
  }

  async #readPieces(id: string, pieces: readonly Piece[]): Promise<void> {
    const start = pieces.reduce((least, { offset }) => Math.min(least, offset), Number.POSITIVE_INFINITY);
    const end = pieces.reduce((most, { offset, length }) => Math.max(most, offset + length), 0);
    const bytes = await this.#backup.readPack(id, { offset: start, length: end - start }).catch((error: unknown): undefined => {
      for (const piece of pieces) this.#fail(piece, error);
    });
    if (bytes === undefined) return;
    for (const piece of pieces) {
      try {
        this.#backup.openPiece(piece, bytes.subarray(piece.offset - start, piece.offset - start + piece.length));
      } catch (error) {
        this.#fail(piece, error);
      }
      this.readBytes += piece.length;
      this.#options.progress.advance(piece.length);
    }
    freeBytes(bytes);
  }

  #fail({ pack, offset }: Piece, error: unknown): void {
    this.#damaged.set(pack, {
      why: damageIn(error),
      offsets: (this.#damaged.get(pack)?.offsets ?? new Set<number>()).add(offset),
    });
  }
}

function piecesOf({ versions }: Line): readonly Piece[] {
  return versions.flatMap(({ pieces }) => pieces);
}

/** A file that the disk cannot read counts as damaged. Any other failure, such as a missing permission, is thrown again. */
function damageIn(error: unknown): string {
  if (error instanceof QdfsError && error.details.denied === true) throw error;
  if (codeOf(error) !== "CORRUPT" && codeOf(error) !== "LOCAL_FILE") throw error;
  return messageOf(error);
}
