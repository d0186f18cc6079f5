/** Writes the table `meta` of a salvaged database, so that the disk repeats no ballot or sequence, and is admitted again. */
import { withIncarnation } from "../../../core/cluster/map/lineage.ts";
import { CEILING_STEP } from "../../../core/limits.ts";
import { mapCodec } from "../../../core/wire/codec.ts";
import type { ClusterMap, Run } from "../../../core/wire/generated/messages.ts";
import { isDamage, type SqlValue } from "../sqlite/sqlite.ts";
import { followedIn, incarnationsIn, incarnationsText, isCount } from "../stored-values.ts";
import type { RowCopier } from "./row-copier.ts";
import type { Followed } from "./supernode-records.ts";
import type { Workbench } from "./workbench.ts";

/** More than a lost write-ahead log can have used of the sequences (P19) and of the commit count (P34). */
const MARGIN = 2 ** 24;
/** The DataNode tolerates any text under these names. */
const TEXTS: readonly string[] = ["moved", "recovery", "heard", "refused", "clock-steps", "space", "puts"];
const COUNTS: readonly string[] = ["written", "clock-jump", "purged"];

export interface MetaFacts {
  readonly diskId: string;
  readonly map: ClusterMap | undefined;
  /** The last incarnation of the disk that a map records. */
  readonly run: Run | null | undefined;
  readonly followed: Followed;
  readonly isAlone: boolean;
  readonly isComplete: boolean;
}

function unlessDamaged<Result>(parse: () => Result): Result | undefined {
  try {
    return parse();
  } catch (error) {
    if (!isDamage(error)) throw error;
    return undefined;
  }
}

export function writeMeta(bench: Workbench, { meta, highestCounter, newestMs }: RowCopier, facts: MetaFacts): void {
  const { diskId, map, run, followed, isAlone, isComplete } = facts;
  const put = (name: string, value: SqlValue | undefined): void => {
    if (value) bench.run("INSERT OR REPLACE INTO meta VALUES (?, ?)", name, value);
  };
  const count = (name: string): number => (isCount(Number(meta.get(name))) ? Number(meta.get(name)) : 0);
  const highest = (column: string, tables: readonly string[]): number =>
    Math.max(...tables.map((table) => bench.number(`SELECT max(${column}) FROM ${table}`)));
  for (const name of TEXTS) put(name, meta.get(name)?.toString());
  for (const name of COUNTS) put(name, count(name));
  if (unlessDamaged(() => followedIn(meta.get("followed"), undefined, ""))) put("followed", String(meta.get("followed")));
  put("disk", diskId);
  put("map", map && mapCodec.encode(map));

  const known = Math.max(count("last"), followed.sequence, highest("sequence", ["accepted", "erased", "old_sums"]));
  const last = isComplete ? known : known + MARGIN;
  put("last", last);
  put("indexed", last);
  // The only replica has chosen whatever it has accepted. Elsewhere, an older row that is current again may never have been.
  if (isAlone) put("chosen", String(last));
  else if (isComplete) put("chosen", meta.get("chosen")?.toString());
  const counter = Math.max(count("ceiling"), highestCounter, highest("counter", ["listed", "erased", "erasures"]));
  put("ceiling", counter + 2 * CEILING_STEP);

  const stored = unlessDamaged(() => incarnationsIn(meta.get("runs"), undefined, "")) ?? [];
  const runs = !run || stored.some(({ id }) => id === run.id) ? stored : withIncarnation(stored, run.id, run.from);
  put("runs", incarnationsText(runs));
  put("facts", Math.max(count("facts"), followed.commits, runs.at(-1)?.from ?? 0) + MARGIN);
  put("restored", Math.max(1, newestMs));
}
