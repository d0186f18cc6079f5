/**
 * Tracks the addresses that still send unauthenticated requests while a cluster becomes secure, so that an operator can find them
 * before they are rejected. Many clients may share an address, as behind a NAT. The audit log has every request.
 */

/** Long enough for services that work every few minutes. */
const REMEMBERED_MS = 600_000;
const ADDRESSES_MAX = 100;

export class AnonymousCallers {
  /** When each address was last seen. The clock is monotonic. */
  readonly #seenMs = new Map<string, number>();

  saw(address: string, nowMs: number): void {
    if (this.#seenMs.size < ADDRESSES_MAX || this.#seenMs.has(address)) this.#seenMs.set(address, nowMs);
  }

  /** The addresses seen in the last few minutes. */
  list(nowMs: number): readonly string[] {
    for (const [address, seenMs] of this.#seenMs) if (nowMs - seenMs > REMEMBERED_MS) this.#seenMs.delete(address);
    return [...this.#seenMs.keys()];
  }

  forget(): void {
    this.#seenMs.clear();
  }
}
