/** Tells other replicas of which versions this one has an intact piece on disk, so that they may thin their rows (P75). */

import { isOperatingFailure } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { thinPiecesIn } from "../../core/cluster/capacity/thin-rows.ts";
import type { NodeStore } from "../../core/datanode-ports.ts";
import { piecesNeeded } from "../../core/erasure/row-shard.ts";
import type { Runtime } from "../../core/ports.ts";
import { sameBallot } from "../../core/register/ballot.ts";
import type { CheckedPieces, CheckPieces, WantedPiece } from "../../core/wire/generated/messages.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Replica } from "../replica/replica.ts";

/** All replicas ask about a version at about the same time. They get the result of one read of its bytes for this long. */
const VERIFIED_MS = 10_000;
const VERIFIED_MAX = 16_384;
/** Other requests get their turn after this many pieces. */
const PIECES_AT_ONCE = 16;

export interface PieceChecksParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly maps: AdoptedMap;
  readonly replica: Replica;
  readonly fileRepair: { suspect(path: Path): void };
}

export class PieceChecks {
  readonly #parts: PieceChecksParts;
  /** When each piece was found fit (monotonic). Within one configuration and ballot, a fit piece stays fit. */
  readonly #verified = new BoundedCache<string, number>(VERIFIED_MAX);

  constructor(parts: PieceChecksParts) {
    this.#parts = parts;
  }

  /** It reads between commits, so it sees only what is durable, and no thinning of an earlier configuration is under way. */
  async answer({ pieces }: CheckPieces): Promise<CheckedPieces> {
    const missing: number[] = [];
    for (let first = 0; first < pieces.length; first += PIECES_AT_ONCE) {
      await this.#parts.replica.readBetweenCommits(() => {
        for (const [at, wanted] of pieces.slice(first, first + PIECES_AT_ONCE).entries())
          if (!this.#holds(wanted)) missing.push(first + at);
      });
    }
    return { missing };
  }

  /**
   * Reads and verifies this replica's piece, and has it repaired if it is missing or damaged. Call it between commits, while the
   * configuration and the ballot are those of `wanted`.
   */
  read(wanted: WantedPiece): { readonly bytes: Uint8Array; readonly k: number } | undefined {
    const { fileRepair, runtime, store } = this.#parts;
    const bytes = store.content(wanted.path, wanted.random);
    const k = bytes && piecesNeeded(bytes, wanted);
    if (bytes === undefined || k === undefined) return void fileRepair.suspect(wanted.path);
    if (this.#fits(wanted.path, k)) this.#verified.set(keyOf(wanted), runtime.clock.monotonicMs());
    return { bytes, k };
  }

  #holds(wanted: WantedPiece): boolean {
    const { maps, replica, runtime } = this.#parts;
    const { path, ballot, configuration } = wanted;
    try {
      if (maps.numberOf(path) !== configuration || !sameBallot(replica.accepted(path).ballot, ballot)) return false;
      const verifiedMs = this.#verified.get(keyOf(wanted));
      if (verifiedMs !== undefined && runtime.clock.monotonicMs() - verifiedMs < VERIFIED_MS) return true;
      const piece = this.read(wanted);
      return piece !== undefined && this.#fits(path, piece.k);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return false;
    }
  }

  /** A shard of another k is of no use together with the one that the asking replica will make. */
  #fits(path: Path, k: number): boolean {
    const { maps } = this.#parts;
    return k === 1 || k === thinPiecesIn(maps.map, maps.configurationOf(path));
  }
}

function keyOf({ path, configuration, ballot, random }: WantedPiece): string {
  return `${configuration} ${ballot.configuration} ${ballot.counter} ${ballot.node} ${random} ${path}`;
}
