/**
 * A move up the tree can need names that it frees itself: when `x/a/a` goes to `x`, then `x/a/a/a/f` takes the name of `x/a/a/f`.
 * So it runs in stages, and each stage takes only names that earlier ones have left.
 */
import { markerOf, unmarked } from "../../../../core/base/register-name.ts";

export class MoveOrder {
  readonly #from: string;
  readonly #to: string;
  readonly #selected: ReadonlySet<string>;

  /** The `selected` stored names go from the folder `from` to the folder `to`. */
  constructor(from: string, to: string, selected: Iterable<string>) {
    this.#from = markerOf(from);
    this.#to = markerOf(to);
    const isUpward = this.#from !== this.#to && this.#from.startsWith(this.#to);
    this.#selected = new Set(isUpward ? selected : []);
  }

  /** Whether a stored name is, or lies in, something that goes away. */
  frees(name: string): boolean {
    return this.#selected.has(this.#entryOf(name));
  }

  /** The first stage is 0. A file also waits for a folder of its new name, and a folder for a file. */
  stageOf(name: string): number {
    const target = this.#to + name.slice(this.#from.length);
    const entry = this.#entryOf(target);
    const waits = entry !== this.#from && (this.#selected.has(unmarked(entry)) || this.#selected.has(markerOf(entry)));
    return waits ? 1 + this.stageOf(target) : 0;
  }

  #entryOf(name: string): string {
    return name.slice(0, name.indexOf("/", this.#from.length) + 1 || undefined);
  }
}
