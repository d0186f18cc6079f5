/**
 * Keeps unauthenticated callers from pushing older entries out of an audit log. A rate limit would only delay that. Their lines
 * are written while the log is nearly empty, and after that only in proportion to the changes that it records. So without such
 * changes, the log stops growing.
 */
import type { AuditFiles } from "../ports.ts";

const SHARE = 1 / 16;
const CREDIT_BYTES_MAX = 2 ** 20;
/** A line also has a time, and may cause a seal. */
const OVERHEAD_BYTES = 200;

export class StrangerBudget {
  readonly #files: Pick<AuditFiles, "usedPart">;
  #creditBytes = 0;

  constructor(files: Pick<AuditFiles, "usedPart">) {
    this.#files = files;
  }

  earn(line: string): void {
    this.#creditBytes = Math.min(CREDIT_BYTES_MAX, this.#creditBytes + line.length * SHARE);
  }

  /** Whether a line with these fields may be written. */
  spend(fields: object): boolean {
    if (this.#files.usedPart < SHARE) return true;
    if (this.#creditBytes <= 0) return false;
    this.#creditBytes -= Buffer.byteLength(JSON.stringify(fields)) + OVERHEAD_BYTES;
    return true;
  }
}
