/**
 * Judges the file of a chunk or shard. It is damaged only if its bytes were read and do not match. After a read error it is
 * unreadable: it stays in place, an alarm names the cause, and nobody is told that it is lost. No verdict is final (`recheck`).
 */

import { checksumOf } from "../../core/base/checksum.ts";
import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { codeOf, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import type { AllocateBytes } from "../../core/base/memory/buffer-pool.ts";
import type { ChunkFiles } from "../../core/datanode-ports.ts";
import type { Alarms } from "../health/alarms.ts";

export interface FileFault {
  readonly kind: "damaged" | "missing" | "unreadable";
  readonly why: string;
}

/** The verified bytes, or what is wrong. `unknown` means that this process had no file descriptor left. */
export type Verdict = { readonly kind: "intact"; readonly bytes: Uint8Array } | { readonly kind: "unknown" } | FileFault;

export interface FileChecksParts {
  readonly files: ChunkFiles;
  readonly alarms: Alarms;
}

export class FileChecks {
  readonly #parts: FileChecksParts;
  /** The last error of each unreadable file. */
  readonly #readErrors = new Map<ChunkId, string>();
  /** Readers cause rechecks, which read whole files. So they run one at a time, and identical ones are shared. */
  readonly #turn = new Semaphore(1);
  readonly #rechecks = new Map<string, Promise<Verdict>>();

  constructor(parts: FileChecksParts) {
    this.#parts = parts;
  }

  async read(name: ChunkId, checksum: string, allocate?: AllocateBytes): Promise<Verdict> {
    try {
      const bytes = await this.#parts.files.read(name, allocate);
      if (bytes === undefined) return { kind: "missing", why: "its file is missing" };
      const found = checksumOf(bytes);
      return found === checksum
        ? { kind: "intact", bytes }
        : { kind: "damaged", why: `expected checksum ${checksum}, found: ${found}` };
    } catch (error) {
      return verdictOn(error);
    }
  }

  /**
   * Judges a faulty file again, and takes an intact one back from the quarantine. `failures` counts the earlier attempts.
   * Quarantined files are usually damaged, so they are read only when that count has doubled.
   */
  recheck(name: ChunkId, checksum: string, failures: number): Promise<Verdict> {
    const judge = async (): Promise<Verdict> => {
      const verdict = await this.read(name, checksum);
      const isDue = (failures & (failures - 1)) === 0 || this.isUnreadable(name);
      if (verdict.kind !== "missing" || !isDue) return verdict;
      return await this.#parts.files
        .reinstate(name, checksum)
        .then((isBack) => (isBack ? this.read(name, checksum) : verdict), verdictOn);
    };
    const key = `${name} ${checksum}`;
    const running = this.#rechecks.get(key) ?? this.#turn.run(judge).finally(() => this.#rechecks.delete(key));
    this.#rechecks.set(key, running);
    return running;
  }

  /** Records the present fault of a needed file. Without a fault, the file is intact or no longer needed. */
  note(name: ChunkId, fault?: FileFault): void {
    const { alarms } = this.#parts;
    if (fault?.kind === "unreadable") {
      this.#readErrors.set(name, fault.why);
      alarms.raise("read-error", name, fault.why);
    } else if (this.#readErrors.delete(name)) alarms.clear("read-error", name);
  }

  isUnreadable(name: ChunkId): boolean {
    return this.#readErrors.has(name);
  }

  /** @throws QdfsError CHUNKS_MISSING, which callers retry. NOT_FOUND or CORRUPT would tell them that the data is lost */
  requireNoReadError(name: ChunkId): void {
    const why = this.#readErrors.get(name);
    if (why !== undefined) throw new QdfsError("CHUNKS_MISSING", why);
  }
}

function verdictOn(error: unknown): Verdict {
  const code = codeOf(error);
  if (code === undefined) throw error;
  if (code === "OVERLOADED") return { kind: "unknown" };
  if (code === "CORRUPT") return { kind: "damaged", why: messageOf(error) };
  return { kind: "unreadable", why: `a file cannot be read now: ${messageOf(error)}` };
}
