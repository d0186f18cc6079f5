/** A spool that has no disk, for tests, the simulator and small changes. */
import { assert } from "../../../core/base/errors.ts";
import type { JournalFile, RescueFile } from "../../../core/base/journal.ts";
import type { Spool, SpoolFile } from "../../../core/ports.ts";

export class MemorySpool implements Spool {
  readonly sizeBytesMax: number;
  /** The rescue files, by name. */
  readonly kept = new Map<string, Uint8Array>();
  /** The number of spool files that have not been removed yet. */
  files = 0;
  /** The number of journals that have not been removed yet. */
  journals = 0;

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
    };
  }

  createJournal(): JournalFile {
    let content: Uint8Array = new Uint8Array(0);
    let [sizeBytes, isRemoved] = [0, false];
    this.journals += 1;
    return {
      write: (offset, parts) => {
        const bytes = Buffer.concat(parts);
        const end = offset + bytes.length;
        if (offset > 0 && end > this.sizeBytesMax) return false;
        content = grown(content, end, 2 * end);
        content.set(bytes, offset);
        sizeBytes = Math.max(sizeBytes, end);
        return true;
      },
      read: (offset, length) => content.slice(offset, Math.min(sizeBytes, offset + length)),
      remove: () => {
        if (!isRemoved) this.journals -= 1;
        isRemoved = true;
      },
    };
  }

  createRescue(name: string): RescueFile {
    let content: Uint8Array = new Uint8Array(0);
    return {
      write: (offset, bytes) => {
        content = grown(content, offset + bytes.length, offset + bytes.length);
        content.set(bytes, offset);
      },
      resize: (sizeBytes) => {
        content = grown(content, sizeBytes, sizeBytes).slice(0, sizeBytes);
      },
      finish: () => {
        this.kept.set(name, content);
        return name;
      },
      remove: () => {},
    };
  }
}

/** Returns `bytes` if it holds at least `neededBytes`, and otherwise a copy enlarged to `sizeBytes`. */
function grown(bytes: Uint8Array, neededBytes: number, sizeBytes: number): Uint8Array {
  if (bytes.length >= neededBytes) return bytes;
  const larger = new Uint8Array(sizeBytes);
  larger.set(bytes);
  return larger;
}
