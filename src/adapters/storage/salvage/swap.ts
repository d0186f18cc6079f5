/**
 * Puts a salvaged database in the place of the original. That takes several steps, and the old log must never lie beside the new
 * database. So the plan is stored first, and node.db is the first file to leave and the last to arrive. While it is missing, no
 * server starts, and the next salvage completes the plan. While it exists, a stored plan means nothing.
 */
import { closeSync, existsSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import * as v from "valibot";
import { QdfsError, systemCode } from "../../../core/base/errors.ts";
import { MIB } from "../../../core/limits.ts";
import { flushFileNow } from "../../runtime/flush.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { FailingFile } from "../files/failing-file.ts";
import { requireClaim } from "../files/held-claims.ts";
import { withReserve } from "../files/reserve.ts";
import { SALVAGE_PLAN } from "../salvage-advice.ts";
import { deleteDatabase } from "../sqlite/replaceable.ts";
import { copyPermissions } from "../sqlite/rewrite.ts";
import { CATALOGUE, OLD_CATALOGUE } from "./supernode-records.ts";

const Plan = v.object({
  /** The directories with the new database, and for the original. */
  work: v.string(),
  original: v.string(),
  records: v.number(),
  losses: v.number(),
  unknown: v.array(v.string()),
  notes: v.array(v.string()),
});
export type Plan = v.InferOutput<typeof Plan>;

/** Opens a file for `write`, and flushes it and its name. */
export function writeFlushed(path: string, flags: "w" | "r+", write: (file: number) => void): void {
  const file = openSync(path, flags, 0o600);
  try {
    write(file);
    flushFileNow(file);
  } finally {
    closeSync(file);
  }
  syncDirectoryNow(dirname(path));
}

/** Moves a file, if it exists. Between disks, the bad sectors of an original become zeros. */
function move(from: string, to: string, { isNew = false }: { readonly isNew?: boolean } = {}): void {
  if (!existsSync(from)) return;
  try {
    renameSync(from, to);
    syncDirectoryNow(dirname(to));
  } catch (error) {
    if (systemCode(error) !== "EXDEV") throw error;
    using source = new FailingFile(from);
    writeFlushed(`${to}-partial`, "w", (copy) => {
      if (isNew) copyPermissions(join(dirname(to), "identity.json"), copy);
      for (let at = 0; at < source.sizeBytes; at += MIB)
        writeFileSync(copy, source.read(at, Math.min(MIB, source.sizeBytes - at)));
    });
    if (isNew && source.badSectors.size > 0) throw new QdfsError("DATA_DIR_UNUSABLE", `disk error at ${from}`, { path: from });
    renameSync(`${to}-partial`, to);
    syncDirectoryNow(dirname(to));
    rmSync(from);
  }
  syncDirectoryNow(dirname(from));
}

export function beginSwap(dataDir: string, plan: Plan): void {
  const database = join(dataDir, "node.db");
  writeFlushed(join(plan.work, "node.db"), "r+", (file) => copyPermissions(database, file));
  syncDirectoryNow(dirname(plan.work));
  // Paths within the directory stay right if it is mounted elsewhere.
  const stored = (path: string): string => (dirname(path) === dataDir ? relative(dataDir, path) : path);
  const text = JSON.stringify({ ...plan, work: stored(plan.work), original: stored(plan.original) });
  withReserve(dataDir, () => writeFlushed(join(dataDir, SALVAGE_PLAN), "w", (file) => writeFileSync(file, text)));
  requireClaim(dataDir, 0);
  move(database, join(plan.original, "node.db"));
}

/** The plan of a swap that has begun, if its new database is there. */
export function unfinishedSwap(dataDir: string): Plan | undefined {
  const file = join(dataDir, SALVAGE_PLAN);
  if (existsSync(join(dataDir, "node.db")) || !existsSync(file)) return undefined;
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), Plan), readFileSync(file, "utf8"));
  if (!parsed.success) return undefined;
  const plan = {
    ...parsed.output,
    work: resolve(dataDir, parsed.output.work),
    original: resolve(dataDir, parsed.output.original),
  };
  return existsSync(join(plan.work, "node.db")) ? plan : undefined;
}

export function finishSwap(dataDir: string, { work, original, losses, unknown }: Plan, superNodes: readonly string[]): void {
  for (const directory of [dataDir, ...superNodes]) requireClaim(directory, 0);
  for (const name of ["node.db-wal", "node.db-shm", "node.db-open"]) move(join(dataDir, name), join(original, name));
  // A catalogue never goes back to a lower ballot, so it would go on listing what is lost.
  for (const directory of losses > 0 || unknown.length > 0 ? superNodes : []) {
    if (existsSync(join(directory, CATALOGUE))) deleteDatabase(join(directory, OLD_CATALOGUE));
    for (const suffix of ["", "-wal"]) move(join(directory, CATALOGUE + suffix), join(directory, OLD_CATALOGUE + suffix));
  }
  move(join(work, "node.db"), join(dataDir, "node.db"), { isNew: true });
  rmSync(join(dataDir, SALVAGE_PLAN));
}
