/**
 * Notices damage in the write-ahead log of node.db before a start. SQLite would drop all transactions after it, and the start
 * would then empty the log, from which a salvage can still rescue them.
 *
 * A power loss leaves broken frames, too, but only after the last flush. Each transaction that adds records is flushed before the
 * next one begins. So if several of them follow a broken frame, that frame was once intact on the disk.
 */

import { systemCode } from "../../../core/base/errors.ts";
import { FailingFile } from "../files/failing-file.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { framesOf } from "../sqlite/log-frames.ts";
import { withReadOnly } from "../sqlite/read-only.ts";
import { damaged, LARGE_PAGE_BYTES } from "../sqlite/sqlite.ts";
import { parsePage } from "./cells.ts";
import { pageDecoder } from "./pages.ts";

/** One transaction may be torn, and a stop can write another during its flush. */
const UNFLUSHED_MAX = 2;
const RECORD_COLUMNS = 8;

/** @throws QdfsError DATA_DIR_UNUSABLE if the log has acknowledged records that SQLite does not see */
export function refuseDamagedLog(path: string, key: SealingKey | undefined): void {
  using log = new FailingFile(`${path}-wal`);
  const decode = pageDecoder(key);
  let known: number | undefined;
  let [highest, hiddenCount, isBroken] = [0, 0, false];
  for (const { number, page, countAfter, isIntact, isOurs, hasHeader } of framesOf(log, LARGE_PAGE_BYTES)) {
    isBroken ||= !hasHeader || !isIntact || !isOurs;
    if (!isBroken || !isIntact || !isOurs) continue;
    const last = parsePage(decode(number, page), 0)?.cells.at(-1);
    if (last?.types.length === RECORD_COLUMNS) highest = Math.max(highest, last.rowId ?? 0);
    known ??= lastVisibleSequence(path, key);
    if (countAfter === 0 || highest <= known) continue;
    known = highest;
    hiddenCount += 1;
    if (hiddenCount > UNFLUSHED_MAX) throw damaged(path, "a broken part of its write-ahead log hides later writes");
  }
}

function lastVisibleSequence(path: string, key: SealingKey | undefined): number {
  try {
    return withReadOnly(path, key, (connection) =>
      Number(connection.prepare("SELECT max(sequence) FROM accepted").pluck().get()),
    );
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return Number.POSITIVE_INFINITY; // the start runs the same query, and reports its failure
  }
}
