/** A spool that has no disk, for tests, the simulator and small changes. */
import { assert } from "../../base/errors.ts";
import type { Spool, SpoolFile } from "../../ports.ts";

export class MemorySpool implements Spool {
  readonly sizeBytesMax: number;
  /** What `keep` has kept, by name. */
  readonly kept = new Map<string, Uint8Array>();
  /** Files that were not removed yet. */
  files = 0;

  constructor(sizeBytesMax: number) {
    this.sizeBytesMax = sizeBytesMax;
  }

  create(capacityBytes: number): SpoolFile {
    let content: Uint8Array | undefined = new Uint8Array(0);
    const current = (): Uint8Array => {
      assert(content !== undefined, "a removed spool file is not used");
      return content;
    };
    const read = (offset: number, target: Uint8Array): void =>
      target.fill(0).set(current().subarray(offset, offset + target.length));
    this.files += 1;
    return {
      read,
      write: (offset, bytes) => {
        assert(offset + bytes.length <= capacityBytes, "a spool file stays within its capacity");
        content = grown(current(), offset + bytes.length, Math.min(capacityBytes, 2 * (offset + bytes.length)));
        content.set(bytes, offset);
      },
      truncate: (sizeBytes) => void current().fill(0, sizeBytes),
      remove: () => {
        if (content !== undefined) this.files -= 1;
        content = undefined;
      },
      keep: (name, offset, sizeBytes) => {
        const kept = grown(this.kept.get(name) ?? new Uint8Array(0), offset + sizeBytes, offset + sizeBytes);
        read(0, kept.subarray(offset, offset + sizeBytes));
        this.kept.set(name, kept);
        return name;
      },
    };
  }
}

/** `bytes` if they are enough, otherwise a copy of `sizeBytes`. */
function grown(bytes: Uint8Array, neededBytes: number, sizeBytes: number): Uint8Array {
  if (bytes.length >= neededBytes) return bytes;
  const larger = new Uint8Array(sizeBytes);
  larger.set(bytes);
  return larger;
}
