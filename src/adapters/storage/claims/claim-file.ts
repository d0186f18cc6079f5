/**
 * The file `claim` of a data directory. It has three fields, which are overwritten in place, each in a block of its own. So it
 * needs no new space on a full disk, and a cached name or size of the file is never out of date.
 */
import { closeSync, constants, openSync, readSync, writeSync } from "node:fs";
import { join } from "node:path";
import { systemCode } from "../../../core/base/errors.ts";
import { flushFileNow } from "../../runtime/flush.ts";
import { dropCachedPages } from "../files/file-copy.ts";
import { withReserve } from "../files/reserve.ts";
import type { ClaimField, ClaimFields, ClaimStore } from "./claim-protocol.ts";

export const CLAIM_FILE = "claim";

const FIELDS = ["owner", "answer", "request"] as const;
const FIELD_BYTES = 4096;

export interface ClaimLocation {
  readonly directory: string;
  /** Whether to use O_DIRECT. A FUSE program would pass that on to its disk, which could then never sleep. */
  readonly isDirect: boolean;
}

export class ClaimFile implements ClaimStore, Disposable {
  readonly #directory: string;
  readonly #file: number;

  constructor({ directory, isDirect }: ClaimLocation, creates = false) {
    const path = join(directory, CLAIM_FILE);
    const flags = constants.O_RDWR | constants.O_NOFOLLOW | (creates ? constants.O_CREAT : 0);
    this.#directory = directory;
    try {
      this.#file = withReserve(directory, () => openSync(path, flags | (isDirect ? constants.O_DIRECT : 0)));
    } catch (error) {
      if (systemCode(error) !== "EINVAL") throw error;
      this.#file = openSync(path, flags);
    }
  }

  read(): ClaimFields {
    const bytes = Buffer.alloc(FIELDS.length * FIELD_BYTES);
    dropCachedPages(this.#file);
    readSync(this.#file, bytes, 0, bytes.length, 0);
    const [owner = "", answer = "", request = ""] = FIELDS.map((_, index) =>
      bytes
        .toString("utf8", index * FIELD_BYTES, (index + 1) * FIELD_BYTES)
        .replaceAll("\0", "")
        .trim(),
    );
    return { owner, answer, request };
  }

  write(field: ClaimField, text: string): void {
    const bytes = Buffer.alloc(FIELD_BYTES);
    bytes.write(`${text}\n`);
    withReserve(this.#directory, () => {
      writeSync(this.#file, bytes, 0, FIELD_BYTES, FIELDS.indexOf(field) * FIELD_BYTES);
      flushFileNow(this.#file, "data");
    });
  }

  [Symbol.dispose](): void {
    closeSync(this.#file);
  }
}
