/** A backup target in memory, whose clock and operations a test controls. */
import type { Target } from "../../../../src/host/backup/target/target.ts";

/** With these timers, a lock is never renewed on its own. */
export const NO_TIMERS = { after: () => () => {}, soon() {} };

export class MemoryTarget implements Target {
  readonly address = "http://backups.test/store";
  files = new Map<string, { bytes: Buffer; modifiedAtMs: number }>();
  nowMs = 0;
  /** Wraps every operation, so that a test can fail or delay it. */
  around = async (_what: string, operation) => operation();

  async create() {}

  put(name, bytes) {
    return this.around(`put ${name}`, () => void this.files.set(name, { bytes: Buffer.from(bytes), modifiedAtMs: this.nowMs }));
  }

  get(name, range?) {
    return this.around(`get ${name}`, () => {
      const bytes = this.files.get(name)?.bytes;
      return bytes && Buffer.from(range ? bytes.subarray(range.offset, range.offset + range.length) : bytes);
    });
  }

  async *list(folder) {
    const listed = (name) => ({ name, ...this.files.get(name), sizeBytes: this.files.get(name).bytes.length });
    yield* await this.around(`list ${folder}`, () => this.names(folder).reverse().map(listed));
  }

  delete(name) {
    return this.around(`delete ${name}`, () => void this.files.delete(name));
  }

  names(folder: string): string[] {
    return [...this.files.keys()].filter((name) => name.startsWith(folder));
  }
}
