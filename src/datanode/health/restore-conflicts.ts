/** Lists the files whose heads a restore could not order (P34). The log has all of them, and an alarm points to it. */
import type { Path } from "../../core/base/ids.ts";
import type { Log } from "../../core/ports.ts";
import type { HeadOrder } from "../../core/register/restored-heads.ts";
import type { Alarms } from "./alarms.ts";

/** The alarm keeps its paths in memory, so it counts no more than this. */
const CONFLICTS_MAX = 10_000;

export function listRestoredFile(log: Log, alarms: Alarms, path: Path, order: HeadOrder): void {
  if (order === "proven") return;
  const words = `the restore has kept one of several states of ${JSON.stringify(path)}`;
  if (order === "assumed") log.warn(`${words}. It is the newest one, unless the history had forked`);
  else if (alarms.foundCount("restore-conflict") < CONFLICTS_MAX) alarms.raise("restore-conflict", path, words);
  else log.warn(words);
}
