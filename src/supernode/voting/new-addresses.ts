/**
 * The SuperNodes that an operator has moved to new addresses with `qdfs renumber`, while the map still has their old ones. The
 * members dial the new addresses, elect a leader as usual, and that leader stores the addresses in the map. Votes are tied to
 * disk IDs, so a wrong address can delay an election, but cannot forge a majority.
 */
import { withMembers } from "../../core/cluster/map/supernodes.ts";
import type { ControlDialer } from "../../core/ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";

export class NewAddresses {
  readonly #pending: Map<string, string>;

  /** `moves` are pairs of an old and a new HOST:PORT. */
  constructor(moves: readonly (readonly [string, string])[], stored: ClusterMap | undefined) {
    this.#pending = new Map(stored === undefined ? [] : moves);
    if (stored !== undefined) this.know(stored);
  }

  /** Forgets the moves that this map has completed, because another SuperNode may later join at an old address. */
  know({ supernodes }: ClusterMap): void {
    for (const [from, to] of this.#pending) if (!supernodes.includes(from) || supernodes.includes(to)) this.#pending.delete(from);
  }

  current(address: string): string {
    return this.#pending.get(address) ?? address;
  }

  dialer(control: ControlDialer): ControlDialer {
    return { connect: (address) => control.connect(this.current(address)) };
  }

  /** Returns the map with the new addresses, or the same object if it has them already. */
  applyTo(map: ClusterMap): ClusterMap {
    const { members = [] } = map;
    if (members.every(({ address }) => !this.#pending.has(address))) return map;
    const moved = members.map((member) => ({ ...member, address: this.current(member.address) }));
    return withMembers(map, moved);
  }
}
