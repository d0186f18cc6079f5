/** Counts the used bytes of each pack. A piece that several files share counts once, so that a sparse pack is still noticed. */
import { countWhile } from "../../../core/base/count-while.ts";
import type { Piece } from "../format/records.ts";

export class PackUsage {
  /** The starts and ends of each pack's used ranges, ascending. Adjacent pieces merge, so only gaps take memory. */
  readonly #bounds = new Map<string, number[]>();

  /** Two pieces are either the same, or do not overlap. */
  add({ pack, offset, length }: Piece): void {
    const end = offset + length;
    const bounds = this.#bounds.get(pack);
    if (bounds === undefined) {
      this.#bounds.set(pack, [offset, end]);
      return;
    }
    const at = countWhile(bounds, (bound) => bound <= offset);
    if (at % 2 === 1) return;
    const [joinsPrevious, joinsNext] = [at > 0 && bounds[at - 1] === offset, bounds[at] === end];
    if (joinsPrevious && joinsNext) bounds.splice(at - 1, 2);
    else if (joinsPrevious) bounds[at - 1] = end;
    else if (joinsNext) bounds[at] = offset;
    else bounds.splice(at, 0, offset, end);
  }

  *[Symbol.iterator](): Generator<[pack: string, usedBytes: number]> {
    for (const [pack, bounds] of this.#bounds)
      yield [pack, bounds.reduce((sum, bound, index) => sum + (index % 2 === 0 ? -bound : bound), 0)];
  }
}
