/** Fills a new database from a damaged one, and finds out what is lost. It changes no file of the store. */
import { existsSync } from "node:fs";
import { formatCount } from "../../../core/base/units.ts";
import { roleForRegister } from "../../../core/register/holdings.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import type { DataDir } from "../data-dir.ts";
import { chunkPath } from "../datanode/chunk-files.ts";
import { COPY_RUNBOOK } from "../pages/cut-off.ts";
import type { DamagedDatabase } from "./damaged-database.ts";
import { LossFinder } from "./loss-finder.ts";
import { type Found, PageScan } from "./page-scan.ts";
import { CHUNK_ID, RowCopier, UNKNOWN_TABLE } from "./row-copier.ts";
import { writeMeta } from "./salvaged-meta.ts";
import { newestMapOf, readableMap, readCatalogue } from "./supernode-records.ts";
import type { Workbench } from "./workbench.ts";

/** Runs a step of the work. Each value is the progress since the one before. */
export type RunStep = (
  label: string,
  unit: "bytes" | "files",
  total: number | undefined,
  work: Iterable<number>,
) => Promise<void>;

export interface RebuildParts {
  readonly dataDir: DataDir;
  readonly superNodes: readonly DataDir[];
  readonly source: DamagedDatabase;
  readonly bench: Workbench;
  readonly runStep: RunStep;
  /** Is called as soon as the cluster map is known, or known to be lost. It may throw. */
  readonly checkMap: (map: ClusterMap | undefined) => void;
}

export interface Rebuilt {
  readonly records: number;
  readonly losses: number;
  readonly hasLostSettings: boolean;
  /** The reasons for which the list of losses may be incomplete. */
  readonly unknown: string[];
  readonly notes: string[];
}

export async function rebuild(parts: RebuildParts): Promise<Rebuilt> {
  const { dataDir, superNodes, source, bench, runStep } = parts;
  const { clusterId, diskId, node } = dataDir.identity;
  const copier = new RowCopier(bench);
  await scanAll(parts, "reading the indexes", (found) => copier.takeIndexRow(found));
  copier.dropWrongValues();
  const [own, issued] = [readableMap(copier.meta.get("map"), clusterId), newestMapOf(superNodes)];
  // A map may have no checksum, so the SuperNode's copy of the same version is the safer one.
  const map = own && (own.version !== issued?.version || own.generation !== issued.generation) ? own : issued;
  parts.checkMap(map);
  const scan = await scanAll(parts, "copying the intact records", (found) => copier.takeRecord(found));

  const isAlone = map?.nodes.length === 1;
  const followed = { sequence: 0, commits: 0 };
  const holds = (path: string): boolean => map === undefined || roleForRegister(map, node, path) === "serving";
  const listed = superNodes.values().flatMap((one) => readCatalogue(one, { diskId, holds, followed }, bench));
  await runStep(
    "reading the list of files",
    "files",
    undefined,
    listed.map(() => 1),
  );
  const hasChunkFile = (chunk: string): boolean => CHUNK_ID.test(chunk) && existsSync(chunkPath(dataDir.path, chunk));
  const finder = new LossFinder(bench, copier, { isAlone, hasChunkFile });
  const files = bench.number("SELECT value FROM meta WHERE name = 'indexed-files'");
  await runStep(
    "looking for losses",
    "files",
    files,
    finder.run().map(() => 1),
  );

  const { losses, hasLostSettings } = finder;
  const unknown = unknownLosses(source, scan, finder.unnamedMax(scan.unexplainedPages));
  const isComplete = losses === 0 && unknown.length === 0;
  const run = (issued ?? own)?.nodes.find((one) => one.diskId === diskId)?.run;
  writeMeta(bench, copier, { diskId, map, run, followed, isAlone, isComplete });
  const notes = notesOn(source, copier);
  if (!isComplete && superNodes.length < Math.max(1, map?.members?.length ?? 0))
    notes.push(
      "A SuperNode's directory was not given with --supernode-dir. If its listings show lost files, stop it, and delete its catalogue.db and catalogue.db-wal",
    );
  return { records: copier.records, losses, hasLostSettings, unknown, notes };
}

async function scanAll(
  { source: { pages }, runStep }: RebuildParts,
  label: string,
  take: (found: Found) => void,
): Promise<PageScan> {
  const scan = new PageScan(pages);
  let reported = 0;
  const work = scan.all().map((found) => {
    take(found);
    const more = scan.pagesRead - reported;
    reported += more;
    return more * pages.pageBytes;
  });
  await runStep(label, "bytes", pages.count * pages.pageBytes, work);
  return scan;
}

function unknownLosses({ logProblem }: DamagedDatabase, scan: PageScan, unnamed: number): string[] {
  const howMany = Number.isFinite(unnamed) ? `at most ${formatCount(unnamed)}` : "their number is unknown";
  const affected = "They may be about objects, settings, users or keys";
  return [
    unnamed > 0 && `Further records may be lost whose names are not known (${howMany}). ${affected}`,
    logProblem !== undefined && `The write-ahead log ${logProblem}, so changes of the last minutes may be lost. ${affected}`,
    scan.mayHaveReadFreePages && `The list of free pages is damaged, so deleted records may have come back. ${affected}`,
  ].filter((text) => text !== false);
}

function notesOn({ badSectors }: DamagedDatabase, { unchecked, damagedTables }: RowCopier): string[] {
  const lacks = (table: string): boolean => damagedTables.has(table) || damagedTables.has(UNKNOWN_TABLE);
  return [
    badSectors > 0 &&
      `The disk could not read ${formatCount(badSectors)} of the database's sectors. Move the store to a new disk as in ${COPY_RUNBOOK}`,
    unchecked > 0 &&
      `No checksum was found for ${formatCount(unchecked)} of the records, so a changed bit in their names or metadata would go unnoticed`,
    lacks("chunks") && "The index of chunks was damaged, so unfinished uploads may have to start again",
    (lacks("stripes") || lacks("shards")) &&
      "Records of erasure coding may be lost. If the store uses it, `qdfs repair` fetches them from other disks, or names the affected files",
  ].filter((text) => text !== false);
}
