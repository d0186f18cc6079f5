/** A map in memory that takes part in transactions. A rollback restores its entries, but not changes within their values. */
import { assert } from "../../core/base/errors.ts";

export class JournaledMap<Key, Value extends NonNullable<unknown>> {
  readonly #entries = new Map<Key, Value>();
  /** The changed entries as they were at `begin`. Undefined outside of a transaction, where every change stays. */
  #journal: Map<Key, Value | undefined> | undefined;

  get now(): ReadonlyMap<Key, Value> {
    return this.#entries;
  }

  /** Sets an entry, or deletes it if `value` is undefined. */
  set(key: Key, value: Value | undefined): void {
    if (this.#journal !== undefined && !this.#journal.has(key)) this.#journal.set(key, this.#entries.get(key));
    if (value === undefined) this.#entries.delete(key);
    else this.#entries.set(key, value);
  }

  begin(): void {
    assert(this.#journal === undefined, "transactions are not nested");
    this.#journal = new Map();
  }

  commit(): void {
    this.#journal = undefined;
  }

  rollback(): void {
    const journal = this.#journal ?? [];
    this.#journal = undefined;
    for (const [key, value] of journal) this.set(key, value);
  }

  copyFrom(other: JournaledMap<Key, Value>, copy = (value: Value) => value): void {
    for (const [key, value] of other.#entries) this.set(key, copy(value));
  }
}
