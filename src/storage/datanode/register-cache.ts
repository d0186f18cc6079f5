/**
 * Caches the accepted values that were last read or written. A look-up takes about 1 µs here, and 10 to 20 µs through SQLite.
 * Holds only committed values, and remembers absent files as null.
 *
 * There are two generations. A look-up in the old one moves the entry to the young one. When the young one reaches half of the
 * allowed size, it becomes the old one, and the previous old one is dropped. A look-up in the young one changes nothing.
 */
import type { Path } from "../../base/ids.ts";
import type { StoredRegister } from "../../datanode-ports.ts";

import { MIB } from "../../limits.ts";

/** Accepted values that are cached in decoded form: heads, and inline bytes once they were read or written. */
const REGISTER_CACHE_BYTES = 64 * MIB;

export interface CachedRegister extends StoredRegister {
  chosen: boolean;
  /** The operation that created the head's current version. */
  readonly random: string;
  /** Its inline bytes. Null means that it has none, undefined that they were not read yet. */
  readonly content: Uint8Array | null | undefined;
}

/** Approximate cost of an entry in addition to its bytes. */
const ENTRY_BYTES = 400;

export class RegisterCache {
  readonly #bytesMax: number;
  #young = new Map<Path, CachedRegister | null>();
  #youngBytes = 0;
  #old: ReadonlyMap<Path, CachedRegister | null> = new Map();

  constructor(bytesMax = REGISTER_CACHE_BYTES) {
    this.#bytesMax = bytesMax;
  }

  /** Null: known to be absent. Undefined: not cached. */
  get(path: Path): CachedRegister | null | undefined {
    const young = this.#young.get(path);
    if (young !== undefined) return young;
    const old = this.#old.get(path);
    if (old !== undefined) this.#add(path, old);
    return old;
  }

  /** Caches a committed value and returns it. The head is copied, because it may be part of a much larger message. */
  keep(path: Path, register: CachedRegister | null): CachedRegister | null {
    const entry = register && { ...register, head: new Uint8Array(register.head) };
    this.#add(path, entry);
    return entry;
  }

  #add(path: Path, entry: CachedRegister | null): void {
    const before = this.#young.get(path);
    if (before !== undefined) this.#youngBytes -= sizeOf(path, before);
    this.#young.set(path, entry);
    this.#youngBytes += sizeOf(path, entry);
    if (this.#youngBytes * 2 < this.#bytesMax) return;
    this.#old = this.#young;
    this.#young = new Map();
    this.#youngBytes = 0;
  }
}

function sizeOf(path: Path, entry: CachedRegister | null): number {
  return ENTRY_BYTES + path.length + (entry === null ? 0 : entry.head.length + (entry.content?.length ?? 0));
}
