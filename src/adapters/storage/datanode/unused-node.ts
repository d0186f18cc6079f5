/** Looks into the database of a stopped DataNode, without changing it. */
import { ACCESS_KEYS } from "../../../core/base/register-name.ts";
import { lostItsLog } from "../sqlite/open-mark.ts";
import { withReadOnly } from "../sqlite/read-only.ts";

/** Finds a register that a start or a set-up script would not write again: all but buckets, policies, leases and the root key. */
const FIND_USED = `
  SELECT 1 FROM accepted WHERE NOT (
    (path GLOB '/*/' AND path NOT GLOB '/*/*/')
    OR path GLOB 'bucket /*' OR path GLOB 'policy /*' OR path GLOB 'webhook *'
    OR (path = ? AND content IS NOT NULL AND instr(CAST(content AS TEXT), '"isAdded"') = 0)
  ) LIMIT 1`;

/** Whether it holds at most empty buckets and the root key. False if that is unknown, as for an encrypted or locked database. */
export function isUnusedNode(file: string): boolean {
  // The lost log may have held objects.
  if (lostItsLog(file)) return false;
  try {
    return withReadOnly(file, undefined, (connection) => connection.prepare(FIND_USED).get(ACCESS_KEYS) === undefined);
  } catch {
    return false;
  }
}
