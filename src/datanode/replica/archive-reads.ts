/** Answers a read of many archived versions of a file (P37). Each register is read as if it had a request of its own. */
import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { archivedName, fileOf } from "../../core/base/register-name.ts";
import { ARCHIVE_READ_MAX, KIB } from "../../core/limits.ts";
import { type Held, type Read, type RequestBody, Want } from "../../core/wire/generated/messages.ts";
import type { Reply } from "./commit-batch.ts";
import type { Replica } from "./replica.ts";

/** An answer ends before its heads exceed this size. */
const HEADS_BYTES_MAX = 256 * KIB;

/** The registers that a read asks for in place of its file. Undefined if it is an ordinary read. */
export function archivedRegisters({ path, archived }: Read): readonly Path[] | undefined {
  if (!archived?.length) return undefined;
  return archived.slice(0, ARCHIVE_READ_MAX).map((version) => archivedName(path, version));
}

/** The answer ends before the first register that cannot be read. @throws QdfsError BAD_REQUEST */
export function readArchive(replica: Replica, read: Read, body: RequestBody, reply: Reply): void {
  const { path, want } = read;
  // Only the archive of a file is known to be in the partition that has been checked.
  if (fileOf(path) !== path || !path.startsWith("/") || want === Want.CONTENT || want === Want.SHARD)
    throw new QdfsError("BAD_REQUEST", "only the heads of a file's archived versions can be read together");
  const registers = archivedRegisters(read) ?? [];
  const found = new Array<Held | null | undefined>(registers.length);
  let open = registers.length;
  for (const [at, register] of registers.entries())
    replica.submit({ ...body, read: { path: register, want, version: 0 } }, ({ held }) => {
      found[at] = held;
      open -= 1;
      if (open === 0) reply({ heldArchive: { registers: fitting(found) } });
    });
}

function fitting(found: readonly (Held | null | undefined)[]): readonly Held[] {
  const registers: Held[] = [];
  let sizeBytes = 0;
  for (const held of found) {
    sizeBytes += held?.head.length ?? 0;
    if (!held || sizeBytes > HEADS_BYTES_MAX) break;
    registers.push(held);
  }
  return registers;
}
